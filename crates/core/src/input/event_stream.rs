//! Joins the lines of a server-sent event: its data may take several, and its name has its own.
//!
//! An event is read as soon as the brackets of its data are closed, so it does not wait for the
//! empty line after it. Otherwise that empty line ends it.

use alloc::string::String;

use super::framing::BracketDepth;
use super::{InputPlace, InputSink, Reader, RefuseReason};
use crate::encoding::json::{Json, quote};
use crate::log::EnvelopeRole;

/// The server-sent event whose lines are being read.
#[derive(Debug, Clone, Default)]
pub(super) struct PendingMessage {
    name: Option<String>,
    data: String,
    start: InputPlace,
    depth: BracketDepth,
    last_line: u64,
}

impl Reader {
    /// Reads a line of a server-sent event.
    pub(super) fn event_line(&mut self, place: InputPlace, line: &str, sink: &mut impl InputSink) {
        // The framer passes on no empty lines, so they show as a gap in the numbers.
        if self.pending.last_line + 1 < place.line {
            self.end_event(sink);
        }
        let event = &mut self.pending;
        event.last_line = place.line;
        if let Some(name) = line.strip_prefix("event:") {
            event.name = Some(name.trim_ascii().into());
        }
        let Some(mut data) = line.strip_prefix("data:") else { return };
        // A proxy may have wrapped the line again.
        while let Some(inner) = data.trim_ascii_start().strip_prefix("data:") {
            data = inner;
        }
        if event.data.is_empty() {
            event.start = place;
        }
        event.data.extend([data.trim_ascii(), "\n"]);
        if event.depth.is_closed_by(data) || self.limits.record_bytes < event.data.len() {
            self.end_event(sink);
        }
    }

    /// Reads the data so far as a record.
    pub(super) fn end_event(&mut self, sink: &mut impl InputSink) {
        let PendingMessage { name, data, start, .. } = core::mem::take(&mut self.pending);
        let data = data.trim_ascii();
        let limit = self.limits.record_bytes;
        if limit < data.len() {
            return self.refuse(start, RefuseReason::TooLong { limit }, data.as_bytes(), sink);
        }
        // Only a mapping that asks for the name changes the record.
        let is_mapped = matches!(&self.mapping.paths()[EnvelopeRole::Type as usize], Some(path) if *path == ["event"]);
        let named = is_mapped.then(|| with_name(data, name.as_deref().unwrap_or("message")));
        self.json(start, named.flatten().as_deref().unwrap_or(data), sink);
    }
}

/// Returns an object with the member `event`, unless it has one.
fn with_name(data: &str, name: &str) -> Option<String> {
    let object = Json::parse(data).ok().filter(|object| object.get("event").is_none())?;
    let mut named = String::from("{\"event\":");
    quote(name, &mut named);
    named.extend(object.members().next().map(|_| ','));
    Some(named + data.strip_prefix('{')?)
}
