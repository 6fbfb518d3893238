//! Runs the deciders of an application's JavaScript module, its rules, in `QuickJS`.
//!
//! The definitions name an `AppModule` by its hash, and the log stores it in metadata records.
//! `Rules`, which the writer owns, loads the module and puts its deciders into the command bus.
//!
//! ```text
//! writer ─► AppDecider ─► Sandbox ─► (thread of the rules) host.bundle ─► module
//! ```
//!
//! The writer never waits long. A module is loaded on another thread, a long stream is folded in
//! parts, and commands of a type that was slow come one at a time. Meanwhile such commands wait
//! outside the writer, in `RulesStatus::wait`.
//!
//! # Invariants
//!
//! - Rules run on a thread of their own, since `QuickJS` cannot be interrupted inside a built-in
//!   function, and the writer also has to renew the lease. The writer waits for each call, and
//!   abandons a thread that does not stop.
//! - Folded states are cached between commands. A node drops a state that `decide` has mutated,
//!   whereas a page undoes the change. Undoing costs in proportion to the size of the state, and
//!   only pages need it, for their rewinds.
//! - `rules/host.bundle` is generated from `rules/host/main.ts` and its imports from `crates/wasm`.
//!   It is checked in because cargo cannot run esbuild. `cargo xtask lint --only javascript`
//!   generates it anew and compares.

mod ambiguity;
mod compatibility;
#[cfg_attr(not(feature = "quickjs"), expect(dead_code, reason = "only that feature uses it"))]
mod console;
mod decider;
mod description;
pub mod development;
mod host_messages;
mod issues;
mod module;
mod page_views;
#[cfg(feature = "quickjs")]
mod quickjs;
mod sandbox;
mod state_cache;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, TryRecvError, channel};
use std::thread;
use std::time::{Duration, Instant};

use everview_cluster::Lineage;
use everview_core::command::{CommandBus, Context, DispatchError};
use everview_core::{Event, Position};
use serde_json::Value;
use tokio::sync::{Mutex, OwnedMutexGuard, watch};

use crate::log::LogError;
pub(crate) use ambiguity::VersionAmbiguity;
pub(crate) use compatibility::CommandChange;
use decider::{AppDecider, LoadedModule, key_of};
pub(crate) use decider::{FEW_EVENTS, FOLD_PAGE};
pub(crate) use description::{AppDescription, EventsDescription};
pub(crate) use issues::FieldIssue;
pub(crate) use module::AppModule;
use sandbox::Sandbox;
pub(crate) use sandbox::{AbandonedThreads, RulesError};
pub(crate) use state_cache::LastFoldedEvent;
use state_cache::StateCache;

/// The time in rules after which a group is written, and a leader renews its lease.
pub(crate) const MAX_BATCH_TIME: Duration = Duration::from_millis(50);

/// How long a call is waited for on a busy machine: in a cluster, whose lease lasts 1.5 s, and alone.
const SHARED_TIMEOUT: Duration = Duration::from_millis(650);
const OWN_TIMEOUT: Duration = Duration::from_secs(5);

/// How long the commands of a type come one at a time after a slow one.
const SLOW_TIME: Duration = Duration::from_secs(2);

/// The backoff before a module that could not be loaded is tried again.
const RETRY_BACKOFF: Duration = Duration::from_secs(1);

/// The right to send the writer a command of a slow type.
pub(crate) type SlowTurn = OwnedMutexGuard<()>;

/// The part of the rules that other threads see.
#[derive(Debug, Default)]
pub(crate) struct RulesStatus {
    /// The JSON Schema of each command that the module decides.
    pub(crate) schemas: BTreeMap<String, Value>,
    /// The file and line of each command's decide function. Only [`development`] has them.
    pub(crate) places: BTreeMap<String, String>,
    pub(crate) events: EventsDescription,
    /// Why the node cannot run the module of its definitions.
    pub(crate) failure: Option<String>,
    pub(crate) abandoned: AbandonedThreads,
    /// True until the module is in the bus, or has failed.
    pub(crate) is_awaited: bool,
    /// The number of threads that load a module.
    loading: usize,
    /// For each type that was slow, when it last was, and the queue of its commands.
    slow: BTreeMap<String, (Instant, Arc<Mutex<()>>)>,
}

