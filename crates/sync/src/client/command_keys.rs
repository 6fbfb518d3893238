//! Finds the events that carry the idempotency key of a command, in any stream.
//!
//! An event carries a key in its attribute `commandKey`, or else in its id: that is the key itself,
//! or `command/KEY/` with a number.

use alloc::borrow::Cow;
use alloc::vec::Vec;

use everview_core::json::Json;
use everview_core::{Command, Digest, Event, Log, Outcome, Position};

pub(super) const KEY_ATTRIBUTE: &str = "commandKey";

/// A hash of the key of each event, in the order of the log. Reading four bytes of each event is
/// quick enough for a command, and unlike a map, such a list is easy to rewind.
#[derive(Debug, Default)]
pub(super) struct KeyIndex {
    /// The position before the first event.
    base: Position,
    hashes: Vec<u32>,
}

impl KeyIndex {
    /// Indexes up to so many further events, but none after `last`.
    pub(super) fn extend(&mut self, log: &Log, last: Position, max_events: usize) {
        if self.base != log.base() {
            *self = Self { base: log.base(), hashes: Vec::new() };
        }
        self.truncate(last);
        let hash_at = |position| log.get(position).map_or(0, |event| hash(&carried_key(&event)));
        // The end of the log may have been replaced in one step.
        while self.hashes.last().is_some_and(|known| *known != hash_at(self.end())) {
            self.hashes.pop();
        }
        for position in (self.end().get() + 1..=last.get()).take(max_events) {
            self.hashes.push(hash_at(Position::new(position)));
        }
    }

    /// Forgets the events after a position.
    pub(super) fn truncate(&mut self, last: Position) {
        self.hashes.truncate(self.count_until(last));
    }

    /// Returns the indexed events that carry a key.
    pub(super) fn events<'l>(&self, log: &'l Log, key: &str) -> Vec<Event<'l>> {
        let wanted = hash(key);
        let mut events = Vec::new();
        for (at, known) in self.hashes.iter().enumerate() {
            if *known == wanted {
                let event = log.get(Position::new(self.base.get() + at as u64 + 1));
                events.extend(event.filter(|event| carried_key(event) == key));
            }
        }
        events
    }

    /// Returns the outcome of a command, if such events have its key as their `commandKey`. An id is
    /// no proof: it may equal a key by chance, and the command would then never be sent.
    pub(super) fn outcome(&self, log: &Log, command: &Command) -> Option<Outcome> {
        let mut positions = Vec::new();
        let mut version = log.version(&command.stream);
        for event in self.events(log, command.idempotency_key.as_ref()?) {
            if command_key(&event).is_some() {
                positions.push(event.position);
                if event.subject == command.stream {
                    version = event.version;
                }
            }
        }
        (!positions.is_empty()).then_some(Outcome::Accepted { positions, version })
    }

    fn end(&self) -> Position {
        Position::new(self.base.get() + self.hashes.len() as u64)
    }

    fn count_until(&self, last: Position) -> usize {
        last.get().saturating_sub(self.base.get()).try_into().unwrap_or(usize::MAX)
    }
}

/// Returns the attribute `commandKey` of an event.
pub(super) fn command_key<'e>(event: &'e Event<'_>) -> Option<Cow<'e, str>> {
    // Most logs have no such attribute, and need not be parsed.
    let raw = Some(&*event.raw).filter(|raw| raw.contains(KEY_ATTRIBUTE))?;
    Json::parse(raw).ok()?.get(KEY_ATTRIBUTE)?.as_str().filter(|key| !key.is_empty())
}

fn carried_key<'e>(event: &'e Event<'_>) -> Cow<'e, str> {
    let numbered = event.id.strip_prefix("command/").and_then(|rest| rest.rsplit_once('/'));
    command_key(event).unwrap_or_else(|| numbered.map_or(&*event.id, |(key, _)| key).into())
}

fn hash(key: &str) -> u32 {
    (Digest::of(key.as_bytes()).to_u128() >> 96) as u32
}
