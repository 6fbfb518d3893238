//! The client of a server, as a state machine without I/O. It discovers the nodes, follows the log
//! of one, fails over, and sends commands in order.
//!
//! A driver passes each [`ClientInput`] to a [`Client`], and carries out each [`ClientOutput`].
//! [`Predictions`] shows the events of commands optimistically, until the server's own arrive.
//!
//! ```text
//! time, responses, commands ─► Client::step ─► requests, aborts, outcomes
//!                                   │ events
//!                                   ▼
//!                             Client::apply ─► engine ─► Client::compare
//! ```
//!
//! The handshake probes the URL, lists the nodes, and reads their definitions and position. The
//! client then loads the log up to that position: from its start, from stored events or from a
//! snapshot. While it follows, it compares its rows with the digests in heartbeats, and reloads the
//! log if a difference lasts; a projector's view is reported as outdated instead. [`TRANSITIONS`]
//! lists these phases. [`Client::of_backend`] follows an application's own backend instead of a node.
//!
//! # Invariants
//!
//! - **There is one client.** [`Client`] decides every request, backoff and timeout. Its drivers,
//!   the package's `follow` and `crates/driver`, make the requests and read a monotonic clock.
//!   Only `everview/rows` does without it, since that module has no WebAssembly; the node sorts its
//!   rows and formats its numbers.
//! - **One command or batch is in flight at a time.** So commands keep their order, at the price of
//!   a round trip for each. Idempotency keys make a retry harmless, also on another node.
//! - **Projectors have no version; their rows are compared.** Nobody can forget to raise a version,
//!   and a new build with the same rows outdates no page. The node's digests would reveal other
//!   users' rows, so for a follower of a slice the node folds that slice again.
//! - **The client, not the node, adds to a filter the older types that upcast into it.** A page may
//!   have upcasters of its own, and only the client knows that it has skipped events which a later
//!   upcaster needs.

mod agreement;
mod backend;
mod backoff;
mod command_queue;
mod digests;
mod final_response;
mod following;
mod handshake;
mod header;
mod message;
mod older_types;
mod outdated;
mod pending_request;
mod persistence;
mod phase;
mod predictions;
mod resubscribe;
mod slice;
mod slice_check;
mod snapshot;
mod table_cache;
mod url;

use alloc::collections::VecDeque;
use alloc::string::String;
use alloc::vec::Vec;

use everview_core::{Definitions, Engine, Position, Timestamp};

use crate::wire::{Link, Mirror, MirrorError, Mirrored};
use agreement::ViewAgreement;
use backend::BackendState;
pub use backend::{
    BackendCall, BackendInput, BackendShape, EventPage, PageError, PulledEvent, PushOutcome,
};
use backoff::Timeouts;
use command_queue::CommandQueue;
use following::EventSubscription;
use handshake::Handshake;
pub use header::{HeaderError, check_key, check_token};
pub use message::{
    AnswerHead, ClientError, ClientInput, ClientOutput, FeedPace, Fetch, Progress, Status, Target,
};
use older_types::OlderTypes;
use pending_request::{PendingRequest, RequestPurpose};
use persistence::KeepState;
pub use persistence::Kept;
pub use phase::{Phase, Signal, TRANSITIONS};
pub use predictions::{Ahead, CommandStage, Predictions};
use resubscribe::Resubscription;
pub use slice::Identity;
use slice_check::SliceCheck;
use snapshot::SnapshotState;
pub use table_cache::CachedTables;

/// The longest time between two steps, in milliseconds.
const STEP_MS: i64 = 500;

/// A step that is this much later than asked for shows that the program did not run meanwhile.
const LATE_MS: i64 = 250;

/// The time of silence after which a connection is stale, and any wait has a problem.
const STALE_MS: i64 = 2_000;

/// The number of events by which a client that follows may lag before it counts as catching up.
const CATCH_UP_LAG: u64 = 1_000;

