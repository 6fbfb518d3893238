//! The times and the streams of all events, and the inserts of rows, on disk in blocks.
//!
//! An engine that has evicted events cannot tell which position a time has, or which streams there
//! are. The event index can, from a few bytes for each event. A block that is missing is made from the log.
//! The open block is stored with each snapshot, since its events may be too large to read at a start.

mod copy;

use std::collections::{BTreeMap, HashMap};

use everview_core::{AtTime, Engine, Log, Position, Timestamp};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::cache::CacheFolder;
use super::{FoldError, LogEngine};
use crate::log::{LogReader, is_insert, table_of};
pub(super) use copy::IndexCopy;

/// The number of events in a block.
const BLOCK: u64 = if cfg!(test) { 1 << 10 } else { 1 << 14 };

/// The label of its files.
pub(super) const LABEL: &str = "outline";

/// The blocks on disk, and the one that is being filled.
#[derive(Debug)]
pub(super) struct EventIndex {
    pub(super) folder: CacheFolder,
    /// The span of each full block, once it is known.
    spans: Vec<Option<TimeSpan>>,
    open: EventIndexBlock,
}

/// The earliest and the latest time in a block in microseconds, and the number of events with a time.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
struct TimeSpan {
    low: i64,
    high: i64,
    dated: u64,
}

#[derive(Debug, Clone, Default)]
struct EventIndexBlock {
    times: Vec<Option<i64>>,
    /// The streams with their numbers of events, in the order of their first appearance.
    streams: Vec<(String, u64)>,
    places: HashMap<String, usize>,
    inserts: BlockInserts,
}

/// For each stream with an insert, by its place in a block: the number of its events there before the last one.
pub(super) type BlockInserts = BTreeMap<usize, u64>;

/// The streams of some consecutive events, each with its number of events among these.
#[derive(Debug)]
pub(crate) struct StreamBlock {
    pub(crate) streams: Vec<(String, u64)>,
    /// The position of the last of these events.
    pub(crate) last: Position,
}

/// The frames of a block's file, in order.
#[derive(Debug, Clone, Copy)]
enum BlockPart {
    Span,
    /// Each time as the difference to the one before.
    Times,
    Streams,
    /// The files of earlier releases lack it, and are made again.
    Inserts,
}

impl EventIndexBlock {
    /// Adds the events of a range that a log has.
    fn add(&mut self, log: &Log, after: u64, last: u64) {
        for position in (after + 1..=last).map(Position::new) {
            self.times.push(log.time(position).map(Timestamp::micros));
            let stream = log.stream_at(position).unwrap_or_default();
            let place = self.places.get(stream).copied().unwrap_or_else(|| {
                self.places.insert(stream.into(), self.streams.len());
                self.streams.push((stream.into(), 0));
                self.streams.len() - 1
            });
            let event = table_of(stream).and_then(|_| log.get(position));
            if event.is_some_and(|event| is_insert(stream, event.event_type)) {
                self.inserts.insert(place, self.streams[place].1);
            }
            self.streams[place].1 += 1;
        }
    }

    /// Adds the events of a range from the disk. An engine reads them, so that they are understood alike.
    fn read(&mut self, log: &mut dyn LogReader, after: u64, last: u64) -> Result<(), FoldError> {
        let mut after = after;
        while after < last {
            let engine = Engine::default().skipped_to(Position::new(after), ("", 0));
            let mut folded = LogEngine::new(engine.unwrap_or_default());
            folded.read_up_to(log, Position::new(last), usize::MAX)?;
            self.add(folded.engine.log(), after, folded.engine.head().get());
            after = folded.engine.head().get();
        }
        Ok(())
    }

    fn span(&self) -> TimeSpan {
        let times = || self.times.iter().flatten().copied();
        let low = times().min().unwrap_or(i64::MAX);
        let high = times().max().unwrap_or(i64::MIN);
        TimeSpan { low, high, dated: times().count() as u64 }
    }

