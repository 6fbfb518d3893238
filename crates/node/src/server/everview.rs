//! A node inside a program.

mod asynchronous;
mod error;
#[cfg(feature = "follow")]
mod live;
mod view;

use std::fmt;
use std::net::ToSocketAddrs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use everview_client::{positions, typed_outcome};
use everview_core::command::{AnyDecider, Context, Decision, Envelope, Outcome};
use everview_core::typed::{AsKey, Rejection, RowKey as _, RowPage, TableView, ViewRow, handler};
use everview_core::{
    AtTime, BatchProjector, DefineError, Definitions, Domain, Engine, NewEvent, Position, Read,
    Selection, Timestamp,
};
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::engine::RegisterViews;
use super::startup::{open_log, recorded_program};
use crate::log::program::CodeOutline;
use crate::log::{EventLog, LogError, MemoryLog};
use crate::node::{DefinitionsText, Node, NodeSetup, NodeThreads, Publication};
use crate::platform::logging;
use crate::reads;
use crate::rules::EventsDescription;
use crate::server::{Running, ServeError, Server, new_engine, outside_runtime};
use crate::services::{ServiceSettings, Services};
use crate::views::{PastEngine, PointInTime, notices};
use crate::writer::{AppendRequest, NodeLog, WriteError, add_deciders, as_line};
pub use error::{Error, Result};
pub use view::NamedView;

/// A log with its commands and views.
///
/// This is a handle to the threads that also work for a [`Server`]. Clone it for other threads;
/// each clone seeks on its own. Calls block until they are answered. The log closes with the last
/// clone.
#[derive(Clone)]
pub struct Everview {
    /// The node comes first: its threads end only after it is dropped.
    shared: Arc<(Arc<Services>, NodeThreads)>,
    /// The position at which views are read; none for the latest.
    playhead: Option<Position>,
    #[cfg(feature = "follow")]
    lists: Arc<live::LiveLists>,
}

impl Everview {
    /// Opens the log in a folder, or creates it. `everview serve --data` opens the same folder.
    ///
    /// It has the last definitions. Those views that read a view in Rust wait until it is added.
    ///
    /// # Errors
    ///
    /// When the log cannot be opened, or another process has it open.
    pub fn open(folder: impl AsRef<Path>) -> Result<Self> {
        let folder = folder.as_ref();
        let mut log = open_log(folder, None, None)?;
        let program = recorded_program(&mut log).map_err(ServeError::from)?;
        let first = program.first_definitions.clone().unwrap_or_default();
        let expect = move |engine: &mut Engine, last: &Definitions| {
            program.expect_in(engine);
            engine.expect_server_views(last);
        };
        let is_valid = |last: &Definitions| {
            let mut engine = Engine::default();
            expect(&mut engine, last);
            engine.define(last).is_ok()
        };
        // A program replaces invalid definitions by its own.
        let last = DefinitionsText::read(folder, None, Some(first), None).ok();
        let (text, definitions) = last.filter(|(_, last)| is_valid(last)).unwrap_or_default();
        let register_views: RegisterViews = Box::new(move |engine| {
            expect(engine, &definitions);
            Ok(())
        });
        Self::embedded(Some(folder.into()), Box::new(log), text, register_views)
    }

    /// Creates a log that ends with the program.
    ///
    /// # Panics
    ///
    /// Panics if the system refuses a thread or random bytes.
    pub fn in_memory() -> Self {
        Self::with_log(MemoryLog::default()).unwrap_or_else(|error| panic!("{error}"))
    }

    /// Returns the settings for following the node at a URL.
    #[cfg(feature = "follow")]
    pub fn follow(url: impl Into<String>) -> everview_client::follow::Follow {
        everview_client::Everview::follow(url)
    }

    /// Returns the settings for following an application's own backend. Its stored commands belong to the name.
    #[cfg(feature = "follow")]
    pub fn follow_backend(
        name: impl Into<String>,
        backend: impl everview_client::follow::Backend,
    ) -> everview_client::follow::Follow {
        everview_client::Everview::follow_backend(name, backend)
    }

    /// Uses a log of the program's own.
    ///
    /// # Errors
    ///
    /// When the log cannot begin a term.
    pub fn with_log(log: impl EventLog + 'static) -> Result<Self> {
        Self::embedded(None, Box::new(log), DefinitionsText::default(), Box::new(|_| Ok(())))
    }

