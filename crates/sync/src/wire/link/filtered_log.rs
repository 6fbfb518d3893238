//! The part of a log that a link follows: the events that pass a filter, or a slice.

use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt::Write as _;

use everview_cluster::Entry;
use everview_core::json::quote;
use everview_core::{Epoch, Log, Position};
use foldhash::fast::FixedState;
use hashbrown::HashMap;

use super::PastSummary;
use crate::wire::SliceSum;

/// The number of events of each stream.
type StreamCounts = HashMap<Arc<str>, u64, FixedState>;

/// The events of a filter or slice. Their positions in the engine have no gaps.
#[derive(Debug, Default)]
pub(super) struct FilteredLog {
    /// The route of the events, up to the cursor.
    pub(super) path: String,
    /// The number of events in the snapshot that a slice has started from, and the position of their last one in
    /// the node's log. Of these events, only the number in each stream is known.
    pub(super) snapshot_events: u64,
    pub(super) snapshot_end: Position,
    /// The position of each later event in the node's log.
    pub(super) positions: Vec<Position>,
    /// None for a filter.
    pub(super) slice: Option<SliceStreams>,
}

/// The streams of a slice.
#[derive(Debug, Default)]
pub(super) struct SliceStreams {
    /// The stream of each event after the snapshot, the number of all events of each stream, and their sum.
    streams: Vec<Arc<str>>,
    counts: StreamCounts,
    sum: SliceSum,
    /// The events of entering streams and all that came after them, in order. The engine gets them
    /// together, so that it never has a part of a stream.
    waiting: Vec<Entry>,
    /// The sum of the JSON that has come on this connection.
    pub(super) received: SliceSum,
    pub(super) proof: SliceProof,
    /// True if the next request has to list the streams.
    pub(super) must_list: bool,
}

/// The result of comparing a slice with the node's on the present connection.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum SliceProof {
    /// No sum has come yet.
    #[default]
    Missing,
    Equal,
    Different,
}

/// A change of the engine's log before its end.
#[derive(Debug)]
pub(crate) struct LogSplice {
    /// The last position in the engine that stays as it is.
    pub(crate) kept: Position,
    /// The events after it.
    pub(crate) events: Vec<SplicedEvent>,
}

#[derive(Debug)]
pub(crate) enum SplicedEvent {
    /// The event that the engine has at this position.
    Known(Position),
    New(Epoch, String),
}

impl SliceStreams {
    /// Notes an event that has come. Returns it unless it has to wait.
    pub(super) fn receive(&mut self, entry: Entry, cursor: Position) -> Option<Entry> {
        self.note_json(&entry.event.data);
        if cursor < entry.position && self.waiting.is_empty() {
            return Some(entry);
        }
        let at = self.waiting.partition_point(|one| one.position < entry.position);
        self.waiting.insert(at, entry);
        None
    }

    pub(super) fn note_json(&mut self, json: &str) {
        self.received.add_json(json);
    }

    /// Returns true if events wait, so that later ones have to wait too.
    pub(super) const fn is_waiting(&self) -> bool {
        !self.waiting.is_empty()
    }

    /// Begins a connection. Returns the end of its URL, and its body if it has one.
    pub(super) fn ask(&mut self, cursor: Position) -> (String, Option<String>) {
        // The past of entering streams is kept, so that it arrives also on a connection that often breaks.
        self.waiting.retain(|entry| entry.position <= cursor);
        self.received = SliceSum::default();
        self.proof = SliceProof::Missing;
        if !core::mem::take(&mut self.must_list) {
            return (format!("&sum={}", self.total()), None);
        }
        let mut counts = self.counts.clone();
        for entry in &self.waiting {
            count(&mut counts, &entry.event.subject);
        }
        let mut list = String::from("{");
        for (stream, count) in &counts {
            list.push_str(if list.len() > 1 { "," } else { "" });
            quote(stream, &mut list);
            // Writing to a String cannot fail.
            let _ = write!(list, ":{count}");
        }
        (String::new(), Some(list + "}"))
    }

