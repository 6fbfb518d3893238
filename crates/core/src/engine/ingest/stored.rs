//! Storing events in Everview's own format, and reading them back.

use alloc::borrow::Cow;
use alloc::boxed::Box;
use alloc::vec::Vec;

use crate::engine::Engine;
use crate::{Epoch, Position, StoredBlock, StoredError};

impl Engine {
    /// Returns the events after a position in Everview's own format. It is a fraction of the size
    /// of their JSON, has a checksum, and is read back many times as fast by
    /// [`Engine::read_stored`]. To store new events every now and then, go on where the last chunk
    /// ended. Chunks that begin after a multiple of 4,096 events fit together best.
    ///
    /// ```
    /// use everview::engine::{Engine, Epoch};
    /// use everview::{NewEvent, Position};
    ///
    /// let mut engine = Engine::default();
    /// # let event = NewEvent {
    /// #     id: "1".into(),
    /// #     source: "/shop".into(),
    /// #     event_type: "OrderPlaced".into(),
    /// #     subject: "order-1".into(),
    /// #     time: None,
    /// #     data: "{}".into(),
    /// #     attributes: Vec::new(),
    /// # };
    /// engine.append(Epoch::new(1), &event)?;
    /// let stored = engine.store(Position::START);
    ///
    /// let mut other = Engine::default();
    /// other.read_stored(&stored)?;
    /// assert_eq!(other.head(), Position::new(1));
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn store(&self, after: Position) -> Vec<u8> {
        self.log.store(after)
    }

    /// Reads stored events. Those that the log does not have are appended, each with its own epoch.
    /// A playhead at the head moves along.
    ///
    /// An engine without events takes them as they are. The next events fill the index that recognises
    /// repeated ones, in steps of a few milliseconds. Versions 1 and 2 of the format are converted, which is slower.
    ///
    /// # Errors
    ///
    /// Returns an error if the bytes are no intact stored events, if they are more than
    /// [`crate::Limits::input_bytes`], or if the log refuses one of the events. Nothing has changed
    /// then.
    pub fn read_stored(&mut self, bytes: &[u8]) -> Result<(), StoredError> {
        self.take_stored(Cow::Borrowed(bytes))
    }

    /// Reads stored events like [`Engine::read_stored`]. Bytes that it owns are freed before the events
    /// are folded, so the views can use their memory.
    ///
    /// # Errors
    ///
    /// Returns the errors of [`Engine::read_stored`].
    #[doc(hidden)]
    pub fn take_stored(&mut self, bytes: Cow<'_, [u8]>) -> Result<(), StoredError> {
        let follows = self.follows();
        let taken = self.log.read_stored(&bytes, self.limits.input_bytes)?;
        drop(bytes);
        self.intake.duplicates += taken.duplicates;
        self.intake.accepted += taken.accepted - taken.gaps.len() as u64;
        for gap in taken.gaps {
            self.intake.accept(Some(gap), self.limits.kept);
        }
        self.follow(follows);
        Ok(())
    }

    /// Appends events that another log accepted in an epoch, like [`Engine::receive_in`]. The playhead stays.
    ///
    /// # Errors
    ///
    /// Returns the block if the log cannot take it as it is. Its events have to be read as JSON then.
    #[doc(hidden)]
    pub fn receive_block(
        &mut self,
        epoch: Epoch,
        block: Box<StoredBlock>,
    ) -> Result<(), Box<StoredBlock>> {
        let count = block.positions().len() as u64;
        self.log.append_block(epoch, block)?;
        self.intake.accepted += count;
        Ok(())
    }
}
