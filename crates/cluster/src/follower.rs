//! Following a cluster from outside, whichever node leads it.
//!
//! A [`Follower`] asks one node at a time for the events after its cursor, and applies them in
//! order and without gaps. If the node goes quiet or is deposed, it asks the others, first at once
//! and then with backoff. If the node's log differs, the node says where they part. The follower
//! checks that against the histories, rewinds and continues. If the node no longer sends the events
//! that the follower lacks, it sends a snapshot of a later position, which is checked too. So the
//! follower always has a prefix of one log that a leader had.
//!
//! It opens no connection and reads no clock: [`Follower::step`] gets the time and a
//! [`FollowerInput`], and adds [`FollowerOutput`]s for the caller to carry out.

mod pace;
mod start;

use alloc::string::String;
use alloc::vec::Vec;

use everview_core::{Epoch, Position, RestoreError, Rng, Timestamp};

use crate::{
    Answer, BrokenRule, Cursor, Entry, Heartbeat, HeartbeatIntervals, History, NodeId, Reply,
    Response, Role, Session, Snapshot, SnapshotRefused, Ticket, Timing,
};
use start::SnapshotOffer;

/// The settings of a follower.
#[derive(Debug, Clone)]
pub struct FollowerConfig {
    /// The nodes to follow, at least one. The first is asked first.
    pub nodes: Vec<NodeId>,
    /// The intervals and timeouts.
    pub timing: Timing,
    /// The seed of the follower's randomness.
    pub seed: u64,
    /// Whether every event is needed. Then the follower never starts from a snapshot.
    pub needs_all: bool,
    /// The maximum backoff before all nodes are asked again, in milliseconds. It is never longer
    /// than four heartbeat intervals.
    pub longest_pause_ms: u64,
    /// The rule that it breaks. Only the simulator sets one.
    pub(crate) weakness: BrokenRule,
}

impl FollowerConfig {
    /// Creates the settings of a follower with the default timing.
    pub fn new(nodes: Vec<NodeId>, seed: u64) -> Self {
        Self {
            nodes,
            timing: Timing::default(),
            seed,
            needs_all: false,
            longest_pause_ms: u64::MAX,
            weakness: BrokenRule::default(),
        }
    }
}

/// An input of a follower. Inputs of an earlier session are ignored.
#[derive(Debug, Clone)]
pub enum FollowerInput {
    /// Time has passed.
    Tick,
    /// The node answered.
    Answer {
        /// The session.
        session: Session,
        /// The answer.
        answer: Answer,
    },
    /// The node sent an event.
    Event {
        /// The session.
        session: Session,
        /// The node's epoch.
        epoch: Epoch,
        /// The event.
        entry: Entry,
    },
    /// The node sent a heartbeat.
    Heartbeat {
        /// The session.
        session: Session,
        /// The heartbeat.
        heartbeat: Heartbeat,
    },
    /// The result of [`FollowerOutput::Restore`]. After an error, the views must be as before.
    Restored(Result<(), RestoreError>),
    /// The connection was closed.
    Closed {
        /// The session.
        session: Session,
    },
}

/// An output of a follower.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FollowerOutput {
    /// Close the connection, if there is one, and ask this node for the events after the cursor.
    Connect {
        /// The node.
        node: NodeId,
        /// The session, for all inputs that come from this connection.
        session: Session,
        /// The cursor.
        after: Cursor,
        /// The node that was left because it went quiet, for [`Request::Resume`].
        ///
        /// [`Request::Resume`]: crate::Request::Resume
        silent: Option<NodeId>,
        /// Whether every event is needed, for [`Request::Resume`].
        ///
        /// [`Request::Resume`]: crate::Request::Resume
        needs_all: bool,
    },
    /// Apply this event to the views. It is the next one.
    Apply(Entry),
    /// Rewind the views to this position. It is not before the snapshot that the follower last
    /// started from.
    Rewind(Position),
    /// Clear the views, as [`everview_core::Engine::clear`] does: events come from the first one
    /// on. This replaces a rewind to before the snapshot that the follower last started from.
    Forget,
    /// Replace the views by this snapshot ([`Snapshot::restore`]), and pass the result as
    /// [`FollowerInput::Restored`]. The follower waits for it without a timeout.
    Restore(Snapshot),
    /// A note for observers: the follower does not use a node's snapshot, and asks another node.
    Refuse {
        /// The node.
        node: NodeId,
        /// The reason.
        refused: SnapshotRefused,
    },
    /// Step again at this time, if nothing happens before. Every step ends with one of these.
    WaitUntil(Timestamp),
}

