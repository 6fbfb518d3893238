//! Rows and lists in pages that copies share until one of them writes.
//!
//! A copy takes time for the number of pages, and memory for the pages that are written to
//! afterwards. That makes checkpoints and forks cheap.

use alloc::rc::Rc;
use alloc::vec::Vec;
use core::iter;
use core::ops::{Index, IndexMut, Range};

/// The number of rows in a page. In larger pages, writing to one row would copy more. With smaller
/// ones, a copy would consist of little more than the list of its pages.
const PAGE_ROWS: usize = 64;

/// Rows of the same width, by number.
#[derive(Debug, Clone)]
pub(crate) struct PagedRows<T> {
    width: usize,
    all: Vec<Rc<[T]>>,
    /// A page that was never written to.
    blank: Option<Rc<[T]>>,
}

impl<T: Copy + Default> PagedRows<T> {
    pub(crate) const fn new(width: usize) -> Self {
        Self { width, all: Vec::new(), blank: None }
    }

    pub(crate) const fn width(&self) -> usize {
        self.width
    }

    /// Returns a row, if there is a page for it.
    #[inline]
    pub(crate) fn get(&self, row: usize) -> Option<&[T]> {
        let start = row % PAGE_ROWS * self.width;
        self.all.get(row / PAGE_ROWS)?.get(start..start + self.width)
    }

    /// Returns a row for writing. Adds its page if there is none.
    #[inline]
    pub(crate) fn get_mut(&mut self, row: usize) -> &mut [T] {
        if self.all.len() <= row / PAGE_ROWS {
            self.cover(row + 1);
        }
        let start = row % PAGE_ROWS * self.width;
        &mut own(&mut self.all[row / PAGE_ROWS])[start..start + self.width]
    }

    /// Adds the pages for the first `rows` rows.
    pub(crate) fn cover(&mut self, rows: usize) {
        let pages = rows.div_ceil(PAGE_ROWS);
        if pages > self.all.len() {
            let blank = self.blank.get_or_insert_with(|| blank(&[], PAGE_ROWS * self.width));
            self.all.resize(pages, Rc::clone(blank));
        }
    }

    /// Returns the rows of all pages, which may be more than were asked for.
    pub(crate) fn rows(&self) -> impl Iterator<Item = &[T]> {
        self.all.iter().flat_map(|page| page.chunks_exact(self.width.max(1)))
    }

    pub(crate) fn share(&mut self, others: &Self)
    where
        T: PartialEq,
    {
        share(&mut self.all, &others.all);
    }

    /// Returns the numbers of the rows in pages that are not shared with others.
    pub(crate) fn unshared(&self, others: &Self) -> impl Iterator<Item = usize> {
        let is_shared = |number: &usize| match (self.all.get(*number), others.all.get(*number)) {
            (Some(page), Some(other)) => Rc::ptr_eq(page, other),
            _ => false,
        };
        let unshared = (0..self.all.len().max(others.all.len())).filter(move |at| !is_shared(at));
        unshared.flat_map(|number| number * PAGE_ROWS..(number + 1) * PAGE_ROWS)
    }

    /// Returns the memory of the pages that are not shared with others, in bytes.
    pub(crate) fn memory_beside(&self, others: &Self) -> usize {
        let is_blank = |page| self.blank.as_ref().is_some_and(|blank| Rc::ptr_eq(page, blank));
        let is_shared = |&(page, other): &(_, _)| Rc::ptr_eq(page, other) || is_blank(page);
        let shared = self.all.iter().zip(&others.all).filter(is_shared).count();
        (self.all.len() - shared) * PAGE_ROWS * self.width * size_of::<T>()
    }

    /// Returns the memory of all pages in bytes, shared or not.
    pub(crate) fn memory(&self) -> usize {
        let page = PAGE_ROWS * self.width * size_of::<T>();
        self.all.len() * page + self.all.capacity() * size_of::<Rc<[T]>>()
    }
}

/// The number of items in a page of a list. The reference count lies at its start, and those of all
/// pages of a long list should stay in the processor's cache.
const PAGE: usize = 1 << 10;

/// The page size of the shortest lists. It doubles until it is [`PAGE`].
const MIN_PAGE: usize = 1 << 4;

/// A long list, such as one with an item for each row or stream. At most one page is unused; in a
/// `Vec`, up to half of the memory is.
#[derive(Debug, Clone)]
pub(crate) struct PagedList<T> {
    pages: Vec<Rc<[T]>>,
    len: usize,
}

impl<T> Default for PagedList<T> {
    fn default() -> Self {
        Self { pages: Vec::new(), len: 0 }
    }
}

