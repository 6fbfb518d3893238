//! Snapshots of releases whose results were corrected since.
//!
//! Derived views are computed anew from any snapshot. The rows of table views are stored, so those
//! that may be wrong are folded again from the snapshot's events. Without events, they get a warning.
//!
//! A snapshot marks each correction that its rows have as a source with a sequence number. Earlier
//! releases pass over such an entry, so they can still read the snapshot.

use alloc::string::String;
use alloc::vec::Vec;

use super::corrections::ResultCorrection;
use crate::Position;
use crate::engine::{Engine, RestoreError};

/// The names of the marks.
const MARKS: [(ResultCorrection, &str); 4] = [
    (ResultCorrection::Comparisons, "everview:rules"),
    (ResultCorrection::LettersAndLocalTimes, "everview:rules:2"),
    (ResultCorrection::Upcasters, "everview:rules:upcasters"),
    (ResultCorrection::Types, "everview:rules:types"),
];

/// Returns the number of a mark. A release that does not know a later mark copies it into its own
/// snapshots, so that one holds only at the position that it names.
fn number(correction: ResultCorrection, head: Position) -> u64 {
    if correction == ResultCorrection::Comparisons { 1 } else { head.get() }
}

/// Removes the marks from the sources of a snapshot, and returns the corrections that it lacks.
pub(super) fn take_marks(
    sequences: &mut Vec<(String, Option<u64>)>,
    head: Position,
) -> Vec<ResultCorrection> {
    let is_lacking = |(correction, mark): &(ResultCorrection, &str)| {
        let place = sequences.iter().position(|(name, _)| name == mark);
        place.is_none_or(|place| sequences.remove(place).1 != Some(number(*correction, head)))
    };
    MARKS.into_iter().filter(is_lacking).map(|(correction, _)| correction).collect()
}

impl Engine {
    /// Returns the marks for a snapshot. The later ones are left out where they say nothing.
    pub(super) fn marks(&self) -> impl Iterator<Item = (&str, Option<u64>)> {
        let is_current = !self.views.all.iter().any(|view| view.is_outdated);
        let is_needed = move |(correction, _): &(ResultCorrection, &str)| {
            is_current && (*correction == ResultCorrection::Comparisons || self.needs(*correction))
        };
        let marks = MARKS.into_iter().filter(is_needed);
        marks.map(|(correction, mark)| (mark, Some(number(correction, self.head()))))
    }

    /// Returns true if a correction may have changed the rows of any view.
    pub(super) fn needs(&self, correction: ResultCorrection) -> bool {
        // The first correction also changed joins and subqueries, which no expression shows.
        correction == ResultCorrection::Comparisons
            || self.views.all.iter().any(|view| self.is_corrected(view, correction))
    }

    /// Marks the table views whose rows may be wrong without these corrections.
    pub(super) fn mark_outdated(&mut self, lacking: &[ResultCorrection]) {
        for index in 0..self.views.all.len() {
            let view = &self.views.all[index];
            self.views.all[index].is_outdated = !view.is_derived()
                && lacking.iter().any(|correction| self.is_corrected(view, *correction));
        }
    }

    /// Returns the engine that the events of its snapshot lead to, if some views are outdated.
    pub(super) fn corrected(mut self, events: &[u8]) -> Result<Self, RestoreError> {
        if events.is_empty() || !self.views.all.iter().any(|view| view.is_outdated) {
            return Ok(self);
        }
        let mut folded = self.emptied()?;
        // The events may begin after an even earlier snapshot.
        if folded.read_stored(events).is_err() || folded.head() != self.head() {
            return Ok(self);
        }
        if folded.digest() == self.digest()
            && folded.quarantine().count() == self.quarantine().count()
        {
            for view in &mut self.views.all {
                view.is_outdated = false;
            }
            return Ok(self);
        }
        for receipt in self.log.receipts().iter() {
            folded.log.keep_receipt(receipt.clone());
        }
        Ok(folded)
    }
}