/// Whether a follower is up to date.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Health {
    /// It follows a leader.
    Live,
    /// It follows a leader that has sent nothing for two heartbeat intervals.
    Stale {
        /// The time at which the leader was last heard.
        since: Timestamp,
    },
    /// It follows no leader.
    Reconnecting {
        /// The time at which a leader was last heard.
        since: Timestamp,
    },
    /// It waits for the views to be restored from a snapshot.
    Restoring {
        /// The time at which the snapshot came.
        since: Timestamp,
    },
}

/// A follower of a cluster.
#[derive(Debug, Clone)]
pub struct Follower {
    config: FollowerConfig,
    rng: Rng,
    link: Link,
    session: Session,
    /// The index in `config.nodes` of the node that is asked next.
    next: usize,
    /// The number of failed attempts since a node was last followed.
    failures: u32,
    /// The node that was left because it went quiet, until another one is followed.
    silent: Option<NodeId>,
    /// The number of times in a row that a node named another one to ask.
    hops: u32,
    history: History,
    position: Position,
    event_id: Option<String>,
    /// The position of the snapshot that it last started from, or the start.
    base: Position,
    /// The cursor of the snapshot that is being restored.
    start: Cursor,
    /// Whether every event is asked for. After a snapshot that could not be restored, it is.
    needs_all: bool,
    epoch: Epoch,
    /// The time at which a leader was last heard.
    last_heard: Timestamp,
    /// The intervals at which the followed node was heard.
    intervals: HeartbeatIntervals,
    /// The position at which the last heartbeat found the follower behind. If the next one finds it
    /// there too, events were lost.
    behind_at: Option<Position>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Link {
    Waiting { until: Timestamp },
    Asking { node: NodeId, since: Timestamp, until: Timestamp },
    Following { node: NodeId, until: Timestamp },
    Restoring { node: NodeId },
}

/// The reason for giving a connection up.
enum GiveUpReason {
    /// The node is gone or quiet. Another one is asked.
    Silence,
    /// The node does not lead. Another one is asked.
    Node,
    /// Events were lost on the way. The same node is asked again.
    Connection,
}

struct FollowerContext<'a> {
    now: Timestamp,
    out: &'a mut Vec<FollowerOutput>,
}

impl Follower {
    /// Creates a follower without events.
    ///
    /// # Panics
    ///
    /// Panics if there are no nodes.
    pub fn new(config: FollowerConfig, now: Timestamp) -> Self {
        assert!(!config.nodes.is_empty(), "a follower needs a node to follow");
        Self {
            rng: Rng::new(config.seed),
            needs_all: config.needs_all,
            config,
            link: Link::Waiting { until: now },
            session: Session(0),
            next: 0,
            failures: 0,
            silent: None,
            hops: 0,
            history: History::default(),
            position: Position::START,
            event_id: None,
            base: Position::START,
            start: Cursor::default(),
            epoch: Epoch::default(),
            last_heard: now,
            intervals: HeartbeatIntervals::default(),
            behind_at: None,
        }
    }

    /// Returns the cursor from which it would resume.
    pub fn cursor(&self) -> Cursor {
        Cursor {
            history: self.history.until(self.position),
            position: self.position,
            event_id: self.event_id.clone(),
            base: self.base,
        }
    }

    /// Returns the position of its last event.
    pub const fn position(&self) -> Position {
        self.position
    }

    /// Returns the position of the snapshot that it last started from. It cannot rewind further.
    pub const fn base(&self) -> Position {
        self.base
    }

    /// Returns the time at which a leader was last heard.
    pub const fn heard(&self) -> Timestamp {
        self.last_heard
    }

