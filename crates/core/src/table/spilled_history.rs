//! The spilled blocks of a history.
//!
//! These are always the first blocks. They are stored in runs, because a single block is small.
//! Before a view moves through them, all runs on the way are fetched: for all views, or for none.

use alloc::rc::Rc;
use alloc::vec::Vec;
use core::ops::Deref;

use crate::spill::{ColdStorage, Extent};

/// The number of blocks in a run.
const RUN_BLOCKS: usize = 32;

#[derive(Debug, Clone, Default)]
pub(super) struct SpilledHistory {
    runs: Vec<BlockRun>,
    /// The runs that were fetched for the move that is under way, by number.
    fetched: Vec<(usize, Rc<ReloadedBlocks>)>,
}

#[derive(Debug, Clone)]
struct BlockRun {
    /// The event of its first change, and that of its last.
    first: u32,
    last: u32,
    extent: Rc<Extent>,
}

/// A run that was read back: the lengths of the blocks, and then their bytes.
#[derive(Debug)]
pub(super) struct ReloadedBlocks(Vec<u8>);

/// A block, in memory or read back.
#[derive(Debug)]
pub(super) enum AnyBlock<'a> {
    InMemory(&'a [u8]),
    /// The run, and the number of the block in it.
    Read(Rc<ReloadedBlocks>, usize),
}

impl Deref for AnyBlock<'_> {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        match self {
            Self::InMemory(bytes) => bytes,
            Self::Read(blocks, number) => blocks.get(*number),
        }
    }
}

impl ReloadedBlocks {
    fn pack(blocks: &[Rc<[u8]>]) -> Vec<u8> {
        let mut out = Vec::new();
        for block in blocks {
            out.extend_from_slice(&u32::try_from(block.len()).unwrap_or(u32::MAX).to_le_bytes());
        }
        for block in blocks {
            out.extend_from_slice(block);
        }
        out
    }

    fn get(&self, number: usize) -> &[u8] {
        let len = |number: usize| {
            let bytes = self.0.get(number * 4..).and_then(|rest| rest.first_chunk());
            bytes.map_or(0, |bytes| u32::from_le_bytes(*bytes) as usize)
        };
        let start = RUN_BLOCKS * 4 + (0..number).map(len).sum::<usize>();
        self.0.get(start..start + len(number)).unwrap_or_default()
    }
}

impl SpilledHistory {
    pub(super) fn len(&self) -> usize {
        self.runs.len() * RUN_BLOCKS
    }

    /// Returns a spilled block, or none if it cannot be read back.
    pub(super) fn block(&self, number: usize) -> Option<AnyBlock<'static>> {
        Some(AnyBlock::Read(self.run(number / RUN_BLOCKS)?, number % RUN_BLOCKS))
    }

    fn run(&self, number: usize) -> Option<Rc<ReloadedBlocks>> {
        if let Some((_, blocks)) = self.fetched.iter().find(|(fetched, _)| *fetched == number) {
            return Some(Rc::clone(blocks));
        }
        self.runs.get(number)?.extent.load(ReloadedBlocks)
    }

    /// Returns true if a block is spilled and all its changes are of this event or earlier ones.
    pub(super) fn is_before(&self, block: usize, event: u32) -> bool {
        self.runs.get(block / RUN_BLOCKS).is_some_and(|run| run.last <= event)
    }

    /// Returns true if a block is spilled and all its changes are of later events.
    pub(super) fn is_after(&self, block: usize, event: u32) -> bool {
        self.runs.get(block / RUN_BLOCKS).is_some_and(|run| event < run.first)
    }

    /// Reads the runs between a block and an event. Returns false if one cannot be read.
    pub(super) fn fetch(&mut self, block: usize, event: u32) -> bool {
        if self.runs.is_empty() {
            return true;
        }
        let here = block / RUN_BLOCKS;
        let count = self.runs.len();
        let first = self.runs.partition_point(|run| run.last <= event).min(here);
        let end = self.runs.partition_point(|run| run.first <= event).max(here + 1).min(count);
        let fetched = (first..end).map(|number| Some((number, self.run(number)?))).collect();
        let Some(fetched) = fetched else { return false };
        self.fetched = fetched;
        true
    }

    /// Releases the runs that were fetched.
    pub(super) fn release(&mut self) {
        self.fetched.clear();
    }

    /// Spills the older half of some blocks, in whole runs. Returns true if any was spilled. `ends`
    /// returns the events of a block's first and last change. It gets the block's number in the
    /// history.
    pub(super) fn spill(
        &mut self,
        blocks: &mut Vec<Rc<[u8]>>,
        storage: &ColdStorage,
        ends: impl Fn(usize, &[u8]) -> (u32, u32),
    ) -> bool {
        let wanted = (blocks.len() / RUN_BLOCKS).div_ceil(2);
        let run = |(number, blocks): (usize, &[Rc<[u8]>])| {
            let extent = storage.put(&ReloadedBlocks::pack(blocks))?;
            let last = number + RUN_BLOCKS - 1;
            let first = ends(number, &blocks[0]).0;
            let last = ends(last, &blocks[RUN_BLOCKS - 1]).1;
            Some(BlockRun { first, last, extent })
        };
        let before = self.runs.len();
        let numbers = (self.len()..).step_by(RUN_BLOCKS);
        let whole_runs = blocks.as_chunks::<RUN_BLOCKS>().0.iter().map(|run| &run[..]);
        self.runs.extend(numbers.zip(whole_runs).take(wanted).map_while(run));
        let spilled = self.runs.len() - before;
        blocks.drain(..spilled * RUN_BLOCKS);
        spilled > 0
    }

    /// Puts spilled blocks back into memory, so that `block` is there. Returns false if they cannot
    /// be read.
    pub(super) fn bring_back(&mut self, block: usize, blocks: &mut Vec<Rc<[u8]>>) -> bool {
        if self.len() <= block {
            return true;
        }
        let number = block / RUN_BLOCKS;
        let Some(run) = self.run(number) else { return false };
        // Blocks after this run are not needed: the caller is about to drop them.
        *blocks = (0..RUN_BLOCKS).map(|number| run.get(number).into()).collect();
        self.fetched.clear();
        self.runs.truncate(number);
        true
    }

    pub(super) fn memory(&self) -> usize {
        self.runs.capacity() * size_of::<BlockRun>()
    }
}
