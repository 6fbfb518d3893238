//! The events of a command's stream. They are read from the log only when a decider asks for them.

use alloc::vec::Vec;
use core::cell::OnceCell;
use core::fmt;
use core::ops::Deref;

use super::{DispatchError, EventStore, StreamMark};
use crate::Event;

/// The events of a stream so far, which are used as a slice. The first use reads all of them.
#[derive(Clone, Copy)]
pub struct StreamEvents<'a>(EventSource<'a>);

#[derive(Clone, Copy)]
enum EventSource<'a> {
    Given(&'a [Event<'a>]),
    /// A stream up to a version. A reference to the type itself would make the lifetime of a [`Context`](super::Context) invariant.
    Stored(&'a dyn LazyStream, u64),
}

trait LazyStream {
    fn version(&self) -> u64;
    fn last(&self, count: usize) -> &[Event<'_>];
    fn all(&self) -> &[Event<'_>];
    fn mark(&self, version: u64) -> Option<StreamMark>;
}

impl<'a> StreamEvents<'a> {
    /// Creates a stream of these events, as for a test of rules.
    pub const fn new(events: &'a [Event<'a>]) -> Self {
        Self(EventSource::Given(events))
    }

    pub(super) fn version(self) -> u64 {
        match self.0 {
            EventSource::Given(events) => events.len() as u64,
            EventSource::Stored(_, end) => end,
        }
    }

    /// Returns the events after a version, or fewer if the log lacks some.
    pub(super) fn after(self, version: u64) -> &'a [Event<'a>] {
        match self.0 {
            EventSource::Given(events) => last_of(events, count(version, self.version())),
            EventSource::Stored(stream, end) => without_last(
                stream.last(count(version, stream.version())),
                count(end, stream.version()),
            ),
        }
    }

    /// Returns the stream as it was at an earlier version, if the log can tell that without reading it.
    pub(super) fn until(self, version: u64) -> Option<Self> {
        let EventSource::Stored(stream, _) = self.0 else { return None };
        self.mark(version).map(|_| Self(EventSource::Stored(stream, version)))
    }

    pub(super) fn mark(self, version: u64) -> Option<StreamMark> {
        match self.0 {
            EventSource::Stored(stream, end) if version <= end => stream.mark(version),
            _ => None,
        }
    }
}

impl<'a> Deref for StreamEvents<'a> {
    type Target = [Event<'a>];

    fn deref(&self) -> &[Event<'a>] {
        match self.0 {
            EventSource::Given(events) => events,
            EventSource::Stored(stream, end) => {
                without_last(stream.all(), count(end, stream.version()))
            }
        }
    }
}

impl<'s, 'a> IntoIterator for &'s StreamEvents<'a> {
    type Item = &'s Event<'a>;
    type IntoIter = core::slice::Iter<'s, Event<'a>>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

impl fmt::Debug for StreamEvents<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.iter()).finish()
    }
}

/// A stream of a log, with the events that one decision has read.
pub(super) struct StoredStream<'l> {
    log: &'l dyn EventStore,
    name: &'l str,
    version: u64,
    all: OnceCell<Vec<Event<'l>>>,
    tail: OnceCell<Vec<Event<'l>>>,
}

impl<'l> StoredStream<'l> {
    pub(super) fn new(log: &'l dyn EventStore, name: &'l str) -> Self {
        Self { log, name, version: log.version(name), all: OnceCell::new(), tail: OnceCell::new() }
    }

    pub(super) fn events(&self) -> StreamEvents<'_> {
        StreamEvents(EventSource::Stored(self, self.version))
    }

    /// Checks that the log has all events of the stream, if they were read.
    pub(super) fn check_read(&self) -> Result<(), DispatchError> {
        self.all.get().map_or(Ok(()), |all| check_whole(self.name, all.len(), self.version))
    }
}

impl LazyStream for StoredStream<'_> {
    fn version(&self) -> u64 {
        self.version
    }

    fn last(&self, count: usize) -> &[Event<'_>] {
        if count == 0 {
            return &[];
        }
        let before = self.version - count as u64;
        if 0 < before && self.all.get().is_none() {
            let read = || self.log.stream_after(self.name, before).unwrap_or_default();
            let tail = self.tail.get_or_init(read);
            if count <= tail.len() {
                return last_of(tail, count);
            }
        }
        last_of(self.all(), count)
    }

    fn all(&self) -> &[Event<'_>] {
        self.all.get_or_init(|| self.log.stream(self.name))
    }

    fn mark(&self, version: u64) -> Option<StreamMark> {
        self.log.stream_mark(self.name, version)
    }
}

/// Returns the number of events after one version, up to another.
fn count(after: u64, last: u64) -> usize {
    usize::try_from(last.saturating_sub(after)).unwrap_or(usize::MAX)
}

fn without_last<'a>(events: &'a [Event<'a>], count: usize) -> &'a [Event<'a>] {
    &events[..events.len().saturating_sub(count)]
}

fn last_of<'a>(events: &'a [Event<'a>], count: usize) -> &'a [Event<'a>] {
    &events[events.len().saturating_sub(count)..]
}

/// Checks that a log has given as many events of a stream as expected.
pub(super) fn check_whole(name: &str, found: usize, expected: u64) -> Result<(), DispatchError> {
    let found = found as u64;
    if found == expected {
        return Ok(());
    }
    Err(DispatchError::IncompleteStream { stream: name.into(), expected, found })
}
