//! Opening files, URLs, servers and simulations.

use everview_protocol::session::{
    ChosenMapping, EncodingQuestion, MappingQuestion, MisfitQuestion, OpeningState, Reply, Request,
    Source, StepState, Warning,
};
use leptos::prelude::*;

use super::Store;
use crate::model::files;
use crate::model::route::{Route, SourceLink};
use crate::model::tour::EntryPoint;

/// The file that is being opened, and the questions about it that wait for an answer.
#[derive(Clone, Copy, Default)]
pub(crate) struct OpeningFile {
    pub(crate) progress: RwSignal<Option<OpeningState>>,
    pub(crate) encoding: RwSignal<Option<EncodingQuestion>>,
    pub(crate) mapping: RwSignal<Option<MappingQuestion>>,
    pub(crate) misfit: RwSignal<Option<MisfitQuestion>>,
}

impl OpeningFile {
    fn close_questions(self) {
        self.encoding.set(None);
        self.mapping.set(None);
        self.misfit.set(None);
    }
}

impl Store {
    pub(crate) fn file(self) -> OpeningFile {
        self.file.get_value()
    }

    /// Opens files of this computer as one log, in the order of their names.
    pub(crate) fn open_files(self, list: &web_sys::FileList) {
        self.open_files_as(list, None);
    }

    /// Does the same. With a name, they get the workspace of that name instead of their own.
    pub(crate) fn open_files_as(self, list: &web_sys::FileList, name: Option<String>) {
        let mut files: Vec<_> = (0..list.length()).filter_map(|index| list.get(index)).collect();
        files.sort_by_key(|file| files::sort_key(&file.name()));
        let Some(first) = files.first() else { return };
        let name = name.unwrap_or_else(|| files::log_name(&first.name(), files.len()));
        // A link to a file that this browser lacks leads to its place once that file is opened.
        let awaited = self.sharing().missed.get_value().filter(|link| {
            matches!(&link.route.source, Some(SourceLink::File(log)) if files::is_named_after(log, &name))
        });
        if let Some(link) = &awaited {
            self.route.set(link.route.clone());
        }
        self.open_at(awaited, || self.begin_opening());
        if let Some(backend) = self.backend.get_value() {
            backend.ask(Request::OpenFile { name }, &files, Box::new(drop));
        }
    }

    /// Opens the file at a URL, which may be relative to this page.
    pub(crate) fn open_url(self, url: &str) {
        self.begin_opening();
        let base = location().href().unwrap_or_default();
        match web_sys::Url::new_with_base(url, &base) {
            Ok(absolute) => self.send(Request::OpenUrl { url: absolute.href() }),
            Err(_) => self.give_up(format!("“{url}” is no address.")),
        }
    }

    /// Opens the log of the server at a URL, and follows it.
    pub(crate) fn connect(self, url: &str) {
        self.begin_opening();
        let url = url.trim_end_matches('/').to_owned();
        self.send(Request::Connect { others: super::nodes::known(&url), url });
    }

    /// Opens a session that the browser keeps.
    pub(crate) fn reopen(self, name: String) {
        self.begin_opening();
        self.send(Request::Reopen { name });
    }

    /// Opens the simulated cluster of a seed.
    pub(crate) fn simulate(self, seed: u64) {
        self.begin_opening();
        self.note_way_back();
        self.send(Request::Simulate { seed });
    }

    /// Opens the simulated cluster of a seed, and does to it again what was done. If the link leads
    /// to an event, it goes on until that has happened.
    pub(crate) fn replay(self, seed: u64, steps: &[(u64, String)], at: Option<u64>) {
        self.begin_opening();
        let step = |(at_ms, text): &(u64, String)| StepState { at_ms: *at_ms, text: text.clone() };
        self.send(Request::Replay { seed, steps: steps.iter().map(step).collect(), at });
    }

    /// Opens the simulated cluster of a scenario.
    pub(crate) fn play_scenario(self, text: String) {
        self.begin_opening();
        self.note_way_back();
        self.ask(Request::Scenario { text }, move |reply| {
            if let Reply::Invalid(problem) = reply {
                self.give_up(format!("The scenario cannot be played: {problem}."));
            }
        });
    }

    /// Reads the waiting file with a mapping.
    pub(crate) fn confirm_mapping(self, chosen: ChosenMapping) {
        self.file().mapping.set(None);
        self.send(Request::ConfirmMapping(chosen));
    }

    /// Reads on in the waiting file with the encoding of a label.
    pub(crate) fn choose_encoding(self, label: String) {
        self.file().encoding.set(None);
        self.send(Request::ChooseEncoding(label));
    }

    /// Shows the events so far of the file that is being opened.
    pub(crate) fn show_opening(self) {
        self.send(Request::ShowOpening);
    }

    /// Cancels the file that is being opened.
    pub(crate) fn cancel_opening(self) {
        self.file().close_questions();
        self.send(Request::CancelOpening);
        self.stay();
    }

    pub(super) fn begin_opening(self) {
        self.notice.set(None);
        self.warning.set(None);
        self.file().close_questions();
        self.origin().is_stranded.set(false);
        self.announce_place();
    }

    pub(super) fn receive_failure(self, name: &str, reason: &str) {
        self.give_up(format!("{name} could not be opened: {reason}."));
    }

    pub(super) fn ask_for_file(self, text: String) {
        self.warning.set(Some(Warning { word: "file needed".into(), text }));
        self.stay();
    }

    fn give_up(self, notice: String) {
        self.file().mapping.set(None);
        self.notice.set(Some(notice));
        self.stay();
    }

    /// Resets positions and filters after another source was opened, since they belong to the
    /// previous one. If the user opened a link, its positions and filters are applied.
    pub(super) fn forget_place(self, source: &Source) {
        self.is_playing.set(false);
        self.sharing().comparison.set(None);
        self.sharing().is_borrowed.set_value(false);
        self.travel().finding.set(None);
        self.travel().outcome.set(None);
        self.travel().tour.update(|tour| {
            *tour = tour.filter(|(entry_point, _)| *entry_point == EntryPoint::Events);
        });
        self.sending().sent.set(Vec::new());
        self.editing().draft.set(None);
        self.connection().set(None);
        self.simulated().cluster.set(None);
        self.simulated().regions.set(None);
        let wanted = self.sharing().wanted.get_untracked().map(|place| place.route);
        self.route.update(|route| {
            let is_wanted = wanted.is_some();
            let wanted = wanted.unwrap_or_default();
            // If the user went to another page in the meantime, that page stays.
            let is_there = wanted.page == route.page;
            let wanted = if is_there { wanted } else { wanted.on(route.page.clone()) };
            // Without a link, the time bar's axis stays too.
            let axis = if is_wanted { wanted.axis } else { route.axis };
            *route = Route { source: Some(SourceLink::of(source)), axis, ..wanted };
        });
        if !matches!(source, Source::Server { .. }) {
            self.restore_playhead();
        }
    }
}
