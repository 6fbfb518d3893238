//! The standby: it copies the leader's log, and asks for the lease when the leader goes quiet.

use alloc::vec::Vec;

use everview_core::{Epoch, Position, Timestamp};

use super::{Node, Note, Output, RoleState, StepContext, StepDown};
use crate::{Entry, History, Lease, LeaseAsk, LeaseReply, LeaseRequest, NodeId, PeerMessage};

#[derive(Debug, Clone)]
pub(super) struct Standby {
    /// When it may next ask for the lease, if there is no leader.
    pub(super) ask_at: Timestamp,
    /// When it asked, if the answer is outstanding.
    pub(super) asked: Option<Timestamp>,
    /// The successor to notify once the lease is free, if this node released it in a handover.
    pub(super) successor: Option<NodeId>,
}

impl Standby {
    pub(super) const fn new(ask_at: Timestamp) -> Self {
        Self { ask_at, asked: None, successor: None }
    }

    pub(super) fn shift(&mut self, millis: i64) {
        self.ask_at = self.ask_at.plus_millis(millis);
        self.asked = self.asked.map(|asked| asked.plus_millis(millis));
    }
}

/// A part of the leader's log.
pub(super) struct Replica {
    pub(super) history: History,
    pub(super) after: Position,
    pub(super) entries: Vec<Entry>,
    pub(super) committed: Position,
}

/// The largest random delay, so that two standbys that miss the same leader ask at different times.
const STAGGER_MS: u64 = 40;

impl Node {
    pub(super) fn misses_leader(&self) -> bool {
        self.leader.is_none_or(|leader| self.detector.is_down(leader))
    }

    pub(super) fn ask_for_lease(&mut self, ctx: &mut StepContext<'_>) {
        if !self.misses_leader() {
            return;
        }
        let retry = self.staggered(ctx.now, self.config.timing.heartbeat_ms);
        let RoleState::Standby(standby) = &mut self.state else { return };
        if standby.ask_at <= ctx.now {
            *standby = Standby { asked: Some(ctx.now), ..Standby::new(retry) };
            // The node that made this one promise held the lease at that revision.
            let ask = LeaseAsk::Acquire(self.revision.max(self.durable.promised));
            ctx.out.push(Output::Lease(LeaseRequest { asked: ctx.now, ask }));
        }
    }

    fn staggered(&mut self, now: Timestamp, millis: i64) -> Timestamp {
        let stagger = self.rng.between(1, STAGGER_MS);
        now.plus_millis(millis.saturating_add_unsigned(stagger))
    }

    pub(super) fn receive_lease_reply(&mut self, ctx: &mut StepContext<'_>, reply: LeaseReply) {
        let timing = self.config.timing;
        // Counted from the request: the register cannot have granted the lease before.
        let until = reply.asked.plus_millis(timing.lease_ms - timing.drift_ms);
        match reply.lease {
            Lease::Yours(epoch) => {
                self.revision = self.revision.max(epoch);
                if let Some(lease) = self.lease_mut() {
                    if lease.epoch == epoch {
                        lease.until = lease.until.max(until);
                    }
                } else if self.durable.promised < epoch && ctx.now < until {
                    self.become_candidate(ctx, epoch, until);
                }
            }
            Lease::NotYours { holder, revision, remaining_ms } => {
                self.revision = self.revision.max(revision);
                if holder.is_none() {
                    self.notify_successor(ctx);
                }
                let is_mine = holder == Some(self.config.id);
                if let Some(lease) = self.lease_mut() {
                    let is_outdated =
                        revision < lease.epoch || (is_mine && revision == lease.epoch);
                    if !is_outdated {
                        self.step_down(ctx, StepDown::LeaseLost);
                    }
                } else {
                    self.ask_again(ctx, reply.asked, if is_mine { 0 } else { remaining_ms });
                }
            }
        }
    }

    /// Asks for the lease again when it may be free.
    fn ask_again(&mut self, ctx: &mut StepContext<'_>, asked: Timestamp, remaining_ms: i64) {
        let ask_at = self.staggered(ctx.now, remaining_ms);
        if let RoleState::Standby(standby) = &mut self.state
            && standby.asked == Some(asked)
        {
            *standby = Standby::new(ask_at);
        }
    }

    /// Accepts a leader or candidate at `epoch`, unless it is fenced. Returns true if this node
    /// stands by for it.
    pub(super) fn accepts(
        &mut self,
        ctx: &mut StepContext<'_>,
        from: NodeId,
        epoch: Epoch,
    ) -> bool {
        let expected = self.durable.promised;
        if self.is_fenced(epoch) {
            ctx.note(Note::Refused { from, found: epoch, expected });
            ctx.send(from, PeerMessage::Refused { epoch: expected });
            return false;
        }
        self.accept_epoch(ctx, epoch);
        let stands_by = matches!(self.state, RoleState::Standby(_));
        if stands_by {
            self.leader = Some(from);
        }
        stands_by
    }

    /// Promises a later epoch, and steps down if this node led at an earlier one.
    pub(super) fn accept_epoch(&mut self, ctx: &mut StepContext<'_>, epoch: Epoch) {
        if self.durable.promised < epoch {
            self.durable.promised = epoch;
            self.step_down(ctx, StepDown::Deposed(epoch));
        }
    }

    /// Promises a candidate to accept nothing from before `epoch`.
    pub(super) fn promise(&mut self, ctx: &mut StepContext<'_>, from: NodeId, epoch: Epoch) {
        if self.accepts(ctx, from, epoch) {
            let history = self.durable.history.clone();
            let head = self.durable.log.head();
            ctx.send(from, PeerMessage::Fenced { epoch, history, head });
        }
    }

    pub(super) fn send_fetched(
        &mut self,
        ctx: &mut StepContext<'_>,
        from: NodeId,
        epoch: Epoch,
        after: Position,
    ) {
        if epoch == self.durable.promised {
            let entries = self.durable.entries(after, self.durable.log.head(), self.config.batch);
            ctx.send(from, PeerMessage::Fetched { epoch, after, entries });
        }
    }

    /// Makes the log a beginning of the leader's.
    pub(super) fn replicate(
        &mut self,
        ctx: &mut StepContext<'_>,
        from: NodeId,
        epoch: Epoch,
        replica: &Replica,
    ) {
        if !self.config.weakness.keeps_tail() {
            self.rewind_to_shared(ctx, &replica.history);
        }
        let head = self.durable.log.head();
        if head < replica.after {
            ctx.send(from, PeerMessage::Missing { epoch, head });
            return;
        }
        if self.durable.extend(&replica.history, &replica.entries).is_err() {
            ctx.note(Note::Stuck(self.durable.log.head().next()));
        }
        let head = self.durable.log.head();
        self.committed = self.committed.max(replica.committed.min(head));
        ctx.send(from, PeerMessage::Replicated { epoch, head });
    }
}
