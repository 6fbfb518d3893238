//! The open log with its views and its playhead. [`Session::handle`] answers the page's requests.
//!
//! A session does no I/O. It queues messages for the page, jobs that need the browser, and
//! inquiries to a node, and the shell takes them from these queues. `Session::work` advances long
//! work by one time slice. The state that only one kind of source has is in `SessionMode`.
//!
//! Updates are sent before the reply to the request that caused them, so the page's callback sees
//! the new state.

mod arriving;
mod boards;
mod building;
mod defining;
mod drafting;
mod followed;
mod forks;
mod mode;
mod notices;
mod page;
mod playhead;
mod remote;
mod replay;
mod requests;
mod sharing;
mod simulated;
mod workspace;

use everview_core::{ColdStorage, Command, Position, Progress};
use everview_protocol::inquiry::playhead::{playhead, types};
use everview_protocol::inquiry::question::Playhead;
use everview_protocol::session::{
    BuildingState, Filter, HistoryQuery, IntakeState, Keeping, MemoryState, Reply, SearchState,
    SessionState, Source, Update, ViewPage, ViewQuery, WorkerMessage,
};

use super::budget::MemoryBudget;
use super::cluster::LogUpdate;
use super::diff::DiffCache;
use super::fork_set::ForkSet;
use super::grid::Grid;
use super::list::EventList;
use super::opening::OpenedLog;
use super::row::history;
use super::rows::definition;
use super::saved_session::{ReadReport, SessionParts, TooLarge};
use super::shell;
use super::study::StudyRun;
use crate::model::playback::Playback;
use mode::SessionMode;
use remote::RemoteLog;
pub(super) use remote::{Inquiry, InquiryError};
use requests::ShellJob;
use simulated::RegionsPage;

/// The events in one step of building the past. With tables and sums, they take a few milliseconds.
const PAST_STEP_EVENTS: usize = 8_192;

/// The events that are folded into new views between two checks of the clock. A view may be slow, and
/// neither its progress nor the next request must wait for it.
const FOLD_STEP_EVENTS: usize = 256;

/// The maximum number of refused records that are sent to the page.
const MAX_REFUSED: usize = 500;

/// A function that returns true once a time slice is over.
pub(super) type TimeSlice = Box<dyn FnMut() -> bool>;

/// The open log, and what the page shows of it.
pub(super) struct Session {
    /// Begins the time slice in which a request may build views before it is answered.
    begin_slice: fn() -> TimeSlice,
    source: Source,
    mode: SessionMode,
    /// The log that a page sends from its start, until it is complete.
    loading_page: Option<Box<page::LoadingPage>>,
    /// The number of inquiries so far, and those that the shell has yet to make.
    inquiries: (u64, Vec<Inquiry>),
    fork_set: ForkSet,
    /// The text of the definitions.
    definitions: String,
    /// The definitions of the views that are being built.
    building: Option<String>,
    /// The request that is answered when they are built.
    builder: Option<u32>,
    /// The previous definitions.
    previous: Option<String>,
    dry_run: Option<Box<drafting::DraftReplay>>,
    preview: Option<Box<building::Preview>>,
    is_following: bool,
    generation: u32,
    rewinds: u32,
    playback: Playback,
    list: EventList,
    grid: Grid,
    diff: DiffCache,
    boards: boards::SessionBoards,
    workspace: workspace::OpenWorkspace,
    /// The report of a file that was read before a reload. The engine does not know it.
    stored_report: ReadReport,
    budget: MemoryBudget,
    /// True if the page knows that spilled data cannot be read back.
    has_failed: bool,
    /// The state of the cached events.
    keeping: Keeping,
    /// The part that the browser has yet to keep.
    unsaved: UnsavedPart,
    /// The state that was sent last, so that only changes are sent.
    reported: Option<(SessionState, SearchState)>,
    regions: RegionsPage,
    study: Option<StudyRun>,
    sharing: sharing::Sharing,
    outbox: Vec<WorkerMessage>,
    jobs: Vec<ShellJob>,
}

/// The part of a session that the browser has yet to keep.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum UnsavedPart {
    Nothing,
    /// The description of the events, with their forks.
    About,
    /// The description and the events.
    Events,
}

