//! Completes a mapping that names only some fields, from the first record of the input.

use super::{DetectionStage, Mapping, Reader};
use crate::encoding::json::Json;

/// The number of bytes of refused records after which the first record is no longer looked for.
const MAX_SEARCHED_BYTES: usize = 1 << 16;

impl Reader {
    /// Decides how records are read, from the first records in `next`. `is_end` says that the input
    /// ends after these bytes.
    pub(crate) fn prepare(&mut self, next: &[u8], is_end: bool) {
        // Looking ahead copies the unfinished record, which must not happen with each chunk of a long one.
        let is_open = self.mapping.is_open() || self.needs_look_ahead();
        if !is_open || !is_end && !self.ends_record_in(next) {
            return;
        }
        if self.mapping.is_open() {
            self.complete(next, is_end);
        }
        self.look_ahead(next, is_end);
    }

    fn ends_record_in(&self, next: &[u8]) -> bool {
        let DetectionStage::Reading(form) = &self.stage else { return true };
        self.framer.ends_record_in(&form.text(next))
    }

    #[inline(never)]
    pub(super) fn complete(&mut self, next: &[u8], is_end: bool) {
        let mut ahead = self.clone();
        if let Ok(mapping) = Mapping::default().compile() {
            ahead.mapping = mapping;
        }
        let first = ahead.read_first(next, is_end);
        if let Some(first) = first.records.first() {
            self.mapping.complete(Some(Json::from_checked(first)));
        } else if self.bytes() > MAX_SEARCHED_BYTES as u64 {
            self.mapping.complete(None);
        }
    }
}
