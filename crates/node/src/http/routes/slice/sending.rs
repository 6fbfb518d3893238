//! The server-sent events of one follower of a slice, sent as fast as its connection takes them.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use bytes::Bytes;
use everview_cluster::{History, Lineage};
use everview_core::Position;
use everview_sync::wire::{
    COMPARE, PieceWriter, SliceSum, transaction, write_event, write_later, write_left,
};
use futures_util::{StreamExt as _, stream};
use tokio::time::{Instant, sleep_until, timeout};

use crate::feed::{EncodedBlock, FollowerKind, lineage_at, uniform};
use crate::http::event_stream::{self, EventFormat};
use crate::http::middleware::authorization::IsLimited;
use crate::http::routes::following::{FollowerProgress, heartbeat, spread, until_next_history};
use crate::http::routes::status::NewFollower;
use crate::log::LogError;
use crate::node::{Node, PAGE_BYTES, Pager};
use crate::platform::metrics::FollowerGuard;
use crate::services::status::FollowerRegistration;
use crate::slices::{SliceChange, SliceSubscription};

/// The maximum number of events in a chunk. It also ends after [`PAGE_BYTES`].
const CHUNK_EVENTS: usize = 2_000;

/// The number of missing streams from which compressing densely takes longer than it saves.
const LARGE_STREAMS: usize = 10_000;

/// The place in the log where a follower begins, and the sum that it claims for its events.
pub(super) struct SliceStart {
    pub(super) history: History,
    pub(super) position: Position,
    pub(super) claim: Option<SliceSum>,
}

/// The state of a follower's connection.
pub(super) struct SliceStream {
    node: Arc<Node>,
    /// The history that the follower was sent. The connection ends with it.
    history: History,
    following: SliceSubscription,
    pager: Pager,
    pub(super) format: EventFormat,
    /// The first change, until it is begun, with the sum that the follower claims to have.
    first: Option<(SliceChange, Option<SliceSum>)>,
    /// The position that the follower is at after the present change, and the sum that it has then.
    position: Position,
    sum: SliceSum,
    /// The events of that change that are not sent yet, with their streams, the last one first.
    unsent: Vec<(Position, Arc<str>)>,
    /// True if the follower has to be told the end of that change.
    lacks_end: bool,
    /// The sum of the JSON that was sent.
    sent: SliceSum,
    heartbeat_period: Duration,
    heartbeat: Instant,
    is_ended: bool,
    /// Counts this follower while it is connected.
    #[expect(dead_code, reason = "it is kept to be dropped")]
    followed: FollowerGuard,
    connected: FollowerRegistration,
}

impl SliceStream {
    /// Creates the events for a follower that is at a position, and may claim a sum.
    pub(super) fn new(
        node: Arc<Node>,
        SliceStart { history, position, claim }: SliceStart,
        following: SliceSubscription,
        change: SliceChange,
        heartbeat_period: Duration,
        new_follower: NewFollower,
    ) -> Self {
        Self {
            followed: node.metrics.follow(),
            connected: new_follower.register("its slice", position),
            pager: Pager::new(Arc::clone(&node)),
            node,
            history,
            following,
            format: EventFormat::Single,
            first: Some((change, claim)),
            position,
            sum: SliceSum::default(),
            unsent: Vec::new(),
            lacks_end: false,
            sent: SliceSum::default(),
            heartbeat_period,
            heartbeat: Instant::now(),
            is_ended: false,
        }
    }

    /// Returns true if the follower lacks very many streams.
    pub(super) fn is_large(&self) -> bool {
        self.first.as_ref().is_some_and(|(change, _)| change.missing.len() >= LARGE_STREAMS)
    }

    /// Returns the body of the response, which begins with a text.
    pub(super) fn body(self, first: String) -> Body {
        let node = Arc::clone(&self.node);
        let history = self.history.clone();
        let keepalive_timeout = self.heartbeat_period * 3 / 2;
        let chunks =
            stream::unfold(self, |mut sending| async { Some((sending.next().await?, sending)) });
        // A large slice may take long to look up. Its follower must not take the node for dead.
        let alive =
            stream::unfold((Box::pin(chunks), Arc::clone(&node)), move |mut state| async move {
                let chunk = timeout(keepalive_timeout, state.0.next()).await;
                let beat = || {
                    heartbeat(
                        &state.1,
                        FollowerKind::Slice,
                        IsLimited(true),
                        FollowerProgress::default(),
                    )
                };
                Some((chunk.unwrap_or_else(|_| Some(beat()))?, state))
            });
        let chunks = stream::iter([first.into()]).chain(alive);
        until_next_history(node, FollowerKind::Slice, &history, IsLimited(true), chunks)
    }

