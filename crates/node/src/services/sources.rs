//! Change data capture: the tables of a database become events of the log.
//!
//! A [`Source`] names the database, and the definitions name its tables. One node of a cluster
//! reads it: the first by name of those that accept writes. Every node has a `SourceWatch`, reports
//! the progress to its clients, and can make a request wait until the log has caught up with the
//! database. The module `postgres` does the reading:
//!
//! ```text
//! replication slot ─► stream ────┐
//!                                ├─► batch of events, with the cursor ─► writer
//! snapshot ─────────► reconcile ─┘
//! ```
//!
//! # Invariants
//!
//! - A source has one repair, which also serves for `TRUNCATE`: it compares a table with the log
//!   and appends the differences. So no cause of missed changes needs a recovery of its own.
//! - No table holds back the others for long. One that is unfit or slow to repair is *isolated*: the
//!   log goes on without it, and its views are stale on every node.
//! - A value that the log lacks never passes for NULL where permissions, visitors or reactions rely on it.
//!   The state in the log says which columns are copied and which cells are unknown, and the views of every
//!   node make the rows stale that depend on the others (`views/source_marks.rs`).
//! - The cursor is a numbered metadata record, committed in the same batch as its events. The log
//!   accepts each number once, so a deposed node writes nothing.
//! - A session with the database keeps nothing that the log lacks. After an error or a change of a
//!   table's definition it simply ends, and the next session resumes from the log.

#[cfg(feature = "postgres")]
pub mod postgres;
#[cfg_attr(not(feature = "postgres"), expect(dead_code, reason = "only that feature uses it"))]
mod settings;
mod staging;

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::{Duration, Instant};

use everview_sync::definitions::ParsedDefinitions;
use everview_sync::definitions::sources::SourceTable;
use everview_sync::wire::{SourcePhase, SourceStatus};
use tokio::sync::{Notify, watch};
use tokio::time::timeout;

use crate::feed::BLOCKED_REASON;
use crate::rules::development;
use crate::services::Services;
use crate::writer::ClusterJob;
pub use settings::Source;

/// How long a request waits for the latest changes. Clients give up after five seconds.
const SYNC_TIMEOUT: Duration = Duration::from_secs(4);

/// How long the start of a node waits for the tables with a `max_lag`.
const START_TIMEOUT: Duration = Duration::from_secs(2);

/// How often a request checks whether another node has reported its progress.
const SYNC_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The reason of an isolated table that needs no operator. It is stored.
const BEING_COMPARED: &str = "it is being compared with the log";

/// The labels of enums, by the name of their table in the database and by column.
#[cfg(feature = "postgres")]
type CatalogLabels = BTreeMap<(String, String), Vec<String>>;

/// The tables whose latest changes a caller needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SyncScope {
    AllTables,
    /// Not the isolated ones, since the caller relies on no stale row.
    FollowedTables,
}

/// A node's knowledge of its source.
#[derive(Debug)]
pub(crate) struct SourceWatch {
    settings: Option<Source>,
    /// The tables that are read: those of the definitions in use, and what a staged release adds.
    tables: watch::Sender<Arc<[SourceTable]>>,
    definitions: watch::Sender<Arc<ParsedDefinitions>>,
    staged: watch::Sender<Option<Arc<ParsedDefinitions>>>,
    /// The status, while this node is the one that reads.
    own: watch::Sender<Option<SourceStatus>>,
    /// The notices that the log does not store, by their topics.
    warnings: watch::Sender<BTreeMap<&'static str, Vec<String>>>,
    wal: watch::Sender<WalSamples>,
    /// Asks for the next sample at once.
    sample_wanted: Notify,
    /// The labels that the last session has found.
    #[cfg(feature = "postgres")]
    labels: watch::Sender<CatalogLabels>,
    /// Locked by the worker. A program may listen at several addresses, and each starts one.
    #[cfg(feature = "postgres")]
    task_lock: tokio::sync::Mutex<()>,
}

