//! Failover: nodes that replicate one log, one of which leads.
//!
//! The node that holds the lease leads, at the lease's epoch. Before it serves, it makes a quorum
//! promise to accept nothing from earlier epochs, and catches up with the most advanced of them. An
//! event is committed once a quorum has it. Two quorums always share a node, so every later leader
//! has all committed events, and a deposed one cannot commit any.
//!
//! ```text
//!            suspects the leader,         a quorum has promised,
//!            gets the lease               its log is complete
//!  standby ───────────────────► candidate ───────────────────► leader
//!     ▲                             │                             │
//!     └── a higher epoch, no lease ─┴── or no quorum ─────────────┘
//! ```
//!
//! A node reads no clock and sends nothing: [`Node::step`] gets the time and an [`Input`], and adds
//! [`Output`]s for the caller to carry out. First, the changes in [`Node::durable`] have to be on
//! disk, since every message is a promise about them.

mod candidate;
mod durable;
mod handover;
mod leader;
#[cfg(test)]
mod model_check;
mod note;
mod replication;
mod serve;
mod standby;

use alloc::vec::Vec;

use everview_core::command::CommandBus;
use everview_core::{Epoch, Position, Rng, Timestamp};

use crate::{
    BrokenRule, ClientId, Detector, Entry, Heartbeat, History, LeaseReply, LeaseRequest, Lineage,
    NodeId, PeerMessage, Request, Response, Role, Snapshot, Timing, Verdict,
};
use candidate::Candidate;
use durable::TruncatedEvents;
use leader::Leader;
use serve::Clients;
use standby::{Replica, Standby};

pub use durable::{Durable, Rewound};
pub use note::{Note, StepDown};
pub use replication::Replication;

/// The settings of a node.
#[derive(Debug, Clone)]
pub struct NodeConfig {
    /// The node.
    pub id: NodeId,
    /// The other nodes of the cluster.
    pub peers: Vec<NodeId>,
    /// The intervals and timeouts.
    pub timing: Timing,
    /// The nodes that must have an event before it is acknowledged.
    pub replication: Replication,
    /// The events that clients are sent.
    pub serve: Serve,
    /// The number of events before its latest snapshot that clients are still sent. A client that
    /// lacks earlier ones gets the snapshot, unless it needs every event.
    pub retain: u64,
    /// The maximum number of events in one message; at least 1.
    pub batch: usize,
    /// The seed of the node's randomness.
    pub seed: u64,
    /// The rule that it breaks. Only the simulator sets one.
    pub(crate) weakness: BrokenRule,
}

impl NodeConfig {
    /// Creates the settings of a node with the default timing and quorum replication.
    ///
    /// ```
    /// use everview_cluster::{NodeConfig, NodeId, Serve};
    ///
    /// let [a, b, c] = [0, 1, 2].map(NodeId::new);
    /// let mut config = NodeConfig::new(a, vec![b, c], 7);
    /// config.serve = Serve::Appended;
    /// assert_eq!(config.timing.lease_ms, 1_500);
    /// ```
    pub fn new(id: NodeId, peers: Vec<NodeId>, seed: u64) -> Self {
        Self {
            id,
            peers,
            timing: Timing::default(),
            replication: Replication::default(),
            serve: Serve::default(),
            retain: 10_000,
            batch: 64,
            seed,
            weakness: BrokenRule::default(),
        }
    }
}

/// The events that clients are sent.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Serve {
    /// Committed events. Clients never see an event that is lost later.
    #[default]
    Committed,
    /// All events of the leader: a round trip sooner, but a failover can take some back.
    Appended,
}

/// An input of a node.
#[derive(Debug, Clone)]
pub enum Input {
    /// Time has passed.
    Tick,
    /// Another node sent a message.
    Peer {
        /// The sender.
        from: NodeId,
        /// The message.
        message: PeerMessage,
    },
    /// The lease register answered.
    Lease(LeaseReply),
    /// An operator wants the named node to lead.
    HandOver(NodeId),
    /// A snapshot of the views at a committed position of the node's log, for clients to start
    /// from. Nodes make none themselves, and need it again after a restart.
    Snapshot(Snapshot),
    /// A client sent a request.
    Client {
        /// The client.
        client: ClientId,
        /// The request.
        request: Request,
    },
}

/// An output of a node.
#[derive(Debug, Clone)]
pub enum Output {
    /// Send a message to another node.
    Send {
        /// The recipient.
        to: NodeId,
        /// The message.
        message: PeerMessage,
    },
    /// Send a request to the lease register.
    Lease(LeaseRequest),
    /// Send a response to a client.
    Respond {
        /// The client.
        client: ClientId,
        /// The response.
        response: Response,
    },
    /// Store these events elsewhere: they were removed from the log because the leader's log lacks
    /// them. Clients can have been told of them only under [`Replication::Asynchronous`].
    KeepAside(Vec<Entry>),
    /// A note for observers.
    Note(Note),
    /// Step again at this time, if nothing happens before. Every step ends with one of these.
    WaitUntil(Timestamp),
}

/// The delay between the first requests for the lease of two nodes that start together.
const START_STAGGER_MS: i64 = 50;

