//! The latest commits in memory, for the clients that follow the log.
//!
//! ```text
//! log ─► CommitPublisher ─► CommitFeed ─► followers
//!                               └───────► the queue of the views
//! ```
//!
//! A `Commit` is encoded once, as server-sent events that all followers share. A follower that is
//! behind may get chunks of its own. `CommitFeed` retains up to 16 MiB of commits. Followers have
//! no queues: each pulls the events after its position when its connection can send more, so a slow
//! one delays nobody. Older and very large events are read from the log. A follower that is far
//! behind gets them in binary [`blocks`].
//!
//! # Invariants
//!
//! - The head that a node announces always ends a transaction. So the views need no marks between
//!   commits, and a log that was truncated leaves no follower waiting for the rest of a
//!   transaction. Only a source writes a transaction in parts, and `CommitPublisher` holds these
//!   back until the last one.
//! - A commit enters the feed and the queue of the views in one step. So a client that has seen an
//!   event in one finds it in the other.

mod blocks;
mod publisher;
mod stale_tables;
pub(crate) mod uniform;

use std::collections::{HashMap, VecDeque};
use std::ops::Range;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError, RwLock};
use std::time::Instant;

use bytes::Bytes;
use everview_cluster::{History, Lineage, Term};
use everview_core::{Epoch, Position};
use everview_sync::wire::{self, PieceWriter};
use tokio::sync::{Notify, watch};

use crate::log::{Draft, FollowerHistories, Record};
use crate::platform::traces::Spans;
use blocks::BlockCache;
pub(crate) use blocks::EncodedBlock;
pub(crate) use publisher::{CommitPublisher, LogChange, TransactionHold};
pub(crate) use stale_tables::{BLOCKED_REASON, LogGaps, StaleTablesRecord, WHOLE_ROW};
#[cfg(feature = "postgres")]
pub(crate) use stale_tables::{CopiedForm, StaleTables, UnknownValues};
pub(crate) use uniform::uniform;

/// The maximum memory of the commits that are kept, in bytes.
const MAX_RECENT_BYTES: usize = 16 << 20;

/// Larger events are not kept. Followers read them from the log, where their copies are counted.
pub(crate) const LARGE_EVENT_BYTES: usize = 1 << 20;

/// The bytes of a server-sent event beside its JSON.
const FRAME_BYTES: usize = 70;

/// The fewest events that a follower has to lack to get a chunk from memory, and the bytes after which
/// that ends. Fewer events are sent as the text that all followers share.
const MIN_CHUNK_EVENTS: u64 = 32;
const CHUNK_BYTES: usize = 400 << 10;

/// Events that were committed together.
#[derive(Debug)]
pub(crate) struct Commit {
    /// The position before the first event.
    after: Position,
    events: Vec<CommittedEvent>,
    /// The term in which they were accepted.
    term: Term,
    /// All events as server-sent events.
    frames: Bytes,
    /// Its memory, roughly. That of small events is a multiple of their text.
    bytes: usize,
    /// The trace spans of the requests that sent the events.
    pub(crate) spans: Spans,
    /// The time at which this node had the events.
    at: Instant,
}

/// The stream and type of an event, by which followers choose, and the place of its text.
#[derive(Debug)]
struct CommittedEvent {
    stream: String,
    event_type: String,
    version: u64,
    /// The ranges of the server-sent event and of the JSON in it.
    frame: Range<usize>,
    json: Range<usize>,
}

/// The events that a follower asked for. Without a stream and types these are all events.
#[derive(Debug, Clone, Default)]
pub(crate) struct EventFilter {
    pub(crate) stream: Option<String>,
    pub(crate) types: Vec<String>,
}

impl EventFilter {
    /// Returns true if the filter lets all events through.
    pub(crate) const fn is_all(&self) -> bool {
        self.stream.is_none() && self.types.is_empty()
    }

