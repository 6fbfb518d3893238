//! The changes of a table's rows by events, to undo them and to do them again.
//!
//! A change holds, for each changed cell, the difference between its new and its old value. So the
//! same bytes lead forwards and backwards, and moving through a history does not modify it.
//!
//! A change also holds the distance to the previous change of its row, in blocks. So the history of
//! a row reads only the blocks that contain some of it.
//!
//! The changes in a block determine where it ends, and their events are counted from the first one.
//! So after an event is removed or inserted, the blocks some way behind it are the same as before,
//! and can be shared.

mod cursor;

use alloc::rc::Rc;
use alloc::vec::Vec;

use foldhash::fast::FixedState;
use hashbrown::HashSet;

use super::Slot;
use super::spilled_history::{AnyBlock, SpilledHistory};
use crate::collections::paged::PagedList;
use crate::encoding::varint::{LENGTH_BYTES, VarintBuffer, VarintReader};
use crate::spill::ColdStorage;
use crate::value::cell::Cell;
pub(super) use cursor::HistoryCursor;

/// The minimum and maximum number of changes in a block. To read one of them, the changes before it
/// have to be unpacked.
const MIN_BLOCK_CHANGES: usize = 64;
const MAX_BLOCK_CHANGES: usize = 192;

/// The maximum number of cells of a change after its first one. A wider row has several changes.
const MAX_EXTRA_CELLS: usize = u32::BITS as usize;

/// On average, one in this many changes ends a block that has enough of them.
const BOUNDARY_INTERVAL: u32 = 64;

/// The changes to a table, in order.
#[derive(Debug, Clone, Default)]
pub(crate) struct UndoHistory {
    /// The spilled blocks, which come first.
    spilled: SpilledHistory,
    /// The full blocks after them.
    blocks: Vec<Rc<[u8]>>,
    /// The block that is being filled.
    open: VarintBuffer,
    /// The event and slot of the last change in the open block.
    last: (u32, Slot),
    /// The first change of each block, and of the open one if it has any.
    starts: Vec<BlockStart>,
    len: usize,
    /// The event of the last change of all.
    end: u32,
    /// The number of changes that the table includes.
    applied: usize,
    /// For each slot, the block of its last change, counted from 1; 0 is none.
    latest: PagedList<u32>,
    /// The block that was unpacked last. Moving step by step, a view stays in a block for a while.
    unpacked: UnpackedBlock,
    /// The last event that is forgotten. The first block may still have some changes up to it.
    forgotten: u32,
    /// True if nothing is added, since nobody will go back.
    pub(crate) is_off: bool,
}

/// The first change of a block.
#[derive(Debug, Clone, Copy)]
struct BlockStart {
    /// Its number in the history.
    change: usize,
    event: u32,
}

/// A cell that an event changed.
#[derive(Debug, Clone, Copy)]
pub(crate) struct CellChange {
    pub(crate) slot: Slot,
    /// The index of the cell in its row.
    pub(crate) index: usize,
    pub(crate) before: Cell,
    pub(crate) after: Cell,
}

/// The cells of a row before and after an event.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct RowUpdate {
    pub(crate) event: u32,
    pub(crate) before: Vec<Cell>,
    pub(crate) after: Vec<Cell>,
}

/// A block that was unpacked.
#[derive(Debug, Clone, Default)]
struct UnpackedBlock {
    /// Its number, if there is one.
    block: Option<usize>,
    /// For each change, its event, its slot, and where its cells end.
    changes: Vec<(u32, Slot, usize)>,
    /// For each cell, its index in the row and the difference.
    cells: Vec<(usize, i64)>,
}

impl UndoHistory {
    /// Returns a history to which nothing is added.
    pub(crate) fn off() -> Self {
        Self { is_off: true, ..Self::default() }
    }

    /// Returns the number of full blocks.
    fn full(&self) -> usize {
        self.spilled.len() + self.blocks.len()
    }

