//! A node inside a program. Its calls block until the node's threads have responded.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fmt, io, thread};

use everview_core::command::{Command, CommandBus, Outcome, RegisterError};
use everview_core::{
    AtTime, DefineError, Definitions, Domain, Engine, Found, NewEvent, Position, ReadError,
    Selection, Timestamp,
};

use super::engine::RegisterViews;
use super::startup::{open_log, recorded_program};
use super::{NodeSettings, RunningNode, ServeError, new_engine, outside_runtime};
use crate::log::EventLog;
use crate::log::metadata::TimeBeforeCut;
use crate::log::program::CodeOutline;
use crate::node::{
    DefinitionsText, Node, NodeSetup, NodeThreads, Publication, ReplaceError, TimeAhead,
};
use crate::platform::logging;
use crate::reads::{self, RowsError};
use crate::rules::EventsDescription;
use crate::services::{ServiceSettings, Services};
use crate::views::{NodeStopped, PastEngine, PastError, PointInTime, notices};
use crate::writer::{AppendRequest, NodeLog, WriteError, add_deciders, program_line};

/// The views cannot follow the log, or cannot show the position that was asked for.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct ViewsUnavailable(pub String);

impl From<NodeStopped> for ViewsUnavailable {
    fn from(_: NodeStopped) -> Self {
        Self("the views have stopped, because a function panicked on their thread".into())
    }
}

impl From<PastError> for ViewsUnavailable {
    fn from(error: PastError) -> Self {
        match error {
            PastError::Stopped(stopped) => stopped.into(),
            other => Self(other.to_string()),
        }
    }
}

/// A handle to the threads of a node. The log closes with the last clone.
#[derive(Clone)]
pub struct EmbeddedNode {
    /// The node comes first: its threads end only after it is dropped.
    shared: Arc<(Arc<Services>, NodeThreads)>,
}

impl fmt::Debug for EmbeddedNode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("EmbeddedNode").finish_non_exhaustive()
    }
}

impl EmbeddedNode {
    /// Opens the log in a folder with its last definitions, or creates it.
    pub fn open(folder: &Path) -> Result<Self, ServeError> {
        let mut log = open_log(folder, None, None)?;
        let program = recorded_program(&mut log)?;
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
        Self::with_own_log(Some(folder.into()), Box::new(log), text, register_views)
    }

    pub fn with_log(log: impl EventLog + 'static) -> Result<Self, ServeError> {
        Self::with_own_log(None, Box::new(log), DefinitionsText::default(), Box::new(|_| Ok(())))
    }

    fn with_own_log(
        folder: Option<PathBuf>,
        log: Box<dyn EventLog>,
        text: DefinitionsText,
        register_views: RegisterViews,
    ) -> Result<Self, ServeError> {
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
        Self::start(folder, NodeLog::Own(log), setup, ServiceSettings::default())
    }

    pub(super) fn start(
        folder: Option<PathBuf>,
        log: NodeLog,
        setup: NodeSetup<ServeError>,
        settings: ServiceSettings,
    ) -> Result<Self, ServeError> {
        Ok(Self { shared: Arc::new(Services::start(folder, log, setup, settings)?) })
    }

    pub(crate) fn node(&self) -> &Arc<Node> {
        &self.services().node
    }

    pub(super) fn services(&self) -> &Arc<Services> {
        &self.shared.0
    }

    /// Listens at an address of this machine, with the default settings.
    pub fn serve(&self, address: SocketAddr) -> Result<RunningNode, ServeError> {
        let settings = NodeSettings { listen: Some(address), ..NodeSettings::new("") };
        outside_runtime(move || settings.listener_setup()?.open(self.clone()))
    }

    pub fn set_clock(&self, clock: impl Fn() -> Timestamp + Send + 'static) {
        self.node().writer.clock.set(clock);
    }

    /// Publishes definitions, unless they are in use.
    pub fn define(&self, text: &str) -> Result<(), ReplaceError> {
        if wait(self.node().definitions()) != text {
            wait(self.node().define(text, Publication::new(None, "program", "")))?;
        }
        Ok(())
    }

    /// Adds the views and upcasters of a domain, and records them in the log. Its definitions are
    /// used unless others were published.
    pub fn add_views(
        &self,
        mut domain: Domain,
    ) -> Result<Result<(), ReplaceError>, ViewsUnavailable> {
        let node = self.node();
        let mut file = domain.take_definitions().filter(|it| it.text() != wait(node.definitions()));
        if file.take_if(|_| node.has_stored_definitions()).is_some() {
            logging::warn!(
                "the domain's definitions are not used, since others were published: call `define_toml`"
            );
        }
        let text = file.as_ref().map(|file| file.text().to_owned());
        let add = move |engine: &mut Engine| -> Result<(), DefineError> {
            let Some(file) = file else { return domain.add_views(engine) };
            // The last definitions may have a view that is written in Rust now.
            let last = engine.definitions().clone();
            engine.define(&Definitions::default())?;
            let added = domain.add_views(engine).and_then(|()| file.define(engine));
            added.inspect_err(|_| drop(engine.define(&last)))
        };
        let (added, code) = self
            .views()
            .ask(None, |engine| (add(engine).map_err(Box::new), CodeOutline::of(engine)))?;
        node.views.rust_code.send_replace(code);
        node.views.note_definitions();
        wait(node.record_added_code());
        Ok(added.map_err(ReplaceError::Define).and_then(|()| {
            text.map_or(Ok(()), |text| wait(node.define(&text, Publication::at_start())).map(drop))
        }))
    }

