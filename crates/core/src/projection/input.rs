//! The event that a projector in Rust is given.

use core::cell::Cell;

use super::BatchEvent;
use crate::Log;
use crate::log::{EventBlock, EventText};
use crate::upcast::Upcasters;

/// An event where it lies in the log. Its JSON text is assembled only for those who ask.
#[cfg_attr(not(feature = "serde"), expect(dead_code, reason = "only typed views read it"))]
pub(crate) struct ProjectorInput<'a> {
    pub(crate) log: &'a Log,
    pub(crate) block: &'a EventBlock,
    pub(crate) event: &'a BatchEvent,
    /// Present if there are any upcasters.
    pub(crate) upcasters: Option<&'a Upcasters>,
    /// A buffer for the text, which the events of a batch share.
    pub(crate) buffer: &'a Cell<EventText>,
}

#[cfg(any(test, feature = "serde"))]
impl ProjectorInput<'_> {
    /// Calls a function with the event as upcasters leave it. Returns none if the log lacks the event.
    pub(crate) fn with_event<T>(&self, read: impl FnOnce(&crate::Event<'_>) -> T) -> Option<T> {
        let mut buffer = self.buffer.take();
        let recorded = self.log.read(self.event.position, &mut buffer)?;
        let converted = self.upcasters.and_then(|upcasters| upcasters.upcast(&recorded).ok()?);
        let upcast = converted.as_ref().map(|converted| converted.event(&recorded));
        let result = read(upcast.as_ref().unwrap_or(&recorded));
        self.buffer.set(buffer);
        Some(result)
    }
}