    fn total(&self) -> SliceSum {
        let mut sum = self.sum;
        self.waiting.iter().for_each(|entry| sum.add(&entry.event.subject, 1));
        sum
    }

    /// Removes the streams of the events from an index on.
    fn truncate(&mut self, kept: usize) {
        for stream in self.streams.drain(kept..) {
            self.sum.remove(&stream, 1);
            match self.counts.get_mut(&stream) {
                Some(count) if *count > 1 => *count -= 1,
                _ => drop(self.counts.remove(&stream)),
            }
        }
    }
}

impl LogSplice {
    /// Returns a change that reaches into a snapshot. No engine can apply it, so its client begins anew.
    const fn within_snapshot() -> Self {
        Self { kept: Position::START, events: Vec::new() }
    }
}

impl FilteredLog {
    /// Begins after a snapshot that ends at a position of the node's log, and from which an engine has this log.
    pub(super) fn start_after(&mut self, position: Position, log: &Log) {
        self.snapshot_events = log.head().get();
        self.snapshot_end = position;
        let Some(slice) = &mut self.slice else { return };
        for (stream, events) in log.streams().filter(|(_, events)| 0 < *events) {
            slice.sum.add(stream, events);
            slice.counts.insert(stream.into(), events);
        }
    }

    /// Begins after stored events that are not read yet. Returns an empty log of the same kind for them.
    pub(super) fn skip_past(&mut self, count: u64, summary: PastSummary) -> Self {
        self.snapshot_events = count;
        self.snapshot_end = summary.last;
        self.slice.iter_mut().for_each(|slice| slice.sum = summary.sum);
        Self { slice: self.slice.is_some().then(SliceStreams::default), ..Self::default() }
    }

    /// Puts the events that were skipped before its own.
    pub(super) fn prepend(&mut self, mut past: Self) {
        for (at, position) in self.positions.iter().enumerate() {
            past.push(*position, self.slice.as_ref().map_or("", |slice| &slice.streams[at]));
        }
        self.snapshot_events = 0;
        self.snapshot_end = Position::START;
        self.positions = past.positions;
        if let (Some(slice), Some(whole)) = (&mut self.slice, past.slice) {
            slice.streams = whole.streams;
            slice.counts = whole.counts;
            slice.sum = whole.sum;
        }
    }

    /// Returns the sum of the first events of a slice, or zero for a filter.
    pub(super) fn sum_of_first(&self, count: u64) -> Option<SliceSum> {
        let Some(slice) = &self.slice else { return Some(SliceSum::default()) };
        let first_later = usize::try_from(count.checked_sub(self.snapshot_events)?).ok()?;
        let mut sum = slice.sum;
        slice.streams.get(first_later..)?.iter().for_each(|stream| sum.remove(stream, 1));
        Some(sum)
    }

    /// Returns the position in the engine after so many events behind the snapshot.
    const fn in_engine(&self, count: usize) -> Position {
        Position::new(self.snapshot_events + count as u64)
    }

    /// Notes the next event, and returns its position in the engine.
    pub(super) fn push(&mut self, position: Position, stream: &str) -> Position {
        if let Some(slice) = &mut self.slice {
            slice.sum.add(stream, 1);
            slice.streams.push(count(&mut slice.counts, stream));
        }
        self.positions.push(position);
        self.in_engine(self.positions.len())
    }

    /// Removes the events after a position of the node's log. If there were any, returns the last
    /// position of the engine that stays.
    pub(super) fn rewind(&mut self, last: Position) -> Option<Position> {
        let kept = self.positions.partition_point(|one| *one <= last);
        if let Some(slice) = &mut self.slice {
            slice.truncate(kept);
            slice.waiting.retain(|entry| entry.position <= last);
        }
        let has_lost = kept < self.positions.len();
        self.positions.truncate(kept);
        has_lost.then(|| self.in_engine(kept))
    }