impl Session {
    /// Creates a session in which nothing is open.
    pub(super) fn new(begin_slice: fn() -> TimeSlice) -> Self {
        Self {
            begin_slice,
            source: Source::Simulation { seed: 0 },
            mode: SessionMode::File { was_sorted: false },
            loading_page: None,
            inquiries: (0, Vec::new()),
            fork_set: ForkSet::default(),
            definitions: String::new(),
            building: None,
            builder: None,
            previous: None,
            dry_run: None,
            preview: None,
            is_following: true,
            generation: 0,
            rewinds: 0,
            playback: Playback::default(),
            list: EventList::default(),
            grid: Grid::default(),
            diff: DiffCache::default(),
            boards: boards::SessionBoards::default(),
            workspace: workspace::OpenWorkspace::default(),
            stored_report: ReadReport::default(),
            budget: MemoryBudget::default(),
            has_failed: false,
            keeping: Keeping::Never,
            unsaved: UnsavedPart::Nothing,
            reported: None,
            regions: RegionsPage::default(),
            study: None,
            sharing: sharing::Sharing::default(),
            outbox: Vec::new(),
            jobs: Vec::new(),
        }
    }

    /// Replaces the open log.
    pub(super) fn open(&mut self, opened: OpenedLog) {
        self.leave_node();
        self.sharing.note_opened();
        self.loading_page = None;
        self.open_workspace(&opened.source, &opened.definitions, opened.workspace);
        self.source = opened.source;
        self.fork_set = ForkSet::new(opened.engine);
        self.fork_set.restore(opened.forks);
        self.definitions = opened.definitions;
        self.boards.of_server.clear();
        self.stored_report = opened.report;
        self.building = None;
        self.previous = None;
        self.end_build(Reply::Done);
        self.end_dry_run();
        self.end_preview();
        self.mode = SessionMode::File { was_sorted: false };
        self.is_following = true;
        self.generation += 1;
        self.list = EventList::default();
        self.diff.clear();
        let is_kept = matches!(self.source, Source::File { url: None, .. });
        (self.keeping, self.unsaved) = match is_kept {
            false => (Keeping::Never, UnsavedPart::Nothing),
            true if opened.is_stored => (Keeping::Kept, UnsavedPart::Nothing),
            true => (Keeping::Writing, UnsavedPart::Events),
        };
        self.budget.begin(self.fork_set.root());
        self.keep_budget();
        // The other sources have yet to set their mode.
        if !self.source.goes_on() {
            self.apply_workspace();
        }
        if opened.is_stored {
            self.note_misfits();
        }
        self.outbox.push(WorkerMessage::Update(Update::Opening(None)));
    }

    /// Reduces the engine to its memory budget, if it can.
    fn keep_budget(&mut self) {
        if self.budget.fit(self.fork_set.root_mut()) {
            self.previous = None;
        }
    }

    /// Sets the file to which the engine spills.
    pub(super) fn spill_to(&mut self, storage: ColdStorage) {
        self.budget.spill_to(storage);
        self.keep_budget();
    }

    /// Returns the part that the browser has yet to keep.
    pub(super) fn take_unsaved(&mut self) -> Option<SessionParts> {
        match self.mode {
            SessionMode::Arriving | SessionMode::Simulation(_) | SessionMode::Page(_) => {
                return None;
            }
            SessionMode::Server(_) => return self.take_unsaved_log(),
            SessionMode::File { .. } => {}
        }
        let unsaved = std::mem::replace(&mut self.unsaved, UnsavedPart::Nothing);
        let Source::File { name, .. } = &self.source else { return None };
        if let Some(error) = self.fork_set.root().failure() {
            self.keeping = Keeping::Failed { reason: error.to_string() };
            return None;
        }
        let is_whole = unsaved == UnsavedPart::Events;
        // The size is checked first, since making the bytes could take all the memory.
        let bytes = if is_whole { self.fork_set.root().log().stored_bytes() as u64 } else { 0 };
        if let Err(error) = TooLarge::check(bytes) {
            self.keeping = Keeping::Failed { reason: error.to_string() };
            return None;
        }
        if unsaved == UnsavedPart::Nothing {
            return None;
        }
        let report = self.read_report();
        Some(SessionParts::of(name, &self.workspace.given, &report, &mut self.fork_set, is_whole))
    }

