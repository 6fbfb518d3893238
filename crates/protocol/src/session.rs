//! The messages between the dashboard's page and its worker.
//!
//! The page sends each [`Request`] with a number, and the worker answers it with one [`Reply`] of
//! the same number. The worker also sends an [`Update`] whenever something changes that the page
//! shows. Messages are plain data: positions are numbers, and digests are texts.
//!
//! ```text
//! page ── Asked { id, request } ──────────────────► worker, with the engine
//! page ◄─ WorkerMessage: a Reply or an Update ───── worker
//! ```
//!
//! The engine runs in the worker, so that folding never blocks the page, and the page requests only
//! the rows that it shows. This module has the messages, one file for each topic;
//! [`crate::inquiry`] computes the rows and events in them.

mod capsule;
mod chart;
mod cluster;
mod command;
mod connection;
mod diff;
mod draft;
mod event;
mod fields;
mod fork;
mod opening;
mod regions;
mod row;
mod sla;
mod state;
mod storage;
mod study;
mod travel;
mod view;

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use crate::inquiry::changes::EventChanges;

pub use capsule::{
    CapsuleTexts, ExpectedLink, OpenedCapsule, SeenDigest, SharedCapsule, Verdict, place_field,
};
pub use chart::{Bar, ChartPage, ChartQuery, RowsFormat, RowsQuery};
pub use cluster::{
    BalancerState, BeliefState, BelievedRole, ChaosState, ClusterState, DigestCheck, FaultState,
    Leadership, NodeRole, NodeState, ObserverCondition, ObserverState, PastCluster, ServerState,
    Standing, StepState, TermState,
};
pub use command::{CommandOutcome, CommandResult};
pub use connection::{
    Absence, CaughtUp, Condition, ConnectionState, KnownCommand, KnownField, NodeReport,
};
pub use diff::{DiffCell, DiffPage, DiffQuery, DiffRow, RowChange};
pub use draft::{DraftRequest, ViewEdit, ViewPreview, ViewProblem};
pub use event::{EventDetail, EventPage, EventRow, Exported, Filter, SearchState, StreamList};
pub use everview_sync::wire::{
    ConflictState, FailoverState, IncidentMoment, IncidentState, Phase, VersionState,
};
pub use fields::{FieldFacts, TypeFields};
pub use fork::{ForkState, WhatIf};
pub use opening::{
    ChosenMapping, EncodingChoice, EncodingQuestion, InputFormat, MappingQuestion, Noticed,
    OpeningState, RefusedRecord, SampleRecord, Waiting,
};
pub use regions::{
    ConflictsState, LinkState, RegionRow, RegionState, RegionsRequest, RegionsState,
};
pub use row::{
    CauseRow, ContributionRow, HistoryPage, HistoryQuery, SourceRow, Version, VersionCell, WhyPage,
    WhyQuery,
};
pub use sla::{AlertState, SlaState};
pub use state::{BuildingState, IntakeState, SessionState, Source, TypeCount};
pub use storage::{
    Bookmark, CachedEvents, Keeping, ListedWorkspace, ListedWorkspaces, MemoryState, MisfitAnswer,
    MisfitQuestion,
};
pub use study::{DesignState, DesignVerdict, StudyQuery, StudyRow, StudyState};
pub use travel::{FindQuery, Found, Goal, Moment, OnsetQuery, Onsets, Pace};
pub use view::{
    CellKind, Column, MissingRow, QuarantinedEvent, Sort, ViewPage, ViewQuery, ViewSummary,
};

/// A request and the number that its reply will carry.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Asked {
    /// The number, which the page uses only once.
    pub id: u32,
    /// The request.
    pub request: Request,
}

