//! Small items in an order that the caller defines.

use alloc::rc::Rc;
use alloc::vec::Vec;
use core::cmp::Ordering;

use super::paged;

/// The maximum number of items in a block. At this size, it is cheap both to move the items of a block and to
/// move the list of blocks.
const MAX_BLOCK_ITEMS: usize = 256;

/// Small items in order, in blocks that copies share until one of them writes. Each call brings the
/// comparison, because it may depend on data elsewhere.
#[derive(Debug, Clone)]
pub(crate) struct SortedList<T> {
    /// No block is empty.
    blocks: Vec<Rc<Vec<T>>>,
    len: usize,
}

/// The place where an item is, or would be.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct SortedPlace {
    block: usize,
    index: usize,
}

impl<T> Default for SortedList<T> {
    fn default() -> Self {
        Self { blocks: Vec::new(), len: 0 }
    }
}

impl<T: Copy> FromIterator<T> for SortedList<T> {
    /// Takes items that are already in order.
    fn from_iter<I: IntoIterator<Item = T>>(things: I) -> Self {
        let mut sorted = Self::default();
        let mut block = Vec::new();
        for thing in things {
            block.push(thing);
            sorted.len += 1;
            if block.len() == MAX_BLOCK_ITEMS {
                sorted.blocks.push(core::mem::take(&mut block).into());
            }
        }
        if !block.is_empty() {
            sorted.blocks.push(block.into());
        }
        sorted
    }
}

impl<T: Copy> SortedList<T> {
    pub(crate) fn share(&mut self, other: &Self)
    where
        T: PartialEq,
    {
        paged::share(&mut self.blocks, &other.blocks);
    }

    pub(crate) const fn len(&self) -> usize {
        self.len
    }

    /// Returns the place of the item that `order` calls equal, or else the place where it belongs.
    /// `order` compares an item of the list with the searched one.
    pub(crate) fn find(
        &self,
        mut order: impl FnMut(T) -> Ordering,
    ) -> Result<SortedPlace, SortedPlace> {
        let after = self.blocks.partition_point(|block| order(block[0]).is_le());
        let block = after.saturating_sub(1);
        let Some(things) = self.blocks.get(block) else {
            return Err(SortedPlace { block: 0, index: 0 });
        };
        match things.binary_search_by(|thing| order(*thing)) {
            Ok(index) => Ok(SortedPlace { block, index }),
            Err(index) => Err(SortedPlace { block, index }),
        }
    }

    /// Inserts an item at the place that [`SortedList::find`] returned.
    pub(crate) fn insert(&mut self, place: SortedPlace, thing: T) {
        if self.blocks.is_empty() {
            self.blocks.push(Rc::default());
        }
        let block = Rc::make_mut(&mut self.blocks[place.block]);
        block.insert(place.index, thing);
        self.len += 1;
        if block.len() > MAX_BLOCK_ITEMS {
            let second = block.split_off(MAX_BLOCK_ITEMS / 2);
            self.blocks.insert(place.block + 1, second.into());
        }
    }

    pub(crate) fn remove(&mut self, place: SortedPlace) {
        let block = Rc::make_mut(&mut self.blocks[place.block]);
        block.remove(place.index);
        self.len -= 1;
        let left = block.len();
        if left == 0 {
            self.blocks.remove(place.block);
        } else if left < MAX_BLOCK_ITEMS / 4
            && let Some(next) = self.blocks.get(place.block + 1)
            && left + next.len() < MAX_BLOCK_ITEMS / 2
        {
            let next = self.blocks.remove(place.block + 1);
            Rc::make_mut(&mut self.blocks[place.block]).extend_from_slice(&next);
        }
    }

    /// Returns the item at a place. After the end of a block comes the first item of the next one.
    pub(crate) fn get(&self, place: SortedPlace) -> Option<T> {
        let block = self.blocks.get(place.block)?;
        let next = || self.blocks.get(place.block + 1)?.first();
        block.get(place.index).or_else(next).copied()
    }

