//! Adapts the follower of `everview-cluster` to server-sent events.
//!
//! A [`Link`] decides which URL to request, and turns the response into appends and rewinds. It has
//! no network, clock or views: the program that runs it opens the connections.
//!
//! With a filter or a slice, the engine numbers its events without gaps, and `FilteredLog` maps
//! these positions to the node's. `OpenTransaction` holds changes back until their transaction
//! ends.

mod blocks;
mod chunks;
mod filtered_log;
mod open_transaction;
mod persistence;
mod receive;
mod snapshot;
mod stored_past;

use alloc::boxed::Box;
use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use everview_cluster::{
    Cursor, Detection, Entry, Follower, FollowerConfig, FollowerInput, FollowerOutput, Health,
    History, NodeId, Phi, Session, Timing,
};
use everview_core::json::Json;
use everview_core::{Epoch, NewEvent, Position, StoredBlock, Timestamp};

use super::block::json_lines;
use super::{Decoder, NodeHeartbeat, Resume, transaction};
pub(crate) use filtered_log::SliceProof;
use filtered_log::{FilteredLog, SliceStreams};
pub(super) use filtered_log::{LogSplice, SplicedEvent};
use open_transaction::OpenTransaction;
pub(crate) use stored_past::PastSummary;
use stored_past::StoredPast;

/// The maximum backoff before a server that is down is asked again, in milliseconds.
const MAX_BACKOFF_MS: u64 = 1_000;

/// The time for which a node may be silent before another one is asked, in milliseconds.
pub(crate) const SUSPICION_MS: i64 = 1_200;

/// The time for which the only node may be silent, in milliseconds.
pub(crate) const LONE_SUSPICION_MS: i64 = 3_000;

/// An input of a link.
#[derive(Debug, Clone, Copy)]
pub enum LinkInput<'a> {
    /// Time has passed.
    Tick,
    /// Bytes of a response arrived.
    Bytes {
        /// The number of the request.
        request: u64,
        /// The bytes.
        bytes: &'a [u8],
    },
    /// A request failed or ended.
    Closed {
        /// The number of the request.
        request: u64,
    },
}

/// An action for the program that runs the link.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LinkOutput {
    /// Cancel the current request, and request this URL with `Accept: text/event-stream`.
    Open {
        /// The number of the request, which its response is passed on with.
        request: u64,
        /// The URL.
        address: String,
    },
    /// Append this event, which is the next one, and fold it.
    Apply {
        /// The epoch in which it was accepted.
        epoch: Epoch,
        /// Its position.
        position: Position,
        /// The event as the server received it: a `CloudEvent` in JSON.
        json: String,
    },
    /// Remove the events after this position.
    Rewind(Position),
    /// Remove all events.
    Forget,
    /// Call `step` again at this time, if there is no input before. It is the last output of every
    /// step.
    WaitUntil(Timestamp),
}

/// Follows the nodes at a list of URLs.
///
/// ```
/// use everview_core::Timestamp;
/// use everview_sync::wire::{Link, LinkInput, LinkOutput};
///
/// let mut link = Link::new(vec!["http://localhost:4300".into()], 7, Timestamp::from_millis(0));
/// let mut out = Vec::new();
/// link.step(Timestamp::from_millis(0), LinkInput::Tick, &mut out);
/// let LinkOutput::Open { address, .. } = &out[0] else { panic!("{out:?}") };
/// assert_eq!(address, "http://localhost:4300/events?after=0");
/// ```
#[derive(Debug)]
pub struct Link {
    pub(crate) follower: Follower,
    /// The URL of each node, by the number of the node.
    addresses: Vec<String>,
    pub(crate) decoder: Decoder,
    request: u64,
    /// The history of the followed log.
    history: History,
    pulse: Option<NodeHeartbeat>,
    /// The time of the next step, if there is no input before.
    until: Timestamp,
    /// The error in the latest connection, if it was closed because of its content.
    problem: Option<String>,
    /// The index of the node that was asked last.
    pub(crate) asked: usize,
    /// The body of the latest request, if it is a `POST`.
    pub(crate) body: Option<String>,
    /// None if the whole log is followed.
    filtered: Option<FilteredLog>,
    /// The last position of the node's log, as a heartbeat or a chunk has reported it.
    pub(crate) head: Position,
    /// True from a rewind of the whole log until the events up to the head have come again.
    pub(crate) is_refilling: bool,
    /// The time since which events wait for the end of their chunk.
    chunk_since: Option<Timestamp>,
    /// The changes that wait for the end of their transaction.
    held: Option<OpenTransaction>,
    /// True if it has begun after a snapshot that no node has gone on from.
    pub(crate) is_unconfirmed: bool,
    /// False if the connection before the latest request has failed within its first block.
    pub(crate) wants_blocks: bool,
    /// The stored events before those that were passed on, if it has resumed without reading them.
    past: Option<Box<StoredPast>>,
}