/// A client of a cluster, of a single node, of a backend, or of any source of server-sent events.
///
/// After each [`Client::step`], the driver calls [`Client::apply`] while there is news, then
/// [`Client::compare`], and carries out every [`Client::next_output`].
///
/// ```
/// use everview_core::Timestamp;
/// use everview_sync::client::{Client, ClientInput, ClientOutput, Target};
///
/// let now = Timestamp::from_millis(0);
/// let mut client = Client::new(Target::nodes(vec!["https://shop.example/log/".into()]), 7, now);
/// client.step(now, ClientInput::Tick);
/// let Some(ClientOutput::Fetch(fetch)) = client.next_output() else { panic!() };
/// assert_eq!(fetch.address, "https://shop.example/log/cluster");
/// ```
#[derive(Debug)]
pub struct Client {
    target: Target,
    /// None with a backend.
    node_code: Option<&'static NodeCode>,
    phase: Phase,
    /// The time of the last step. All times in here are milliseconds of a monotonic clock.
    now: i64,
    /// The time of the next step, if there is no input before.
    until: i64,
    /// The time at which the last bytes of events came.
    received_at: i64,
    /// The URLs of the nodes, without a slash at their ends.
    nodes: Vec<String>,
    /// The path of the events that pass a filter; none for the whole log.
    filter: Option<String>,
    older_types: OlderTypes,
    /// The owner of the key or token, as the nodes have last reported it.
    identity: Identity,
    /// The number of times that the log was loaded anew.
    reloads: u32,
    /// The earliest time at which a slice may be loaded anew.
    next_slice_reload: i64,
    in_flight: Vec<PendingRequest>,
    /// The number of the last request.
    last_request: u64,
    timeouts: Timeouts,
    handshake: Handshake,
    subscription: EventSubscription,
    resubscription: Resubscription,
    mirror: Option<Mirror>,
    agreement: ViewAgreement,
    slice_check: SliceCheck,
    queue: CommandQueue,
    keeping: KeepState,
    snapshot: SnapshotState,
    backend: BackendState,
    /// The reason why no events come.
    problem: Option<String>,
    outputs: VecDeque<ClientOutput>,
}

/// The ways into the code that only a client of nodes runs. So a program that follows a backend links neither TOML nor SQL.
#[derive(Debug)]
struct NodeCode {
    step: fn(&mut Client),
    step_link: fn(&mut Client, crate::wire::LinkInput<'_>),
    restore: fn(&mut Client, &mut Engine) -> bool,
    compare: fn(&mut Client, &Engine),
    parse_definitions: fn(&str) -> Option<Definitions>,
}

static NODE_CODE: NodeCode = NodeCode {
    step: Client::call_nodes,
    step_link: Client::step_node_link,
    restore: Client::restore,
    compare: Client::compare_with_node,
    parse_definitions: |text| crate::definitions::parse(text).ok(),
};

impl Client {
    /// Creates a client. `seed` is for the jitter of backoffs, and `now` is the time of a monotonic clock.
    pub fn new(target: Target, seed: u64, now: Timestamp) -> Self {
        let is_probing = target.may_be_other && target.addresses.len() == 1;
        let phase = if is_probing { Phase::Probing } else { Phase::Finding };
        let mut client = Self::in_phase(phase, target, seed, now);
        client.node_code = Some(&NODE_CODE);
        if !is_probing {
            client.read_urls(false);
        }
        client
    }

    fn in_phase(phase: Phase, target: Target, seed: u64, now: Timestamp) -> Self {
        let now = now.millis();
        Self {
            target,
            node_code: None,
            phase,
            now,
            until: now,
            received_at: now,
            nodes: Vec::new(),
            filter: None,
            older_types: OlderTypes::default(),
            identity: Identity::default(),
            reloads: 0,
            next_slice_reload: now,
            in_flight: Vec::new(),
            last_request: 0,
            timeouts: Timeouts::new(seed),
            handshake: Handshake::new(now),
            subscription: EventSubscription::default(),
            resubscription: Resubscription::default(),
            mirror: None,
            agreement: ViewAgreement::default(),
            slice_check: SliceCheck::default(),
            queue: CommandQueue::default(),
            keeping: KeepState::default(),
            snapshot: SnapshotState::default(),
            backend: BackendState::default(),
            problem: None,
            outputs: VecDeque::new(),
        }
    }

    /// Keeps trying to reach the server however long that takes, unless it refuses.
    pub const fn be_patient(&mut self) {
        self.handshake.retries_forever = true;
    }

    /// Lets commands wait while the token is refused, for a driver that stores them for the next login.
    pub const fn outlast_login(&mut self) {
        self.queue.outlasts_login = true;
    }

