//! The address bar.

use std::time::Duration;

use leptos::prelude::*;
use wasm_bindgen::JsValue;

use super::Store;
use super::origin::{link, own_server};
use crate::dom::on_window;
use crate::model::place::Place;
use crate::model::route::{Route, SourceLink};

/// The time between two changes of the address bar, since browsers refuse more frequent ones.
const LAG: Duration = Duration::from_millis(250);

/// Returns the part of the page's URL from `#` on.
pub(super) fn hash() -> String {
    location().hash().unwrap_or_default()
}

/// Writes the address bar. After a jump, the browser's Back returns to the text before.
fn write_hash(text: &str, is_jump: bool) {
    let written = window().history().and_then(|history| {
        if is_jump {
            history.push_state_with_url(&JsValue::NULL, "", Some(text))
        } else {
            history.replace_state_with_url(&JsValue::NULL, "", Some(text))
        }
    });
    // If the browser refuses, the address bar keeps an older route of the same source.
    drop(written);
}

impl Store {
    /// Takes the setup out of the address bar, since a what-if may hold the data of events.
    pub(super) fn hide_setup(self) {
        write_hash(&Route { fork: None, ..self.route.get_untracked() }.to_string(), false);
    }

    /// Changes the filter of the list of events.
    pub(crate) fn filter(self, change: impl FnOnce(&mut everview_protocol::session::Filter)) {
        self.route.update(|route| change(&mut route.filter));
    }

    /// Keeps the address bar and the store's place the same.
    pub(super) fn sync_route(self) {
        // The address bar's text when it was last read or written.
        let known = StoredValue::new(hash());
        on_window("hashchange", move |_| self.read_route(known));
        let is_due = StoredValue::new(false);
        let place = Memo::new(move |_| self.place_in_address_bar());
        Effect::new(move |_| {
            place.with(|_| ());
            if is_due.get_value() {
                return;
            }
            is_due.set_value(true);
            set_timeout(
                move || {
                    is_due.set_value(false);
                    self.write_route(known);
                },
                LAG,
            );
        });
    }

    fn read_route(self, known: StoredValue<String>) {
        let hash = hash();
        self.visit(self.sharing().receive(&hash));
        known.set_value(hash);
    }

    fn write_route(self, known: StoredValue<String>) {
        if known.with_value(|known| *known != hash()) {
            // The user followed a link, and the browser has not reported it yet. The link wins.
            return self.read_route(known);
        }
        let text = untrack(|| self.place_in_address_bar()).to_string();
        if text != hash() {
            let is_jump = self.seeks.try_update_value(|seeks| std::mem::take(&mut seeks.is_jump));
            write_hash(&text, is_jump == Some(true));
            known.set_value(hash());
        }
    }

    /// Goes to another place. The browser's Back returns to this one.
    pub(crate) fn go(self, route: &Route) {
        self.note_jump();
        self.visit(route.clone().into());
    }

    /// Opens the source of a place, and then goes there.
    pub(super) fn open_place(self, place: Place) {
        let source = link(&place.route);
        let at = place.route.at;
        self.open_at(Some(place), || match source {
            SourceLink::Url(url) => self.open_url(&url),
            SourceLink::Server(url) => self.connect(&url),
            SourceLink::Page(_) => self.await_page(),
            SourceLink::Capsule(text) => self.open_capsule(&text),
            SourceLink::File(name) => self.reopen(name),
            SourceLink::Simulation(seed) => self.simulate(seed),
            SourceLink::Played(seed, steps) => self.replay(seed, &steps, at),
            SourceLink::Scenario(text) => self.play_scenario(text),
        });
    }

    /// Opens a place that the user followed or typed.
    fn visit(self, mut place: Place) {
        let before = self.route.get_untracked();
        // A link without a source stays in the open one, so that a reload does too. On a server's own
        // page it means that server, never the simulation.
        let kept = match before.source.clone() {
            Some(open) if open.is_simulated() => {
                own_server().map(SourceLink::Server).or(Some(open))
            }
            open => open,
        };
        place.route.source = place.route.source.or(kept);
        let route = place.route.clone();
        if route.source.as_ref().is_some_and(SourceLink::is_simulated) {
            self.note_way_back();
        }
        // Also if it is the same, since the address bar may lack the source.
        self.route.set(route.clone());
        let is_open = match (&route.source, &before.source) {
            (Some(wanted), Some(open)) => wanted.is_within(open),
            (wanted, _) => wanted.is_none(),
        };
        if !is_open {
            return self.open_place(place);
        }
        if place.is_more_than_route() && place.signature.is_none() {
            // A file may have to be read otherwise, and is opened apart from the person's own work.
            let is_set_up = self.sharing().setup.with_untracked(|setup| *setup == place.setup);
            let stays = self.session.with_untracked(|open| {
                open.as_ref().is_some_and(|open| is_set_up || open.source.goes_on())
            });
            return if stays { self.enter_link(place) } else { self.open_place(place) };
        }
        if route.fork != before.fork {
            self.show_fork(route.fork);
        }
        match route.at {
            Some(at) if before.at != Some(at) => self.seek(at),
            None if before.at.is_some() => self.follow(),
            _ => {}
        }
    }

    /// Makes the browser's Back return from the next route to the current one.
    pub(super) fn note_jump(self) {
        self.seeks.update_value(|seeks| seeks.is_jump = true);
    }

    /// Writes the fork that is shown to the route.
    pub(super) fn note_fork(self, fork: Option<u64>) {
        if self.route.with_untracked(|route| route.fork != fork) {
            self.route.update(|route| route.fork = fork);
        }
    }

    /// Writes the position of the playhead to the route.
    pub(super) fn note_playhead(self, position: u64, is_following: bool) {
        let at = (!is_following).then_some(position);
        if self.route.with_untracked(|route| route.at != at) {
            self.route.update(|route| route.at = at);
        }
    }
}
