//! The circumstances of a command: its stream, its time and its metadata.

use alloc::string::String;
use alloc::vec::Vec;

use super::Command;
use crate::{Event, Timestamp};

/// The circumstances in which a command is decided.
#[derive(Debug, Clone, Copy)]
pub struct Context<'a> {
    /// The name of the stream.
    pub stream: &'a str,
    /// The time of the command, which its events get too.
    pub time: Timestamp,
    /// The events of the stream so far.
    pub events: &'a [Event<'a>],
    pub(super) metadata: &'a [(String, String)],
}

impl<'a> Context<'a> {
    /// Creates a context without events and metadata, as for a test of rules.
    pub const fn new(stream: &'a str, time: Timestamp) -> Self {
        Self { stream, time, events: &[], metadata: &[] }
    }

    /// Returns the context with this metadata, as names and values.
    pub const fn with_metadata(self, metadata: &'a [(String, String)]) -> Self {
        Self { metadata, ..self }
    }

    /// Returns a value of the command's metadata. A node sets `identity` to the name of the
    /// sender's key or token.
    pub fn metadata(&self, name: &str) -> Option<&'a str> {
        self.metadata.iter().rfind(|(known, _)| known == name).map(|(_, value)| value.as_str())
    }

    /// Returns the context for a caller that knows only the events: that of the last one.
    pub(crate) fn after(events: &'a [Event<'a>]) -> Self {
        let stream = events.last().map_or("", |event| event.subject);
        let time = events.last().and_then(|event| event.time);
        Self { events, ..Self::new(stream, time.unwrap_or(Timestamp::from_millis(0))) }
    }
}

/// A command with metadata, such as who sent it. Its decider sees the metadata. A node stores only
/// `identity`, with the events.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Envelope {
    /// The command.
    pub command: Command,
    pub(super) metadata: Vec<(String, String)>,
}

impl Envelope {
    /// Returns the command with one more value of metadata.
    pub fn metadata(mut self, name: impl Into<String>, value: impl Into<String>) -> Self {
        self.metadata.push((name.into(), value.into()));
        self
    }

    /// Returns the metadata `identity`: the name of the sender's key or token.
    pub fn identity(&self) -> Option<&str> {
        self.metadata.iter().rfind(|(name, _)| name == "identity").map(|(_, value)| value.as_str())
    }
}

impl From<Command> for Envelope {
    fn from(command: Command) -> Self {
        Self { command, metadata: Vec::new() }
    }
}
