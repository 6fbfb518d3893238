//! The server-sent events of one follower, sent as fast as its connection takes them.

use std::convert::Infallible;
use std::iter;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use bytes::Bytes;
use everview_cluster::History;
use everview_core::{Digest, Position};
use everview_sync::wire::digests::{ViewDigests, write_heartbeat};
use everview_sync::wire::{SliceSum, transaction};
use futures_util::future::OptionFuture;
use futures_util::{Stream, StreamExt as _, stream};
use http_body_util::StreamBody;
use hyper::body::Frame as BodyFrame;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep_until, timeout_at};

use super::slice;
use crate::feed::{EncodedBlock, EventFilter, FollowerKind, NextEvents, chunk_frames, frames};
use crate::http::event_stream::{self, EventFormat};
use crate::http::middleware::authorization::IsLimited;
use crate::http::routes::status::NewFollower;
use crate::log::{LogError, Record};
use crate::node::{Node, Pager};
use crate::platform::metrics::FollowerGuard;
use crate::services::status::FollowerRegistration;
use crate::slices::Slice;

/// The fewest events that a follower has to lack to get blocks.
const MIN_BLOCK_LAG: u64 = 4_096;

/// The place in the log where a follower begins, and the events that it wants.
pub(crate) struct FollowStart {
    pub(crate) history: History,
    pub(crate) position: Position,
    pub(crate) wanted: EventFilter,
}

/// The state of a follower's connection.
pub(super) struct FollowerStream {
    node: Arc<Node>,
    /// The history that the follower was sent. The connection ends with it.
    history: History,
    wanted: EventFilter,
    pager: Pager,
    pub(crate) format: EventFormat,
    limited: IsLimited,
    /// The slice of an end user. The stream that is followed may leave it at any time.
    slice: Option<Slice>,
    /// The position up to which the log has no insert of that stream's row that this follower has to skip to.
    searched: Position,
    position: Position,
    /// True if the follower may wait for the end of a transaction that its filter leaves out.
    lacks_end: bool,
    /// The first event of the response, until it is sent.
    first_event: Option<Bytes>,
    heads: watch::Receiver<Position>,
    /// Notifies of new events in the stream that is followed, if it is only one.
    stream: Arc<Notify>,
    heartbeat_period: Duration,
    heartbeat: Instant,
    /// True after the reason was sent why no more events come.
    has_failed: bool,
    /// Counts this follower while it is connected.
    #[expect(dead_code, reason = "it is kept to be dropped")]
    followed: FollowerGuard,
    connected: FollowerRegistration,
}

impl FollowerStream {
    /// Creates the events for a follower that is at a position. `text` is sent first.
    pub(crate) fn new(
        node: Arc<Node>,
        start: FollowStart,
        text: String,
        heartbeat_period: Duration,
        new_follower: NewFollower,
        limited: IsLimited,
        slice: Option<Slice>,
    ) -> Self {
        let FollowStart { history, position, wanted } = start;
        let heads = node.feed.heads();
        let stream = wanted.stream.as_deref();
        let stream = stream.map_or_else(Arc::default, |stream| node.feed.follow(stream));
        let heartbeat = Instant::now();
        let first_event = Some(text.into());
        let followed = node.metrics.follow();
        let reads = match (&wanted.stream, wanted.is_all()) {
            (Some(_), _) => "one stream",
            (None, false) => "some types",
            (None, true) => "everything",
        };
        let connected = new_follower.register(reads, position);
        let has_failed = false;
        Self {
            pager: Pager::new(Arc::clone(&node)),
            node,
            history,
            wanted,
            format: EventFormat::Single,
            limited,
            slice,
            searched: position,
            position,
            lacks_end: Position::START < position,
            first_event,
            heads,
            stream,
            heartbeat_period,
            heartbeat,
            has_failed,
            followed,
            connected,
        }
    }

    /// Returns the body of the response.
    pub(crate) fn body(self) -> Body {
        let node = Arc::clone(&self.node);
        let history = self.history.clone();
        let limited = self.limited;
        let chunks = stream::unfold(self, |mut following| async {
            let bytes = following.next_in_slice().await?;
            following.connected.record_position(following.position);
            Some((bytes, following))
        });
        until_next_history(node, FollowerKind::Log, &history, limited, chunks)
    }

