//! Shows an operator what a user sees.

use everview_core::{Engine, Position, View};
use everview_protocol::inquiry::rows::text;
use everview_sync::wire::{UserRows, UserView};

use super::comparison::page_engine;
use super::sampling::{MAX_EVENTS, records_of};
use crate::log::ReaderPool;
use crate::slices::{ClaimedEvents, Slice};
use crate::views::{NodeStopped, ViewsHandle};

/// The maximum number of rows of each view, and characters of each cell.
const MAX_ROWS: usize = 50;
const MAX_CHARACTERS: usize = 200;

/// Returns the groups and rows of a slice, and why it has a stream or not.
pub(crate) async fn preview(
    views: &ViewsHandle,
    readers: &ReaderPool,
    slice: Slice,
    stream: Option<String>,
) -> Result<UserView, NodeStopped> {
    // The index must also have the stream that is asked about, to tell whether that has events.
    let patterns = slice.scope.streams.iter().chain(&stream).cloned().collect();
    let lease = slice.load(patterns, views).await;
    let failure =
        lease.as_ref().err().map(|error| format!("Their streams are not listed: {error}."));
    // On the thread of the views, the permissions stay as they are meanwhile.
    let inspect = move |engine: &mut Engine| {
        let mut view = UserView::default();
        view.caveats.extend(failure);
        view.groups = slice.groups().into_iter().collect();
        view.sees_stream = stream.as_ref().map(|stream| slice.has(stream));
        let mut is_small = false;
        if let (Some(index), Ok(_)) = (&slice.slices.state().index, &lease) {
            view.reasons = stream.map_or_default(|it| index.reasons(&slice.scope, &it));
            view.streams = Some(index.count_streams(&slice.scope));
            is_small = !index.exceeds(&slice.scope, MAX_EVENTS);
        }
        if engine.has_code() {
            view.caveats.push("Views and upcasters that are written in Rust are left out.".into());
        }
        let followed =
            is_small.then(|| slice.add_follower(&ClaimedEvents::UpTo(Position::START))).flatten();
        if followed.as_ref().is_some_and(|(follower, _)| follower.is_closed()) {
            view.caveats
                .push("A part of their data is closed until the views are repaired.".into());
        }
        (view, followed.map(|(_, whole)| whole), engine.definitions().clone())
    };
    let (mut view, whole, definitions) = views.run_on_latest(inspect).await?;
    let records = if let Some(whole) = whole { records_of(&whole, readers).await } else { None };
    let fold = move || {
        let engine = page_engine(definitions, &records?)?;
        engine.views().map(|view| view.failure().is_none().then(|| first_rows(view))).collect()
    };
    match tokio::task::spawn_blocking(fold).await.map_err(|_| NodeStopped)? {
        Some(rows) => view.views = rows,
        None => view.caveats.push(
            "Their rows cannot be computed here: the slice is too large, or cannot be read.".into(),
        ),
    }
    Ok(view)
}

fn first_rows(view: View<'_>) -> UserRows {
    let mut rows = UserRows::default();
    rows.view = view.name().into();
    rows.columns = view.columns().into();
    rows.total = view.len() as u64;
    for row in view.page(0, MAX_ROWS) {
        rows.rows.push(
            row.iter().map(|cell| text(cell).chars().take(MAX_CHARACTERS).collect()).collect(),
        );
    }
    rows
}
