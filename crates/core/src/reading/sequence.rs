//! The sequence of a subscription's rows, where their values do not tell it.

use alloc::vec::Vec;

use super::plan::ReadOrder;
use super::run::{Compiled, ReadSource};
use crate::cell::Dictionary;
use crate::query::Query;
use crate::table::Slot;

/// What a subscriber knows of the order of its rows. They can move without changing if the view
/// sorts by a column that it does not show, or gets another order from new definitions.
#[derive(Debug, Clone)]
pub(super) struct KnownSequence {
    order: ReadOrder,
    /// The [`Query::moves`] of the view at its last settling.
    moves: u64,
    /// The rows as the subscriber has them, if that is known and the order is [`ReadOrder::View`].
    slots: Option<Vec<Slot>>,
    may_differ: bool,
}

impl KnownSequence {
    pub(super) fn new(query: &Compiled) -> Self {
        Self { order: query.order.clone(), moves: 0, slots: None, may_differ: false }
    }

    /// Returns true if rows may have moved since the last poll.
    pub(super) const fn may_differ(&self) -> bool {
        self.may_differ
    }

    /// Takes in a settling of the view.
    pub(super) fn follow(&mut self, view: Option<&Query>) {
        let moves = view.map_or(0, Query::moves);
        self.may_differ |= self.order == ReadOrder::View && moves != self.moves;
        self.moves = moves;
    }

    /// Takes in the query as it is compiled for new definitions.
    pub(super) fn attach(&mut self, query: &Compiled) {
        let is_kept = self.order == query.order && self.order != ReadOrder::View;
        *self = Self { may_differ: self.may_differ || !is_kept, ..Self::new(query) };
    }

    /// Notes a poll that tells no order.
    pub(super) fn skip(&mut self) {
        self.slots = None;
        self.may_differ = false;
    }

    /// Notes a poll after which the subscriber reads the rows again, if they have changed or moved.
    /// Returns true if it has to.
    pub(super) fn poll(
        &mut self,
        has_changed: bool,
        query: &Compiled,
        source: &mut ReadSource<'_>,
        dictionary: &mut Dictionary,
    ) -> bool {
        let may_differ = core::mem::take(&mut self.may_differ) || has_changed;
        if !may_differ || self.order != ReadOrder::View {
            return may_differ;
        }
        let before = self.slots.replace(query.run(source, None, dictionary).slots);
        has_changed || before != self.slots
    }
}