/// A node of an active-passive cluster.
#[derive(Debug)]
pub struct Node {
    config: NodeConfig,
    rng: Rng,
    pub(crate) durable: Durable,
    bus: CommandBus,
    state: RoleState,
    detector: Detector,
    /// The node that leads or is about to, as far as this node knows.
    leader: Option<NodeId>,
    /// The latest known revision of the lease register.
    revision: Epoch,
    committed: Position,
    next_heartbeat: Timestamp,
    clients: Clients,
    /// The latest snapshot of its log.
    snapshot: Option<Snapshot>,
}

/// The state that a node has only in its current role.
#[derive(Debug, Clone)]
enum RoleState {
    Standby(Standby),
    Candidate(Candidate),
    Leader(Leader),
}

/// The time of a step, and its outputs.
struct StepContext<'a> {
    now: Timestamp,
    out: &'a mut Vec<Output>,
}

impl StepContext<'_> {
    fn send(&mut self, to: NodeId, message: PeerMessage) {
        self.out.push(Output::Send { to, message });
    }

    fn note(&mut self, note: Note) {
        self.out.push(Output::Note(note));
    }
}

impl Node {
    /// Creates a standby from the durable state of a node. It starts at `now` and knows no leader.
    pub fn new(config: NodeConfig, durable: Durable, bus: CommandBus, now: Timestamp) -> Self {
        let peers = config.peers.iter().copied();
        // A node first listens for a leader. Without one, the node with the lowest id asks first.
        let rank = peers.clone().filter(|peer| *peer < config.id).count();
        let stagger_ms = i64::try_from(rank).unwrap_or(i64::MAX).saturating_mul(START_STAGGER_MS);
        let ask_at = now.plus_millis(config.timing.heartbeat_ms.saturating_add(stagger_ms));
        Self {
            rng: Rng::new(config.seed),
            detector: Detector::new(config.timing, peers, now),
            state: RoleState::Standby(Standby::new(ask_at)),
            leader: None,
            revision: durable.promised,
            committed: Position::START,
            next_heartbeat: now,
            clients: Clients::default(),
            snapshot: None,
            config,
            durable,
            bus,
        }
    }

    /// Returns the state that survives a crash.
    pub fn into_durable(self) -> Durable {
        self.durable
    }

    /// Returns the state that would survive a crash.
    pub const fn durable(&self) -> &Durable {
        &self.durable
    }

    /// Returns the node's role.
    pub const fn role(&self) -> Role {
        match self.state {
            RoleState::Standby(_) => Role::Standby,
            RoleState::Candidate(_) => Role::Candidate,
            RoleState::Leader(_) => Role::Leader,
        }
    }

    /// Returns the last position that the node knows to be committed.
    pub const fn committed(&self) -> Position {
        self.committed
    }

    /// Returns the node that leads or is about to, as far as this node knows.
    pub const fn leader(&self) -> Option<NodeId> {
        self.leader
    }

    /// Returns the time at which the node last heard a peer.
    pub fn last_heard(&self, peer: NodeId) -> Option<Timestamp> {
        self.detector.last_heard(peer)
    }

    /// Returns true if the node suspects a peer to be down.
    pub fn suspects(&self, peer: NodeId) -> bool {
        self.detector.is_down(peer)
    }

    /// Returns the suspicion level φ of a peer in thousandths, if phi-accrual detection is on.
    pub fn phi_milli(&self, peer: NodeId, now: Timestamp) -> Option<u32> {
        self.detector.phi_milli(peer, now)
    }

    /// Shifts all stored times, when the simulator skips idle time.
    pub(crate) fn shift(&mut self, millis: i64) {
        self.detector.shift(millis);
        self.next_heartbeat = self.next_heartbeat.plus_millis(millis);
        self.clients.shift(millis);
        match &mut self.state {
            RoleState::Standby(standby) => standby.shift(millis),
            RoleState::Candidate(candidate) => candidate.shift(millis),
            RoleState::Leader(leader) => leader.shift(millis),
        }
    }

    /// Returns true if it relies on a lease when its clock shows `now`.
    pub(crate) fn holds_lease(&self, now: Timestamp) -> bool {
        match &self.state {
            RoleState::Standby(_) => false,
            RoleState::Candidate(candidate) => now < candidate.lease.until,
            RoleState::Leader(leader) => now < leader.lease.until,
        }
    }

    /// Handles an input at `now` and adds to `out` what is to be done.
    pub fn step(&mut self, now: Timestamp, input: Input, out: &mut Vec<Output>) {
        let mut ctx = StepContext { now, out };
        // Comes first, so that a leader that was held up does not act on an expired lease.
        self.check_lease(&mut ctx);
        match input {
            Input::Tick => {}
            Input::Peer { from, message } => self.receive_peer_message(&mut ctx, from, message),
            Input::Lease(reply) => self.receive_lease_reply(&mut ctx, reply),
            Input::HandOver(to) => self.hand_over(&mut ctx, to),
            Input::Snapshot(snapshot) => self.take_snapshot(&mut ctx, snapshot),
            Input::Client { client, request } => self.receive_request(&mut ctx, client, request),
        }
        self.tick(&mut ctx);
        let wait = self.next_wake();
        out.push(Output::WaitUntil(wait));
    }

