//! Loads the latest snapshot, while another thread reads the events after it.

use std::thread;

use everview_core::{Engine, Position};

use super::PAGE_EVENTS;
use crate::log::{LogReader, Record};
use crate::views::Archive;
use crate::views::snapshot::SnapshotReader;

/// Gives an engine the rows of the latest snapshot, if there is one. Returns some pages of events,
/// which are the next ones unless that snapshot was damaged.
pub(super) fn restore(engine: &mut Engine, archive: &mut Archive) -> Vec<Vec<Record>> {
    let Archive { log, snapshots, head, budget, .. } = archive;
    let Ok(blank) = engine.blank_tables(engine.definitions()) else { return Vec::new() };
    let mut reader = SnapshotReader::new(blank, snapshots, *head);
    if reader.position == Position::START {
        return Vec::new();
    }
    let (range, bytes) = ((reader.position, *head), budget.window.saturating_mul(4));
    thread::scope(|scope| {
        let reading = thread::Builder::new().spawn_scoped(scope, || read(&mut **log, range, bytes));
        let mut restored = loop {
            if let Some(restored) = reader.step(snapshots) {
                break restored;
            }
        };
        if restored.head() > Position::START && restored.begin_derive(engine.definitions()).is_ok()
        {
            restored.build(usize::MAX);
            engine.hand_over(restored);
        }
        reading.ok().and_then(|reading| reading.join().ok()).unwrap_or_default()
    })
}

/// Returns the first events of a range, of about so many bytes. An error shows when the rest is read.
fn read(
    log: &mut dyn LogReader,
    (mut after, last): (Position, Position),
    mut bytes: u64,
) -> Vec<Vec<Record>> {
    let mut pages = Vec::new();
    while after < last && 0 < bytes {
        let left = usize::try_from(last.get() - after.get()).unwrap_or(usize::MAX);
        let page = log.read(after, left.min(PAGE_EVENTS)).unwrap_or_default();
        let Some(end) = page.last() else { break };
        after = end.position;
        bytes = bytes.saturating_sub(page.iter().map(|record| record.json.len() as u64).sum());
        pages.push(page);
    }
    pages
}
