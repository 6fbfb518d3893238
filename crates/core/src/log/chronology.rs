//! Compares the order of the events with that of their times.

use alloc::vec;
use alloc::vec::Vec;
use core::fmt;

use super::{EnvelopeRole, EventRun, Log};
use crate::collections::sort;
use crate::{Position, Timestamp};

/// The state of the check while events are appended.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct TimeOrderCheck {
    pub(super) last: Option<Timestamp>,
    /// True if an event may be earlier than the one before it in the log.
    pub(super) is_broken: bool,
}

impl TimeOrderCheck {
    #[inline]
    pub(super) fn note(&mut self, time: Option<Timestamp>) {
        if time.is_some() {
            self.is_broken |= time < self.last;
            self.last = time;
        }
    }
}

/// Events that are earlier than the one before them in their stream.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct OutOfOrder {
    /// The number of these events.
    pub events: u64,
    /// The position of the first one.
    pub first: Position,
}

impl fmt::Display for OutOfOrder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { events, first } = self;
        match events {
            1 => write!(f, "the event at {first} is earlier than the one before it in its stream"),
            _ => write!(
                f,
                "{events} events are earlier than the one before them in their stream, the first at {first}"
            ),
        }
    }
}

impl Log {
    /// Returns true if no event is earlier than the one before it in the log.
    pub(crate) const fn is_in_order(&self) -> bool {
        !self.chronology.is_broken
    }

    /// Returns the events that are earlier than the one before them in their stream, if there are
    /// any. The last state of such a stream may not be its latest.
    ///
    /// If all events of the log are in the order of their times, this takes no time.
    pub fn out_of_order(&self) -> Option<OutOfOrder> {
        if !self.chronology.is_broken {
            return None;
        }
        let mut latest = vec![None; self.subjects.len()];
        let mut found: Option<OutOfOrder> = None;
        for position in self.positions() {
            let time = self.time(position);
            let Some(stream) = self.stream_code(position).filter(|_| time.is_some()) else {
                continue;
            };
            let before = core::mem::replace(&mut latest[stream as usize], time);
            if time < before {
                found.get_or_insert(OutOfOrder { events: 0, first: position }).events += 1;
            }
        }
        found
    }

    /// Returns true if an event has a time. Apart from the latest time, only the first 1,000 events
    /// are checked.
    pub(crate) fn has_times(&self) -> bool {
        let mut first = self.positions().take(1_000);
        self.chronology.last.is_some() || first.any(|position| self.time(position).is_some())
    }

    /// Returns the events in the order of their times. An event without a time stays after the one
    /// before it.
    pub(crate) fn by_time(&self) -> Vec<EventRun> {
        let mut last = None;
        let times: Vec<Option<Timestamp>> = self
            .positions()
            .map(|position| {
                last = self.time(position).or(last);
                last
            })
            .collect();
        let mut indices = sort::order(times.len(), &mut |a, b| times[a].cmp(&times[b]));
        let is_newest_first = times.last() < times.first()
            && times.is_sorted_by(|a, b| b <= a)
            && self.positions().all(|position| self.time(position).is_some());
        if is_newest_first {
            indices = (0..times.len()).rev().collect();
        }
        if self.sequences.iter().any(Option::is_some) {
            let numbers = self.sequence_numbers();
            for tied in indices.chunk_by_mut(|a, b| times[*a] == times[*b]) {
                sort_by_sequence(tied, &numbers);
            }
        }
        let mut runs: Vec<EventRun> = Vec::new();
        for index in indices {
            let after = self.base.get() + index as u64;
            match runs.last_mut().filter(|run| run.after.get() + run.count == after) {
                Some(run) => run.count += 1,
                None => runs.push(EventRun { after: Position::new(after), count: 1, epoch: None }),
            }
        }
        runs
    }

    /// Returns the sequence number of each event. They count within streams if a source repeats one.
    fn sequence_numbers(&self) -> Vec<Option<SequenceNumber>> {
        let number_at = |position| {
            let (segment, index) = self.segment_of(position)?;
            let event = segment.block.event(index);
            let number = event.field(EnvelopeRole::Sequence)?.name().parse().ok()?;
            let source = self.sources.code(&event.name(EnvelopeRole::Source).name())?;
            Some(SequenceNumber { source, stream: segment.entries.get(index)?.subject, number })
        };
        let by_stream: Vec<_> = self.positions().map(number_at).collect();
        let by_source: Vec<_> =
            by_stream.iter().map(|it| it.map(|it| SequenceNumber { stream: 0, ..it })).collect();
        let mut sorted: Vec<_> = by_source.iter().flatten().collect();
        sort::sort(&mut sorted, Ord::cmp);
        if sorted.windows(2).any(|pair| pair[0] == pair[1]) { by_stream } else { by_source }
    }

    /// Records that the events are in the order of their times.
    pub(crate) fn set_in_order(&mut self) {
        let last = self.positions().rev().find_map(|position| self.time(position));
        self.chronology = TimeOrderCheck { last, is_broken: false };
    }

    /// Removes all sequence numbers, so that the events can be put into any order.
    pub(crate) fn forget_sequences(&mut self) {
        self.sequenced.clear();
        self.sequences.fill(None);
    }

    fn positions(&self) -> impl DoubleEndedIterator<Item = Position> + use<> {
        (self.base.get() + 1..=self.head().get()).map(Position::new)
    }
}

/// A sequence number, after the codes of the source and the stream in which it counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct SequenceNumber {
    source: u32,
    stream: u32,
    number: u64,
}

/// Sorts the indices of events by their numbers. Only events that count together swap places.
fn sort_by_sequence(indices: &mut [usize], numbers: &[Option<SequenceNumber>]) {
    let counter = |place: usize| numbers[indices[place]].map(|it| (it.source, it.stream));
    let places = sort::order(indices.len(), &mut |a, b| counter(a).cmp(&counter(b)));
    let mut sorted = indices.to_vec();
    sort::sort(&mut sorted, |a, b| numbers[*a].cmp(&numbers[*b]));
    for (place, index) in places.into_iter().zip(sorted) {
        indices[place] = index;
    }
}