    /// Like [`FollowerStream::next`], but only with events that the follower's slice has now.
    async fn next_in_slice(&mut self) -> Option<Bytes> {
        loop {
            let after = self.position;
            let bytes = self.next().await?;
            let (Some(slice), Some(stream)) = (&self.slice, &self.wanted.stream) else {
                return Some(bytes);
            };
            let unsearched = after.max(self.searched);
            self.searched = slice.position_for_row(stream).unwrap_or(unsearched);
            match slice::check(&self.node, slice, stream, unsearched).await {
                Ok(Some(hidden)) if after < hidden && !self.has_failed => {
                    // Otherwise the bytes may have events of an earlier row.
                    if std::mem::replace(&mut self.position, hidden) == after {
                        return Some(bytes);
                    }
                }
                Ok(_) => return Some(bytes),
                Err(problem) => {
                    self.has_failed = true;
                    return Some(event_stream::problem(problem, self.limited).into());
                }
            }
        }
    }

    /// Returns the next bytes to send, or None to end the connection.
    async fn next(&mut self) -> Option<Bytes> {
        if self.has_failed {
            return None;
        }
        if let Some(first_event) = self.first_event.take() {
            return Some(first_event);
        }
        loop {
            self.pager.release();
            if self.heartbeat <= Instant::now() {
                if self.node.feed.head() <= self.position && !self.node.is_in_sync() {
                    return None;
                }
                self.heartbeat = Instant::now() + spread(self.heartbeat_period);
                let sent = (!self.wanted.is_all()).then_some(self.position);
                let own = FollowerProgress { sent, ..FollowerProgress::default() };
                return Some(heartbeat(&self.node, FollowerKind::Log, self.limited, own));
            }
            let stream = Arc::clone(&self.stream);
            let mut news = pin!(stream.notified());
            // Subscribed before the feed is read, so no event in between is missed.
            news.as_mut().enable();
            let feed = &self.node.feed;
            let takes_all = self.format.has_chunks() && self.wanted.is_all();
            let next = if self.wants_block() {
                let cached = feed.blocks.get(&self.history, self.position);
                cached.map_or(NextEvents::Older, |block| {
                    NextEvents::Frames(block.message(feed.head()).into(), block.last)
                })
            } else {
                let chunk = takes_all.then(|| feed.chunk_after(self.position)).flatten();
                chunk.unwrap_or_else(|| feed.after(self.position, &self.wanted))
            };
            match next {
                NextEvents::Frames(bytes, last) => {
                    // Another follower may have cached the block first.
                    self.pager.drop_prefetched();
                    self.position = last;
                    // With a filter, these are whole commits.
                    let bytes = self.announce_end(bytes, true);
                    if !bytes.is_empty() {
                        return Some(bytes);
                    }
                    continue;
                }
                NextEvents::Older => {
                    // Without heartbeats, the follower would take the node for dead.
                    if timeout_at(self.heartbeat, self.pager.wait_for_memory()).await.is_err() {
                        continue;
                    }
                    let bytes = self.read().await.unwrap_or_else(|error| {
                        self.has_failed = true;
                        event_stream::problem(error.into(), self.limited).into()
                    });
                    if !bytes.is_empty() {
                        return Some(bytes);
                    }
                    continue;
                }
                NextEvents::Nothing => {}
            }
            self.connected.wait();
            let is_woken = self.wanted.stream.is_some();
            tokio::select! {
                () = news => {}
                changed = self.heads.changed(), if !is_woken => changed.ok()?,
                () = sleep_until(self.heartbeat) => {}
                () = self.node.dismissing() => return None,
            }
        }
    }

    /// Returns true if the next events go out as a block, which is made from the log even if the feed has them.
    fn wants_block(&self) -> bool {
        self.format == EventFormat::Blocks
            && self.wanted.is_all()
            && self.position.get() + MIN_BLOCK_LAG <= self.node.feed.head().get()
            && self.node.writer.failure().is_none()
    }

    /// Returns the next events, and announces to a follower with a filter if a transaction ends after them.
    fn announce_end(&mut self, events: Bytes, is_end: bool) -> Bytes {
        if !self.format.has_chunks() || self.wanted.is_all() {
            return events;
        }
        self.lacks_end |= !events.is_empty();
        if is_end && std::mem::take(&mut self.lacks_end) {
            return [&events, transaction::END.as_bytes()].concat().into();
        }
        events
    }

    /// Calls [`EncodedBlock::of`], and meanwhile reads the events of the next block if that has to be made too.
    async fn encode_block(
        &mut self,
        records: Vec<Record>,
        head: Position,
    ) -> Result<EncodedBlock, Vec<Record>> {
        let last = EncodedBlock::first_of(&records, &self.history).last().map(|it| it.position);
        let is_cached = |after| self.node.feed.blocks.get(&self.history, after).is_some();
        let next =
            last.filter(|last| last.get() + MIN_BLOCK_LAG <= head.get() && !is_cached(*last));
        let prefetch = OptionFuture::from(next.map(|after| self.pager.prefetch_page(after, head)));
        tokio::join!(EncodedBlock::of(records, self.history.clone()), prefetch).0
    }

