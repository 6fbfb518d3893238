//! The log as the command bus sees it.

use alloc::vec::Vec;

use super::Receipt;
use crate::{AppendError, Engine, Epoch, Event, Log, NewEvent, Position};

/// A log from which commands are decided, and to which their events are appended.
///
/// An implementation for a log of your own should keep receipts too. Without them, a command is
/// recognised by its events alone after a restart, and a command without events is decided anew.
pub trait EventStore {
    /// Returns the number of events of a stream.
    fn version(&self, stream: &str) -> u64;

    /// Returns the events of a stream, in order.
    fn stream(&self, stream: &str) -> Vec<Event<'_>>;

    /// Appends all events or none. They belong to one stream, which must have `expected_version`
    /// events.
    ///
    /// # Errors
    ///
    /// Returns an error if none was appended.
    fn append_all(
        &mut self,
        epoch: Epoch,
        expected_version: u64,
        events: &[NewEvent],
    ) -> Result<Vec<Position>, StoreError>;

    /// Checks that the stream of these events has `expected` events.
    ///
    /// # Errors
    ///
    /// Returns [`StoreError::Version`] if it has another number.
    fn check_version(&self, expected: u64, events: &[NewEvent]) -> Result<(), StoreError> {
        let found = events.first().map_or(expected, |event| self.version(&event.subject));
        if expected == found { Ok(()) } else { Err(StoreError::Version { expected, found }) }
    }

    /// Returns true if the log has an event with this source and id, in any stream.
    fn has_event(&mut self, source: &str, id: &str) -> bool {
        let _ = (source, id);
        false
    }

    /// Returns the receipt of the command with this idempotency key, unless it refers to an event
    /// that is no longer in the log.
    fn receipt(&self, key: &str) -> Option<Receipt> {
        let _ = key;
        None
    }

    /// Keeps the receipt of a command whose events, if there are any, were appended just before.
    /// Both must be stored in one step, before anyone is told the outcome. Returns the receipt if
    /// the log does not keep it; the bus then keeps it in memory.
    fn keep_receipt(&mut self, receipt: Receipt) -> Option<Receipt> {
        Some(receipt)
    }
}

/// Events that were not appended. The log is unchanged.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum StoreError {
    /// The stream has another version, because other events were appended first.
    #[error("expected the stream at version {expected}, found it at {found}")]
    Version {
        /// The version for which the command was decided.
        expected: u64,
        /// The version of the stream.
        found: u64,
    },
    /// The log refuses one of the events.
    #[error(transparent)]
    Append(#[from] AppendError),
}

impl EventStore for Log {
    fn version(&self, stream: &str) -> u64 {
        Self::version(self, stream)
    }

    fn stream(&self, stream: &str) -> Vec<Event<'_>> {
        Self::stream(self, stream).collect()
    }

    fn append_all(
        &mut self,
        epoch: Epoch,
        expected_version: u64,
        events: &[NewEvent],
    ) -> Result<Vec<Position>, StoreError> {
        self.check_version(expected_version, events)?;
        let head = self.head();
        let appended: Result<_, _> = events.iter().map(|event| self.append(epoch, event)).collect();
        appended.map_err(|error| {
            self.truncate(head);
            StoreError::Append(error)
        })
    }

    fn has_event(&mut self, source: &str, id: &str) -> bool {
        self.recognised(source, id).is_some()
    }

    fn receipt(&self, key: &str) -> Option<Receipt> {
        self.receipts().get(key).cloned()
    }

    fn keep_receipt(&mut self, receipt: Receipt) -> Option<Receipt> {
        Self::keep_receipt(self, receipt);
        None
    }
}

impl EventStore for Engine {
    fn version(&self, stream: &str) -> u64 {
        self.log().version(stream)
    }

    fn stream(&self, stream: &str) -> Vec<Event<'_>> {
        self.log().stream(stream).collect()
    }

    fn append_all(
        &mut self,
        epoch: Epoch,
        expected_version: u64,
        events: &[NewEvent],
    ) -> Result<Vec<Position>, StoreError> {
        UserStore { engine: self, user: None }.append_all(epoch, expected_version, events)
    }

    fn has_event(&mut self, source: &str, id: &str) -> bool {
        self.log_mut().has_event(source, id)
    }

    fn receipt(&self, key: &str) -> Option<Receipt> {
        EventStore::receipt(self.log(), key)
    }

    fn keep_receipt(&mut self, receipt: Receipt) -> Option<Receipt> {
        EventStore::keep_receipt(self.log_mut(), receipt)
    }
}

/// An engine whose new events get the name of a user.
pub(super) struct UserStore<'a> {
    pub(super) engine: &'a mut Engine,
    pub(super) user: Option<&'a str>,
}

impl EventStore for UserStore<'_> {
    fn version(&self, stream: &str) -> u64 {
        self.engine.version(stream)
    }

    fn stream(&self, stream: &str) -> Vec<Event<'_>> {
        self.engine.stream(stream)
    }

    fn append_all(
        &mut self,
        epoch: Epoch,
        expected_version: u64,
        events: &[NewEvent],
    ) -> Result<Vec<Position>, StoreError> {
        self.check_version(expected_version, events)?;
        let head = self.engine.head();
        let appended: Result<_, _> =
            events.iter().map(|event| self.engine.append_by(epoch, event, self.user)).collect();
        appended.map_err(|error| {
            self.engine.rewind(head);
            StoreError::Append(error)
        })
    }

    fn has_event(&mut self, source: &str, id: &str) -> bool {
        self.engine.has_event(source, id)
    }

    fn receipt(&self, key: &str) -> Option<Receipt> {
        self.engine.receipt(key)
    }

    fn keep_receipt(&mut self, receipt: Receipt) -> Option<Receipt> {
        self.engine.keep_receipt(receipt)
    }
}
