//! Turns the messages of a node into inputs of the follower.

use alloc::string::{String, ToString as _};
use alloc::sync::Arc;
use alloc::vec::Vec;

use everview_cluster::{Answer, Entry, FollowerInput, Heartbeat, Lineage, Role, Session};
use everview_core::{Position, Timestamp};

use super::filtered_log::SliceStreams;
use super::{Link, LinkAction, SUSPICION_MS, event_from};
use crate::wire::decode::NodeMessage;
use crate::wire::{Frame, NodeHeartbeat};

/// A received event cannot be part of the log. The link closes the connection.
#[derive(Debug, thiserror::Error)]
pub(super) enum EventError {
    #[error("expected event {position} in a known term, found {lineage}")]
    UnknownTerm { position: Position, lineage: Lineage },
    #[error("expected a CloudEvent as event {position}, found no JSON with an id")]
    NotCloudEvent { position: Position },
}

impl Link {
    pub(super) fn read(
        &mut self,
        now: Timestamp,
        request: u64,
        bytes: &[u8],
        out: &mut Vec<LinkAction>,
    ) {
        // A large event may take long, but its bytes show that the node is alive.
        self.follower.keep_until(now.plus_millis(SUSPICION_MS));
        let mut messages = Vec::new();
        let fed = self.decoder.decode(bytes, &mut |message| messages.push(message));
        let mut problem = fed.err().map(|error| error.to_string());
        messages.extend(
            problem.as_ref().and_then(|_| self.decoder.take_part()).map(NodeMessage::Chunk),
        );
        for message in messages {
            // An earlier frame may have made the follower choose another node.
            if self.request != request {
                return;
            }
            if let Err(error) = self.receive(now, message, out) {
                problem = Some(error.to_string());
                break;
            }
        }
        if problem.is_some() {
            // Later events of the chunk would leave a gap, which a filter does not notice.
            self.decoder.take_part();
            self.problem = problem;
            self.step_follower(now, FollowerInput::Closed { session: Session(request) }, out);
        } else {
            self.receive_overdue(now, out);
            self.step_follower(now, FollowerInput::Tick, out);
        }
    }

    fn receive(
        &mut self,
        now: Timestamp,
        message: NodeMessage,
        out: &mut Vec<LinkAction>,
    ) -> Result<(), EventError> {
        let session = Session(self.request);
        self.is_refilling &= self.received() < self.head;
        let answer = match message {
            NodeMessage::Frame(Frame::Continue { epoch, history, mut event_id }) => {
                // The event at the cursor may have left the slice, so the node does not name it.
                if self.slice().is_some() {
                    event_id = self.follower.cursor().event_id;
                }
                self.confirm_snapshot(&history);
                self.history = history.clone();
                Answer::Continue { epoch, history, event_id }
            }
            NodeMessage::Frame(Frame::Rewind { epoch, history, position }) => {
                self.history = history.clone();
                self.is_refilling = self.filtered.is_none();
                Answer::RewindTo { epoch, history, position }
            }
            NodeMessage::Frame(Frame::Event { lineage, position, json }) => {
                return self.receive_event(now, lineage, position, json, out);
            }
            NodeMessage::Chunk(chunk) => return self.receive_chunk(now, &chunk, out),
            NodeMessage::Block { lineage, head, block } => {
                self.head = head;
                return self.receive_block(now, lineage, block, out);
            }
            NodeMessage::Frame(Frame::Heartbeat(pulse)) => {
                // With a filter, a node that is written to may never have sent all up to its latest head.
                let heads = [self.head, pulse.head];
                self.receive_heartbeat(now, pulse, out);
                for head in heads {
                    self.release_at(head, out);
                }
                return Ok(());
            }
            NodeMessage::Left(_) | NodeMessage::Begin if self.followed_slice().is_none() => {
                return Ok(());
            }
            NodeMessage::Left(streams) => {
                self.receive_left(&streams);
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
                self.require_past();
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

    pub(super) fn receive_event(
        &mut self,
        now: Timestamp,
        lineage: Lineage,
        position: Position,
        json: String,
        out: &mut Vec<LinkAction>,
    ) -> Result<(), EventError> {
        let entry = self.entry(lineage, position, json)?;
        let cursor = self.follower.position();
        let entry = match self.followed_slice() {
            Some(slice) => slice.receive(entry, cursor),
            None => Some(entry),
        };
        if let Some(entry) = entry {
            self.pass_on(now, entry, out);
            self.release_at(self.head, out);
        }
        Ok(())
    }

    pub(super) fn followed_slice(&mut self) -> Option<&mut SliceStreams> {
        self.follower.node()?;
        self.filtered.as_mut()?.slice.as_mut()
    }

    pub(super) fn entry(
        &self,
        lineage: Lineage,
        position: Position,
        json: String,
    ) -> Result<Entry, EventError> {
        let term = self.history.terms().iter().rfind(|term| term.lineage == lineage);
        let epoch =
            term.map(|term| term.epoch).ok_or(EventError::UnknownTerm { position, lineage })?;
        let event = event_from(json, self.slice().is_some())
            .ok_or(EventError::NotCloudEvent { position })?;
        Ok(Entry { position, epoch, event: Arc::new(event) })
    }

    /// Gives the follower an event after its cursor.
    fn pass_on(&mut self, now: Timestamp, entry: Entry, out: &mut Vec<LinkAction>) {
        if self.filtered.is_some() {
            self.follower.pass_over(entry.position.previous());
        }
        let session = Session(self.request);
        let epoch = self.history.epoch();
        self.step_follower(now, FollowerInput::Event { session, epoch, entry }, out);
    }

    fn receive_heartbeat(
        &mut self,
        now: Timestamp,
        pulse: NodeHeartbeat,
        out: &mut Vec<LinkAction>,
    ) {
        let NodeHeartbeat { sent, sum, .. } = pulse;
        let heartbeat = Heartbeat {
            node: self.follower.node().unwrap_or_default(),
            // A standby has the same log as its leader, so it can be followed too.
            role: Role::Leader,
            epoch: pulse.epoch,
            lineage: pulse.lineage,
            // With a filter, the events up to the head need not come.
            head: if self.filtered.is_some() { Position::START } else { pulse.head },
        };
        self.head = pulse.head;
        self.pulse = Some(pulse);
        self.problem = None;
        let session = Session(self.request);
        self.step_follower(now, FollowerInput::Heartbeat { session, heartbeat }, out);
        if self.slice().is_some_and(SliceStreams::is_waiting) {
            self.require_past();
        }
        let is_followed = self.follower.node().is_some();
        let (Some(filtered), Some(sent), true) = (&mut self.filtered, sent, is_followed) else {
            return;
        };
        if filtered.slice.is_some() {
            let proven = sum.and_then(|sum| filtered.prove(sum, self.follower.position()));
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
}