impl<T: Copy + Default> PagedList<T> {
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
        let page = if len < PAGE { len.next_power_of_two().max(MIN_PAGE) } else { PAGE };
        self.pages.resize_with(len.div_ceil(PAGE), || blank(&[], page));
        self.len = len;
    }

    pub(crate) fn iter(&self) -> impl ExactSizeIterator<Item = T> {
        (0..self.len).map(|index| self[index])
    }

    /// Returns the indexes within a range at which the list has this item.
    pub(crate) fn positions(&self, item: T, range: Range<usize>) -> impl Iterator<Item = usize>
    where
        T: PartialEq,
    {
        let pages = (range.start / PAGE..range.end.div_ceil(PAGE))
            .filter(move |page| self.pages.get(*page).is_some_and(|page| contains(page, item)));
        let indexes = pages.flat_map(|page| page * PAGE..(page + 1) * PAGE);
        indexes.filter(move |index| range.contains(index) && self[*index] == item)
    }

    pub(crate) fn share(&mut self, other: &Self)
    where
        T: PartialEq,
    {
        share(&mut self.pages, &other.pages);
    }

    pub(crate) fn memory(&self) -> usize {
        self.pages.iter().map(|page| size_of_val(&**page)).sum::<usize>()
            + self.pages.capacity() * size_of::<Rc<[T]>>()
    }
}

impl<T> Index<usize> for PagedList<T> {
    type Output = T;

    #[inline]
    fn index(&self, index: usize) -> &T {
        &self.pages[index / PAGE][index % PAGE]
    }
}

impl<T: Copy> IndexMut<usize> for PagedList<T> {
    #[inline]
    fn index_mut(&mut self, index: usize) -> &mut T {
        &mut own(&mut self.pages[index / PAGE])[index % PAGE]
    }
}

/// Returns an index into a list, or an offset within a block, in the four bytes in which it is stored.
#[inline]
#[expect(
    clippy::cast_possible_truncation,
    reason = "memory has room for far fewer than 2^32 items"
)]
pub(crate) const fn narrow(index: usize) -> u32 {
    index as u32
}

/// WebAssembly gets the fast code for a loop only at the next call, so this is a function of its own.
#[inline(never)]
fn contains<T: Copy + PartialEq>(page: &[T], item: T) -> bool {
    // Without an early return, several items are compared at once.
    page.iter().filter(|other| **other == item).count() != 0
}

/// Returns a page that begins with `known` and is blank from there on.
fn blank<T: Copy + Default>(known: &[T], len: usize) -> Rc<[T]> {
    let mut page: Rc<[T]> = iter::repeat_n(T::default(), len).collect();
    own(&mut page)[..known.len()].copy_from_slice(known);
    page
}

/// Returns a page for writing. Copies it first if it is shared.
#[inline]
fn own<T: Copy>(page: &mut Rc<[T]>) -> &mut [T] {
    #[cold]
    #[inline(never)]
    fn copy<T: Copy>(page: &mut Rc<[T]>) -> &mut [T] {
        Rc::make_mut(page)
    }
    if Rc::get_mut(page).is_none() { copy(page) } else { Rc::get_mut(page).unwrap_or_default() }
}

/// Makes both share the parts that are equal and in the same place.
pub(crate) fn share<T: PartialEq + ?Sized>(mine: &mut [Rc<T>], others: &[Rc<T>]) {
    for (part, other) in mine.iter_mut().zip(others) {
        if !Rc::ptr_eq(part, other) && part == other {
            *part = Rc::clone(other);
        }
    }
}

#[cfg(test)]
mod tests {
    use alloc::rc::Rc;
    use alloc::vec::Vec;

    use super::{PAGE, PAGE_ROWS, PagedList, PagedRows};

    #[test]
    fn a_copy_keeps_its_rows_and_shares_the_pages_without_writes() {
        let mut pages = PagedRows::new(2);
        for row in 0..3 * PAGE_ROWS {
            pages.get_mut(row).copy_from_slice(&[row, row * 2]);
        }
        let copy = pages.clone();
        let changed = PAGE_ROWS + 8;
        pages.get_mut(changed)[1] = 7;
        assert_eq!(copy.get(changed), Some(&[changed, changed * 2][..]));
        assert_eq!(pages.get(changed), Some(&[changed, 7][..]));
        assert_eq!(
            pages.unshared(&copy).collect::<Vec<_>>(),
            (PAGE_ROWS..2 * PAGE_ROWS).collect::<Vec<_>>()
        );
        assert_eq!(copy.rows().map(|row| row[0]).sum::<usize>(), (0..3 * PAGE_ROWS).sum::<usize>());
    }

    #[test]
    fn rows_that_nobody_wrote_to_are_blank() {
        let mut pages = PagedRows::<u8>::new(3);
        assert_eq!(pages.get(0), None);
        pages.cover(PAGE_ROWS + 1);
        assert_eq!(pages.get(2 * PAGE_ROWS - 1), Some(&[0, 0, 0][..]));
        assert_eq!(pages.get(2 * PAGE_ROWS), None);
        pages.get_mut(0)[2] = 1;
        assert_eq!(pages.get(PAGE_ROWS), Some(&[0, 0, 0][..]));
    }

    #[test]
    fn a_copy_keeps_its_items_and_shares_equal_pages() {
        let mut list = PagedList::default();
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
        let mut list: PagedList<u32> = PagedList::default();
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
        assert_eq!(PagedList::<u32>::default().pop(), None);
    }
}
