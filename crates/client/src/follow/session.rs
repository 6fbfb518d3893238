//! Connects a driver with the engine: events, definitions, predictions, and the readers of live values.
//!
//! In each step of the driver, the session applies received events, carries out the outputs of the
//! client, and publishes last. So readers never see the middle of a step.

mod commands;
#[cfg(all(feature = "devtools", target_family = "wasm"))]
mod inspection;

use std::cell::RefCell;
use std::rc::{Rc, Weak};

use everview_core::command::Outbox;
use everview_core::{Digest, Engine, Timestamp};
use everview_driver::{Driver, Listener, now};
use everview_sync::client::{Ahead, Client, ClientInput, ClientOutput, Phase, Predictions, Target};
use everview_sync::definitions;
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
use super::store::CommandStore;
use super::{Connection, Follow, Live, Outdated, PendingCommand, RejectedCommand};
use crate::state::{ClientState, SharedState};
use crate::{Error, Result, notices};

/// The time for which `ready` waits while there is a problem, in milliseconds.
const READY_MS: i64 = 15_000;

/// The part of the state that only a follower has.
pub(crate) struct FollowerSession {
    driver: Rc<Driver>,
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
    has_loaded: bool,
    /// True if the declared views are the program's own, and not the node's.
    has_views: bool,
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
    #[cfg(target_family = "wasm")]
    _page: everview_driver::PageWatch,
}

impl FollowerSession {
    pub(super) fn start(shared: &SharedState, settings: Follow) -> Result<Live<Connection>> {
        let weak = Rc::downgrade(shared);
        let storage = settings.open_storage(move || update_if_running(&weak, |_| {}))?;
        let Follow { mut urls, backend, poll_ms, views, token, user, mut domain, .. } = settings;
        let own = domain.take_definitions().filter(|_| backend.is_some());
        let views = views.or_else(|| Some(own?.text().into()));
        let mut client = if backend.is_some() {
            let name = urls.concat();
            // Stored commands list URLs, while a name may have any characters.
            urls = vec![format!("backend:{}", Digest::of(name.as_bytes()))];
            Client::of_backend(&name, poll_ms, random()?, now())
        } else {
            let mut target = Target::nodes(urls.clone());
            target.has_views = views.is_some();
            Client::new(target, random()?, now())
        };
        let queue = CommandQueue::new(storage.map(|storage| CommandStore::new(storage, &urls)));
        client.be_patient();
        if queue.has_store() {
            client.outlast_login();
        }
        let mut state = shared.borrow_mut();
        state.bus = domain.take_bus()?();
        domain.add_views(&mut state.engine).map_err(Box::new)?;
        if let Some(text) = &views {
            state.engine.define(&definitions::parse(text)?).map_err(Box::new)?;
        }
        let (connection, receiver) = watch::channel(Connection::default());
        let connection = Rc::new(connection);
        let listener = SessionListener {
            state: Rc::downgrade(shared),
            connection: Rc::downgrade(&connection),
        };
        let driver = Driver::new(client, token, listener);
        if let Some(backend) = backend {
            driver.set_backend(backend);
        }
        state.session = Some(Self {
            driver: Rc::clone(&driver),
            outbox: Outbox::new(&state.engine),
            predictions: Predictions::default(),
            user,
            queue,
            cancelled: Vec::new(),
            finished: Vec::new(),
            unread: list_unread_failures(Rc::downgrade(shared)),
            outdated: Outdated::default(),
            has_loaded: false,
            has_views: views.is_some(),
            last_well: now(),
            error: None,
            playhead: Playhead::default(),
            lists: Vec::new(),
            connection,
            pending: watch::Sender::default(),
            rejected: watch::Sender::default(),
            #[cfg(all(feature = "devtools", target_family = "wasm"))]
            inspection: inspection::Inspection::default(),
            #[cfg(target_family = "wasm")]
            _page: {
                let driver = Rc::clone(&driver);
                everview_driver::PageWatch::new(move |change| driver.note_page(change))
            },
        });
        drop(state);
        driver.step(ClientInput::Tick);
        Ok(Live(receiver))
    }

