//! Reads rows with the permissions of the caller. Only `run` applies none, so its caller must have
//! no slice.
//!
//! A read has a `Selection`, perhaps a `PointInTime`, and a `Slice` if the caller is limited. `permissions`
//! narrows the selection to the caller's groups, and the views thread runs it.
//!
//! - `find` reads once, from the latest rows or from the past. A long query of the latest rows runs in
//!   time slices, so other work goes on.
//! - `SharedLists` follows ordered rows, with one live list for all equal selections and groups.
//! - `KeyedFollower` follows rows by their keys, without an order.
//! - `hidden_keys` has what both need for a view that does not select its key.
//! - `paced` reads and follows public views and subqueries, within a share of the views thread's time.
//! - `slice` folds the events of one slice, instead of filtering the node's rows.
//!
//! # Invariants
//!
//! - **The permissions at the head apply, also to the past.** So a former member cannot read a group's rows
//!   by asking for an earlier position.
//! - **`find` conceals the digest from a caller with a slice**, since it depends on the rows of other groups.
//! - **A limited caller learns nothing about a key that the view does not select.** See `hidden_keys`.

pub(crate) mod hidden_keys;
mod keyed;
pub(crate) mod paced;
mod permissions;
mod shared_lists;
pub(crate) mod slice;

use everview_core::{AtTime, CursorError, Engine, Found, ReadError, Selection};

use crate::slices::Slice;
use crate::views::{NodeStopped, PastEngine, PastError, PointInTime, ViewsHandle};
pub(crate) use keyed::{KeyedChanges, KeyedFollower};
pub(crate) use permissions::group_column;
use permissions::narrow;
pub(crate) use shared_lists::{ListChange, ListFollower, SharedLists};

/// The reason why a caller gets no rows.
#[derive(Debug, Clone, thiserror::Error)]
pub(crate) enum RowsError {
    #[error(
        "users may read only views that name their column of groups, are granted, or are public"
    )]
    Closed,
    #[error("the system has no random numbers: {0}")]
    Random(getrandom::Error),
    #[error(transparent)]
    Read(#[from] ReadError),
    #[error(transparent)]
    Past(#[from] PastError),
}

impl From<NodeStopped> for RowsError {
    fn from(stopped: NodeStopped) -> Self {
        PastError::Stopped(stopped).into()
    }
}

/// Returns the rows of a selection that a slice opens, or all without one. They are the latest, or those
/// at a point. For a time, it also returns what the log has there.
pub(crate) async fn find(
    views: &ViewsHandle,
    selection: Selection,
    at: Option<PointInTime>,
    slice: Option<Slice>,
    past_engine: PastEngine,
) -> Result<(Found, Option<AtTime>), RowsError> {
    let has_slice = slice.is_some();
    let selection = resolve_cursor(views, selection, slice.clone()).await?;
    let view = selection.view().to_owned();
    // The permissions are those of the head, also for the past.
    let narrowed = move |engine: &Engine| {
        narrow(engine, &selection, slice.as_ref().map(Slice::groups).as_ref())
    };
    if has_slice && at.is_some() {
        // Nobody learns the head, or makes the node fold its past, for rows that are closed.
        let narrowed = narrowed.clone();
        views.run_on_latest(move |engine| narrowed(engine).map(drop)).await??;
    }
    let select = Box::new(move |engine: &Engine| narrowed(engine).ok());
    let (found, at_time) = match at {
        Some(at) => views.find_at(past_engine, at, view, select).await?,
        None => (views.find(select).await?, None),
    };
    let mut found = found.ok_or(RowsError::Closed)??;
    if has_slice {
        found.conceal_digest();
    }
    if found.hides_key {
        hidden_keys::withhold_error(&mut found.left_out);
    }
    Ok((found, at_time))
}

/// Looks up the row that the cursor of a selection refers to, if it has such a cursor. If the latest engine
/// has forgotten the events since the previous page, an engine of the past does that.
async fn resolve_cursor(
    views: &ViewsHandle,
    selection: Selection,
    slice: Option<Slice>,
) -> Result<Selection, RowsError> {
    let Some(position) = selection.cursor_position() else { return Ok(selection) };
    let resolve = move |engine: &mut Engine| {
        let narrowed = narrow(engine, &selection, slice.as_ref().map(Slice::groups).as_ref())?;
        let resolved = engine.resolve_cursor(&narrowed)?.into_owned();
        Ok::<_, RowsError>(resolved)
    };
    match views.run_on_latest(resolve.clone()).await? {
        Err(RowsError::Read(ReadError::Cursor(CursorError::PositionMissing { .. }))) => {
            views.run_at(PointInTime::Position(position), move |engine, _| resolve(engine)).await?
        }
        resolved => resolved,
    }
}

/// Runs a closure that shapes rows for a screen, on the latest views or those at a point. It gets all rows,
/// so the caller must have no slice.
pub(crate) async fn run<T: Send + 'static>(
    views: &ViewsHandle,
    at: Option<PointInTime>,
    past_engine: PastEngine,
    task: impl FnOnce(&mut Engine) -> T + Send + 'static,
) -> Result<T, PastError> {
    match at {
        Some(at) => views.run_at_in(past_engine, at, None, |engine, _| task(engine)).await,
        None => views.run_on_latest(task).await.map_err(PastError::Stopped),
    }
}