/// A request of the page to its worker.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum Request {
    /// Opens the simulated cluster of a seed.
    Simulate {
        /// The seed. The same seed gives the same history.
        seed: u64,
    },
    /// Opens the simulated cluster of a seed, and does to it again what was done.
    Replay {
        /// The seed.
        seed: u64,
        /// The steps, in order.
        steps: Vec<StepState>,
        /// An event until which it goes on.
        at: Option<u64>,
    },
    /// Opens the file that is posted beside this message.
    OpenFile {
        /// The file's name.
        name: String,
    },
    /// Opens the file at a URL.
    OpenUrl {
        /// The absolute URL.
        url: String,
    },
    /// Opens a file of made-up orders.
    OpenExample,
    /// Opens the log of a server, and follows it. Tries other nodes while the server does not answer.
    Connect {
        /// The server's absolute URL.
        url: String,
        /// The nodes that it had on an earlier visit.
        others: Vec<String>,
    },
    /// Opens a session that the browser keeps.
    Reopen {
        /// The session's name.
        name: String,
    },
    /// Lists the workspaces of this browser.
    Workspaces,
    /// Makes a capsule of the open log.
    Capsule {
        /// The text of the route that is shown.
        route: String,
    },
    /// Announces a link, or that the next source is opened without one. Once its setup is applied,
    /// [`Reply::Place`] has the number of its fork. A link that is replaced before gets [`Reply::Done`].
    Expect(Option<ExpectedLink>),
    /// Opens a capsule. Its events are replayed, and no commands are sent.
    OpenCapsule {
        /// The bytes of the capsule.
        bytes: Vec<u8>,
    },
    /// Returns the memory that the engine takes.
    Memory,
    /// Sets the memory budget of the engine, which drops or spills data to stay within it.
    Budget {
        /// The budget in bytes.
        bytes: u64,
    },
    /// Deletes the cached log of a server. Its workspace stays.
    Forget {
        /// The server's URL.
        name: String,
    },
    /// Deletes the workspace and the cached events of a source. If it is open, it stays open.
    DeleteWorkspace(Source),
    /// Opens the file that waits because its workspace does not fit.
    AnswerMisfit(MisfitAnswer),
    /// Sets a bookmark in the workspace, or renames the one at its position.
    KeepBookmark(Bookmark),
    /// Removes a bookmark from the workspace.
    RemoveBookmark {
        /// Its position.
        position: u64,
    },
    /// Sets whether the next files ask for their mapping even if their workspace has one.
    AskMapping(bool),
    /// Reads the file that waits for its encoding, with the one of this label.
    ChooseEncoding(String),
    /// Reads the file that waits for its mapping.
    ConfirmMapping(ChosenMapping),
    /// Returns the first events that the waiting file would have with a mapping.
    PreviewMapping(ChosenMapping),
    /// Sets whether the next files are sorted by time, as they are at first.
    SortFiles(bool),
    /// Shows the events so far of the file that is being opened. The rest is added to them.
    ShowOpening,
    /// Cancels the file that is being opened. The open log stays, even if it is the events so far
    /// of that file.
    CancelOpening,
    /// Moves the playhead.
    Seek {
        /// The position. Beyond the head, it means the head.
        position: u64,
    },
    /// Moves the playhead to the head and keeps it there.
    Follow,
    /// Moves the playhead to the next or previous event that passes the filter.
    Step {
        /// True for the next event.
        forward: bool,
    },
    /// Moves the playhead to the next or previous event, whether it passes the filter or not.
    StepUnfiltered {
        /// True for the next event.
        forward: bool,
    },
    /// Moves the playhead by the events that are due after some time.
    Play {
        /// The time that has passed, in milliseconds.
        elapsed_ms: u32,
        /// The speed of playback.
        pace: Pace,
        /// The position at which playback stops.
        limit: Option<u64>,
    },
    /// Moves the playhead by recorded time.
    StepTime {
        /// The time in milliseconds. If it is negative, the playhead moves back.
        milliseconds: i64,
    },
    /// Searches a stretch of the log for a position.
    Find(FindQuery),
    /// Searches a stretch of the log for positions at which a breakpoint stops.
    Onsets(OnsetQuery),
    /// Searches a stretch of the log for events that views set aside.
    SetAside {
        /// The position before the first event to look at.
        after: u64,
    },
    /// Returns the positions of the known conflicts between regions with a log each.
    Conflicts {
        /// The position before the first event to look at.
        after: u64,
    },
    /// Explains the value of a cell at the playhead.
    Why(WhyQuery),
    /// Returns changes of a row up to the playhead.
    History(HistoryQuery),
    /// Filters the list of events. The worker then searches for the events that pass.
    Filter(Filter),
    /// Checks the condition in the text of a filter. Advice comes as [`Reply::Invalid`].
    CheckFilter(String),
    /// Stops that search. The events that were found stay in the list.
    StopFilter,
    /// Returns some rows of the list of events.
    Events {
        /// The index of the first row, from 0.
        first: u64,
        /// The number of rows.
        count: u32,
    },
    /// Returns the index in the list of the last event at or before a position.
    RowOf {
        /// The position.
        position: u64,
    },
    /// Returns the position of the event at an index of the list.
    PositionOf {
        /// The index.
        row: u64,
    },
    /// Returns what the current event did: the last one of the list at or before the playhead.
    Changes,
    /// Returns some streams, and in any case the one that is chosen.
    Streams {
        /// A part of their names.
        text: String,
    },
    /// Returns an event with its data.
    Event {
        /// The event's position.
        position: u64,
    },
    /// Returns the density of the events in stretches of the log.
    Density {
        /// The positions between the stretches, in order. At most a few thousand are used.
        edges: Vec<u64>,
    },
    /// Returns the times of some events.
    Moments {
        /// The first and last position of a stretch of which more events are returned.
        closer: Option<(u64, u64)>,
    },
    /// Returns a stretch of the log as lines of CloudEvents.
    Export {
        /// The position of the first event.
        from: u64,
        /// The position of the last event. Beyond the head, it means the head.
        to: u64,
    },
    /// Returns some rows of a view.
    View(ViewQuery),
    /// Returns the index of the row of a view that has changed last.
    ChangedRow {
        /// The view's name.
        view: String,
    },
    /// Returns a view as a chart.
    Chart(ChartQuery),
    /// Returns all rows of a view as a file.
    Rows(RowsQuery),
    /// Returns the boards of the open session.
    Boards,
    /// Changes the boards of the open session, which are JSON.
    KeepBoards {
        /// The boards that the page had; empty if there were none.
        before: String,
        /// The boards that it has now.
        after: String,
    },
    /// Returns the fields of the open events.
    Fields,
    /// Returns some rows of a view that differ between two positions.
    Diff(DiffQuery),
    /// Returns the views that end with other rows in the fork that is shown than in its parent.
    Differing,
    /// Forks the log or fork that is shown, and shows the new fork.
    Fork(WhatIf),
    /// Shows a fork, or the log itself.
    LookAt {
        /// The fork's number; none for the log itself.
        fork: Option<u64>,
    },
    /// Deletes a fork and those that were made from it.
    Discard {
        /// The fork's number.
        fork: u64,
    },
    /// Returns the text of the definitions: of those that are being built, if there are any.
    Definitions,
    /// Begins to build views from other definitions. They replace the current views once they are
    /// built.
    Define {
        /// The text of a definitions file.
        text: String,
    },
    /// Cancels the views that are being built.
    CancelDefine,
    /// Begins to build the views of the previous definitions.
    UndoDefine,
    /// A request about a draft of the definitions.
    Draft(DraftRequest),
    /// Returns the records that were refused.
    Refused,
    /// Returns notices about the open events.
    Noticed,
    /// Puts the events into the order of their times.
    OrderByTime,
    /// Sends a command to the server that is followed, or to the leader of the simulated cluster.
    Dispatch {
        /// The idempotency key. A command with the same key is carried out only once.
        key: String,
        /// The stream.
        stream: String,
        /// The command's type.
        command_type: String,
        /// The command's data, as JSON text.
        data: String,
    },
    /// Opens the simulated cluster of a scenario, and plays the scenario.
    Scenario {
        /// A script of the simulator.
        text: String,
    },
    /// Carries out a step in the simulated cluster now, such as a fault or a repair.
    Inject {
        /// A step of a script without its time, such as `kill A for 5 s`.
        text: String,
    },
    /// Returns a script of all steps so far.
    Script,
    /// Returns the simulated cluster as it was when its client had an event as the last one.
    ClusterAt {
        /// The event's position.
        position: u64,
        /// The moment in simulated milliseconds. Without it, the one at which the event arrived.
        at_ms: Option<u64>,
    },
    /// Returns what happened around the failover that began at a moment, in simulated milliseconds.
    Incident {
        /// The moment.
        at_ms: u64,
    },
    /// A request to regions with a log each. They are those of the scenario that is played, if it
    /// has any, or else regions that are simulated beside the open log.
    Regions(RegionsRequest),
    /// Begins a study, which replaces the current one.
    Study(StudyQuery),
    /// Cancels the study. The results so far stay.
    CancelStudy,
    /// Asks the server again at once, since the device is online or the page is visible again.
    Wake,
    /// The page is left (false), or runs again.
    Running(bool),
}

