//! Loads the latest snapshot and folds the events after it, while other threads read them.

use std::sync::mpsc::sync_channel;
use std::time::Instant;
use std::{iter, thread};

use everview_core::{Engine, Position};

use super::{PAGE_EVENTS, ViewsThread};
use crate::log::{LogReader, Record};
use crate::views::ViewArchive;
use crate::views::snapshot::SnapshotReader;

/// Gives an engine the rows of the latest snapshot, if there is one. Returns some pages of events,
/// which are the next ones unless that snapshot was damaged.
pub(super) fn restore(engine: &mut Engine, archive: &mut ViewArchive) -> Vec<Vec<Record>> {
    let ViewArchive { log, snapshots, head, budget, .. } = archive;
    let Ok(blank) = engine.blank_tables(engine.definitions()) else { return Vec::new() };
    let mut reader = SnapshotReader::new(blank, snapshots, *head);
    if reader.position == Position::START {
        return Vec::new();
    }
    let mut room = budget.window.saturating_mul(4);
    let first = pages(&mut **log, reader.position, *head).take_while(move |page| {
        room = room.saturating_sub(page.iter().map(|record| record.json.len() as u64).sum());
        0 < room
    });
    thread::scope(|scope| {
        let reading = thread::Builder::new().spawn_scoped(scope, || first.collect());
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

impl ViewsThread {
    /// Folds the log up to a position while other threads read it. Reading and checking its rows takes longer
    /// than folding them, so these threads take turns with its ranges. The caller folds what is left.
    pub(super) fn fold_while_reading(&mut self, last: Position) {
        const RANGE_EVENTS: u64 = PAGE_EVENTS as u64;
        let mut logs = std::mem::take(&mut self.archive.ahead);
        let count = logs.len();
        let first = self.current.engine().head().get();
        thread::scope(|scope| {
            let mut receivers = Vec::new();
            for (turn, log) in logs.iter_mut().enumerate() {
                let (read, received) = sync_channel(0);
                let reading = move || {
                    let starts = (first..last.get()).step_by(PAGE_EVENTS);
                    starts.skip(turn).step_by(count).try_for_each(|start| {
                        let end = last.min(Position::new(start + RANGE_EVENTS));
                        pages(&mut **log, Position::new(start), end)
                            .try_for_each(|it| read.send(it))
                    })
                };
                // Without its thread, the pages end at its first turn.
                drop(thread::Builder::new().name("reader".into()).spawn_scoped(scope, reading));
                receivers.push(received);
            }
            let mut after = first;
            self.fold_pages(iter::from_fn(move || {
                let range = usize::try_from((after - first) / RANGE_EVENTS).ok()?;
                let page: Vec<Record> = receivers[range.checked_rem(count)?].recv().ok()?;
                after = page.last()?.position.get();
                Some(page)
            }));
        });
        self.archive.ahead = logs;
    }

    /// Folds pages as long as they have the next events, and the views go on.
    pub(super) fn fold_pages(&mut self, pages: impl IntoIterator<Item = Vec<Record>>) {
        for page in pages {
            let mut left = &page[..];
            while let Some(first) = left.first() {
                if !self.goes_on() || first.position != self.current.engine().head().next() {
                    return;
                }
                self.publish_state();
                let (step, rest) = left.split_at(left.len().min(self.current.folded.pace()));
                let start = Instant::now();
                match self.current.folded.take_records(step) {
                    Ok(_) => self.after_folding(start),
                    Err(problem) => self.fail(&problem),
                }
                left = rest;
            }
        }
    }
}

/// Returns the events of a range in pages. They end at an error, which shows when the rest is read.
fn pages(
    log: &mut dyn LogReader,
    mut after: Position,
    last: Position,
) -> impl Iterator<Item = Vec<Record>> + Send {
    iter::from_fn(move || {
        let left = last.get().checked_sub(after.next().get())? + 1;
        let limit = usize::try_from(left).map_or(PAGE_EVENTS, |left| left.min(PAGE_EVENTS));
        let page = log.read(after, limit).ok()?;
        after = page.last()?.position;
        Some(page)
    })
}
