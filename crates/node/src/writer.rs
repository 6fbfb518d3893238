//! The single thread that decides commands and appends events to the log, with group commit.
//!
//! A `Writer` queues jobs for the `WriterThread`. The thread collects the waiting requests in a group, a
//! `CommitBatch`, and writes it with one sync of the disk. Meanwhile the next requests queue up.
//!
//! ```text
//! queue ─► check or decide ─► CommitBatch ─► admission, trial ─► log ─► publish ─► replies
//! ```
//!
//! Admission checks the memory budgets of the views. `local_log` has this loop for a node on its
//! own. `shared_log` has it for a cluster, where requests are decided on the node's copy, and
//! decided again if the shared log has moved on.
//!
//! # Invariants
//!
//! - **A write is acknowledged only when its group is on disk.** A refused request does not affect the
//!   others, but a group that cannot be written is refused as a whole.
//! - **A decider reads rows from the views, which have only written events** (`rows`). So the open group
//!   is written first if it has a type of event that the row's view reads. Commands that change what they
//!   read thus cost a sync each, and other commands cost no extra sync.
//! - **Commands whose events a view reads are tried in the engine that serves reads** (`trial`), once for
//!   a group, and rolled back within the same task. A second engine for the writer would double the memory
//!   of the views.
//! - **The thread waits for the views only with a timeout**, since it also renews the lease. If views or
//!   rules are late, `Writer` waits in the caller's task and sends the command again, so other writes go on.

mod admission;
mod append;
mod command;
mod command_mark;
mod commit_batch;
mod dispatch;
mod erasure;
mod error;
mod local_log;
mod metadata;
mod permissions;
mod precondition;
mod receipt;
mod recent_commands;
mod region_clock;
mod rows;
mod rules;
mod shared_log;
#[cfg_attr(not(feature = "postgres"), expect(dead_code, reason = "only that feature uses it"))]
mod source;
mod stream_order;
mod trial;
mod upcasters;
mod user;

use std::sync::mpsc::{Receiver, channel};
use std::sync::{Arc, OnceLock, mpsc};
use std::thread;
use std::time::{Duration, Instant};

use everview_core::command::{Command, CommandBus, Need, Outcome};
use everview_core::json::Json;
use everview_core::{EventParser, Limits, NewEvent, Position, RefuseReason, Timestamp};
use everview_sync::definitions::ParsedDefinitions;
use everview_sync::definitions::sources::SourceTable;
use everview_sync::wire::EventStamp;
use opentelemetry::Context;
use prometheus_client::metrics::counter::Counter;
use tokio::sync::{Semaphore, oneshot, watch};

use crate::cluster::{Cluster, Replica};
use crate::feed::{CommitPublisher, TransactionHold};
use crate::log::metadata::module_of;
use crate::log::{EventLog, LogError, LogReader, is_reserved};
use crate::platform::metrics::{Metrics, WriteLatency};
use crate::rules::{AppModule, Rules, RulesStatus, SlowTurn};
use crate::slices::Slice;
use crate::views::{AdmissionTicket, ViewsHandle};
use admission::LimitedAppend;
use commit_batch::CommitBatch;
use dispatch::CommandClock;
use erasure::{EraseOutcome, EraseRequest};
pub use error::WriteError;
use local_log::OwnLog;
pub(crate) use precondition::{Precondition, VersionSet};
pub(crate) use recent_commands::RecentCommands;
use region_clock::RegionClock;
pub(crate) use rows::NeededRow;
use rows::WriterViews;
pub(crate) use shared_log::ClusterJob;
#[cfg(feature = "postgres")]
pub(crate) use source::SourceEvent;
pub use source::table_of;
pub(crate) use source::{SourceBatch, SourceReceipt};
pub use trial::BrokenView;
use trial::CriticalViews;
pub(crate) use user::{program_line, with_user};

/// The maximum number of events in a group, and their maximum size. Only a single request may have more.
const MAX_GROUP_EVENTS: usize = 4_096;
const MAX_GROUP_BYTES: usize = 8 << 20;

/// The attribute with the [`EventStamp`] of a region.
const STAMP_ATTRIBUTE: &str = "everviewstamp";