/// The ends of the database's WAL that the log may not have reached yet, the oldest first.
#[derive(Debug, Default)]
struct WalSamples {
    ends: VecDeque<WalEnd>,
    /// The time of the first query that has no response.
    pending_since: Option<Instant>,
    retained_bytes: Option<u64>,
}

#[derive(Debug, Clone, Copy)]
struct WalEnd {
    asked: Instant,
    lsn: u64,
}

impl SourceWatch {
    pub(crate) fn new(settings: Option<Source>, definitions: &Arc<ParsedDefinitions>) -> Self {
        let watch = Self {
            settings,
            tables: watch::Sender::default(),
            definitions: watch::Sender::default(),
            staged: watch::Sender::default(),
            own: watch::Sender::default(),
            warnings: watch::Sender::default(),
            wal: watch::Sender::default(),
            sample_wanted: Notify::new(),
            #[cfg(feature = "postgres")]
            labels: watch::Sender::default(),
            #[cfg(feature = "postgres")]
            task_lock: tokio::sync::Mutex::default(),
        };
        watch.define(definitions);
        watch
    }

    /// Takes the tables of definitions that the node has accepted.
    pub(crate) fn define(&self, definitions: &Arc<ParsedDefinitions>) {
        self.definitions.send_replace(Arc::clone(definitions));
        self.staged
            .send_if_modified(|staged| staged.take_if(|it| Arc::ptr_eq(it, definitions)).is_some());
        self.choose_tables();
    }

    fn choose_tables(&self) {
        let in_use = Arc::clone(&self.definitions.borrow());
        let tables: Arc<[_]> = match &*self.staged.borrow() {
            Some(staged) => staging::tables_for_both(&in_use.tables, &staged.tables).into(),
            None => in_use.tables.clone().into(),
        };
        if self.owns_tables() && *self.tables.borrow() != tables {
            // The views of the new tables are not current, also before the worker notices them.
            self.report(|status| status.phase = SourcePhase::Connecting);
            self.tables.send_replace(tables);
        }
    }

    /// Makes the source read its progress from the log again.
    pub(crate) fn restart(&self) {
        self.tables.send_modify(|_| {});
    }

    /// Returns false for a node of a developer or a test without a database. There, appends fill the views.
    pub(crate) fn owns_tables(&self) -> bool {
        self.settings.is_some() || !development::is_on()
    }

    pub(crate) fn has_tables(&self) -> bool {
        !self.tables.borrow().is_empty()
    }

    fn is_wanted(&self) -> bool {
        self.settings.is_some() || self.has_tables()
    }

    fn report(&self, change: impl FnOnce(&mut SourceStatus)) {
        self.own.send_if_modified(|own| own.as_mut().map(change).is_some());
    }

    /// Replaces the notices of a topic, and logs the new ones.
    #[cfg(feature = "postgres")]
    fn warn(&self, topic: &'static str, notices: Vec<String>) {
        self.warnings.send_modify(|warnings| {
            let known = warnings.entry(topic).or_default();
            for notice in notices.iter().filter(|notice| !known.contains(notice)) {
                crate::platform::logging::warn!("{notice}");
            }
            *known = notices;
        });
    }

    /// Returns the status, if this node is the one that reads.
    pub(crate) fn own_status(&self) -> Option<SourceStatus> {
        let mut status = self.own.borrow().clone()?;
        let wal = self.wal.borrow();
        let lacking = wal.ends.iter().find(|end| status.lsn < end.lsn);
        let lag = lacking.map(|end| end.asked).or(wal.pending_since).map(|since| since.elapsed());
        status.lag_ms = lag.unwrap_or_default().as_millis().try_into().unwrap_or(u64::MAX);
        status.retained_bytes = wal.retained_bytes;
        status.notices.extend(self.warnings.borrow().values().flatten().cloned());
        Some(status)
    }
}