    /// Returns true if an event of this stream and type was asked for.
    pub(crate) fn has(&self, stream: &str, event_type: &str) -> bool {
        self.stream.as_ref().is_none_or(|wanted| wanted == stream)
            && (self.types.is_empty() || self.types.iter().any(|wanted| wanted == event_type))
    }

    /// Returns true if a stored event was asked for.
    pub(crate) fn has_record(&self, record: &Record) -> bool {
        self.is_all()
            || record.event().is_ok_and(|event| self.has(&event.subject, &event.event_type))
    }
}

impl Commit {
    /// Returns true if a commit of these events would fit into the memory of the feed.
    fn fits(drafts: &[Draft]) -> bool {
        let bytes = |draft: &Draft| draft.json.len() + FRAME_BYTES + size_of::<CommittedEvent>();
        drafts.iter().map(bytes).sum::<usize>() <= MAX_RECENT_BYTES
            && drafts.iter().all(|draft| draft.json.len() <= LARGE_EVENT_BYTES)
    }

    /// Creates a commit of the events that were appended after a position.
    pub(crate) fn new(after: Position, term: Term, drafts: Vec<Draft>, spans: Spans) -> Self {
        let length = drafts.iter().map(|draft| draft.json.len() + FRAME_BYTES).sum();
        let mut frames = String::with_capacity(length);
        let mut events = Vec::with_capacity(drafts.len());
        for (position, Draft { event, json, version }) in (after.get() + 1..).zip(drafts) {
            let begin = frames.len();
            let position = Position::new(position);
            let json = uniform(&json);
            wire::write_event(term.lineage, position, &json, &mut frames);
            // A server-sent event ends with an empty line.
            let frame = begin..frames.len();
            let end = frames.len() - 2;
            let stream = event.subject;
            let event_type = event.event_type;
            let json = end - json.len()..end;
            events.push(CommittedEvent { stream, event_type, version, frame, json });
        }
        let names: usize = events.iter().map(|it| it.stream.len() + it.event_type.len()).sum();
        let bytes = frames.len() + names + size_of_val(&events[..]);
        Self { after, events, term, frames: frames.into(), bytes, spans, at: Instant::now() }
    }

    pub(crate) const fn bytes(&self) -> usize {
        self.bytes
    }

    /// Returns how many of the events are at or before a position.
    fn known(&self, position: Position) -> usize {
        let known = position.get().saturating_sub(self.after.get());
        usize::try_from(known).map_or(self.events.len(), |known| known.min(self.events.len()))
    }

    /// Returns the JSON of the events after a position, one event a line.
    pub(crate) fn lines_after(&self, position: Position) -> Vec<u8> {
        let events = &self.events[self.known(position)..];
        let mut lines = Vec::with_capacity(events.iter().map(|event| event.json.len() + 1).sum());
        for event in events {
            lines.extend_from_slice(&self.frames[event.json.clone()]);
            lines.push(b'\n');
        }
        lines
    }

    /// Returns the versions that the events after a position gave their streams.
    pub(crate) fn versions_after(&self, position: Position) -> impl Iterator<Item = u64> {
        self.events[self.known(position)..].iter().map(|event| event.version)
    }

    /// Returns the epoch in which the events were accepted.
    pub(crate) const fn epoch(&self) -> Epoch {
        self.term.epoch
    }

    /// Returns the position of the last event.
    pub(crate) fn last(&self) -> Position {
        Position::new(self.after.get() + self.events.len() as u64)
    }

    /// Returns the server-sent events after a position that the filter lets through.
    fn frames_after(&self, position: Position, wanted: &EventFilter) -> Bytes {
        let events = &self.events[self.known(position)..];
        if wanted.is_all() {
            let begin = events.first().map_or(self.frames.len(), |event| event.frame.start);
            return self.frames.slice(begin..);
        }
        let mut frames = Vec::new();
        for event in events.iter().filter(|event| wanted.has(&event.stream, &event.event_type)) {
            frames.extend_from_slice(&self.frames[event.frame.clone()]);
        }
        frames.into()
    }
}