impl RulesStatus {
    /// Waits until the writer may be able to decide a command of a type.
    pub(crate) async fn wait(status: &watch::Receiver<Self>, name: &str) -> Option<SlowTurn> {
        let queue = status.borrow().slow.get(name).map(|(_, queue)| Arc::clone(queue));
        let turn = match queue {
            Some(queue) => Some(queue.lock_owned().await),
            None => None,
        };
        Self::loaded(status).await;
        turn
    }

    /// Waits until no module is being loaded.
    pub(crate) async fn loaded(status: &watch::Receiver<Self>) {
        // It fails only if the node is stopping.
        let _ = status.clone().wait_for(|status| status.loading == 0).await;
    }
}

type ModuleLoad = Result<(Sandbox, AppDescription), RulesError>;

enum RulesStage {
    /// The definitions name no module.
    Without,
    /// The module is to be loaded, not before this time.
    Due(Instant),
    Loading(Arc<AppModule>, Receiver<ModuleLoad>),
    Ready(Rc<RefCell<LoadedModule>>),
}

/// The result of [`Rules::admit`].
pub(crate) enum RulesAdmission {
    /// The command is not for the module.
    Other,
    /// The module can decide it now.
    Now,
    /// It has to wait outside the writer.
    Later,
    Refused(String),
}

/// The module that the definitions name, and its deciders in the writer's bus.
pub(crate) struct Rules {
    hash: Option<String>,
    /// The module of `--app`. The log gets it only once the writer runs.
    given: Option<Arc<AppModule>>,
    stage: RulesStage,
    status: watch::Sender<RulesStatus>,
    is_shared: bool,
    /// The number of times that all states were dropped.
    generation: u64,
    /// The lineage of the log that states were folded from, and its head when the group began.
    lineage: Option<Lineage>,
    head: Position,
    /// States with later events may have those of a group that was not written.
    written: Position,
}

impl Rules {
    pub(crate) const fn new(
        status: watch::Sender<RulesStatus>,
        given: Option<Arc<AppModule>>,
        is_shared: bool,
    ) -> Self {
        Self {
            hash: None,
            given,
            stage: RulesStage::Without,
            status,
            is_shared,
            generation: 0,
            lineage: None,
            head: Position::START,
            written: Position::START,
        }
    }

    /// Returns the hash of the module that the definitions name.
    pub(crate) fn module_hash(&self) -> Option<&str> {
        self.hash.as_deref()
    }

    /// Ends the current module, unless it has this hash. [`Rules::advance`] loads the next one.
    pub(crate) fn switch(&mut self, hash: Option<String>, bus: &mut CommandBus) {
        if self.hash == hash && !matches!(self.stage, RulesStage::Due(_)) {
            return;
        }
        self.unload(bus);
        self.status.send_modify(|status| {
            status.failure = None;
            status.slow = BTreeMap::new();
            status.is_awaited = false;
        });
        self.stage =
            if hash.is_some() { RulesStage::Due(Instant::now()) } else { RulesStage::Without };
        self.hash = hash;
    }

    fn unload(&mut self, bus: &mut CommandBus) {
        self.status.send_modify(|status| {
            for name in std::mem::take(&mut status.schemas).keys() {
                bus.unregister(name);
            }
            status.events = EventsDescription::default();
        });
        self.stage = RulesStage::Due(Instant::now());
    }

    /// Takes the next step towards a loaded module. `read_metadata` reads a metadata record of the log.
    pub(crate) fn advance(
        &mut self,
        bus: &mut CommandBus,
        read_metadata: impl FnMut(&str) -> Result<Option<String>, LogError>,
    ) {
        if self.loaded().is_some_and(|loaded| loaded.borrow().sandbox.is_broken()) {
            self.unload(bus);
        }
        let step = match &self.stage {
            RulesStage::Due(time) if *time <= Instant::now() => self.begin_load(read_metadata),
            RulesStage::Loading(module, load) => match load.try_recv() {
                Ok(load) => load.and_then(|(sandbox, description)| {
                    self.install(module, sandbox, description, bus)
                }),
                Err(TryRecvError::Empty) => return,
                Err(TryRecvError::Disconnected) => Ok(RulesStage::Due(Instant::now())),
            },
            _ => return,
        };
        self.stage = step.unwrap_or_else(|error| {
            let failure = Some(format!("the node cannot run its module: {error}"));
            self.status.send_modify(|status| status.failure = failure);
            RulesStage::Due(Instant::now() + RETRY_BACKOFF)
        });
        let is_awaited = matches!(self.stage, RulesStage::Loading(..));
        self.status.send_modify(|status| status.is_awaited = is_awaited);
        self.note_deciders(bus);
    }