    /// Handles an input at the time `now`.
    pub fn step(&mut self, now: Timestamp, input: ClientInput<'_>) {
        self.set_time(now.millis());
        match input {
            ClientInput::Tick => {}
            ClientInput::Wake => self.wake(),
            ClientInput::Renew => self.resubscribe(0),
            ClientInput::Pace(pace) => self.set_pace(pace),
            ClientInput::Sent { request } => self.note_sent(request),
            ClientInput::Checked { request, head } => self.receive_user_check(request, head),
            ClientInput::Head { request, head } => self.receive_head(request, head),
            ClientInput::Bytes { request, bytes } => self.receive_bytes(request, bytes),
            ClientInput::End { request, error } => self.receive_end(request, error),
            ClientInput::Resume { id, retry_ms } => self.handshake.note_resume(id, retry_ms),
            ClientInput::Send { ticket, command } => self.enqueue(ticket, command.cloned()),
            ClientInput::Cancel { ticket } => self.cancel(ticket),
            ClientInput::Close { problem } => self.close(problem.map(Into::into)),
        }
        self.expire();
        match self.node_code {
            Some(code) => (code.step)(self),
            None => self.call_backend(),
        }
    }

    fn call_nodes(&mut self) {
        if self.resubscription.pace == FeedPace::Away {
            return;
        }
        self.open();
        if self.mirror.is_some() && self.phase != Phase::Closed {
            self.continue_from_stored();
            self.repair_slice();
            self.repair_filter();
            self.follow();
            self.ask_for_definitions();
            self.send();
            self.poll();
        }
    }

    /// Returns the next thing for the driver to do.
    pub fn next_output(&mut self) -> Option<ClientOutput> {
        self.outputs.pop_front()
    }

    /// Returns the time of the next step, if there is no input before.
    pub const fn until(&self) -> Timestamp {
        Timestamp::from_millis(self.until)
    }

    /// Returns true if there are changes to apply to the engine.
    pub fn has_news(&self) -> bool {
        self.mirror.as_ref().is_some_and(Mirror::has_news)
            || self.snapshot.has_arrived()
            || self.has_pulled_events()
    }

    /// Returns true if these changes only append to the log, so that the views need not be settled for them.
    #[doc(hidden)]
    pub fn only_appends(&self) -> bool {
        self.mirror.as_ref().is_some_and(Mirror::has_only_blocks)
            && !self.snapshot.has_arrived()
            && (!self.has_pulled_events() || self.is_pulling_log())
    }

    /// Returns true while more events are known to be on their way, so that the views need not be settled yet.
    #[doc(hidden)]
    pub fn is_loading(&self) -> bool {
        self.progress().is_some() || self.is_pulling_log()
    }

    /// Returns true while the engine lacks events that it has had, since they are loaded again. Its rows are
    /// partial then.
    pub fn is_reloading(&self) -> bool {
        let is_refilling = self.link().is_some_and(|link| link.is_refilling);
        self.phase == Phase::Reloading || (is_refilling && self.progress().is_some())
    }

    /// Applies them, as [`Mirror::apply`] does.
    ///
    /// # Errors
    ///
    /// Returns [`MirrorError`] if the engine cannot have the server's log. Close the client then.
    pub fn apply(&mut self, engine: &mut Engine) -> Result<Mirrored, MirrorError> {
        engine.set_partial(self.is_partial());
        if self.mirror.as_ref().is_some_and(Mirror::may_change_past) {
            self.load_past(engine, usize::MAX);
        }
        self.check_splices(engine);
        let Some(mirror) = &mut self.mirror else { return Ok(Mirrored::default()) };
        let mut mirrored = mirror.apply(engine)?;
        if mirrored.rewound.is_some() {
            self.agreement.forget_digests();
        }
        if let Some(code) = self.node_code.filter(|_| self.snapshot.has_arrived()) {
            mirrored.has_events = (code.restore)(self, engine);
        }
        mirrored.has_events |= self.apply_pulled(engine)?;
        self.check_regions();
        Ok(mirrored)
    }

    /// Returns its phase.
    pub const fn phase(&self) -> Phase {
        self.phase
    }

