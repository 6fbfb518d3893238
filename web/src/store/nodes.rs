//! The nodes of a server that the browser remembers, for the time when the page's own node is down.

use everview_protocol::session::{Absence, ConnectionState, Source};
use gloo::storage::{LocalStorage, Storage as _};
use leptos::prelude::*;

use super::Store;
use crate::dom::server_of_page;
use crate::model::route::{Page, SourceLink};

fn key(server: &str) -> String {
    format!("everview-nodes {server}")
}

/// Returns the nodes that a server had on the last visit.
pub(super) fn known(server: &str) -> Vec<String> {
    let nodes: String = LocalStorage::get(key(server)).unwrap_or_default();
    nodes.lines().map(Into::into).collect()
}

impl Store {
    /// Returns the URL with which the open server was opened.
    pub(crate) fn server(self) -> Option<String> {
        self.session.with_untracked(|open| match &open.as_ref()?.source {
            Source::Server { url } => Some(url.clone()),
            _ => None,
        })
    }

    /// Returns the URL of the node that is followed, or is about to be.
    pub(super) fn node(self) -> Option<String> {
        let followed = self.connection().with(|now| now.as_ref().map(|now| now.url.clone()));
        if self.session.with(Option::is_some) {
            return followed.or_else(|| self.server());
        }
        match self.route.with(|it| it.at.is_none().then(|| super::origin::link(it)))? {
            SourceLink::Server(url) if is_own(&url) && !self.origin().is_stranded.get() => {
                Some(url)
            }
            _ => None,
        }
    }

    /// Returns the reason why the tab lacks the server's log, if it does.
    pub(crate) fn absence(self) -> Option<Absence> {
        // The session comes before its connection.
        let is_remote = || self.session.with(|it| it.as_ref().is_some_and(|it| it.is_remote));
        self.connection().with(|now| match now {
            Some(now) => now.absence,
            None => is_remote().then_some(Absence::Loading { percent: 0 }),
        })
    }

    /// Returns a link to this place, on the node that is followed.
    pub(crate) fn link(self) -> String {
        let node = self.connection().with_untracked(|now| now.as_ref().map(|now| now.url.clone()));
        match node.zip(self.server()).filter(|(node, server)| node != server) {
            Some((node, server)) if is_own(&server) => self.link_at(&node),
            moved => {
                let mut place = untrack(|| self.place());
                let moved = moved.map(|(node, _)| SourceLink::Server(node));
                place.route.source = moved.or(place.route.source);
                let page = location().href().unwrap_or_default();
                format!("{}{place}", page.split('#').next().unwrap_or_default())
            }
        }
    }

    /// Returns a link to this place on the page that a node serves.
    pub(crate) fn link_at(self, node: &str) -> String {
        let mut place = untrack(|| self.place());
        place.route.source = None;
        format!("{node}/{place}")
    }

    /// Remembers the nodes of a connection. Leads a key for some views to these, since it opens nothing else.
    pub(super) fn note_connection(self, now: &ConnectionState) {
        let (nodes, absence) = self.connection().with_untracked(|before| {
            before.as_ref().map_or_default(|before| (before.nodes.clone(), before.absence))
        });
        if let Some(server) = self.server().filter(|_| nodes != now.nodes) {
            // If the browser stores nothing, a reload waits for the page's own node.
            drop(LocalStorage::set(key(&server), now.nodes.join("\n")));
        }
        let is_at_start = self.route.with_untracked(|route| route.page == Page::Overview);
        if now.absence == Some(Absence::Closed) && absence != now.absence && is_at_start {
            let only = self.session.with_untracked(|open| match &open.as_ref()?.views[..] {
                [only] => Some(Page::View(only.name.clone())),
                _ => None,
            });
            self.route.update(|route| route.page = only.unwrap_or(Page::Views));
        }
    }
}

fn is_own(server: &str) -> bool {
    server_of_page().is_some_and(|own| own.trim_end_matches('/') == server)
}