/// The answer to one request.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum Reply {
    /// The request is done, or has begun. In that case, an [`Update`] contains the result.
    Done,
    /// To [`Request::Events`] and [`Request::PreviewMapping`].
    Events(EventPage),
    /// To [`Request::Changes`]: the changes, none before the first event, or the reason why they are not known.
    Changes(Result<Option<Box<EventChanges>>, String>),
    /// To [`Request::Streams`]; none while the tab lacks the log.
    Streams(Option<StreamList>),
    /// To a request that finds an index or moves the playhead: the index or position, if there is one.
    Place(Option<u64>),
    /// To [`Request::Find`].
    Found(Found),
    /// To [`Request::Onsets`], [`Request::SetAside`] and [`Request::Conflicts`].
    Onsets(Onsets),
    /// To [`Request::Why`].
    Why(WhyPage),
    /// To [`Request::History`].
    History(HistoryPage),
    /// To [`Request::Event`]; none if there is no such event.
    Event(Option<EventDetail>),
    /// To [`Request::Density`]: the events per second in each stretch, on a logarithmic scale from
    /// 0 to 1.
    Density(Vec<f32>),
    /// To [`Request::Moments`]: the events in order, chosen to show idle times.
    Moments(Vec<Moment>),
    /// To [`Request::Export`].
    Exported(Exported),
    /// To [`Request::View`]; none if there is no such view.
    View(Option<ViewPage>),
    /// To [`Request::Chart`]; none if the view has no numbers, or too many rows to draw.
    Chart(Option<ChartPage>),
    /// To [`Request::Rows`]; none if there is no such view.
    Rows(Option<String>),
    /// To [`Request::Boards`]: the boards as JSON; empty if there are none.
    Boards(String),
    /// To [`Request::Fields`], the most frequent type first.
    Fields(Vec<TypeFields>),
    /// To [`Request::Diff`]; none if there is no such view.
    Diff(Option<DiffPage>),
    /// To [`Request::Differing`], the user's own views first.
    Differing(Vec<String>),
    /// To [`Request::Definitions`].
    Definitions(String),
    /// To [`DraftRequest::Preview`], and to [`DraftRequest::Keep`] if the view has a problem.
    Preview(Result<Box<ViewPreview>, ViewProblem>),
    /// To [`DraftRequest::DryRun`].
    DryRun(Result<Box<crate::release::DryRun>, crate::release::Mistake>),
    /// To [`Request::Define`], [`Request::Scenario`], [`Request::Inject`] and [`Request::Regions`]
    /// if the text is invalid: the reason, with the place.
    Invalid(String),
    /// To [`Request::Script`]; none without a simulated cluster.
    Script(Option<String>),
    /// To [`Request::ClusterAt`]; none without a simulated cluster.
    Cluster(Option<Box<PastCluster>>),
    /// To [`Request::Incident`]; none if there is no such failover.
    Incident(Option<IncidentState>),
    /// To [`Request::Refused`].
    Refused(Vec<RefusedRecord>),
    /// To [`Request::Noticed`].
    Noticed(Noticed),
    /// To [`Request::Workspaces`].
    Workspaces(ListedWorkspaces),
    /// To [`Request::Capsule`].
    Capsule(SharedCapsule),
    /// To [`Request::Memory`] and [`Request::Budget`].
    Memory(MemoryState),
    /// To [`Request::Dispatch`].
    Command(CommandOutcome),
    /// The request is impossible now, for this reason.
    Impossible(String),
}

