//! Serving clients: their commands are decided, and events are sent to them.

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, VecDeque};

use everview_core::command::{Command, DispatchError, Outcome};
use everview_core::{NewEvent, Position, Timestamp};

use super::durable::AppendCondition;
use super::{Durable, Node, Note, Output, Replication, RoleState, Serve, StepContext};
use crate::{
    Answer, ClientId, Cursor, Heartbeat, NodeId, Reply, Request, Response, Role, Session, Snapshot,
    Ticket,
};

#[derive(Debug, Default)]
pub(super) struct Clients {
    followers: BTreeMap<ClientId, ClientSubscription>,
    /// Clients that asked for a leader before one was known.
    held: BTreeMap<ClientId, HeldRequest>,
    /// Replies that wait for a quorum, in the order of the log.
    pending_replies: VecDeque<PendingReply>,
}

#[derive(Debug)]
struct ClientSubscription {
    session: Session,
    sent: Position,
}

/// A request that is answered once there is a leader.
#[derive(Debug)]
struct HeldRequest {
    session: Session,
    after: Cursor,
    silent: Option<NodeId>,
    needs_all: bool,
    since: Timestamp,
}

#[derive(Debug)]
struct PendingReply {
    /// The position that has to be committed first.
    until: Position,
    client: ClientId,
    ticket: Ticket,
    reply: Reply,
}

impl Clients {
    pub(super) fn send_heartbeats(&self, ctx: &mut StepContext<'_>, heartbeat: Heartbeat) {
        let followers =
            self.followers.iter().map(|(&client, following)| (client, following.session));
        let held = self.held.iter().map(|(&client, held)| (client, held.session));
        for (client, session) in followers.chain(held) {
            let response = Response::Heartbeat { session, heartbeat };
            ctx.out.push(Output::Respond { client, response });
        }
    }

    pub(super) fn shift(&mut self, millis: i64) {
        for held in self.held.values_mut() {
            held.since = held.since.plus_millis(millis);
        }
    }

    /// Tells every client that this node no longer leads.
    pub(super) fn dismiss_clients(&mut self, ctx: &mut StepContext<'_>, heartbeat: Heartbeat) {
        self.send_heartbeats(ctx, heartbeat);
        self.followers.clear();
        for PendingReply { client, ticket, .. } in self.pending_replies.drain(..) {
            let response = Response::Reply { ticket, reply: Reply::Unknown };
            ctx.out.push(Output::Respond { client, response });
        }
    }
}

impl Node {
    pub(super) fn receive_request(
        &mut self,
        ctx: &mut StepContext<'_>,
        client: ClientId,
        request: Request,
    ) {
        match request {
            Request::Resume { session, after, silent, needs_all } => {
                let held = HeldRequest { session, after, silent, needs_all, since: ctx.now };
                if let Some(answer) = self.answer(client, &held) {
                    let response = Response::Answer { session, answer };
                    ctx.out.push(Output::Respond { client, response });
                    self.respond_to_clients(ctx);
                } else {
                    let heartbeat = self.heartbeat();
                    let response = Response::Heartbeat { session, heartbeat };
                    ctx.out.push(Output::Respond { client, response });
                    self.clients.held.insert(client, held);
                }
            }
            Request::Dispatch { ticket, command } => {
                self.dispatch(ctx, client, ticket, command);
            }
            Request::Append { ticket, epoch, stream, expected_version, events } => {
                let condition =
                    AppendCondition { epoch, stream: &stream, version: expected_version };
                self.decide_and_reply(ctx, client, ticket, |node, _| {
                    node.append(condition, &events)
                });
            }
        }
    }

    /// Answers the clients that wait for a leader, if there is one now.
    pub(super) fn respond_to_held_requests(&mut self, ctx: &mut StepContext<'_>) {
        if self.clients.held.is_empty() {
            return;
        }
        for (client, held) in core::mem::take(&mut self.clients.held) {
            if let Some(answer) = self.answer(client, &held) {
                let response = Response::Answer { session: held.session, answer };
                ctx.out.push(Output::Respond { client, response });
            } else if ctx.now.millis_since(held.since) < 2 * self.config.timing.lease_ms {
                // After that time, the client has long asked another node.
                self.clients.held.insert(client, held);
            }
        }
        self.respond_to_clients(ctx);
    }

    /// Returns the answer to a client, if there is one yet.
    fn answer(&mut self, client: ClientId, held: &HeldRequest) -> Option<Answer> {
        self.clients.held.remove(&client);
        if self.role() == Role::Leader {
            return Some(self.resume(client, held));
        }
        let is_silent = |leader| {
            let heard = self.detector.last_heard(leader);
            held.silent == Some(leader) && heard.is_none_or(|heard| heard <= held.since)
        };
        match self.leader_elsewhere().filter(|&leader| !is_silent(leader)) {
            Some(leader) => Some(Answer::GoTo(leader)),
            None if self.reaches_majority() => None,
            None => Some(Answer::Unavailable),
        }
    }

    /// Returns true if enough nodes are reachable to learn of any leader with a majority.
    fn reaches_majority(&self) -> bool {
        let reachable =
            self.config.peers.iter().filter(|&&peer| !self.detector.is_down(peer)).count();
        Replication::Quorum.promises(self.size()) <= reachable + 1
    }

