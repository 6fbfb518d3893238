//! Removing the rows that views no longer retain.

use alloc::vec::Vec;

use crate::engine::snapshot::blob::{BlobReader, BlobWriter};
use crate::engine::{RestoreError, ViewSet, ViewState};
use crate::log::Log;
use crate::projection::BatchEvent;
use crate::table::{
    CellChange, ChangeRecorder, EventTimeClock, RetentionMoment, RetentionQueue, Table,
};
use crate::{Position, Timestamp};

/// The views that remove old rows, and the clock that they go by.
#[derive(Debug, Clone, Default)]
pub(crate) struct RetentionSweep {
    views: Vec<usize>,
    clock: EventTimeClock,
    /// The position before the first event of the log, and the clock there.
    base: RetentionMoment,
    /// The shortest time for which a view retains rows, in microseconds.
    shortest: Option<i64>,
    /// The events that moved the clock by more than that, each with the clock before.
    leaps: Vec<(RetentionMoment, EventTimeClock)>,
}

/// The number of latest leaps among which one that is too far ahead is looked for.
const MAX_LEAPS: usize = 16;

/// A year in microseconds. A leap of that length is reported even if no event contradicts it.
const YEAR: i64 = 365 * 86_400_000_000;

impl RetentionSweep {
    pub(crate) fn of(all: &[ViewState]) -> Self {
        let lets_go = |(_, view): &(usize, &ViewState)| view.table.retention.is_some();
        let views = all.iter().enumerate().filter(lets_go).map(|(index, _)| index).collect();
        let shortest =
            all.iter().filter_map(|view| view.table.retention.as_ref()?.limits().0).min();
        Self { views, shortest, ..Self::default() }
    }

    /// Takes over the clock of other views.
    pub(crate) fn go_on(&mut self, others: &Self) {
        self.clock = others.clock;
        self.base = others.base;
        self.leaps.clone_from(&others.leaps);
    }

    pub(crate) const fn clock(&self) -> EventTimeClock {
        self.clock
    }

    /// Sets the clock to the start of a restored log.
    pub(crate) fn restore(&mut self, position: Position, clock: EventTimeClock) {
        self.clock = clock;
        self.base = RetentionMoment { position, clock };
    }

    /// Drops the leaps that are no longer looked at.
    pub(crate) fn forget_leaps(&mut self) {
        self.leaps.drain(..self.leaps.len().saturating_sub(MAX_LEAPS));
    }

    /// Writes the clock and its latest leaps for a table dump.
    pub(crate) fn write(&self, out: &mut BlobWriter) {
        out.signed(self.clock.micros());
        let latest = self.leaps.iter().skip(self.leaps.len().saturating_sub(MAX_LEAPS));
        out.list(latest, |out, (leap, before)| {
            out.number(leap.position.get());
            out.signed(leap.clock.micros());
            out.signed(before.micros());
        });
    }

    pub(crate) fn read(
        &mut self,
        blob: &mut BlobReader<'_, RestoreError>,
        head: Position,
    ) -> Result<(), RestoreError> {
        let clock = |blob: &mut BlobReader<'_, RestoreError>| {
            blob.signed().map(EventTimeClock::from_micros)
        };
        self.restore(head, clock(blob)?);
        self.leaps = blob.list(|blob| {
            let position = Position::new(blob.number()?);
            Ok((RetentionMoment { position, clock: clock(blob)? }, clock(blob)?))
        })?;
        Ok(())
    }

    /// Returns true if any view removes old rows. Every event then moves the clock, whether a view
    /// reads it or not.
    pub(super) const fn is_active(&self) -> bool {
        !self.views.is_empty()
    }

    /// Moves the clock past events that all views have folded.
    pub(super) fn pass(&mut self, events: &[BatchEvent]) {
        if self.is_active() {
            for event in events {
                let before = self.clock;
                self.clock.tick(event.time);
                if self.shortest.is_some_and(|time| self.clock.micros() - before.micros() > time) {
                    self.leaps.push((
                        RetentionMoment { position: event.position, clock: self.clock },
                        before,
                    ));
                }
            }
        }
    }

    /// Returns an event that is dated so far ahead of the others that it removed all rows of a view
    /// which retains them for `micros`. A pause in the log does that too, so the event counts only
    /// if most later ones are dated well before it, or if it leapt a year and time has not gone on.
    pub(crate) fn far_ahead(&self, micros: i64, log: &Log) -> Option<(Position, Timestamp)> {
        let is_far =
            |(RetentionMoment { position, clock }, before): &&(RetentionMoment, EventTimeClock)| {
                let time = clock.micros();
                let leap = clock.micros() - before.micros();
                let is_contradicted = || {
                    let time = Timestamp::from_micros(time - micros);
                    let from = log.base().max(*position);
                    let earlier = if from == log.base() {
                        log.count_up_to(time, from)
                    } else {
                        log.at_time(time)
                            .map_or_else(|| log.count_up_to(time, from), |at| at.left_out)
                    };
                    earlier > 0 && 2 * earlier >= log.head().get() - from.get()
                };
                let is_latest =
                    *before != EventTimeClock::default() && self.clock.micros() - time <= micros;
                leap > micros && (leap > YEAR && is_latest || is_contradicted())
            };
        let latest = &self.leaps[self.leaps.len().saturating_sub(MAX_LEAPS)..];
        let (RetentionMoment { position, clock }, _) = latest.iter().find(is_far)?;
        Some((*position, Timestamp::from_micros(clock.micros())))
    }
}

/// Advances the retention clock of a table to the next event.
pub(crate) fn begin(table: &mut Table, event: &BatchEvent, clock: &mut EventTimeClock) {
    clock.tick(event.time);
    if let Some(retention) = &mut table.retention {
        retention.begin(RetentionMoment { position: event.position, clock: *clock });
    }
}

/// Removes the rows whose time is up after the event with this number, as if the event had removed
/// them.
pub(super) fn remove_due(table: &mut Table, number: u32, changes: &mut Vec<CellChange>) {
    changes.clear();
    while let Some(slot) = table.retention.as_mut().and_then(RetentionQueue::due) {
        ChangeRecorder { table, changes }.put(slot, None);
    }
    table.history.push(number, changes);
}

impl ViewSet {
    /// Drops what tables keep of the events after a position, apart from the rows, and sets the
    /// clock back.
    pub(crate) fn truncate(&mut self, last: Position, log: &Log) {
        for view in &mut self.all {
            view.table.truncate(last);
        }
        let RetentionSweep { views, clock, base, leaps, .. } = &mut self.retention_sweep;
        leaps.truncate(leaps.partition_point(|(leap, _)| leap.position <= last));
        if views.is_empty() {
            return;
        }
        let latest = |index: &usize| self.all[*index].table.retention.as_ref()?.latest();
        let from = views.iter().filter_map(latest).chain([*base]).max_by_key(|at| at.position);
        let from = from.unwrap_or_default();
        *clock = from.clock;
        for event in log.after(from.position).take_while(|event| event.position <= last) {
            clock.tick(event.time);
        }
    }
}
