//! Finds the row of a key that has several spellings, such as 42 and '42'.
//!
//! A row has the spelling of the event that created it, until it is removed. So the choice depends
//! only on the rows and the blocked keys, which seeks and snapshots restore.

use alloc::vec::Vec;

use super::DeclaredProjection;
use crate::ColumnType;
use crate::table::{Slot, Table};
use crate::value::cell::Dictionary;

impl DeclaredProjection {
    /// Returns true unless the view's definition rules out two spellings of one key.
    pub(crate) fn may_merge_keys(&self) -> bool {
        self.key.iter().any(|part| {
            let column_type = part.column.and_then(|column| self.types[column]);
            !part.is_exact && matches!(column_type, None | Some(ColumnType::Text))
        })
    }

    /// Returns false if [`DeclaredProjection::row_slot`] would give each slot itself.
    #[inline]
    pub(super) fn may_respell(&self, table: &Table, dictionary: &Dictionary) -> bool {
        self.key.iter().any(|part| !part.is_exact) && table.has_spellings(dictionary)
    }

    /// Returns the slots that can have the row of a key, and first that of its own spelling.
    pub(super) fn spellings(&self, own: Slot, table: &Table, dictionary: &Dictionary) -> Vec<Slot> {
        let mut slots = Vec::from([own]);
        if self.may_respell(table, dictionary) {
            for other in table.other_spellings(own, dictionary) {
                let mut parts = self.key.iter().zip(table.key(own)).zip(table.key(other));
                if parts.all(|((part, own), other)| !part.is_exact || own == other) {
                    slots.push(other);
                }
            }
        }
        slots
    }

    /// Returns the slot that an event with the key of `own` changes: that of the row, or else one
    /// that is in use, or else `own`. Only an old snapshot can have rows for two spellings.
    #[inline(never)]
    pub(super) fn row_slot(
        &self,
        own: Slot,
        is_in_use: &dyn Fn(Slot) -> bool,
        table: &Table,
        dictionary: &Dictionary,
    ) -> Slot {
        let slots = self.spellings(own, table, dictionary);
        let find = |fits: &dyn Fn(Slot) -> bool| {
            if fits(own) { Some(own) } else { table.least(&slots, fits, dictionary) }
        };
        find(&|slot| table.row(slot).is_some()).or_else(|| find(is_in_use)).unwrap_or(own)
    }
}
