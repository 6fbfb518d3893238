//! The values of each group in order, with their counts.

use core::cmp::Ordering;

use crate::collections::sorted_list::{SortedList, SortedPlace};
use crate::sql::EvaluateError;
use crate::table::Slot;
use crate::value::cell::{Cell, Dictionary};

pub(super) type Multiset = SortedList<CountedValue>;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct CountedValue {
    pub(super) group: Slot,
    pub(super) times: u32,
    pub(super) cell: Cell,
}

/// Returns the order of two values in a multiset. An integer and a decimal that are equal are kept
/// apart. Otherwise a result would depend on which came first.
#[inline]
pub(super) fn compare(a: Cell, b: Cell, dictionary: &Dictionary) -> Ordering {
    let by_kind = || dictionary.is_decimal(a).cmp(&dictionary.is_decimal(b));
    dictionary.compare(a, b).then_with(by_kind)
}

impl Multiset {
    /// Returns the place before the values of a group or, with `Less`, after them.
    pub(super) fn edge(&self, group: Slot, within: Ordering) -> SortedPlace {
        self.find(|held| held.group.cmp(&group).then(within)).unwrap_or_else(|place| place)
    }

    /// Returns the least or the greatest value of a group, or NULL.
    #[inline]
    pub(super) fn extreme(&self, group: Slot, is_least: bool) -> Cell {
        let held = if is_least {
            self.get(self.edge(group, Ordering::Greater))
        } else {
            self.before(self.edge(group, Ordering::Less))
        };
        held.filter(|held| held.group == group).map_or(Cell::NULL, |held| held.cell)
    }

    /// Like [`Multiset::extreme`], but fails for a group with numbers and texts. Any of its texts would
    /// pass as greater than all its numbers.
    pub(super) fn checked_extreme(
        &self,
        group: Slot,
        is_least: bool,
    ) -> Result<Cell, EvaluateError> {
        let least = self.extreme(group, true);
        let is_number = least.is_number();
        if is_least && !is_number {
            return Ok(least);
        }
        let greatest = self.extreme(group, false);
        if is_number && greatest.is_text() {
            let operation = if is_least { "MIN" } else { "MAX" };
            return Err(EvaluateError::Type { operation, expected: "a number", found: "text" });
        }
        Ok(if is_least { least } else { greatest })
    }

    /// Returns the place where a value of a group is, or would be.
    pub(super) fn place(
        &self,
        group: Slot,
        cell: Cell,
        dictionary: &Dictionary,
    ) -> Result<SortedPlace, SortedPlace> {
        self.find(|held| held.group.cmp(&group).then_with(|| compare(held.cell, cell, dictionary)))
    }

    /// Adds a value at its place. With a sign of -1, removes it once.
    pub(super) fn count(
        &mut self,
        place: Result<SortedPlace, SortedPlace>,
        group: Slot,
        cell: Cell,
        sign: i64,
    ) {
        match place {
            Err(place) => self.insert(place, CountedValue { group, times: 1, cell }),
            Ok(place) => {
                let Some(held) = self.get_mut(place) else { return };
                held.times = held.times.wrapping_add_signed(if sign < 0 { -1 } else { 1 });
                if held.times == 0 {
                    self.remove(place);
                }
            }
        }
    }
}
