//! Makes the views stale that read the events of a source's stale tables.

use everview_core::{Engine, View};
use everview_protocol::definitions::slices::OWNED;
use everview_protocol::definitions::sources::is_table_view;

use crate::feed::StaleTables;

/// Returns true if other views are stale than before.
pub(super) fn mark(engine: &mut Engine, tables: &StaleTables) -> bool {
    let is_stale = |view: &&str| tables.keys().any(|place| reads_table(engine, view, place));
    // The view of owners reads every event type, but no later event changes the owner of a stream.
    let views = engine.views().map(View::name).filter(|view| *view != OWNED);
    let names: Vec<_> = views.filter(is_stale).map(String::from).collect();
    engine.set_behind(&names)
}

/// Returns true if a view may depend on the table with a place such as `tables.issues`.
fn reads_table(engine: &Engine, view: &str, place: &str) -> bool {
    let basis = engine.basis(&[view]);
    match place.strip_prefix("tables.") {
        Some(name) => {
            ["inserted", "updated", "deleted"].iter().any(|it| basis.reads(&format!("{name}.{it}")))
        }
        // The rows of an event table may have any type but those of plain tables.
        None => basis.names().any(|name| !is_table_view(engine, name)),
    }
}