    /// Returns true if it follows a node by this connection.
    pub(crate) fn follows(&self, session: Session) -> bool {
        session == self.session && self.node().is_some()
    }

    /// Shifts all stored times, when the simulator skips idle time.
    pub(crate) fn shift(&mut self, millis: i64) {
        self.last_heard = self.last_heard.plus_millis(millis);
        match &mut self.link {
            Link::Waiting { until } | Link::Following { until, .. } => {
                *until = until.plus_millis(millis);
            }
            Link::Asking { since, until, .. } => {
                *since = since.plus_millis(millis);
                *until = until.plus_millis(millis);
            }
            Link::Restoring { .. } => {}
        }
    }

    /// Returns the highest epoch of the leaders that answered it.
    pub const fn epoch(&self) -> Epoch {
        self.epoch
    }

    /// Returns the node that it follows.
    pub const fn node(&self) -> Option<NodeId> {
        match self.link {
            Link::Following { node, .. } => Some(node),
            Link::Waiting { .. } | Link::Asking { .. } | Link::Restoring { .. } => None,
        }
    }

    /// Returns the suspicion level φ of the followed node in thousandths, if phi-accrual detection
    /// is on.
    pub fn phi_milli(&self, now: Timestamp) -> Option<u32> {
        self.node()?;
        self.intervals.phi_milli(&self.config.timing, now.micros() - self.last_heard.micros())
    }

    /// Returns whether it is up to date.
    pub fn health(&self, now: Timestamp) -> Health {
        let since = self.last_heard;
        match self.link {
            Link::Waiting { .. } | Link::Asking { .. } => Health::Reconnecting { since },
            Link::Restoring { .. } => Health::Restoring { since },
            Link::Following { .. } => {
                // One heartbeat may be on its way.
                let is_quiet = 2 * self.config.timing.heartbeat_ms < now.millis_since(since);
                if is_quiet { Health::Stale { since } } else { Health::Live }
            }
        }
    }

    /// Handles a node's response at `now` and adds to `out` what is to be done. If the
    /// response is the reply to a command, returns it.
    pub fn hear(
        &mut self,
        now: Timestamp,
        response: Response,
        out: &mut Vec<FollowerOutput>,
    ) -> Option<(Ticket, Reply)> {
        match response {
            Response::Answer { session, answer } => {
                self.step(now, FollowerInput::Answer { session, answer }, out);
            }
            Response::Events { session, epoch, entries } => {
                for entry in entries {
                    self.step(now, FollowerInput::Event { session, epoch, entry }, out);
                }
            }
            Response::Heartbeat { session, heartbeat } => {
                self.step(now, FollowerInput::Heartbeat { session, heartbeat }, out);
            }
            Response::Reply { ticket, reply } => return Some((ticket, reply)),
        }
        None
    }

    /// Handles an input at `now` and adds to `out` what is to be done.
    pub fn step(&mut self, now: Timestamp, input: FollowerInput, out: &mut Vec<FollowerOutput>) {
        let mut ctx = FollowerContext { now, out };
        match input {
            FollowerInput::Answer { session, answer } if session == self.session => {
                self.receive_answer(&mut ctx, answer);
            }
            FollowerInput::Event { session, epoch, entry } if session == self.session => {
                self.receive_event(&mut ctx, epoch, entry);
            }
            FollowerInput::Heartbeat { session, heartbeat } if session == self.session => {
                self.receive_heartbeat(&mut ctx, heartbeat);
            }
            FollowerInput::Restored(restored) => self.receive_restored(&mut ctx, restored),
            // While the views are restored, no connection is needed.
            FollowerInput::Closed { session }
                if session == self.session && !self.is_restoring() =>
            {
                self.give_up(&mut ctx, GiveUpReason::Silence);
            }
            _ => {}
        }
        self.tick(&mut ctx);
        out.push(FollowerOutput::WaitUntil(self.deadline()));
    }