    fn embedded(
        folder: Option<PathBuf>,
        log: Box<dyn EventLog>,
        text: DefinitionsText,
        register_views: RegisterViews,
    ) -> Result<Self> {
        let setup = NodeSetup {
            register_commands: Box::new(|_| {}),
            make_engine: new_engine(register_views, text.parsed.views.clone(), false, None),
            definitions: text,
            module: None,
            keys: None,
            is_audited: false,
            region: None,
            max_ahead: None,
            memory: None,
        };
        Ok(Self::start(folder, NodeLog::Own(log), setup, ServiceSettings::default())?)
    }

    pub(crate) fn start(
        folder: Option<PathBuf>,
        log: NodeLog,
        setup: NodeSetup<ServeError>,
        settings: ServiceSettings,
    ) -> Result<Self, ServeError> {
        Ok(Self {
            shared: Arc::new(Services::start(folder, log, setup, settings)?),
            playhead: None,
            #[cfg(feature = "follow")]
            lists: Arc::default(),
        })
    }

    pub(crate) fn node(&self) -> &Arc<Node> {
        &self.services().node
    }

    pub(crate) fn services(&self) -> &Arc<Services> {
        &self.shared.0
    }

    /// Sets the clock that dates commands, in place of the system's.
    pub fn set_clock(&mut self, clock: impl Fn() -> Timestamp + Send + 'static) -> Result<()> {
        self.node().writer.clock.set(clock);
        Ok(())
    }

    /// Replaces the declared views by those of a definitions file, and folds the log into them. A folder keeps
    /// them, and they then count before those of a domain.
    ///
    /// # Errors
    ///
    /// When the definitions are invalid, a view outgrows its budget, or they cannot be stored beside
    /// the log.
    pub fn define_toml(&mut self, text: &str) -> Result<()> {
        if wait(self.node().definitions()) == text {
            return Ok(());
        }
        let publication = Publication::new(None, "program", "");
        wait(self.node().define(text, publication))?;
        self.refresh_lists();
        self.unless_failed(())
    }

    /// Adds a view that is written in Rust, such as a [`Projection`](everview_core::typed::Projection).
    ///
    /// # Errors
    ///
    /// When there is a view with this name. Declared views stay until others are defined.
    pub fn project(
        &mut self,
        name: &str,
        projector: impl BatchProjector + Send + 'static,
    ) -> Result<()> {
        let name = name.to_owned();
        self.add_code(move |engine| engine.register_batched(&name, projector))
    }

    /// Adds a view with typed rows and keys.
    ///
    /// # Errors
    ///
    /// When there is a view with its name, or some of its rows or events could not be read back.
    pub fn table<R: ViewRow + Default + Serialize>(&mut self, view: TableView<R>) -> Result<()> {
        self.add_domain(Domain::new().table(view))
    }

    /// Adds the deciders, views and upcasters of a domain. If it has definitions, they replace the declared
    /// views, unless the folder keeps others.
    ///
    /// # Errors
    ///
    /// When one of them is refused. Those before it stay.
    pub fn add_domain(&mut self, mut domain: Domain) -> Result<()> {
        let add = domain.take_deciders();
        let node = self.node();
        let mut file = domain.take_definitions().filter(|it| it.text() != wait(node.definitions()));
        if file.take_if(|_| node.has_stored_definitions()).is_some() {
            logging::warn!(
                "the domain's definitions are not used, since others were published: call `define_toml`"
            );
        }
        let text = file.as_ref().map(|file| file.text().to_owned());
        self.add_code(move |engine| {
            let Some(file) = file else { return domain.add_views(engine) };
            // The last definitions may have a view that is written in Rust now.
            let last = engine.definitions().clone();
            engine.define(&Definitions::default())?;
            let added = domain.add_views(engine).and_then(|()| file.define(engine));
            added.inspect_err(|_| drop(engine.define(&last)))
        })?;
        if let Some(text) = text {
            wait(node.define(&text, Publication::at_start()))?;
        }
        Ok(wait(node.writer.with_bus(|bus| add_deciders(bus, add)))??)
    }

    /// Adds views or upcasters in Rust, and records them in the log.
    fn add_code(
        &self,
        add: impl FnOnce(&mut Engine) -> Result<(), DefineError> + Send + 'static,
    ) -> Result<()> {
        let (added, code) =
            self.ask(|engine| (add(engine).map_err(Box::new), CodeOutline::of(engine)))?;
        self.node().views.rust_code.send_replace(code);
        self.node().views.note_definitions();
        wait(self.node().record_added_code());
        self.refresh_lists();
        Ok(added?)
    }

