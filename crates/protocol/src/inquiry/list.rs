//! The list of events, optionally filtered.

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use everview_core::{Event, Log, Position};

use super::query::Query;
use super::rows::whole;
use crate::condition::EventCondition;
use crate::session::{EventDetail, EventPage, EventRow, Filter, Onsets, SearchState};

mod brief;
#[cfg(test)]
mod tests;

/// The number of events between two checks of the deadline.
const STRIDE: u64 = 256;

/// The ends of a log. A list needs no more of one that is on a node.
pub trait Ends {
    /// Returns the position before the first event.
    fn base(&self) -> Position;
    /// Returns the position of the last event.
    fn head(&self) -> Position;
}

impl Ends for Log {
    /// The events of a first state never happened, so it counts as a snapshot.
    fn base(&self) -> Position {
        self.earliest()
    }

    fn head(&self) -> Position {
        self.head()
    }
}

/// All events up to a position.
impl Ends for Position {
    fn base(&self) -> Position {
        Self::START
    }

    fn head(&self) -> Position {
        *self
    }
}

/// The events that pass a filter, which are found in stretches.
#[derive(Debug, Default)]
pub struct EventList {
    filter: Filter,
    query: Query,
    /// The text of the query, if that is a condition.
    condition: Option<EventCondition>,
    /// The positions of the matches, in order. Unused without a filter.
    matches: Vec<u64>,
    /// The positions of the chosen stream that are yet to be looked at, the latest first.
    ahead: Vec<u64>,
    scanned: u64,
    is_stopped: bool,
}

impl EventList {
    /// Starts again with another filter.
    pub fn narrow(&mut self, mut filter: Filter) {
        filter.text = filter.text.trim().into();
        let mut query = Query::from(&*filter.text);
        let condition = EventCondition::of(&query.text);
        query.text = if condition.is_some() { String::new() } else { query.text.to_lowercase() };
        *self = Self { filter, query, condition, ..Self::default() };
    }

    /// Starts again with the same filter, for another log.
    pub fn restart(&mut self) {
        let filter = core::mem::take(&mut self.filter);
        self.narrow(filter);
    }

    /// Stops the search.
    pub fn stop(&mut self) {
        self.is_stopped = true;
    }

    /// Removes the matches after a rewind. If the start of the log has changed, starts again.
    pub fn rewind(&mut self, log: &Log, base: Position, to: Position) {
        if log.earliest() != base {
            return self.restart();
        }
        self.scanned = self.scanned.min(to.get());
        self.ahead.clear();
        self.matches.truncate(self.matches.partition_point(|&position| position <= to.get()));
    }

    /// Returns true if there are events left to search.
    pub fn is_busy(&self, log: &impl Ends) -> bool {
        !self.filter.is_empty() && !self.is_stopped && self.scanned < log.head().get()
    }

    /// Searches until all events are searched, or `is_due` returns true.
    pub fn work(&mut self, log: &Log, is_due: &mut dyn FnMut() -> bool) {
        while self.is_busy(log) {
            let head = log.head().get();
            let (first, last) = self.query.positions.unwrap_or((1, u64::MAX));
            let after = self.scanned.max(first.saturating_sub(1)).min(head);
            let (mut positions, until) = self.next_stride(log, after);
            positions.retain(|position| *position <= last);
            if self.filter.types.is_empty() && self.filter.text.is_empty() {
                self.matches.extend(positions);
            } else {
                self.match_events(log, &positions);
            }
            // Nothing can match after the range of positions.
            self.scanned = if until < last { until } else { head };
            if is_due() {
                return;
            }
        }
    }

    /// Returns the next positions to look at, and the position that the search has reached with them.
    /// The log links the events of a stream, so those of other streams are never looked at.
    fn next_stride(&mut self, log: &Log, after: u64) -> (Vec<u64>, u64) {
        let head = log.head().get();
        let Some(stream) = &self.filter.stream else {
            let until = (after + STRIDE).min(head);
            return ((after + 1..=until).collect(), until);
        };
        if self.ahead.is_empty() {
            let positions = log.stream_positions(stream).map(Position::get);
            self.ahead = positions.take_while(|position| after < *position).collect();
        }
        let rest = self.ahead.len().saturating_sub(whole(STRIDE));
        let positions: Vec<u64> = self.ahead.drain(rest..).rev().collect();
        let until = positions.last().copied().unwrap_or(head);
        (positions, until)
    }

    fn match_events(&mut self, log: &Log, positions: &[u64]) {
        let earliest = log.earliest().get();
        let listed = positions.iter().filter(|at| earliest < **at);
        let events = listed.filter_map(|at| log.get(Position::new(*at)));
        let events: Vec<_> = events.filter(|event| self.lets_through(event)).collect();
        match &self.condition {
            Some(condition) => self.matches.extend(condition.matches(&events)),
            None => self.matches.extend(events.iter().map(|event| event.position.get())),
        }
    }

    /// Returns the progress of the search.
    pub fn state(&self, log: &impl Ends) -> SearchState {
        let base = log.base().get();
        let head = log.head().get();
        let is_filtered = !self.filter.is_empty();
        SearchState {
            found: if is_filtered { self.matches.len() as u64 } else { head - base },
            scanned: if is_filtered { self.scanned } else { head },
            head,
            is_stopped: self.is_stopped && is_filtered && self.scanned < head,
            is_filtered,
        }
    }