    fn tick(&mut self, ctx: &mut FollowerContext<'_>) {
        if ctx.now < self.deadline() {
            return;
        }
        match self.link {
            Link::Waiting { .. } => self.connect(ctx, self.config.nodes[self.next]),
            Link::Asking { .. } | Link::Following { .. } => {
                self.give_up(ctx, GiveUpReason::Silence);
            }
            Link::Restoring { .. } => {}
        }
    }

    const fn is_restoring(&self) -> bool {
        matches!(self.link, Link::Restoring { .. })
    }

    fn deadline(&self) -> Timestamp {
        match self.link {
            Link::Waiting { until }
            | Link::Asking { until, .. }
            | Link::Following { until, .. } => until,
            Link::Restoring { .. } => Timestamp::MAX,
        }
    }

    fn connect(&mut self, ctx: &mut FollowerContext<'_>, node: NodeId) {
        self.session = Session(self.session.0 + 1);
        self.behind_at = None;
        let until = ctx.now.plus_millis(self.config.timing.heartbeat_ms);
        self.link = Link::Asking { node, since: ctx.now, until };
        let session = self.session;
        let after = self.cursor();
        let silent = self.silent;
        let needs_all = self.needs_all;
        ctx.out.push(FollowerOutput::Connect { node, session, after, silent, needs_all });
    }

    fn receive_answer(&mut self, ctx: &mut FollowerContext<'_>, answer: Answer) {
        let Link::Asking { node, .. } = self.link else { return };
        let had = self.position;
        // `from` is where the node continues. Up to `vouched`, it has the follower's log.
        let (epoch, history, from, vouched) = match answer {
            Answer::GoTo(leader) if self.config.nodes.contains(&leader) => {
                return self.follow_hint(ctx, leader);
            }
            Answer::GoTo(_) | Answer::Unavailable => return self.give_up(ctx, GiveUpReason::Node),
            Answer::RewindTo { epoch, history, position } => (epoch, history, position, position),
            Answer::StartFrom { epoch, history, shared, snapshot } => {
                let offer = SnapshotOffer { epoch, history, shared, snapshot: *snapshot };
                return self.receive_offer(ctx, node, offer);
            }
            Answer::Continue { epoch, history, event_id } => {
                let is_mine = self.event_id.is_none() || self.event_id == event_id;
                (epoch, history, had, if is_mine { had } else { Position::START })
            }
        };
        if epoch < self.epoch {
            return self.give_up(ctx, GiveUpReason::Node);
        }
        let agreed = self.agreed(&history, vouched).unwrap_or(Position::START);
        if agreed < had {
            self.rewind(ctx, agreed);
        }
        if agreed != from {
            // The node was wrong. After a rewind, it is asked again from where both logs agree.
            let reason = if agreed < had { GiveUpReason::Connection } else { GiveUpReason::Node };
            return self.give_up(ctx, reason);
        }
        self.epoch = epoch;
        self.history = history;
        self.last_heard = ctx.now;
        self.intervals = HeartbeatIntervals::new(&self.config.timing);
        self.failures = 0;
        self.needs_all = self.config.needs_all;
        self.silent = None;
        self.next = self.config.nodes.iter().position(|&one| one == node).unwrap_or(self.next);
        self.link = Link::Following { node, until: self.silence_deadline() };
    }

    /// Returns the last position that its log shares with the log of this history, at most
    /// `vouched`, or `None` if it cannot rewind that far.
    fn agreed(&self, history: &History, vouched: Position) -> Option<Position> {
        let had = self.position;
        let agreed = self.history.until(had).parting(had, history).min(vouched);
        (self.base <= agreed).then_some(agreed)
    }

    fn follow_hint(&mut self, ctx: &mut FollowerContext<'_>, leader: NodeId) {
        self.hops += 1;
        if self.hops < self.round() {
            self.connect(ctx, leader);
        } else {
            self.give_up(ctx, GiveUpReason::Node);
        }
    }