/// A message of the worker to the page.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum WorkerMessage {
    /// A reply to a request.
    Reply {
        /// The request's number.
        id: u32,
        /// The reply.
        reply: Reply,
    },
    /// News.
    Update(Update),
}

/// A message for the user about something that has worked, but not as they may expect.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Warning {
    /// Its label, such as `opened in part`.
    pub word: String,
    /// Its sentences.
    pub text: String,
}

/// News from the worker.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum Update {
    /// The worker accepts requests from now on.
    Ready,
    /// The open log and its playhead.
    Session(SessionState),
    /// The progress of the search for the list of events.
    Search(SearchState),
    /// The regions with a log each, while they are watched.
    Regions(ConflictsState),
    /// The study.
    Study(StudyState),
    /// The simulated cluster.
    Cluster(Box<ClusterState>),
    /// The connection to the server that is the source.
    Connection(Box<ConnectionState>),
    /// The progress of the file that is being opened; none once that is over.
    Opening(Option<OpeningState>),
    /// A question about the file that is being opened, which waits for the answer.
    Mapping(MappingQuestion),
    /// A question about a file that is not UTF-8, which waits for the answer.
    Encoding(EncodingQuestion),
    /// A question about a file that was read, which waits for the answer.
    Misfit(MisfitQuestion),
    /// The file could not be opened, or not be read to its end. The open log stays.
    OpeningFailed {
        /// The file's name.
        name: String,
        /// The reason, as a sentence.
        reason: String,
        /// True if the events so far are shown.
        is_shown: bool,
    },
    /// The events of a file are not in this browser, for the reason in this sentence. The open log stays.
    FileNeeded(String),
    /// A problem for the user, as a sentence.
    Notice(String),
    /// A message about something that has not failed.
    Warning(Warning),
    /// The mapping, definitions, boards and what-if that are shown, as text for a link.
    Setup(String),
    /// A capsule was opened.
    Capsule(OpenedCapsule),
    /// The worker has panicked. It does not answer any more.
    Crashed {
        /// The panic's message.
        message: String,
    },
}
