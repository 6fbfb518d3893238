//! Finds the position that belongs to a time.
//!
//! Times need not be sorted, but the latest time so far never goes back. It is the time of a
//! position, so the views at a time hold no event from after it.

use alloc::vec::Vec;
use core::cell::{Ref, RefCell};
use core::fmt;

use super::Log;
use crate::{Position, Timestamp};

/// The number of events in a [`TimeBlock`].
const BLOCK: u64 = if cfg!(test) { 4 } else { 128 };

/// The position of a log at a time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct AtTime {
    /// The position before the first event that is dated after the time.
    pub position: Position,
    /// The number of events that are dated up to the time, but come after `position`.
    pub left_out: u64,
}

impl AtTime {
    /// Creates the result for a host that has searched a log of its own.
    pub const fn new(position: Position, left_out: u64) -> Self {
        Self { position, left_out }
    }
}

impl fmt::Display for AtTime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let later = self.position.next();
        match self.left_out {
            0 => return f.write_str("no event up to that time is left out"),
            1 => f.write_str("1 event up to that time is left out: it comes")?,
            events => write!(f, "{events} events up to that time are left out: they come")?,
        }
        write!(f, " after the event at {later}, which is dated later")
    }
}

/// Events that are earlier than some event before them, in whichever stream.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Disorder {
    /// The number of these events.
    pub events: u64,
    /// The position of the first one.
    pub first: Position,
}

impl fmt::Display for Disorder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { events, first } = self;
        match events {
            1 => write!(f, "the event at {first} comes after a later one")?,
            _ => write!(f, "{events} events come after later ones, the first at {first}")?,
        }
        f.write_str(", so the views at a past time can lack events from before it")
    }
}

/// The times of the log in whole blocks, as far as a search has needed them.
#[derive(Debug, Clone, Default)]
pub(super) struct TimeBlocks(RefCell<Vec<TimeBlock>>);

#[derive(Debug, Clone, Copy)]
struct TimeBlock {
    /// The latest event from the start of the log to the end of the block.
    latest: Option<(Timestamp, Position)>,
    /// The earliest and the latest time in the block.
    low: Timestamp,
    high: Timestamp,
    /// The number of its events that have a time.
    dated: u64,
}

impl TimeBlocks {
    /// Keeps only what is known about the first `events` events.
    pub(super) fn truncate(&mut self, events: usize) {
        self.0.get_mut().truncate(block_of(events as u64));
    }
}

fn block_of(index: u64) -> usize {
    usize::try_from(index / BLOCK).unwrap_or(usize::MAX)
}

impl Log {
    /// Returns the position of the views at a time: the one before the first event that is dated
    /// after it. An event without a time goes with the one before it.
    ///
    /// Returns `None` if the log begins after a snapshot, and the time is before its first event.
    ///
    /// ```
    /// use everview::engine::{Engine, Epoch};
    /// use everview::{NewEvent, Position};
    ///
    /// let mut engine = Engine::default();
    /// for day in ["2026-01-01", "2026-01-09", "2026-01-02"] {
    ///     let json = format!(r#"{{"specversion":"1.0","source":"/in","id":"{day}","type":"Opened"}}"#);
    ///     engine.append(Epoch::new(1), &NewEvent::from_json(&json)?.at(day.parse()?))?;
    /// }
    /// let at = engine.log().at_time("2026-01-05".parse()?).unwrap();
    /// assert_eq!((at.position, at.left_out), (Position::new(1), 1));
    /// engine.seek(at.position);
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn at_time(&self, time: Timestamp) -> Option<AtTime> {
        let mut first = self.earliest().get();
        let mut last = self.head().get();
        while first < last {
            let middle = first + (last - first).div_ceil(2);
            if self.latest_up_to(Position::new(middle)).is_none_or(|(latest, _)| latest <= time) {
                first = middle;
            } else {
                last = middle - 1;
            }
        }
        let position = Position::new(first);
        if self.earliest() > Position::START && self.latest_up_to(position).is_none() {
            return None;
        }
        let left_out = if self.is_in_order() { 0 } else { self.count_up_to(time, position) };
        Some(AtTime { position, left_out })
    }

    /// Returns the latest time of the events up to a position, and the last event with that time.
    /// This is the time that the views at the position show.
    pub fn latest_up_to(&self, position: Position) -> Option<(Timestamp, Position)> {
        let position = position.clamp(self.base, self.head());
        if self.is_in_order()
            && let Some(time) = self.time(position)
        {
            return Some((time, position));
        }
        let blocks = self.time_blocks();
        let index = position.get() - self.base.get();
        let before = block_of(index).checked_sub(1).and_then(|block| blocks[block].latest);
        if blocks.get(block_of(index)).is_some_and(|own| own.latest == before) {
            return before;
        }
        self.times(index - index % BLOCK, index).max().max(before)
    }

