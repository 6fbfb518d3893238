//! Follows the nodes of a server. The program that runs a [`Link`] opens the connections.
//!
//! The link decides which address to request, and what to do with the answer. It has no network,
//! clock or views.

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::sync::Arc;
use alloc::vec::Vec;

use everview_cluster::{
    Answer, Detection, Entry, Follower, FollowerConfig, FollowerInput, FollowerOutput, Health,
    Heartbeat, History, NodeId, Phi, Role, Session, Timing,
};
use everview_core::json::Json;
use everview_core::{Epoch, NewEvent, Position, Timestamp};

use super::{Decoder, Frame, Pulse, Resume};

/// The longest pause before a server that is down is asked again, in milliseconds.
const LONGEST_PAUSE_MS: u64 = 1_000;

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
/// use everview_protocol::wire::{Link, LinkInput, LinkOutput};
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
    pulse: Option<Pulse>,
    /// The time of the next step, if there is no input before.
    until: Timestamp,
    /// The error in the latest connection, if it was closed because of its content.
    problem: Option<String>,
    /// The index of the node that was asked last.
    pub(crate) asked: usize,
    /// None if the whole log is followed.
    part: Option<Part>,
}

/// The events that pass a filter. Their positions in the engine have no gaps.
#[derive(Debug, Default)]
struct Part {
    /// The address of the events below that of a node, up to the cursor.
    path: String,
    /// The position of each event in the node's log.
    positions: Vec<Position>,
    /// The head of the last heartbeat, if no event came after it.
    quiet: Option<Position>,
    /// The position up to which a node that does not say so has presumably sent all.
    presumed: Position,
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
        (config.timing, config.needs_all) = (timing, true);
        // A user may be waiting.
        config.longest_pause_ms = LONGEST_PAUSE_MS;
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
            part: None,
        }
    }

    /// Follows only the events at a path that ends in `?` or `&`, such as `/events?type=Paid&`.
    pub(crate) fn narrow(&mut self, path: String) {
        self.part = Some(Part { path, ..Part::default() });
    }

    /// Returns the position in the node's log up to which all wanted events have arrived.
    pub(crate) fn reached(&self) -> Position {
        self.part
            .as_ref()
            .map_or(Position::START, |part| part.presumed)
            .max(self.follower.position())
    }

    /// Returns how current the events are.
    pub fn health(&self, now: Timestamp) -> Health {
        self.follower.health(now)
    }

    /// Returns the position of the last event.
    pub const fn position(&self) -> Position {
        match &self.part {
            None => self.follower.position(),
            Some(part) => match part.positions.as_slice().last() {
                Some(last) => *last,
                None => Position::START,
            },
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
    pub const fn pulse(&self) -> Option<&Pulse> {
        self.pulse.as_ref()
    }

    /// Returns the error in the latest connection, if it was closed because of its content.
    pub fn problem(&self) -> Option<&str> {
        self.problem.as_deref()
    }

    /// Handles an input at the time `now`, and adds the resulting actions to `out`.
    pub fn step(&mut self, now: Timestamp, input: LinkInput<'_>, out: &mut Vec<LinkOutput>) {
        match input {
            LinkInput::Closed { request } => {
                self.step_follower(now, FollowerInput::Closed { session: Session(request) }, out);
            }
            LinkInput::Bytes { request, bytes } if request == self.request => {
                self.read(now, request, bytes, out);
            }
            // Bytes of a cancelled request are ignored.
            LinkInput::Tick | LinkInput::Bytes { .. } => {
                self.step_follower(now, FollowerInput::Tick, out);
            }
        }
        out.push(LinkOutput::WaitUntil(self.until));
    }

    fn read(&mut self, now: Timestamp, request: u64, bytes: &[u8], out: &mut Vec<LinkOutput>) {
        // A large event may take long, but its bytes show that the node is alive.
        self.follower.keep_until(now.plus_millis(SUSPICION_MS));
        let mut frames = Vec::new();
        let mut decoder = core::mem::take(&mut self.decoder);
        let fed = decoder.feed(bytes, &mut |frame| frames.push(frame));
        self.decoder = decoder;
        let session = Session(request);
        let mut problem = fed.err().map(|error| error.to_string());
        for frame in frames {
            // An earlier frame may have made the follower choose another node.
            if self.request != request {
                return;
            }
            match self.input(session, frame) {
                Ok(input) => self.step_follower(now, input, out),
                Err(error) => {
                    problem = Some(error);
                    break;
                }
            }
        }
        if problem.is_some() {
            self.problem = problem;
            self.step_follower(now, FollowerInput::Closed { session }, out);
        } else {
            let is_current = self.pulse().is_some_and(|it| it.lineage == self.history.lineage());
            if let Some(sent) =
                self.decoder.notes.sent.filter(|_| is_current && self.part.is_some())
            {
                self.follower.pass_over(sent);
            }
            self.step_follower(now, FollowerInput::Tick, out);
        }
    }

    /// Converts a frame to an input of the follower.
    fn input(&mut self, session: Session, frame: Frame) -> Result<FollowerInput, String> {
        Ok(match frame {
            Frame::Continue { epoch, history, event_id } => {
                self.history = history.clone();
                let answer = Answer::Continue { epoch, history, event_id };
                FollowerInput::Answer { session, answer }
            }
            Frame::Rewind { epoch, history, position } => {
                self.history = history.clone();
                let answer = Answer::RewindTo { epoch, history, position };
                FollowerInput::Answer { session, answer }
            }
            Frame::Event { lineage, position, json } => {
                let term = self.history.terms().iter().rfind(|term| term.lineage == lineage);
                let epoch = term.map(|term| term.epoch).ok_or_else(|| {
                    format!("expected event {position} in a known term, found {lineage}")
                })?;
                let event = event_from(json).ok_or_else(|| {
                    format!("expected a CloudEvent as event {position}, found no JSON with an id")
                })?;
                if let Some(part) = &mut self.part {
                    part.quiet = None;
                    self.follower.pass_over(position.previous());
                }
                let entry = Entry { position, epoch, event: Arc::new(event) };
                FollowerInput::Event { session, epoch: self.history.epoch(), entry }
            }
            Frame::Heartbeat(pulse) => {
                if let Some(part) = self.part.as_mut().filter(|_| self.decoder.notes.sent.is_none())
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
                (self.pulse, self.problem) = (Some(pulse), None);
                FollowerInput::Heartbeat { session, heartbeat }
            }
        })
    }

    fn step_follower(&mut self, now: Timestamp, input: FollowerInput, out: &mut Vec<LinkOutput>) {
        let mut outputs = Vec::new();
        self.follower.step(now, input, &mut outputs);
        for output in outputs {
            out.push(match output {
                FollowerOutput::Connect { node, session, after, .. } => {
                    self.request = session.0;
                    self.decoder = Decoder::default();
                    self.asked = usize::from(node.get());
                    let address = self.addresses[self.asked].trim_end_matches('/');
                    let path = self.part.as_mut().map_or("/events?", |part| {
                        (part.quiet, part.presumed) = (None, Position::START);
                        &part.path
                    });
                    let after = Resume::from(&after);
                    let address = format!("{address}{path}after={after}");
                    LinkOutput::Open { request: self.request, address }
                }
                FollowerOutput::Apply(Entry { mut position, epoch, event }) => {
                    if let Some(Part { positions, .. }) = &mut self.part {
                        positions.push(position);
                        position = Position::new(positions.len() as u64);
                    }
                    LinkOutput::Apply { epoch, position, json: Arc::unwrap_or_clone(event).data }
                }
                FollowerOutput::Rewind(mut position) => {
                    if let Some(Part { positions, .. }) = &mut self.part {
                        let kept = positions.partition_point(|one| *one <= position);
                        if kept == positions.len() {
                            continue;
                        }
                        positions.truncate(kept);
                        position = Position::new(kept as u64);
                    }
                    LinkOutput::Rewind(position)
                }
                FollowerOutput::Forget => LinkOutput::Forget,
                FollowerOutput::WaitUntil(time) => {
                    self.until = time;
                    continue;
                }
                // The follower requests every event, so it gets no snapshot.
                FollowerOutput::Restore(_) | FollowerOutput::Refuse { .. } => continue,
            });
        }
    }
}

/// Converts an event for the follower, which reads only the id. The data is the whole event.
fn event_from(json: String) -> Option<NewEvent> {
    let usual = Json::parse(&json).ok().and_then(|event| event.get("id")?.as_str());
    // Whatever else a node accepts, such as a number for an id, is read as the node reads it.
    let id = usual.map(Into::into).or_else(|| Some(NewEvent::from_json(&json).ok()?.id))?;
    Some(NewEvent {
        id,
        source: String::new(),
        event_type: String::new(),
        subject: String::new(),
        time: None,
        data: json,
    })
}