    /// Records if the browser keeps a session, unless another is open by now.
    pub(super) fn note_keeping(&mut self, name: &str, keeping: Keeping) {
        if let Source::File { name: open, url: None } | Source::Server { url: open } = &self.source
            && open == name
        {
            self.keeping = keeping;
        }
    }

    /// Returns the messages for the page since the last call.
    pub(super) fn drain(&mut self) -> Vec<WorkerMessage> {
        self.send_updates();
        std::mem::take(&mut self.outbox)
    }

    /// Returns the jobs for the shell since the last call.
    pub(super) fn take_jobs(&mut self) -> Vec<ShellJob> {
        std::mem::take(&mut self.jobs)
    }

    /// Simulates some milliseconds of the clusters that are shown.
    pub(super) fn advance(&mut self, milliseconds: i64) {
        self.advance_cluster(milliseconds);
        if self.regions.is_watched {
            if !self.is_regional() {
                self.regions_shown().advance(milliseconds);
            }
            self.send_regions();
        }
    }

    /// Builds views and their past, searches the list and runs the study until `is_due` returns true.
    /// Returns true if there is more to do.
    pub(super) fn work(&mut self, is_due: &mut dyn FnMut() -> bool) -> bool {
        self.apply_workspace();
        self.build(is_due);
        let is_simulating = self.follow_link(is_due);
        let log = self.fork_set.engine().log();
        let searches_here = self.mode.remote().is_none();
        if searches_here {
            self.list.work(log, is_due);
        }
        let is_busy = self.is_building() || searches_here && self.list.is_busy(log);
        let is_busy = self.fold_preview(is_due) || is_busy;
        let is_busy = self.replay_draft(is_due) || is_busy;
        let is_busy = self.study_on(is_due) || is_simulating || is_busy;
        self.build_past(is_due) || is_busy
    }

    /// Builds the past that a long load has left for later. Returns true if some is left.
    fn build_past(&mut self, is_due: &mut dyn FnMut() -> bool) -> bool {
        let mut is_built = self.fork_set.root_mut().build_past(0);
        while !is_built && !is_due() {
            is_built = self.fork_set.root_mut().build_past(PAST_STEP_EVENTS);
            self.keep_budget();
        }
        !is_built
    }

    /// Keeps the description of the events again after it has changed.
    fn keep_again(&mut self) {
        if matches!(self.keeping, Keeping::Kept | Keeping::Writing)
            && self.unsaved == UnsavedPart::Nothing
        {
            self.unsaved = UnsavedPart::About;
        }
    }

    fn filter(&mut self, filter: Filter) -> Reply {
        self.list.narrow(filter);
        Reply::Done
    }

    fn stop_filter(&mut self) -> Reply {
        self.list.stop();
        Reply::Done
    }

    fn view(&mut self, query: &ViewQuery) -> Option<ViewPage> {
        let engine = self.fork_set.engine_mut();
        let definition = definition(engine, &query.view);
        self.grid.page(engine, query, definition)
    }

    fn history(&mut self, query: &HistoryQuery) -> Reply {
        match history(self.fork_set.engine_mut(), query) {
            Some(history) => Reply::History(history),
            None => Reply::Impossible(format!("no view `{}`", query.view)),
        }
    }

    fn set_budget(&mut self, bytes: u64) -> MemoryState {
        self.budget.set(bytes);
        self.keep_budget();
        self.budget.state(self.fork_set.root())
    }

    /// Sends a command to the server or to the simulated cluster, which replies once it is decided.
    fn dispatch(&mut self, id: u32, command: Command) {
        let sent = match &mut self.mode {
            SessionMode::Server(server) => {
                server.note_command(id);
                return self.leave(move |shell| shell::dispatch(shell, id, &command));
            }
            SessionMode::Arriving | SessionMode::File { .. } => {
                Err("events from a file take no commands")
            }
            SessionMode::Page(_) => Err("a page sends its commands itself"),
            _ if self.fork_set.current().is_some() => Err("another future takes no commands"),
            _ if !self.is_following => Err("the playhead is in the past"),
            SessionMode::Simulation(cluster) => cluster.dispatch(id, command),
        };
        if let Err(problem) = sent {
            self.reply(id, Reply::Impossible(problem.into()));
        }
    }

