//! Connects the source of a follower's events with its engine, and with the readers of live values.
//!
//! In each step, the session applies new events, carries out what follows from them, and publishes last. So readers
//! never see the middle of a step.

mod commands;
#[cfg(all(feature = "devtools", target_family = "wasm"))]
mod inspection;
mod kept_events;
mod local;
mod remote;

use std::cell::RefCell;
use std::rc::{Rc, Weak};

use everview_core::command::Outbox;
use everview_core::{Engine, Position, Timestamp};
use everview_driver::{Driver, now};
use everview_sync::client::{Ahead, ClientInput, Predictions, Status};
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};
use tokio::sync::watch;
#[cfg(not(target_family = "wasm"))]
use tokio::task::spawn_local;
#[cfg(target_family = "wasm")]
use wasm_bindgen_futures::spawn_local;

use super::delivery::FailedCommand;
use super::list::AnyList;
use super::panic::{catch_panic, last_panic};
use super::playhead::Playhead;
use super::queue::{CommandQueue, CommandResult, QueuedCommand};
use super::settings::Origin;
use super::{Connection, Follow, Live, Outdated, PendingCommand, RejectedCommand};
use crate::state::{ClientState, SharedState};
use crate::{Error, Result, notices};
pub(super) use kept_events::{KeptEvents, StartKeeping};
pub(super) use local::{Edit, LocalSource, StartLocal};
#[cfg(feature = "follow")]
pub(super) use remote::NODE_CODE;
pub(super) use remote::NodeCode;
use remote::RemoteSource;

/// The state does not belong to the tasks of its session, so that it ends with the last follower.
pub(super) type WeakState = Weak<RefCell<ClientState>>;

enum Source {
    Remote(RemoteSource),
    Local(Box<LocalSource>),
    /// The log of an `Everview` in memory, which decides each command at once.
    #[cfg_attr(
        not(feature = "leptos"),
        expect(dead_code, reason = "only `provide_everview` follows one")
    )]
    Memory,
}

/// The time for which `ready` waits while there is a problem, in milliseconds.
const READY_MS: i64 = 15_000;

/// The part of the state that only a follower has.
pub(crate) struct FollowerSession {
    source: Source,
    outbox: Outbox,
    predictions: Predictions,
    /// The sender of predicted commands, unless a node names one.
    user: Option<String>,
    pub(super) queue: CommandQueue,
    /// The tickets that the client has to drop in this step.
    cancelled: Vec<u64>,
    /// The commands whose callers get the result after this step, when the live rows show it.
    finished: Vec<(QueuedCommand, CommandResult)>,
    /// Takes the failures that their callers have not read.
    unread: UnboundedSender<FailedCommand>,
    /// The outdated parts, apart from the views that the client finds.
    outdated: Outdated,
    /// True while the stored events of a backend or a node are read.
    is_opening: bool,
    has_loaded: bool,
    /// The reason why those are not stored.
    storage_problem: Option<String>,
    /// The last time at which it was ready or had no problem.
    last_well: Timestamp,
    error: Option<Error>,
    pub(crate) playhead: Playhead,
    pub(super) lists: Vec<Box<dyn AnyList>>,
    connection: Rc<watch::Sender<Connection>>,
    pub(super) pending: watch::Sender<Vec<PendingCommand>>,
    pub(super) rejected: watch::Sender<Vec<RejectedCommand>>,
    #[cfg(all(feature = "devtools", target_family = "wasm"))]
    inspection: inspection::Inspection,
}

impl FollowerSession {
    pub(super) fn start(shared: &SharedState, mut settings: Follow) -> Result<Live<Connection>> {
        let mut domain = std::mem::take(&mut settings.domain);
        let own =
            domain.take_definitions().filter(|_| !matches!(settings.origin, Origin::Nodes(..)));
        let mut state = shared.borrow_mut();
        state.bus = domain.take_bus()?();
        domain.add_views(&mut state.engine).map_err(Box::new)?;
        match (&settings.views, own) {
            (Some((text, define)), _) => define(&mut state.engine, text)?,
            (None, Some(own)) => own.define(&mut state.engine).map_err(Box::new)?,
            (None, None) => {}
        }
        let connection = Rc::<watch::Sender<Connection>>::default();
        let user = settings.user.take();
        let place = settings.keep_place()?;
        let is_opening = place.is_some();
        let (source, store) = if let Origin::Local(start) = settings.origin {
            (Source::Local(start(Rc::downgrade(shared), place)?.into()), None)
        } else {
            let (remote, store) = RemoteSource::start(shared, settings, place, &connection)?;
            (Source::Remote(remote), store)
        };
        let receiver = connection.subscribe();
        let mut session = Self::new(shared, &state.engine, source, connection);
        session.user = user;
        session.queue = CommandQueue::new(store);
        session.is_opening = is_opening;
        state.session = Some(session);
        drop(state);
        Self::update(shared, |_, _| Ok(Live(receiver)))
    }