impl Services {
    /// Returns the status of the source, if the settings or the definitions name one.
    pub(crate) fn source_status(&self) -> Option<SourceStatus> {
        let unread = || {
            let mut status = SourceStatus::default();
            status.problem = Some("no node reads the database".into());
            status.retained_bytes = self.source.wal.borrow().retained_bytes;
            status
        };
        let known = || self.source.own_status().or_else(|| self.source_of_others());
        let mut status = self.source.is_wanted().then(|| known().unwrap_or_else(unread))?;
        let stale = self.node.views.source_gaps.borrow().stale.clone();
        status.notices.extend(self.node.views.overdue_tables.borrow().iter().map(|place| {
            format!(
                "{place}: its rows are stale, since the database was not read within its `max_lag`"
            )
        }));
        for (place, reason) in stale {
            let sentence = format!("{place}: {reason}");
            if *status.problem.get_or_insert_with(|| sentence.clone()) != sentence {
                status.notices.push(sentence);
            }
        }
        Some(status)
    }

    /// Returns true if even the tables that are not isolated lack changes.
    pub(super) fn is_source_late(&self) -> bool {
        self.source.has_tables() && self.source_status().is_some_and(|it| !it.is_current())
    }

    pub(super) fn has_unfit_tables(&self) -> bool {
        let needs_operator = |reason: &String| reason != BEING_COMPARED && reason != BLOCKED_REASON;
        self.node.views.source_gaps.borrow().stale.values().any(needs_operator)
    }

    pub(super) fn has_stale_tables(&self) -> bool {
        !self.node.views.source_gaps.borrow().stale.is_empty()
            || !self.node.views.overdue_tables.borrow().is_empty()
    }

    /// Returns true if a table is stale by its `max_lag`, and this node has a database that may end that.
    pub(crate) fn awaits_source(&self) -> bool {
        self.source.settings.is_some() && !self.node.views.overdue_tables.borrow().is_empty()
    }

    /// Waits a moment until no table is stale by its `max_lag`, so that an ordinary restart denies nobody.
    pub(crate) async fn wait_for_overdue_tables(&self) {
        if !self.awaits_source() {
            return;
        }
        let mut overdue = self.node.views.overdue_tables.clone();
        let current = async {
            overdue.wait_for(Vec::is_empty).await.ok()?;
            // The permissions follow the marks, before the next task.
            self.node.views.run_on_latest(|_| ()).await.ok()
        };
        // Afterwards, the status says that they are stale.
        let _ = timeout(START_TIMEOUT, current).await;
    }

    /// Returns a sentence if writes wait for the rest of a transaction that is not coming now.
    pub(crate) fn unfinished_transaction(&self) -> Option<String> {
        let is_held = self.node.writer.hold.borrow().is_on();
        (is_held && self.source_status()?.problem.is_some())
            .then(|| "writes wait for the rest of a transaction of the source".into())
    }

    /// Waits until this node has every transaction that the database has committed so far. Returns
    /// false if that takes long.
    pub(crate) async fn sync_with_source(&self, scope: SyncScope) -> bool {
        if !self.source.has_tables() {
            return true;
        }
        let start = Instant::now();
        self.source.sample_wanted.notify_one();
        let synced = async {
            let mut wal = self.source.wal.subscribe();
            let is_new = |wal: &WalSamples| wal.ends.back().is_some_and(|end| start <= end.asked);
            let end = wal.wait_for(is_new).await.ok()?.ends.back()?.lsn;
            let has_end = |it: SourceStatus| it.phase == SourcePhase::Following && end <= it.lsn;
            let mut own = self.source.own.subscribe();
            loop {
                if self.source_status().is_none_or(has_end) {
                    self.node.writer.in_cluster(ClusterJob::CatchUp).await.ok()?;
                    if scope == SyncScope::FollowedTables || !self.has_stale_tables() {
                        return Some(());
                    }
                }
                let _ = timeout(SYNC_POLL_INTERVAL, own.changed()).await;
            }
        };
        timeout(SYNC_TIMEOUT, synced).await == Ok(Some(()))
    }
}
