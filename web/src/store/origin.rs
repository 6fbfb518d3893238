//! The way between real sources and the simulation, and what happens when a source does not open.

use everview_protocol::session::Request;
use gloo::storage::{SessionStorage, Storage as _};
use leptos::prelude::*;

use super::{FIRST_SEED, Store};
use crate::component::header::name;
use crate::dom::server_of_page;
use crate::model::format::host;
use crate::model::route::{Route, SourceLink};

/// The key of the way back in the tab's storage, where it outlives a reload.
const LEFT: &str = "everview-left";

/// The way to and from the open source.
#[derive(Clone, Copy)]
pub(crate) struct Origin {
    /// True while the dialog for opening is shown. It is the only entry to the simulation.
    pub(crate) is_choosing: RwSignal<bool>,
    /// True if the first source did not open. It means nothing once one is open.
    pub(crate) is_stranded: RwSignal<bool>,
    /// The name of the real source that was left for the simulation, and the route there.
    left: RwSignal<Option<(String, String)>>,
}

impl Default for Origin {
    /// Loads the way back from before a reload.
    fn default() -> Self {
        Self {
            is_choosing: RwSignal::new(false),
            is_stranded: RwSignal::new(false),
            left: RwSignal::new(SessionStorage::get(LEFT).ok()),
        }
    }
}

impl Origin {
    /// Returns the name and the route of the last real source, or else of the page's own server.
    pub(crate) fn way_back(self) -> Option<(String, String)> {
        self.left.get().or_else(|| {
            let url = own_server()?;
            let name = host(&url).to_owned();
            let route = Route { source: Some(SourceLink::Server(url)), ..Route::default() };
            Some((name, route.to_string()))
        })
    }
}

/// Returns the URL of the server that sent this page, as a source has it.
pub(super) fn own_server() -> Option<String> {
    server_of_page().map(|url| url.trim_end_matches('/').to_owned())
}

/// Returns the source of a route. Without one, it is the page's own server. Only a page that has
/// no server begins with the simulation.
pub(super) fn link(route: &Route) -> SourceLink {
    let named = route.source.clone().or_else(|| own_server().map(SourceLink::Server));
    named.unwrap_or(SourceLink::Simulation(FIRST_SEED))
}

impl Store {
    /// Returns the way to and from the open source.
    pub(crate) fn origin(self) -> Origin {
        self.simulated().origin
    }

    /// Remembers the place in the real source that is open, before the simulation replaces it.
    pub(super) fn note_way_back(self) {
        let open =
            self.session.with_untracked(|open| open.as_ref().map(|open| open.source.clone()));
        let Some(source) = open.filter(|source| !source.is_simulated()) else { return };
        let route = self.route.get_untracked();
        // A link has changed the route already, and the place was remembered before that.
        if route.source.as_ref().is_some_and(SourceLink::is_simulated) {
            return;
        }
        let route = Route { source: Some(SourceLink::of(&source)), fork: None, ..route };
        let left = (name(&source), route.to_string());
        // If the browser stores nothing, the way back lasts until a reload.
        drop(SessionStorage::set(LEFT, &left));
        self.origin().left.set(Some(left));
    }

    /// Stays with what is open, after another source did not open. If nothing is, nothing is shown,
    /// and the route stays, so that a reload tries it again.
    pub(super) fn stay(self) {
        self.sharing().missed.set_value(self.sharing().wanted.get_untracked());
        self.sharing().wanted.set(None);
        self.send(Request::Expect(None));
        match self.session.with_untracked(|open| Some(SourceLink::of(&open.as_ref()?.source))) {
            None => self.origin().is_stranded.set(true),
            Some(open) if open.is_within(&self.route.with_untracked(link)) => {}
            Some(open) => self.route.update(|route| route.source = Some(open)),
        }
    }
}
