//! The digest of a table's rows. It is brought up to date when it is read, so events do not wait for it.

use alloc::string::String;
use alloc::vec::Vec;
use core::ops::Range;

use super::{ChangedRows, Slot, Table, is_bulk, present};
use crate::Digest;
use crate::collections::paged::{PagedList, PagedRows};
use crate::sql::has_state_index;
use crate::value::cell::{Cell, Dictionary};

#[derive(Debug, Clone)]
pub(super) struct RowsDigest {
    /// The number of leading columns that are hashed.
    pub(super) width: usize,
    /// The digest at an earlier settling, unless it is quicker to begin anew.
    known: Option<Digest>,
    /// The rows that changed since, as they were then.
    since: ChangedRows,
    is_noted: PagedList<bool>,
}

impl RowsDigest {
    pub(super) fn new(columns: &[String]) -> Self {
        let width = columns.len() - usize::from(has_state_index(columns));
        Self { width, known: None, since: ChangedRows::default(), is_noted: PagedList::default() }
    }

    /// Replaces the digest, because the table has other rows now.
    pub(super) fn set(&mut self, digest: Option<Digest>) {
        self.since.forget(&mut self.is_noted);
        self.known = digest;
    }

    /// Notes the net changes of a settling, after which the table has so many rows.
    pub(super) fn follow(&mut self, changes: &ChangedRows, stride: usize, rows: usize) {
        if self.known.is_none() || is_bulk(self.since.slots.len() + changes.slots.len(), rows) {
            return self.set(None);
        }
        for (slot, before) in changes.iter(stride) {
            if !core::mem::replace(self.is_noted.covered(slot as usize), true) {
                self.since.add(slot, before);
            }
        }
    }

    /// Returns the digest of the settled rows, if it follows from an earlier one.
    pub(super) fn kept(
        &mut self,
        cells: &PagedRows<Cell>,
        dictionary: &Dictionary,
    ) -> Option<Digest> {
        let change = |(slot, before)| (Some(before), cells.get(slot as usize));
        let digest = changed(
            self.known?,
            &mut self.since.iter(cells.width()).map(change),
            self.width,
            dictionary,
        );
        self.set(Some(digest));
        self.known
    }

    pub(super) fn memory(&self) -> usize {
        self.since.memory() + self.is_noted.memory()
    }
}

impl Table {
    /// Returns the number of rows that [`Table::digest`] would read.
    pub(crate) fn unhashed_rows(&self) -> usize {
        let digest = self.digest.borrow();
        if digest.known.is_some() { digest.since.slots.len() } else { self.slots() as usize }
    }

    /// Returns a digest with the rows in some slots added.
    pub(crate) fn add_to_digest(
        &self,
        digest: Digest,
        slots: Range<Slot>,
        dictionary: &Dictionary,
    ) -> Digest {
        let mut rows = slots.map(|slot| (None, self.cells.get(slot as usize)));
        changed(digest, &mut rows, self.digest.borrow().width, dictionary)
    }
}

/// Returns the digest of all rows.
pub(super) fn of(cells: &PagedRows<Cell>, width: usize, dictionary: &Dictionary) -> Digest {
    changed(Digest::default(), &mut cells.rows().map(|row| (None, Some(row))), width, dictionary)
}

/// The cells of a row before and after, if its page exists.
type DigestChange<'a> = (Option<&'a [Cell]>, Option<&'a [Cell]>);

/// Returns a digest after changes.
pub(super) fn changed(
    digest: Digest,
    changes: &mut dyn Iterator<Item = DigestChange<'_>>,
    width: usize,
    dictionary: &Dictionary,
) -> Digest {
    let mut buffer = Vec::new();
    let mut of = |row: Option<&[Cell]>| {
        row.and_then(present)
            .map_or_else(Digest::default, |row| of_row(&row[..width], dictionary, &mut buffer))
    };
    let changes = changes.filter(|(before, after)| before != after);
    changes.fold(digest, |digest, (before, after)| digest.without(of(before)).with(of(after)))
}

#[inline(never)]
fn of_row(row: &[Cell], dictionary: &Dictionary, buffer: &mut Vec<u8>) -> Digest {
    buffer.clear();
    buffer.reserve(row.len() * USUAL_CELL_BYTES);
    for cell in row {
        dictionary.encode(*cell, buffer);
    }
    Digest::of(buffer)
}

/// Most cells take less when they are encoded.
const USUAL_CELL_BYTES: usize = 40;
