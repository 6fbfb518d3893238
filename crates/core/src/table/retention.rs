//! Retention: rows that are removed automatically.
//!
//! Each row that an event changes goes to the end of a queue. The row at the front is removed when
//! there are too many rows or its time is up. Entries are only ever appended, and each knows the
//! previous one of its row. So the queue can be cut at any position, and the rows that were removed
//! after it are back.

use alloc::vec::Vec;

use super::Slot;
use crate::{Position, Retain, Timestamp};

/// The queue of a view's rows.
#[derive(Debug, Clone)]
pub(crate) struct RetentionQueue {
    /// The time that a row stays without a change, in microseconds.
    micros: Option<i64>,
    rows: Option<u64>,
    line: Vec<RetentionEntry>,
    /// The first entry that still counts.
    front: u32,
    /// For each row, the number of its last entry, counted from 1; 0 is none.
    last: Vec<u32>,
    /// The number of existing rows.
    present: u64,
    /// The moment of the event that is being folded.
    now: RetentionMoment,
}

/// A change or removal of a row.
#[derive(Debug, Clone, Copy)]
struct RetentionEntry {
    moment: RetentionMoment,
    slot: Slot,
    is_there: bool,
    /// The number of the row's previous entry.
    previous: u32,
    /// The front of the queue when this entry was added.
    front: u32,
}

/// A position in the log, and the clock there.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct RetentionMoment {
    pub(crate) position: Position,
    pub(crate) clock: EventTimeClock,
}

/// The latest time of all events so far. Before the first event, that is 1970.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct EventTimeClock {
    micros: i64,
}

impl EventTimeClock {
    pub(crate) const fn from_micros(micros: i64) -> Self {
        Self { micros }
    }

    pub(crate) const fn micros(self) -> i64 {
        self.micros
    }

    /// Takes in the time of an event.
    pub(crate) fn tick(&mut self, time: Option<Timestamp>) {
        if let Some(time) = time {
            self.micros = self.micros.max(time.micros());
        }
    }
}

impl RetentionQueue {
    /// Creates the queue of a view, if the view removes any rows.
    pub(crate) fn new(retain: Retain) -> Option<Self> {
        let Retain { time, rows } = retain;
        if time.is_none() && rows.is_none() {
            return None;
        }
        let micros = time.map(|time| i64::try_from(time.as_micros()).unwrap_or(i64::MAX));
        let line = Vec::new();
        let last = Vec::new();
        Some(Self {
            micros,
            rows,
            line,
            front: 0,
            last,
            present: 0,
            now: RetentionMoment::default(),
        })
    }

    /// Returns the limits: microseconds and rows.
    pub(crate) const fn limits(&self) -> (Option<i64>, Option<u64>) {
        (self.micros, self.rows)
    }

    /// Sets the moment of the next changes.
    pub(crate) fn begin(&mut self, now: RetentionMoment) {
        self.now = now;
    }

    /// Notes that an event changed a row, or that the row was removed.
    pub(crate) fn touch(&mut self, slot: Slot, is_there: bool) {
        let index = slot as usize;
        if self.last.len() <= index {
            self.last.resize(index + 1, 0);
        }
        // There are fewer than 2^32 entries in memory.
        let number = u32::try_from(self.line.len() + 1).unwrap_or(u32::MAX);
        let previous = core::mem::replace(&mut self.last[index], number);
        self.present = self.present - self.presence(previous) + u64::from(is_there);
        self.line.push(RetentionEntry {
            moment: self.now,
            slot,
            is_there,
            previous,
            front: self.front,
        });
    }

    /// Returns 1 if the row existed after an entry, otherwise 0.
    fn presence(&self, number: u32) -> u64 {
        let entry = number.checked_sub(1).map(|index| self.line[index as usize]);
        entry.map_or(0, |entry| u64::from(entry.is_there))
    }

    /// Returns the next row that has to be removed now.
    pub(crate) fn due(&mut self) -> Option<Slot> {
        while let Some(entry) = self.line.get(self.front as usize) {
            if entry.is_there && self.last[entry.slot as usize] == self.front + 1 {
                let now = self.now.clock.micros;
                let then = entry.moment.clock.micros;
                let age = now.saturating_sub(then);
                let is_old = self.micros.is_some_and(|micros| age > micros);
                let is_crowded = self.rows.is_some_and(|rows| self.present > rows);
                return (is_old || is_crowded).then_some(entry.slot);
            }
            self.front += 1;
        }
        None
    }

    pub(crate) fn truncate(&mut self, last: Position) {
        while let Some(entry) = self.line.pop_if(|entry| entry.moment.position > last) {
            self.last[entry.slot as usize] = entry.previous;
            self.present = self.present + self.presence(entry.previous) - u64::from(entry.is_there);
            self.front = entry.front;
        }
    }

    pub(crate) fn latest(&self) -> Option<RetentionMoment> {
        self.line.last().map(|entry| entry.moment)
    }

    pub(crate) fn memory(&self) -> usize {
        self.line.capacity() * size_of::<RetentionEntry>() + self.last.capacity() * size_of::<u32>()
    }

    pub(crate) const fn present(&self) -> u64 {
        self.present
    }

    /// Returns the existing rows, in the order in which they would be removed.
    pub(crate) fn waiting(&self) -> impl Iterator<Item = (Slot, RetentionMoment)> {
        let numbered = (1..).zip(&self.line);
        let is_last = |(number, entry): &(u32, &RetentionEntry)| {
            entry.is_there && self.last[entry.slot as usize] == *number
        };
        numbered.filter(is_last).map(|(_, entry)| (entry.slot, entry.moment))
    }
}
