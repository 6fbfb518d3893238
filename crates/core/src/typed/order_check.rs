//! Notices collections whose order does not survive in a row.
//!
//! serde does not say whether an order is random or meant. The codec sorts what it recognises as a hash
//! collection, and every map whose type it cannot see. Both guesses can be wrong, so some rows are read back and
//! written again. The same entries in another order then show a list in random order, or a map that has lost its own.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::cell::{Cell as Counter, OnceCell};

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::layout::{RowColumn, RowLayout, columns_of};
use crate::collections::sort;
use crate::value::cell::{Cell, Dictionary};
use crate::value::codec::SerializePurpose;

/// Of the rows with lists or objects, the first ones are all checked, and then one in so many.
const CHECK_INTERVAL: u32 = 256;

/// How often a map must come back in one order, so that a hash map of two entries does not do so by chance.
const READINGS: usize = 40;

/// Returns the fields of a row, as they are written for a purpose.
type RowFields<'a> = &'a dyn Fn(SerializePurpose) -> Vec<RowColumn>;

#[derive(Debug, Default)]
pub(super) struct OrderCheck {
    /// True if the row that was written last has a list or an object.
    pub(super) has_collection: Counter<bool>,
    rows: Counter<u32>,
    finding: OnceCell<String>,
}

impl RowLayout {
    /// Checks a row that has just been written into some cells.
    #[inline]
    pub(super) fn check_order<R: Serialize + DeserializeOwned>(
        &self,
        row: &R,
        cells: &[Cell],
        dictionary: &Dictionary,
    ) {
        // A page would pay for this with its download, and its server has the same projector.
        if cfg!(not(target_family = "wasm")) && self.order_check.is_due() {
            let read_back = |purpose| {
                let row = self.read::<R>(cells, dictionary).ok();
                row.and_then(|row| columns_of(&row, purpose).ok()).unwrap_or_default()
            };
            let written = |purpose| columns_of(row, purpose).unwrap_or_default();
            self.order_check.compare(self.purpose, &written, &read_back);
        }
    }
}

impl OrderCheck {
    pub(super) fn notice(&self) -> Option<String> {
        self.finding.get().cloned()
    }

    #[inline]
    fn is_due(&self) -> bool {
        if !self.has_collection.take() {
            return false;
        }
        let rows = self.rows.replace(self.rows.get().wrapping_add(1));
        (rows < CHECK_INTERVAL || rows.is_multiple_of(CHECK_INTERVAL))
            && self.finding.get().is_none()
    }

    fn compare(&self, stored: SerializePurpose, written: RowFields<'_>, read_back: RowFields<'_>) {
        if let Some(name) = reordered(&written(stored), &read_back(stored)).next() {
            self.finding.get_or_init(|| {
                format!(
                    "field `{name}`: its entries are written in a random order, so that digests differ between \
                     machines; use a `BTreeMap`, a `BTreeSet` or a sorted `Vec`"
                )
            });
            return;
        }
        let in_order = SerializePurpose::OrderCheck;
        let first = read_back(in_order);
        let is_steady = |name: &&str| {
            (0..READINGS).all(|_| reordered(&first, &read_back(in_order)).all(|it| it != *name))
        };
        if let Some(name) = reordered(&written(in_order), &first).find(is_steady) {
            self.finding.get_or_init(|| {
                format!(
                    "field `{name}`: the entries of its map are sorted by key after each event; to keep their \
                     order, use a `Vec` of pairs"
                )
            });
        }
    }
}

/// Returns the names of the fields whose JSON has the same bytes in another order.
fn reordered<'a>(one: &'a [RowColumn], other: &'a [RowColumn]) -> impl Iterator<Item = &'a str> {
    let bytes = |column: &RowColumn| {
        let mut bytes = column.default.clone().unwrap_or_default().into_bytes();
        sort::sort(&mut bytes, Ord::cmp);
        bytes
    };
    let is_reordered = move |own: &&RowColumn| {
        let mut same_name = other.iter().filter(|it| it.name == own.name);
        same_name.any(|it| it.default != own.default && bytes(it) == bytes(own))
    };
    one.iter().filter(is_reordered).map(|column| &*column.name)
}
