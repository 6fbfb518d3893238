//! The values of each group in order, with their counts.

use core::cmp::Ordering;

use crate::collections::sorted_list::{SortedList, SortedPlace};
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
