//! Control of the follower's cursor, backoff and timeouts, for callers that own the connection.

use alloc::vec::Vec;

use everview_core::{Position, Timestamp};

use super::{Follower, FollowerContext, FollowerOutput, GiveUpReason, Link};
use crate::Cursor;

impl Follower {
    /// Lets a new follower go on from the cursor of an earlier one, whose events the caller has.
    pub fn resume_from(&mut self, cursor: Cursor) {
        Cursor {
            history: self.history,
            position: self.position,
            event_id: self.event_id,
            base: self.base,
        } = cursor;
    }

    /// Returns true during the backoff before it asks a node again.
    pub const fn is_pausing(&self) -> bool {
        matches!(self.link, Link::Waiting { .. })
    }

    /// Gives the connection up without blaming the node, and asks that node again at a given time.
    pub const fn pause_until(&mut self, until: Timestamp) {
        self.link = Link::Waiting { until };
    }

    /// Ends the backoff with the next step. All nodes are asked before the next backoff, since only
    /// some may be back.
    pub fn end_pause(&mut self, now: Timestamp) {
        self.failures = 0;
        if let Link::Waiting { until } = &mut self.link {
            *until = now.min(*until);
        }
    }

    /// Keeps the connection at least until a given time, even if no complete message arrives.
    pub fn keep_until(&mut self, time: Timestamp) {
        if let Link::Asking { until, .. } | Link::Following { until, .. } = &mut self.link {
            *until = time.max(*until);
        }
    }

    /// Gives the connection up and asks the same node again at once, as that node has told it to.
    pub fn ask_again(&mut self, now: Timestamp, out: &mut Vec<FollowerOutput>) {
        self.give_up(&mut FollowerContext { now, out }, GiveUpReason::Connection);
        out.push(FollowerOutput::WaitUntil(self.deadline()));
    }

    /// Moves the cursor over events that the followed node leaves out, as a filter has asked it to.
    pub fn pass_over(&mut self, last: Position) {
        if self.node().is_some() && self.position < last {
            self.position = last;
            self.event_id = None;
        }
    }
}