    /// Follows the log of an `Everview`, unless a session does so already.
    #[cfg(feature = "leptos")]
    pub(super) fn start_in_memory(shared: &SharedState) -> Result<Live<Connection>> {
        let mut state = shared.borrow_mut();
        if state.session.is_none() {
            let mut session = Self::new(shared, &state.engine, Source::Memory, Rc::default());
            session.has_loaded = true;
            state.session = Some(session);
            state.on_change = Some(|shared| publish_or_panic(shared, Self::publish_local));
        }
        drop(state);
        Self::update(shared, |session, _| Ok(Live(session.connection.subscribe())))
    }

    fn new(
        shared: &SharedState,
        engine: &Engine,
        source: Source,
        connection: Rc<watch::Sender<Connection>>,
    ) -> Self {
        Self {
            source,
            outbox: Outbox::new(engine),
            predictions: Predictions::default(),
            user: None,
            queue: CommandQueue::default(),
            cancelled: Vec::new(),
            finished: Vec::new(),
            unread: list_unread_failures(Rc::downgrade(shared)),
            outdated: Outdated::default(),
            is_opening: false,
            has_loaded: false,
            storage_problem: None,
            last_well: now(),
            error: None,
            playhead: Playhead::default(),
            lists: Vec::new(),
            connection,
            pending: watch::Sender::default(),
            rejected: watch::Sender::default(),
            #[cfg(all(feature = "devtools", target_family = "wasm"))]
            inspection: inspection::Inspection::default(),
        }
    }

    /// Makes a change, and publishes its effects to the readers.
    pub(super) fn update<T>(
        shared: &SharedState,
        update: impl FnOnce(&mut Self, &mut Engine) -> Result<T>,
    ) -> Result<T> {
        Self::update_state(shared, |session, state| update(session, &mut state.engine))
    }

    fn update_state<T>(
        shared: &SharedState,
        update: impl FnOnce(&mut Self, &mut ClientState) -> Result<T>,
    ) -> Result<T> {
        let driver = with_session(shared, |session, _| session.driver())?;
        let result = with_session(shared, update);
        match driver {
            Some(driver) => driver.step(ClientInput::Tick),
            None => publish_or_panic(shared, Self::publish_local),
        }
        result?
    }

    pub(super) fn renew_token(shared: &SharedState) -> Result<()> {
        if let Some(driver) = with_session(shared, |session, _| session.driver())? {
            driver.step(ClientInput::Renew);
        }
        Ok(())
    }

    fn driver(&self) -> Option<Rc<Driver>> {
        match &self.source {
            Source::Remote(remote) => Some(Rc::clone(&remote.driver)),
            Source::Local(_) | Source::Memory => None,
        }
    }

