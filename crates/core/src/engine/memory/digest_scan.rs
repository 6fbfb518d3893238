//! Computes the digest of a large view in steps. Its first reader would otherwise hash all rows at once.

use crate::Digest;
use crate::collections::paged::narrow;
use crate::engine::Engine;
use crate::table::Slot;

/// The cells that a step hashes.
const STEP_CELLS: usize = 1 << 16;

/// The digest of a view's rows up to a slot. The rows must not change between the steps.
#[doc(hidden)]
#[derive(Debug, Default)]
pub struct DigestScan {
    next: Slot,
    digest: Digest,
}

impl DigestScan {
    /// Takes a step. Returns true if the view's digest takes only a moment now.
    pub fn step(&mut self, engine: &mut Engine, view: &str) -> bool {
        let Some(index) = engine.views.index(view) else { return true };
        let table = &mut engine.views.all[index].table;
        let rows = STEP_CELLS.div_ceil(table.columns.len() + 1);
        if table.unhashed_rows() <= rows {
            return true;
        }
        let end = table.slots().min(self.next.saturating_add(narrow(rows)));
        self.digest = table.add_to_digest(self.digest, self.next..end, &engine.views.dictionary);
        self.next = end;
        if end == table.slots() {
            table.set_digest(self.digest);
        }
        false
    }
}