/// How long a write is tried again while the views are late.
const VIEWS_TIMEOUT: Duration = Duration::from_secs(10);

/// A request to append events, all of them or none.
#[derive(Debug, Clone)]
pub(crate) struct AppendRequest {
    /// Each event with its JSON as one line.
    pub(crate) events: Vec<(NewEvent, String)>,
    /// A stream, and the numbers of events that it may have.
    pub(crate) expected: Option<(String, Precondition)>,
}

impl AppendRequest {
    fn check_unreserved(&self) -> Result<(), WriteError> {
        for (event, json) in &self.events {
            if EventStamp::of(json).is_some() {
                return Err(WriteError::Reserved(STAMP_ATTRIBUTE.into()));
            }
            check_unreserved(&event.subject)?;
            check_unreserved(&event.source)?;
        }
        Ok(())
    }
}

/// A request to decide a command.
#[derive(Debug)]
pub(crate) struct DispatchRequest {
    pub(crate) command: Command,
    /// Checked if the command expects no single version itself.
    pub(crate) precondition: Precondition,
    /// The streams of a limited sender that is no end user. Its idempotency key counts only within
    /// the stream, so that it cannot take the key from others.
    pub(crate) patterns: Option<Vec<String>>,
    /// The slice of an end user, whose permissions change with the log.
    pub(crate) slice: Option<Slice>,
    /// Present if the sender is limited, so that its events need admission.
    pub(crate) ticket: Option<Arc<AdmissionTicket>>,
    /// A row without which the command is refused with [`WriteError::Precondition`].
    pub(crate) row: Option<NeededRow>,
    /// The events that resolve the conflicts which the command corrects. They join its transaction if it is
    /// accepted. If the log has one of their ids, it is refused with [`WriteError::ConflictResolved`].
    pub(crate) resolutions: Vec<(NewEvent, String)>,
    /// The time of the command by a program's clock, or once it waits for a long range, which may depend on it.
    pub(crate) time: OnceLock<Timestamp>,
    /// Receives all issues if a schema refuses the data. The public error has room for only one.
    pub(crate) issues: Arc<OnceLock<Vec<crate::rules::FieldIssue>>>,
}

impl DispatchRequest {
    /// Creates a request without conditions, of a sender without limits.
    pub(crate) fn new(command: Command) -> Self {
        Self {
            command,
            precondition: Precondition::default(),
            patterns: None,
            slice: None,
            ticket: None,
            row: None,
            resolutions: Vec::new(),
            time: OnceLock::new(),
            issues: Arc::default(),
        }
    }
}

/// The result of an [`AppendRequest`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct AppendReceipt {
    /// The positions of the events, in the order of the request.
    pub(crate) positions: Vec<Position>,
    /// The number of events that the stream of the last event had after these. It is the same if
    /// the request is repeated.
    pub(crate) version: u64,
    /// True if the log had all of the events before.
    pub(crate) is_repeated: bool,
}

type ReplySender<T> = oneshot::Sender<Result<T, WriteError>>;

/// A task that writes nothing, and so needs no group.
type ReadOnlyTask = Box<dyn FnOnce(&mut CommandBus, &mut dyn EventLog) + Send>;

/// An attempt to decide a command.
struct CommandJob {
    dispatch: Arc<DispatchRequest>,
    /// Held until the writer is done with it, also if the client hangs up.
    turn: Option<SlowTurn>,
}

enum WriterJob {
    Append(AppendRequest, ReplySender<AppendReceipt>),
    LimitedAppend(LimitedAppend, ReplySender<AppendReceipt>),
    Command(CommandJob, ReplySender<Outcome>),
    Metadata(Vec<(String, String)>, ReplySender<bool>),
    Source(SourceBatch, ReplySender<SourceReceipt>),
    ReadOnly(ReadOnlyTask),
    Erase(EraseRequest, ReplySender<EraseOutcome>),
    Cluster(ClusterJob, ReplySender<()>),
    ReplaceLog(local_log::ReplaceLog),
}

/// A job with its trace context and the time at which it was sent.
type WriterRequest = (Context, WriterJob, Instant);

/// The data of a command, as its decider describes it.
pub(crate) enum CommandShape {
    Needs(Vec<Need>),
    Schema(serde_json::Value),
}

