//! A group of requests that are written together.

use std::collections::{BTreeSet, HashMap};
use std::hash::BuildHasher as _;
use std::ops::Range;

use everview_core::{NewEvent, Position};
use everview_sync::wire::{EventStamp, transaction};
use hashbrown::HashTable;

use super::trial::UntriedWrite;
use super::{MAX_GROUP_BYTES, MAX_GROUP_EVENTS, ReplySender, WriteError, WriterJob, check_length};
use crate::log::{Draft, EventLog, IdempotencyRecord, LogError};
use crate::platform::traces::Spans;

/// The events and receipts to write, and the requests that wait for them.
pub(super) struct CommitBatch {
    /// The last event of the log.
    pub(super) after: Position,
    pub(super) drafts: Vec<Draft>,
    receipts: Vec<IdempotencyRecord>,
    /// The bytes of the events' JSON, maybe also of some that were taken back.
    bytes: usize,
    /// The index of each draft with the hash of its source and id.
    names: HashTable<(u64, usize)>,
    /// The number of events in each stream that was looked up, with those of the group.
    versions: HashMap<String, u64>,
    /// The types of the events, maybe also of some that were taken back.
    types: BTreeSet<String>,
    replies: PendingReplies,
    /// Its last requests, until their trial: either all of its commands, or appends of limited senders.
    pub(super) untried: Vec<UntriedWrite>,
    /// A trace span for each request.
    pub(super) spans: Spans,
}

/// How many events and receipts a group had before a request.
#[derive(Debug, Clone, Copy)]
pub(super) struct Savepoint {
    drafts: usize,
    receipts: usize,
}

/// The parts of a group that are needed after writing it.
pub(super) struct BatchParts {
    pub(super) events: Vec<Draft>,
    pub(super) replies: PendingReplies,
    pub(super) spans: Spans,
}

/// The replies to send when the group is written or refused.
#[derive(Default)]
pub(super) struct PendingReplies(Vec<ReplyFn>);

/// Sends one reply.
type ReplyFn = Box<dyn FnOnce(Result<(), WriteError>)>;

impl PendingReplies {
    /// Sends all replies. An error of the log replaces the result of each request.
    pub(super) fn send(self, written: &Result<(), WriteError>) {
        for reply in self.0 {
            reply(written.clone());
        }
    }
}

impl CommitBatch {
    /// Creates an empty group that follows the event at `after`.
    pub(super) fn new(after: Position) -> Self {
        Self {
            after,
            drafts: Vec::new(),
            receipts: Vec::new(),
            bytes: 0,
            names: HashTable::new(),
            versions: HashMap::new(),
            types: BTreeSet::new(),
            replies: PendingReplies::default(),
            untried: Vec::new(),
            spans: Spans::default(),
        }
    }

    /// Returns the number of events.
    pub(super) fn len(&self) -> usize {
        self.drafts.len()
    }

    /// Returns true if it takes no further request.
    pub(super) fn is_full(&self) -> bool {
        MAX_GROUP_EVENTS <= self.len() || MAX_GROUP_BYTES <= self.bytes
    }

    /// Returns a savepoint, to take back what a request adds from here on.
    pub(super) const fn savepoint(&self) -> Savepoint {
        Savepoint { drafts: self.drafts.len(), receipts: self.receipts.len() }
    }

    /// Returns the events from a savepoint up to another one, or to the end.
    pub(super) fn between(&self, start: Savepoint, end: Option<Savepoint>) -> &[Draft] {
        &self.drafts[self.range(start, end)]
    }

    /// Returns the indexes of those events.
    pub(super) fn range(&self, start: Savepoint, end: Option<Savepoint>) -> Range<usize> {
        start.drafts..end.map_or(self.len(), |end| end.drafts)
    }

    /// Returns true if a job can be added before the trial of the last requests.
    pub(super) fn shares_trial_with(&self, job: &WriterJob) -> bool {
        self.untried.last().is_none_or(|last| match job {
            WriterJob::Command(..) => last.dispatch.is_some(),
            WriterJob::LimitedAppend(..) => last.dispatch.is_none(),
            other => matches!(other, WriterJob::ReadOnly(_)),
        })
    }

    /// Returns the events and the receipts to write.
    pub(super) fn content(&self) -> (&[Draft], &[IdempotencyRecord]) {
        (&self.drafts, &self.receipts)
    }

    /// Returns the position that the draft with this index will have.
    pub(super) fn position(&self, index: usize) -> Position {
        Position::new(self.after.get() + 1 + index as u64)
    }

    /// Returns the events of a stream in this group, with their positions.
    pub(super) fn stream(&self, stream: &str) -> impl Iterator<Item = (Position, &Draft)> {
        let drafts = self.drafts.iter().enumerate();
        drafts
            .filter(move |(_, draft)| draft.event.subject == stream)
            .map(|(index, draft)| (self.position(index), draft))
    }

