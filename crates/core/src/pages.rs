//! Rows of cells in pages that copies share until one of them writes.
//!
//! A copy takes time for the number of pages, and memory for the pages that are written to
//! afterwards. That makes checkpoints and forks cheap.

use alloc::rc::Rc;
use alloc::vec;
use alloc::vec::Vec;

/// The number of rows in a page. In larger pages, writing to one row would copy more. With smaller
/// ones, a copy would consist of little more than the list of its pages.
const ROWS: usize = 64;

/// Rows of the same width, by number.
#[derive(Debug, Clone)]
pub(crate) struct Pages<T> {
    width: usize,
    all: Vec<Rc<[T]>>,
    /// A page that was never written to.
    blank: Option<Rc<[T]>>,
}

impl<T: Copy + Default> Pages<T> {
    pub(crate) const fn new(width: usize) -> Self {
        Self { width, all: Vec::new(), blank: None }
    }

    /// Returns a row, if there is a page for it.
    #[inline]
    pub(crate) fn get(&self, row: usize) -> Option<&[T]> {
        let start = row % ROWS * self.width;
        self.all.get(row / ROWS)?.get(start..start + self.width)
    }

    /// Returns a row for writing. Adds its page if there is none.
    #[inline]
    pub(crate) fn get_mut(&mut self, row: usize) -> &mut [T] {
        if self.all.len() <= row / ROWS {
            self.cover(row + 1);
        }
        let start = row % ROWS * self.width;
        &mut own(&mut self.all[row / ROWS])[start..start + self.width]
    }

    /// Adds the pages for the first `rows` rows.
    pub(crate) fn cover(&mut self, rows: usize) {
        let pages = rows.div_ceil(ROWS);
        if pages > self.all.len() {
            let width = self.width;
            let blank = || vec![T::default(); ROWS * width].into();
            let blank = self.blank.get_or_insert_with(blank);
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
        unshared.flat_map(|number| number * ROWS..(number + 1) * ROWS)
    }

    /// Returns the memory of the pages that are not shared with others, in bytes.
    pub(crate) fn memory_beside(&self, others: &Self) -> usize {
        let is_shared = |(page, other): &(&Rc<[T]>, &Rc<[T]>)| Rc::ptr_eq(page, other);
        let shared = self.all.iter().zip(&others.all).filter(is_shared).count();
        (self.all.len() - shared) * ROWS * self.width * size_of::<T>()
    }

    /// Returns the memory of all pages in bytes, shared or not.
    pub(crate) fn memory(&self) -> usize {
        let page = ROWS * self.width * size_of::<T>();
        self.all.len() * page + self.all.capacity() * size_of::<Rc<[T]>>()
    }
}

/// Returns a page for writing. Copies it first if it is shared.
#[inline]
pub(crate) fn own<T: Copy>(page: &mut Rc<[T]>) -> &mut [T] {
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
    use alloc::vec::Vec;

    use super::{Pages, ROWS};

    #[test]
    fn a_copy_keeps_its_rows_and_shares_the_pages_without_writes() {
        let mut pages = Pages::new(2);
        for row in 0..3 * ROWS {
            pages.get_mut(row).copy_from_slice(&[row, row * 2]);
        }
        let copy = pages.clone();
        let changed = ROWS + 8;
        pages.get_mut(changed)[1] = 7;
        assert_eq!(copy.get(changed), Some(&[changed, changed * 2][..]));
        assert_eq!(pages.get(changed), Some(&[changed, 7][..]));
        assert_eq!(pages.unshared(&copy).collect::<Vec<_>>(), (ROWS..2 * ROWS).collect::<Vec<_>>());
        assert_eq!(copy.rows().map(|row| row[0]).sum::<usize>(), (0..3 * ROWS).sum::<usize>());
    }

    #[test]
    fn rows_that_nobody_wrote_to_are_blank() {
        let mut pages = Pages::<u8>::new(3);
        assert_eq!(pages.get(0), None);
        pages.cover(ROWS + 1);
        assert_eq!(pages.get(2 * ROWS - 1), Some(&[0, 0, 0][..]));
        assert_eq!(pages.get(2 * ROWS), None);
        pages.get_mut(0)[2] = 1;
        assert_eq!(pages.get(ROWS), Some(&[0, 0, 0][..]));
    }
}
