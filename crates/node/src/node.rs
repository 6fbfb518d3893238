//! A running node, which connects the log, the writer, the views and the followers.
//!
//! `Node::start` takes a log and a `NodeSetup`, and starts the threads of the views and the writer. All
//! requests share the `Node`. Dropping `NodeThreads` waits for the threads, which end after the node.
//!
//! ```text
//! Writer ─► log ─► CommitPublisher ─┬─► ViewsHandle ─► reads of rows
//!                                   └─► CommitFeed ──► followers of events
//! ```
//!
//! This folder has the operations that span several of these parts, such as replacing definitions, erasing
//! streams, the audit and health checks. Services such as reactions and sources are built on the node, so
//! it calls them only through `NodeHooks`.
//!
//! # Invariants
//!
//! - **Definitions are replaced first, and recorded as a version afterwards** (`definitions_versions`). One
//!   entry of the shared log cannot do both without a new format. The writer appends the definitions only
//!   if the log still has the text and the version that were checked.
//! - **The writer, the views thread and supervised tasks are not restarted** (`supervisor`), since
//!   a panic may have left shared state half changed. The health probes fail instead, so that the
//!   process is replaced.

mod app_module;
mod audit;
mod clock_skew;
mod definitions;
mod definitions_versions;
mod erasure;
mod health;
mod health_monitor;
mod hooks;
mod log_switch;
mod membership;
mod memory_pool;
mod own_definitions;
mod paging;
mod phase;
mod program;
mod release;
mod setup;
mod supervisor;
mod version_skew;

use std::path::PathBuf;
use std::sync::{Arc, Mutex, OnceLock, PoisonError, Weak};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use bytes::Bytes;
use everview_cluster::{Lineage, Role};
use everview_core::{Digest, Position};
use everview_sync::definitions::ParsedDefinitions;
use everview_sync::wire::digests::{ViewDigests, write_heartbeat};
use everview_sync::wire::{MemberRole, NodeHeartbeat};
use tokio::sync::watch;

use crate::cluster::Cluster;
use crate::feed::{CommitFeed, CommitPublisher, LogChange, StaleTablesRecord, TransactionHold};
use crate::log::{EventLog, FollowerHistories, LogError, LogKeys, ReaderPool};
use crate::platform::metrics::Metrics;
use crate::reads::SharedLists;
use crate::reads::paced::PacedQueries;
use crate::reads::slice::replay::ReplayBudget;
use crate::reads::slice::snapshot::SnapshotPermits;
use crate::views::{LogStreams, MemoryBudget, SourceMarks, ViewArchive, ViewsHandle};
use crate::writer::{NodeLog, RecentCommands, Writer, WriterSetup};
pub(crate) use audit::{AuditAction, AuditLog, PeerEvent, RefusedRequest};
pub use clock_skew::TimeAhead;
pub use definitions::ReplaceError;
pub(crate) use definitions::{
    DefinitionsFileError, DefinitionsText, check_for_regions, for_viewers, hides_parts,
};
pub(crate) use definitions_versions::{MAX_STORED_TEXT_BYTES, Publication};
use erasure::ErasureQueue;
pub(crate) use erasure::{ErasureError, ErasureReport, MAX_ERASED_STREAMS};
pub(crate) use health::NodeFailure;
pub(crate) use hooks::NodeHooks;
use log_switch::LogSwitch;
pub(crate) use memory_pool::{MemoryPool, MemoryReservation};
pub(crate) use own_definitions::{FileContent, OwnDefinitions};
use paging::ResponseMemory;
pub(crate) use paging::{PAGE_BYTES, Pager, ResponseReservation};
pub(crate) use phase::NodePhase;
pub(crate) use setup::NodeSetup;
pub(crate) use supervisor::EndedPart;
use supervisor::Supervisor;