    /// Returns the next bytes to send, or none to end the connection.
    async fn next(&mut self) -> Option<Bytes> {
        let mut text = String::new();
        while text.is_empty() && !self.is_ended {
            self.pager.release();
            if let Err(error) = self.step(&mut text).await {
                self.is_ended = true;
                text = event_stream::problem(error.into(), IsLimited(true));
            }
        }
        self.connected
            .record_position(self.unsent.last().map_or(self.position, |(next, _)| next.previous()));
        // The events may be those of a term that this follower was not sent.
        (!text.is_empty() && self.node.feed.lineage(FollowerKind::Slice) == self.history.lineage())
            .then(|| text.into())
    }

    async fn step(&mut self, text: &mut String) -> Result<(), LogError> {
        if self.unsent.is_empty() {
            let Some((change, claim)) = self.wait().await else {
                self.is_ended = true;
                return Ok(());
            };
            let may_enter =
                Position::START < self.position && change.missing.iter().any(|it| it.had == 0);
            if !self.begin(change, claim, text).await? {
                self.compare(text);
                return Ok(());
            }
            // The past of a stream must not show before the transaction that lets it enter.
            self.lacks_end = may_enter && 1 < self.unsent.len();
            if self.lacks_end && self.format.has_chunks() {
                text.push_str(transaction::BEGIN);
            }
        }
        if !self.unsent.is_empty() {
            let written = self.write_events(text).await;
            if written.is_err() {
                // A stream may have been erased, which the index is about to learn.
                self.node.views.catch_up().await;
            }
            if self.following.has_lost() {
                self.compare(text);
                return Ok(());
            }
            written?;
        }
        if self.unsent.is_empty() && self.heartbeat <= Instant::now() {
            self.heartbeat = Instant::now() + spread(self.heartbeat_period);
            let own = FollowerProgress {
                sent: Some(self.position),
                sum: Some(self.sum.with(self.sent)),
                is_closed: self.following.is_closed(),
                differing: self.following.differing_views(),
            };
            let beat = heartbeat(&self.node, FollowerKind::Slice, IsLimited(true), own);
            text.push_str(&String::from_utf8_lossy(&beat));
        } else if self.unsent.is_empty() && self.lacks_end && self.format.has_chunks() {
            text.push_str(transaction::END);
        }
        Ok(())
    }

    /// Ends the connection, and lets the follower say what it has on the next one.
    fn compare(&mut self, text: &mut String) {
        *text = COMPARE.into();
        self.is_ended = true;
    }

    /// Waits for the next change, which is empty if only a heartbeat is due. Returns none if the node
    /// no longer knows the latest permissions.
    async fn wait(&mut self) -> Option<(SliceChange, Option<SliceSum>)> {
        if let Some(first) = self.first.take() {
            return Some(first);
        }
        self.connected.wait();
        tokio::select! {
            () = self.following.news() => {}
            () = sleep_until(self.heartbeat) => {}
            () = self.node.dismissing() => return None,
        }
        let is_current = || self.node.health().of_rows().is_none();
        (Instant::now() < self.heartbeat || is_current()).then_some(())?;
        Some((self.following.next()?, None))
    }