    /// Removes the events of streams that have left the slice.
    pub(super) fn leave(&mut self, streams: &[String]) -> Option<LogSplice> {
        let slice = self.slice.as_mut()?;
        let mut left = StreamCounts::default();
        for stream in streams {
            count(&mut left, stream);
        }
        slice.waiting.retain(|entry| !left.contains_key(entry.event.subject.as_str()));
        let first = slice.streams.iter().position(|stream| left.contains_key(stream));
        let mut change =
            first.map(|kept| LogSplice { kept: self.in_engine(kept), events: Vec::new() });
        for (known, position, stream) in self.take_from(first.unwrap_or(self.positions.len())) {
            if let Some(change) = change.as_mut().filter(|_| !left.contains_key(&stream)) {
                self.push(position, &stream);
                change.events.push(SplicedEvent::Known(known));
            }
        }
        let slice = self.slice.as_mut()?;
        for stream in streams {
            if let Some(events) = slice.counts.remove(stream.as_str()) {
                slice.sum.remove(stream, events);
                change = Some(LogSplice::within_snapshot());
            }
        }
        change
    }

    /// Compares the slice with the node's sum. If they are equal, returns the change for the waiting
    /// events up to the cursor, and those after it.
    pub(super) fn prove(
        &mut self,
        sum: SliceSum,
        cursor: Position,
    ) -> Option<(Option<LogSplice>, Vec<Entry>)> {
        let slice = self.slice.as_mut()?;
        if slice.total().with(slice.received) != sum {
            slice.proof = SliceProof::Different;
            return None;
        }
        slice.proof = SliceProof::Equal;
        let mut past = core::mem::take(&mut slice.waiting);
        let later = past.split_off(past.partition_point(|entry| entry.position <= cursor));
        Some((self.insert(past), later))
    }

    fn insert(&mut self, past: Vec<Entry>) -> Option<LogSplice> {
        let first = past.first()?.position;
        if first <= self.snapshot_end {
            return Some(LogSplice::within_snapshot());
        }
        let kept = self.positions.partition_point(|one| *one < first);
        let mut known = self.take_from(kept).into_iter().peekable();
        let mut events = Vec::new();
        for entry in past.into_iter().map(Some).chain([None]) {
            let before = entry.as_ref().map(|entry| entry.position);
            while let Some((at, position, stream)) =
                known.next_if(|(_, position, _)| before.is_none_or(|before| *position < before))
            {
                self.push(position, &stream);
                events.push(SplicedEvent::Known(at));
            }
            if let Some(Entry { position, epoch, event }) = entry {
                self.push(position, &event.subject);
                events.push(SplicedEvent::New(epoch, Arc::unwrap_or_clone(event).data));
            }
        }
        Some(LogSplice { kept: self.in_engine(kept), events })
    }

    /// Takes out the events from an index on. Returns the positions of each in the engine and in the
    /// node's log, and its stream.
    fn take_from(&mut self, kept: usize) -> Vec<(Position, Position, Arc<str>)> {
        let Some(slice) = &self.slice else { return Vec::new() };
        let events = (kept..self.positions.len())
            .map(|at| (self.in_engine(at + 1), self.positions[at], Arc::clone(&slice.streams[at])))
            .collect();
        self.slice.iter_mut().for_each(|slice| slice.truncate(kept));
        self.positions.truncate(kept);
        events
    }
}

/// Counts an event of a stream, and returns the name that all its events share.
fn count(counts: &mut StreamCounts, stream: &str) -> Arc<str> {
    if let Some((known, count)) = counts.get_key_value_mut(stream) {
        *count += 1;
        return Arc::clone(known);
    }
    let stream = Arc::from(stream);
    counts.insert(Arc::clone(&stream), 1);
    stream
}
