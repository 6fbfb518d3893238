//! Appends events that are not read from bytes.

use alloc::vec::Vec;

use crate::engine::Engine;
use crate::{AppendError, Epoch, NewEvent, Position};

impl Engine {
    /// Appends an event. If the playhead is at the head, the views take in the event and the
    /// playhead follows. Otherwise the playhead and the views stay where they are.
    ///
    /// # Errors
    ///
    /// Returns an error if the log does not accept the event. Nothing is changed then.
    pub fn append(&mut self, epoch: Epoch, event: &NewEvent) -> Result<Position, AppendError> {
        self.append_by(epoch, event, None)
    }

    /// Appends events, all or none, and returns their positions. An event that the log has is not
    /// appended again.
    ///
    /// # Errors
    ///
    /// Returns an error if the log does not accept an event. Nothing is changed then.
    pub fn append_missing(
        &mut self,
        epoch: Epoch,
        events: &[NewEvent],
    ) -> Result<Vec<Position>, AppendError> {
        let head = self.head();
        let append = |event: &NewEvent| {
            let known = self.log.recognised(&event.source, &event.id);
            known.map_or_else(|| self.append(epoch, event), Ok)
        };
        let positions: Result<_, _> = events.iter().map(append).collect();
        positions.inspect_err(|_| self.rewind(head))
    }

    /// Appends an event with the name of the user who caused it.
    #[doc(hidden)]
    pub fn append_by(
        &mut self,
        epoch: Epoch,
        event: &NewEvent,
        user: Option<&str>,
    ) -> Result<Position, AppendError> {
        let follows = self.follows();
        let position = self.log.append_by(epoch, event, user)?;
        if follows {
            self.seek(position);
        }
        Ok(position)
    }
}
