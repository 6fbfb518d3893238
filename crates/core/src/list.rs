//! Long lists, such as those with an item for each row or stream.

use alloc::rc::Rc;
use alloc::vec::Vec;
use core::iter;
use core::ops::{Index, IndexMut};

use crate::pages::{self, own};

/// The number of items in a page. The reference count lies at the start of a page, and those of all
/// pages of a long list should stay in the processor's cache.
const PAGE: usize = 1 << 10;

/// The page size of the shortest lists. It doubles until it is [`PAGE`].
const FIRST: usize = 1 << 4;

/// A list in pages, which copies share until one of them writes. At most one page is unused; in a
/// `Vec`, up to half of the memory is.
#[derive(Debug, Clone)]
pub(crate) struct List<T> {
    pages: Vec<Rc<[T]>>,
    len: usize,
}

impl<T> Default for List<T> {
    fn default() -> Self {
        Self { pages: Vec::new(), len: 0 }
    }
}

impl<T: Copy + Default> List<T> {
    pub(crate) const fn len(&self) -> usize {
        self.len
    }

    #[inline]
    pub(crate) fn get(&self, index: usize) -> Option<T> {
        (index < self.len).then(|| self[index])
    }

    #[inline]
    pub(crate) fn push(&mut self, thing: T) {
        *self.covered(self.len) = thing;
    }

    /// Returns an item for writing. The list grows if it is too short.
    #[inline]
    pub(crate) fn covered(&mut self, index: usize) -> &mut T {
        self.cover(index + 1);
        &mut self[index]
    }

    pub(crate) fn pop(&mut self) -> Option<T> {
        let index = self.len.checked_sub(1)?;
        // A later item at this index has to begin blank.
        let last = core::mem::take(&mut self[index]);
        self.len = index;
        self.pages.truncate(index.div_ceil(PAGE));
        Some(last)
    }

    /// Makes the list at least `len` items long. New items are blank.
    #[inline]
    pub(crate) fn cover(&mut self, len: usize) {
        if self.len < len {
            // With several pages, each has its full size.
            if PAGE < self.len && len <= self.pages.len() * PAGE {
                self.len = len;
            } else {
                self.grow(len);
            }
        }
    }

    #[cold]
    fn grow(&mut self, len: usize) {
        let first = self.len;
        if let [page] = &mut self.pages[..]
            && page.len() < len.min(PAGE)
        {
            *page = blank(&page[..first], len.next_power_of_two().min(PAGE));
        }
        let page = if len < PAGE { len.next_power_of_two().max(FIRST) } else { PAGE };
        self.pages.resize_with(len.div_ceil(PAGE), || blank(&[], page));
        self.len = len;
    }

    pub(crate) fn iter(&self) -> impl ExactSizeIterator<Item = T> {
        (0..self.len).map(|index| self[index])
    }

    pub(crate) fn share(&mut self, other: &Self)
    where
        T: PartialEq,
    {
        pages::share(&mut self.pages, &other.pages);
    }

    pub(crate) fn memory(&self) -> usize {
        self.pages.iter().map(|page| size_of_val(&**page)).sum::<usize>()
            + self.pages.capacity() * size_of::<Rc<[T]>>()
    }
}

impl<T> Index<usize> for List<T> {
    type Output = T;

    #[inline]
    fn index(&self, index: usize) -> &T {
        &self.pages[index / PAGE][index % PAGE]
    }
}

impl<T: Copy> IndexMut<usize> for List<T> {
    #[inline]
    fn index_mut(&mut self, index: usize) -> &mut T {
        &mut own(&mut self.pages[index / PAGE])[index % PAGE]
    }
}

/// Returns a page that begins with `known` and is blank from there on.
fn blank<T: Copy + Default>(known: &[T], len: usize) -> Rc<[T]> {
    let mut page: Rc<[T]> = iter::repeat_n(T::default(), len).collect();
    own(&mut page)[..known.len()].copy_from_slice(known);
    page
}

#[cfg(test)]
mod tests {
    use alloc::rc::Rc;
    use alloc::vec::Vec;

    use super::{List, PAGE};

    #[test]
    fn a_copy_keeps_its_items_and_shares_equal_pages() {
        let mut list = List::default();
        (0..3 * PAGE).for_each(|number| list.push(number));
        let copy = list.clone();
        list[PAGE + 3] = 0;
        list.cover(3 * PAGE + 2);
        assert_eq!((copy[PAGE + 3], copy.len(), copy.get(3 * PAGE)), (PAGE + 3, 3 * PAGE, None));
        assert!(copy.iter().eq(0..3 * PAGE));
        assert_eq!((list[PAGE + 3], list.get(3 * PAGE + 1)), (0, Some(0)));
        list[PAGE + 3] = PAGE + 3;
        list.share(&copy);
        let shared =
            list.pages.iter().zip(&copy.pages).filter(|(page, other)| Rc::ptr_eq(page, other));
        assert_eq!(shared.count(), 3);
    }

    #[test]
    fn popped_items_do_not_come_back() {
        let mut list: List<u32> = List::default();
        let mut model = Vec::new();
        for len in [1, PAGE - 1, PAGE, PAGE + 1, 2 * PAGE + 5] {
            while list.len() < len {
                list.push(7);
                model.push(7);
            }
            for _ in 0..len.min(3) {
                assert_eq!(list.pop(), model.pop());
            }
            list.cover(len + 2);
            model.resize(len + 2, 0);
            assert!(list.iter().eq(model.iter().copied()));
        }
        assert_eq!(List::<u32>::default().pop(), None);
    }
}
