//! Making, showing and deleting forks.

use everview_core::View;
use everview_protocol::session::{Reply, WhatIf};
use everview_sync::definitions::ViewRole;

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

    /// Returns the views of the source that the shown engine lacks, since it lacks their code.
    pub(super) fn left_out_views(&self) -> Vec<String> {
        if self.mode.remote().is_some() {
            return Vec::new();
        }
        let root = self.fork_set.root();
        let absent = self.node_views().iter().chain(root.absent_views()).map(String::as_str);
        let mut left_out: Vec<String> = Vec::new();
        for name in root.views().map(View::name).chain(absent) {
            let is_missing = self.fork_set.engine().view(name).is_none()
                && ViewRole::of(name).public_view().is_none();
            if is_missing && left_out.iter().all(|it| it != name) {
                left_out.push(name.into());
            }
        }
        left_out
    }

    /// Forgets what was computed from the events, since a position now means another event.
    pub(super) fn invalidate_caches(&mut self) {
        self.generation += 1;
        self.list.restart();
        self.diff.clear();
    }
}