    fn frames(&self) -> [Vec<u8>; 4] {
        let mut before = 0;
        let step = |time: i64| time.wrapping_sub(std::mem::replace(&mut before, time));
        let times = self.times.iter();
        let mut step = step;
        let steps: Vec<_> = times.map(|time| time.map(&mut step)).collect();
        let span = postcard::to_vec(&self.span());
        let streams = postcard::to_vec(&self.streams);
        [span, postcard::to_vec(&steps), streams, postcard::to_vec(&self.inserts)]
            .map(Result::unwrap_or_default)
    }
}

impl EventIndex {
    pub(super) fn new(folder: CacheFolder) -> Self {
        Self { folder, spans: Vec::new(), open: EventIndexBlock::default() }
    }

    /// Goes on with the block that has the event after a position.
    pub(super) fn begin_at(&mut self, position: Position) {
        self.spans = vec![None; usize::try_from(position.get() / BLOCK).unwrap_or_default()];
        let last_saved = self.saved_open_blocks().filter(|end| *end <= position).last();
        let start = self.spans.len() as u64 * BLOCK;
        let saved = last_saved.filter(|end| start < end.get()).and_then(|end| self.read_block(end));
        self.open = saved.unwrap_or_default();
    }

    /// Stores the open block if it ends at a position, and removes all earlier states of it but one.
    /// The remaining state is needed if the snapshot that begins now is never finished.
    pub(super) fn save_open_block(&self, position: Position) {
        if self.open.times.is_empty() || self.end() != position {
            return;
        }
        let mut earlier: Vec<_> = self.saved_open_blocks().filter(|end| *end < position).collect();
        earlier.pop();
        self.write(position, self.open.frames());
        for end in earlier {
            self.folder.remove(LABEL, end);
        }
    }

    /// Returns the last position of each stored block that is not full, in order.
    fn saved_open_blocks(&self) -> impl Iterator<Item = Position> + use<> {
        let ends = self.folder.list(LABEL).into_iter().map(|(end, _)| end);
        ends.filter(|end| !end.get().is_multiple_of(BLOCK))
    }

    /// Returns the block that ends at a position, unless its file is missing or damaged.
    fn read_block(&self, end: Position) -> Option<EventIndexBlock> {
        let mut file = self.folder.open(LABEL, end).ok()?;
        let [_span, steps, streams, inserts] = [(); 4].map(|()| file.read().ok().flatten());
        let times = times_of(postcard::from_bytes(&steps?).ok()?);
        let streams: Vec<(String, u64)> = postcard::from_bytes(&streams?).ok()?;
        let places = streams.iter().map(|(name, _)| name.clone()).zip(0..).collect();
        let inserts = postcard::from_bytes(&inserts?).ok()?;
        Some(EventIndexBlock { times, streams, places, inserts })
    }

    /// Takes in the events up to the head of an engine's log.
    pub(super) fn follow(
        &mut self,
        window: &Log,
        log: &mut dyn LogReader,
    ) -> Result<(), FoldError> {
        loop {
            let start = self.spans.len() as u64 * BLOCK;
            let after = start + self.open.times.len() as u64;
            let last = window.head().get().min(start + BLOCK);
            if after == start + BLOCK {
                let full = std::mem::take(&mut self.open);
                self.write(end_of(self.spans.len()), full.frames());
                self.spans.push(Some(full.span()));
            } else if last <= after {
                return Ok(());
            } else if after < window.base().get() {
                self.open.read(log, after, last.min(window.base().get()))?;
            } else {
                self.open.add(window, after, last);
            }
        }
    }

    fn write(&self, end: Position, frames: [Vec<u8>; 4]) {
        let write = || {
            let mut file = self.folder.create(LABEL, end)?;
            frames.into_iter().try_for_each(|frame| file.write(frame))?;
            file.finish()
        };
        // Without the file, the block is made again when it is needed.
        let _: std::io::Result<()> = write();
    }

