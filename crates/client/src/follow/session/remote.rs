//! The part of a session that follows a node or a backend, through a driver.

use std::rc::{Rc, Weak};

use everview_core::{Digest, Engine, Position, Timestamp};
use everview_driver::{Driver, Listener, now};
use everview_sync::client::{
    Client, ClientInput, ClientOutput, Phase, Predictions, Status, Target,
};
use tokio::sync::watch;

use super::kept_events::KeptEvents;
use super::{
    FollowerSession, Source, WeakState, publish_or_panic, random, update_if_running, with_session,
};
use crate::follow::keep::KeepPlace;
use crate::follow::settings::Origin;
use crate::follow::store::CommandStore;
use crate::follow::{Connection, Follow, Outdated};
use crate::state::{ClientState, SharedState};
use crate::{Error, Result};

/// The functions that only a program that follows nodes links, and with them TOML and SQL.
#[derive(Debug)]
pub(in crate::follow) struct NodeCode {
    new_client: fn(Target, u64, Timestamp) -> Client,
    define: DefineServerViews,
}

/// Gives an engine the definitions of a node, and notes the views that are outdated here.
type DefineServerViews = fn(&mut Engine, &str, &mut Vec<String>) -> Result<()>;

#[cfg(feature = "follow")]
pub(in crate::follow) static NODE_CODE: NodeCode =
    NodeCode { new_client: Client::new, define: define_server_views };

pub(super) struct RemoteSource {
    pub(super) driver: Rc<Driver>,
    define: Option<DefineServerViews>,
    /// True if the declared views are the program's own, and not the node's.
    has_views: bool,
    /// The number of reloads that the dashboard knows of.
    reloads: u32,
    /// Tells the task that stores the events of each step.
    steps: watch::Sender<()>,
    #[cfg(target_family = "wasm")]
    _page: everview_driver::PageWatch,
}

impl RemoteSource {
    /// Returns the source, and the store of its commands.
    pub(super) fn start(
        shared: &SharedState,
        settings: Follow,
        place: Option<KeepPlace>,
        connection: &Rc<watch::Sender<Connection>>,
    ) -> Result<(Self, Option<CommandStore>)> {
        let weak = Rc::downgrade(shared);
        let storage = settings.open_commands(move || update_if_running(&weak, |_| {}))?;
        let Follow { origin, further_nodes, poll_ms, views, token, keeper, start_keeping, .. } =
            settings;
        let has_views = views.is_some();
        let has_storage = storage.is_some();
        let seed = random()?;
        let mut define = None;
        let mut backend = None;
        let (source, store, new_client): (_, _, Box<dyn Fn() -> Client>) = match origin {
            Origin::Backend(name, own) => {
                // Stored commands list URLs, while a name may have any characters.
                let url = |name: &str| format!("backend:{}", Digest::of(name.as_bytes()));
                // Nothing else tells a backend's users apart.
                let of_user = keeper.map(|user| url(&format!("{name}\n{user}")));
                let shared_name = of_user.is_some().then(|| url(&name));
                let urls = [of_user.unwrap_or_else(|| url(&name))];
                let store = storage.map(|it| CommandStore::new(it, &urls, shared_name));
                let shape = backend.insert(own).shape();
                let new_client = {
                    let name = name.clone();
                    move || {
                        let mut client = Client::of_backend(&name, poll_ms, seed, now());
                        client.set_backend_shape(shape.clone());
                        client
                    }
                };
                (url(&name), store, Box::new(new_client))
            }
            Origin::Nodes(mut urls, code) => {
                define = Some(code.define);
                urls.extend(further_nodes);
                let store = storage.map(|it| CommandStore::new(it, &urls, None));
                let mut target = Target::nodes(urls.clone());
                target.has_views = has_views;
                (
                    urls.join(" "),
                    store,
                    Box::new(move || (code.new_client)(target.clone(), seed, now())),
                )
            }
            Origin::Local(_) => return Err(Error::stopped()),
        };
        let new_client = Box::new(move || {
            let mut client = new_client();
            client.be_patient();
            if has_storage {
                client.outlast_login();
            }
            client
        });
        let state = Rc::downgrade(shared);
        let listener =
            SessionListener { state: state.clone(), connection: Rc::downgrade(connection) };
        let driver = Driver::new(new_client(), token, listener);
        if let Some(backend) = backend {
            driver.set_backend(backend);
        }
        let steps = watch::Sender::default();
        if let Some((place, start)) = place.zip(start_keeping) {
            let kept = KeptEvents { state, place, source, new_client, steps: steps.subscribe() };
            start(kept, &driver);
        }
        let source = Self {
            define,
            has_views,
            reloads: 0,
            steps,
            #[cfg(target_family = "wasm")]
            _page: {
                let driver = Rc::clone(&driver);
                everview_driver::PageWatch::new(move |change| driver.note_page(change))
            },
            driver,
        };
        Ok((source, store))
    }
}