    #[allow(
        clippy::unused_self,
        reason = "only a page with the feature `devtools` has a dashboard"
    )]
    fn note_rewind(&mut self, position: Option<Position>) {
        core::cfg_select! {
            all(feature = "devtools", target_family = "wasm") => { self.inspection.note_rewind(position); }
            _ => { let _ = position; }
        }
    }

    /// Returns the panic that has ended it. Its engine must not be used then.
    pub(super) fn panic(&self) -> Option<Error> {
        self.error.clone().filter(|error| matches!(error, Error::Panicked(_)))
    }

    fn predict(
        &mut self,
        state: &mut ClientState,
        change: impl FnOnce(&mut Predictions, &mut Ahead<'_>),
    ) {
        let ClientState { engine, bus, .. } = state;
        let playhead = engine.position();
        change(&mut self.predictions, &mut Ahead { engine, bus, outbox: &mut self.outbox });
        if !self.playhead.is_live() {
            engine.seek(playhead);
        }
    }

    fn publish_local(&mut self, state: &mut ClientState) {
        let is_ready = self.has_loaded && self.error.is_none();
        let status = if is_ready { Status::Live } else { Status::Reconnecting };
        let mut connection = Connection { status, is_ready, ..Connection::default() };
        match &mut self.source {
            Source::Local(local) => match &self.error {
                Some(error) => local.end_writes(error),
                None => local.describe_undo(&state.engine, &mut connection),
            },
            _ => self.outbox = Outbox::new(&state.engine),
        }
        if let Some(error) = self.error.clone() {
            connection.close(error.clone());
            for id in self.queue.waiting.keys().copied().collect::<Vec<_>>() {
                self.decide(id.random, Err(error.clone()));
            }
        }
        self.publish(state, connection);
    }

    /// Publishes the present state to all readers. `connection` has what the source knows.
    fn publish(&mut self, state: &mut ClientState, connection: Connection) {
        self.lists.retain(|list| list.has_reader());
        let connection = match self.panic() {
            Some(panic) => self.publish_panic(state, panic),
            None => self.publish_rows(state, connection),
        };
        #[cfg(all(feature = "devtools", target_family = "wasm"))]
        self.inspection.note_step(connection.status, &self.finished);
        send_changed(&self.pending, || self.queue.pending());
        send_changed(&self.rejected, || self.queue.rejected());
        send_changed(&self.connection, || connection);
        for (command, result) in self.finished.drain(..) {
            command.deliver(result, &self.unread);
        }
    }

    fn publish_panic(&mut self, state: &mut ClientState, panic: Error) -> Connection {
        state.unready = Some(panic.clone());
        for list in &mut self.lists {
            list.refresh(Err(panic.clone()));
        }
        let mut connection = self.connection.borrow().clone();
        connection.is_ready = false;
        connection.pending = self.queue.waiting.len();
        connection.close(panic);
        connection
    }

    fn publish_rows(&mut self, state: &mut ClientState, mut connection: Connection) -> Connection {
        if !self.finished.is_empty() && matches!(self.source, Source::Remote(_)) {
            self.predict(state, Predictions::settle);
        }
        let ClientState { engine, unready, .. } = state;
        self.playhead.settle(engine);
        *unready = (!connection.is_ready).then(|| self.error.clone().unwrap_or(Error::Loading));
        for list in &mut self.lists {
            list.refresh(unready.clone().map_or(Ok(&mut *engine), Err));
        }
        if connection.is_ready || connection.problem.is_none() {
            self.last_well = now();
        }
        let storage = self.queue.notices().chain(self.storage_problem.clone());
        connection.notices.extend(notices::of_rows(engine).chain(storage));
        let outdated = connection.outdated.as_ref().and_then(Outdated::problem);
        Connection {
            is_overdue: READY_MS < now().millis_since(self.last_well),
            problem: connection.problem.or(outdated),
            error: self.error.clone(),
            pending: self.queue.waiting.len(),
            position: engine.position(),
            head: engine.head(),
            ..connection
        }
    }
}

/// If publishing panics, the second attempt publishes the panic.
fn publish_or_panic(
    shared: &SharedState,
    publish: impl Fn(&mut FollowerSession, &mut ClientState),
) {
    let _ = with_session(shared, &publish).or_else(|_| with_session(shared, &publish));
}

/// Runs a function from a task that may outlive the follower. Returns none if that has ended, or if it panics.
fn with_running<T>(
    state: &WeakState,
    run: impl FnOnce(&mut FollowerSession, &mut ClientState) -> T,
) -> Option<T> {
    with_session(&state.upgrade()?, run).ok()
}

/// Computes a value if it has readers, and wakes them if it has changed.
fn send_changed<T: PartialEq>(sender: &watch::Sender<T>, value: impl FnOnce() -> T) {
    if let Some(value) = (!sender.is_closed()).then(value).filter(|it| *it != *sender.borrow()) {
        sender.send_replace(value);
    }
}

/// Starts the task that lists failures, and returns its channel.
fn list_unread_failures(state: WeakState) -> UnboundedSender<FailedCommand> {
    let (sender, mut unread) = unbounded_channel();
    spawn_local(async move {
        while let Some(failed) = unread.recv().await {
            update_if_running(&state, |session| session.queue.list(failed));
        }
    });
    sender
}

/// Makes a change from a task that may outlive the follower.
fn update_if_running(state: &WeakState, change: impl FnOnce(&mut FollowerSession)) {
    if let Some(shared) = state.upgrade() {
        // The connection reports a panic.
        let _ = FollowerSession::update(&shared, |session, _| {
            change(session);
            Ok(())
        });
    }
}

fn random() -> Result<u64> {
    getrandom::u64()
        .map_err(|error| Error::Views(format!("the system has no random numbers: {error}")))
}

/// Runs a function with the session and the rest of the state. A panic in it ends the session.
fn with_session<T>(
    shared: &SharedState,
    run: impl FnOnce(&mut FollowerSession, &mut ClientState) -> T,
) -> Result<T> {
    // Where panics abort, one in the function of `ask` leaves the state borrowed.
    let mut state = shared.try_borrow_mut().map_err(|_| last_panic())?;
    let mut session = state.session.take().ok_or_else(Error::stopped)?;
    let result = catch_panic(|| run(&mut session, &mut state));
    if let Err(panic) = &result {
        // Pending commands are predicted again after new events, so any of them may be the cause.
        session.queue.stop_predicting();
        session.error = Some(panic.clone());
    }
    state.session = Some(session);
    result
}

/// Says that the rows follow no longer.
impl Drop for FollowerSession {
    fn drop(&mut self) {
        self.connection.send_modify(|connection| connection.close(Error::stopped()));
    }
}