    /// Tells other threads which events the deciders of a bus write and read.
    pub(crate) fn note_deciders(&self, bus: &CommandBus) {
        let usage = bus.event_usage();
        self.status.send_if_modified(|it| {
            std::mem::replace(&mut it.events.usage, usage) != it.events.usage
        });
    }

    fn begin_load(
        &self,
        read_metadata: impl FnMut(&str) -> Result<Option<String>, LogError>,
    ) -> Result<RulesStage, RulesError> {
        let hash = self.hash.as_deref().unwrap_or_default();
        let module =
            AppModule::of_metadata_records(hash, read_metadata).map_err(|error| error.to_string());
        let lacking = || format!("the log lacks {hash}: send it to PUT /app, or start with --app");
        let given = self.given.clone().filter(|given| given.hash == hash);
        let module = module.and_then(|stored| stored.map(Arc::new).or(given).ok_or_else(lacking));
        let module = module.map_err(RulesError::Unavailable)?;
        let (loaded, load) = channel();
        let own = Arc::clone(&module);
        let status = self.status.clone();
        self.status.send_modify(|status| status.loading += 1);
        let spawned = thread::Builder::new().name("loader".into()).spawn(move || {
            let abandoned = status.borrow().abandoned.clone();
            // The definitions may name another module by now.
            let _ = loaded.send(AppDescription::load(&own, abandoned));
            status.send_modify(|status| status.loading -= 1);
        });
        spawned.map(|_| RulesStage::Loading(module, load)).map_err(|error| {
            self.status.send_modify(|status| status.loading -= 1);
            RulesError::Unavailable(error.to_string())
        })
    }

    fn install(
        &self,
        module: &AppModule,
        sandbox: Sandbox,
        description: AppDescription,
        bus: &mut CommandBus,
    ) -> Result<RulesStage, RulesError> {
        description.check_beside(module, |name| bus.command_types().any(|known| known == name))?;
        let schemas =
            description.commands().map(|it| (it.name.clone(), it.schema.clone())).collect();
        self.status.send_modify(|status| (status.schemas, status.failure) = (schemas, None));
        self.status.send_modify(|status| status.events.clone_from(&description.events));
        if development::is_on() {
            let commands = description.commands();
            let places = commands.map(|it| (it.name.clone(), module.locate("", Some(it.place))));
            let places = places.collect();
            self.status.send_modify(|status| status.places = places);
        }
        let sources: Vec<_> = description.deciders.iter().map(|it| it.source.clone()).collect();
        let critical = description.critical.clone();
        let loaded = Rc::new(RefCell::new(LoadedModule {
            sandbox,
            description,
            kept: StateCache::default(),
            timeout: if self.is_shared { SHARED_TIMEOUT } else { OWN_TIMEOUT },
            head: self.head,
            spent: Duration::ZERO,
            was_slow: false,
            unavailable: None,
            issues: Vec::new(),
        }));
        for (index, source) in sources.into_iter().enumerate() {
            bus.register(AppDecider {
                loaded: Rc::clone(&loaded),
                index,
                source,
                critical: critical.clone(),
            })
            .unwrap_or_else(|error| unreachable!("the types were checked: {error}"));
        }
        Ok(RulesStage::Ready(loaded))
    }

    const fn loaded(&self) -> Option<&Rc<RefCell<LoadedModule>>> {
        if let RulesStage::Ready(loaded) = &self.stage { Some(loaded) } else { None }
    }

    /// Drops all kept states, also those of deciders in Rust.
    pub(crate) fn forget(&mut self, bus: &CommandBus) {
        self.generation += 1;
        bus.forget_after(Position::START);
        if let Some(loaded) = self.loaded() {
            let LoadedModule { sandbox, kept, .. } = &mut *loaded.borrow_mut();
            sandbox.forget(kept.drop_all());
        }
    }

    /// Returns a number that changes whenever all states are dropped.
    pub(crate) const fn generation(&self) -> u64 {
        self.generation
    }

