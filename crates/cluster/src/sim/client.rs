//! A client, which follows the cluster and repeats its commands until they are decided.

use alloc::collections::{BTreeMap, VecDeque};
use alloc::format;
use alloc::vec::Vec;

use everview_core::command::{Command, DispatchError, Outcome};
use everview_core::{RestoreError, Timestamp};

use super::Endpoint;
use super::service::Service;
use crate::{
    ClientId, Follower, FollowerConfig, FollowerInput, FollowerOutput, NodeId, Reply, Request,
    Response, Snapshot, SnapshotRefused, Ticket,
};

/// The outcome of a command.
pub type Decided = Result<Outcome, DispatchError>;

/// A client of the cluster.
#[derive(Debug)]
pub(super) struct SimClient {
    pub(super) id: ClientId,
    pub(super) follower: Follower,
    /// Its times and commands until `seen`.
    pub(super) service: Service,
    seen: Timestamp,
    stale_after_ms: i64,
    pub(super) wake: Option<Timestamp>,
    nodes: Vec<NodeId>,
    seed: u64,
    /// Whether commands go to the balancer instead of the leader.
    is_balanced: bool,
    /// The time without a reply after which a command is sent again.
    timeout_ms: i64,
    next_ticket: u64,
    open: BTreeMap<Ticket, PendingCommand>,
    /// The earliest time at which a command must be sent.
    due: Timestamp,
    leader: Option<NodeId>,
    /// The index of the node that leads, according to the last replies.
    hint: usize,
    /// The outcomes of commands from [`super::Simulation::submit`].
    decided: BTreeMap<Ticket, Decided>,
    /// The follower's outputs that change the views.
    pub(super) changes: VecDeque<FollowerOutput>,
}

#[derive(Debug)]
struct PendingCommand {
    command: Command,
    due: Timestamp,
    sent_to: Option<Endpoint>,
    first_sent_to: Option<Endpoint>,
    since: Timestamp,
    receiver: OutcomeReceiver,
}

/// The receiver of the outcome of a command.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum OutcomeReceiver {
    Person,
    Nobody,
}

pub(super) enum ClientOutput {
    Send(Endpoint, Request),
    Decided(Ticket, Decided),
    Changed(FollowerOutput),
    Restore(Snapshot),
    Refused(SnapshotRefused),
    WaitUntil(Timestamp),
}

impl From<FollowerOutput> for ClientOutput {
    fn from(output: FollowerOutput) -> Self {
        match output {
            FollowerOutput::Connect { node, session, after, silent, needs_all } => {
                let request = Request::Resume { session, after, silent, needs_all };
                Self::Send(Endpoint::Node(node), request)
            }
            FollowerOutput::WaitUntil(time) => Self::WaitUntil(time),
            FollowerOutput::Restore(snapshot) => Self::Restore(snapshot),
            FollowerOutput::Refuse { refused, .. } => Self::Refused(refused),
            change @ (FollowerOutput::Apply(_)
            | FollowerOutput::Rewind(_)
            | FollowerOutput::Forget) => Self::Changed(change),
        }
    }
}

impl SimClient {
    pub(super) fn new(
        id: ClientId,
        config: FollowerConfig,
        now: Timestamp,
        is_balanced: bool,
    ) -> Self {
        // A server takes a while to give a command up.
        let hops = if is_balanced { 1 } else { 2 };
        Self {
            id,
            service: Service::default(),
            seen: now,
            stale_after_ms: 2 * config.timing.heartbeat_ms,
            wake: None,
            nodes: config.nodes.clone(),
            seed: config.seed,
            is_balanced,
            timeout_ms: config.timing.suspicion_ms / hops,
            follower: Follower::new(config, now),
            next_ticket: 1,
            open: BTreeMap::new(),
            due: Timestamp::MAX,
            leader: None,
            hint: 0,
            decided: BTreeMap::new(),
            changes: VecDeque::new(),
        }
    }

    /// Accepts a command, which is sent with the next step.
    pub(super) fn submit(
        &mut self,
        now: Timestamp,
        mut command: Command,
        receiver: OutcomeReceiver,
    ) -> Ticket {
        let ticket = Ticket(self.next_ticket);
        self.next_ticket += 1;
        // Without a key, a command that is sent again could be carried out twice.
        let key = || format!("{:016x}-{}", self.seed, ticket.0);
        command.idempotency_key.get_or_insert_with(key);
        self.due = self.due.min(now);
        self.service.asked += 1;
        let sent_to = None;
        let first_sent_to = None;
        let open =
            PendingCommand { command, due: now, sent_to, first_sent_to, since: now, receiver };
        self.open.insert(ticket, open);
        ticket
    }

    pub(super) fn decided(&self, ticket: Ticket) -> Option<&Decided> {
        self.decided.get(&ticket)
    }

