//! Starting from a snapshot.

use everview_core::{Epoch, Position, RestoreError};

use super::{Follower, FollowerContext, FollowerOutput, GiveUpReason, Link};
use crate::{Cursor, History, NodeId, Snapshot, SnapshotRefused};

/// A snapshot that a node sends instead of events.
pub(super) struct SnapshotOffer {
    pub(super) epoch: Epoch,
    pub(super) history: History,
    pub(super) shared: Position,
    pub(super) snapshot: Snapshot,
}

impl Follower {
    /// Restores the views from a node's snapshot, unless there is a reason against it.
    pub(super) fn receive_offer(
        &mut self,
        ctx: &mut FollowerContext<'_>,
        node: NodeId,
        offer: SnapshotOffer,
    ) {
        if let Err(refused) = self.judge(&offer) {
            return self.refuse(ctx, node, refused);
        }
        self.epoch = offer.epoch;
        self.last_heard = ctx.now;
        self.start = offer.snapshot.at.clone();
        self.link = Link::Restoring { node };
        ctx.out.push(FollowerOutput::Restore(offer.snapshot));
    }

    fn judge(&self, offer: &SnapshotOffer) -> Result<(), SnapshotRefused> {
        let SnapshotOffer { epoch, history, shared, snapshot: Snapshot { at, .. } } = offer;
        let found = at.position;
        if self.needs_all {
            return Err(SnapshotRefused::Unasked { found });
        }
        if *epoch < self.epoch {
            return Err(SnapshotRefused::LowerEpoch { expected: self.epoch, found: *epoch });
        }
        let parting = at.history.parting(found, history);
        if parting < found {
            return Err(SnapshotRefused::OtherLog { found, shared: parting });
        }
        match self.agreed(history, *shared) {
            Some(expected) if found <= expected => Err(SnapshotRefused::Older { expected, found }),
            _ => Ok(()),
        }
    }

    fn refuse(&mut self, ctx: &mut FollowerContext<'_>, node: NodeId, refused: SnapshotRefused) {
        ctx.out.push(FollowerOutput::Refuse { node, refused });
        self.give_up(ctx, GiveUpReason::Node);
    }

    /// Continues after the restored snapshot, or asks for all events if it could not be restored.
    pub(super) fn receive_restored(
        &mut self,
        ctx: &mut FollowerContext<'_>,
        restored: Result<(), RestoreError>,
    ) {
        let Link::Restoring { node } = self.link else { return };
        if let Err(error) = restored
            && !self.config.weakness.uses_damaged_snapshot()
        {
            self.needs_all = true;
            return self.refuse(ctx, node, error.into());
        }
        let Cursor { history, position, event_id, .. } = core::mem::take(&mut self.start);
        self.history = history.until(position);
        self.event_id = event_id;
        self.position = position;
        self.base = position;
        self.connect(ctx, node);
    }
}
