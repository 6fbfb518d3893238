//! The address bar.

use std::time::Duration;

use everview_protocol::session::Request;
use leptos::prelude::*;
use wasm_bindgen::JsValue;

use super::Store;
use super::origin::own_server;
use crate::dom::on_window;
use crate::model::route::{Route, SourceLink};

/// The time between two changes of the address bar, since browsers refuse more frequent ones.
const LAG: Duration = Duration::from_millis(250);

/// Returns the part of the page's address from `#` on.
pub(super) fn hash() -> String {
    location().hash().unwrap_or_default()
}

impl Store {
    /// Changes the filter of the list of events.
    pub(crate) fn filter(self, change: impl FnOnce(&mut everview_protocol::session::Filter)) {
        self.address.update(|address| change(&mut address.filter));
        self.send(Request::Filter(self.address.with_untracked(|address| address.filter.clone())));
    }

    /// Keeps the address bar and the store's address the same.
    pub(super) fn keep_address(self) {
        // The address bar's text when it was last read or written.
        let known = StoredValue::new(hash());
        on_window("hashchange", move |_| self.read_address(known));
        let is_due = StoredValue::new(false);
        Effect::new(move |_| {
            self.address.track();
            if is_due.get_value() {
                return;
            }
            is_due.set_value(true);
            set_timeout(
                move || {
                    is_due.set_value(false);
                    self.write_address(known);
                },
                LAG,
            );
        });
    }

    fn read_address(self, known: StoredValue<String>) {
        let hash = hash();
        self.visit(&Route::from(hash.as_str()));
        known.set_value(hash);
    }

    fn write_address(self, known: StoredValue<String>) {
        if known.with_value(|known| *known != hash()) {
            // The user followed a link, and the browser has not reported it yet. The link wins.
            return self.read_address(known);
        }
        let text = self.address.with_untracked(ToString::to_string);
        if text != hash() {
            let is_jump = self.seeks.try_update_value(|seeks| std::mem::take(&mut seeks.is_jump));
            let history = window().history();
            let written = history.and_then(|history| {
                if is_jump == Some(true) {
                    history.push_state_with_url(&JsValue::NULL, "", Some(&text))
                } else {
                    history.replace_state_with_url(&JsValue::NULL, "", Some(&text))
                }
            });
            // If the browser refuses, the address bar keeps an older address of the same source.
            drop(written);
            known.set_value(hash());
        }
    }

    /// Goes to another place. The browser's Back returns to this one.
    pub(crate) fn go(self, address: &Route) {
        self.note_jump();
        self.visit(address);
    }

    /// Opens an address that the user followed or typed.
    fn visit(self, address: &Route) {
        let before = self.address.get_untracked();
        // A link without a source stays in the open one, so that a reload does too. On a server's own
        // page it means that server, never the simulation.
        let kept = match before.source.clone() {
            Some(open) if open.is_simulated() => {
                own_server().map(SourceLink::Server).or(Some(open))
            }
            open => open,
        };
        let address = &Route { source: address.source.clone().or(kept), ..address.clone() };
        if address.source.as_ref().is_some_and(SourceLink::is_simulated) {
            self.note_way_back();
        }
        // Also if it is the same, since the address bar may lack the source.
        self.address.set(address.clone());
        let is_open = match (&address.source, &before.source) {
            (Some(wanted), Some(open)) => wanted.is_within(open),
            (wanted, _) => wanted.is_none(),
        };
        if !is_open {
            self.seeks.update_value(|seeks| seeks.wanted = Some(address.clone()));
            match &address.source {
                Some(SourceLink::Url(url)) => self.open_url(url),
                Some(SourceLink::Server(url)) => self.connect(url),
                Some(SourceLink::Capsule(text)) => self.open_capsule(text),
                Some(SourceLink::File(name)) => self.reopen(name.clone()),
                Some(SourceLink::Simulation(seed)) => self.simulate(*seed),
                Some(SourceLink::Played(seed, steps)) => self.replay(*seed, steps, address.at),
                Some(SourceLink::Scenario(text)) => self.play_scenario(text.clone()),
                None => {}
            }
            return;
        }
        if address.filter != before.filter {
            self.send(Request::Filter(address.filter.clone()));
        }
        if address.fork != before.fork {
            self.look_at(address.fork);
        }
        match address.at {
            Some(at) if before.at != Some(at) => self.seek(at),
            None if before.at.is_some() => self.follow(),
            _ => {}
        }
    }

    /// Makes the browser's Back return from the next address to the current one.
    pub(super) fn note_jump(self) {
        self.seeks.update_value(|seeks| seeks.is_jump = true);
    }

    /// Writes the fork that is shown to the address.
    pub(super) fn note_fork(self, fork: Option<u64>) {
        if self.address.with_untracked(|address| address.fork != fork) {
            self.address.update(|address| address.fork = fork);
        }
    }

    /// Writes the position of the playhead to the address.
    pub(super) fn note_playhead(self, position: u64, is_following: bool) {
        let at = (!is_following).then_some(position);
        if self.address.with_untracked(|address| address.at != at) {
            self.address.update(|address| address.at = at);
        }
    }
}
