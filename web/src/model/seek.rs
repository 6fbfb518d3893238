//! Sends one seek at a time, and then the last position that was asked for.

#[cfg(test)]
mod tests;

/// Keeps a dragged playhead from sending seeks faster than they are answered.
#[derive(Debug, Default)]
pub(crate) struct SeekQueue {
    is_busy: bool,
    wanted: Option<u64>,
}

impl SeekQueue {
    /// Asks for a position. Returns the seek to send now.
    pub(crate) fn want(&mut self, position: u64) -> Option<u64> {
        self.wanted = Some(position);
        self.next()
    }

    /// Records that the last seek is done. Returns the seek to send now.
    pub(crate) fn done(&mut self) -> Option<u64> {
        self.is_busy = false;
        self.next()
    }

    /// Removes the position that waits for its turn, and returns it.
    pub(crate) fn forget(&mut self) -> Option<u64> {
        self.wanted.take()
    }

    /// Returns true if a seek is under way.
    pub(crate) fn is_busy(&self) -> bool {
        self.is_busy
    }

    fn next(&mut self) -> Option<u64> {
        if self.is_busy {
            return None;
        }
        let wanted = self.wanted.take();
        self.is_busy = wanted.is_some();
        wanted
    }
}
