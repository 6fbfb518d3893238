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
    /// No event is later than this.
    pub(super) latest: Option<Timestamp>,
    /// True if an event may be earlier than the one before it in the log.
    pub(super) is_broken: bool,
}

impl TimeOrderCheck {
    /// The state after events were added whose times were not looked at.
    pub(super) const fn unknown(self) -> Self {
        Self { latest: Some(Timestamp::MAX), is_broken: true, ..self }
    }

    #[inline]
    pub(super) fn note(&mut self, time: Option<Timestamp>) {
        if time.is_some() {
            self.is_broken |= time < self.last;
            self.last = time;
            self.latest = self.latest.max(time);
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
        self.time_steps(self.base).0
    }

    /// Returns the events of an input, which follow a position, that put its order in doubt. Records with a
    /// mapping have no order but that of their times. CloudEvents may come from a log whose clocks differed, so
    /// they are in doubt only if most of them go back in time, in the input and in their streams. Rising sequence
    /// numbers settle the order.
    #[doc(hidden)]
    pub fn doubtful_order(&self, after: Position, is_mapped: bool) -> Option<OutOfOrder> {
        if self.is_in_order() {
            return None;
        }
        let mut last = None;
        let mut falls = 0_u64;
        let mut rises = 0;
        for time in self.positions_after(after).filter_map(|position| self.time(position)) {
            let before = last.replace(time).unwrap_or(time);
            falls += u64::from(time < before);
            rises += u64::from(before < time);
        }
        let is_falling = if is_mapped { 0 < falls } else { rises < falls };
        let sequence = |position| Some(self.sequence_at(position)?.number);
        if !is_falling || sequence(after.next()).is_some_and(|it| Some(it) < sequence(self.head()))
        {
            return None;
        }
        let (backward, forward) = self.time_steps(after);
        backward.filter(|backward| is_mapped || forward < backward.events)
    }

    /// Returns the events after a position that are earlier than the one before them in their stream, and the
    /// number of those that are later.
    fn time_steps(&self, after: Position) -> (Option<OutOfOrder>, u64) {
        let mut latest = vec![None; self.subjects.len()];
        let mut backward: Option<OutOfOrder> = None;
        let mut forward = 0;
        for position in self.positions_after(after) {
            let time = self.time(position);
            let Some(stream) = self.stream_code(position).filter(|_| time.is_some()) else {
                continue;
            };
            let before = core::mem::replace(&mut latest[stream as usize], time);
            if time < before {
                backward.get_or_insert(OutOfOrder { events: 0, first: position }).events += 1;
            }
            forward += u64::from(before.is_some() && before < time);
        }
        (backward, forward)
    }

    /// Returns true if an event has a time. Apart from the latest time, only the first 1,000 events
    /// are checked.
    pub(crate) fn has_times(&self) -> bool {
        let mut first = self.positions().take(1_000);
        self.chronology.last.is_some() || first.any(|position| self.time(position).is_some())
    }

    /// Returns the events after a position in the order of their times. An event without a time stays
    /// after the one before it.
    pub(crate) fn by_time(&self, start: Position) -> Vec<EventRun> {
        let mut last = None;
        let times: Vec<Option<Timestamp>> = self
            .positions_after(start)
            .map(|position| {
                last = self.time(position).or(last);
                last
            })
            .collect();
        let mut indices = sort::order(times.len(), &mut |a, b| times[a].cmp(&times[b]));
        let is_newest_first = times.last() < times.first()
            && times.is_sorted_by(|a, b| b <= a)
            && self.positions_after(start).all(|position| self.time(position).is_some());
        if is_newest_first {
            indices = (0..times.len()).rev().collect();
        }
        if self.sequences.iter().any(Option::is_some) {
            let numbers = self.sequence_numbers(start);
            for tied in indices.chunk_by_mut(|a, b| times[*a] == times[*b]) {
                sort_by_sequence(tied, &numbers);
            }
        }
        let mut runs: Vec<EventRun> = Vec::new();
        for index in indices {
            let after = start.get() + index as u64;
            match runs.last_mut().filter(|run| run.after.get() + run.count == after) {
                Some(run) => run.count += 1,
                None => runs.push(EventRun { after: Position::new(after), count: 1, epoch: None }),
            }
        }
        runs
    }

    fn sequence_at(&self, position: Position) -> Option<SequenceNumber> {
        let (segment, index) = self.segment_of(position)?;
        let event = segment.block.event(index);
        let number = event.field(EnvelopeRole::Sequence)?.name().parse().ok()?;
        let source = self.sources.code(&event.name(EnvelopeRole::Source).name())?;
        Some(SequenceNumber { source, stream: segment.entries.get(index)?.subject, number })
    }

    /// Returns the sequence number of each event after a position. They count within streams if a source repeats one.
    fn sequence_numbers(&self, after: Position) -> Vec<Option<SequenceNumber>> {
        let by_stream: Vec<_> =
            self.positions_after(after).map(|it| self.sequence_at(it)).collect();
        let by_source: Vec<_> =
            by_stream.iter().map(|it| it.map(|it| SequenceNumber { stream: 0, ..it })).collect();
        let mut sorted: Vec<_> = by_source.iter().flatten().collect();
        sort::sort(&mut sorted, Ord::cmp);
        if sorted.windows(2).any(|pair| pair[0] == pair[1]) { by_stream } else { by_source }
    }

    /// Records that the events are in the order of their times.
    pub(crate) fn set_in_order(&mut self) {
        let last = self.positions().rev().find_map(|position| self.time(position));
        self.chronology = TimeOrderCheck { last, is_broken: false, ..self.chronology };
    }

    /// Removes all sequence numbers, so that the events can be put into any order.
    pub(crate) fn forget_sequences(&mut self) {
        self.sequenced.clear();
        self.sequences.fill(None);
    }

    fn positions(&self) -> impl DoubleEndedIterator<Item = Position> + use<> {
        self.positions_after(self.base)
    }

    fn positions_after(
        &self,
        after: Position,
    ) -> impl DoubleEndedIterator<Item = Position> + use<> {
        (after.get() + 1..=self.head().get()).map(Position::new)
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