    fn receive_event(&mut self, ctx: &mut FollowerContext<'_>, epoch: Epoch, entry: Entry) {
        if !matches!(self.link, Link::Following { .. }) {
            return;
        }
        if epoch < self.epoch {
            return self.give_up(ctx, GiveUpReason::Node);
        }
        self.record_leader_contact(ctx.now);
        if self.position.next() < entry.position && !self.config.weakness.accepts_gap() {
            self.give_up(ctx, GiveUpReason::Connection);
        } else if self.position < entry.position || self.config.weakness.accepts_repeated_event() {
            self.position = entry.position;
            self.event_id = Some(entry.event.id.clone());
            ctx.out.push(FollowerOutput::Apply(entry));
        }
    }

    fn receive_heartbeat(&mut self, ctx: &mut FollowerContext<'_>, heartbeat: Heartbeat) {
        match &mut self.link {
            Link::Following { .. } => {}
            Link::Waiting { .. } | Link::Restoring { .. } => return,
            Link::Asking { since, until, .. } => {
                if heartbeat.role != Role::Leader {
                    // It waits for a leader too, and answers when there is one. But another node
                    // may hear a leader that this one does not.
                    let Timing { heartbeat_ms, lease_ms, .. } = self.config.timing;
                    let timeout = since.plus_millis(lease_ms);
                    *until = ctx.now.plus_millis(2 * heartbeat_ms).min(timeout);
                }
                return;
            }
        }
        if heartbeat.role != Role::Leader || heartbeat.epoch < self.epoch {
            return self.give_up(ctx, GiveUpReason::Node);
        }
        self.record_leader_contact(ctx.now);
        let is_behind = self.position < heartbeat.head;
        let is_stuck = is_behind && self.behind_at == Some(self.position);
        self.behind_at = is_behind.then_some(self.position);
        if is_stuck || heartbeat.lineage != self.history.lineage() {
            self.give_up(ctx, GiveUpReason::Connection);
        }
    }

    fn record_leader_contact(&mut self, now: Timestamp) {
        self.intervals.note(&self.config.timing, now.micros() - self.last_heard.micros());
        self.last_heard = now;
        let silence_deadline = self.silence_deadline();
        if let Link::Following { until, .. } = &mut self.link {
            *until = silence_deadline;
        }
    }

    /// Returns the time from which the leader has been quiet for too long.
    fn silence_deadline(&self) -> Timestamp {
        self.last_heard.plus_millis(self.intervals.timeout_ms(&self.config.timing))
    }

    fn rewind(&mut self, ctx: &mut FollowerContext<'_>, position: Position) {
        if self.config.weakness.ignores_rewind() {
            return;
        }
        self.history = self.history.until(position);
        self.position = position;
        self.event_id = None;
        if self.base <= position {
            ctx.out.push(FollowerOutput::Rewind(position));
        } else {
            self.base = Position::START;
            ctx.out.push(FollowerOutput::Forget);
        }
    }

    /// Gives the connection up and asks again: first every node at once, then with backoff.
    fn give_up(&mut self, ctx: &mut FollowerContext<'_>, reason: GiveUpReason) {
        match (reason, self.link) {
            (
                GiveUpReason::Connection,
                Link::Following { node, .. } | Link::Asking { node, .. },
            ) => {
                return self.connect(ctx, node);
            }
            (GiveUpReason::Silence, Link::Following { node, .. } | Link::Asking { node, .. }) => {
                self.silent = Some(node);
            }
            _ => {}
        }
        self.hops = 0;
        self.failures += 1;
        self.next = (self.next + 1) % self.config.nodes.len();
        if self.failures < self.round() {
            return self.connect(ctx, self.config.nodes[self.next]);
        }
        let rounds = (self.failures / self.round() - 1).min(3);
        let longest = (self.config.timing.heartbeat_ms / 2).max(1).unsigned_abs() << rounds;
        let longest = longest.min(self.config.longest_pause_ms);
        let pause = self.rng.between(longest / 2, longest);
        self.link =
            Link::Waiting { until: ctx.now.plus_millis(0_i64.saturating_add_unsigned(pause)) };
    }

    /// Returns the number of attempts in a round, in which every node is asked.
    fn round(&self) -> u32 {
        u32::try_from(self.config.nodes.len()).unwrap_or(u32::MAX)
    }
}

#[cfg(test)]
mod tests;
