//! Completes a mapping that names only some fields, from the first record of the input.

use alloc::vec::Vec;

use super::{Mapping, Reader, Sampled};
use crate::json::Json;

/// The number of bytes in which the first record is looked for.
const LOOKED_AT: usize = 1 << 16;

impl Reader {
    /// Decides how records are read, from the first records in `next`. `is_end` says that the input
    /// ends after these bytes.
    pub(crate) fn prepare(&mut self, next: &[u8], is_end: bool) {
        if self.roles.is_open() {
            self.complete(next, is_end);
        }
        self.look_ahead(next, is_end);
    }

    #[inline(never)]
    fn complete(&mut self, next: &[u8], is_end: bool) {
        let mut first = Sampled { records: Vec::new(), count: 1 };
        let mut ahead = self.clone();
        if let Ok(roles) = Mapping::default().compile() {
            ahead.roles = roles;
        }
        ahead.feed(&next[..next.len().min(LOOKED_AT)], &mut first);
        if is_end {
            ahead.finish(&mut first);
        }
        if let Some(first) = first.records.first() {
            self.roles.complete(Some(Json::from_checked(first)));
        } else if self.bytes() > LOOKED_AT as u64 {
            self.roles.complete(None);
        }
    }
}
