//! The place: where this tab is, and the way to one that a link or capsule names.
//!
//! A place that is only a route is shown as soon as its source is open. One with a setup or a digest
//! is announced to the worker, which answers once it has applied the setup. Links and capsules then
//! end alike: the playhead moves, and the digest there is compared with the sender's.

use everview_protocol::session::{
    ExpectedLink, OpenedCapsule, Reply, Request, SeenDigest, Verdict,
};
use gloo::storage::{LocalStorage, Storage as _};
use leptos::prelude::*;

use super::Store;
use crate::model::place::Place;
use crate::model::route::{Route, SourceLink};
use crate::model::share::{Comparison, bytes_from_text};

/// The key of the browser's secret in its storage.
const SECRET: &str = "everview-url-secret";

/// The state of the place beside the route.
#[derive(Clone, Copy)]
pub(crate) struct Sharing {
    /// The setup of the open session, as the worker encodes it.
    pub(super) setup: RwSignal<String>,
    /// The place that the user opened, until it is shown.
    pub(super) wanted: RwSignal<Option<Place>>,
    /// The place of a link whose source did not open, or has other events. Its file may yet be dropped.
    pub(super) missed: StoredValue<Option<Place>>,
    /// The place for which the next source is opened.
    next: StoredValue<Option<Place>>,
    /// The text with which this browser signs the URLs in its address bar.
    secret: StoredValue<String>,
    /// True if the views are those of somebody's link, which the browser does not store. The URL is
    /// not signed then, so that a reload shows them again.
    pub(super) is_borrowed: StoredValue<bool>,
    /// The comparison with the sender's digests, until the user dismisses it.
    pub(crate) comparison: RwSignal<Option<Comparison>>,
}

impl Default for Sharing {
    fn default() -> Self {
        let fresh = js_sys::Math::random().to_bits().to_string();
        let stored = LocalStorage::get(SECRET)
            .or_else(|_| LocalStorage::set(SECRET, &fresh).map(|()| fresh.clone()));
        // Without storage, the secret lasts as long as the page.
        let secret = stored.unwrap_or(fresh);
        Self {
            setup: RwSignal::default(),
            wanted: RwSignal::default(),
            missed: StoredValue::default(),
            next: StoredValue::default(),
            secret: StoredValue::new(secret),
            is_borrowed: StoredValue::new(false),
            comparison: RwSignal::default(),
        }
    }
}

impl Sharing {
    /// Forgets the last link, and its comparison.
    pub(crate) fn dismiss(self) {
        self.missed.set_value(None);
        self.comparison.set(None);
    }

    /// Reads the text of the address bar.
    pub(super) fn receive(self, text: &str) -> Place {
        self.secret.with_value(|secret| Place::from(text).received_by(secret))
    }
}

impl Store {
    /// Returns the state of the place.
    pub(crate) fn sharing(self) -> Sharing {
        self.sharing.get_value()
    }

    /// Returns where this tab is.
    pub(crate) fn place(self) -> Place {
        let route = self.route.get();
        let setup = self.sharing().setup.get();
        self.session.with(|open| match open {
            Some(open) => Place::of(route, setup, open),
            None => route.into(),
        })
    }

    /// Returns the place for the address bar. A link stays there until it is shown, so that a reload tries it again.
    pub(super) fn place_in_address_bar(self) -> Place {
        let Sharing { wanted, missed, secret, is_borrowed, .. } = self.sharing();
        let is_open = self.session.with(Option::is_some);
        let Some(link) = wanted.get().or_else(|| missed.get_value().filter(|_| !is_open)) else {
            let place = self.place();
            return if is_borrowed.get_value() { place } else { place.signed(&secret.get_value()) };
        };
        // Meanwhile, the route follows the playhead and the fork of what is open.
        let route = Route { at: link.route.at, fork: link.route.fork, ..self.route.get() };
        Place { route, ..link }
    }

    /// Calls `open`, which opens a source, and goes to a place in that.
    pub(super) fn open_at(self, place: Option<Place>, open: impl FnOnce()) {
        self.sharing().next.set_value(place);
        open();
    }

    /// Tells the worker the link for which a source is opened, or that there is none.
    pub(super) fn announce_place(self) {
        let place = self.sharing().next.try_update_value(Option::take).flatten();
        self.sharing().dismiss();
        self.sharing().wanted.set(place.clone());
        match place.filter(Place::is_more_than_route) {
            Some(place) => self.await_link(place.to_link(), place),
            None => self.send(Request::Expect(None)),
        }
    }

    /// Goes to the place of a link in the source that is open.
    pub(super) fn enter_link(self, place: Place) {
        self.sharing().wanted.set(Some(place.clone()));
        self.await_link(ExpectedLink { is_open: true, ..place.to_link() }, place);
    }

    fn await_link(self, link: ExpectedLink, mut place: Place) {
        self.ask(Request::Expect(Some(link)), move |reply| {
            let received = place.clone();
            place.route.fork = match reply {
                Reply::Place(fork) => fork.or(place.route.fork),
                Reply::Impossible(reason) => {
                    self.notice.set(Some(format!("This is not what the link showed: {reason}.")));
                    None
                }
                // Another opening has replaced it.
                _ => return,
            };
            let is_foreign = place.signature.is_none() && !place.setup.is_empty();
            self.sharing().is_borrowed.set_value(is_foreign && untrack(|| self.goes_on()));
            self.sharing().wanted.set(None);
            self.sharing().missed.set_value(Some(received));
            self.show_shared(place, None);
        });
    }

    /// Goes to the place that the user opened, if that is only a route.
    pub(super) fn restore_playhead(self) {
        let wanted = self.sharing().wanted.get_untracked();
        let Some(Place { route, .. }) = wanted.filter(|place| !place.is_more_than_route()) else {
            return;
        };
        self.sharing().wanted.set(None);
        self.restore_list_and_fork(&route);
        if let Some(position) = route.at {
            self.seek(position);
        }
    }

    fn restore_list_and_fork(self, route: &Route) {
        if !route.filter.is_empty() {
            self.send_filter();
        }
        if route.fork != untrack(|| self.fork()).map(|shown| shown.number) {
            self.ask(Request::LookAt { fork: route.fork }, move |reply| {
                if matches!(reply, Reply::Impossible(_)) {
                    let text =
                        "This is the log itself: the link names a what-if that it does not hold.";
                    self.notice.set(Some(text.into()));
                }
            });
        }
    }

    /// Shows the place of a link or capsule, and compares it with what its sender saw.
    fn show_shared(self, place: Place, capsule: Option<Verdict>) {
        self.is_playing.set(false);
        self.restore_list_and_fork(&place.route);
        let request = place.position().map_or(Request::Follow, |at| Request::Seek { position: at });
        self.ask(request, move |_| {
            let Some(found) = self.session.with_untracked(|open| open.as_ref().map(SeenDigest::of))
            else {
                return;
            };
            let comparison = Comparison::of(&place, &found, capsule);
            if comparison.as_ref().is_none_or(|it| it.is_reproduced) {
                self.sharing().missed.set_value(None);
            }
            self.sharing().comparison.set(comparison);
        });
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
        let place = Place::from(capsule.place.as_str());
        let source = self.session.with_untracked(|session| {
            session.as_ref().map(|session| SourceLink::of(&session.source))
        });
        self.route.set(Route { source, ..place.route.clone() });
        self.show_shared(place, Some(capsule.verdict));
    }
}