impl CommandShape {
    fn in_rust(bus: &CommandBus, command_type: &str) -> Self {
        let schema = bus.schema(command_type).and_then(|json| json.parse().ok());
        schema.map_or_else(|| Self::Needs(bus.needs(command_type)), Self::Schema)
    }
}

/// Adds deciders to a bus, and writes their notices to the node's log.
pub(crate) fn add_deciders<T>(bus: &mut CommandBus, add: impl FnOnce(&mut CommandBus) -> T) -> T {
    let known = bus.notices();
    let added = add(bus);
    for notice in bus.notices().iter().filter(|notice| !known.contains(notice)) {
        crate::platform::logging::unpaced!(WARN, "{notice}");
    }
    added
}

/// Returns an event as it will be read back, and its line of JSON.
pub(crate) fn as_line(event: &NewEvent) -> Result<(NewEvent, String), RefuseReason> {
    // Outside of strings, JSON may have a space for a line end.
    let json = event.to_json().replace(['\n', '\r'], " ");
    // Whoever parses the whole line counts the event itself as a level of nesting.
    Json::parse(&json)?;
    with_event(json, &mut EventParser::default())
}

/// Returns a line of JSON with its event. An event that engines refuse would stop all views.
pub fn with_event(
    json: String,
    parser: &mut EventParser,
) -> Result<(NewEvent, String), RefuseReason> {
    check_length(&json)?;
    Ok((parser.parse(&json)?, json))
}

fn check_length(json: &str) -> Result<(), RefuseReason> {
    // Engines read it with a line end, and maybe a stamp and its id and time written out.
    let limit = Limits::default().record_bytes - 1 - EventStamp::BYTES - 32;
    if limit < json.len() { Err(RefuseReason::TooLong { limit }) } else { Ok(()) }
}

/// Returns an error for the streams and the source that only a node itself writes.
pub fn check_unreserved(name: &str) -> Result<(), WriteError> {
    if is_reserved(name) { Err(WriteError::Reserved(name.into())) } else { Ok(()) }
}

/// The log that a node writes to.
pub(crate) enum NodeLog {
    Own(Box<dyn EventLog>),
    Shared(Box<Replica>),
}

impl NodeLog {
    pub(crate) fn cluster(&self) -> Option<Arc<Cluster>> {
        match self {
            Self::Own(_) => None,
            Self::Shared(replica) => Some(Arc::clone(&replica.cluster)),
        }
    }
}

/// The state of the thread.
struct WriterThread<L> {
    log: L,
    reader: Box<dyn LogReader>,
    bus: CommandBus,
    views: WriterViews,
    critical: CriticalViews,
    /// The types of the commands that reactions send.
    reaction_commands: Vec<String>,
    rules: Rules,
    /// None unless there are regions.
    clock: Option<RegionClock>,
    orders: stream_order::StreamOrders,
    metrics: Metrics,
    failure: watch::Sender<Option<String>>,
    hold: watch::Receiver<TransactionHold>,
    /// The tables of the source, if it guards them.
    tables: Option<Vec<SourceTable>>,
}

impl<L: AsMut<dyn EventLog>> WriterThread<L> {
    /// Decides the following commands with the definitions that the log has now.
    fn define_text(&mut self, text: &str) {
        match ParsedDefinitions::new(text) {
            Ok(parsed) => self.define(&parsed),
            // A newer node has shared them. This one keeps its views, and its tables stay guarded.
            Err(error) => {
                tracing::debug!("the writer keeps its views and tables: {error}");
                self.rules.switch(module_of(text), &mut self.bus);
                self.advance_rules();
            }
        }
    }

    fn define(&mut self, parsed: &ParsedDefinitions) {
        if self.views.define(&parsed.views) {
            self.rules.forget(&self.bus);
        }
        self.critical.define(parsed);
        self.reaction_commands =
            parsed.reactions.iter().flat_map(|it| it.commands()).cloned().collect();
        if let Some(tables) = &mut self.tables {
            tables.clone_from(&parsed.tables);
        }
        self.rules.switch(parsed.module.clone(), &mut self.bus);
        self.advance_rules();
        self.rules.note_deciders(&self.bus);
    }