    /// Makes a change, and publishes its effects to the readers.
    pub(super) fn update<T>(
        shared: &SharedState,
        update: impl FnOnce(&mut Self, &mut Engine) -> Result<T>,
    ) -> Result<T> {
        let driver = with_session(shared, |session, _| Rc::clone(&session.driver))?;
        let result = with_session(shared, |session, state| update(session, &mut state.engine));
        driver.step(ClientInput::Tick);
        result?
    }

    pub(super) fn renew_token(shared: &SharedState) -> Result<()> {
        with_session(shared, |session, _| Rc::clone(&session.driver))?.step(ClientInput::Renew);
        Ok(())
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

    /// Brings the engine up to date.
    fn receive(&mut self, state: &mut ClientState, client: &mut Client) -> Result<()> {
        self.panic().map_or(Ok(()), Err)?;
        let mut identity = client.identity().clone();
        identity.name = identity.name.or_else(|| self.user.clone());
        self.predict(state, |all, ahead| all.set_identity(ahead, &identity));
        while client.has_news() && self.error.is_none() {
            let (applied, _) = self.outbox.confirmed(&mut state.engine, &mut state.bus, |engine| {
                let applied = client.apply(engine);
                if self.playhead.is_live() {
                    engine.seek(engine.head());
                }
                applied
            });
            #[cfg(all(feature = "devtools", target_family = "wasm"))]
            self.inspection.note_rewind(applied.as_ref().ok().and_then(|it| it.rewound));
            applied.map_err(|error| Error::Views(error.to_string()))?;
            self.predict(state, Predictions::settle);
        }
        client.compare(&state.engine);
        self.submit_commands(state, client)
    }

    fn carry_out(
        &mut self,
        state: &mut ClientState,
        client: &mut Client,
        output: ClientOutput,
    ) -> Result<()> {
        match output {
            ClientOutput::Decided { ticket, outcome } => {
                self.decide(ticket, outcome.map_err(Error::Node));
            }
            _ if self.panic().is_some() => {}
            ClientOutput::Opened { definitions, .. } if !self.has_views => {
                self.define(&mut state.engine, &definitions)?;
            }
            // If they cannot be built, the client notices that the views differ.
            ClientOutput::Redefined(definitions) => {
                drop(self.define(&mut state.engine, &definitions));
            }
            ClientOutput::Ready { .. } => {
                self.has_loaded = true;
                self.submit_commands(state, client)?;
            }
            ClientOutput::Failed(error) => return Err(error.into()),
            _ => {}
        }
        Ok(())
    }

    fn define(&mut self, engine: &mut Engine, text: &str) -> Result<()> {
        let definitions = definitions::parse(text)?;
        engine.expect_server_views(&definitions);
        self.outdated.views.clear();
        let Err(error) = engine.define(&definitions) else { return Ok(()) };
        // If they are valid without the projectors here, their SQL needs a column that those lack.
        let mut plain = Engine::default();
        plain.expect_server_views(&definitions);
        if plain.define(&definitions).is_ok() {
            let views = plain.absent_views().iter().filter(|view| engine.view(view).is_some());
            self.outdated.views = views.cloned().collect();
        }
        Err(Box::new(error).into())
    }

    /// Publishes the present state to all readers.
    fn publish(&mut self, state: &mut ClientState, client: &Client) {
        self.release_callers(client);
        self.lists.retain(|list| list.has_reader());
        let connection = match self.panic() {
            Some(panic) => self.publish_panic(state, panic),
            None => self.publish_rows(state, client),
        };
        send_changed(&self.pending, || self.queue.pending());
        send_changed(&self.rejected, || self.queue.rejected());
        send_changed(&self.connection, || connection);
        #[cfg(all(feature = "devtools", target_family = "wasm"))]
        self.inspection.note_step(client, &self.finished);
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

    fn publish_rows(&mut self, state: &mut ClientState, client: &Client) -> Connection {
        if !self.finished.is_empty() {
            self.predict(state, Predictions::settle);
        }
        let ClientState { engine, unready, .. } = state;
        self.playhead.settle(engine);
        // A client that ends while it loads never gets all its events.
        let is_ready = match client.phase() {
            Phase::Closed => self.connection.borrow().is_ready,
            _ => self.has_loaded && !client.is_reloading(),
        };
        *unready = (!is_ready).then(|| self.error.clone().unwrap_or(Error::Loading));
        for list in &mut self.lists {
            list.refresh(unready.clone().map_or(Ok(&mut *engine), Err));
        }
        let problem = client.problem();
        if is_ready || problem.is_none() {
            self.last_well = now();
        }
        let mut outdated = self.outdated.clone();
        outdated.views.retain(|view| !client.outdated_views().contains(view));
        outdated.views.extend_from_slice(client.outdated_views());
        let notices = client.notices(engine).into_iter().chain(notices::of_rows(engine));
        Connection {
            is_overdue: READY_MS < now().millis_since(self.last_well),
            status: client.status(),
            is_ready,
            node: client.node().map(str::to_owned),
            user: client.identity().name.clone(),
            progress: client.progress(),
            problem: problem.or_else(|| outdated.problem()),
            outdated: Some(outdated).filter(|it| *it != Outdated::default()),
            error: self.error.clone(),
            notices: notices.chain(self.queue.notices()).collect(),
            pending: self.queue.waiting.len(),
            position: engine.position(),
            head: engine.head(),
        }
    }
}

/// Computes a value if it has readers, and wakes them if it has changed.
fn send_changed<T: PartialEq>(sender: &watch::Sender<T>, value: impl FnOnce() -> T) {
    if let Some(value) = (!sender.is_closed()).then(value).filter(|it| *it != *sender.borrow()) {
        sender.send_replace(value);
    }
}

/// Starts the task that lists failures, and returns its channel.
fn list_unread_failures(state: Weak<RefCell<ClientState>>) -> UnboundedSender<FailedCommand> {
    let (sender, mut unread) = unbounded_channel();
    spawn_local(async move {
        while let Some(failed) = unread.recv().await {
            update_if_running(&state, |session| session.queue.list(failed));
        }
    });
    sender
}

/// Makes a change from a task that may outlive the follower.
fn update_if_running(
    state: &Weak<RefCell<ClientState>>,
    change: impl FnOnce(&mut FollowerSession),
) {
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

/// The state does not belong to its driver, so that it ends with the last follower.
struct SessionListener {
    state: Weak<RefCell<ClientState>>,
    connection: Weak<watch::Sender<Connection>>,
}

impl SessionListener {
    /// Runs a function, and closes the client if that fails or the follower is gone.
    fn run(
        &self,
        client: &mut Client,
        run: impl FnOnce(&mut FollowerSession, &mut ClientState, &mut Client) -> Result<()>,
    ) {
        let result = self.state.upgrade().ok_or_else(Error::stopped).and_then(|shared| {
            with_session(&shared, |session, state| {
                run(session, state, client).inspect_err(|error| session.error = Some(error.clone()))
            })?
        });
        if let Err(error) = result {
            client.step(now(), ClientInput::Close { problem: Some(&error.to_string()) });
            // Nothing else can be published while the state stays borrowed.
            let is_stuck =
                self.state.upgrade().is_some_and(|state| state.try_borrow_mut().is_err());
            if let Some(connection) = self.connection.upgrade().filter(|_| is_stuck) {
                connection.send_modify(|connection| connection.close(error));
            }
        }
    }
}

impl Listener for SessionListener {
    fn take_news(&self, client: &mut Client) {
        self.run(client, FollowerSession::receive);
    }

    fn carry_out(&self, client: &mut Client, output: ClientOutput) {
        self.run(client, |session, state, client| session.carry_out(state, client, output));
    }

    fn end_step(&self, client: &Client, _: ClientInput<'_>) {
        let Some(shared) = self.state.upgrade() else { return };
        let publish = || with_session(&shared, |session, state| session.publish(state, client));
        // If that panics, the second attempt publishes the panic.
        let _ = publish().or_else(|_| publish());
    }
}