/// The parts of a running node, which all requests share.
pub(crate) struct Node {
    /// None for a node on its own.
    pub(crate) cluster: Option<Arc<Cluster>>,
    /// The number of its region, if there are two.
    pub(crate) region: Option<u8>,
    pub(crate) audit: AuditLog,
    pub(crate) feed: Arc<CommitFeed>,
    pub(crate) writer: Writer,
    pub(crate) views: ViewsHandle,
    pub(crate) lists: SharedLists,
    /// The paced queries of visitors, and those of readers with a key or token.
    pub(crate) visitor_queries: Arc<PacedQueries>,
    pub(crate) user_queries: Arc<PacedQueries>,
    pub(crate) replay_budget: ReplayBudget,
    pub(crate) snapshot_permits: SnapshotPermits,
    /// Locked while a board is computed, so that only one takes memory.
    pub(crate) computing_tiles: tokio::sync::Mutex<()>,
    pub(crate) readers: ReaderPool,
    pub(crate) response_memory: ResponseMemory,
    pub(crate) metrics: Metrics,
    pub(crate) supervisor: Supervisor,
    /// How far after the node's clock an event may be dated, if that is limited.
    max_ahead: Option<Duration>,
    /// The folder for definitions and snapshots, if they are stored.
    pub(crate) folder: Option<PathBuf>,
    pub(crate) memory: MemoryBudget,
    /// The keys of an encrypted log.
    pub(crate) keys: Option<Arc<LogKeys>>,
    /// The head of the log before the writer ran.
    pub(crate) head_at_start: Position,
    pub(crate) log_switch: LogSwitch,
    hooks: OnceLock<Weak<dyn NodeHooks>>,
    erasures: ErasureQueue,
    /// Locked while definitions are replaced.
    definitions: tokio::sync::Mutex<DefinitionsText>,
    /// The definitions of a release that waits for its source.
    awaiting_copy: watch::Sender<Option<Arc<ParsedDefinitions>>>,
    unreadable_definitions: watch::Sender<bool>,
    heartbeat: Mutex<LastHeartbeat>,
    /// The file of `--views` or `--app`, as it was last read.
    pub(crate) own_definitions: watch::Sender<Option<OwnDefinitions>>,
    phase: watch::Sender<NodePhase>,
}

/// The threads of a node. They end after the node is dropped, and dropping this waits for that.
pub(crate) struct NodeThreads(Vec<JoinHandle<()>>);

impl Drop for NodeThreads {
    fn drop(&mut self) {
        // A task on one of the threads may own the last handle, and must not wait for itself.
        if self.0.iter().all(|own| own.thread().id() != thread::current().id()) {
            self.0.drain(..).for_each(|own| drop(own.join()));
        }
    }
}

/// The heartbeat that all followers of the whole log get.
#[derive(Debug, Clone, Default)]
struct LastHeartbeat {
    /// The position and digest of the views, as they were last read.
    views: (Position, Digest),
    lineage: Lineage,
    has_projectors: bool,
    text: Bytes,
}