    fn run_read_only(&mut self, task: ReadOnlyTask) {
        self.advance_rules();
        task(&mut self.bus, self.log.as_mut());
        // A program adds its deciders by such a task, after its upcasters.
        self.rules.note_deciders(&self.bus);
        if self.views.add_rust_upcasters() {
            self.rules.forget(&self.bus);
        }
    }
}

/// The parts of a node that its writer works with.
pub(crate) struct WriterSetup {
    pub(crate) metrics: Metrics,
    pub(crate) region: Option<u8>,
    pub(crate) views: ViewsHandle,
    /// The definitions that the node starts with.
    pub(crate) definitions: Arc<ParsedDefinitions>,
    /// The module that they come from, if they come from its file.
    pub(crate) module: Option<Arc<AppModule>>,
    /// True if only the source writes the events of tables.
    pub(crate) guards_tables: bool,
    pub(crate) hold: watch::Receiver<TransactionHold>,
    pub(crate) recent: Arc<RecentCommands>,
}

/// Sends requests to the thread that writes.
#[derive(Debug, Clone)]
pub(crate) struct Writer {
    jobs: mpsc::Sender<WriterRequest>,
    failure: watch::Receiver<Option<String>>,
    cluster: Option<Arc<Cluster>>,
    views: ViewsHandle,
    write_latency: Arc<WriteLatency>,
    unadmitted: Counter,
    scan_permits: Arc<Semaphore>,
    pub(crate) clock: Arc<CommandClock>,
    pub(crate) recent: Arc<RecentCommands>,
    pub(crate) rules: watch::Receiver<RulesStatus>,
    pub(crate) hold: watch::Receiver<TransactionHold>,
}

impl Writer {
    /// Starts the thread. It ends when the last `Writer` is dropped.
    pub(crate) fn start(
        log: NodeLog,
        setup: WriterSetup,
        register: impl FnOnce(&mut CommandBus) + Send + 'static,
        publisher: CommitPublisher,
    ) -> Result<(Self, thread::JoinHandle<()>), LogError> {
        let cluster = log.cluster();
        match log {
            NodeLog::Own(log) => {
                let run = WriterThread::<OwnLog>::run;
                Self::spawn(OwnLog { log, publisher }, setup, cluster, register, run)
            }
            NodeLog::Shared(mut replica) => {
                replica.publisher = publisher;
                Self::spawn(*replica, setup, cluster, register, WriterThread::<Replica>::run)
            }
        }
    }

