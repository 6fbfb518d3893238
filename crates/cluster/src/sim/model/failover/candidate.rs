//! The candidate: it has the lease, fences a quorum and catches up before it leads.

use alloc::collections::BTreeMap;

use everview_core::{Epoch, Position, Timestamp};

use super::leader::Leader;
use super::standby::Standby;
use super::{Node, Note, Output, RoleState, StepContext, StepDown};
use crate::{Entry, History, LeaseAsk, LeaseRequest, NodeId, PeerMessage, Replication};

/// A lease as its holder relies on it.
#[derive(Debug, Clone, Copy)]
pub(super) struct HeldLease {
    pub(super) epoch: Epoch,
    /// When the node must have stopped relying on it.
    pub(super) until: Timestamp,
    pub(super) renew_at: Timestamp,
}

#[derive(Debug, Clone)]
pub(super) struct Candidate {
    pub(super) lease: HeldLease,
    /// When it last made progress.
    since: Timestamp,
    /// Until then it waits for all nodes, since any of them may have more events.
    waits_for_all_until: Timestamp,
    /// The history and head of each node that has promised.
    promises: BTreeMap<NodeId, (History, Position)>,
    source: Option<CatchUpSource>,
}

impl HeldLease {
    pub(super) const fn shift(&mut self, millis: i64) {
        self.until = self.until.plus_millis(millis);
        self.renew_at = self.renew_at.plus_millis(millis);
    }
}

impl Candidate {
    pub(super) const fn shift(&mut self, millis: i64) {
        self.lease.shift(millis);
        self.since = self.since.plus_millis(millis);
        self.waits_for_all_until = self.waits_for_all_until.plus_millis(millis);
    }
}

/// The node with the most advanced log of the quorum.
#[derive(Debug, Clone)]
struct CatchUpSource {
    node: NodeId,
    history: History,
    head: Position,
    fetched: u64,
}

impl Node {
    pub(super) fn lease_mut(&mut self) -> Option<&mut HeldLease> {
        match &mut self.state {
            RoleState::Standby(_) => None,
            RoleState::Candidate(candidate) => Some(&mut candidate.lease),
            RoleState::Leader(leader) => Some(&mut leader.lease),
        }
    }

    /// Steps down before the lease expires, and renews it in time.
    pub(super) fn check_lease(&mut self, ctx: &mut StepContext<'_>) {
        let renew_ms = self.config.timing.lease_ms / 3;
        let Some(lease) = self.lease_mut() else { return };
        if lease.until <= ctx.now {
            self.step_down(ctx, StepDown::LeaseLost);
        } else if lease.renew_at <= ctx.now {
            lease.renew_at = ctx.now.plus_millis(renew_ms);
            let ask = LeaseAsk::Renew(lease.epoch);
            ctx.out.push(Output::Lease(LeaseRequest { asked: ctx.now, ask }));
        }
    }

    pub(super) fn step_down(&mut self, ctx: &mut StepContext<'_>, reason: StepDown) {
        let Some(lease) = self.lease_mut().copied() else { return };
        let timing = self.config.timing;
        let pause_ms = match reason {
            StepDown::LeaseLost | StepDown::Deposed(_) => timing.heartbeat_ms,
            // A node that reaches a quorum, or the successor, should get the lease first.
            StepDown::NoQuorum | StepDown::HandedOver(_) => timing.lease_ms,
        };
        let successor =
            if let StepDown::HandedOver(successor) = reason { Some(successor) } else { None };
        if reason == StepDown::NoQuorum || successor.is_some() {
            let ask = LeaseAsk::Release(lease.epoch);
            ctx.out.push(Output::Lease(LeaseRequest { asked: ctx.now, ask }));
        }
        let ask_at = ctx.now.plus_millis(pause_ms);
        self.state = RoleState::Standby(Standby { successor, ..Standby::new(ask_at) });
        self.leader = successor;
        ctx.note(Note::SteppedDown { epoch: lease.epoch, reason });
        let heartbeat = self.heartbeat();
        self.clients.dismiss_clients(ctx, heartbeat);
    }

    pub(super) fn become_candidate(
        &mut self,
        ctx: &mut StepContext<'_>,
        epoch: Epoch,
        until: Timestamp,
    ) {
        self.durable.promised = epoch;
        self.leader = Some(self.config.id);
        let renew_at = ctx.now.plus_millis(self.config.timing.lease_ms / 3);
        let lease = HeldLease { epoch, until, renew_at };
        let timeout_ms = match self.config.replication {
            Replication::Asynchronous => self.config.timing.heartbeat_ms,
            Replication::Quorum | Replication::Synchronous => 0,
        };
        self.state = RoleState::Candidate(Candidate {
            lease,
            since: ctx.now,
            waits_for_all_until: ctx.now.plus_millis(timeout_ms),
            promises: BTreeMap::new(),
            source: None,
        });
        ctx.note(Note::Acquired(epoch));
        for &peer in &self.config.peers {
            ctx.send(peer, PeerMessage::Fence { epoch });
        }
        self.count_promises(ctx);
    }

