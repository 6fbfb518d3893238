//! Reads rows for one decision, and remembers whether a read has failed.

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;
use core::cell::{Cell, OnceCell};

use super::{EventStore, FoundRow, RowRange};
use crate::Value;

/// Tracks whether one decision has read rows, and whether a read has failed.
#[derive(Default)]
pub(super) struct RowReads {
    pub(super) has_read: Cell<bool>,
    /// The first reason why a row could not be read.
    pub(super) failure: OnceCell<String>,
    /// The likely cause of that failure, as the decider knows it.
    pub(super) hint: OnceCell<String>,
}

fn with_rows(log: &dyn EventStore) -> &dyn EventStore {
    log.views().map_or(log, |engine| engine)
}

impl RowReads {
    pub(crate) fn row(&self, log: &dyn EventStore, view: &str, key: &[Value]) -> Option<FoundRow> {
        self.has_read.set(true);
        with_rows(log).row(view, key).map_err(|problem| self.failure.set(problem)).ok()?
    }

    pub(crate) fn rows(&self, log: &dyn EventStore, range: &RowRange) -> Vec<FoundRow> {
        self.has_read.set(true);
        with_rows(log)
            .rows(range)
            .map_err(|error| self.failure.set(error.to_string()))
            .unwrap_or_default()
    }

    /// Returns the reason why a read has failed. A decision that follows must not count.
    pub(super) fn failure(&self) -> Option<String> {
        let with_hint = |failure: &String| match self.hint.get() {
            Some(hint) => [failure.as_str(), hint].join("; "),
            None => failure.clone(),
        };
        self.failure.get().map(with_hint)
    }
}
