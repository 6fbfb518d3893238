//! Event types as the views see them.

use alloc::vec::Vec;

use crate::log::NameTable;

/// The event types that have occurred, or that upcasters convert to. Each has a number.
#[derive(Debug, Clone, Default)]
pub(crate) struct EventTypes {
    names: NameTable,
    all: Vec<EventKind>,
}

/// How the views treat one event type.
#[derive(Debug, Clone, Default)]
pub(crate) struct EventKind {
    /// For each view, the number of its clauses for such events, if it reads them.
    pub(crate) clauses: Vec<Option<usize>>,
    /// True if any view reads them.
    pub(super) is_read: bool,
    /// True if an upcaster may start from this type.
    pub(super) may_be_upcast: bool,
}

impl EventTypes {
    /// Returns the number of an event type. `classify` is called for a new one.
    pub(crate) fn named(&mut self, name: &str, classify: impl FnOnce() -> EventKind) -> u32 {
        let number = self.names.add(name, 0);
        if self.all.len() <= number as usize {
            self.all.push(classify());
        }
        number
    }

    /// Returns the number of a view's clauses for events of a kind, if it reads them.
    #[inline]
    pub(crate) fn clauses(&self, kind: u32, view: usize) -> Option<usize> {
        self.all.get(kind as usize)?.clauses[view]
    }

    /// Returns the kind of a type that has a number.
    pub(super) fn find(&self, name: &str) -> Option<&EventKind> {
        self.names.code(name).map(|kind| self.get(kind))
    }

    pub(crate) fn get(&self, kind: u32) -> &EventKind {
        &self.all[kind as usize]
    }
}
