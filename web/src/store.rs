//! The state of the page: signals, and the requests to the worker that fill them.
//!
//! `Store` is a copyable handle to all shared signals. Each file here adds the methods for one
//! subject. Components call these methods, which send requests through the `Backend`. A reply goes
//! to the callback of its request, and the worker's updates are written into the signals.
//!
//! - The place (`share`) is the state that a link restores. `navigation` synchronises it with the
//!   address bar in both directions, at a limited rate, since browsers refuse frequent changes.
//! - Requests that follow the playhead must not pile up behind a busy worker. `ask_serially` and
//!   the queue of seeks have one request under way, and then send only the latest one.
//! - Requests for a node's status, boards and definitions bypass the worker (`node`), so they get
//!   their responses while it folds a long log.
//! - Real and simulated data stay apart (`origin`). A source that fails to open is never replaced
//!   by the simulation, and only a page without a server has the simulation as its default.

mod boards;
mod commands;
mod definitions;
mod find;
mod forks;
mod inspected;
mod line;
mod login;
mod markers;
mod navigation;
mod node;
mod nodes;
mod opening;
mod origin;
mod page_link;
mod past;
mod publishing;
mod range;
mod replay;
mod share;
mod status;
mod storage;
mod timeline;
mod workspaces;

use std::rc::Rc;

use everview_protocol::session::{
    ClusterState, ConflictsState, ConnectionState, Moment, Pace, PastCluster, Reply, Request,
    SearchState, SessionState, Source, StudyQuery, StudyState, Update, Warning,
};
use leptos::prelude::*;

use crate::backend::Backend;
use crate::model::line::LogRange;
use crate::model::route::{Route, SourceLink};
use crate::model::seek::SeekQueue;
use crate::model::tour::EntryPoint;
use crate::preference::Preference;

pub(crate) use boards::{AskedFigure, SaveState};
pub(crate) use commands::{SentCommand, fresh_key};
pub(crate) use definitions::DraftText;
pub(crate) use find::{ActiveSearch, SearchOutcome, SearchTarget};
pub(crate) use inspected::InspectedPage;
pub(crate) use markers::{PlaybackStop, WatchedStop, words};
pub(crate) use node::{Login, NodeError, json, post};
pub(crate) use page_link::PageContact;
pub(crate) use publishing::InUse;

/// The seed of the cluster that is simulated if the route names no source.
pub(crate) const FIRST_SEED: u64 = 42;

/// The state that more than one component shows or changes.
#[derive(Clone, Copy)]
pub(crate) struct Store {
    backend: StoredValue<Option<Rc<Backend>>, LocalStorage>,
    seeks: StoredValue<PendingSeeks>,
    /// The page, its source and its settings, as the address bar names them.
    pub(crate) route: RwSignal<Route>,
    sharing: StoredValue<share::Sharing>,
    /// The open log, once the worker has sent it.
    pub(crate) session: RwSignal<Option<SessionState>>,
    /// The user, as the node that is followed knows them.
    pub(crate) login: RwSignal<Login>,
    /// The health of the source.
    pub(crate) status: status::Status,
    /// The progress of the search for the list of events.
    pub(crate) search: RwSignal<SearchState>,
    file: StoredValue<opening::OpeningFile>,
    /// The last problem, until the user dismisses it.
    pub(crate) notice: RwSignal<Option<String>>,
    /// The last warning, until the user dismisses it or opens another source.
    pub(crate) warning: RwSignal<Option<Warning>>,
    /// The reason why the worker has ended, if it has.
    pub(crate) crash: RwSignal<Option<String>>,
    /// The position of the playhead, or the one to which it moves.
    pub(crate) playhead: RwSignal<u64>,
    /// True while the log plays.
    pub(crate) is_playing: RwSignal<bool>,
    travel: StoredValue<TimeTravelState>,
    simulated: StoredValue<ClusterSignals>,
    sending: StoredValue<commands::Sending>,
    /// The boards.
    boards: StoredValue<boards::Boards>,
    /// The draft of the definitions, and their versions.
    editing: StoredValue<definitions::DefinitionsState>,
}

