//! Lets the log take lines of an input that the reader never sees, since another thread has matched them.

use super::detect::InputForm;
use super::{DetectionStage, Reader};
use crate::log::NextLine;

impl Reader {
    /// Returns the line that is read next or now, if the bytes of each line are a record as they are, and nothing
    /// is left to be detected from them.
    pub(crate) fn next_line(&self) -> Option<NextLine> {
        let is_plain = matches!(
            self.stage,
            DetectionStage::Reading(InputForm { is_return_only: false, is_access_log: false, .. })
        );
        let is_decided = !self.mapping.is_open() && !self.needs_look_ahead();
        let has_no_limit = self.limits.input_bytes == u64::MAX;
        let is_plain = is_plain && self.time_columns.is_none();
        (is_plain && self.framer.cuts_lines() && is_decided && has_no_limit).then(|| NextLine {
            line: self.framer.place().line,
            record: self.records + 1,
            max_bytes: self.limits.record_bytes,
        })
    }

    pub(crate) const fn is_at_line_start(&self) -> bool {
        self.framer.is_between_records()
    }

    /// Returns true within a record that was refused for its length. The reader holds none of it.
    #[doc(hidden)]
    pub const fn is_skipping(&self) -> bool {
        self.framer.is_skipping()
    }

    /// Counts whole lines as read, each as one record.
    pub(crate) const fn skip_lines(&mut self, lines: u64, bytes: usize) {
        self.records += lines;
        self.framer.skip_lines(lines, bytes);
    }
}