impl Node {
    /// Starts the threads of the node. With `guards_tables`, only a source may write the events of tables.
    pub(crate) fn start<E: From<LogError> + Send + 'static>(
        folder: Option<PathBuf>,
        mut node_log: NodeLog,
        setup: NodeSetup<E>,
        guards_tables: bool,
    ) -> Result<(Arc<Self>, NodeThreads), E> {
        let cluster = node_log.cluster();
        let log: &mut dyn EventLog = match &mut node_log {
            NodeLog::Own(log) => {
                log.lead()?;
                &mut **log
            }
            NodeLog::Shared(replica) => &mut replica.copy,
        };
        folder.as_deref().into_iter().for_each(crate::log::close_to_others);
        let hold = TransactionHold::of(log);
        let head = hold.head(log);
        let log_switch = LogSwitch::new(log);
        let budget = MemoryBudget::new(setup.memory);
        let feed = Arc::new(CommitFeed::new(FollowerHistories::of(log), head, budget.blocks()));
        let readers = ReaderPool::new([log.reader()?, log.reader()?]);
        let NodeSetup { register_commands, definitions, keys, is_audited, region, .. } = setup;
        let mut archive = ViewArchive::new(
            log.reader()?,
            log.history(),
            head,
            folder.as_deref(),
            keys.as_ref(),
            budget,
        );
        let stale_record = StaleTablesRecord::of(log);
        let replacements = log.replaced_events(0).len();
        archive.source =
            SourceMarks::new(Arc::clone(&definitions.parsed), stale_record.gaps(), guards_tables);
        archive.ahead = vec![log.reader()?, log.reader()?];
        if region.is_some() {
            archive.keep_all();
        }
        let streams = LogStreams(log.reader()?.into());
        let (views, views_thread) = ViewsHandle::start::<E>(archive, move || {
            let mut engine = (setup.make_engine)()?;
            engine.set_stream_reader(streams);
            Ok(engine)
        })?;
        let metrics = Metrics::default();
        let recent = Arc::default();
        let publisher = publisher(hold, Arc::clone(&feed), views.clone(), Arc::clone(&recent))
            .after(stale_record, replacements);
        let writing = WriterSetup {
            recent,
            metrics: metrics.clone(),
            region,
            views: views.clone(),
            definitions: Arc::clone(&definitions.parsed),
            module: setup.module,
            hold: publisher.holds(),
            guards_tables,
        };
        let (writer, writing) = Writer::start(node_log, writing, register_commands, publisher)?;
        let node = Self {
            supervisor: Supervisor::new(cluster.clone()),
            cluster,
            region,
            audit: AuditLog::new(is_audited.then(|| writer.clone())),
            feed,
            writer,
            visitor_queries: PacedQueries::new(views.clone(), 4, budget),
            user_queries: PacedQueries::new(views.clone(), 2, budget),
            views,
            computing_tiles: tokio::sync::Mutex::default(),
            lists: SharedLists::default(),
            replay_budget: ReplayBudget::default(),
            snapshot_permits: SnapshotPermits::default(),
            readers,
            response_memory: ResponseMemory::new(budget),
            metrics,
            max_ahead: setup.max_ahead,
            folder,
            memory: budget,
            keys,
            head_at_start: head,
            log_switch,
            hooks: OnceLock::new(),
            erasures: ErasureQueue::default(),
            definitions: definitions.into(),
            awaiting_copy: watch::Sender::default(),
            unreadable_definitions: watch::Sender::new(false),
            heartbeat: Mutex::default(),
            own_definitions: watch::Sender::new(None),
            phase: watch::Sender::new(NodePhase::Serving),
        };
        Ok((Arc::new(node), NodeThreads(vec![writing, views_thread])))
    }

    /// Returns the state of the node, for heartbeats and `/cluster`.
    pub(crate) fn node_heartbeat(&self) -> NodeHeartbeat {
        let (position, digest) =
            self.heartbeat.lock().unwrap_or_else(PoisonError::into_inner).views;
        let history = self.feed.history();
        let members = self.cluster.as_ref().map(|cluster| cluster.members());
        NodeHeartbeat {
            node: members.as_ref().map_or("everview", |members| &members.own.node).into(),
            role: match members.map(|members| members.role()) {
                Some(MemberRole::Standby | MemberRole::Reader) => Role::Standby,
                _ => Role::Leader,
            },
            epoch: history.epoch(),
            lineage: history.lineage(),
            head: self.feed.head(),
            position,
            digest,
            ..NodeHeartbeat::default()
        }
    }

    /// Returns the digest of the definitions that a follower gets; none while they are being replaced.
    pub(crate) fn definitions_digest(&self, is_limited: bool) -> Option<Digest> {
        self.definitions.try_lock().ok().map(|it| it.for_followers(is_limited).1)
    }

    /// Adds the optional fields to a heartbeat, for a follower that is limited or not.
    pub(crate) fn complete_heartbeat(&self, pulse: &mut NodeHeartbeat, is_limited: bool) {
        pulse.definitions = self.definitions_digest(is_limited);
        pulse.is_source_current = self.is_source_current();
        pulse.followers = Some(self.metrics.followers.get().unsigned_abs());
    }

    /// Returns the latest heartbeat as server-sent event.
    pub(crate) fn heartbeat(&self) -> Bytes {
        let last = self.heartbeat.lock().unwrap_or_else(PoisonError::into_inner).clone();
        // A follower hangs up on a heartbeat of the history before an erasure.
        if last.lineage == self.feed.history().lineage() {
            last.text
        } else {
            self.keep_heartbeat(
                self.node_heartbeat(),
                None,
                last.has_projectors.then(ViewDigests::default).as_ref(),
            )
        }
    }

    /// Returns true if the node had views in Rust at its last heartbeat.
    pub(crate) fn has_projectors(&self) -> bool {
        self.heartbeat.lock().unwrap_or_else(PoisonError::into_inner).has_projectors
    }

    /// Reads the digest of the views and prepares the next heartbeat.
    pub(crate) async fn refresh_heartbeat(&self) {
        let lineage = self.feed.history().lineage();
        let latest = self.views.run_on_latest(|engine| {
            ((engine.position(), engine.digest()), ViewDigests::of(engine))
        });
        let (latest, digests) = latest.await.ok().unzip();
        let mut pulse = self.node_heartbeat();
        if let Some(views) = latest {
            (pulse.position, pulse.digest) = views;
        }
        self.keep_heartbeat(pulse, latest.map(|_| lineage), digests.flatten().as_ref());
    }

    /// Keeps a heartbeat and returns it. `digested` is the lineage in which its digest was read.
    fn keep_heartbeat(
        &self,
        mut pulse: NodeHeartbeat,
        digested: Option<Lineage>,
        mut digests: Option<&ViewDigests>,
    ) -> Bytes {
        let views = (pulse.position, pulse.digest);
        let has_projectors = digests.is_some();
        // The rows from before an erasure are not a follower's, which would load the log anew.
        if digested != Some(pulse.lineage) {
            pulse.digest = Digest::default();
            digests = None;
        }
        let mut text = String::new();
        self.complete_heartbeat(&mut pulse, false);
        write_heartbeat(&pulse, digests, &mut text);
        let text = Bytes::from(text);
        let last =
            LastHeartbeat { views, lineage: pulse.lineage, has_projectors, text: text.clone() };
        *self.heartbeat.lock().unwrap_or_else(PoisonError::into_inner) = last;
        text
    }

    /// Records that the node has taken over the log, and with which settings: they may have changed
    /// while it was stopped. `access` is the digest of the access file.
    pub(crate) async fn record_start(&self, access: Option<String>) {
        let (log_keys, erased) = self.keys.as_deref().map_or_default(LogKeys::counts);
        let definitions = blake3::hash(self.definitions().await.as_bytes()).to_string();
        let epoch = self.feed.history().epoch().get();
        self.audit
            .record(&AuditAction::LogTakenOver { epoch, log_keys, erased, definitions, access })
            .await;
    }
}

/// Returns the publisher that passes each change of the log to the views and the followers.
fn publisher(
    hold: TransactionHold,
    feed: Arc<CommitFeed>,
    views: ViewsHandle,
    recent: Arc<RecentCommands>,
) -> CommitPublisher {
    CommitPublisher::new(hold, move |change| match change {
        LogChange::Appended(commit) => feed.publish(&commit, || views.fold(&commit)),
        LogChange::Released(last) => feed.skip_to(last, || views.fold_log(last)),
        LogChange::SourceGaps(gaps) => views.set_source_gaps(gaps),
        LogChange::Term(histories) => {
            views.begin_term(histories.of_log.clone());
            feed.begin(histories);
        }
        LogChange::Replaced(histories, head) => {
            recent.erase();
            feed.rewrite(histories, head);
        }
        LogChange::Rewritten { histories, head, erased } => {
            recent.erase();
            views.slices.forget_logins();
            views.rewrite(histories.of_log.clone(), head, erased);
            feed.rewrite(histories, head);
        }
    })
}