    /// Returns the block that has a change, and the change's place there.
    #[inline]
    fn place(&self, change: usize) -> (usize, usize) {
        let block = self.starts.partition_point(|start| start.change <= change).saturating_sub(1);
        (block, self.starts.get(block).map_or(0, |start| change - start.change))
    }

    /// Adds the changes of an event. All earlier changes must be applied.
    #[inline]
    pub(crate) fn push(&mut self, event: u32, changes: &[CellChange]) {
        if !self.is_off {
            self.push_changes(event, changes);
        }
    }

    #[inline(never)]
    fn push_changes(&mut self, event: u32, changes: &[CellChange]) {
        if self.unpacked.block == Some(self.full()) {
            self.unpacked.block = None;
        }
        let mut rest = changes;
        while let [first, later @ ..] = rest {
            // A bit for each of the later cells that belong to the same change.
            let mut others = 0_u32;
            let mut count = 1;
            for cell in later {
                let bit = cell.index.wrapping_sub(first.index + 1);
                if cell.slot != first.slot || MAX_EXTRA_CELLS <= bit || others >> bit != 0 {
                    break;
                }
                others |= 1 << bit;
                count += 1;
            }
            let cells;
            (cells, rest) = rest.split_at(count);
            self.push_change(event, cells, others);
        }
        self.applied = self.len;
    }

    /// Adds all changes of a later history, of which nothing is spilled. The table then includes as many of them as it did there.
    pub(crate) fn append(&mut self, later: &Self) {
        let applied = self.len + later.applied;
        let mut unpacked = UnpackedBlock::default();
        let mut changes = Vec::new();
        for block in 0..later.starts.len() {
            later.unpack(block, &mut unpacked);
            for (event, slot, cells) in (0..unpacked.changes.len()).map(|at| unpacked.change(at)) {
                changes.clear();
                changes.extend(cells.iter().map(|&(index, difference)| CellChange {
                    slot,
                    index,
                    before: Cell::NULL,
                    after: Cell::NULL.plus(difference),
                }));
                self.push(event, &changes);
            }
        }
        self.applied = applied;
    }

    #[inline]
    fn push_change(&mut self, event: u32, cells: &[CellChange], others: u32) {
        let CellChange { slot, index, .. } = cells[0];
        let before = self.link(slot);
        if self.open.is_empty() {
            self.begin_block(event);
        }
        let since = event.wrapping_sub(self.last.0);
        let mut content = i64::from(slot) << 16 ^ i64::from(since);
        // The row takes five short numbers, and each cell a long one.
        self.open.append(LENGTH_BYTES * (5 + 2 * cells.len()), |out| {
            out.numbers([since, u32::try_from(index).unwrap_or(u32::MAX), others]);
            out.any(before.into());
            out.signed(i64::from(slot) - i64::from(self.last.1));
            for cell in cells {
                let difference = cell.after.minus(cell.before);
                out.signed(difference);
                content ^= difference;
            }
        });
        self.last = (event, slot);
        self.end = event;
        self.len += 1;
        let count = self.len - self.starts.last().map_or(0, |start| start.change);
        if count == MAX_BLOCK_CHANGES || count >= MIN_BLOCK_CHANGES && is_end(content) {
            self.end_block();
        }
    }

    #[inline(never)]
    fn begin_block(&mut self, event: u32) {
        self.starts.push(BlockStart { change: self.len, event });
        self.last = (event, 0);
    }

    #[inline(never)]
    fn end_block(&mut self) {
        self.blocks.push(Rc::from(&*self.open));
        self.open.truncate(0);
    }

    /// Notes that a slot has a change in the open block. Returns the distance to its previous
    /// change in blocks or, if there is none, the number of all blocks.
    fn link(&mut self, slot: Slot) -> u32 {
        let here = block_name(self.full());
        here - core::mem::replace(self.latest.covered(slot as usize), here)
    }

    pub(crate) const fn applied(&self) -> usize {
        self.applied
    }

    pub(crate) fn go_on_from(&mut self, applied: usize) {
        self.applied = applied;
    }

    /// Returns true if the table includes all changes, and none is after `event`.
    const fn is_at(&self, event: u32) -> bool {
        self.applied == self.len && self.end <= event
    }