    /// Returns the events that [`Log::at_time`] leaves out at some time, if there are any.
    pub fn disorder(&self) -> Option<Disorder> {
        if self.is_in_order() {
            return None;
        }
        let mut latest = Timestamp::MIN;
        let mut found = None;
        for (time, first) in self.times(0, self.len as u64) {
            if time < latest {
                found.get_or_insert(Disorder { events: 0, first }).events += 1;
            }
            latest = latest.max(time);
        }
        found
    }

    /// Returns the number of events after a position that are dated up to a time.
    pub(crate) fn count_up_to(&self, time: Timestamp, after: Position) -> u64 {
        let blocks = self.time_blocks();
        let mut index = after.get() - self.base.get();
        let mut count = 0;
        while index < self.len as u64 {
            let end = (index - index % BLOCK + BLOCK).min(self.len as u64);
            count += match blocks.get(block_of(index)).filter(|_| index.is_multiple_of(BLOCK)) {
                Some(block) if block.high <= time => block.dated,
                Some(block) if time < block.low => 0,
                _ => self.times(index, end).filter(|(own, _)| *own <= time).count() as u64,
            };
            index = end;
        }
        count
    }

    /// Returns all whole blocks, after adding those that are missing.
    fn time_blocks(&self) -> Ref<'_, Vec<TimeBlock>> {
        let known = self.time_blocks.0.borrow().len();
        for number in known..block_of(self.len as u64) {
            let mut blocks = self.time_blocks.0.borrow_mut();
            let latest = blocks.last().and_then(|block| block.latest);
            let mut block =
                TimeBlock { latest, low: Timestamp::MAX, high: Timestamp::MIN, dated: 0 };
            let start = number as u64 * BLOCK;
            for (time, position) in self.times(start, start + BLOCK) {
                block.latest = block.latest.max(Some((time, position)));
                block.low = block.low.min(time);
                block.high = block.high.max(time);
                block.dated += 1;
            }
            blocks.push(block);
        }
        self.time_blocks.0.borrow()
    }

    /// Returns the times of the events from one index to before another, with their positions.
    fn times(&self, start: u64, end: u64) -> impl Iterator<Item = (Timestamp, Position)> {
        let positions = (start..end).map(|index| Position::new(self.base.get() + index + 1));
        positions.filter_map(|position| Some((self.time(position)?, position)))
    }
}

#[cfg(test)]
mod tests {
    use alloc::string::ToString as _;
    use alloc::vec::Vec;

    use crate::{Engine, Epoch, NewEvent, Position, Rng, Timestamp};

    fn event(id: u64, millis: Option<u64>) -> NewEvent {
        NewEvent {
            id: id.to_string(),
            source: "/test".into(),
            event_type: "Noted".into(),
            subject: id.to_string(),
            time: millis.map(|millis| Timestamp::from_millis(millis.cast_signed())),
            data: "{}".into(),
            attributes: Vec::new(),
        }
    }

    fn check(engine: &Engine, seed: u64) {
        let log = engine.log();
        let times: Vec<_> = log.after(Position::START).map(|event| event.time).collect();
        let mut lacks = false;
        for time in (-1..70).map(Timestamp::from_millis) {
            let held = times.iter().take_while(|own| **own <= Some(time)).count();
            let left_out = times[held..].iter().flatten().filter(|own| **own <= time).count();
            let at = log.at_time(time).unwrap();
            assert_eq!((at.position.get(), at.left_out), (held as u64, left_out as u64), "{seed}");
            lacks |= left_out > 0;
        }
        assert_eq!(log.disorder().is_some(), lacks, "{seed}");
    }

    #[test]
    fn the_views_at_a_time_hold_no_later_event_and_count_the_earlier_ones_that_they_lack() {
        for seed in 0..60 {
            let mut rng = Rng::new(seed);
            let mut engine = Engine::default();
            for id in 0..60 {
                let millis = match rng.below(12) {
                    0 => None,
                    1 if seed % 3 > 0 => Some(rng.below(65)),
                    _ => Some(id),
                };
                engine.append(Epoch::new(1), &event(id, millis)).unwrap();
                match rng.below(30) {
                    0 => engine.rewind(Position::new(rng.below(id + 1))),
                    1 => engine.order_by_time().unwrap(),
                    2..8 => {}
                    _ => continue,
                }
                check(&engine, seed);
            }
        }
    }

    #[test]
    fn a_time_before_the_events_after_a_snapshot_has_no_position() {
        let mut engine = Engine::default();
        engine.append(Epoch::new(1), &event(1, Some(10))).unwrap();
        let snapshot = engine.snapshot();
        engine.resume(&snapshot).unwrap();
        engine.append(Epoch::new(1), &event(2, Some(20))).unwrap();

        let at = |millis| engine.log().at_time(Timestamp::from_millis(millis));
        assert_eq!(at(5), None);
        assert_eq!(at(20).unwrap().position, Position::new(2));
    }
}