    fn spawn<L: AsMut<dyn EventLog> + Send + 'static>(
        mut log: L,
        setup: WriterSetup,
        cluster: Option<Arc<Cluster>>,
        register: impl FnOnce(&mut CommandBus) + Send + 'static,
        run: fn(WriterThread<L>, &Receiver<WriterRequest>),
    ) -> Result<(Self, thread::JoinHandle<()>), LogError> {
        let WriterSetup { metrics, region, views, definitions, module, hold, recent, .. } = setup;
        let (jobs, received) = channel();
        let is_damaged = log.as_mut().can_append().err().map(|error| error.to_string());
        let (failure_sender, failure) = watch::channel(is_damaged);
        let reader = log.as_mut().reader()?;
        let (status, rules) = watch::channel(RulesStatus::default());
        let is_shared = cluster.is_some();
        let write_latency = Arc::clone(&metrics.write_latency);
        let writer = Self {
            jobs,
            failure,
            cluster,
            views: views.clone(),
            write_latency,
            unadmitted: metrics.unadmitted.clone(),
            scan_permits: Semaphore::new(dispatch::MAX_SCANNING_COMMANDS).into(),
            clock: Arc::default(),
            recent,
            rules,
            hold: hold.clone(),
        };
        let run = move || {
            let mut bus = CommandBus::new();
            add_deciders(&mut bus, register);
            let clock = region.map(RegionClock::new);
            let critical = CriticalViews::new(views.rust_code.subscribe());
            let views = WriterViews::new(views);
            let rules = Rules::new(status, module, is_shared);
            let failure = failure_sender;
            let mut thread = WriterThread {
                log,
                reader,
                bus,
                views,
                critical,
                reaction_commands: Vec::new(),
                rules,
                clock,
                orders: stream_order::StreamOrders::default(),
                metrics,
                failure,
                hold,
                tables: setup.guards_tables.then(Vec::new),
            };
            thread.define(&definitions);
            run(thread, &received);
        };
        let thread = thread::Builder::new().name("writer".into()).spawn(run);
        let thread = thread.map_err(|error| LogError::Other(error.into()))?;
        Ok((writer, thread))
    }

    /// Appends events, and returns when they are on disk.
    pub(crate) async fn append(&self, append: AppendRequest) -> Result<AppendReceipt, WriteError> {
        append.check_unreserved()?;
        self.wait_for_release().await?;
        self.timed(self.append_own(append)).await
    }

    /// Counts the time of a client's write, unless another node has to take it.
    async fn timed<T>(
        &self,
        write: impl Future<Output = Result<T, WriteError>>,
    ) -> Result<T, WriteError> {
        let waiting = self.write_latency.begin();
        let result = write.await;
        if !matches!(result, Err(WriteError::Elsewhere(_))) {
            waiting.end();
        }
        result
    }

    /// Appends events that the node made itself, or fetched from another region.
    pub(crate) async fn append_own(
        &self,
        append: AppendRequest,
    ) -> Result<AppendReceipt, WriteError> {
        self.send(|reply| WriterJob::Append(append, reply)).await
    }

    /// Runs a job for the cluster, if there is one.
    pub(crate) async fn in_cluster(&self, job: ClusterJob) -> Result<(), WriteError> {
        self.send(|reply| WriterJob::Cluster(job, reply)).await
    }

    /// Returns the commands that the node decides.
    pub(crate) async fn commands(&self) -> Result<Vec<(String, CommandShape)>, WriteError> {
        loop {
            let status = self.rules.clone();
            let commands = self.with_bus(move |bus| {
                let status = status.borrow();
                let shape = |name: &str| match status.schemas.get(name) {
                    Some(schema) => CommandShape::Schema(schema.clone()),
                    None => CommandShape::in_rust(bus, name),
                };
                let commands = bus.command_types().map(|name| (name.into(), shape(name)));
                (!status.is_awaited).then(|| commands.collect())
            });
            match commands.await? {
                Some(commands) => return Ok(commands),
                None => RulesStatus::loaded(&self.rules).await,
            }
        }
    }

    /// Returns the types of the commands that the node decides, or none while it loads its rules.
    pub(crate) async fn command_types(&self) -> Result<Option<Vec<String>>, WriteError> {
        let status = self.rules.clone();
        self.with_bus(move |bus| {
            (!status.borrow().is_awaited).then(|| bus.command_types().map(Into::into).collect())
        })
        .await
    }

    /// Runs a closure on the command bus.
    pub(crate) async fn with_bus<T: Send + 'static>(
        &self,
        task: impl FnOnce(&mut CommandBus) -> T + Send + 'static,
    ) -> Result<T, WriteError> {
        self.read_only(|bus, _| task(bus)).await
    }

    pub(crate) async fn read_only<T: Send + 'static>(
        &self,
        task: impl FnOnce(&mut CommandBus, &mut dyn EventLog) -> T + Send + 'static,
    ) -> Result<T, WriteError> {
        // The client may have hung up.
        let job = |reply: ReplySender<T>| {
            WriterJob::ReadOnly(Box::new(|bus, log| drop(reply.send(Ok(task(bus, log))))))
        };
        self.send(job).await
    }

    async fn send<T>(
        &self,
        job: impl FnOnce(ReplySender<T>) -> WriterJob,
    ) -> Result<T, WriteError> {
        let (reply, receiver) = oneshot::channel();
        let request = (Context::current(), job(reply), Instant::now());
        self.jobs.send(request).map_err(|_| WriteError::Stopped)?;
        if let Some(cluster) = &self.cluster {
            cluster.wake();
        }
        receiver.await.unwrap_or(Err(WriteError::Stopped))
    }

    /// Returns true if the thread is gone.
    pub(crate) fn has_ended(&self) -> bool {
        self.failure.has_changed().is_err()
    }

    /// Returns why the log accepts no events, or None if it does.
    pub(crate) fn failure(&self) -> Option<String> {
        self.failure.borrow().clone()
    }
}

#[cfg(test)]
mod tests;
