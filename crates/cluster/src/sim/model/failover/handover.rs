//! A planned handover, as before maintenance, without losing a request.
//!
//! The leader refuses new commands and points clients to its successor. It waits until the
//! successor and a quorum have the whole log, and releases the lease. Once the register has
//! confirmed that the lease is free, the leader notifies the successor.

use everview_core::{Epoch, Timestamp};

use super::{Node, RoleState, StepContext, StepDown};
use crate::{NodeId, PeerMessage};

/// The node that is to lead next.
#[derive(Debug, Clone, Copy)]
pub(super) struct Successor {
    pub(super) node: NodeId,
    /// When the leader cancels the handover and goes on leading.
    until: Timestamp,
}

impl Successor {
    pub(super) const fn shifted(self, millis: i64) -> Self {
        Self { until: self.until.plus_millis(millis), ..self }
    }
}

impl Node {
    pub(super) fn hand_over(&mut self, ctx: &mut StepContext<'_>, to: NodeId) {
        let until = ctx.now.plus_millis(self.config.timing.suspicion_ms);
        if let RoleState::Leader(leader) = &mut self.state
            && self.config.peers.contains(&to)
        {
            leader.successor = Some(Successor { node: to, until });
        }
    }

    /// Releases the lease once the successor has everything, or cancels a handover that takes too long.
    pub(super) fn finish_handover(&mut self, ctx: &mut StepContext<'_>) {
        let head = self.durable.log.head();
        let committed = self.committed;
        let RoleState::Leader(leader) = &mut self.state else { return };
        let Some(successor) = leader.successor else { return };
        if successor.until <= ctx.now {
            leader.successor = None;
        } else if leader.confirmed(successor.node) == Some(head) && committed == head {
            self.step_down(ctx, StepDown::HandedOver(successor.node));
        }
    }

    pub(super) fn notify_successor(&mut self, ctx: &mut StepContext<'_>) {
        let epoch = self.durable.promised;
        if let RoleState::Standby(standby) = &mut self.state
            && let Some(successor) = standby.successor.take()
        {
            ctx.send(successor, PeerMessage::TakeOver { epoch });
        }
    }

    /// Asks for the lease at once, because the leader of `epoch` has released it.
    pub(super) fn take_over(&mut self, ctx: &mut StepContext<'_>, epoch: Epoch) {
        if let RoleState::Standby(standby) = &mut self.state
            && epoch == self.durable.promised
        {
            self.leader = None;
            standby.ask_at = ctx.now;
        }
    }
}