/// The state of the time bar, of playing, of searches for positions and of the tour.
#[derive(Clone, Copy)]
pub(crate) struct TimeTravelState {
    /// The part of the log that the time bar shows; `None` is the whole log.
    pub(crate) shown: RwSignal<Option<LogRange>>,
    /// The times of some events.
    pub(crate) moments: RwSignal<Vec<Moment>>,
    /// The pace of playing; `None` fits it to the number of events.
    pub(crate) pace: RwSignal<Option<Pace>>,
    /// The index of the last event of the list at or before the playhead, while the list is shown.
    pub(crate) row: RwSignal<Option<u64>>,
    /// The current search for a position.
    pub(crate) finding: RwSignal<Option<ActiveSearch>>,
    /// The message about the last search, stop or mark.
    pub(crate) outcome: RwSignal<Option<SearchOutcome>>,
    /// The reasons for playing to stop, with their positions.
    pub(crate) watched: RwSignal<Vec<WatchedStop>>,
    /// True if playing repeats the events between the marks.
    pub(crate) loops: RwSignal<bool>,
    /// True if playing stops at faults in the cluster.
    pub(crate) stops_at_faults: Preference,
    /// True if playing stops at events that a view sets aside.
    pub(crate) stops_at_refusals: Preference,
    /// True if playing stops at conflicts between regions.
    pub(crate) stops_at_conflicts: Preference,
    /// The text of the form for a condition.
    pub(crate) condition: RwSignal<String>,
    /// True while that form is shown.
    pub(crate) is_finder_open: RwSignal<bool>,
    /// A condition that holds for the selected cell.
    pub(crate) cell_condition: RwSignal<Option<String>>,
    /// The number of searches so far.
    searches: StoredValue<u32>,
    /// The entry point of the tour, and the number of steps since.
    pub(crate) tour: RwSignal<Option<(EntryPoint, usize)>>,
}

/// The state of the simulations, or of the server or page that is followed.
#[derive(Clone, Copy, Default)]
pub(crate) struct ClusterSignals {
    /// The way to and from the open source.
    origin: origin::Origin,
    /// The running page that the route names.
    inspected: InspectedPage,
    /// The connection to the server, while one is the source.
    connection: RwSignal<Option<ConnectionState>>,
    /// The cluster, while it is the source.
    pub(crate) cluster: RwSignal<Option<ClusterState>>,
    /// The past cluster, while the page shows it.
    pub(crate) past: RwSignal<Option<PastCluster>>,
    /// The event and the simulated milliseconds for which the page shows the past cluster.
    pub(crate) moment: RwSignal<Option<(u64, u64)>>,
    /// The regions with a log each.
    pub(crate) regions: RwSignal<Option<ConflictsState>>,
    /// The settings for comparing designs.
    pub(crate) wanted_study: RwSignal<StudyQuery>,
    /// The last study.
    pub(crate) study: RwSignal<Option<StudyState>>,
}

impl TimeTravelState {
    fn new() -> Self {
        Self {
            shown: RwSignal::new(None),
            moments: RwSignal::new(Vec::new()),
            pace: RwSignal::new(None),
            row: RwSignal::new(None),
            finding: RwSignal::new(None),
            outcome: RwSignal::new(None),
            watched: RwSignal::new(Vec::new()),
            loops: RwSignal::new(false),
            stops_at_faults: Preference::kept("everview-stops-at-faults"),
            stops_at_refusals: Preference::kept("everview-stops-aside"),
            stops_at_conflicts: Preference::kept("everview-stops-at-conflicts"),
            condition: RwSignal::new(String::new()),
            is_finder_open: RwSignal::new(false),
            cell_condition: RwSignal::new(None),
            searches: StoredValue::new(0),
            tour: RwSignal::new(None),
        }
    }
}

/// The state of requests that are sent one at a time.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum SerialRequests {
    /// No request is under way.
    #[default]
    Free,
    /// One request is under way.
    Asked,
    /// One request is under way, and another follows it, since its reply will be outdated.
    AskAgain,
}

/// The positions to which the playhead is to move.
struct PendingSeeks {
    queue: SeekQueue,
    /// True if the browser's Back is to return to the last position.
    is_jump: bool,
}

impl Store {
    /// Starts the worker, and opens the source that the route names.
    pub(crate) fn start() -> Self {
        let sharing = share::Sharing::default();
        let place = sharing.receive(&navigation::hash());
        let store = Self {
            backend: StoredValue::new_local(None),
            seeks: StoredValue::new(PendingSeeks { queue: SeekQueue::default(), is_jump: false }),
            route: RwSignal::new(place.route.clone()),
            sharing: StoredValue::new(sharing),
            session: RwSignal::new(None),
            login: RwSignal::default(),
            status: status::Status::default(),
            search: RwSignal::new(SearchState::default()),
            file: StoredValue::default(),
            notice: RwSignal::new(None),
            warning: RwSignal::new(None),
            crash: RwSignal::new(None),
            playhead: RwSignal::new(0),
            is_playing: RwSignal::new(false),
            travel: StoredValue::new(TimeTravelState::new()),
            simulated: StoredValue::new(ClusterSignals::default()),
            sending: StoredValue::default(),
            boards: StoredValue::default(),
            editing: StoredValue::default(),
        };
        let on_report = move |report| store.inspected().receive(report);
        match Backend::start(move |update| store.receive_update(update), on_report) {
            Ok(backend) => store.backend.set_value(Some(backend)),
            Err(error) => store.crash.set(Some(format!("the browser starts no worker: {error:?}"))),
        }
        store.restore_budget();
        store.open_place(place);
        store.sync_route();
        store.keep_page_link();
        store.keep_login();
        store.keep_health();
        store.keep_boards();
        store.keep_bookmarks();
        store.keep_list();
        store.keep_playing();
        store.keep_watching();
        store.keep_past();
        store.keep_zoom();
        store.keep_moments();
        store.keep_in_sight();
        store
    }