    /// Reads back the blocks on the way to the table's state after `event`. Returns false if one
    /// cannot be read.
    pub(crate) fn fetch(&mut self, event: u32) -> bool {
        self.is_at(event) || self.spilled.fetch(self.place(self.applied).0, event)
    }

    /// Moves a table to its state after `event`. `change` adds a difference to a cell. The blocks
    /// on the way must have been fetched.
    pub(crate) fn seek(&mut self, event: u32, mut change: impl FnMut(Slot, usize, i64)) {
        if self.is_at(event) {
            return;
        }
        let mut unpacked = core::mem::take(&mut self.unpacked);
        while let Some(last) = self.applied.checked_sub(1) {
            let (block, within) = self.place(last);
            if self.spilled.is_before(block, event) || !self.unpack(block, &mut unpacked) {
                break;
            }
            for at in (0..=within).rev() {
                let (of_event, slot, cells) = unpacked.change(at);
                if of_event <= event {
                    break;
                }
                for (index, difference) in cells.iter().rev() {
                    change(slot, *index, difference.wrapping_neg());
                }
                self.applied -= 1;
            }
            if self.applied + within > last {
                break;
            }
        }
        while self.applied < self.len {
            let (block, first) = self.place(self.applied);
            let end = self.applied - first;
            if self.spilled.is_after(block, event) || !self.unpack(block, &mut unpacked) {
                break;
            }
            let end = end + unpacked.changes.len();
            for at in first..unpacked.changes.len() {
                let (of_event, slot, cells) = unpacked.change(at);
                if of_event > event {
                    break;
                }
                for (index, difference) in cells {
                    change(slot, *index, *difference);
                }
                self.applied += 1;
            }
            if self.applied < end {
                break;
            }
        }
        self.unpacked = unpacked;
        self.spilled.release();
    }

    /// Returns the changes of a row by events, up to the table's current state and the latest
    /// first. `cells` are the row's current ones. It takes time for the events of this row only.
    pub(crate) fn of_row(&self, slot: Slot, cells: &[Cell]) -> impl Iterator<Item = RowUpdate> {
        let mut cells = cells.to_vec();
        let mut block = self.latest.get(slot as usize).unwrap_or(0);
        let mut found: Vec<RowUpdate> = Vec::new();
        let next = move || {
            // An event may have changed the row more than once, and in two blocks.
            while block > 0 && found.iter().all(|other| other.event == found[0].event) {
                let (changes, before) = self.of_row_in(block, slot, &mut cells);
                block = before;
                found.splice(0..0, changes);
            }
            let mut change = found.pop()?;
            while let Some(same) = found.pop_if(|other| other.event == change.event) {
                change.before = same.before;
            }
            Some(change)
        };
        let known = core::iter::from_fn(next).take_while(|change| self.forgotten < change.event);
        known.filter(|change| change.before != change.after)
    }

    /// Returns the changes of a row in a block that the table includes, in order, and the block
    /// with the previous change. `cells` are the row's cells after these changes, and become those
    /// before.
    fn of_row_in(&self, block: u32, slot: Slot, cells: &mut [Cell]) -> (Vec<RowUpdate>, u32) {
        let number = block as usize - 1;
        let Some((bytes, first, count)) = self.block(number) else { return (Vec::new(), 0) };
        let mut reading = BlockReader::new(&bytes, first.event);
        let mut differences = Vec::new();
        let mut starts = Vec::new();
        let mut before = None;
        for at in 0..count {
            let start = differences.len();
            let (event, of) = reading.change(&mut |index, by| differences.push((index, by)));
            if of == slot {
                before.get_or_insert(block.saturating_sub(reading.link));
            }
            if of == slot && first.change + at < self.applied {
                starts.push((event, start));
            } else {
                differences.truncate(start);
            }
        }
        let mut changes = Vec::new();
        for (event, start) in starts.into_iter().rev() {
            let after = cells.to_vec();
            for (index, by) in differences.drain(start..) {
                cells[index] = cells[index].plus(i64::wrapping_neg(by));
            }
            changes.push(RowUpdate { event, before: cells.to_vec(), after });
        }
        changes.reverse();
        (changes, before.unwrap_or(0))
    }

