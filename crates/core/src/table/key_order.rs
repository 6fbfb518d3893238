//! The order of a table's keys. It is made when it is first read, so events do not wait for it.

use alloc::vec::Vec;
use core::cell::{OnceCell, RefCell};
use core::cmp::Ordering;
use core::ops::Range;

use super::{Slot, Table, is_bulk};
use crate::collections::sort;
use crate::collections::sorted_list::SortedList;
use crate::value::cell::Dictionary;

#[derive(Debug, Clone, Default)]
pub(super) struct KeyOrder {
    /// All slots. Rows that are added or removed do not change it.
    every: OnceCell<SortedList<Slot>>,
    /// The same from before the latest slots were added.
    earlier: RefCell<SortedList<Slot>>,
    /// The slots that had rows at the last settling. It is only used if they are few.
    rows: OnceCell<SortedList<Slot>>,
}

impl KeyOrder {
    pub(super) fn note_new_slot(&mut self) {
        if let Some(every) = self.every.take() {
            self.earlier = every.into();
        }
    }
}

impl Table {
    /// Returns the rows at the last settling, in the order of their keys.
    pub(crate) fn ordered(&self, dictionary: &Dictionary) -> impl Iterator<Item = Slot> {
        let every = self.order.every.get_or_init(|| {
            let mut earlier = self.order.earlier.take();
            let count = self.is_touched.len();
            if !is_bulk(count - earlier.len(), earlier.len()) {
                for slot in slots(earlier.len()..count) {
                    self.put_in_order(&mut earlier, slot, dictionary);
                }
                return earlier;
            }
            let mut every: Vec<Slot> = slots(0..count).collect();
            sort::sort(&mut every, |a, b| self.by_key(*a, *b, dictionary));
            every.into_iter().collect()
        });
        let is_there = |slot: &Slot| self.row(*slot).is_some();
        // If most slots have no row, a second list saves going through all of them each time.
        let is_sparse = self.len < every.len() / 4;
        let order = if is_sparse {
            self.order.rows.get_or_init(|| every.iter().filter(is_there).collect())
        } else {
            every
        };
        order.iter().filter(is_there)
    }

    /// Returns true if [`Table::ordered`] would not sort all rows.
    pub(crate) fn is_ordered(&self) -> bool {
        let earlier = self.order.earlier.borrow().len();
        self.order.every.get().is_some() || !is_bulk(self.is_touched.len() - earlier, earlier)
    }

    /// Takes away the order of the few slots with rows, which is then not kept up to date.
    pub(crate) fn take_order(&mut self) -> Option<SortedList<Slot>> {
        self.order.rows.take()
    }

    /// Puts the order back. The rows must be the same as when it was taken.
    pub(crate) fn put_order(&mut self, order: Option<SortedList<Slot>>) {
        self.order.rows = order.map_or_default(OnceCell::from);
    }

    /// Follows a settling in which so many rows were added or removed.
    #[inline(never)]
    pub(super) fn settle_order(&mut self, moved: usize, dictionary: &Dictionary) {
        let Some(mut order) = self.take_order().filter(|_| !is_bulk(moved, self.len)) else {
            return;
        };
        for (slot, before, after) in self.changes() {
            match (before, after) {
                (None, Some(_)) => self.put_in_order(&mut order, slot, dictionary),
                (Some(_), None) => {
                    if let Ok(place) = order.find(|other| self.by_key(other, slot, dictionary)) {
                        order.remove(place);
                    }
                }
                _ => {}
            }
        }
        self.put_order(Some(order));
    }

    fn put_in_order(&self, order: &mut SortedList<Slot>, slot: Slot, dictionary: &Dictionary) {
        if let Err(place) = order.find(|other| self.by_key(other, slot, dictionary)) {
            order.insert(place, slot);
        }
    }

    pub(crate) fn by_key(&self, a: Slot, b: Slot, dictionary: &Dictionary) -> Ordering {
        let cells = self.key(a).iter().zip(self.key(b));
        let orders = cells.map(|(a, b)| dictionary.compare(*a, *b));
        orders.into_iter().find(|order| order.is_ne()).unwrap_or(Ordering::Equal)
    }
}

/// Returns the slots with these numbers. There are fewer than 2^32.
fn slots(numbers: Range<usize>) -> impl Iterator<Item = Slot> {
    numbers.map(|number| Slot::try_from(number).unwrap_or(Slot::MAX))
}
