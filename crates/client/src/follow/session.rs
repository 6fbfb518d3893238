//! Connects a driver with the engine: events, definitions, predictions, and the readers of live values.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::{Rc, Weak};

use everview_core::command::Outbox;
use everview_core::{Command, Engine, Position, Timestamp};
use everview_driver::{Driver, Listener, date, now};
use everview_protocol::client::{
    Ahead, Client, ClientInput, ClientOutput, CommandStage, Phase, Predictions, Target,
};
use everview_protocol::definitions;
use tokio::sync::{oneshot, watch};

use super::list::AnyList;
use super::{Connection, Follow, Live};
use crate::everview::positions;
use crate::state::{SharedState, State};
use crate::{Error, Result};

/// The most bytes of a command's stream and type. A node refuses a longer URL before it reads it, and the
/// command would wait for ever.
const MAX_STREAM_BYTES: usize = 10_000;

/// The time for which `ready` waits while there is a problem, in milliseconds.
const READY_MS: i64 = 15_000;

/// The part of the state that only a follower has.
pub(crate) struct Session {
    driver: Rc<Driver>,
    outbox: Outbox,
    predictions: Predictions,
    /// The commands that wait for a node, by ticket.
    queued: BTreeMap<u64, QueuedCommand>,
    /// The commands whose senders hear the outcome after this step, when the live rows show it.
    decided: Vec<(QueuedCommand, Result<Vec<Position>>)>,
    last_ticket: u64,
    has_loaded: bool,
    /// The last time at which it was ready or had no problem.
    last_well: Timestamp,
    error: Option<Error>,
    pub(super) is_in_past: bool,
    pub(super) lists: Vec<Box<dyn AnyList>>,
    connection: watch::Sender<Connection>,
    #[cfg(target_family = "wasm")]
    _waking: Vec<gloo::events::EventListener>,
}

struct QueuedCommand {
    key: String,
    outcome: oneshot::Sender<Result<Vec<Position>>>,
}

impl Session {
    pub(super) fn start(shared: &SharedState, settings: Follow) -> Result<Live<Connection>> {
        let Follow { urls, token, mut domain } = settings;
        let mut client = Client::new(Target::nodes(urls), random()?, now());
        client.be_patient();
        let mut state = shared.borrow_mut();
        state.bus = domain.take_bus()?();
        domain.add_views(&mut state.engine).map_err(Box::new)?;
        let driver = Driver::new(client, token, SessionListener(Rc::downgrade(shared)));
        let (connection, receiver) = watch::channel(Connection::default());
        state.session = Some(Self {
            driver: Rc::clone(&driver),
            outbox: Outbox::new(&state.engine),
            predictions: Predictions::default(),
            queued: BTreeMap::new(),
            decided: Vec::new(),
            last_ticket: 0,
            has_loaded: false,
            last_well: now(),
            error: None,
            is_in_past: false,
            lists: Vec::new(),
            connection,
            #[cfg(target_family = "wasm")]
            _waking: wake_with_page(&driver),
        });
        drop(state);
        driver.step(ClientInput::Tick);
        Ok(Live(receiver))
    }

    /// Makes a change, and tells the readers what follows from it.
    pub(super) fn change(
        shared: &SharedState,
        change: impl FnOnce(&mut Self, &mut Engine),
    ) -> Result<()> {
        let driver = with_session(shared, |session, state| {
            change(session, &mut state.engine);
            Rc::clone(&session.driver)
        })?;
        driver.step(ClientInput::Tick);
        Ok(())
    }

    pub(super) fn renew_token(shared: &SharedState) -> Result<()> {
        with_session(shared, |session, _| Rc::clone(&session.driver))?.step(ClientInput::Renew);
        Ok(())
    }

