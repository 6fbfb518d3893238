//! Makes cursors, and finds the row that a cursor only refers to.
//!
//! A cursor cannot always hold the values by which its row is sorted. They may be too long for a URL, or
//! the view may not show them. Such a cursor has a [`RowReference`], and the values are read from the row
//! as it was at the cursor's position. So the next page begins at the same place if the row has changed
//! since. Each view caches the rows of its latest references, which saves going back in its history.

use alloc::boxed::Box;
use alloc::collections::VecDeque;
use alloc::string::String;
use alloc::vec::Vec;

use super::{CompiledQuery, ReadSource};
use crate::dataflow::TopKSortKey;
use crate::query::cursor::{LastRow, PageCursor, RowReference, RowValues, checksum};
use crate::table::Slot;
use crate::value::cell::{Cell, Dictionary};
use crate::{Digest, Position};

/// The maximum number of characters of a cursor. It is also sent in a header, and proxies allow a
/// few kilobytes for all.
const MAX_CURSOR_LENGTH: usize = 1_024;

/// The maximum number of rows in the cache of a view.
const MAX_CACHED_ROWS: usize = 1_024;

/// The rows that the latest cursors of a view refer to, the oldest first.
#[derive(Debug, Clone, Default)]
pub(crate) struct ReferenceCache(VecDeque<CachedRow>);

#[derive(Debug, Clone)]
struct CachedRow {
    position: Position,
    reference: RowReference,
    /// The columns, followed by the hidden cells that the view sorts by.
    cells: Box<[Cell]>,
    key: Box<[Cell]>,
}

impl ReferenceCache {
    fn insert(&mut self, row: CachedRow) {
        self.0.retain(|old| (old.position, old.reference) != (row.position, row.reference));
        if self.0.len() == MAX_CACHED_ROWS {
            self.0.pop_front();
        }
        self.0.push_back(row);
    }
}

/// The last row of a page.
#[derive(Clone, Copy)]
pub(super) struct PageEnd<'a> {
    /// Its [sorted cells](CompiledQuery::sorted_cells).
    pub(super) cells: &'a [Cell],
    pub(super) key: &'a [Cell],
    /// The first row of the next page, which a hidden order needs.
    pub(super) following: Option<Slot>,
}

impl CompiledQuery {
    /// Returns the cursor for the next page.
    pub(super) fn cursor_at(
        &self,
        PageEnd { cells, key, following }: PageEnd<'_>,
        position: Position,
        digest: Digest,
        source: &mut ReadSource<'_>,
        dictionary: &Dictionary,
    ) -> String {
        let encode = |last| PageCursor { query: self.fingerprint, position, digest, last }.encode();
        if !self.has_hidden_order()
            && let Some(values) = self.row_values(cells, key, dictionary)
        {
            let text = encode(LastRow::Values(values));
            if text.len() <= MAX_CURSOR_LENGTH {
                return text;
            }
        }
        let reference = RowReference {
            key: hash_cells(key, dictionary, &mut Vec::new()),
            check: self.check_of(cells, following, source, dictionary),
        };
        let row = CachedRow { position, reference, cells: cells.into(), key: key.into() };
        source.references.insert(row);
        encode(LastRow::Reference(reference))
    }

    /// Returns the values of the row that a reference meant at a position, if the cache has that row.
    pub(crate) fn cached_reference(
        &self,
        position: Position,
        reference: RowReference,
        source: &ReadSource<'_>,
        dictionary: &mut Dictionary,
    ) -> Option<RowValues> {
        let row = source
            .references
            .0
            .iter()
            .rfind(|row| row.position == position && row.reference == reference)?;
        self.matching_values(&row.cells, &row.key, source, dictionary)
    }

    /// Returns the values of the row that a reference means, if the view has that row now.
    pub(crate) fn find_reference(
        &self,
        reference: RowReference,
        source: &mut ReadSource<'_>,
        dictionary: &mut Dictionary,
    ) -> Option<RowValues> {
        let table = source.table;
        let mut buffer = Vec::new();
        let mut slots = table.rows().map(|(slot, ..)| slot);
        let slot = slots
            .find(|slot| hash_cells(table.key(*slot), dictionary, &mut buffer) == reference.key)?;
        let cells = self.sorted_cells(source, slot)?;
        let last = self.matching_values(cells, table.key(slot), source, dictionary)?;
        let after =
            PageCursor { query: 0, position: Position::START, digest: Digest::default(), last };
        let following = if self.has_hidden_order() {
            self.run_for(0..0, source, Some(&after), dictionary).following
        } else {
            None
        };
        (self.check_of(cells, following, source, dictionary) == reference.check)
            .then_some(after.last)
    }

    /// Returns a hash that changes if the row moves, which an erasure or new definitions can make it do even
    /// in the past. Hidden cells stay out of the hash, since a reader could try guesses against it. The key
    /// of the following row stands in for them.
    fn check_of(
        &self,
        cells: &[Cell],
        following: Option<Slot>,
        source: &ReadSource<'_>,
        dictionary: &Dictionary,
    ) -> u64 {
        let following = following.filter(|_| self.has_hidden_order());
        let key = following.map_or(&[][..], |slot| source.table.key(slot));
        hash_cells(&[shown(cells, source), key].concat(), dictionary, &mut Vec::new())
    }

    /// Anybody can make up a reference, so a row outside of the selection counts as missing. Otherwise a
    /// reader of some groups could compare their rows with those of other groups.
    fn matching_values(
        &self,
        cells: &[Cell],
        key: &[Cell],
        source: &ReadSource<'_>,
        dictionary: &mut Dictionary,
    ) -> Option<RowValues> {
        self.passes(shown(cells, source), dictionary).then_some(())?;
        self.row_values(cells, key, dictionary)
    }

    /// Returns none for a row without its hidden cells, which a query with another order may have cached.
    fn row_values(
        &self,
        cells: &[Cell],
        key: &[Cell],
        dictionary: &Dictionary,
    ) -> Option<RowValues> {
        let value = |term: &TopKSortKey| Some(dictionary.value(*cells.get(term.column)?));
        let terms = self.sort_terms.iter().map(value).collect::<Option<_>>()?;
        Some(RowValues { terms, key: dictionary.values(key) })
    }
}

/// Returns the columns of a row without its hidden cells.
fn shown<'a>(cells: &'a [Cell], source: &ReadSource<'_>) -> &'a [Cell] {
    &cells[..source.table.columns.len()]
}

fn hash_cells(cells: &[Cell], dictionary: &Dictionary, buffer: &mut Vec<u8>) -> u64 {
    buffer.clear();
    for cell in cells {
        dictionary.encode(*cell, buffer);
    }
    checksum(buffer)
}