    /// Runs a function that registers deciders.
    pub fn add_deciders(
        &self,
        add: impl FnOnce(&mut CommandBus) -> Result<(), RegisterError> + Send + 'static,
    ) -> Result<Result<(), RegisterError>, WriteError> {
        wait(self.node().writer.with_bus(|bus| add_deciders(bus, add)))
    }

    pub fn dispatch(&self, command: Command) -> Result<Outcome, WriteError> {
        wait(self.dispatch_async(command))
    }

    pub async fn dispatch_async(&self, command: Command) -> Result<Outcome, WriteError> {
        self.node().writer.dispatch(command).await
    }

    /// Appends events, unless one of them is dated too far ahead.
    pub fn append(
        &self,
        events: &[NewEvent],
    ) -> Result<Result<Vec<Position>, TimeAhead>, WriteError> {
        let events = events.iter().map(program_line).collect::<Result<Vec<_>, _>>()?;
        if let Err(ahead) = self.node().check_times(&events) {
            return Ok(Err(ahead));
        }
        let appended = wait(self.node().writer.append(AppendRequest { events, expected: None }))?;
        Ok(Ok(appended.positions))
    }

    /// Returns a sentence for each thing that is wrong with the deciders, the views or the events, or may be.
    pub fn notices(&self) -> Result<Vec<String>, ViewsUnavailable> {
        let Node { writer, views, .. } = &**self.node();
        let of_deciders = wait(writer.with_bus(|bus| (bus.notices(), bus.event_usage())));
        let (mut all, usage) = of_deciders.map_err(|error| ViewsUnavailable(error.to_string()))?;
        let events = EventsDescription { usage, ..writer.rules.borrow().events.clone() };
        let slices = Arc::clone(&views.slices);
        all.extend(wait(views.run_on_latest(move |engine| notices(engine, &slices, &events)))?);
        Ok(all)
    }

    /// Fails if a compaction has dropped events of this time.
    pub fn check_time(&self, time: Timestamp) -> Result<(), TimeBeforeCut> {
        self.node().compaction().map_or(Ok(()), |compaction| compaction.check_time(time))
    }

    pub fn views(&self) -> ViewsReader<'_> {
        ViewsReader(self.node())
    }

    /// Starts a thread that calls a function after changes of the views. It does not keep the node
    /// alive, and ends with its views.
    pub fn on_change(&self, changed: impl Fn(ViewsReader<'_>) + Send + 'static) -> io::Result<()> {
        let mut states = self.node().views.states();
        let node = Arc::downgrade(self.node());
        let run = move || {
            while let Some(node) = wait(states.changed()).ok().and_then(|()| node.upgrade()) {
                changed(ViewsReader(&node));
            }
        };
        thread::Builder::new().name("live rows".into()).spawn(run).map(drop)
    }
}

/// Reads the views of a node. Each call takes their position, or none for the latest.
#[derive(Clone, Copy)]
pub struct ViewsReader<'a>(&'a Node);

impl fmt::Debug for ViewsReader<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ViewsReader").finish_non_exhaustive()
    }
}

impl ViewsReader<'_> {
    pub fn head(self) -> Position {
        self.0.feed.head()
    }

    /// Fails if the views cannot follow the log.
    pub fn check(self) -> Result<(), ViewsUnavailable> {
        self.0.views.state().failure.map(ViewsUnavailable).map_or(Ok(()), Err)
    }

    /// Runs a task with an engine that has the rows, and the events near the position.
    pub fn read<T: Send + 'static>(
        self,
        at: Option<Position>,
        task: impl FnOnce(&mut Engine) -> T + Send + 'static,
    ) -> Result<T, ViewsUnavailable> {
        let result = wait(reads::run(&self.0.views, self.point(at), PastEngine::Shared, task))?;
        self.check().map(|()| result)
    }

    /// Runs a task with an engine that has all events.
    pub fn ask<T: Send + 'static>(
        self,
        at: Option<Position>,
        task: impl FnOnce(&mut Engine) -> T + Send + 'static,
    ) -> Result<T, ViewsUnavailable> {
        let result = wait(self.0.views.run(move |engine| {
            engine.seek(at.unwrap_or(engine.head()));
            let result = task(engine);
            engine.seek(engine.head());
            result
        }))?;
        self.check().map(|()| result)
    }

    pub fn find(
        self,
        at: Option<Position>,
        selection: Selection,
    ) -> Result<Result<Found, ReadError>, ViewsUnavailable> {
        let at = self.point(at);
        let found = wait(reads::find(&self.0.views, selection, at, None, PastEngine::Shared));
        self.check()?;
        match found {
            Ok((found, _)) => Ok(Ok(found)),
            Err(RowsError::Read(error)) => Ok(Err(error)),
            Err(RowsError::Past(error)) => Err(error.into()),
            Err(error @ (RowsError::Closed | RowsError::Random(_))) => {
                Err(ViewsUnavailable(error.to_string()))
            }
        }
    }

    /// Returns the position of a time, or none if the events up to it are not kept.
    pub fn at_time(self, time: Timestamp) -> Result<Option<AtTime>, ViewsUnavailable> {
        let point = PointInTime::Time(time);
        let found = self.0.views.run_with_archive(move |it, archive| archive.find(point, it.log()));
        let (_, at) = wait(found)??;
        self.check().map(|()| at)
    }

    fn point(self, at: Option<Position>) -> Option<PointInTime> {
        at.map(|position| PointInTime::Position(position.min(self.head())))
    }
}

fn wait<T>(future: impl Future<Output = T>) -> T {
    // Within a task of Tokio, its channels would otherwise wait for a turn that never comes.
    futures_executor::block_on(tokio::task::unconstrained(future))
}