    fn receive_peer_message(
        &mut self,
        ctx: &mut StepContext<'_>,
        from: NodeId,
        message: PeerMessage,
    ) {
        if self.detector.heard(from, ctx.now).is_some() {
            ctx.note(Note::HearsAgain(from));
        }
        match message {
            PeerMessage::Heartbeat(heartbeat) => self.receive_heartbeat(ctx, heartbeat),
            PeerMessage::Fence { epoch } => self.promise(ctx, from, epoch),
            PeerMessage::Fenced { epoch, history, head } => {
                self.receive_promise(ctx, from, epoch, (history, head));
            }
            PeerMessage::Fetch { epoch, after } => self.send_fetched(ctx, from, epoch, after),
            PeerMessage::Fetched { epoch, after, entries } => {
                self.receive_fetched(ctx, epoch, after, &entries);
            }
            PeerMessage::Replicate { epoch, history, after, entries, committed } => {
                if self.accepts(ctx, from, epoch) {
                    let replica = Replica { history, after, entries, committed };
                    self.replicate(ctx, from, epoch, &replica);
                }
            }
            PeerMessage::Replicated { epoch, head } => {
                self.receive_replicated(ctx, from, epoch, head);
            }
            PeerMessage::Missing { epoch, head } => self.receive_missing(ctx, from, epoch, head),
            PeerMessage::Refused { epoch } => self.accept_epoch(ctx, epoch),
            PeerMessage::TakeOver { epoch } => self.take_over(ctx, epoch),
        }
    }

    fn receive_heartbeat(&mut self, ctx: &mut StepContext<'_>, heartbeat: Heartbeat) {
        self.accept_epoch(ctx, heartbeat.epoch);
        let is_news = heartbeat.epoch == self.durable.promised;
        if is_news && heartbeat.role == Role::Standby && self.leader == Some(heartbeat.node) {
            self.leader = None;
        }
    }

    fn tick(&mut self, ctx: &mut StepContext<'_>) {
        let mut verdicts = Vec::new();
        self.detector.tick(ctx.now, &mut verdicts);
        for verdict in verdicts {
            if let Verdict::Down(peer) = verdict {
                ctx.note(Note::Suspects(peer));
            }
        }
        let heartbeat_due = self.next_heartbeat <= ctx.now;
        if heartbeat_due {
            self.next_heartbeat = ctx.now.plus_millis(self.config.timing.heartbeat_ms);
            self.send_heartbeats(ctx);
        }
        match self.state {
            RoleState::Standby(_) => self.ask_for_lease(ctx),
            RoleState::Candidate(_) => self.retry_candidacy(ctx, heartbeat_due),
            RoleState::Leader(_) => self.tick_leader(ctx, heartbeat_due),
        }
        self.respond_to_held_requests(ctx);
    }

    /// Sends heartbeats. A leader's go to the other nodes with what it replicates.
    fn send_heartbeats(&mut self, ctx: &mut StepContext<'_>) {
        let heartbeat = self.heartbeat();
        if heartbeat.role != Role::Leader {
            for &peer in &self.config.peers {
                ctx.send(peer, PeerMessage::Heartbeat(heartbeat));
            }
        }
        self.clients.send_heartbeats(ctx, heartbeat);
    }

    fn heartbeat(&self) -> Heartbeat {
        Heartbeat {
            node: self.config.id,
            role: self.role(),
            epoch: self.durable.promised,
            lineage: self.lineage(),
            head: self.served(),
        }
    }

    fn lineage(&self) -> Lineage {
        self.durable.history.lineage()
    }

    fn next_wake(&self) -> Timestamp {
        let due = match &self.state {
            RoleState::Standby(standby) if self.misses_leader() => standby.ask_at,
            RoleState::Standby(_) => Timestamp::MAX,
            RoleState::Candidate(candidate) => candidate.lease.until,
            RoleState::Leader(leader) => leader.lease.until,
        };
        let deadline = self.detector.next_deadline().unwrap_or(Timestamp::MAX);
        self.next_heartbeat.min(deadline).min(due)
    }

    /// Returns true if an epoch is fenced, as far as this node knows.
    fn is_fenced(&self, epoch: Epoch) -> bool {
        epoch < self.durable.promised && !self.config.weakness.accepts_deposed_leader()
    }

    fn size(&self) -> usize {
        self.config.peers.len() + 1
    }

    /// Removes all events that the log with `history` lacks, and puts them aside.
    fn rewind_to_shared(&mut self, ctx: &mut StepContext<'_>, history: &History) {
        if let Some(TruncatedEvents { rewound, entries }) = self.durable.rewind_to_shared(history) {
            self.committed = self.committed.min(rewound.to);
            self.snapshot.take_if(|snapshot| rewound.to < snapshot.at.position);
            ctx.out.push(Output::KeepAside(entries));
            ctx.note(Note::Rewound(rewound));
        }
    }
}

#[cfg(test)]
mod tests;
