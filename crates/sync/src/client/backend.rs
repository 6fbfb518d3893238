//! Follows an application's own backend through three calls: `pull`, `push` and `listen`.
//!
//! Such a client has no handshake, and uses the phases from [`Phase::Loading`] on. Its queue, its
//! timeouts and its stored events are those of any client. A *catch-up* calls `pull` until the
//! backend has no more events.
//!
//! ```text
//! listen, poll, accepted push ─► pull … pull ─► Client::apply ─► engine
//!                                                     └─► confirmed commands
//! ```
//!
//! A backend may also have rows: those of a state from which its events go on, and tables that are listed in each
//! catch-up. [`lists`] reads them, and [`row_index`] turns them into [row events](everview_core::rows).
//!
//! # Invariants
//!
//! - **Events and rows arrive only in a catch-up.** `listen` merely requests one.
//! - **A catch-up applies in one step**, in which it also confirms commands. So no reader sees a
//!   prediction beside its events, or neither. Only a load from the start shows page by page.
//! - **Rows do not wait for a catch-up that may never end**, since a backend can grow as fast as it is
//!   pulled. An overdue one applies in parts that end between two commands, and the client is stale.
//! - **A command is confirmed by a catch-up that began after its push was accepted**, or by an event
//!   with its key if a live client had none at the push. No cursors are compared, and no timer decides.
//! - **Pushes and catch-ups take turns**, for backends whose events have no keys.
//! - **Each pull overlaps by one event**, unless pages have cursors of their own. If that event does not
//!   come back, the backend has lost it, and the log is loaded anew.
//! - **A faulty page changes nothing.** It is reported as a problem, and asked for again.

mod catch_up;
mod integers;
mod lists;
mod page;
mod page_format;
mod row_index;
#[cfg(feature = "serde")]
mod sent;
mod state;
mod tail;

use alloc::collections::VecDeque;
use alloc::string::String;
use alloc::vec::Vec;
use alloc::{format, vec};

use everview_core::{Command, Log, Outcome, Position, Timestamp};

use super::command_queue::is_command;
use super::pending_request::{RESPONSE_TIMEOUT_MS, RequestFailure, RequestPurpose};
use super::{Client, ClientInput, FeedPace, Phase, Status, Target};
use catch_up::CatchUp;
pub use lists::BackendShape;
pub use page::{EventPage, PageError, PulledEvent};
pub(super) use page_format::MappedField;
use row_index::RowIndex;
pub(super) use row_index::{key_from, key_in};
pub(super) use tail::LogTail;

/// The default time between two catch-ups that nothing has requested, in milliseconds.
const POLL_MS: u32 = 10_000;

/// The longest time for which a push waits for a catch-up, or a catch-up for a push.
const TURN_MS: i64 = 2_000;

/// The time for which further pushes join the turn of the first. Each catch-up predicts all queued
/// commands again, so one after each push would make a long queue very slow.
const PUSH_RUN_MS: i64 = 500;

/// The maximum backoff before `listen` is called again.
const MAX_LISTEN_BACKOFF_MS: i64 = 10_000;

/// The number of events whose keys are indexed in one step, so that the first command need not wait for that.
pub(super) const INDEX_STEP_EVENTS: usize = 8_192;

/// A call of the backend for the driver to make. [`ClientOutput::Abort`](super::ClientOutput::Abort) ends it early, and
/// [`ClientInput::End`] reports that it has failed.
///
/// A cursor is JSON here, such as `7` or `"a7"`, so that a backend can get it back with its own type.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum BackendCall {
    /// Get the next events, for [`BackendInput::Pulled`].
    Pull {
        /// The number of the request.
        request: u64,
        /// The cursor of the event before them; none for the start of the log.
        after: Option<String>,
    },
    /// Get the state from which the events go on, for [`BackendInput::Listed`].
    #[doc(hidden)]
    Start {
        /// The number of the request.
        request: u64,
    },
    /// Get the rows of a table, for [`BackendInput::Listed`].
    #[doc(hidden)]
    List {
        /// The number of the request.
        request: u64,
        /// The view that has its rows.
        table: String,
        /// The cursor of its last response, if that had one.
        after: Option<String>,
    },
    /// Send a command, for [`BackendInput::Pushed`]. Its timeout begins with [`ClientInput::Sent`].
    Push {
        /// The number of the request.
        request: u64,
        /// The ticket of the command.
        ticket: u64,
        /// The command.
        command: Command,
    },
    /// Report each change with [`BackendInput::Changed`]. A driver that cannot may ignore this.
    Listen {
        /// The number of the request.
        request: u64,
        /// The cursor of the last event here.
        after: Option<String>,
    },
}

