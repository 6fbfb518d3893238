//! Blocks of events for followers that are far behind, and a cache of those of the whole log.
//!
//! Reading and encoding a block takes a node several times as long as its follower needs for it. So the blocks of the
//! whole log are cached until the log's history changes, which each erasure and each rewind does. Followers read the
//! log from its start, where the least recently used block is always the next one needed. So a full cache takes no
//! more blocks, and evicts none.

use std::collections::BTreeMap;
use std::future::pending;
use std::panic::resume_unwind;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use everview_cluster::{History, Lineage};
use everview_core::Position;
use everview_sync::wire::{block, transaction};
use tokio::task::{JoinError, spawn_blocking};

use super::{LARGE_EVENT_BYTES, lineage_at, uniform};
use crate::log::Record;

/// Events of one lineage, as the text of a block.
#[derive(Debug, Clone)]
pub(crate) struct EncodedBlock {
    lineage: Lineage,
    pub(crate) last: Position,
    text: Arc<str>,
}

impl EncodedBlock {
    /// Returns the first of some records that make a block. It ends with a transaction if it can, since a follower
    /// holds a block back until then.
    pub(crate) fn first_of<'r>(records: &'r [Record], history: &History) -> &'r [Record] {
        let lineage = records.first().map(|first| lineage_at(history, first.position));
        let fits = |record: &&Record| {
            Some(lineage_at(history, record.position)) == lineage
                && record.json.len() <= LARGE_EVENT_BYTES
        };
        let records = &records[..records.iter().take_while(fits).count()];
        let end = records.iter().rposition(|record| transaction::is_end(&record.json));
        end.map_or(records, |end| &records[..=end])
    }

    /// Encodes [those records](EncodedBlock::first_of) on another thread, so that the caller can read the next ones
    /// meanwhile. Returns all records if they have to be sent as JSON.
    pub(crate) async fn of(records: Vec<Record>, history: History) -> Result<Self, Vec<Record>> {
        let encode = move || Self::encode(&records, &history).ok_or(records);
        match spawn_blocking(encode).await.map_err(JoinError::try_into_panic) {
            Ok(encoded) => encoded,
            Err(Ok(panic)) => resume_unwind(panic),
            // The runtime is shutting down, and drops the response.
            Err(Err(_)) => pending().await,
        }
    }

    fn encode(records: &[Record], history: &History) -> Option<Self> {
        let records = Self::first_of(records, history);
        let last = records.last()?.position;
        let events = records.iter().map(|it| (it.position, uniform(&it.json)));
        Some(Self { lineage: lineage_at(history, last), last, text: block::encode(events)?.into() })
    }

    /// Returns the server-sent event, for a log that ends at `head`.
    pub(crate) fn message(&self, head: Position) -> String {
        block::message(self.lineage, head, &self.text)
    }
}

/// The blocks of the whole log.
#[derive(Debug)]
pub(crate) struct BlockCache {
    max_bytes: usize,
    state: Mutex<CachedBlocks>,
}

#[derive(Debug, Default)]
struct CachedBlocks {
    /// The latest lineage of the history that they are of.
    lineage: Lineage,
    /// The blocks by the position before their first event. They do not overlap.
    by_start: BTreeMap<Position, EncodedBlock>,
    bytes: usize,
}

impl BlockCache {
    pub(super) fn new(max_bytes: usize, history: &History) -> Self {
        let state = CachedBlocks { lineage: history.lineage(), ..CachedBlocks::default() };
        Self { max_bytes, state: state.into() }
    }

    fn state(&self) -> MutexGuard<'_, CachedBlocks> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Drops all blocks, and takes only those of another history from now on.
    pub(super) fn begin(&self, history: &History) {
        *self.state() = CachedBlocks { lineage: history.lineage(), ..CachedBlocks::default() };
    }

    /// Returns the block after a position.
    pub(crate) fn get(&self, history: &History, after: Position) -> Option<EncodedBlock> {
        let state = self.state();
        state.by_start.get(&after).filter(|_| state.lineage == history.lineage()).cloned()
    }

    /// Returns the next position at which a block begins or ends. A block that ends there leads to cached ones.
    pub(crate) fn boundary_after(&self, position: Position) -> Option<Position> {
        let state = self.state();
        let next_start = || state.by_start.range(position.next()..).next().map(|(start, _)| *start);
        state.around(position).map(|block| block.last).or_else(next_start)
    }

    /// Adds the block after a position, unless it was read in an earlier history, overlaps another or finds no room.
    pub(crate) fn insert(&self, history: &History, after: Position, block: &EncodedBlock) {
        let mut state = self.state();
        let overlaps = state.around(after).is_some()
            || state.by_start.range(after..block.last).next().is_some();
        let bytes = state.bytes + block.text.len();
        if state.lineage == history.lineage() && !overlaps && bytes <= self.max_bytes {
            state.bytes = bytes;
            state.by_start.insert(after, block.clone());
        }
    }
}

impl CachedBlocks {
    /// Returns the block that has the event after a position.
    fn around(&self, position: Position) -> Option<&EncodedBlock> {
        let (_, block) = self.by_start.range(..=position).next_back()?;
        Some(block).filter(|block| position < block.last)
    }
}

#[cfg(test)]
mod tests {
    use everview_cluster::Term;
    use everview_core::Epoch;

    use super::*;

    fn history(lineage: u128) -> History {
        let first = Position::new(1);
        History::default().followed_by(Term {
            lineage: Lineage::new(lineage),
            epoch: Epoch::new(1),
            first,
        })
    }

    fn insert(cache: &BlockCache, lineage: u128, after: u64, last: u64) {
        let last = Position::new(last);
        let block = EncodedBlock { lineage: Lineage::new(lineage), last, text: "four".into() };
        cache.insert(&history(lineage), Position::new(after), &block);
    }

    fn starts(cache: &BlockCache, lineage: u128) -> Vec<u64> {
        (0..50).filter(|at| cache.get(&history(lineage), Position::new(*at)).is_some()).collect()
    }

    #[test]
    fn blocks_neither_overlap_nor_exceed_the_limit() {
        let cache = BlockCache::new(12, &history(1));

        for (after, last) in [(10, 20), (15, 25), (5, 11), (20, 30), (0, 10), (30, 40)] {
            insert(&cache, 1, after, last);
        }

        assert_eq!(starts(&cache, 1), [0, 10, 20]);
        let boundaries =
            [3, 29, 30].map(|at| cache.boundary_after(Position::new(at)).map(Position::get));
        assert_eq!(boundaries, [Some(10), Some(30), None]);
    }

    #[test]
    fn a_block_that_was_read_before_an_erasure_is_not_cached_after_it() {
        let cache = BlockCache::new(100, &history(1));
        insert(&cache, 1, 0, 10);

        cache.begin(&history(2));
        insert(&cache, 1, 10, 20);
        insert(&cache, 2, 20, 30);

        assert_eq!((starts(&cache, 1), starts(&cache, 2)), (vec![], vec![20]));
    }
}