    /// Finds the events of a change, and writes the streams that have left. Returns false if the follower has not
    /// the sum that it claims.
    async fn begin(
        &mut self,
        change: SliceChange,
        claim: Option<SliceSum>,
        text: &mut String,
    ) -> Result<bool, LogError> {
        let SliceChange { position, mut left, missing, sum } = change;
        let mut unknown = Vec::new();
        let mut before = sum;
        for events in missing {
            match &events.positions {
                Some(all) => {
                    self.unsent.extend(all.iter().map(|it| (*it, Arc::clone(&events.stream))));
                }
                None => unknown.push(events),
            }
        }
        let after = if claim.is_some() { self.position } else { Position::START };
        let streams = unknown.iter().map(|it| Arc::clone(&it.stream)).collect();
        let found = self.node.readers.positions(streams, (after, position)).await?;
        for (events, mut positions) in unknown.iter().zip(found) {
            let stream = &events.stream;
            events.retain_in_slice(&mut positions);
            before.remove(stream, positions.len() as u64);
            let mut had = usize::try_from(events.had).unwrap_or_default();
            // With another number than the row had at its cursor, it may have events of an earlier row.
            if events.since_insert.is_some()
                && 0 < had
                && had != positions.partition_point(|it| *it <= self.position)
            {
                left.push(Arc::clone(stream));
                had = 0;
            }
            let lacking = positions.into_iter().skip(had);
            self.unsent.extend(lacking.map(|position| (position, Arc::clone(stream))));
        }
        write_left(left.iter().map(|stream| &**stream), text);
        self.unsent.sort_unstable_by_key(|(position, _)| std::cmp::Reverse(*position));
        // The follower takes in the past of entering streams only with the next sum.
        if !left.is_empty() || self.unsent.last().is_some_and(|(first, _)| *first <= self.position)
        {
            self.heartbeat = Instant::now();
        }
        self.position = position;
        self.sum = sum;
        Ok(claim.is_none_or(|claim| claim == before))
    }

    /// Writes the next events: from memory as long as it has them, or else from the log. Only those from the log
    /// go into a block, which is made for this follower alone. That takes longer than sending JSON from memory.
    async fn write_events(&mut self, text: &mut String) -> Result<(), LogError> {
        let node = Arc::clone(&self.node);
        let mut bytes = 0;
        let mut last = None;
        // A few events take fewer bytes with their distances.
        let is_behind = self.format.has_chunks() && self.unsent.len() > CHUNK_EVENTS;
        let mut chunk = is_behind.then(|| PieceWriter::new(node.feed.head()));
        while bytes < PAGE_BYTES
            && let Some((position, stream)) = self.unsent.last()
            && let Some(json) = node.feed.json_at(*position, stream)
        {
            bytes += json.len();
            self.write(&String::from_utf8_lossy(&json), &mut chunk, &mut last, text);
        }
        if bytes == 0 {
            let mut records = self.pager.at(&self.unsent_after(0)).await?;
            if is_behind && self.format == EventFormat::Blocks && node.writer.failure().is_none() {
                let count = EncodedBlock::first_of(&records, &self.history).len();
                let next = self.unsent_after(count);
                let encoding = EncodedBlock::of(records, self.history.clone());
                match tokio::join!(encoding, self.pager.prefetch_at(next)).0 {
                    Ok(block) => {
                        // More events follow, so no end of a transaction is due. The sum of the JSON leaves blocks out.
                        self.unsent.truncate(self.unsent.len() - count);
                        text.push_str(&block.message(node.feed.head()));
                        return Ok(());
                    }
                    Err(unfit) => records = unfit,
                }
            }
            for record in records {
                let json = uniform(&record.json);
                self.write(&json, &mut chunk, &mut last, text);
            }
        }
        text.extend(chunk.map(PieceWriter::finish));
        if self.unsent.is_empty() {
            // Thousands of followers must not keep the memory of their first change.
            self.unsent = Vec::new();
            self.pager.drop_prefetched();
        }
        Ok(())
    }

    /// Returns the unsent events of one chunk, after skipping so many.
    fn unsent_after(&self, skipped: usize) -> Vec<(Position, Arc<str>)> {
        self.unsent.iter().rev().skip(skipped).take(CHUNK_EVENTS).cloned().collect()
    }

    /// Writes the next unsent event, into the chunk if there is one. `last` is the cursor of the one
    /// before it in this text.
    fn write(
        &mut self,
        json: &str,
        chunk: &mut Option<PieceWriter>,
        last: &mut Option<(Lineage, Position)>,
        text: &mut String,
    ) {
        if let Some((position, _)) = self.unsent.pop() {
            let lineage = lineage_at(&self.history, position);
            let before = last.replace((lineage, position)).filter(|(before, _)| *before == lineage);
            match (chunk, before) {
                (Some(chunk), _) => chunk.add(lineage, position, json),
                (_, Some((_, before))) => write_later(position.get() - before.get(), json, text),
                _ => write_event(lineage, position, json, text),
            }
            self.sent.add_json(json);
            self.lacks_end |= self.unsent.is_empty() && !transaction::is_end(json);
        }
    }
}