impl BackendCall {
    /// Returns the number of its request.
    pub const fn request(&self) -> u64 {
        let (Self::Pull { request, .. }
        | Self::Start { request }
        | Self::List { request, .. }
        | Self::Push { request, .. }
        | Self::Listen { request, .. }) = self;
        *request
    }
}

/// The result of a [`BackendCall`].
#[derive(Debug, Clone)]
#[non_exhaustive]
pub enum BackendInput {
    /// A pull has returned.
    Pulled {
        /// The number of the request.
        request: u64,
        /// The page, or the reason why the result is none.
        page: Result<EventPage, PageError>,
    },
    /// `start` or the function of a table has returned.
    #[doc(hidden)]
    Listed {
        /// The number of the request.
        request: u64,
        /// Its result, which should be JSON.
        bytes: Vec<u8>,
    },
    /// A push has returned.
    Pushed {
        /// The number of the request.
        request: u64,
        /// The backend's decision.
        outcome: PushOutcome,
    },
    /// The backend may have new events.
    Changed,
}

/// A backend's decision about a command.
///
/// As JSON, it is `{}` or `{ "rejected": "…" }`. A typed rejection also has `"rejection": { "type", "data" }`, and its
/// data as `details` for JavaScript.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum PushOutcome {
    /// The command is carried out, and a pull would return its events.
    Accepted,
    /// The command is not allowed, for this reason. It is not sent again.
    Rejected(String),
}

/// The state of a client that follows a backend.
#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent of each other")]
pub(super) struct BackendState {
    shape: BackendShape,
    /// The [origin](BackendShape::origin) that its log needs.
    origin: String,
    /// True until a catch-up that begins the log anew is applied.
    must_begin_anew: bool,
    rows: RowIndex,
    /// The views that lack their state, each with the digest of its definition.
    missing: Vec<(String, String)>,
    /// A view that has not taken the rows which `start` has returned for it.
    unfit_view: Option<(String, state::Unfit)>,
    /// Tables, each with a column that no row of its last whole list had.
    pub(super) unlisted_columns: Vec<(String, String)>,
    /// The end of the events that the engine has.
    pub(super) tail: LogTail,
    catch_up: Option<CatchUp>,
    /// True if a catch-up was requested since the last one began.
    pub(super) is_requested: bool,
    /// True if the last catch-up has succeeded.
    pub(super) is_live: bool,
    /// True while pulls succeed, but their catch-up is overdue. The client is not live then.
    is_lagging: bool,
    poll_ms: i64,
    poll_at: i64,
    pulls: RetryState,
    listens: RetryState,
    /// The time since which pages have been empty that should have had the last event.
    empty_since: Option<i64>,
    /// True if a push has begun since the last catch-up did.
    has_pushed: bool,
    /// The time at which the latest turn of pushes or of a catch-up began, and whether that was in
    /// the last step. A step may take long to predict a queue, so a turn counts from the next one.
    turn_begun: i64,
    is_turn_new: bool,
    /// The reason for the last reload that the backend has not announced.
    pub(super) notice: Option<String>,
    /// The fields of the mapping that no event has had, from the first one of the log on.
    pub(super) unfound: Vec<MappedField>,
    /// The reason why a page with events was refused, until a catch-up succeeds.
    refusal: Option<String>,
    calls: VecDeque<BackendCall>,
}

/// The failures of a call since it last succeeded, and the end of their backoff.
#[derive(Debug, Default)]
struct RetryState {
    failures: usize,
    due: i64,
}

/// Returns the outcome of a command, if events up to a position have its key as their `commandKey`. An id is no
/// proof: it may equal a key by chance, and the command would then never be sent.
pub(super) fn logged_outcome(log: &Log, command: &Command, last: Position) -> Option<Outcome> {
    let mut events = log.events_with_key(command.idempotency_key.as_ref()?, last);
    events.retain(|event| event.command_key().is_some());
    let last_own = events.iter().rfind(|event| event.subject == command.stream);
    let version = last_own.map_or_else(|| log.version(&command.stream), |event| event.version);
    let positions = events.iter().map(|event| event.position).collect();
    (!events.is_empty()).then_some(Outcome::Accepted { positions, version })
}

