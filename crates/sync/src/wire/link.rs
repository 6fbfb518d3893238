//! Follows the nodes of a server. The program that runs a [`Link`] opens the connections.
//!
//! The link decides which address to request, and what to do with the answer. It has no network,
//! clock or views.

mod chunks;
mod filtered_log;
mod open_transaction;
mod persistence;
mod snapshot;

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::sync::Arc;
use alloc::vec::Vec;

use everview_cluster::{
    Answer, Cursor, Detection, Entry, Follower, FollowerConfig, FollowerInput, FollowerOutput,
    Health, Heartbeat, History, Lineage, NodeId, Phi, Role, Session, Timing,
};
use everview_core::json::Json;
use everview_core::{Epoch, NewEvent, Position, Timestamp};

use super::decode::NodeMessage;
use super::{Decoder, Frame, NodeHeartbeat, PulseNotes, Resume, transaction};
pub(crate) use filtered_log::SliceProof;
use filtered_log::{FilteredLog, SliceStreams};
pub(super) use filtered_log::{LogSplice, SplicedEvent};
use open_transaction::OpenTransaction;

/// The longest pause before a server that is down is asked again, in milliseconds.
const MAX_PAUSE_MS: u64 = 1_000;

/// The time for which a node may be silent before another one is asked, in milliseconds.
pub(crate) const SUSPICION_MS: i64 = 1_200;

/// The same if there is no other node.
pub(crate) const LONE_SUSPICION_MS: i64 = 3_000;

/// An input of a link.
#[derive(Debug, Clone, Copy)]
pub enum LinkInput<'a> {
    /// Time has passed.
    Tick,
    /// Bytes of an answer arrived.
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
    /// Cancel the current request, and request this address with `Accept: text/event-stream`.
    Open {
        /// The number of the request, which its answer is passed on with.
        request: u64,
        /// The address.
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

/// Follows the nodes at a list of addresses.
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
    /// The address of each node, by the number of the node.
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
    part: Option<FilteredLog>,
    /// The last position of the node's log, as a heartbeat or a piece has told it.
    pub(crate) head: Position,
    /// The time since which events wait for the end of their piece.
    held_since: Option<Timestamp>,
    /// The changes that wait for the end of their transaction.
    held: Option<OpenTransaction>,
    /// True if it has begun after a snapshot that no node has gone on from.
    pub(crate) is_unconfirmed: bool,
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
    Splice(LogSplice),
}