/// An output of a link, with those that only a mirror takes.
#[derive(Debug)]
pub(super) enum LinkAction {
    Link(LinkOutput),
    /// Append these events, a line each.
    Lines {
        epoch: Epoch,
        last: Position,
        lines: String,
    },
    /// Append the events of a block.
    Block {
        epoch: Epoch,
        last: Position,
        block: Box<StoredBlock>,
    },
    Splice(LogSplice),
}

impl Link {
    /// Creates a link to the nodes at these URLs. It begins with the first. `seed` is for the
    /// jitter of backoffs.
    ///
    /// # Panics
    ///
    /// Panics if there are no URLs.
    pub fn new(addresses: Vec<String>, seed: u64, now: Timestamp) -> Self {
        let nodes = (0..=u8::MAX).take(addresses.len()).map(NodeId::new).collect();
        // A request over a slow network may take a second to be answered.
        let timing = Timing {
            heartbeat_ms: 1_000,
            // Leaving a node after two missed heartbeats helps only if there is another one.
            suspicion_ms: if addresses.len() == 1 { LONE_SUSPICION_MS } else { SUSPICION_MS },
            detection: Detection::Phi(Phi::usual(1_000)),
            ..Timing::default()
        };
        let mut config = FollowerConfig::new(nodes, seed);
        config.timing = timing;
        config.needs_all = true;
        // A user may be waiting.
        config.longest_pause_ms = MAX_BACKOFF_MS;
        Self {
            follower: Follower::new(config, now),
            addresses,
            decoder: Decoder::default(),
            request: 0,
            history: History::default(),
            pulse: None,
            until: now,
            problem: None,
            asked: 0,
            body: None,
            filtered: None,
            head: Position::START,
            is_refilling: false,
            chunk_since: None,
            held: None,
            is_unconfirmed: false,
            wants_blocks: true,
            past: None,
        }
    }

    /// Follows only the events at a path that ends in `?` or `&`, such as `/events?type=Paid&`.
    pub(crate) fn narrow(&mut self, path: String) {
        self.filtered = Some(FilteredLog { path, ..FilteredLog::default() });
    }

    /// Follows only the streams that the key or token may read.
    pub(crate) fn narrow_to_slice(&mut self) {
        let slice = Some(SliceStreams::default());
        self.filtered =
            Some(FilteredLog { path: "/slice?".into(), slice, ..FilteredLog::default() });
    }

    /// Returns whether the slice equals the node's, or none if no slice is followed.
    pub(crate) fn proof(&self) -> Option<SliceProof> {
        self.slice().map(|slice| slice.proof)
    }

    /// Returns the position in the node's log of the event at a position of the engine. The two
    /// differ if only a part of the log is followed.
    pub fn server_position(&self, position: Position) -> Option<Position> {
        let Some(positions) = self.positions() else {
            return Some(position).filter(|it| (Position::new(1)..=self.position()).contains(it));
        };
        let (snapshot_events, snapshot_end) = self.snapshot();
        match position.get().checked_sub(snapshot_events)?.checked_sub(1) {
            Some(at) => positions.get(usize::try_from(at).ok()?).copied(),
            // Of the events in a snapshot, only the last has a known position.
            None => (0 < snapshot_events).then_some(snapshot_end),
        }
    }