    /// Returns the types that events of this group may have.
    pub(super) fn types(&self) -> impl Iterator<Item = &str> {
        self.types.iter().map(String::as_str)
    }

    /// Returns the number of events in a stream, with those of this group.
    pub(super) fn version(
        &mut self,
        stream: &str,
        log: &mut dyn EventLog,
    ) -> Result<u64, LogError> {
        if let Some(version) = self.versions.get(stream) {
            return Ok(*version);
        }
        let version = log.version(stream)?;
        self.versions.insert(stream.to_owned(), version);
        Ok(version)
    }

    /// Returns the event of this group that has a source and id.
    pub(super) fn find(&self, source: &str, id: &str) -> Option<(Position, &Draft)> {
        let (_, index) = *self.names.find(self.hash(source, id), |(_, index)| {
            let event = &self.drafts[*index].event;
            event.id == id && event.source == source
        })?;
        Some((self.position(index), &self.drafts[index]))
    }

    fn hash(&self, source: &str, id: &str) -> u64 {
        self.versions.hasher().hash_one((source, id))
    }

    /// Adds an event and returns its position. `version` is its number in its stream.
    pub(super) fn add(&mut self, event: NewEvent, json: String, version: u64) -> Position {
        match self.versions.get_mut(&event.subject) {
            Some(known) => *known = version,
            None => drop(self.versions.insert(event.subject.clone(), version)),
        }
        if !self.types.contains(&event.event_type) {
            self.types.insert(event.event_type.clone());
        }
        let index = self.drafts.len();
        let hash = self.hash(&event.source, &event.id);
        self.names.insert_unique(hash, (hash, index), |(hash, _)| *hash);
        self.bytes += json.len();
        self.drafts.push(Draft { event, json, version });
        self.position(index)
    }

    /// Makes one transaction of the events that were added after a savepoint. If its mark makes one of
    /// them too long, this rolls back to there.
    pub(super) fn close_transaction(&mut self, start: Savepoint) -> Result<(), WriteError> {
        let [earlier @ .., _] = &mut self.drafts[start.drafts..] else { return Ok(()) };
        // The events of another region have the marks of their own transactions.
        let mut own = earlier.iter_mut().filter(|draft| EventStamp::of(&draft.json).is_none());
        let marked = own.try_for_each(|draft| {
            transaction::mark(&mut draft.json);
            check_length(&draft.json)
        });
        Ok(marked.inspect_err(|_| self.roll_back(start))?)
    }

    /// Marks the events after a savepoint as a part of a transaction that goes on.
    pub(super) fn continue_transaction(&mut self, start: Savepoint) {
        for draft in &mut self.drafts[start.drafts..] {
            transaction::mark(&mut draft.json);
        }
    }

    /// Removes the events and receipts that were added after a savepoint.
    pub(super) fn roll_back(&mut self, savepoint: Savepoint) {
        self.receipts.truncate(savepoint.receipts);
        if savepoint.drafts == 0 {
            self.types.clear();
        }
        for Draft { event, version, .. } in self.drafts.drain(savepoint.drafts..).rev() {
            self.versions.insert(event.subject, version - 1);
        }
        self.names.retain(|(_, index)| *index < savepoint.drafts);
    }

    /// Returns the receipt that this group stores for an idempotency key.
    pub(super) fn remembered(&self, key: &str) -> Option<&str> {
        let same = self.receipts.iter().find(|remembered| remembered.key == key);
        same.map(|remembered| remembered.answer.as_str())
    }

    /// Adds a receipt to store for an idempotency key.
    pub(super) fn remember(&mut self, key: String, answer: String) {
        self.receipts.push(IdempotencyRecord { key, answer });
    }

    /// Sends a result when the group is written. A refusal waits too, because it may depend on
    /// events that are not written yet.
    pub(super) fn reply_later<T: 'static>(
        &mut self,
        result: Result<T, WriteError>,
        sender: ReplySender<T>,
    ) {
        self.replies.0.push(Box::new(move |written| {
            // The client may have hung up.
            let _ = sender.send(written.and(result));
        }));
    }

    /// Returns the number of results that it will send.
    pub(super) const fn requests(&self) -> usize {
        self.replies.0.len()
    }

    /// Replaces the result of a request by an error.
    pub(super) fn refuse(&mut self, request: usize, error: WriteError) {
        let reply = std::mem::replace(&mut self.replies.0[request], Box::new(drop));
        self.replies.0[request] = Box::new(move |written| reply(written.and(Err(error))));
    }

    /// Returns what is needed after the group was written or refused.
    pub(super) fn into_parts(self) -> BatchParts {
        BatchParts { events: self.drafts, replies: self.replies, spans: self.spans }
    }
}