    /// Updates the playhead and the list after the log itself has changed. `base` and `position`
    /// are the start of the log and the playhead before.
    ///
    /// # Errors
    ///
    /// Returns the bytes that the log takes if that is too much.
    fn follow_log(
        &mut self,
        base: Position,
        position: Position,
        news: LogUpdate,
    ) -> Result<(), u64> {
        let engine = self.fork_set.root_mut();
        if news != LogUpdate::Nothing {
            // An engine at its head moves on with new events, but the user may have gone there to
            // look.
            let follows = self.is_following || self.mode.remote().is_some();
            engine.seek(if follows { engine.head() } else { position });
        }
        if self.budget.keep_now_and_then(engine)? {
            self.previous = None;
        }
        if let LogUpdate::Rewind(to) = news {
            self.rewinds += 1;
            // A fork has its own events.
            if self.fork_set.current().is_none() {
                self.list.rewind(self.fork_set.root().log(), base, to);
            }
            self.diff.clear();
        }
        Ok(())
    }

    /// Returns true if a log is open.
    pub(super) fn is_open(&self) -> bool {
        0 < self.generation
    }

    /// Sends the page what has changed since the last call.
    fn send_updates(&mut self) {
        if !self.is_open() {
            return;
        }
        if let Some(error) = self.budget.failure().filter(|_| !self.has_failed) {
            let message = format!("{error}; the rows are still those of their position");
            self.outbox.push(WorkerMessage::Update(Update::Crashed { message }));
            self.has_failed = true;
        }
        let search = match self.mode.remote() {
            Some(remote) => self.list.state(&remote.end()),
            None => self.list.state(self.fork_set.engine().log()),
        };
        self.send_setup();
        let now = (self.state(), search);
        if self.reported.as_ref().is_none_or(|reported| reported.1 != now.1) {
            self.outbox.push(WorkerMessage::Update(Update::Search(now.1)));
        }
        if self.reported.as_ref().is_none_or(|reported| reported.0 != now.0) {
            self.outbox.push(WorkerMessage::Update(Update::Session(now.0.clone())));
        }
        self.reported = Some(now);
        self.send_connection();
    }

    pub(super) fn state(&self) -> SessionState {
        let engine = self.fork_set.engine();
        let log = engine.log();
        let remote = self.mode.remote();
        let Playhead { position, event, latest_ms, epoch, digest, views } =
            remote.map_or_else(|| playhead(engine), |remote| remote.playhead().clone());
        let is_following = remote.map_or(self.is_following, RemoteLog::is_following);
        // The views hold no event from after the time that is shown. Live, it is that of the news.
        let time_ms = if is_following && self.source.goes_on() {
            event.as_ref().and_then(|event| event.time_ms)
        } else {
            latest_ms
        };
        let intake = engine.intake();
        SessionState {
            source: self.source.clone(),
            base: log.earliest().get(),
            head: remote.map_or(log.head(), RemoteLog::end).get(),
            position,
            is_following: match self.fork_set.current() {
                Some(_) => self.is_at_head(),
                None => is_following,
            },
            is_remote: remote.is_some(),
            time_ms,
            gap_ms: event.as_ref().and_then(|event| event.gap_ms),
            event_type: event.map(|event| event.event_type),
            epoch,
            digest,
            views,
            left_out: self.left_out_views(),
            predicted: self.predicted(),
            types: remote.map_or_else(|| types(log), |remote| remote.head.types.clone()),
            streams: if remote.is_some() { 0 } else { log.stream_count() as u64 },
            intake: IntakeState {
                accepted: remote.map_or(intake.accepted, |remote| remote.end().get()),
                duplicates: intake.duplicates + self.stored_report.duplicates,
                refused: intake.refused + self.stored_report.refused,
                gaps: intake.gap_count,
            },
            generation: self.generation,
            rewinds: self.rewinds,
            building: self
                .fork_set
                .root()
                .building()
                .filter(|_| remote.is_none())
                .map(|Progress { done, total }| BuildingState { done, total }),
            can_go_back: self.previous.is_some() && remote.is_none(),
            keeping: self.overall_keeping(),
            bookmarks: self.bookmarks(),
            boards_version: self.workspace.boards_version,
            fork: self.fork_set.current(),
            forks: self.fork_set.states(),
        }
    }
}