    /// Drops the changes that are not applied. Returns false if a block that is needed for it
    /// cannot be read.
    pub(crate) fn truncate(&mut self) -> bool {
        if self.applied == self.len {
            return true;
        }
        let (block, kept) = self.place(self.applied);
        if !self.unlink(block) || !self.spilled.bring_back(block, &mut self.blocks) {
            return false;
        }
        self.unpacked.block = None;
        let here = block - self.spilled.len();
        if here < self.blocks.len() {
            self.open = VarintBuffer::from(&*self.blocks[here]);
            self.blocks.truncate(here);
        }
        let mut reading = BlockReader::new(&self.open, self.starts[block].event);
        for _ in 0..kept {
            reading.change(&mut |_, _| {});
        }
        self.last = reading.last;
        let end = reading.varints.position();
        self.open.truncate(end);
        self.starts.truncate(block + usize::from(kept > 0));
        self.len = self.applied;
        let mut unpacked = UnpackedBlock::default();
        let Some(last) = self.applied.checked_sub(1) else {
            self.end = 0;
            return true;
        };
        let (block, within) = self.place(last);
        let is_readable = self.unpack(block, &mut unpacked);
        if is_readable {
            self.end = unpacked.change(within).0;
        }
        is_readable
    }

    /// Sets [`UndoHistory::latest`] back to the changes that are applied. The others are in the block
    /// `first` and later ones. Returns false if one of these cannot be read.
    fn unlink(&mut self, first: usize) -> bool {
        for block in (first..self.starts.len()).rev() {
            let Some((bytes, start, count)) = self.block(block) else { return false };
            let mut reading = BlockReader::new(&bytes, start.event);
            let mut links = Vec::new();
            for at in 0..count {
                let (_, slot) = reading.change(&mut |_, _| {});
                if start.change + at >= self.applied {
                    links.push((slot, reading.link));
                }
            }
            for (slot, link) in links.into_iter().rev() {
                self.latest[slot as usize] = block_name(block).saturating_sub(link);
            }
        }
        true
    }

    /// Drops the blocks that only lead to before an event. No block may be spilled.
    pub(crate) fn forget_up_to(&mut self, event: u32) {
        // Going back ends at a change that stays applied, so the block with the last of them is kept.
        let count = self.starts.partition_point(|start| start.event <= event).saturating_sub(1);
        self.forgotten = event;
        if count > 0 {
            self.starts.drain(..count);
            self.blocks.drain(..count);
            self.unpacked.block = None;
            for slot in 0..self.latest.len() {
                self.latest[slot] = self.latest[slot].saturating_sub(block_name(count - 1));
            }
        }
    }

    /// Returns the memory of the full blocks.
    pub(crate) fn blocks_memory(&self) -> usize {
        self.blocks.iter().map(|block| block.len()).sum()
    }

    /// Spills the older half of the full blocks that are in memory. Returns true if any was
    /// spilled.
    pub(crate) fn spill(&mut self, storage: &ColdStorage) -> bool {
        let starts = &self.starts;
        let ends = |number: usize, block: &[u8]| {
            let start = starts[number];
            let mut reading = BlockReader::new(block, start.event);
            for _ in start.change..starts.get(number + 1).map_or(self.len, |next| next.change) {
                reading.change(&mut |_, _| {});
            }
            (start.event, reading.last.0)
        };
        self.spilled.spill(&mut self.blocks, storage, ends)
    }

    pub(crate) fn memory(&self) -> usize {
        self.latest.memory()
            + self.blocks_memory()
            + self.blocks.capacity() * size_of::<Rc<[u8]>>()
            + self.starts.capacity() * size_of::<BlockStart>()
            + self.spilled.memory()
            + self.open.memory()
    }

