//! Counts of what was read, dropped and refused.

use alloc::vec::Vec;

use crate::input::Refused;
use crate::log::Gap;

/// The outcome of all records of all inputs.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Intake {
    /// The number of events that came into the log.
    pub accepted: u64,
    /// The number of events that were dropped because the log had them already.
    pub duplicates: u64,
    /// The number of refused records.
    pub refused: u64,
    /// The first refused records, up to [`crate::Limits::kept`].
    pub refusals: Vec<Refused>,
    /// The number of gaps in the sequence numbers of sources. The events after a gap are in the
    /// log. Those in the gap are missing from the input.
    pub gap_count: u64,
    /// The first gaps, up to [`crate::Limits::kept`].
    pub gaps: Vec<Gap>,
}

impl Intake {
    pub(crate) fn refuse(&mut self, refused: Refused, kept: usize) {
        self.refused += 1;
        if self.refusals.len() < kept {
            self.refusals.push(refused);
        }
    }

    pub(super) fn accept(&mut self, gap: Option<Gap>, kept: usize) {
        self.accepted += 1;
        if let Some(gap) = gap {
            self.gap_count += 1;
            if self.gaps.len() < kept {
                self.gaps.push(gap);
            }
        }
    }
}
