//! Brings the result of a command to its caller, or else its failure to the list of rejected commands.
//!
//! A caller may drop its future before or after the result has come, and on any thread. So the result itself
//! reports when it is dropped unread.

use everview_core::Outcome;
use tokio::sync::mpsc::UnboundedSender;

use super::store::{CommandFailure, CommandId, CommandRecord};
use crate::Result;

/// A command that has failed for good.
#[derive(Debug)]
pub(super) struct FailedCommand {
    pub(super) id: CommandId,
    pub(super) record: CommandRecord,
    pub(super) failure: CommandFailure,
}

/// The result of a command on its way to the caller.
#[derive(Debug)]
pub(crate) struct Delivery {
    pub(crate) result: Result<Outcome>,
    /// The failure, and the way back to the session.
    pub(super) unread: Option<(FailedCommand, UnboundedSender<FailedCommand>)>,
}

impl Delivery {
    /// Returns the result, which then counts as read.
    pub(crate) fn open(mut self) -> Result<Outcome> {
        self.unread = None;
        self.result.clone()
    }
}

impl From<Result<Outcome>> for Delivery {
    fn from(result: Result<Outcome>) -> Self {
        Self { result, unread: None }
    }
}

impl Drop for Delivery {
    fn drop(&mut self) {
        if let Some((failed, session)) = self.unread.take() {
            // Without a follower, there is no list.
            let _ = session.send(failed);
        }
    }
}
