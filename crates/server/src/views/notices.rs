//! What a node tells about its views, in `/views` and on standard error.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use everview_core::{Engine, View};
use everview_protocol::definitions::slices;
use everview_protocol::wire::AUDIT_STREAM;

use super::Views;
use crate::command_line::eprint_line;
use crate::command_line::output::printable;
use crate::slices::Slices;

/// The most notices at a time, and the most that are printed in the life of a node.
const MAX_NOTICES: usize = 100;
const MAX_PRINTED: usize = 1_000;

/// The shortest pause between two looks at the views.
const PAUSE: Duration = Duration::from_secs(1);

/// A look may read much of the log, so the pause is at least this many times as long as the look.
const PAUSE_FACTOR: u32 = 100;

/// Returns a sentence for each thing that is wrong with the views, or may be.
pub(crate) fn notices(engine: &Engine, slices: &Slices) -> Vec<String> {
    found(engine, slices).into_iter().map(|(_, text)| text).collect()
}

/// Returns the notices, each after a name that stays the same while its numbers change.
fn found(engine: &Engine, slices: &Slices) -> Vec<(String, String)> {
    let refused = engine.build_error().map(|error| {
        let text = format!("the new definitions were not applied: {error}");
        (text.clone(), text)
    });
    let warnings = engine.warnings().into_iter().map(|warning| {
        (
            format!("{} {:?}", warning.view, std::mem::discriminant(&warning.concern)),
            warning.to_string(),
        )
    });
    // A log with only the node's own events says nothing about names.
    let has_events = engine.log().version(AUDIT_STREAM) < engine.head().get();
    let unmatched = if has_events { engine.unmatched() } else { Vec::new() };
    let unmatched = unmatched
        .iter()
        .map(|it| (format!("{} {} {}", it.view, it.place, it.name), it.to_string()));
    let left_out = |view: View<'_>| {
        let (name, (_, error)) = (view.name(), view.errors().next()?);
        Some((name.to_owned(), format!("the view `{name}` leaves out rows: {error}")))
    };
    let left_out = engine.views().filter_map(left_out);
    let differing = engine.view(slices::STREAMS).map(|_| slices::notices(engine.definitions()));
    let differing = differing.into_iter().flatten().map(|text| (text.clone(), text));
    let first = refused.into_iter().chain(slices.notices()).chain(differing);
    first.chain(warnings).chain(unmatched).chain(left_out).take(MAX_NOTICES).collect()
}

impl Views {
    /// Prints each notice once, until the node stops.
    pub(crate) async fn print_notices(&self) {
        let (mut states, mut printed) = (self.states(), BTreeSet::new());
        while printed.len() < MAX_PRINTED {
            let slices = Arc::clone(&self.slices);
            let look = self.run_on_latest(move |engine| {
                let start = Instant::now();
                (found(engine, &slices), start.elapsed())
            });
            let Ok((notices, took)) = look.await else { return };
            for (name, text) in notices {
                if printed.insert(name) {
                    eprint_line(&format!("everview: {}", printable(&text)));
                }
            }
            tokio::time::sleep(PAUSE.max(took * PAUSE_FACTOR)).await;
            if states.changed().await.is_err() {
                return;
            }
        }
    }
}
