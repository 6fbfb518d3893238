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
    /// Returns an error if the log does not accept an event, or has a different one with its source
    /// and id. Nothing is changed then.
    #[doc(hidden)]
    pub fn append_missing(
        &mut self,
        epoch: Epoch,
        events: &[NewEvent],
    ) -> Result<Vec<Position>, AppendError> {
        let head = self.head();
        let append = |event: &NewEvent| {
            let Some(position) = self.log.recognised(&event.source, &event.id) else {
                return self.append(epoch, event);
            };
            if self.has_other_at(position, event) {
                let NewEvent { source: source_name, id, .. } = event.clone();
                return Err(AppendError::OtherEvent { source_name, id, position });
            }
            Ok(position)
        };
        let positions: Result<_, _> = events.iter().map(append).collect();
        positions.inspect_err(|_| self.rewind(head))
    }

    fn has_other_at(&self, position: Position, event: &NewEvent) -> bool {
        self.log.get(position).is_some_and(|known| {
            (known.event_type, known.subject, known.time)
                != (&*event.event_type, &*event.subject, event.time)
                || without_spaces(&known.data).ne(without_spaces(&event.data))
                || event.caused_by().is_some_and(|user| known.caused_by() != Some(user))
        })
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

/// Returns the bytes of a JSON text without the spaces between its tokens, which the log need not keep.
fn without_spaces(json: &str) -> impl Iterator<Item = u8> {
    let mut is_in_string = false;
    let mut is_escaped = false;
    json.bytes().filter(move |byte| {
        is_in_string ^= *byte == b'"' && !is_escaped;
        is_escaped = *byte == b'\\' && !is_escaped;
        is_in_string || !byte.is_ascii_whitespace()
    })
}