    /// Sends a request, and ignores its reply.
    pub(crate) fn send(self, request: Request) {
        self.ask(request, |_| {});
    }

    /// Sends a request, and calls `on_reply` with its reply.
    pub(crate) fn ask(self, request: Request, on_reply: impl FnOnce(Reply) + 'static) {
        if let Some(backend) = self.backend.get_value() {
            backend.ask(request, &[], Box::new(on_reply));
        }
    }

    /// Returns the position of the snapshot from which the log goes on; 0 if it has all events.
    pub(crate) fn base(self) -> u64 {
        self.session.with(|session| session.as_ref().map_or(0, |session| session.base))
    }

    /// Sends the request that `want` returns, unless the previous one is under way. In that case,
    /// calls `want` again after its reply.
    pub(crate) fn ask_serially<W, A>(self, turn: StoredValue<SerialRequests>, want: W)
    where
        W: Fn() -> (Request, A) + 'static,
        A: FnOnce(Reply) + 'static,
    {
        if turn.get_value() != SerialRequests::Free {
            return turn.set_value(SerialRequests::AskAgain);
        }
        turn.set_value(SerialRequests::Asked);
        let (request, on_reply) = want();
        self.ask(request, move |reply| {
            on_reply(reply);
            if turn.try_update_value(std::mem::take) == Some(SerialRequests::AskAgain) {
                self.ask_serially(turn, want);
            }
        });
    }

    /// Returns the last position of the log.
    pub(crate) fn head(self) -> u64 {
        self.session.with(|session| session.as_ref().map_or(0, |session| session.head))
    }

    /// Returns true if the playhead stays at the head.
    pub(crate) fn is_following(self) -> bool {
        self.session.with(|session| session.as_ref().is_none_or(|session| session.is_following))
    }

    /// Returns true if the source adds events by itself.
    pub(crate) fn goes_on(self) -> bool {
        self.session.with(|session| session.as_ref().is_none_or(|session| session.source.goes_on()))
    }

    /// Returns the open source. While the worker starts, that is the page's own server if it answers for the board.
    pub(crate) fn source(self) -> Option<Source> {
        let open = self.session.with(|open| open.as_ref().map(|open| open.source.clone()));
        let reads_all =
            |it: &Login| matches!(it, Login::NotNeeded | Login::As { has_slice: false, .. });
        open.or_else(|| {
            self.node().filter(|_| self.login.with(reads_all)).map(|url| Source::Server { url })
        })
    }

    /// Returns true if a server is the source.
    pub(crate) fn is_server(self) -> bool {
        matches!(self.source(), Some(Source::Server { .. }))
    }

    /// Returns true if the node answers, since the tab lacks the log.
    pub(crate) fn is_remote(self) -> bool {
        self.session.with(|open| open.as_ref().is_none_or(|open| open.is_remote))
    }

    /// Returns true if the playhead is at the end of a file.
    pub(crate) fn is_finished(self) -> bool {
        self.session
            .with(|it| it.as_ref().is_some_and(|it| !it.source.goes_on() && it.position == it.head))
    }

    /// Returns true if only a slice of the server's log is followed.
    pub(crate) fn is_slice(self) -> bool {
        self.connection().with(|now| now.as_ref().is_some_and(ConnectionState::is_slice))
    }

    /// Returns true if a simulated cluster is the source, or is about to be the first one.
    pub(crate) fn is_simulation(self) -> bool {
        let open = self.session.with(|open| open.as_ref().map(|open| open.source.is_simulated()));
        open.unwrap_or_else(|| {
            !self.origin().is_stranded.get() && self.route.with(origin::link).is_simulated()
        })
    }

    /// Returns true if regions with a log each are the source.
    pub(crate) fn is_regional(self) -> bool {
        self.simulated()
            .cluster
            .with(|cluster| cluster.as_ref().is_some_and(|now| now.regions.is_some()))
    }

    /// Returns the connection to the server, while one is the source.
    pub(crate) fn connection(self) -> RwSignal<Option<ConnectionState>> {
        self.simulated().connection
    }