    fn resume(&mut self, client: ClientId, held: &HeldRequest) -> Answer {
        let HeldRequest { session, after, .. } = held;
        let epoch = self.durable.promised;
        let history = self.durable.history.clone();
        let log = &self.durable.log;
        let mut position = after.history.parting(after.position, &history).min(log.head());
        let event_id = log.get(position).map(|event| event.id.into());
        if position == after.position && after.event_id.is_some() && after.event_id != event_id {
            // The client's log is not what its history says, so none of it can be relied on.
            position = Position::START;
        }
        if position < after.base {
            // The client cannot rewind that far, so it has nothing in common with this log.
            position = Position::START;
        }
        let snapshot = self.snapshot_for(position).filter(|_| !held.needs_all);
        let sent = match snapshot {
            None => position,
            Some(snapshot) if self.config.weakness.skips_events() => snapshot.at.position,
            Some(snapshot) => {
                // The client asks again once it has restored the snapshot.
                self.clients.followers.remove(&client);
                return Answer::StartFrom { epoch, history, shared: position, snapshot };
            }
        };
        self.clients.followers.insert(client, ClientSubscription { session: *session, sent });
        if position == after.position {
            Answer::Continue { epoch, history, event_id }
        } else {
            Answer::RewindTo { epoch, history, position }
        }
    }

    /// Returns the snapshot, if events after `position` are no longer sent.
    fn snapshot_for(&self, position: Position) -> Option<Box<Snapshot>> {
        let snapshot = self.snapshot.as_ref()?;
        let horizon = snapshot.at.position.get().saturating_sub(self.config.retain);
        (position.get() < horizon).then(|| Box::new(snapshot.clone()))
    }

    /// Stores a snapshot if it is of this log, and later than the stored one.
    pub(super) fn take_snapshot(&mut self, ctx: &mut StepContext<'_>, snapshot: Snapshot) {
        let Durable { history, log, .. } = &self.durable;
        let at = &snapshot.at;
        let shared = at.history.parting(at.position, history).min(log.head());
        let event_id = log.get(shared).map(|event| event.id.into());
        if shared < at.position || event_id != at.event_id {
            ctx.note(Note::SnapshotOfOtherLog(at.position));
        } else if self.snapshot.as_ref().is_none_or(|last| last.at.position < at.position) {
            self.snapshot = Some(snapshot);
        }
    }

    fn leader_elsewhere(&self) -> Option<NodeId> {
        self.leader.filter(|&leader| leader != self.config.id && !self.detector.is_down(leader))
    }

    fn dispatch(
        &mut self,
        ctx: &mut StepContext<'_>,
        client: ClientId,
        ticket: Ticket,
        mut command: Command,
    ) {
        self.config.weakness.change_key(&mut command, self.durable.log.head());
        self.decide_and_reply(ctx, client, ticket, |node, now| {
            node.durable.decide(&mut node.bus, now, &command)
        });
    }

    /// Appends events that a server decided on its copy of the log.
    fn append(
        &mut self,
        mut condition: AppendCondition<'_>,
        events: &[NewEvent],
    ) -> Result<Outcome, DispatchError> {
        if self.config.weakness.ignores_version() {
            condition.version = self.durable.log.version(condition.stream);
        }
        self.durable.append_decided(&condition, events)
    }

    /// Lets a leader decide, and tells the client the outcome once a quorum has the log up to here.
    fn decide_and_reply(
        &mut self,
        ctx: &mut StepContext<'_>,
        client: ClientId,
        ticket: Ticket,
        outcome: impl FnOnce(&mut Self, Timestamp) -> Result<Outcome, DispatchError>,
    ) {
        match &self.state {
            RoleState::Leader(leader) if leader.successor.is_none() => {}
            state => {
                let successor =
                    if let RoleState::Leader(leader) = state { leader.successor } else { None };
                let leader =
                    successor.map(|successor| successor.node).or_else(|| self.leader_elsewhere());
                let response = Response::Reply { ticket, reply: Reply::NotLeader(leader) };
                ctx.out.push(Output::Respond { client, response });
                return;
            }
        }
        let head = self.durable.log.head();
        let decided = outcome(self, ctx.now);
        // A rejection waits too, because the events that it was decided on may still be lost.
        let until = self.durable.log.head();
        let reply = Reply::Decided(decided);
        self.clients.pending_replies.push_back(PendingReply { until, client, ticket, reply });
        if head < until {
            self.send_replicas(ctx);
        }
        self.advance_committed(ctx);
    }

    /// Returns the last position that clients are sent.
    pub(super) fn served(&self) -> Position {
        match self.config.serve {
            Serve::Appended if self.role() == Role::Leader => self.durable.log.head(),
            Serve::Appended | Serve::Committed => self.committed,
        }
    }

    /// Sends clients the replies they wait for, and the events they lack.
    pub(super) fn respond_to_clients(&mut self, ctx: &mut StepContext<'_>) {
        let committed = self.committed;
        while let Some(first) =
            self.clients.pending_replies.pop_front_if(|one| one.until <= committed)
        {
            let response = Response::Reply { ticket: first.ticket, reply: first.reply };
            ctx.out.push(Output::Respond { client: first.client, response });
        }
        let served = self.served();
        let epoch = self.durable.promised;
        for (&client, following) in &mut self.clients.followers {
            while following.sent < served {
                let entries = self.durable.entries(following.sent, served, self.config.batch);
                let Some(last) = entries.last() else { break };
                following.sent = last.position;
                let session = following.session;
                let response = Response::Events { session, epoch, entries };
                ctx.out.push(Output::Respond { client, response });
            }
        }
    }
}