    /// Registers a decider for all its types of commands.
    ///
    /// # Errors
    ///
    /// When one of the types has a decider.
    pub fn register(&mut self, decider: impl AnyDecider + Send + 'static) -> Result<()> {
        Ok(wait(
            self.node().writer.with_bus(|bus| add_deciders(bus, |bus| bus.register(decider))),
        )??)
    }

    /// Registers a function that decides one type of command from its data.
    ///
    /// # Errors
    ///
    /// When the type has a decider.
    pub fn on<T: DeserializeOwned + 'static>(
        &mut self,
        command_type: &'static str,
        decide: impl Fn(&Context<'_>, T) -> Decision + Send + 'static,
    ) -> Result<()> {
        self.register(handler(command_type, decide))
    }

    /// Decides a command. Returns the positions of its events when they are in the log.
    ///
    /// # Errors
    ///
    /// [`Error::Rejected`] when the rules do not allow it, others when it could not be decided.
    pub fn dispatch(&self, command: impl Into<Envelope>) -> Result<Vec<Position>> {
        Ok(positions(self.decide(command.into())?)?)
    }

    /// Decides a command like [`Everview::dispatch`], and returns a rejection of the type `E` as that type.
    ///
    /// # Errors
    ///
    /// [`Error::Rejected`] for any other rejection, others when the command could not be decided.
    pub fn try_dispatch<E: Rejection>(
        &self,
        command: impl Into<Envelope>,
    ) -> Result<Result<Vec<Position>, E>> {
        Ok(typed_outcome(self.decide(command.into())?)?)
    }

    fn decide(&self, envelope: Envelope) -> Result<Outcome> {
        let outcome = wait(self.node().writer.dispatch(envelope))?;
        self.refresh_lists();
        Ok(outcome)
    }

    /// Appends events that need no decision, all or none. Returns their positions. An event that
    /// the log has is not appended again.
    ///
    /// # Errors
    ///
    /// When an event is invalid, or the log refuses it, as when a different one has its source and id.
    pub fn append(&self, events: impl IntoIterator<Item = NewEvent>) -> Result<Vec<Position>> {
        let events = events.into_iter().map(|event| as_line(&event));
        let append = AppendRequest { events: events.collect::<Result<_, _>>()?, expected: None };
        self.node().check_times(&append.events)?;
        match wait(self.node().writer.append(append)) {
            Ok(appended) => {
                self.refresh_lists();
                Ok(appended.positions)
            }
            // Programs of earlier releases match this error.
            Err(error) if error.is_erased() => Err(WriteError::from(LogError::Erased).into()),
            Err(error) => Err(error.into()),
        }
    }

    /// Returns the row with a key, if its view has one.
    ///
    /// # Errors
    ///
    /// When there is no such view, or the row is no `R`.
    pub fn find<R: ViewRow>(&self, key: impl AsKey<R::Key>) -> Result<Option<R>> {
        let key = key.to_key().to_values();
        let row = self.read(move |engine| {
            engine.check_key::<R>().map(|()| engine.named_row(R::VIEW, &key))
        })???;
        Ok(row.map(|row| row.to()).transpose()?)
    }

    /// Returns all rows of a view, in order.
    ///
    /// # Errors
    ///
    /// When there is no such view, or a row is no `R`.
    pub fn rows<R: ViewRow>(&self) -> Result<Vec<R>> {
        self.view(R::VIEW)?.rows()
    }

    /// Returns a view.
    ///
    /// # Errors
    ///
    /// When there is no such view.
    pub fn view(&self, name: &str) -> Result<NamedView> {
        NamedView::new(self.clone(), name)
    }

    /// Returns the rows that a read selects, each as a `T`.
    ///
    /// # Errors
    ///
    /// When the read is invalid, or a row is no `T`.
    pub fn query<T: DeserializeOwned>(&self, read: Read) -> Result<Vec<T>> {
        Ok(self.page(read)?.rows)
    }

    /// Returns the rows of a selection with the cursor of the next page, and with the numbers of rows that
    /// are left out or stale.
    ///
    /// # Errors
    ///
    /// When the selection is invalid, or a row is no `T`.
    pub fn page<T: DeserializeOwned>(&self, selection: impl Into<Selection>) -> Result<RowPage<T>> {
        let views = &self.node().views;
        let at = self.point();
        let found = wait(reads::find(views, selection.into(), at, None, PastEngine::Shared));
        let (found, _) = self.unless_failed(found)??;
        Ok(RowPage::try_from(found)?)
    }