impl Link {
    /// Creates a link to the nodes at these addresses. It begins with the first. `seed` is for the
    /// random pauses between attempts.
    ///
    /// # Panics
    ///
    /// Panics if there are no addresses.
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
        config.longest_pause_ms = MAX_PAUSE_MS;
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
            part: None,
            head: Position::START,
            held_since: None,
            held: None,
            is_unconfirmed: false,
        }
    }

    /// Follows only the events at a path that ends in `?` or `&`, such as `/events?type=Paid&`.
    pub(crate) fn narrow(&mut self, path: String) {
        self.part = Some(FilteredLog { path, ..FilteredLog::default() });
    }

    /// Follows only the streams that the key or token may read.
    pub(crate) fn narrow_to_slice(&mut self) {
        let slice = Some(SliceStreams::default());
        self.part = Some(FilteredLog { path: "/slice?".into(), slice, ..FilteredLog::default() });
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
        let at = usize::try_from(position.get().checked_sub(1)?).ok()?;
        // Of the events in a snapshot, only the last has its own position.
        positions.get(at).filter(|it| positions.get(at + 1) != Some(it)).copied()
    }

    /// Returns the position in the node's log up to which all wanted events were passed on.
    pub(crate) fn reached(&self) -> Position {
        self.held.as_ref().map_or_else(|| self.received(), |held| held.after)
    }

    /// Returns the position of the last event that has arrived, also within a transaction.
    pub(crate) fn last_received(&self) -> Position {
        let last = |part: &FilteredLog| part.positions.last().copied().unwrap_or_default();
        self.part.as_ref().map_or(self.follower.position(), last)
    }

    /// Returns the position in the node's log up to which all wanted events have arrived.
    pub(crate) fn received(&self) -> Position {
        self.part
            .as_ref()
            .map_or(Position::START, |part| part.presumed)
            .max(self.follower.position())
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
            (Some([]), _) => Position::START,
            (None, Some(held)) => held.after,
            (None, None) => self.follower.position(),
        }
    }

    /// Returns the latest known epoch.
    pub const fn epoch(&self) -> Epoch {
        self.follower.epoch()
    }

    /// Returns the address of the followed node.
    pub fn address(&self) -> Option<&str> {
        let node = self.follower.node()?;
        self.addresses.get(usize::from(node.get())).map(String::as_str)
    }

    /// Returns the addresses of all nodes.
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
            match action {
                LinkAction::Link(output) => out.push(output),
                LinkAction::Lines { epoch, last, lines } => {
                    let first = last.get() - lines.matches('\n').count() as u64;
                    for (position, json) in (first..).zip(lines.split('\n')) {
                        let position = Position::new(position);
                        let json = json.into();
                        out.push(LinkOutput::Apply { epoch, position, json });
                    }
                }
                LinkAction::Splice(_) => {}
            }
        }
    }

    pub(super) fn act(&mut self, now: Timestamp, input: LinkInput<'_>) -> Vec<LinkAction> {
        let mut out = Vec::new();
        match input {
            LinkInput::Closed { request } => {
                if request == self.request {
                    self.hear_unfinished(now, &mut out);
                }
                let session = Session(request);
                self.step_follower(now, FollowerInput::Closed { session }, &mut out);
            }
            LinkInput::Bytes { request, bytes } if request == self.request => {
                self.read(now, request, bytes, &mut out);
            }
            // Bytes of a cancelled request are ignored.
            LinkInput::Tick | LinkInput::Bytes { .. } => {
                self.hear_overdue(now, &mut out);
                self.step_follower(now, FollowerInput::Tick, &mut out);
            }
        }
        out.push(LinkAction::Link(LinkOutput::WaitUntil(self.until)));
        out
    }

    fn read(&mut self, now: Timestamp, request: u64, bytes: &[u8], out: &mut Vec<LinkAction>) {
        // A large event may take long, but its bytes show that the node is alive.
        self.follower.keep_until(now.plus_millis(SUSPICION_MS));
        let mut messages = Vec::new();
        let fed = self.decoder.hear(bytes, &mut |heard| messages.push(heard));
        let mut problem = fed.err().map(|error| error.to_string());
        messages.extend(
            problem.as_ref().and_then(|_| self.decoder.take_part()).map(NodeMessage::Piece),
        );
        for heard in messages {
            // An earlier frame may have made the follower choose another node.
            if self.request != request {
                return;
            }
            if let Err(error) = self.hear(now, heard, out) {
                problem = Some(error);
                break;
            }
        }
        if problem.is_some() {
            // Later events of the piece would leave a gap, which a filter does not notice.
            self.decoder.take_part();
            self.problem = problem;
            self.step_follower(now, FollowerInput::Closed { session: Session(request) }, out);
        } else {
            self.hear_overdue(now, out);
            self.step_follower(now, FollowerInput::Tick, out);
        }
    }

    fn hear(
        &mut self,
        now: Timestamp,
        heard: NodeMessage,
        out: &mut Vec<LinkAction>,
    ) -> Result<(), String> {
        let session = Session(self.request);
        let answer = match heard {
            NodeMessage::Frame(Frame::Continue { epoch, history, mut event_id }, _) => {
                // The event at the cursor may have left the slice, so the node does not name it.
                if self.slice().is_some() {
                    event_id = self.follower.cursor().event_id;
                }
                self.confirm_snapshot(&history);
                self.history = history.clone();
                Answer::Continue { epoch, history, event_id }
            }
            NodeMessage::Frame(Frame::Rewind { epoch, history, position }, _) => {
                self.history = history.clone();
                Answer::RewindTo { epoch, history, position }
            }
            NodeMessage::Frame(Frame::Event { lineage, position, json }, _) => {
                return self.hear_event(now, lineage, position, json, out);
            }
            NodeMessage::Piece(piece) => return self.hear_chunk(now, &piece, out),
            NodeMessage::Frame(Frame::Heartbeat(pulse), notes) => {
                // With a filter, a node that is written to may never have sent all up to its latest head.
                let heads = [self.head, pulse.head];
                self.hear_heartbeat(now, pulse, notes, out);
                for head in heads {
                    self.release_at(head, out);
                }
                return Ok(());
            }
            NodeMessage::Left(_) | NodeMessage::Begin if self.followed_slice().is_none() => {
                return Ok(());
            }
            NodeMessage::Left(streams) => {
                self.hear_left(&streams);
                return Ok(());
            }
            NodeMessage::Begin => {
                self.hold_all();
                return Ok(());
            }
            NodeMessage::End => {
                if self.follower.node().is_some()
                    && !self.slice().is_some_and(SliceStreams::is_waiting)
                {
                    self.release(out);
                }
                return Ok(());
            }
            NodeMessage::Compare => {
                if let Some(slice) = self.followed_slice() {
                    slice.must_list = true;
                    let mut outputs = Vec::new();
                    self.follower.ask_again(now, &mut outputs);
                    self.carry_out(outputs, out);
                }
                return Ok(());
            }
        };
        self.step_follower(now, FollowerInput::Answer { session, answer }, out);
        Ok(())
    }

    fn hear_event(
        &mut self,
        now: Timestamp,
        lineage: Lineage,
        position: Position,
        json: String,
        out: &mut Vec<LinkAction>,
    ) -> Result<(), String> {
        let entry = self.entry(lineage, position, json)?;
        let cursor = self.follower.position();
        let entry = match self.followed_slice() {
            Some(slice) => slice.hear(entry, cursor),
            None => Some(entry),
        };
        if let Some(entry) = entry {
            self.pass_on(now, entry, out);
            self.release_at(self.head, out);
        }
        Ok(())
    }

    fn slice(&self) -> Option<&SliceStreams> {
        self.part.as_ref()?.slice.as_ref()
    }

    fn followed_slice(&mut self) -> Option<&mut SliceStreams> {
        self.follower.node()?;
        self.part.as_mut()?.slice.as_mut()
    }

    fn entry(&self, lineage: Lineage, position: Position, json: String) -> Result<Entry, String> {
        let term = self.history.terms().iter().rfind(|term| term.lineage == lineage);
        let epoch = term
            .map(|term| term.epoch)
            .ok_or_else(|| format!("expected event {position} in a known term, found {lineage}"))?;
        let event = event_from(json, self.slice().is_some()).ok_or_else(|| {
            format!("expected a CloudEvent as event {position}, found no JSON with an id")
        })?;
        Ok(Entry { position, epoch, event: Arc::new(event) })
    }

    /// Gives the follower an event after its cursor.
    fn pass_on(&mut self, now: Timestamp, entry: Entry, out: &mut Vec<LinkAction>) {
        if let Some(part) = &mut self.part {
            part.quiet = None;
            self.follower.pass_over(entry.position.previous());
        }
        let session = Session(self.request);
        let epoch = self.history.epoch();
        self.step_follower(now, FollowerInput::Event { session, epoch, entry }, out);
    }

    fn hear_heartbeat(
        &mut self,
        now: Timestamp,
        pulse: NodeHeartbeat,
        notes: PulseNotes,
        out: &mut Vec<LinkAction>,
    ) {
        if let Some(part) = &mut self.part
            && notes.sent.is_none()
            && part.slice.is_none()
        {
            part.presumed = part.quiet.replace(pulse.head).unwrap_or(part.presumed);
        }
        let heartbeat = Heartbeat {
            node: self.follower.node().unwrap_or_default(),
            // A standby has the same log as its leader, so it can be followed too.
            role: Role::Leader,
            epoch: pulse.epoch,
            lineage: pulse.lineage,
            // With a filter, the events up to the head need not come.
            head: if self.part.is_some() { Position::START } else { pulse.head },
        };
        self.head = pulse.head;
        self.pulse = Some(pulse);
        self.problem = None;
        let session = Session(self.request);
        self.step_follower(now, FollowerInput::Heartbeat { session, heartbeat }, out);
        let is_followed = self.follower.node().is_some();
        let (Some(part), Some(sent), true) = (&mut self.part, notes.sent, is_followed) else {
            return;
        };
        if part.slice.is_some() {
            let proven = notes.sum.and_then(|sum| part.prove(sum, self.follower.position()));
            let Some((splice, later)) = proven else { return };
            self.release(out);
            out.extend(splice.map(LinkAction::Splice));
            for entry in later {
                self.pass_on(now, entry, out);
            }
            self.release(out);
        }
        self.follower.pass_over(sent);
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
                    self.decoder = Decoder::default();
                    self.held_since = None;
                    self.asked = usize::from(node.get());
                    LinkOutput::Open { request: self.request, address: self.ask(&after) }
                }
                FollowerOutput::Apply(Entry { position: in_log, epoch, event }) => {
                    let part = self.part.as_mut();
                    let position = part.map_or(in_log, |part| part.push(in_log, &event.subject));
                    let json = Arc::unwrap_or_clone(event).data;
                    let is_end = transaction::is_end(&json);
                    let apply = LinkAction::Link(LinkOutput::Apply { epoch, position, json });
                    self.deliver(apply, in_log, is_end, out);
                    continue;
                }
                FollowerOutput::Rewind(last) => {
                    let kept = self.part.as_mut().map_or(Some(last), |part| part.rewind(last));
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

    /// Returns the address of the next request, and notes its body.
    fn ask(&mut self, after: &Cursor) -> String {
        let mut path = "/events?";
        let mut end = String::new();
        if let Some(part) = &mut self.part {
            part.quiet = None;
            part.presumed = Position::START;
            path = &part.path;
            if let Some(slice) = &mut part.slice {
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
    })
}
