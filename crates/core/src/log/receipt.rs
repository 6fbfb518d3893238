//! Receipts: which command used an idempotency key, and what its outcome was.

use alloc::collections::VecDeque;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use foldhash::fast::FixedState;
use hashbrown::HashMap;

use crate::{Epoch, Event, Position};

/// The number of receipts that are kept. The oldest ones are dropped.
pub(crate) const MAX_RECEIPTS: usize = 1 << 16;

/// The outcome of a command.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Outcome {
    /// The command was accepted.
    Accepted {
        /// The positions of its events; empty if there was nothing to do.
        positions: Vec<Position>,
        /// The version of the stream after them.
        version: u64,
    },
    /// The rules do not allow the command, for this [reason](crate::command::RejectionReason). Nothing was appended.
    Rejected(String),
}

/// The record of a command with an idempotency key: which command it was, and its outcome.
///
/// A [`Log`](crate::Log), an [`Engine`](crate::Engine) and its [snapshot](crate::Engine::snapshot)
/// keep the latest 65,536 beside their events. Stored events have none: once they are read back, a
/// key's events tell which command it belongs to, and a command without events is decided anew. If
/// you keep events elsewhere, keep the receipts there too, in the same step:
/// [`EventStore::keep_receipt`](crate::command::EventStore::keep_receipt).
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Receipt {
    /// The key.
    pub key: Arc<str>,
    /// A fingerprint of the command's type, stream and data.
    pub command: u64,
    /// The outcome.
    pub outcome: Outcome,
    /// The last event of the stream after the command, and that event's epoch. The receipt is
    /// invalid in a log without that event.
    pub last: Option<(Position, Epoch)>,
}

impl Receipt {
    /// Creates a receipt from its parts, as they were kept elsewhere.
    pub fn new(
        key: impl Into<Arc<str>>,
        command: u64,
        outcome: Outcome,
        last: Option<(Position, Epoch)>,
    ) -> Self {
        Self { key: key.into(), command, outcome, last }
    }

    /// Returns true if the stream has the event that the receipt refers to.
    pub(crate) fn is_true_of(&self, stream: &[Event<'_>]) -> bool {
        self.last.is_none_or(|last| stream.iter().any(|event| last == identity(event)))
    }
}

/// Identifies an event: no two histories have different events of one epoch at one position.
pub(crate) const fn identity(event: &Event<'_>) -> (Position, Epoch) {
    (event.position, event.epoch)
}

#[derive(Debug, Clone, Default)]
pub(crate) struct ReceiptCache {
    by_key: HashMap<Arc<str>, Receipt, FixedState>,
    /// The keys from the oldest to the latest.
    order: VecDeque<Arc<str>>,
    /// No receipt refers to an event after this one.
    last: Position,
}

impl ReceiptCache {
    pub(crate) fn get(&self, key: &str) -> Option<&Receipt> {
        self.by_key.get(key)
    }

    /// Returns the receipts, the oldest first.
    pub(crate) fn iter(&self) -> impl Iterator<Item = &Receipt> {
        self.order.iter().filter_map(|key| self.by_key.get(key))
    }

    /// Adds a receipt. It replaces an earlier one with the same key.
    pub(crate) fn insert(&mut self, receipt: Receipt) {
        let key = Arc::clone(&receipt.key);
        self.last = self.last.max(receipt.last.map_or(Position::START, |(last, _)| last));
        if self.by_key.insert(Arc::clone(&key), receipt).is_none() {
            self.order.push_back(key);
        }
        if self.order.len() > MAX_RECEIPTS
            && let Some(oldest) = self.order.pop_front()
        {
            self.by_key.remove(&oldest);
        }
    }

    /// Returns true if a receipt may refer to an event after a position.
    pub(crate) fn reach_beyond(&self, position: Position) -> bool {
        position < self.last
    }

    /// Returns the receipts for a log in which events have moved. `moved` gives an event's new
    /// position, or none if the event is gone; its receipts are then dropped.
    pub(crate) fn moved(&self, moved: impl Fn(Position) -> Option<Position>) -> Self {
        let mut receipts = Self::default();
        for receipt in self.iter() {
            let mut receipt = receipt.clone();
            let is_there = match &mut receipt.last {
                Some((last, _)) => moved(*last).map(|position| *last = position).is_some(),
                None => true,
            };
            let are_there = match &mut receipt.outcome {
                Outcome::Accepted { positions, .. } => positions
                    .iter_mut()
                    .all(|position| moved(*position).map(|to| *position = to).is_some()),
                Outcome::Rejected(_) => true,
            };
            if is_there && are_there {
                receipts.insert(receipt);
            }
        }
        receipts
    }
}