    /// Returns the number of events in the snapshot of a slice, and the position of their last one in the node's log.
    const fn snapshot(&self) -> (u64, Position) {
        match &self.filtered {
            Some(filtered) => (filtered.snapshot_events, filtered.snapshot_end),
            None => (0, Position::START),
        }
    }

    /// Returns the position in the node's log up to which all wanted events were passed on.
    pub(crate) fn reached(&self) -> Position {
        self.held.as_ref().map_or_else(|| self.received(), |held| held.after)
    }

    /// Returns the position of the last event that has arrived, also within a transaction.
    pub(crate) fn last_received(&self) -> Position {
        let last =
            |filtered: &FilteredLog| *filtered.positions.last().unwrap_or(&filtered.snapshot_end);
        self.filtered.as_ref().map_or(self.follower.position(), last)
    }

    /// Returns the position in the node's log up to which all wanted events have arrived.
    pub(crate) fn received(&self) -> Position {
        self.follower.position()
    }

    /// Drops the rest of the current response, and asks the same node again at a time.
    pub(crate) fn pause_until(&mut self, time: Timestamp) {
        self.decoder.take_part();
        self.follower.pause_until(time);
    }

    /// Returns how current the events are.
    pub fn health(&self, now: Timestamp) -> Health {
        self.follower.health(now)
    }

    /// Returns the position of the last event that was passed on. Events wait for the end of their
    /// [`transaction`].
    pub const fn position(&self) -> Position {
        match (self.positions(), &self.held) {
            (Some([.., last]), _) => *last,
            (Some([]), _) => self.snapshot().1,
            (None, Some(held)) => held.after,
            (None, None) => self.follower.position(),
        }
    }

    /// Returns the latest known epoch.
    pub const fn epoch(&self) -> Epoch {
        self.follower.epoch()
    }

    /// Returns the URL of the followed node.
    pub fn address(&self) -> Option<&str> {
        let node = self.follower.node()?;
        self.addresses.get(usize::from(node.get())).map(String::as_str)
    }

    /// Returns the URLs of all nodes.
    pub fn addresses(&self) -> &[String] {
        &self.addresses
    }

    /// Returns the last state that the node sent.
    pub const fn pulse(&self) -> Option<&NodeHeartbeat> {
        self.pulse.as_ref()
    }

    /// Returns the error in the latest connection, if it was closed because of its content.
    pub fn problem(&self) -> Option<&str> {
        self.problem.as_deref()
    }

    /// Handles an input at the time `now`, and adds the resulting actions to `out`.
    pub fn step(&mut self, now: Timestamp, input: LinkInput<'_>, out: &mut Vec<LinkOutput>) {
        for action in self.act(now, input) {
            let (epoch, last, lines) = match action {
                LinkAction::Link(output) => {
                    out.push(output);
                    continue;
                }
                LinkAction::Lines { epoch, last, lines } => (epoch, last, lines),
                LinkAction::Block { epoch, last, block } => (epoch, last, json_lines(&block)),
                LinkAction::Splice(_) => continue,
            };
            let first = last.get() - lines.matches('\n').count() as u64;
            for (position, json) in (first..).zip(lines.split('\n')) {
                let position = Position::new(position);
                out.push(LinkOutput::Apply { epoch, position, json: json.into() });
            }
        }
    }