    /// Returns some rows.
    pub fn page(&self, log: &Log, first: u64, count: u32) -> EventPage {
        let positions = self.positions(log, first, count).into_iter();
        EventPage { first, rows: positions.filter_map(|position| row(log, position)).collect() }
    }

    /// Returns the positions of some rows.
    pub fn positions(&self, log: &impl Ends, first: u64, count: u32) -> Vec<u64> {
        let last = first.saturating_add(u64::from(count)).min(self.state(log).found);
        (first..last).filter_map(|place| self.position(log, place)).collect()
    }

    /// Returns the filter, and the position after which the search goes on.
    pub const fn rest(&self) -> (&Filter, u64) {
        (&self.filter, self.scanned)
    }

    /// Takes the matches that a node has found for [`EventList::rest`], up to `head`.
    pub fn take(&mut self, found: Onsets, head: u64) {
        self.matches.extend(found.positions.into_iter().filter(|position| *position <= head));
        self.scanned = found.reached.min(head);
        self.ahead.clear();
    }

    /// Returns the index of the last row at or before a position.
    pub fn place(&self, log: &impl Ends, position: u64) -> Option<u64> {
        let rows = if self.filter.is_empty() {
            position.min(log.head().get()).saturating_sub(log.base().get())
        } else {
            self.matches.partition_point(|&found| found <= position) as u64
        };
        rows.checked_sub(1)
    }

    /// Returns the position of the next row after `position`, or of the last one before it.
    pub fn step(&self, log: &impl Ends, position: u64, is_forward: bool) -> Option<u64> {
        if self.filter.is_empty() {
            return if is_forward {
                Some(position + 1).filter(|&next| next <= log.head().get())
            } else {
                position.checked_sub(1).filter(|&before| log.base().get() <= before)
            };
        }
        let place = if is_forward {
            self.matches.partition_point(|&found| found <= position)
        } else {
            self.matches.partition_point(|&found| found < position).checked_sub(1)?
        };
        self.matches.get(place).copied()
    }

    fn position(&self, log: &impl Ends, place: u64) -> Option<u64> {
        if self.filter.is_empty() {
            Some(log.base().get() + place + 1)
        } else {
            self.matches.get(usize::try_from(place).ok()?).copied()
        }
    }

    fn lets_through(&self, event: &Event<'_>) -> bool {
        let types = &self.filter.types;
        let text = &self.query.text;
        let is_type = types.is_empty() || types.iter().any(|known| known == event.event_type);
        let texts = [&*event.data, &event.id, event.event_type, event.subject];
        is_type && (text.is_empty() || texts.iter().any(|part| contains(part, text)))
    }
}

/// Returns the events after a position that pass a filter, as far as the log has them up to about `until`.
pub fn search(log: &Log, filter: Filter, after: u64, until: u64) -> Onsets {
    let mut list = EventList::default();
    list.narrow(filter);
    list.scanned = after;
    let mut strides = until.saturating_sub(after).div_ceil(STRIDE);
    list.work(log, &mut || {
        strides = strides.saturating_sub(1);
        strides == 0
    });
    Onsets { positions: list.matches, reached: list.scanned }
}

/// Returns an event with its data.
pub fn detail(log: &Log, position: u64) -> Option<EventDetail> {
    let event = log.get(Position::new(position))?;
    Some(EventDetail {
        row: row(log, position)?,
        id: (*event.id).into(),
        source: event.source.into(),
        version: event.version,
        epoch: event.epoch.get(),
        time: event.time.map(|time| time.to_string()),
        data: (*event.data).into(),
        json: event.to_json(),
    })
}

/// Returns the row of an event.
pub fn row(log: &Log, position: u64) -> Option<EventRow> {
    let event = log.get(Position::new(position))?;
    Some(EventRow {
        position,
        time_ms: event.time.map(everview_core::Timestamp::millis),
        gap_ms: gap(log, event.position),
        event_type: event.event_type.into(),
        stream: event.subject.into(),
        size: event.data.len() as u64,
        brief: brief::brief(log, &event),
    })
}

/// Returns the milliseconds between the event at a position and the one before it.
pub fn gap(log: &Log, position: Position) -> Option<i64> {
    let before = log.time(position.previous())?;
    Some(log.time(position)?.millis_since(before))
}

/// Returns the first event that is at least `milliseconds` later than the one at a position or, if
/// they are negative, the last event that is at least as much earlier. Returns the end of the log
/// if there is none, and nothing if the event has no time.
pub fn later(log: &Log, position: Position, milliseconds: i64) -> Option<u64> {
    let head = log.head();
    let time = |position: Position| log.time(position);
    let (mut at, begin) = match time(position) {
        Some(time) => (position, time),
        // Before the first event, the time of that event counts.
        None if position == log.earliest() => (position, time(position.next())?),
        None => return None,
    };
    let is_there = |at: Position| {
        time(at).is_some_and(|time| {
            let passed = time.millis_since(begin);
            if milliseconds < 0 { passed <= milliseconds } else { milliseconds <= passed }
        })
    };
    loop {
        if milliseconds < 0 {
            if at <= log.earliest() {
                return Some(log.earliest().get());
            }
            at = at.previous();
        } else {
            if head <= at {
                return Some(head.get());
            }
            at = at.next();
        }
        if is_there(at) {
            return Some(at.get());
        }
    }
}

/// Returns true if a text contains another one in lower case, ignoring case.
pub fn contains(text: &str, lower: &str) -> bool {
    everview_core::contains_in_any_case(text, lower)
}
