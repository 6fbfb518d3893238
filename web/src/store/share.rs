//! Capsules.

use everview_protocol::session::{OpenedCapsule, Request, SharedPlace};
use leptos::prelude::*;

use super::Store;
use crate::model::route::{Bookmark, Breakpoint, Marks, SourceLink};
use crate::model::share::bytes_from_text;

impl Store {
    /// Returns the place on the page that a capsule contains.
    pub(crate) fn shared_place(self) -> SharedPlace {
        self.route.with_untracked(|route| SharedPlace {
            position: route.at,
            marks: [route.marks.a, route.marks.b],
            bookmarks: route
                .bookmarks
                .iter()
                .map(|bookmark| (bookmark.position, bookmark.name.clone()))
                .collect(),
            breakpoints: route
                .breakpoints
                .iter()
                .map(|breakpoint| (breakpoint.view.clone(), breakpoint.condition.clone()))
                .collect(),
        })
    }

    /// Opens the capsule in a route.
    pub(crate) fn open_capsule(self, text: &str) {
        self.begin_opening();
        match bytes_from_text(text) {
            Some(bytes) => self.send(Request::OpenCapsule { bytes }),
            None => self.receive_failure("the capsule", "its address is not whole"),
        }
    }

    /// Shows the place that an opened capsule contains.
    pub(super) fn receive_capsule(self, capsule: OpenedCapsule) {
        let SharedPlace { position, marks: [a, b], bookmarks, breakpoints } = capsule.place.clone();
        let source = self.session.with_untracked(|session| {
            session.as_ref().map(|session| SourceLink::of(&session.source))
        });
        self.route.update(|route| {
            route.source = source;
            route.marks = Marks { a, b };
            route.bookmarks =
                bookmarks.into_iter().map(|(position, name)| Bookmark { position, name }).collect();
            route.breakpoints = breakpoints
                .into_iter()
                .map(|(view, condition)| Breakpoint { view, condition })
                .collect();
        });
        self.travel().capsule.set(Some(capsule));
        if let Some(position) = position {
            self.seek(position);
        }
    }
}