    /// Reads the next events from the log.
    async fn read(&mut self) -> Result<Bytes, LogError> {
        let head = self.node.feed.head();
        let after = self.position;
        let wants_block = self.wants_block();
        let boundary = wants_block.then(|| self.node.feed.blocks.boundary_after(after)).flatten();
        let Some((mut records, mut last)) =
            self.pager.page(&self.wanted, after, boundary.unwrap_or(head)).await?
        else {
            return Ok(Bytes::new());
        };
        let mut is_end = last == head;
        // Otherwise the follower might wait for an end through all pages.
        if !is_end
            && !self.wanted.is_all()
            && let Some(at) = records.iter().rposition(|it| transaction::is_end(&it.json))
        {
            last = records[at].position;
            records.truncate(at + 1);
            is_end = true;
        }
        // A term may have begun meanwhile, which this follower was not sent.
        if self.node.feed.lineage(FollowerKind::Log) == self.history.lineage() {
            self.position = last;
        } else {
            return Ok(Bytes::new());
        }
        if wants_block {
            match self.encode_block(records, head).await {
                Ok(block) => {
                    self.node.feed.blocks.insert(&self.history, after, &block);
                    self.position = block.last;
                    return Ok(block.message(head).into());
                }
                Err(unfit) => records = unfit,
            }
        }
        Ok(if self.format.has_chunks() {
            self.announce_end(chunk_frames(&records, &self.history, head, &self.wanted), is_end)
        } else {
            frames(&records, &self.history, &self.wanted)
        })
    }
}

/// Returns a body that ends with a history.
pub(super) fn until_next_history(
    node: Arc<Node>,
    followed: FollowerKind,
    history: &History,
    limited: IsLimited,
    chunks: impl Stream<Item = Bytes> + Send + 'static,
) -> Body {
    let lineage = history.lineage();
    let ended = node.feed.until_other_than(followed, lineage);
    // A heartbeat of the next history makes a follower ask this node again, instead of another one.
    let last = move || {
        (node.feed.lineage(followed) != lineage)
            .then(|| heartbeat(&node, followed, limited, FollowerProgress::default()))
    };
    let chunks = chunks.take_until(ended).chain(stream::iter(iter::once_with(last).flatten()));
    Body::new(StreamBody::new(chunks.map(|bytes| Ok::<_, Infallible>(BodyFrame::data(bytes)))))
}

/// The fields of a [`NodeHeartbeat`](everview_sync::wire::NodeHeartbeat) that tell one follower how far it has got.
#[derive(Default)]
pub(super) struct FollowerProgress {
    pub(super) sent: Option<Position>,
    pub(super) sum: Option<SliceSum>,
    pub(super) is_closed: bool,
    pub(super) differing: Vec<String>,
}

/// Returns the next heartbeat. That of a limited follower has no digest of the views, against which
/// it could try guesses about the data of others.
pub(super) fn heartbeat(
    node: &Node,
    followed: FollowerKind,
    IsLimited(is_limited): IsLimited,
    own: FollowerProgress,
) -> Bytes {
    if !is_limited && own.sent.is_none() {
        return node.heartbeat();
    }
    let mut pulse = node.node_heartbeat();
    let mut text = String::new();
    pulse.lineage = node.feed.lineage(followed);
    node.complete_heartbeat(&mut pulse, is_limited);
    if is_limited {
        pulse.position = Position::START;
        pulse.digest = Digest::default();
    }
    pulse.is_closed = own.is_closed;
    pulse.differing = own.differing;
    pulse.sent = own.sent;
    pulse.sum = own.sum;
    // An empty list lets the follower of a slice know that `/slice/check` has something to compare.
    let digests = node.has_projectors().then(ViewDigests::default);
    write_heartbeat(&pulse, digests.as_ref(), &mut text);
    text.into()
}

/// Shortens an interval by up to a fifth, at random. Otherwise followers that reconnected together
/// after a restart would get their heartbeats at the same moment for ever.
pub(super) fn spread(heartbeat_period: Duration) -> Duration {
    let chance = getrandom::u32().unwrap_or_default();
    heartbeat_period.mul_f64(1.0 - f64::from(chance) / f64::from(u32::MAX) / 5.0)
}