    /// Begins a group after `head`. States go if they have events of a group that was not written, or
    /// if the log has another lineage, as after an erasure.
    pub(crate) fn begin_batch(&mut self, lineage: Lineage, head: Position, bus: &CommandBus) {
        if self.lineage.replace(lineage) != Some(lineage) {
            self.forget(bus);
        }
        self.forget_unwritten(bus);
        self.head = head;
        self.written = head;
        if let Some(loaded) = self.loaded() {
            let loaded = &mut *loaded.borrow_mut();
            loaded.head = head;
            loaded.spent = Duration::ZERO;
        }
    }

    /// Drops the states that have events of the open group.
    pub(crate) fn forget_unwritten(&self, bus: &CommandBus) {
        bus.forget_after(self.written);
        if let Some(loaded) = self.loaded() {
            let LoadedModule { sandbox, kept, .. } = &mut *loaded.borrow_mut();
            sandbox.forget(kept.drop_unwritten());
        }
    }

    /// Notes that the group is in the log, with so many events.
    pub(crate) fn note_written(&mut self, events: usize) {
        self.written = Position::new(self.head.get() + events as u64);
        if let Some(loaded) = self.loaded() {
            loaded.borrow_mut().kept.unwritten.clear();
        }
    }

    /// Returns true if the rules have had their time in this group.
    pub(crate) fn is_batch_over(&self) -> bool {
        self.loaded().is_some_and(|loaded| MAX_BATCH_TIME <= loaded.borrow().spent)
    }

    /// Counts the group's time as used up.
    pub(crate) fn end_batch(&self) {
        if let Some(loaded) = self.loaded() {
            loaded.borrow_mut().spent = MAX_BATCH_TIME;
        }
    }

    /// Returns true if the module cannot be run, and is tried again now and then.
    pub(crate) fn has_failure(&self) -> bool {
        self.status.borrow().failure.is_some()
    }

    /// Returns what becomes of a command of a type.
    pub(crate) fn admit(&self, name: &str, has_turn: bool, bus: &CommandBus) -> RulesAdmission {
        if matches!(self.stage, RulesStage::Without) {
            return RulesAdmission::Other;
        }
        let status = self.status.borrow();
        let is_slow = || status.slow.get(name).is_some_and(|(at, _)| at.elapsed() < SLOW_TIME);
        match (&self.stage, &status.failure) {
            // Other nodes may decide it by the module, even if this one has a decider in Rust.
            (_, Some(failure)) => RulesAdmission::Refused(failure.clone()),
            (RulesStage::Ready(_), _) if !status.schemas.contains_key(name) => {
                RulesAdmission::Other
            }
            (RulesStage::Ready(_), _) if has_turn || !is_slow() => RulesAdmission::Now,
            (RulesStage::Ready(_), _) => RulesAdmission::Later,
            _ if bus.command_types().any(|known| known == name) => RulesAdmission::Other,
            _ => RulesAdmission::Later,
        }
    }

    /// Returns how far the decider of a type has folded a stream.
    pub(crate) fn folded(&self, name: &str, stream: &str) -> Option<LastFoldedEvent> {
        let loaded = self.loaded()?.borrow();
        let decider = loaded.decider_of(name)?;
        Some(loaded.kept.get(&key_of(decider, stream)))
    }

    /// Folds some of the events, which follow those of [`Rules::folded`].
    pub(crate) fn fold(
        &self,
        name: &str,
        context: &Context<'_>,
        events: &[Event<'_>],
    ) -> Result<(), DispatchError> {
        let Some(mut loaded) = self.loaded().map(|it| it.borrow_mut()) else { return Ok(()) };
        let Some(decider) = loaded.decider_of(name) else { return Ok(()) };
        loaded.fold(decider, name, context, events).map(drop)
    }

    /// Ends a command that was admitted. Returns the reason if it has failed through no fault of
    /// the rules.
    pub(crate) fn end_command(&self, name: &str) -> Option<String> {
        let mut loaded = self.loaded()?.borrow_mut();
        if std::mem::take(&mut loaded.was_slow) {
            self.status.send_modify(|status| {
                let now = Instant::now();
                status.slow.entry(name.into()).or_insert_with(|| (now, Arc::default())).0 = now;
            });
        }
        loaded.unavailable.take()
    }

    /// Returns the issues that a schema has found in the last command.
    pub(crate) fn take_issues(&self) -> Vec<FieldIssue> {
        self.loaded().map_or_default(|it| std::mem::take(&mut it.borrow_mut().issues))
    }
}
