//! The leader: it replicates its log and counts which nodes have it.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use everview_core::{Epoch, Position, Timestamp};

use super::candidate::HeldLease;
use super::handover::Successor;
use super::{Node, Replication, RoleState, StepContext, StepDown};
use crate::{NodeId, PeerMessage, Term};

/// The maximum number of events that a leader sends ahead of what a standby has confirmed.
const WINDOW: u64 = 256;

#[derive(Debug, Clone)]
pub(super) struct Leader {
    pub(super) lease: HeldLease,
    term: Term,
    standbys: BTreeMap<NodeId, StandbyProgress>,
    /// The node that is to lead next, during a handover.
    pub(super) successor: Option<Successor>,
}

#[derive(Debug, Clone, Copy)]
struct StandbyProgress {
    /// The last position that the standby confirmed; `None` before its first answer.
    confirmed: Option<Position>,
    /// The value of `confirmed` at the last heartbeat.
    confirmed_before: Option<Position>,
    sent: Position,
    heard: Timestamp,
}

impl Leader {
    pub(super) fn new(
        lease: HeldLease,
        term: Term,
        standbys: impl Iterator<Item = NodeId>,
        now: Timestamp,
    ) -> Self {
        let sent = term.first.previous();
        let progress =
            StandbyProgress { confirmed: None, confirmed_before: None, sent, heard: now };
        let standbys = standbys.map(|node| (node, progress)).collect();
        Self { lease, term, standbys, successor: None }
    }

    pub(super) fn shift(&mut self, millis: i64) {
        self.lease.shift(millis);
        self.successor = self.successor.map(|successor| successor.shifted(millis));
        for standby in self.standbys.values_mut() {
            standby.heard = standby.heard.plus_millis(millis);
        }
    }

    pub(super) fn confirmed(&self, standby: NodeId) -> Option<Position> {
        self.standbys.get(&standby)?.confirmed
    }

    /// Returns the last position that this number of nodes has, the leader included.
    fn replicated(&self, head: Position, nodes: usize) -> Position {
        let confirmed = self.standbys.values().filter_map(|progress| progress.confirmed);
        let mut heads: Vec<_> = confirmed.chain([head]).collect();
        heads.sort_unstable();
        heads.into_iter().rev().nth(nodes.saturating_sub(1)).unwrap_or_default()
    }
}

impl Node {
    /// Replicates to the standbys, and steps down when too few of them answer.
    pub(super) fn tick_leader(&mut self, ctx: &mut StepContext<'_>, heartbeat_due: bool) {
        // With quorum replication, a leader without a quorum blocks another node that may have one.
        let needed = match self.config.replication {
            Replication::Quorum => Replication::Quorum.promises(self.size()),
            Replication::Synchronous | Replication::Asynchronous => 1,
        };
        let suspicion_ms = self.config.timing.suspicion_ms;
        let RoleState::Leader(leader) = &mut self.state else { return };
        let standbys = leader.standbys.values();
        let responsive = standbys.filter(|one| ctx.now.millis_since(one.heard) < suspicion_ms);
        if responsive.count() + 1 < needed {
            self.step_down(ctx, StepDown::NoQuorum);
        } else if heartbeat_due {
            for progress in leader.standbys.values_mut() {
                // Without an answer for a whole heartbeat, the events are sent again.
                if progress.confirmed == progress.confirmed_before {
                    progress.sent = progress.confirmed.unwrap_or(progress.sent);
                }
                progress.confirmed_before = progress.confirmed;
            }
            self.send_replicas(ctx);
        }
        self.finish_handover(ctx);
    }

    /// Sends each standby the events it lacks, or an empty message as a sign of life.
    pub(super) fn send_replicas(&mut self, ctx: &mut StepContext<'_>) {
        for index in 0..self.config.peers.len() {
            self.send_replica(ctx, self.config.peers[index]);
        }
    }

    fn send_replica(&mut self, ctx: &mut StepContext<'_>, to: NodeId) {
        let RoleState::Leader(leader) = &mut self.state else { return };
        let Some(progress) = leader.standbys.get_mut(&to) else { return };
        let after = progress.sent;
        let until = progress.confirmed.map_or(after, |confirmed| {
            self.durable.log.head().min(Position::new(confirmed.get() + WINDOW))
        });
        let entries = self.durable.entries(after, until, self.config.batch);
        progress.sent = entries.last().map_or(after, |last| last.position);
        let epoch = leader.lease.epoch;
        let history = self.durable.history.clone();
        let committed = self.committed;
        ctx.send(to, PeerMessage::Replicate { epoch, history, after, entries, committed });
    }

    pub(super) fn receive_replicated(
        &mut self,
        ctx: &mut StepContext<'_>,
        from: NodeId,
        epoch: Epoch,
        head: Position,
    ) {
        let log_head = self.durable.log.head();
        let Some(progress) = self.progress(from, epoch) else { return };
        progress.heard = ctx.now;
        let confirmed = progress.confirmed.unwrap_or_default().max(head);
        progress.confirmed = Some(confirmed);
        progress.sent = progress.sent.max(confirmed);
        if progress.sent < log_head {
            self.send_replica(ctx, from);
        }
        self.advance_committed(ctx);
    }

    pub(super) fn receive_missing(
        &mut self,
        ctx: &mut StepContext<'_>,
        from: NodeId,
        epoch: Epoch,
        head: Position,
    ) {
        if let Some(progress) = self.progress(from, epoch) {
            progress.sent = progress.confirmed.unwrap_or_default().max(head);
            self.receive_replicated(ctx, from, epoch, head);
        }
    }

    fn progress(&mut self, from: NodeId, epoch: Epoch) -> Option<&mut StandbyProgress> {
        match &mut self.state {
            RoleState::Leader(leader)
                if leader.lease.epoch == epoch
                    || self.config.weakness.counts_old_confirmation() =>
            {
                leader.standbys.get_mut(&from)
            }
            _ => None,
        }
    }

    /// Updates the committed position, and answers the clients that wait for it.
    pub(super) fn advance_committed(&mut self, ctx: &mut StepContext<'_>) {
        let head = self.durable.log.head();
        let size = self.size();
        let nodes = self.config.weakness.confirmations(self.config.replication, size);
        let RoleState::Leader(leader) = &self.state else { return };
        let replicated = leader.replicated(head, nodes);
        // Commits nothing until the quorum has everything from before the term. A standby with less
        // does not know the term yet, and a log without these events could outvote it.
        let is_whole = leader.term.first.previous() <= replicated;
        if is_whole || self.config.weakness.commits_old_term_early() {
            self.committed = self.committed.max(replicated);
        }
        self.respond_to_clients(ctx);
    }
}