    /// Returns how current the events are.
    pub fn status(&self) -> Status {
        let is_followed = self.is_followed() || self.resubscription.is_under_way;
        match self.phase {
            Phase::Closed => Status::Closed,
            Phase::Following if self.has_backend() => self.backend_status(),
            // Other servers need not send heartbeats.
            Phase::Listening if self.is_streaming() => Status::Live,
            Phase::Following if is_followed && self.now - self.received_at > STALE_MS => {
                Status::Stale
            }
            Phase::Following if is_followed => Status::Live,
            _ => Status::Reconnecting,
        }
    }

    /// Returns how far it has got while it loads the log, also after a rewind, or is at least 1,000 events behind.
    pub fn progress(&self) -> Option<Progress> {
        let link = self.link()?;
        let loaded = link.received();
        let head = link.head;
        let total = match self.phase {
            Phase::Loading | Phase::Reloading => head.max(self.handshake.goal.unwrap_or_default()),
            Phase::Following if link.is_refilling => head,
            Phase::Following if head.get().saturating_sub(loaded.get()) >= CATCH_UP_LAG => head,
            _ => return None,
        };
        (loaded < total).then_some(Progress { loaded, total })
    }

    /// Returns the time at which the last bytes of events came.
    pub const fn heard(&self) -> Timestamp {
        Timestamp::from_millis(self.received_at)
    }

    /// Returns the cause of a wait, or what else is wrong.
    pub fn problem(&self) -> Option<String> {
        if self.phase == Phase::Closed {
            return self.problem.clone();
        }
        let old_source = (self.is_source_current() == Some(false))
            .then_some("the node lacks the latest changes of its database");
        let problem = self.problem.clone().or_else(|| self.silence());
        problem
            .or_else(|| self.delay())
            .or_else(|| self.disagreement().or(self.closure()).or(old_source).map(Into::into))
            .or_else(|| self.missing_state())
    }

    /// Returns true if the node has the latest changes of the database whose tables it reads, or none
    /// if it reads none.
    pub fn is_source_current(&self) -> Option<bool> {
        self.link()?.decoder.heartbeat.as_ref()?.is_source_current
    }

    /// Returns the connection to the nodes, once they are found.
    pub fn link(&self) -> Option<&Link> {
        self.mirror.as_ref().map(Mirror::link)
    }

    /// Returns the position, in the server's log, of the last event whose transaction has arrived.
    pub fn position(&self) -> Position {
        self.link().map_or(Position::START, Link::position)
    }

    /// Returns the number of times that it has loaded the events anew, because they or their rows
    /// differed from the server's.
    pub const fn reloads(&self) -> u32 {
        self.reloads
    }

    /// Returns the URL of the node that is followed, or was followed last.
    pub fn node(&self) -> Option<&str> {
        self.nodes.get(self.subscription.node).map(String::as_str)
    }

    fn set_time(&mut self, now: i64) {
        let now = now.max(self.now);
        let late = now - self.until;
        if late > LATE_MS {
            // The device slept or was busy. That says nothing about the network.
            self.in_flight.iter_mut().for_each(|pending| pending.alive += late);
            self.handshake.progress += late;
        }
        self.now = now;
        self.until = now + STEP_MS;
    }

    /// Returns true if a time has come. Otherwise there will be a step then.
    fn is_due(&mut self, time: i64) -> bool {
        if self.now < time {
            self.until = self.until.min(time);
        }
        time <= self.now
    }

    /// Ends all backoffs but those that a server asked for, and the requests that seem to be lost.
    fn wake(&mut self) {
        self.timeouts.forget_misses();
        self.wake_handshake();
        if self.mirror.is_some() && self.phase != Phase::Closed {
            if self.has_backend() {
                self.wake_backend();
            } else {
                self.wake_subscription();
            }
            self.retry_commands_now();
        }
    }

    /// Changes the phase as [`TRANSITIONS`] says. Every change of the phase goes through here.
    fn signal(&mut self, signal: Signal) {
        self.phase = self.phase.after(signal);
    }

    fn fail(&mut self, error: ClientError) {
        let problem = error.message.clone();
        self.outputs.push_back(ClientOutput::Failed(error));
        self.signal(Signal::Refusal);
        self.end(Some(problem));
    }

    fn close(&mut self, problem: Option<String>) {
        if self.phase != Phase::Closed {
            self.signal(Signal::Close);
            self.end(problem);
        }
    }

    fn end(&mut self, problem: Option<String>) {
        self.problem = problem;
        self.abort(&|_: RequestPurpose| true);
        self.end_queue();
    }
}

#[cfg(test)]
mod tests;