    pub(crate) fn get_mut(&mut self, place: SortedPlace) -> Option<&mut T> {
        Rc::make_mut(self.blocks.get_mut(place.block)?).get_mut(place.index)
    }

    pub(crate) fn before(&self, place: SortedPlace) -> Option<T> {
        self.get(self.place_before(place)?)
    }

    pub(crate) fn after(&self, place: SortedPlace) -> Option<T> {
        self.get(SortedPlace { index: place.index + 1, ..place })
    }

    /// Returns the place of the item that [`SortedList::get`] returns.
    pub(crate) fn place_at(&self, place: SortedPlace) -> SortedPlace {
        match self.blocks.get(place.block) {
            Some(block) if place.index < block.len() => place,
            _ => SortedPlace { block: place.block + 1, index: 0 },
        }
    }

    /// Returns the place of the item that [`SortedList::after`] returns.
    pub(crate) fn place_after(&self, place: SortedPlace) -> SortedPlace {
        self.place_at(SortedPlace { index: place.index + 1, ..place })
    }

    /// Returns the place of the item that [`SortedList::before`] returns.
    pub(crate) fn place_before(&self, place: SortedPlace) -> Option<SortedPlace> {
        if let Some(index) = place.index.checked_sub(1) {
            return Some(SortedPlace { index, ..place });
        }
        let block = place.block.checked_sub(1)?;
        Some(SortedPlace { block, index: self.blocks.get(block)?.len() - 1 })
    }

    /// Returns the number of items from one place up to a later one.
    pub(crate) fn distance(&self, from: SortedPlace, to: SortedPlace) -> usize {
        let blocks = self.blocks[from.block..to.block].iter().map(|block| block.len());
        blocks.sum::<usize>() + to.index - from.index
    }

    /// Returns the items from a place on.
    pub(crate) fn iter_from(&self, place: SortedPlace) -> impl Iterator<Item = T> {
        let blocks = self.blocks.get(place.block..).unwrap_or_default();
        blocks.iter().flat_map(|block| block.iter()).copied().skip(place.index)
    }

    /// Returns the items after the first `count`.
    pub(crate) fn iter_after(&self, mut count: usize) -> impl Iterator<Item = T> {
        let mut block = 0;
        while let Some(rest) = self.blocks.get(block).and_then(|it| count.checked_sub(it.len())) {
            count = rest;
            block += 1;
        }
        self.iter_from(SortedPlace { block, index: count })
    }

    /// Removes the last item.
    pub(crate) fn pop(&mut self) -> Option<T> {
        let place = self.place_before(SortedPlace { block: self.blocks.len(), index: 0 })?;
        let last = self.get(place);
        self.remove(place);
        last
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = T> {
        self.iter_from(SortedPlace { block: 0, index: 0 })
    }
}

#[cfg(test)]
mod tests {
    use super::SortedList;
    use crate::Rng;
    use alloc::collections::BTreeSet;
    use alloc::vec::Vec;

    #[test]
    fn items_are_found_in_order_after_any_inserts_and_removals() {
        let mut rng = Rng::new(7);
        let mut sorted = SortedList::default();
        let mut expected = BTreeSet::new();
        for round in 0..20_000 {
            let number = rng.below(if round < 10_000 { 3_000 } else { 300 });
            match sorted.find(|other: u64| other.cmp(&number)) {
                Ok(place) => {
                    assert!(expected.remove(&number));
                    assert_eq!(sorted.get(place), Some(number));
                    assert_eq!(sorted.after(place), expected.range(number..).next().copied());
                    sorted.remove(place);
                }
                Err(place) => {
                    assert_eq!(sorted.get(place), expected.range(number..).next().copied());
                    assert_eq!(sorted.before(place), expected.range(..number).next_back().copied());
                    assert!(expected.insert(number));
                    sorted.insert(place, number);
                }
            }
        }
        assert_eq!(sorted.iter().collect::<Vec<_>>(), expected.iter().copied().collect::<Vec<_>>());
        for number in expected {
            let place = sorted.find(|other| other.cmp(&number)).unwrap();
            sorted.remove(place);
        }
        assert_eq!(sorted.iter().next(), None);
    }
}
