//! Holds changes back until their transaction has ended.
//!
//! The follower takes each event as it comes, so a large transaction arrives also on a connection
//! that often breaks. Only the engine waits, and the positions that a link reports are those of the
//! engine.

use alloc::string::String;
use alloc::vec::Vec;

use everview_core::Position;

use super::{Link, LinkAction};

/// The changes that the engine must not have yet.
#[derive(Debug)]
pub(super) struct OpenTransaction {
    actions: Vec<LinkAction>,
    /// The position in the node's log up to which the engine has all wanted events.
    pub(super) after: Position,
    /// The number of the engine's events, if only a part of the log is followed.
    pub(super) count: usize,
    /// True while streams enter or leave a slice, so that only the node knows the end.
    is_begun: bool,
    /// The positions of the engine's events, if some of them have left the slice since.
    positions: Option<Vec<Position>>,
}

impl Link {
    /// Returns the held changes. If there are none yet, they begin after this position.
    fn hold_after(&mut self, after: Position) -> &mut OpenTransaction {
        self.held.get_or_insert_with(|| {
            let positions = self.filtered.as_ref().map_or(&[][..], |filtered| &filtered.positions);
            let count = positions.partition_point(|position| *position <= after);
            OpenTransaction { actions: Vec::new(), after, count, is_begun: false, positions: None }
        })
    }

    /// Passes on the events from `first` on with all before them if they end a transaction, or else
    /// holds them.
    pub(super) fn deliver(
        &mut self,
        events: LinkAction,
        first: Position,
        is_end: bool,
        out: &mut Vec<LinkAction>,
    ) {
        if is_end && self.held.as_ref().is_none_or(|held| !held.is_begun) {
            self.release(out);
            out.push(events);
        } else {
            self.hold_after(first.previous()).actions.push(events);
        }
    }

    /// Passes on a rewind. The engine waits for it if it removes only events that are held.
    pub(super) fn deliver_rewind(
        &mut self,
        rewind: Option<LinkAction>,
        last: Position,
        out: &mut Vec<LinkAction>,
    ) {
        if let Some(held) = self.held.as_mut().filter(|held| held.after <= last) {
            held.actions.extend(rewind);
        } else {
            self.release(out);
            out.extend(rewind);
        }
    }

    /// Holds all changes until the node announces their end.
    pub(super) fn hold_all(&mut self) -> &mut OpenTransaction {
        let held = self.hold_after(self.follower.position());
        held.is_begun = true;
        held
    }

    /// Removes streams from the slice, together with the rest of the node's change.
    pub(super) fn receive_left(&mut self, streams: &[String]) {
        self.require_past();
        let positions = self.positions().map(Vec::from);
        let splice = self.filtered.as_mut().and_then(|filtered| filtered.leave(streams));
        let held = self.hold_all();
        held.positions = positions;
        held.actions.extend(splice.map(LinkAction::Splice));
    }

    pub(super) fn release(&mut self, out: &mut Vec<LinkAction>) {
        if let Some(mut held) = self.held.take() {
            out.append(&mut held.actions);
        }
    }

    /// Passes on the held events if they are all up to a head of the node's log. That may end with an
    /// erased event, or have been cut within a transaction. A slice has its sums instead.
    pub(super) fn release_at(&mut self, head: Position, out: &mut Vec<LinkAction>) {
        let has_all = (self.last_received()..=self.received()).contains(&head);
        if has_all && self.slice().is_none() && self.follower.node().is_some() {
            self.release(out);
        }
    }

    /// Returns the positions in the node's log of the engine's events after its snapshot, if only a part is followed.
    pub(super) const fn positions(&self) -> Option<&[Position]> {
        let Some(filtered) = &self.filtered else { return None };
        Some(match &self.held {
            None => filtered.positions.as_slice(),
            Some(OpenTransaction { positions: Some(positions), .. }) => positions.as_slice(),
            Some(held) => filtered.positions.as_slice().split_at(held.count).0,
        })
    }
}
