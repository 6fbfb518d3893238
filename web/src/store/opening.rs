//! Opening files, addresses, servers and simulations.

use everview_protocol::session::{Reply, Request, Source, StepState};
use leptos::prelude::*;

use super::{FIRST_SEED, Store};
use crate::model::address::{Address, SourceLink};

impl Store {
    /// Opens a file of this computer.
    pub(crate) fn open_file(self, file: &web_sys::File) {
        self.notice.set(None);
        self.mapping.set(None);
        self.seeks.update_value(|seeks| seeks.wanted = None);
        if let Some(backend) = self.backend.get_value() {
            backend.ask(Request::OpenFile { name: file.name() }, Some(file), |_| {});
        }
    }

    /// Opens the file at an address, which may be relative to this page.
    pub(crate) fn open_url(self, url: &str) {
        self.notice.set(None);
        self.mapping.set(None);
        let base = location().href().unwrap_or_default();
        match web_sys::Url::new_with_base(url, &base) {
            Ok(absolute) => self.send(Request::OpenUrl { url: absolute.href() }),
            Err(_) => self.notice.set(Some(format!("“{url}” is no address."))),
        }
    }

    /// Opens the log of the server at an address, and follows it.
    pub(crate) fn connect(self, url: &str) {
        self.notice.set(None);
        self.mapping.set(None);
        let url = url.trim_end_matches('/').to_owned();
        self.send(Request::ConnectAny { others: super::nodes::known(&url), url });
    }

    /// Opens a session that the browser keeps.
    pub(crate) fn reopen(self, name: String) {
        self.notice.set(None);
        self.mapping.set(None);
        self.send(Request::Reopen { name });
    }

    /// Opens the simulated cluster of a seed.
    pub(crate) fn simulate(self, seed: u64) {
        self.notice.set(None);
        self.mapping.set(None);
        self.send(Request::Simulate { seed });
    }

    /// Opens the simulated cluster of a seed, and does to it again what was done. If the link leads
    /// to an event, it goes on until that has happened.
    pub(crate) fn replay(self, seed: u64, steps: &[(u64, String)], at: Option<u64>) {
        self.notice.set(None);
        let step = |(at_ms, text): &(u64, String)| StepState { at_ms: *at_ms, text: text.clone() };
        self.send(Request::Replay { seed, steps: steps.iter().map(step).collect(), at });
    }

    /// Opens the simulated cluster of a scenario.
    pub(crate) fn play_scenario(self, text: String) {
        self.notice.set(None);
        self.mapping.set(None);
        self.ask(Request::Scenario { text }, move |reply| {
            if let Reply::Invalid(problem) = reply {
                self.notice.set(Some(format!("The scenario cannot be played: {problem}.")));
            }
        });
    }

    /// Reads the waiting file with a mapping.
    pub(crate) fn confirm_mapping(self, request: Request) {
        self.mapping.set(None);
        self.send(request);
    }

    /// Shows the events so far of the file that is being opened.
    pub(crate) fn show_opening(self) {
        self.send(Request::ShowOpening);
    }

    /// Cancels the file that is being opened.
    pub(crate) fn cancel_opening(self) {
        self.mapping.set(None);
        self.seeks.update_value(|seeks| seeks.wanted = None);
        self.send(Request::CancelOpening);
        self.open_something();
    }

    pub(super) fn hear_failure(self, name: &str, reason: &str) {
        self.mapping.set(None);
        self.seeks.update_value(|seeks| seeks.wanted = None);
        self.notice.set(Some(format!("{name} could not be opened: {reason}.")));
        self.open_something();
    }

    /// Opens a simulation if nothing is open, so that the page is not empty.
    fn open_something(self) {
        if self.session.with_untracked(Option::is_none) {
            let page = self.address.with_untracked(|address| address.page.clone());
            self.address.set(Address { page, ..Address::default() });
            self.begin_simulation(FIRST_SEED);
        }
    }

    /// Resets positions and filters after another source was opened, since they belong to the
    /// previous one. If the user opened a link, its positions and filters are applied.
    pub(super) fn forget_place(self, source: &Source) {
        self.is_playing.set(false);
        self.travel().capsule.set(None);
        self.travel().finding.set(None);
        self.travel().outcome.set(None);
        self.definitions.set(None);
        self.connection().set(None);
        self.simulated().cluster.set(None);
        self.simulated().regions.set(None);
        let wanted = self.seeks.with_value(|seeks| seeks.wanted.clone());
        self.address.update(|address| {
            let is_wanted = wanted.is_some();
            let wanted = wanted.unwrap_or_default();
            // If the user went to another page in the meantime, that page stays.
            let is_there = wanted.page == address.page;
            let wanted = if is_there { wanted } else { wanted.on(address.page.clone()) };
            // Without a link, the time bar's axis stays too.
            let axis = if is_wanted { wanted.axis } else { address.axis };
            *address = Address { source: Some(SourceLink::of(source)), axis, ..wanted };
        });
        if !matches!(source, Source::Server { .. }) {
            self.restore_playhead();
        }
    }

    /// Applies the position, fork and filter of the link that the user opened, if there is one.
    pub(super) fn restore_playhead(self) {
        let wanted = self.seeks.try_update_value(|seeks| seeks.wanted.take()).flatten();
        let Some(wanted) = wanted else { return };
        if !wanted.filter.is_empty() {
            self.send(Request::Filter(wanted.filter));
        }
        if wanted.fork.is_some() {
            self.look_at(wanted.fork);
        }
        if let Some(position) = wanted.at {
            self.seek(position);
        }
    }
}
