//! Making, showing and deleting forks.

use everview_protocol::session::{Reply, WhatIf};

use super::Session;

impl Session {
    /// Forks the log or fork that is shown, and shows the new fork.
    pub(super) fn fork(&mut self, what: &WhatIf) -> Reply {
        if let Err(error) = self.fork_set.fork(what) {
            return Reply::Impossible(error.to_string());
        }
        self.invalidate_caches();
        self.keep_again();
        Reply::Done
    }

    /// Shows a fork, or the log itself.
    pub(super) fn show_fork(&mut self, fork: Option<u64>) -> Reply {
        if !self.fork_set.show_fork(fork) {
            return Reply::Impossible("there is no such future any more".into());
        }
        self.invalidate_caches();
        Reply::Done
    }

    /// Deletes a fork and those made from it.
    pub(super) fn discard(&mut self, fork: u64) -> Reply {
        self.fork_set.discard(fork);
        self.invalidate_caches();
        self.keep_again();
        Reply::Done
    }

    /// Forgets what was computed from the events, since a position now means another event.
    pub(super) fn invalidate_caches(&mut self) {
        self.generation += 1;
        self.list.restart();
        self.diff.clear();
    }
}
