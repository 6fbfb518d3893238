//! The forks of the open log.

use everview_protocol::session::{ForkState, Reply, Request, WhatIf};
use leptos::prelude::*;

use super::Store;
use crate::model::route::{Marks, Page};

impl Store {
    /// Returns the fork that is shown, unless it is the log itself.
    pub(crate) fn fork(self) -> Option<ForkState> {
        self.session.with(|session| {
            let open = session.as_ref()?;
            open.forks.iter().find(|fork| Some(fork.number) == open.fork).cloned()
        })
    }

    /// Makes a fork and shows it.
    pub(crate) fn what_if(self, what: WhatIf) {
        if let WhatIf::Without { position } = what {
            return self.replay_without(position);
        }
        self.is_playing.set(false);
        self.notice.set(None);
        self.ask(Request::Fork(what), move |reply| match reply {
            Reply::Impossible(reason) => {
                self.notice.set(Some(format!("There is no such future: {reason}.")));
            }
            _ => self.route.update(|route| route.event = None),
        });
    }

    /// Shows a fork, or the log itself.
    pub(crate) fn show_fork(self, fork: Option<u64>) {
        self.is_playing.set(false);
        self.travel().outcome.set(None);
        self.send(Request::LookAt { fork });
    }

    /// Deletes a fork and all forks that were made from it.
    pub(crate) fn discard_future(self, fork: u64) {
        self.is_playing.set(false);
        if untrack(|| self.fork()).is_some_and(|shown| shown.number == fork) {
            // The comparison and its sentence were about this fork.
            self.route.update(|route| route.is_diff = false);
            self.travel().outcome.set(None);
        }
        self.send(Request::Discard { fork });
    }

    /// Shows the difference between the current fork and its parent: in the open view, or else in the first
    /// one that differs.
    pub(crate) fn compare_fork_set(self) {
        self.with_differing_views(move |views| {
            let first = views.into_iter().next().or_else(|| {
                self.session.with_untracked(|open| Some(open.as_ref()?.views.first()?.name.clone()))
            });
            self.route.update(|route| {
                if !matches!(route.page, Page::View(_))
                    && let Some(name) = first
                {
                    *route = route.on(Page::View(name));
                }
                route.marks = Marks::default();
                route.is_diff = true;
            });
        });
    }
}
