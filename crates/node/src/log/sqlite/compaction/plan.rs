//! Decides which events a compaction drops, in one pass over the log.

use std::collections::{BTreeMap, BTreeSet};

use everview_core::{EventParser, NewEvent, Position};
use everview_sync::wire::transaction::is_marked;
use serde::{Deserialize, Serialize};

use super::position_set::PositionSet;
use super::{OldLog, OnProgress};
use crate::log::sqlite::event::StoredEvent;
use crate::log::sqlite::fingerprint::Fingerprint;
use crate::log::sqlite::reader::PAGE;
use crate::log::{LogError, Record};

/// The condition on which an event may be dropped.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Retention {
    Keep,
    /// It is kept, but another log has it too, and runs its jobs.
    Share,
    /// Its stream belongs in another log.
    Exclude,
    /// It is dropped if all events of its stream may be.
    DropWithStream,
    /// It is a state of a row, and is dropped if a later state may be dropped too.
    DropIfReplaced,
    /// The same, but it stays after earlier events that do. Slices hide those only by this event.
    DropInsert,
    /// The same, but it is also dropped once it has nothing left to delete.
    DropDeletion,
}

/// The events that the new log lacks. It keeps all that come after the plan was made.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct CopyPlan {
    dropped: PositionSet,
    shared: PositionSet,
    transaction_ends: PositionSet,
    /// The streams that are dropped whole, with the slots of their secrets.
    pub(super) dropped_streams: BTreeMap<Fingerprint, Option<u32>>,
    pub(super) rows: BTreeMap<Fingerprint, ShortenedRow>,
}

/// The stream of a row that may lose events.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct ShortenedRow {
    /// The position of the latest state that a later one would replace.
    replaceable: Option<u64>,
    dropped: u64,
    pub(super) slot: Option<u32>,
    /// The number of its events that the new log has so far.
    pub(super) copied: u64,
}

impl CopyPlan {
    pub(crate) fn of<E: From<LogError>>(
        log: &OldLog,
        head: Position,
        mut retention: impl FnMut(&Record, &NewEvent) -> Result<Retention, E>,
        on_progress: OnProgress<'_, E>,
    ) -> Result<Self, E> {
        let mut plan = Self::default();
        let mut parser = EventParser::default();
        let mut revived = BTreeSet::new();
        let mut after = Position::START;
        while after < head {
            for stored in log.events(after, head, PAGE)? {
                after = stored.record.position;
                let retention = retention(&stored.record, &parse(&mut parser, &stored.record)?)?;
                if retention != Retention::DropWithStream
                    && plan.dropped_streams.remove(&stored.stream).is_some()
                {
                    revived.insert(stored.stream);
                }
                plan.add(&stored, retention);
            }
            on_progress(after)?;
        }
        plan.keep_streams(log, head, &revived)?;
        plan.rows.retain(|_, row| 0 < row.dropped);
        plan.dropped.count();
        Ok(plan)
    }

    fn add(&mut self, stored: &StoredEvent, retention: Retention) {
        let position = stored.record.position.get();
        if !is_marked(&stored.record.json) {
            self.transaction_ends.insert(position);
        }
        match retention {
            Retention::Keep => {}
            Retention::Share => self.shared.insert(position),
            Retention::Exclude => self.dropped.insert(position),
            Retention::DropWithStream => {
                if stored.record.version == 1 {
                    self.dropped_streams.insert(stored.stream, stored.slot());
                }
                if self.dropped_streams.contains_key(&stored.stream) {
                    self.dropped.insert(position);
                }
            }
            Retention::DropIfReplaced | Retention::DropInsert | Retention::DropDeletion => {
                let row = self.rows.entry(stored.stream).or_default();
                row.slot = stored.slot();
                if let Some(replaced) = row.replaceable.replace(position) {
                    self.dropped.insert(replaced);
                    row.dropped += 1;
                }
                let is_first = row.dropped + 1 == stored.record.version;
                if retention == Retention::DropDeletion && is_first {
                    self.dropped.insert(position);
                    row.dropped += 1;
                    row.replaceable = None;
                } else if retention == Retention::DropInsert && !is_first {
                    row.replaceable = None;
                }
            }
        }
    }

    /// Keeps the early events of streams that turned out to have later ones. Remembering the positions of all
    /// streams instead would take memory for each event.
    fn keep_streams(
        &mut self,
        log: &OldLog,
        head: Position,
        streams: &BTreeSet<Fingerprint>,
    ) -> Result<(), LogError> {
        if streams.is_empty() {
            return Ok(());
        }
        let select = "SELECT position, stream FROM events WHERE ?1 < position AND position <= ?2";
        let mut statement = log.connection.prepare(select)?;
        // A long read would keep SQLite from reusing space in its write-ahead log.
        for after in (0..head.get()).step_by(PAGE) {
            let mut rows = statement.query([after, after + PAGE as u64].map(u64::cast_signed))?;
            while let Some(row) = rows.next()? {
                if streams.contains(&row.get(1)?) {
                    self.dropped.remove(row.get(0).map(i64::cast_unsigned)?);
                }
            }
        }
        Ok(())
    }

    pub(crate) fn keeps(&self, position: u64) -> bool {
        !self.dropped.contains(position)
    }

    /// Returns the new position of the last kept event up to an old position.
    pub(crate) fn new_position(&self, position: u64) -> u64 {
        position - self.dropped.count_up_to(position)
    }

    pub(crate) fn dropped_events(&self) -> u64 {
        self.dropped.count_up_to(u64::MAX)
    }

    pub(crate) fn dropped_stream_count(&self) -> u64 {
        self.dropped_streams.len() as u64
    }

    pub(super) fn drops_any_after(&self, position: u64) -> bool {
        self.dropped.count_up_to(position) < self.dropped_events()
    }

    /// Returns true if the jobs that an event has caused belong to the new log.
    pub(crate) fn takes_jobs_of(&self, position: u64) -> bool {
        self.keeps(position) && !self.shared.contains(position)
    }

    /// Returns true if the dropped events right after a kept one include the end of a transaction.
    pub(super) fn drops_end_after(&self, position: u64) -> bool {
        let mut following = (position + 1..).take_while(|later| !self.keeps(*later));
        following.any(|later| self.transaction_ends.contains(later))
    }
}

pub(super) fn parse(parser: &mut EventParser, record: &Record) -> Result<NewEvent, LogError> {
    let parsed = parser.parse(&record.json);
    parsed
        .map_err(|error| LogError::Damaged { position: record.position, detail: error.to_string() })
}

#[cfg(test)]
mod tests {
    use everview_core::Epoch;

    use super::*;
    use crate::log::sqlite::event::stream_of;

    /// Returns which events of one row stay.
    fn kept(events: [Retention; 4]) -> [bool; 4] {
        let mut plan = CopyPlan::default();
        let stream = stream_of("pages/1");
        for (version, retention) in (1..).zip(events) {
            let position = Position::new(version);
            let record = Record { position, epoch: Epoch::new(1), version, json: "{}".into() };
            plan.add(&StoredEvent::new(record, [stream; 2], stream, None), retention);
        }
        [1, 2, 3, 4].map(|position| plan.keeps(position))
    }

    #[test]
    fn an_insert_stays_as_long_as_an_event_of_an_earlier_row_does() {
        use Retention::{DropDeletion, DropIfReplaced, DropInsert, Keep};

        let after = |first| kept([first, DropDeletion, DropInsert, DropIfReplaced]);

        assert_eq!(after(Keep), [true, false, true, true]);
        assert_eq!(after(DropInsert), [false, false, false, true]);
    }
}