/// The kinds of followers that are sent different histories.
#[derive(Debug, Clone, Copy)]
pub(crate) enum FollowerKind {
    Log,
    Slice,
}

impl FollowerKind {
    const fn history(self, histories: &FollowerHistories) -> &History {
        match self {
            Self::Log => &histories.of_log,
            Self::Slice => &histories.of_slices,
        }
    }
}

/// The next events for a follower.
#[derive(Debug)]
pub(crate) enum NextEvents {
    /// Server-sent events, and the position that the follower is at after them. There may be none
    /// up to there that it asked for.
    Frames(Bytes, Position),
    /// The next events are no longer in memory. They have to be read from the log.
    Older,
    /// There are no events after the position.
    Nothing,
}

/// The latest commits, and notifications for those who wait for the next one.
#[derive(Debug)]
pub(crate) struct CommitFeed {
    recent: RwLock<RecentCommits>,
    pub(crate) blocks: BlockCache,
    head: watch::Sender<Position>,
    /// The number of times that events of the past have changed.
    rewrites: AtomicU64,
    histories: watch::Sender<FollowerHistories>,
    /// Wakes only the followers of a stream when it changes, since there may be thousands of
    /// others.
    streams: Mutex<HashMap<String, Arc<Notify>>>,
}

#[derive(Debug, Default)]
struct RecentCommits {
    commits: VecDeque<Arc<Commit>>,
    bytes: usize,
}

impl CommitFeed {
    /// Creates a feed for a log that ends at `head`, with so many bytes for cached blocks.
    pub(crate) fn new(histories: FollowerHistories, head: Position, block_bytes: usize) -> Self {
        let (head, _) = watch::channel(head);
        Self {
            recent: RwLock::default(),
            blocks: BlockCache::new(block_bytes, &histories.of_log),
            head,
            rewrites: AtomicU64::new(0),
            histories: watch::Sender::new(histories),
            streams: Mutex::default(),
        }
    }

    /// Returns the history of the log.
    pub(crate) fn history(&self) -> History {
        self.history_of(FollowerKind::Log)
    }

    /// Returns the history that a follower is sent.
    pub(crate) fn history_of(&self, followed: FollowerKind) -> History {
        followed.history(&self.histories.borrow()).clone()
    }

    /// Returns the latest lineage of that history.
    pub(crate) fn lineage(&self, followed: FollowerKind) -> Lineage {
        followed.history(&self.histories.borrow()).lineage()
    }

    /// Waits until that is another lineage than this one.
    pub(crate) fn until_other_than(
        &self,
        followed: FollowerKind,
        lineage: Lineage,
    ) -> impl Future<Output = ()> + use<> {
        let mut histories = self.histories.subscribe();
        // Without a sender the node is stopping, which also ends the history.
        async move { drop(histories.wait_for(|it| followed.history(it).lineage() != lineage).await) }
    }

    /// Drops all commits, since they may have erased events, and begins another history.
    pub(crate) fn rewrite(&self, histories: FollowerHistories, head: Position) {
        *self.recent.write().unwrap_or_else(PoisonError::into_inner) = RecentCommits::default();
        self.rewrites.fetch_add(1, Ordering::Relaxed);
        self.head.send_replace(head);
        self.begin(histories);
    }

    /// Returns the number of calls of [`CommitFeed::rewrite`].
    pub(crate) fn rewrites(&self) -> u64 {
        self.rewrites.load(Ordering::Relaxed)
    }

    /// Replaces the histories. The connections of followers end with the one that they were sent.
    pub(crate) fn begin(&self, histories: FollowerHistories) {
        self.blocks.begin(&histories.of_log);
        self.histories.send_replace(histories);
    }