    /// Returns a sentence for each thing that is wrong with the deciders, the views or the events, or may be.
    ///
    /// # Errors
    ///
    /// When the node has stopped.
    pub fn notices(&self) -> Result<Vec<String>> {
        let Node { writer, views, .. } = &**self.node();
        let (mut all, usage) = wait(writer.with_bus(|bus| (bus.notices(), bus.event_usage())))?;
        let events = EventsDescription { usage, ..writer.rules.borrow().events.clone() };
        let slices = Arc::clone(&views.slices);
        all.extend(wait(views.run_on_latest(move |engine| notices(engine, &slices, &events)))?);
        Ok(all)
    }

    #[cfg(not(feature = "follow"))]
    #[expect(clippy::unused_self, reason = "only that feature has live rows")]
    const fn refresh_lists(&self) {}

    /// Returns the position of the last event.
    pub fn head(&self) -> Position {
        self.node().feed.head()
    }

    /// Shows the views as they were after the event at a position. Commands are still decided from
    /// all events.
    pub const fn seek(&mut self, position: Position) {
        self.playhead = Some(position);
    }

    /// Shows the views as they were at a time, without any event from after it. Returns their
    /// position, and the number of earlier events that they lack because these came late.
    ///
    /// # Errors
    ///
    /// When the views cannot follow the log, or a compaction has dropped events of that time.
    pub fn seek_time(&mut self, time: Timestamp) -> Result<AtTime> {
        if let Some(compaction) = self.node().compaction() {
            compaction.check_time(time)?;
        }
        let point = PointInTime::Time(time);
        let found =
            self.node().views.run_with_archive(move |it, archive| archive.find(point, it.log()));
        let (_, at) = self.unless_failed(wait(found)??)?;
        let at = at.ok_or_else(|| Error::Views(format!("the events up to {time} are not kept")))?;
        self.seek(at.position);
        Ok(at)
    }

    /// Shows the latest rows again.
    pub const fn seek_live(&mut self) {
        self.playhead = None;
    }

    /// Runs a function on the engine's thread, for diffs, histories, the quarantine and the like.
    /// The function must not add or remove events, nor use an `Everview`.
    ///
    /// The engine has all events. If a long log was not asked so in the last minute, it is folded
    /// again first.
    ///
    /// # Errors
    ///
    /// When the views cannot follow the log, or the memory has no room for all events.
    pub fn ask<T: Send + 'static>(
        &self,
        task: impl FnOnce(&mut Engine) -> T + Send + 'static,
    ) -> Result<T> {
        let playhead = self.playhead;
        let result = wait(self.node().views.run(move |engine| {
            engine.seek(playhead.unwrap_or(engine.head()));
            let result = task(engine);
            engine.seek(engine.head());
            result
        }));
        self.unless_failed(result?)
    }

    /// Reads rows, which needs only the events near the playhead.
    fn read<T: Send + 'static>(
        &self,
        task: impl FnOnce(&mut Engine) -> T + Send + 'static,
    ) -> Result<T> {
        self.unless_failed(wait(reads::run(
            &self.node().views,
            self.point(),
            PastEngine::Shared,
            task,
        ))?)
    }

    fn point(&self) -> Option<PointInTime> {
        self.playhead.map(|position| PointInTime::Position(position.min(self.head())))
    }

    fn unless_failed<T>(&self, result: T) -> Result<T> {
        self.node().views.state().failure.map_or(Ok(result), |problem| Err(Error::Views(problem)))
    }

    /// Serves commands, views and the dashboard at an address of this machine, until the result is
    /// dropped. To let other machines in, start a [`Server`] and take [`Running::everview`].
    ///
    /// # Errors
    ///
    /// When the address cannot be used.
    pub fn serve(&self, address: impl ToSocketAddrs) -> Result<Running> {
        let address = address.to_socket_addrs()?.next();
        let address = address.ok_or(std::io::Error::from(std::io::ErrorKind::AddrNotAvailable))?;
        Ok(outside_runtime(|| {
            Server::new("").listen(address).listener_setup()?.open(self.clone())
        })?)
    }
}

impl fmt::Debug for Everview {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Everview").field("head", &self.head()).finish_non_exhaustive()
    }
}

fn wait<T>(future: impl Future<Output = T>) -> T {
    // Within a task of Tokio, its channels would otherwise wait for a turn that never comes.
    futures_executor::block_on(tokio::task::unconstrained(future))
}