    pub(super) fn act(&mut self, now: Timestamp, input: LinkInput<'_>) -> Vec<LinkAction> {
        let mut out = Vec::new();
        match input {
            LinkInput::Closed { request } => {
                if request == self.request {
                    self.receive_unfinished(now, &mut out);
                }
                let session = Session(request);
                self.step_follower(now, FollowerInput::Closed { session }, &mut out);
            }
            LinkInput::Bytes { request, bytes } if request == self.request => {
                self.read(now, request, bytes, &mut out);
            }
            // Bytes of a cancelled request are ignored.
            LinkInput::Tick | LinkInput::Bytes { .. } => {
                self.receive_overdue(now, &mut out);
                self.step_follower(now, FollowerInput::Tick, &mut out);
            }
        }
        out.push(LinkAction::Link(LinkOutput::WaitUntil(self.until)));
        out
    }

    fn slice(&self) -> Option<&SliceStreams> {
        self.filtered.as_ref()?.slice.as_ref()
    }

    fn step_follower(&mut self, now: Timestamp, input: FollowerInput, out: &mut Vec<LinkAction>) {
        let mut outputs = Vec::new();
        self.follower.step(now, input, &mut outputs);
        self.carry_out(outputs, out);
    }

    fn carry_out(&mut self, outputs: Vec<FollowerOutput>, out: &mut Vec<LinkAction>) {
        for output in outputs {
            let output = match output {
                FollowerOutput::Connect { node, session, after, .. } => {
                    self.request = session.0;
                    self.wants_blocks = !self.decoder.is_in_first_block();
                    self.decoder = Decoder::default();
                    self.chunk_since = None;
                    self.asked = usize::from(node.get());
                    LinkOutput::Open { request: self.request, address: self.ask(&after) }
                }
                FollowerOutput::Apply(Entry { position: in_log, epoch, event }) => {
                    let filtered = self.filtered.as_mut();
                    let position =
                        filtered.map_or(in_log, |filtered| filtered.push(in_log, &event.subject));
                    let json = Arc::unwrap_or_clone(event).data;
                    let is_end = transaction::is_end(&json);
                    let apply = LinkAction::Link(LinkOutput::Apply { epoch, position, json });
                    self.deliver(apply, in_log, is_end, out);
                    continue;
                }
                FollowerOutput::Rewind(last) => {
                    self.require_past();
                    let kept =
                        self.filtered.as_mut().map_or(Some(last), |filtered| filtered.rewind(last));
                    self.deliver_rewind(
                        kept.map(LinkOutput::Rewind).map(LinkAction::Link),
                        last,
                        out,
                    );
                    continue;
                }
                FollowerOutput::Forget => {
                    self.held = None;
                    LinkOutput::Forget
                }
                FollowerOutput::WaitUntil(time) => {
                    self.until = time;
                    continue;
                }
                // The follower requests every event, so it gets no snapshot.
                FollowerOutput::Restore(_) | FollowerOutput::Refuse { .. } => continue,
            };
            out.push(LinkAction::Link(output));
        }
    }

    /// Returns the URL of the next request, and notes its body.
    fn ask(&mut self, after: &Cursor) -> String {
        let mut path = "/events?";
        let mut end = String::new();
        if let Some(filtered) = &mut self.filtered {
            path = &filtered.path;
            if let Some(slice) = &mut filtered.slice {
                (end, self.body) = slice.ask(after.position);
            }
        }
        let node = self.addresses[self.asked].trim_end_matches('/');
        format!("{node}{path}after={}{end}", Resume::from(after))
    }
}

/// Converts an event for the follower, which reads only the id. The data is the whole event.
fn event_from(json: String, needs_subject: bool) -> Option<NewEvent> {
    let usual = Json::parse(&json).ok().and_then(|event| {
        let subject = if needs_subject { event.get("subject")?.as_str()? } else { "".into() };
        Some((event.get("id")?.as_str()?.into(), subject.into()))
    });
    // Whatever else a node accepts, such as a number for an id, is read as the node reads it.
    let unusual = || NewEvent::from_json(&json).ok().map(|event| (event.id, event.subject));
    let (id, subject) = usual.or_else(unusual)?;
    Some(NewEvent {
        id,
        source: String::new(),
        event_type: String::new(),
        subject,
        time: None,
        data: json,
        attributes: Vec::new(),
    })
}
