//! The events from before a snapshot. Views do not need them, but commands are decided from them.

use alloc::rc::Rc;
use alloc::string::ToString as _;
use alloc::vec::Vec;

use super::stored::StoredError;
use super::{DedupWindow, Log};
use crate::{Epoch, Position};

impl Log {
    /// Returns the stream of an event before [`Log::base`], if the snapshot had that event.
    pub(crate) fn earlier_stream_at(&self, position: Position) -> Option<&str> {
        self.earlier.as_ref()?.stream_at(position)
    }

    /// Returns all events that are kept, as stored events. Returns no bytes if a part of them
    /// cannot be read back.
    pub(crate) fn store_kept(&self) -> Vec<u8> {
        let own = self.store(self.base);
        let Some(earlier) = &self.earlier else { return own };
        let mut all = Self::clone(earlier);
        let added = all.read_stored(&own, u64::MAX);
        added.map_or_else(|_| Vec::new(), |_| all.store(all.base))
    }

    /// Takes the stored events that come before [`Log::base`].
    ///
    /// # Errors
    ///
    /// Returns an error if they are damaged, or if they belong to other streams than the log has.
    pub(crate) fn set_earlier(&mut self, bytes: &[u8], limit: u64) -> Result<(), StoredError> {
        let other = StoredError::Damaged { offset: 0, detail: "events of another log" };
        let stored = Self::from_stored(bytes, limit, 1)?;
        let missing = |(stream, version): (&str, u64)| {
            let missing = version.checked_sub(stored.version(stream))?;
            Some((stream.to_string(), missing))
        };
        let streams: Option<Vec<_>> = self.streams().map(missing).collect();
        let streams = streams.ok_or_else(|| other.clone())?;
        let base = streams.iter().map(|(_, missing)| missing).sum::<u64>();
        if base.checked_add(stored.len as u64) != Some(self.base.get()) {
            return Err(other);
        }
        // Nothing is appended to this log later, so no repeated events have to be recognised.
        let none = DedupWindow::new(1);
        let mut earlier = Self::resumed(Position::new(base), Epoch::default(), none, streams, []);
        earlier.take_stored(stored)?;
        self.earlier = Some(Rc::new(earlier));
        Ok(())
    }
}