    /// Returns the position of the last event that was published.
    pub(crate) fn head(&self) -> Position {
        *self.head.borrow()
    }

    /// Returns a receiver that changes with the head.
    pub(crate) fn heads(&self) -> watch::Receiver<Position> {
        self.head.subscribe()
    }

    /// Adds a commit and wakes the followers.
    ///
    /// Readers wait while `queue_for_views` runs. So whoever has seen an event in the feed finds it in
    /// the views, and the other way round. It must neither wait nor read the feed.
    pub(crate) fn publish(&self, commit: &Arc<Commit>, queue_for_views: impl FnOnce()) {
        {
            let mut recent = self.recent.write().unwrap_or_else(PoisonError::into_inner);
            recent.bytes += commit.bytes;
            recent.commits.push_back(Arc::clone(commit));
            while recent.bytes > MAX_RECENT_BYTES && recent.commits.len() > 1 {
                let oldest = recent.commits.pop_front();
                recent.bytes -= oldest.map_or(0, |oldest| oldest.bytes);
            }
            self.head.send_modify(|head| {
                *head = commit.last();
                queue_for_views();
            });
        }
        let streams = self.streams.lock().unwrap_or_else(PoisonError::into_inner);
        if streams.is_empty() {
            return;
        }
        for event in &commit.events {
            if let Some(followers) = streams.get(&event.stream) {
                followers.notify_waiters();
            }
        }
    }

    /// Moves the head like [`CommitFeed::publish`], past events that followers have to read from the log.
    pub(crate) fn skip_to(&self, last: Position, queue_for_views: impl FnOnce()) {
        let mut recent = self.recent.write().unwrap_or_else(PoisonError::into_inner);
        *recent = RecentCommits::default();
        self.head.send_modify(|head| {
            *head = last;
            queue_for_views();
        });
        drop(recent);
        let streams = self.streams.lock().unwrap_or_else(PoisonError::into_inner);
        #[expect(clippy::iter_over_hash_type, reason = "followers wake in any order")]
        for followers in streams.values() {
            followers.notify_waiters();
        }
    }

    /// Returns a notification for each new event of a stream.
    pub(crate) fn follow(&self, stream: &str) -> Arc<Notify> {
        let mut streams = self.streams.lock().unwrap_or_else(PoisonError::into_inner);
        // Before the map grows, it drops the streams that have no follower any more.
        if streams.len() == streams.capacity() {
            streams.retain(|_, followers| Arc::strong_count(followers) > 1);
        }
        Arc::clone(streams.entry(stream.to_owned()).or_default())
    }

    /// Returns the time at which the event after a position came, if it is still in memory, and the
    /// last position that had come `until` a time.
    pub(crate) fn published_between(
        &self,
        position: Position,
        until: Instant,
    ) -> Option<(Instant, Position)> {
        let recent = self.recent.read().unwrap_or_else(PoisonError::into_inner);
        let at = recent.commits.partition_point(|commit| commit.last() <= position);
        let first = recent.commits.get(at).filter(|first| first.after <= position)?;
        let last = recent.commits.partition_point(|commit| commit.at <= until).checked_sub(1);
        Some((first.at, last.map_or(position, |last| recent.commits[last].last())))
    }

    /// Returns the JSON of the event of a stream at a position, if it is still in memory.
    pub(crate) fn json_at(&self, position: Position, stream: &str) -> Option<Bytes> {
        let recent = self.recent.read().unwrap_or_else(PoisonError::into_inner);
        let at = recent.commits.partition_point(|commit| commit.last() < position);
        let commit = recent.commits.get(at).filter(|commit| commit.after < position)?;
        let event = commit.events.get(commit.known(position.previous()))?;
        (event.stream == stream).then(|| commit.frames.slice(event.json.clone()))
    }

