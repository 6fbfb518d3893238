//! The list of events that is replayed.
//!
//! The route's filter is in force only on the replay screen, where it can be seen. There, playing, the
//! steps and the time bar follow it. On every other page the worker's list has all events.

use everview_protocol::session::{Filter, Reply, Request, WhatIf};
use leptos::prelude::*;

use super::{SerialRequests, Store};
use crate::model::route::{Page, Route};
use crate::reactive::react;

impl Store {
    /// Returns the filter that is in force.
    fn listed_filter(self) -> Filter {
        self.route
            .with(|it| if it.page == Page::Streams { it.filter.clone() } else { Filter::default() })
    }

    /// Tells the worker the filter that is in force. It forgets that when it opens another log.
    pub(super) fn send_filter(self) {
        self.send(Request::Filter(untrack(|| self.listed_filter())));
    }

    /// Keeps the worker's list in step with the route, and the index of the current event with both.
    pub(super) fn keep_list(self) {
        let filter = Memo::new(move |_| self.listed_filter());
        react(move || self.send(Request::Filter(filter.get())));
        let is_shown = Memo::new(move |_| self.route.with(|route| route.page == Page::Streams));
        let history = self.history();
        let turn = StoredValue::new(SerialRequests::Free);
        let want = move || {
            let on_reply = move |reply| {
                if let Reply::Place(row) = reply {
                    self.travel().row.set(row);
                }
            };
            (Request::RowOf { position: self.playhead.get_untracked() }, on_reply)
        };
        react(move || {
            if is_shown.get() {
                let _ = (self.playhead.get(), self.search.get(), history.get(), filter.get());
                self.ask_serially(turn, want);
            }
        });
    }

    /// Returns the number of events in the list, if a filter is in force.
    pub(crate) fn filtered_events(self) -> Option<u64> {
        self.search.with(|search| search.is_filtered.then_some(search.found))
    }

    /// Calls `then` with the position of the event at an index of the list, if there is one.
    pub(crate) fn with_position(self, row: u64, then: impl FnOnce(u64) + 'static) {
        self.ask(Request::PositionOf { row }, move |reply| {
            if let Reply::Place(Some(position)) = reply {
                then(position);
            }
        });
    }

    /// Goes to an event on the replay screen, among those of its stream.
    pub(crate) fn show_event(self, position: u64) {
        self.is_playing.set(false);
        self.ask(Request::Event { position }, move |reply| {
            let stream =
                if let Reply::Event(Some(event)) = reply { Some(event.row.stream) } else { None };
            let filter = Filter { stream, ..Filter::default() };
            let route = self.route.with_untracked(|route| route.on(Page::Streams));
            self.go(&Route { filter, at: Some(position), ..route });
        });
    }

    /// Folds the log again without an event. From a cell or a tile, the screen stays, with its new value.
    /// From an event, it goes to the rows that end differently.
    pub(crate) fn replay_without(self, at: u64) {
        self.is_playing.set(false);
        self.notice.set(None);
        self.ask(Request::Fork(WhatIf::Without { position: at }), move |reply| {
            if let Reply::Impossible(reason) = reply {
                return self.notice.set(Some(format!("There is no such future: {reason}.")));
            }
            let is_from_event = self.route.with_untracked(|route| {
                route.page == Page::Streams || route.event.is_some() && route.selected.is_none()
            });
            self.route.update(|route| route.event = None);
            if is_from_event {
                self.follow();
                self.with_differing_views(move |views| self.show_outcome(&views));
            }
        });
    }

    /// Calls `then` with the views whose last rows differ between the shown fork and its parent.
    pub(crate) fn with_differing_views(self, then: impl FnOnce(Vec<String>) + 'static) {
        self.ask(Request::Differing, move |reply| {
            if let Reply::Differing(views) = reply {
                then(views);
            }
        });
    }

    /// Compares the open view if it is among those that differ, and otherwise the first of them.
    fn show_outcome(self, views: &[String]) {
        let route = self.route.get_untracked();
        let is_open = |view: &&String| matches!(&route.page, Page::View(open) if open == *view);
        if let Some(view) = views.iter().find(is_open).or(views.first()) {
            self.note_jump();
            self.route.set(route.on_outcome(view));
        }
    }
}