    pub(super) fn dispatch(
        shared: &SharedState,
        mut command: Command,
    ) -> Result<oneshot::Receiver<Result<Vec<Position>>>> {
        let key = match command.idempotency_key.take() {
            Some(key) if !key.is_empty() && key.bytes().all(|byte| byte.is_ascii_graphic()) => key,
            Some(key) => return Err(Error::Key(key)),
            None => format!("{:016x}{:016x}", random()?, random()?),
        };
        let found = command.stream.len() + command.command_type.len();
        if MAX_STREAM_BYTES < found {
            return Err(Error::LongStream { limit: MAX_STREAM_BYTES, found });
        }
        let command = command.key(&key);
        let (outcome, receiver) = oneshot::channel();
        let (driver, ticket) = with_session(shared, |session, state| {
            // The node gets the command also if the rules here reject it: it may know more.
            session.predict(state, |all, ahead| {
                all.show(ahead, (command.clone(), None), CommandStage::Queued, date());
            });
            session.last_ticket += 1;
            session.queued.insert(session.last_ticket, QueuedCommand { key, outcome });
            (Rc::clone(&session.driver), session.last_ticket)
        })?;
        driver.step(ClientInput::Send { ticket, command: Some(&command) });
        Ok(receiver)
    }

    fn predict(
        &mut self,
        state: &mut State,
        change: impl FnOnce(&mut Predictions, &mut Ahead<'_>),
    ) {
        let State { engine, bus, .. } = state;
        let playhead = engine.position();
        change(&mut self.predictions, &mut Ahead { engine, bus, outbox: &mut self.outbox });
        if self.is_in_past {
            engine.seek(playhead);
        }
    }

    /// Brings the engine up to date.
    fn receive(&mut self, state: &mut State, client: &mut Client) -> Result<()> {
        self.predict(state, |all, ahead| all.set_identity(ahead, client.identity()));
        while client.has_news() && self.error.is_none() {
            let (applied, _) = self.outbox.confirmed(&mut state.engine, &mut state.bus, |engine| {
                let applied = client.apply(engine);
                if !self.is_in_past {
                    engine.seek(engine.head());
                }
                applied
            });
            applied.map_err(|error| Error::Views(error.to_string()))?;
            self.predict(state, Predictions::settle);
        }
        client.compare(&state.engine);
        Ok(())
    }

    fn carry_out(&mut self, state: &mut State, output: ClientOutput) -> Result<()> {
        match output {
            ClientOutput::Opened { definitions, .. } => define(&mut state.engine, &definitions)?,
            // If they cannot be built, the client notices that the views differ.
            ClientOutput::Redefined(definitions) => drop(define(&mut state.engine, &definitions)),
            ClientOutput::Ready { .. } => self.has_loaded = true,
            ClientOutput::Failed(error) => return Err(error.into()),
            ClientOutput::Decided { ticket, outcome } => {
                let Some(queued) = self.queued.remove(&ticket) else { return Ok(()) };
                self.predictions.set_stage(&queued.key, CommandStage::Done);
                self.decided.push((queued, outcome.map_err(Error::Node).and_then(positions)));
            }
            _ => {}
        }
        Ok(())
    }

    /// Tells all readers the present state.
    fn publish(&mut self, state: &mut State, client: &Client) {
        if !self.decided.is_empty() {
            self.predict(state, Predictions::settle);
        }
        let State { engine, unready, .. } = state;
        if !self.is_in_past {
            engine.seek(engine.head());
        }
        // A client that ends while it loads never gets all its events.
        let is_ready = match client.phase() {
            Phase::Closed => self.connection.borrow().is_ready,
            phase => self.has_loaded && phase != Phase::Reloading,
        };
        *unready = (!is_ready).then(|| self.error.clone().unwrap_or(Error::Loading));
        self.lists.retain_mut(|list| list.refresh(unready.clone().map_or(Ok(&mut *engine), Err)));
        let problem = client.problem();
        if is_ready || problem.is_none() {
            self.last_well = now();
        }
        let connection = Connection {
            is_overdue: READY_MS < now().millis_since(self.last_well),
            status: client.status(),
            is_ready,
            node: client.node().map(str::to_owned),
            user: client.identity().name.clone(),
            progress: client.progress(),
            problem,
            error: self.error.clone(),
            notices: client.notices(engine).into_iter().chain(quarantine_notices(engine)).collect(),
            pending: self.queued.len(),
            position: engine.position(),
            head: engine.head(),
        };
        if *self.connection.borrow() != connection {
            self.connection.send_replace(connection);
        }
        for (command, outcome) in self.decided.drain(..) {
            // The sender need not wait for it.
            let _ = command.outcome.send(outcome);
        }
    }
}

fn quarantine_notices(engine: &Engine) -> impl Iterator<Item = String> {
    let counts = engine.views().map(|view| (view.name(), engine.quarantined(view.name())));
    counts.filter(|(_, count)| 0 < *count).map(|(view, count)| {
        format!("the view `{view}` has stale rows; events in its quarantine: {count}. `Engine::quarantine` has the reasons")
    })
}

fn define(engine: &mut Engine, text: &str) -> Result<()> {
    let definitions = definitions::parse(text)?;
    engine.expect_server_views(&definitions);
    Ok(engine.define(&definitions).map_err(Box::new)?)
}

fn random() -> Result<u64> {
    getrandom::u64()
        .map_err(|error| Error::Views(format!("the system has no random numbers: {error}")))
}

/// Runs a function with the session and the rest of the state. If it panics, the session is dropped, which ends
/// every wait for it.
fn with_session<T>(
    shared: &SharedState,
    run: impl FnOnce(&mut Session, &mut State) -> T,
) -> Result<T> {
    let mut state = shared.borrow_mut();
    let mut session = state.session.take().ok_or_else(Error::stopped)?;
    let result = run(&mut session, &mut state);
    state.session = Some(session);
    Ok(result)
}

/// Says that the rows follow no longer.
impl Drop for Session {
    fn drop(&mut self) {
        self.connection.send_modify(|connection| {
            connection.status = super::Status::Closed;
            connection.problem =
                Some(connection.error.get_or_insert_with(Error::stopped).to_string());
        });
    }
}

/// Lets the client try again at once when the device is online again, or the page is shown.
#[cfg(target_family = "wasm")]
fn wake_with_page(driver: &Rc<Driver>) -> Vec<gloo::events::EventListener> {
    use js_sys::wasm_bindgen::JsCast as _;

    let listen = |event| {
        let driver = Rc::clone(driver);
        let wake = move |_: &_| driver.step(ClientInput::Wake);
        Some(gloo::events::EventListener::new(js_sys::global().dyn_ref()?, event, wake))
    };
    ["online", "visibilitychange"].into_iter().filter_map(listen).collect()
}

/// The state does not belong to its driver, so that it ends with the last follower.
struct SessionListener(Weak<RefCell<State>>);

impl SessionListener {
    /// Runs a function, and closes the client if that fails or the follower is gone.
    fn run(
        &self,
        client: &mut Client,
        run: impl FnOnce(&mut Session, &mut State, &mut Client) -> Result<()>,
    ) {
        let result = self.0.upgrade().ok_or_else(Error::stopped).and_then(|shared| {
            with_session(&shared, |session, state| {
                run(session, state, client).inspect_err(|error| session.error = Some(error.clone()))
            })?
        });
        if let Err(error) = result {
            client.step(now(), ClientInput::Close { problem: Some(&error.to_string()) });
        }
    }
}

impl Listener for SessionListener {
    fn take_news(&self, client: &mut Client) {
        self.run(client, Session::receive);
    }

    fn carry_out(&self, client: &mut Client, output: ClientOutput) {
        self.run(client, |session, state, _| session.carry_out(state, output));
    }

    fn end_step(&self, client: &Client, _: ClientInput<'_>) {
        if let Some(shared) = self.0.upgrade() {
            // Without a session there are no readers.
            let _ = with_session(&shared, |session, state| session.publish(state, client));
        }
    }
}