    /// Repeats unanswered requests, and steps down if there is no progress.
    pub(super) fn retry_candidacy(&mut self, ctx: &mut StepContext<'_>, heartbeat_due: bool) {
        let RoleState::Candidate(candidate) = &self.state else { return };
        if candidate.source.is_none() && candidate.waits_for_all_until <= ctx.now {
            self.count_promises(ctx);
        }
        let RoleState::Candidate(candidate) = &self.state else { return };
        let epoch = candidate.lease.epoch;
        if candidate.since.plus_millis(self.config.timing.suspicion_ms) <= ctx.now {
            self.step_down(ctx, StepDown::NoQuorum);
        } else if heartbeat_due && let Some(source) = &candidate.source {
            let after = self.durable.log.head();
            ctx.send(source.node, PeerMessage::Fetch { epoch, after });
        } else if heartbeat_due {
            for &peer in &self.config.peers {
                if !candidate.promises.contains_key(&peer) {
                    ctx.send(peer, PeerMessage::Fence { epoch });
                }
            }
        }
    }

    pub(super) fn receive_promise(
        &mut self,
        ctx: &mut StepContext<'_>,
        from: NodeId,
        epoch: Epoch,
        log: (History, Position),
    ) {
        let RoleState::Candidate(candidate) = &mut self.state else { return };
        if candidate.lease.epoch == epoch && candidate.source.is_none() {
            candidate.promises.insert(from, log);
            self.count_promises(ctx);
        }
    }

    /// Once a quorum has promised, picks the log that has every committed event: that of the latest
    /// term, and among those the longest.
    fn count_promises(&mut self, ctx: &mut StepContext<'_>) {
        let is_hasty = self.config.weakness.leads_without_promises();
        let by_length = self.config.weakness.adopts_longest_log();
        let size = self.size();
        let needed = if is_hasty { 1 } else { self.config.replication.promises(size) };
        let RoleState::Candidate(candidate) = &mut self.state else { return };
        let promised = candidate.promises.len() + 1;
        let waits_for_all = ctx.now < candidate.waits_for_all_until;
        if promised < if waits_for_all { size } else { needed } {
            return;
        }
        ctx.note(Note::Fenced(candidate.lease.epoch));
        candidate.since = ctx.now;
        // Where the epoch is ignored, it is the same for all.
        let rank = |history: &History, head: Position| {
            (if by_length { Epoch::default() } else { history.epoch() }, head)
        };
        let mine = rank(&self.durable.history, self.durable.log.head());
        let best = candidate
            .promises
            .iter()
            .map(|(&node, (history, head))| (rank(history, *head), node, history))
            .max_by_key(|(rank, node, _)| (*rank, *node))
            .filter(|(rank, ..)| mine < *rank && !self.config.weakness.leads_without_catching_up());
        let Some(((_, head), node, history)) = best else {
            ctx.note(Note::CaughtUp { head: mine.1, fetched: 0 });
            self.become_leader(ctx);
            return;
        };
        let history = history.clone();
        let source = CatchUpSource { node, history: history.clone(), head, fetched: 0 };
        candidate.source = Some(source);
        self.rewind_to_shared(ctx, &history);
        self.catch_up(ctx);
    }

    /// Becomes the leader if nothing is missing, and fetches the next events if not.
    fn catch_up(&mut self, ctx: &mut StepContext<'_>) {
        let RoleState::Candidate(candidate) = &self.state else { return };
        let Some(source) = &candidate.source else { return };
        let after = self.durable.log.head();
        let epoch = candidate.lease.epoch;
        if after < source.head {
            ctx.send(source.node, PeerMessage::Fetch { epoch, after });
        } else {
            ctx.note(Note::CaughtUp { head: after, fetched: source.fetched });
            self.become_leader(ctx);
        }
    }

    pub(super) fn receive_fetched(
        &mut self,
        ctx: &mut StepContext<'_>,
        epoch: Epoch,
        after: Position,
        entries: &[Entry],
    ) {
        let RoleState::Candidate(candidate) = &mut self.state else { return };
        let Some(source) = &mut candidate.source else { return };
        let head = self.durable.log.head();
        if candidate.lease.epoch != epoch || head < after {
            return;
        }
        if self.durable.extend(&source.history, entries).is_err() {
            ctx.note(Note::Stuck(self.durable.log.head().next()));
        }
        let gained = self.durable.log.head().get() - head.get();
        if gained > 0 {
            source.fetched += gained;
            candidate.since = ctx.now;
            self.catch_up(ctx);
        }
    }

    fn become_leader(&mut self, ctx: &mut StepContext<'_>) {
        let RoleState::Candidate(candidate) = &self.state else { return };
        let lease = candidate.lease;
        let term = self.durable.open_term(&mut self.rng);
        let peers = self.config.peers.iter().copied();
        self.state = RoleState::Leader(Leader::new(lease, term, peers, ctx.now));
        ctx.note(Note::Promoted(term));
        self.send_replicas(ctx);
        self.advance_committed(ctx);
    }
}
