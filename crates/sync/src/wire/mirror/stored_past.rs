//! Moves events between engines, for a client that starts from a table dump and loads its past afterwards.

use alloc::vec;
use alloc::vec::Vec;

use everview_core::{Engine, Log, Position, StoredBlock};

use super::{LinkAction, LinkOutput, Merger, Mirror, apply_changes};

/// The maximum number of events that are copied at a time, which is that of a block.
const MAX_COPIED_EVENTS: u64 = 4_096;

impl Mirror {
    /// Returns true if the next changes may remove or move events.
    pub(crate) fn may_change_past(&self) -> bool {
        let changes_past = |change: &LinkAction| {
            matches!(change, LinkAction::Splice(_) | LinkAction::Link(LinkOutput::Rewind(_)))
        };
        self.has_stamps() || self.changes.iter().any(changes_past)
    }

    /// Appends the next block to `whole`: one that the link has skipped, or else one of the later events, which `shown`
    /// has. Returns none if they are damaged.
    pub(crate) fn extend_past(&mut self, whole: &mut Engine, shown: &Log) -> Option<()> {
        let events = if whole.head() < shown.base() {
            self.link.next_of_past().filter(|events| !events.is_empty())?
        } else {
            copy_events(shown, whole.head())?
        };
        append(whole, events)
    }

    /// Returns a dump of the tables as they were at a position within the last block of events.
    ///
    /// A seek would not do, since it leaves the quarantine and the queues of retention as they are. So the later
    /// events are removed, and appended again.
    pub(crate) fn dump_tables(&self, engine: &mut Engine, position: Position) -> Option<Vec<u8>> {
        let earliest = Position::new(engine.head().get().saturating_sub(MAX_COPIED_EVENTS));
        let is_recent = (earliest.max(engine.log().base())..engine.head()).contains(&position);
        if !is_recent || self.has_stamps() || self.has_news() || !engine.can_dump_tables() {
            return None;
        }
        let later = copy_events(engine.log(), position)?;
        engine.rewind(position);
        let dump = engine.dump_tables();
        append(engine, later)?;
        engine.seek(engine.head());
        dump
    }
}

/// Returns the changes that append the events of a log after a position, as many as fill a block.
fn copy_events(log: &Log, after: Position) -> Option<Vec<LinkAction>> {
    let last = log.head().min(Position::new(after.get() + MAX_COPIED_EVENTS));
    let positions: Vec<_> =
        (after.get() + 1..=last.get()).map(Position::new).map(|it| (it, it)).collect();
    let epoch = log.epoch_at(last);
    if log.epoch_at(after.next()) == epoch
        && let Some(block) = log.store_block(&positions)
    {
        return Some(vec![LinkAction::Block {
            epoch,
            last,
            block: StoredBlock::read(&block).ok()?,
        }]);
    }
    let mut events = Vec::new();
    for (last, _) in positions {
        let event = log.get(last)?;
        // JSON that the engine has unpacked from a string may have line ends.
        let lines = event.raw.replace('\n', " ");
        events.push(LinkAction::Lines { epoch: event.epoch, last, lines });
    }
    Some(events)
}

/// Appends events that are in their final order.
fn append(engine: &mut Engine, mut events: Vec<LinkAction>) -> Option<()> {
    apply_changes(engine, &mut Merger::new(engine.limits()), &mut events, &mut None).ok().map(drop)
}