    /// Starts the tour of an entry point.
    pub(crate) fn begin_tour(self, entry_point: EntryPoint) {
        self.travel().tour.set(Some((entry_point, 0)));
    }

    /// Begins to compare designs.
    pub(crate) fn begin_study(self) {
        self.ask(Request::Study(self.simulated().wanted_study.get_untracked()), move |reply| {
            if let Reply::Impossible(reason) = reply {
                self.notice.set(Some(format!("The designs cannot be compared now: {reason}.")));
            }
        });
    }

    /// Returns the state of the simulations.
    pub(crate) fn simulated(self) -> ClusterSignals {
        self.simulated.get_value()
    }

    /// Returns the state of the time bar, of playing and of searches.
    pub(crate) fn travel(self) -> TimeTravelState {
        self.travel.get_value()
    }

    /// Returns a value that changes whenever a position may mean another event.
    pub(crate) fn history(self) -> Memo<(u32, u32)> {
        Memo::new(move |_| {
            self.session.with(|session| {
                session.as_ref().map_or((0, 0), |session| (session.generation, session.rewinds))
            })
        })
    }

    /// Returns a value that changes whenever the rows of a list may have changed.
    pub(crate) fn version(self) -> Memo<(u32, u64)> {
        Memo::new(move |_| {
            self.session.with(|session| {
                session.as_ref().map_or((0, 0), |session| (session.generation, session.head))
            })
        })
    }

    fn receive_update(self, update: Update) {
        match update {
            Update::Ready => {}
            Update::Session(session) => self.receive_session(session),
            Update::Search(search) => self.search.set(search),
            Update::Regions(regions) => self.simulated().regions.set(Some(regions)),
            Update::Study(study) => self.simulated().study.set(Some(study)),
            Update::Cluster(cluster) => self.receive_cluster(*cluster),
            Update::Connection(connection) => self.receive_connection(*connection),
            Update::Opening(opening) => self.file().progress.set(opening),
            Update::Encoding(question) => self.file().encoding.set(Some(question)),
            Update::Misfit(question) => self.file().misfit.set(Some(question)),
            Update::Mapping(question) => self.file().mapping.set(Some(question)),
            Update::OpeningFailed { name, reason, is_shown: true } => {
                let text =
                    format!("{name} was not read to its end: {reason}. What had come is open.");
                self.notice.set(Some(text));
            }
            Update::OpeningFailed { name, reason, .. } => self.receive_failure(&name, &reason),
            Update::FileNeeded(text) => self.ask_for_file(text),
            Update::Notice(text) => self.notice.set(Some(text)),
            Update::Warning(warning) => self.warning.set(Some(warning)),
            Update::Setup(setup) => self.sharing().setup.set(setup),
            Update::Capsule(capsule) => self.receive_capsule(capsule),
            Update::Crashed { message } => self.crash.set(Some(message)),
        }
    }

    fn receive_cluster(self, cluster: ClusterState) {
        // A link to a simulation has what was done to it, so it leads to the same failovers.
        let seed = self.session.with_untracked(|open| match open.as_ref()?.source {
            Source::Simulation { seed } => Some(seed),
            _ => None,
        });
        let done = &cluster.chaos.done;
        if let Some(seed) = seed.filter(|_| !done.is_empty()) {
            let steps = done.iter().rev().map(|one| (one.step.at_ms, one.step.text.clone()));
            let played = Some(SourceLink::Played(seed, steps.collect()));
            let route = self.route.get_untracked();
            if route.source != played {
                self.route.set(Route { source: played, ..route });
            }
        }
        self.simulated().cluster.set(Some(cluster));
    }

    fn receive_connection(self, connection: ConnectionState) {
        let is_complete = connection.is_complete;
        let was_complete = self
            .connection()
            .with_untracked(|before| before.as_ref().is_some_and(|before| before.is_complete));
        self.note_connection(&connection);
        self.connection().set(Some(connection));
        if is_complete && !was_complete {
            // Now the log has every event to which a link may lead.
            self.restore_playhead();
        }
    }

    fn receive_session(self, session: SessionState) {
        let before = self.session.with_untracked(|before| {
            before.as_ref().map(|before| (before.generation, before.source.clone()))
        });
        let is_first = before.is_none();
        let is_another = match before {
            Some((_, source)) => source != session.source,
            None => {
                !SourceLink::of(&session.source).is_within(&self.route.with_untracked(origin::link))
            }
        };
        let source = session.source.clone();
        let fork = session.fork;
        self.session.set(Some(session));
        if is_another {
            self.forget_place(&source);
        } else if is_first && !matches!(source, Source::Server { .. }) {
            self.restore_playhead();
        }
        self.note_fork(fork);
        if !self.seeks.with_value(|seeks| seeks.queue.is_busy()) {
            self.show_playhead();
        }
    }
}