    fn part<T: DeserializeOwned>(
        &self,
        block: usize,
        part: BlockPart,
        log: &mut dyn LogReader,
    ) -> Result<T, FoldError> {
        let stored = || {
            let mut file = self.folder.open(LABEL, end_of(block)).ok()?;
            (0..=part as usize).try_fold(Vec::new(), |_, _| file.read().ok()?)
        };
        let frame = if let Some(frame) = stored() {
            frame
        } else {
            let mut made = EventIndexBlock::default();
            let end = end_of(block).get();
            made.read(log, end - BLOCK, end)?;
            let mut frames = made.frames();
            self.write(end_of(block), frames.clone());
            std::mem::take(&mut frames[part as usize])
        };
        postcard::from_bytes(&frame).map_err(FoldError::IndexDamaged)
    }

    /// Returns what [`Log::at_time`] would with all events.
    pub(super) fn at_time(
        &mut self,
        time: Timestamp,
        log: &mut dyn LogReader,
    ) -> Result<AtTime, FoldError> {
        let time = time.micros();
        let mut position = None;
        let mut left_out = 0;
        for block in 0..=self.spans.len() {
            let span = match self.spans.get(block) {
                Some(Some(span)) => *span,
                Some(None) => {
                    let span = self.part(block, BlockPart::Span, log)?;
                    *self.spans[block].insert(span)
                }
                None => self.open.span(),
            };
            if span.high <= time {
                left_out += position.map_or(0, |_| span.dated);
            } else if position.is_none() || span.low <= time {
                for (before, own) in (block as u64 * BLOCK..).zip(self.times(block, log)?) {
                    match own {
                        Some(own) if time < own => position = position.or(Some(before)),
                        Some(_) => left_out += u64::from(position.is_some()),
                        None => {}
                    }
                }
            }
        }
        Ok(AtTime::new(position.map_or_else(|| self.end(), Position::new), left_out))
    }

    fn times(&self, block: usize, log: &mut dyn LogReader) -> Result<Vec<Option<i64>>, FoldError> {
        if block == self.spans.len() {
            return Ok(self.open.times.clone());
        }
        self.part(block, BlockPart::Times, log).map(times_of)
    }

    /// Returns the streams of a block. The open block follows the full ones.
    pub(super) fn stream_block(
        &self,
        block: usize,
        log: &mut dyn LogReader,
    ) -> Result<StreamBlock, FoldError> {
        if block < self.spans.len() {
            let streams = self.part(block, BlockPart::Streams, log)?;
            return Ok(StreamBlock { streams, last: end_of(block) });
        }
        Ok(StreamBlock { streams: self.open.streams.clone(), last: self.end() })
    }

    /// Returns the inserts of the streams of [`EventIndex::stream_block`].
    pub(super) fn inserts(
        &self,
        block: usize,
        log: &mut dyn LogReader,
    ) -> Result<BlockInserts, FoldError> {
        if block < self.spans.len() {
            return self.part(block, BlockPart::Inserts, log);
        }
        Ok(self.open.inserts.clone())
    }

    /// Returns the position of the last event that it has.
    fn end(&self) -> Position {
        Position::new(self.spans.len() as u64 * BLOCK + self.open.times.len() as u64)
    }

    /// Returns the streams of each block, with their numbers of events there.
    pub(super) fn streams(
        &self,
        log: &mut dyn LogReader,
    ) -> impl Iterator<Item = Result<Vec<(String, u64)>, FoldError>> {
        let full = (0..self.spans.len()).map(|block| self.part(block, BlockPart::Streams, log));
        full.chain([Ok(self.open.streams.clone())])
    }
}

/// Returns the times that are stored as these differences.
fn times_of(mut steps: Vec<Option<i64>>) -> Vec<Option<i64>> {
    let mut before: i64 = 0;
    for time in steps.iter_mut().flatten() {
        before = before.wrapping_add(*time);
        *time = before;
    }
    steps
}

fn end_of(block: usize) -> Position {
    Position::new((block as u64 + 1) * BLOCK)
}