    /// Returns the next events after a position as a chunk, with the position after it, if they are
    /// many and still in memory.
    pub(crate) fn chunk_after(&self, position: Position) -> Option<NextEvents> {
        let head = self.head();
        if head.get() < position.get() + MIN_CHUNK_EVENTS {
            return None;
        }
        let recent = self.recent.read().unwrap_or_else(PoisonError::into_inner);
        let at = recent.commits.partition_point(|commit| commit.last() <= position);
        let first = recent.commits.get(at).filter(|first| first.after <= position)?;
        // The follower may not have been told of the next term.
        let lineage = first.term.lineage;
        let commits = recent.commits.range(at..).take_while(|it| it.term.lineage == lineage);
        let events = commits.flat_map(|commit| {
            let events = &commit.events[commit.known(position)..];
            events.iter().map(|event| &commit.frames[event.json.clone()])
        });
        let mut chunk = PieceWriter::new(head);
        let mut last = position;
        let mut bytes = 0;
        for json in events {
            last = last.next();
            bytes += json.len();
            chunk.add(lineage, last, str::from_utf8(json).ok()?);
            if bytes >= CHUNK_BYTES {
                break;
            }
        }
        Some(NextEvents::Frames(chunk.finish().into(), last))
    }

    /// Returns the next events after a position that the filter lets through.
    pub(crate) fn after(&self, position: Position, wanted: &EventFilter) -> NextEvents {
        if self.head() <= position {
            return NextEvents::Nothing;
        }
        let recent = self.recent.read().unwrap_or_else(PoisonError::into_inner);
        let at = recent.commits.partition_point(|commit| commit.last() <= position);
        let Some(first) = recent.commits.get(at) else { return NextEvents::Older };
        if position < first.after {
            return NextEvents::Older;
        }
        if wanted.is_all() {
            return NextEvents::Frames(first.frames_after(position, wanted), first.last());
        }
        let mut last = position;
        for commit in recent.commits.range(at..) {
            let frames = commit.frames_after(position, wanted);
            last = commit.last();
            if !frames.is_empty() {
                return NextEvents::Frames(frames, last);
            }
        }
        NextEvents::Frames(Bytes::new(), last)
    }
}

/// Returns events from the log as server-sent events, if the filter lets them through.
pub(crate) fn frames(records: &[Record], history: &History, wanted: &EventFilter) -> Bytes {
    let mut frames = String::new();
    for record in records {
        if wanted.has_record(record) {
            let lineage = lineage_at(history, record.position);
            let json = uniform(&record.json);
            wire::write_event(lineage, record.position, &json, &mut frames);
        }
    }
    frames.into()
}

/// Returns the same as chunks, for a log that ends at `head`.
pub(crate) fn chunk_frames(
    records: &[Record],
    history: &History,
    head: Position,
    wanted: &EventFilter,
) -> Bytes {
    let mut chunks = PieceWriter::new(head);
    for Record { position, json, .. } in records.iter().filter(|it| wanted.has_record(it)) {
        chunks.add(lineage_at(history, *position), *position, &uniform(json));
    }
    chunks.finish().into()
}

/// Returns the cursor of a position, from which a client continues.
pub(crate) fn cursor_at(history: &History, position: Position) -> String {
    format!("{}.{}", lineage_at(history, position), position.get())
}

/// Returns the lineage of the term in which an event was accepted.
pub(crate) fn lineage_at(history: &History, position: Position) -> Lineage {
    let terms = history.terms();
    let begun = terms.partition_point(|term| term.first <= position);
    begun.checked_sub(1).map_or_else(Lineage::default, |at| terms[at].lineage)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn streams_without_followers_are_dropped() {
        let feed = CommitFeed::new(FollowerHistories::default(), Position::START, 0);
        let followed = feed.follow("order-0");

        for number in 1..1_000 {
            feed.follow(&format!("order-{number}"));
        }

        assert!(feed.streams.lock().unwrap().len() < 10);
        assert!(Arc::ptr_eq(&followed, &feed.follow("order-0")));
    }
}