    pub(super) fn waiting(&self) -> usize {
        self.open.len()
    }

    /// Returns where an undecided command was first sent.
    pub(super) fn first_sent_to(&self, ticket: Ticket) -> Option<Endpoint> {
        self.open.get(&ticket)?.first_sent_to
    }

    /// Counts the time until now. It must be called before anything changes the client's state.
    pub(super) fn account(&mut self, now: Timestamp) {
        self.service = self.service_at(now);
        self.seen = now;
    }

    /// Returns its times and commands until now.
    pub(super) fn service_at(&self, now: Timestamp) -> Service {
        let mut service = self.service;
        let stale_at = self.follower.heard().plus_millis(self.stale_after_ms);
        service.add_time(self.seen, now, self.follower.health(now), stale_at);
        service
    }

    pub(super) fn shift(&mut self, millis: i64) {
        self.follower.shift(millis);
        self.wake = self.wake.map(|wake| wake.plus_millis(millis));
    }

    pub(super) fn receive_response(
        &mut self,
        now: Timestamp,
        response: Response,
        out: &mut Vec<ClientOutput>,
    ) {
        let mut outputs = Vec::new();
        let reply = self.follower.hear(now, response, &mut outputs);
        out.extend(outputs.into_iter().map(ClientOutput::from));
        if let Some((ticket, reply)) = reply {
            out.extend(self.receive_reply(now, ticket, reply));
        }
        self.tick(now, out);
    }

    /// Continues after a snapshot was restored, or could not be.
    pub(super) fn restored(
        &mut self,
        now: Timestamp,
        restored: Result<(), RestoreError>,
        out: &mut Vec<ClientOutput>,
    ) {
        self.follow(now, FollowerInput::Restored(restored), out);
        self.tick(now, out);
    }

    /// Sends the commands that are due, or all of them if there is a new leader.
    pub(super) fn tick(&mut self, now: Timestamp, out: &mut Vec<ClientOutput>) {
        self.follow(now, FollowerInput::Tick, out);
        let leader = self.follower.node();
        let is_elsewhere = !self.is_balanced && leader.is_some() && leader != self.leader;
        self.leader = leader;
        if self.due <= now || is_elsewhere {
            self.send(now, out);
        }
        if self.due < Timestamp::MAX {
            out.push(ClientOutput::WaitUntil(self.due));
        }
    }

    fn send(&mut self, now: Timestamp, out: &mut Vec<ClientOutput>) {
        let is_timed_out = |open: &PendingCommand| open.sent_to.is_some() && open.due <= now;
        if self.leader.is_none() && self.open.values().any(is_timed_out) {
            self.hint = (self.hint + 1) % self.nodes.len();
        }
        let leader = self.leader.unwrap_or(self.nodes[self.hint]);
        let to = if self.is_balanced { Endpoint::Balancer } else { Endpoint::Node(leader) };
        self.due = Timestamp::MAX;
        for (&ticket, open) in &mut self.open {
            let is_elsewhere = self.leader.is_some() && open.sent_to != Some(to);
            if open.due <= now || is_elsewhere {
                open.due = now.plus_millis(self.timeout_ms);
                open.sent_to = Some(to);
                open.first_sent_to.get_or_insert(to);
                let command = open.command.clone();
                out.push(ClientOutput::Send(to, Request::Dispatch { ticket, command }));
            }
            self.due = self.due.min(open.due);
        }
    }

    fn receive_reply(
        &mut self,
        now: Timestamp,
        ticket: Ticket,
        reply: Reply,
    ) -> Option<ClientOutput> {
        let open = self.open.get_mut(&ticket)?;
        open.due = now.plus_millis(self.timeout_ms / 5);
        self.due = self.due.min(open.due);
        let elsewhere = match reply {
            Reply::Decided(decided) => {
                if open.receiver == OutcomeReceiver::Person {
                    self.decided.insert(ticket, decided.clone());
                }
                let since = open.since;
                self.open.remove(&ticket);
                self.service.add_response(now.micros() - since.micros());
                return Some(ClientOutput::Decided(ticket, decided));
            }
            Reply::NotLeader(Some(leader)) => self.place(leader),
            Reply::NotLeader(None) | Reply::Unknown | Reply::Busy => {
                Some((self.hint + 1) % self.nodes.len())
            }
        };
        self.hint = elsewhere.unwrap_or(self.hint);
        None
    }

    fn place(&self, node: NodeId) -> Option<usize> {
        self.nodes.iter().position(|&one| one == node)
    }

    fn follow(&mut self, now: Timestamp, input: FollowerInput, out: &mut Vec<ClientOutput>) {
        let mut outputs = Vec::new();
        self.follower.step(now, input, &mut outputs);
        out.extend(outputs.into_iter().map(ClientOutput::from));
    }
}