const fn is_pull(purpose: RequestPurpose) -> bool {
    matches!(purpose, RequestPurpose::Pull)
}

const fn is_listen(purpose: RequestPurpose) -> bool {
    matches!(purpose, RequestPurpose::Listen)
}

impl Client {
    /// Creates the client of a backend, which catches up at least every `poll_ms`: by default, 10 seconds.
    /// After the outputs of each step, its driver also makes every [`Client::next_call`].
    ///
    /// ```
    /// use everview_core::Timestamp;
    /// use everview_sync::client::{BackendCall, Client, ClientInput};
    ///
    /// let now = Timestamp::from_millis(0);
    /// let mut client = Client::of_backend("orders", None, 7, now);
    /// client.step(now, ClientInput::Tick);
    /// assert_eq!(client.next_call(), Some(BackendCall::Pull { request: 1, after: None }));
    /// ```
    pub fn of_backend(name: &str, poll_ms: Option<u32>, seed: u64, now: Timestamp) -> Self {
        let target = Target { has_views: true, ..Target::default() };
        let mut client = Self::in_phase(Phase::Loading, target, seed, now);
        client.nodes = vec![name.into()];
        client.handshake.is_found = true;
        client.backend.is_requested = true;
        client.backend.poll_ms = poll_ms.unwrap_or(POLL_MS).max(1).into();
        client.begin_subscription();
        client
    }

    /// Returns true if it was created by [`Client::of_backend`].
    pub const fn has_backend(&self) -> bool {
        self.node_code.is_none()
    }

    /// Returns the reason if the backend has events that the client cannot take. Unlike in an outage, its rows are
    /// then known to lack some.
    pub fn refused_page(&self) -> Option<&str> {
        self.backend.refusal.as_deref()
    }

    /// Returns the next call for the driver to make.
    pub fn next_call(&mut self) -> Option<BackendCall> {
        loop {
            let call = self.backend.calls.pop_front()?;
            // The driver may have seen its abort already.
            if self.place_of(call.request()).is_some() {
                return Some(call);
            }
        }
    }

    /// Handles the result of a call, as [`Client::step`] handles other inputs.
    pub fn step_backend(&mut self, now: Timestamp, input: BackendInput) {
        self.set_time(now.millis());
        match input {
            BackendInput::Pulled { request, page } => {
                if self.take_request(request) == Some(RequestPurpose::Pull) {
                    self.receive_page(page);
                }
            }
            BackendInput::Listed { request, bytes } => {
                if self.take_request(request) == Some(RequestPurpose::Pull) {
                    self.receive_rows(request, &bytes);
                }
            }
            BackendInput::Pushed { request, outcome } => {
                if let Some(RequestPurpose::Command(ticket)) = self.take_request(request) {
                    self.receive_push(ticket, outcome);
                }
            }
            BackendInput::Changed => self.backend.is_requested = true,
        }
        self.step(now, ClientInput::Tick);
    }

    /// Returns true if the log of a backend has events with the key of a command. Such a command is sent, since only
    /// the backend can tell a repeat from another command, but it is not to be shown.
    pub fn is_key_logged(&self, command: &Command, log: &Log) -> bool {
        self.has_backend() && logged_outcome(log, command, self.position()).is_some()
    }

    pub(super) fn backend_status(&self) -> Status {
        let BackendState { is_live, is_lagging, empty_since, .. } = self.backend;
        if is_live && self.silence().is_none() {
            Status::Live
        } else if is_live || is_lagging || empty_since.is_some() {
            Status::Stale
        } else {
            Status::Reconnecting
        }
    }

    /// Makes the calls that are due.
    pub(super) fn call_backend(&mut self) {
        let is_away = self.resubscription.pace == FeedPace::Away;
        if is_away || self.phase == Phase::Closed || self.has_pulled_events() {
            return;
        }
        if core::mem::take(&mut self.backend.is_turn_new) {
            self.backend.turn_begun = self.now;
        }
        self.show_stored();
        self.listen();
        self.accept_waits();
        // If both are ready, the one goes first that did not go last.
        if self.backend.has_pushed && !self.is_in_push_run() {
            self.pull_in_turn();
        }
        self.push_in_turn();
        self.pull_in_turn();
    }

