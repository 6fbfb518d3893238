//! The edits that turn the rows which a reader has into the present ones.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use core::ops::Range;

use foldhash::fast::FixedState;
use hashbrown::HashMap;

use super::CachedCells;
use crate::table::{Slot, Table};
use crate::value::cell::Dictionary;
use crate::{Key, Row};

/// A part of a new list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum SlotEdit {
    /// These rows of the list before.
    Keep(Range<usize>),
    Insert(Slot),
}

/// Stands for a row of the reader that the table does not have.
const GONE: Slot = Slot::MAX;

/// For so many rows, passing over a whole list for each is quicker than a lookup for each row of the list.
const FEW_ROWS: usize = 8;

/// The rows that the reader of a list has.
#[derive(Debug, Clone, Default)]
pub(super) struct DeliveredRows {
    slots: Vec<Slot>,
    /// The rows whose kept cells may not be those of the reader.
    outdated: BTreeSet<Slot>,
    /// The reader's rows from a table that was replaced, in place of `slots`. An outdated one is none.
    carried: Option<Vec<Option<(Key, Row)>>>,
    may_differ: bool,
}

impl DeliveredRows {
    pub(super) const fn may_differ(&self) -> bool {
        self.may_differ
    }

    /// Notes that a row has come, gone or moved, and whether the reader's cells of it are still kept.
    pub(super) fn note(&mut self, slot: Slot, is_same: bool) {
        self.may_differ = true;
        if !is_same && !self.slots.is_empty() {
            self.outdated.insert(slot);
        }
    }

    /// Notes that all kept rows are replaced. The reader has their first `width` cells.
    pub(super) fn compare(&mut self, before: &CachedCells, after: &CachedCells, width: usize) {
        let differs = |slot: &&Slot| {
            let [before, after] = [before, after].map(|kept| Some(&kept.get(*slot)?[..width]));
            before != after
        };
        self.outdated.extend(self.slots.iter().filter(differs));
        self.may_differ = true;
    }

    pub(super) fn detach(&mut self, kept: &CachedCells, table: &Table, dictionary: &Dictionary) {
        let row = |slot: &Slot| {
            let cells = kept.get(slot).filter(|_| !self.outdated.contains(slot))?;
            let shown = &cells[..table.columns.len()];
            Some((dictionary.values(table.key(*slot)), dictionary.values(shown)))
        };
        let carried = self.carried.take().unwrap_or_else(|| self.slots.iter().map(row).collect());
        *self = Self { carried: Some(carried), ..Self::default() };
    }

    /// Returns the edits that lead to these rows, unless the reader has them.
    pub(super) fn deliver(
        &mut self,
        slots: Vec<Slot>,
        table: &Table,
        dictionary: &Dictionary,
    ) -> Option<Vec<SlotEdit>> {
        let Self { slots: mut before, outdated, carried, .. } = core::mem::take(self);
        if let Some(carried) = carried {
            let slot = |row: Option<(Key, Row)>| {
                let (key, row) = row?;
                same_row(&key, &row, table, dictionary)
            };
            before = carried.into_iter().map(|row| slot(row).unwrap_or(GONE)).collect();
        } else if outdated.len() <= FEW_ROWS {
            for gone in &outdated {
                for slot in &mut before {
                    *slot = if slot == gone { GONE } else { *slot };
                }
            }
        } else {
            before.iter_mut().filter(|slot| outdated.contains(slot)).for_each(|slot| *slot = GONE);
        }
        let edits = (before != slots).then(|| edits(&before, &slots, &outdated));
        self.slots = slots;
        edits
    }
}

/// Returns the slot of a row that the table has with the same key and values.
fn same_row(key: &Key, row: &Row, table: &Table, dictionary: &Dictionary) -> Option<Slot> {
    let slot = table.find_values(key, dictionary)?;
    let cells = table.row(slot).filter(|cells| cells.len() == row.len())?;
    let mut pairs = cells.iter().zip(&**row);
    pairs.all(|(cell, value)| dictionary.value(*cell).is_same(value)).then_some(slot)
}

fn edits(before: &[Slot], after: &[Slot], outdated: &BTreeSet<Slot>) -> Vec<SlotEdit> {
    // Most rows follow the one that they followed before, so this is seldom needed.
    let mut indexes: Option<HashMap<Slot, usize, FixedState>> = None;
    let mut edits = Vec::new();
    let mut next = 0;
    let mut rest = after;
    while let Some(&slot) = rest.first() {
        while before.get(next) == Some(&GONE) {
            next += 1;
        }
        let index = if before.get(next) == Some(&slot) {
            Some(next)
        } else if outdated.contains(&slot) {
            None
        } else if edits.len() < FEW_ROWS {
            before.iter().position(|known| *known == slot)
        } else {
            let all = || before.iter().copied().zip(0..).collect();
            indexes.get_or_insert_with(all).get(&slot).copied()
        };
        let same = |index: usize| before[index..].iter().zip(rest).take_while(|(a, b)| a == b);
        let kept = index.map(|index| index..index + same(index).count());
        rest = &rest[kept.as_ref().map_or(1, Range::len)..];
        next = kept.as_ref().map_or(next, |kept| kept.end);
        edits.push(kept.map_or(SlotEdit::Insert(slot), SlotEdit::Keep));
    }
    edits
}