    /// Shares equal blocks with another history.
    pub(crate) fn share(&mut self, other: &Self) {
        self.latest.share(&other.latest);
        let is_shared = |(mine, theirs): &(&Rc<[u8]>, &Rc<[u8]>)| Rc::ptr_eq(mine, theirs);
        let shared = self.blocks.iter().zip(&other.blocks).take_while(is_shared).count();
        let known: HashSet<&Rc<[u8]>, FixedState> = other.blocks[shared..].iter().collect();
        for block in &mut self.blocks[shared..] {
            if let Some(same) = known.get(&&*block) {
                *block = Rc::clone(same);
            }
        }
    }

    /// Returns the bytes of a block, its first change and their number. Returns none if it cannot
    /// be read back.
    fn block(&self, block: usize) -> Option<(AnyBlock<'_>, BlockStart, usize)> {
        let start = *self.starts.get(block)?;
        let bytes = match block.checked_sub(self.spilled.len()) {
            Some(here) => {
                AnyBlock::InMemory(self.blocks.get(here).map_or(&*self.open, |block| block))
            }
            None => self.spilled.block(block)?,
        };
        let end = self.starts.get(block + 1).map_or(self.len, |next| next.change);
        Some((bytes, start, end - start.change))
    }

    /// Unpacks a block. Returns false if it cannot be read.
    fn unpack(&self, block: usize, into: &mut UnpackedBlock) -> bool {
        if into.block == Some(block) {
            return true;
        }
        into.block = None;
        let Some((bytes, start, count)) = self.block(block) else { return false };
        into.block = Some(block);
        into.changes.clear();
        into.cells.clear();
        let mut reading = BlockReader::new(&bytes, start.event);
        for _ in 0..count {
            let cells = &mut into.cells;
            let (event, slot) =
                reading.change(&mut |index, difference| cells.push((index, difference)));
            into.changes.push((event, slot, into.cells.len()));
        }
        true
    }
}

/// Returns the number of a block counted from 1. There are fewer than 2^32 blocks.
fn block_name(block: usize) -> u32 {
    u32::try_from(block + 1).unwrap_or(u32::MAX)
}

/// Returns true if a block with enough changes ends with a change of this content.
fn is_end(content: i64) -> bool {
    let mixed = content.cast_unsigned().wrapping_mul(0x9e37_79b9_7f4a_7c15);
    (mixed >> 32) as u32 <= u32::MAX / BOUNDARY_INTERVAL
}

impl UnpackedBlock {
    fn change(&self, at: usize) -> (u32, Slot, &[(usize, i64)]) {
        let start = at.checked_sub(1).map_or(0, |before| self.changes[before].2);
        let (event, slot, end) = self.changes[at];
        (event, slot, &self.cells[start..end])
    }
}

/// Reads the changes of a block one after the other.
struct BlockReader<'a> {
    varints: VarintReader<'a>,
    /// The event and slot of the last change.
    last: (u32, Slot),
    /// The distance from the last change to the previous one of its slot, in blocks.
    link: u32,
}

impl<'a> BlockReader<'a> {
    /// Creates a reader for a block whose first change is of this event.
    fn new(bytes: &'a [u8], event: u32) -> Self {
        Self { varints: VarintReader::new(bytes, 0), last: (event, 0), link: 0 }
    }

    /// Reads the next change. Returns its event and slot, and calls `cell` for each of its cells.
    fn change(&mut self, cell: &mut impl FnMut(usize, i64)) -> (u32, Slot) {
        let number = |number: u64| u32::try_from(number).unwrap_or(u32::MAX);
        let [since, first, others, link] = [(); 4].map(|()| number(self.varints.number()));
        let slot = i64::from(self.last.1).wrapping_add(self.varints.signed());
        self.last = (self.last.0.wrapping_add(since), Slot::try_from(slot).unwrap_or(Slot::MAX));
        self.link = link;
        let mut bits = u64::from(others) << 1 | 1;
        while bits != 0 {
            cell(first as usize + bits.trailing_zeros() as usize, self.varints.signed());
            bits &= bits - 1;
        }
        self.last
    }
}

#[cfg(test)]
mod tests;