    /// Returns true unless a call of the other kind is under way, and began a short while ago.
    fn has_turn(&mut self, is_other: &dyn Fn(RequestPurpose) -> bool) -> bool {
        !self.has_request(is_other) || self.is_due(self.backend.turn_begun + TURN_MS)
    }

    const fn is_in_push_run(&self) -> bool {
        self.backend.has_pushed && self.now < self.backend.turn_begun + PUSH_RUN_MS
    }

    fn pull_in_turn(&mut self) {
        if !self.has_request(&is_pull)
            && (self.backend.is_requested || self.is_due(self.backend.poll_at))
            && self.is_due(self.backend.pulls.due)
            && !self.pushes_before_state()
            && self.has_turn(&is_command)
        {
            self.begin_turn(false);
            self.begin_catch_up();
        }
    }

    fn push_in_turn(&mut self) {
        if !self.has_request(&is_command)
            && !self.is_reading_state()
            && self.has_turn(&is_pull)
            && let Some((ticket, command)) = self.due_command()
        {
            if !self.is_in_push_run() {
                self.begin_turn(true);
            }
            let request = self.begin_request(RequestPurpose::Command(ticket), 0);
            self.backend.calls.push_back(BackendCall::Push { request, ticket, command });
        }
    }

    /// A call that has used up its turn keeps no further ones waiting.
    fn begin_turn(&mut self, is_push: bool) {
        self.backend.has_pushed = is_push;
        if !self.has_request(&|purpose| !is_listen(purpose)) {
            self.backend.turn_begun = self.now;
            self.backend.is_turn_new = true;
            self.is_due(self.now + 1);
        }
    }

    fn listen(&mut self) {
        if self.backend.is_live
            && !self.has_request(&is_listen)
            && self.is_due(self.backend.listens.due)
        {
            let request = self.begin_request(RequestPurpose::Listen, 0);
            let after = self.backend.tail.cursor.clone();
            self.backend.calls.push_back(BackendCall::Listen { request, after });
            // Nobody has announced the events since the last pull.
            self.backend.is_requested = true;
        }
    }

    /// Handles a call that has failed or timed out. `begun` is the time of its start.
    pub(super) fn lose_call(&mut self, purpose: RequestPurpose, begun: i64, reason: &str) {
        let message = |call| format!("`{call}` of `{}` has failed: {reason}", self.name_of(0));
        match purpose {
            RequestPurpose::Pull => {
                let message = message(self.awaited_call());
                self.backend.empty_since = None;
                self.retry_pull(message);
            }
            RequestPurpose::Listen => {
                self.problem = Some(message("listen"));
                let listens = &mut self.backend.listens;
                let has_lasted = MAX_LISTEN_BACKOFF_MS < self.now - begun;
                listens.failures = if has_lasted { 0 } else { listens.failures + 1 };
                listens.due =
                    self.now + self.timeouts.backoff_ms(listens.failures, MAX_LISTEN_BACKOFF_MS);
            }
            _ => {
                self.try_again(0, RequestFailure::lost(message("push")));
                // Only the response may be lost. If the backend is down, the status shows that.
                self.backend.is_requested = true;
            }
        }
    }

    /// Polls at once, and no longer waits for a pull that seems to be lost.
    pub(super) fn wake_backend(&mut self) {
        let since = self.now - RESPONSE_TIMEOUT_MS;
        let is_lost = self.in_flight.iter().any(|one| is_pull(one.purpose) && one.alive < since);
        if is_lost && self.phase == Phase::Following {
            self.abort(&is_pull);
        }
        self.backend.is_requested |= self.has_request(&is_pull);
        self.backend.poll_at = self.now;
        self.backend.pulls.due = self.now;
        self.backend.listens.due = self.now;
    }

    /// Ends `pull` and `listen`, which begin again with the next step of a page that is not away.
    pub(super) fn restart_backend(&mut self) {
        self.abort(&|purpose| !is_command(purpose));
        self.backend.is_requested = true;
        self.backend.is_live &= self.resubscription.pace != FeedPace::Away;
        self.backend.is_lagging = false;
    }
}