#[cfg(feature = "follow")]
fn define_server_views(engine: &mut Engine, text: &str, outdated: &mut Vec<String>) -> Result<()> {
    let definitions = everview_sync::definitions::parse(text)?;
    engine.expect_server_views(&definitions);
    outdated.clear();
    let Err(error) = engine.define(&definitions) else { return Ok(()) };
    // If they are valid without the projectors here, their SQL needs a column that those lack.
    let mut plain = Engine::default();
    plain.expect_server_views(&definitions);
    if plain.define(&definitions).is_ok() {
        outdated.extend(
            plain.absent_views().iter().filter(|view| engine.view(view).is_some()).cloned(),
        );
    }
    Err(Box::new(error).into())
}

impl FollowerSession {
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
            self.note_rewind(applied.as_ref().ok().and_then(|it| it.rewound));
            applied.map_err(|error| Error::Views(error.to_string()))?;
            self.predict(state, Predictions::settle);
        }
        if !self.is_opening {
            self.fold_old_rows(state, client)?;
            client.check_states(&mut state.engine);
            client.compare(&state.engine);
        }
        self.submit_commands(state, client)
    }

    fn carry_out(
        &mut self,
        state: &mut ClientState,
        client: &mut Client,
        output: ClientOutput,
    ) -> Result<()> {
        let has_views = matches!(&self.source, Source::Remote(remote) if remote.has_views);
        match output {
            ClientOutput::Decided { ticket, outcome } => {
                self.decide(ticket, outcome.map_err(Error::Node));
            }
            _ if self.panic().is_some() => {}
            ClientOutput::Opened { definitions, .. } if !has_views => {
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

    /// The position on display must not fold away.
    fn fold_old_rows(&mut self, state: &mut ClientState, client: &mut Client) -> Result<()> {
        if client.has_old_rows() && self.playhead.is_live() {
            let (folded, _) = self.outbox.confirmed(&mut state.engine, &mut state.bus, |engine| {
                let folded = client.fold_old_rows(engine);
                engine.seek(engine.head());
                folded
            });
            folded.map_err(|error| Error::Views(error.to_string()))?;
            self.note_rewind(Some(Position::START));
        }
        Ok(())
    }

    fn define(&mut self, engine: &mut Engine, text: &str) -> Result<()> {
        match &self.source {
            Source::Remote(RemoteSource { define: Some(define), .. }) => {
                define(engine, text, &mut self.outdated.views)
            }
            _ => Ok(()),
        }
    }

    fn publish_remote(&mut self, state: &mut ClientState, client: &Client) {
        self.release_callers(client);
        let Source::Remote(remote) = &mut self.source else { return };
        remote.steps.send_replace(());
        if std::mem::replace(&mut remote.reloads, client.reloads()) != client.reloads() {
            self.note_rewind(Some(Position::START));
        }
        // A client that ends while it loads never gets all its events.
        let is_ready = match client.phase() {
            Phase::Closed => self.connection.borrow().is_ready,
            _ => self.has_loaded && !client.is_reloading(),
        };
        let mut outdated = self.outdated.clone();
        outdated.views.retain(|view| !client.outdated_views().contains(view));
        outdated.views.extend_from_slice(client.outdated_views());
        // After a panic, the engine must not be used.
        let notices = self.panic().map_or_else(|| client.notices(&state.engine), |_| Vec::new());
        let is_doubtful = client.is_behind_since_resume() || client.may_count_twice();
        let connection = Connection {
            status: match client.status() {
                Status::Live if is_doubtful => Status::Stale,
                status => status,
            },
            is_ready,
            node: client.node().map(str::to_owned),
            user: client.identity().name.clone(),
            progress: client.progress(),
            problem: client.problem(),
            outdated: Some(outdated).filter(|it| *it != Outdated::default()),
            notices,
            ..Connection::default()
        };
        self.publish(state, connection);
    }
}

struct SessionListener {
    state: WeakState,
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
        publish_or_panic(&shared, |session, state| session.publish_remote(state, client));
    }
}
