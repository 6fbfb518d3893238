//! The list of events that is replayed.
//!
//! The route's filter is in force only on the replay screen, where it can be seen. There, playing, the
//! steps and the time bar follow it. On every other page the worker's list has all events.

use std::cell::RefCell;
use std::rc::Rc;

use everview_protocol::session::{DiffQuery, Filter, Reply, Request, WhatIf};
use leptos::prelude::*;

use super::{SerialRequests, Store};
use crate::model::format::position;
use crate::model::route::{Marks, Page, Route};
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

    /// Folds the log again without an event, and shows the rows that end differently.
    pub(crate) fn replay_without(self, at: u64) {
        self.is_playing.set(false);
        self.notice.set(None);
        self.ask(Request::Fork(WhatIf::Without { position: at }), move |reply| {
            if let Reply::Impossible(reason) = reply {
                return self.notice.set(Some(format!("There is no such future: {reason}.")));
            }
            self.follow();
            self.with_differing_views(move |views| self.show_outcome(at, &views));
        });
    }

    /// Calls `then` with the views whose last rows differ between the fork and its parent.
    fn with_differing_views(self, then: impl FnOnce(Vec<DifferingView>) + 'static) {
        let views =
            self.session.with_untracked(|open| open.as_ref().map(|open| open.views.clone()));
        let differing = Rc::new(RefCell::new(Vec::new()));
        for view in views.unwrap_or_default() {
            let differing = Rc::clone(&differing);
            let to = self.head_now();
            let query = DiffQuery { view: view.name.clone(), from: None, to, first: 0, count: 1 };
            self.ask(Request::Diff(query), move |reply| {
                if let Reply::Diff(Some(page)) = reply
                    && !page.rows.is_empty()
                {
                    let mut keys = page.columns.iter().filter(|column| column.is_key);
                    let is_by_position = keys.any(|column| column.name == "position");
                    differing.borrow_mut().push(DifferingView { name: view.name, is_by_position });
                }
            });
        }
        // A fork is in the tab, so the replies come in the order of the requests.
        self.ask(Request::Memory, move |_| then(differing.take()));
    }

    fn show_outcome(self, at: u64, views: &[DifferingView]) {
        let without = position(at);
        let route = self.route.get_untracked();
        let is_open =
            |view: &DifferingView| matches!(&route.page, Page::View(it) if *it == view.name);
        let Some(shown) = views.iter().min_by_key(|view| (view.is_by_position, !is_open(view)))
        else {
            self.route.update(|route| route.event = None);
            let all =
                if untrack(|| self.left_out_views()).is_empty() { "view" } else { "replayed view" };
            return self.say(format!("Without {without}, every {all} ends with the same rows."));
        };
        self.note_jump();
        let route = route.on(Page::View(shown.name.clone()));
        self.route.set(Route { marks: Marks::default(), is_diff: true, ..route });
        let names: Vec<_> = views.iter().map(|view| &*view.name).collect();
        let moved = views.iter().find(|view| view.is_by_position).map(|view| {
            format!(" In {}, each later event has moved up by one position.", view.name)
        });
        self.say(format!(
            "Without {without}, these views end with other rows: {}.{}",
            names.join(", "),
            moved.unwrap_or_default()
        ));
    }
}

/// A view whose last rows differ without an event.
struct DifferingView {
    name: String,
    /// True if its key has the position of an event, so that all later rows differ and show little.
    is_by_position: bool,
}
