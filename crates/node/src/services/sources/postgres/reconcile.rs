//! Brings stale tables back to the stream.
//!
//! A repair first holds back all tables, so that a migration shows as one transaction. If that takes
//! long, its tables are isolated and the stream goes on. Their changes after the snapshot are then
//! deferred until their rows are compared. Only memory has these, since the next session starts anew.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use everview_sync::wire::SourcePhase;
use tokio::time::{Instant, sleep_until};

use super::compare::TableComparison;
use super::error::SourceError;
use super::progress::CommitRecord;
use super::session::SourceSession;
use super::snapshot::{SnapshotReader, SnapshotStep};
use super::stream::RowChange;
use super::table::FormChange;
use super::worker::{MAX_BACKOFF, MIN_BACKOFF};
use crate::services::reactions::{ImportStage, ImportStep};
use crate::services::sources::BEING_COMPARED;

/// How long tables wait for a repair before their readers are told.
pub(super) const MAX_HOLD: Duration = Duration::from_secs(3);

const MAX_DEFERRED_BYTES: usize = 64 << 20;

/// The repair of some tables from one snapshot. A table is an index into those of the session.
pub(super) struct TableRepair {
    reader: SnapshotReader,
    started: Instant,
    /// The LSN of the snapshot, once there is one.
    lsn: Option<u64>,
    remaining: VecDeque<usize>,
    /// The comparison of the first remaining table.
    comparison: Option<TableComparison>,
    compared: Vec<usize>,
    deferred: Vec<(usize, CommitRecord, RowChange<'static>)>,
    deferred_bytes: usize,
    /// For some tables, the last commit with a change that is lost. The snapshot has to include it.
    missed: BTreeMap<usize, u64>,
    /// True if the tables change too fast to be repaired beside the stream.
    is_outrun: bool,
    /// True if its snapshot only fills in new columns. All changes after the cursor follow it.
    is_backfill: bool,
}

impl TableRepair {
    pub(super) fn miss(&mut self, table: usize, commit: CommitRecord) {
        self.missed.insert(table, commit.lsn);
    }

    pub(super) fn defer(&mut self, table: usize, commit: CommitRecord, change: RowChange<'_>) {
        if !self.remaining.contains(&table) || self.lsn.is_some_and(|lsn| commit.lsn < lsn) {
            return;
        }
        self.deferred_bytes += change.bytes();
        self.deferred.push((table, commit, change.into_owned()));
        if MAX_DEFERRED_BYTES < self.deferred_bytes {
            self.missed.extend(self.deferred.drain(..).map(|(table, ..)| (table, commit.lsn)));
            self.deferred_bytes = 0;
            self.is_outrun = self.lsn.is_some();
        }
    }

    /// Waits for the next step. Rows wait until the stream has reached their snapshot.
    pub(super) async fn next(&mut self, cursor: u64) -> SnapshotStep {
        if self.lsn.is_some_and(|lsn| cursor < lsn) {
            return std::future::pending().await;
        }
        self.reader.next().await
    }
}

impl SourceSession {
    /// Returns true if the stream has to wait for [`SourceSession::reconcile`].
    pub(super) fn needs_hold(&self) -> bool {
        self.batch.has_stale() || self.repair.as_ref().is_some_and(|repair| repair.is_outrun)
    }

    fn has_current_table(&self) -> bool {
        self.tables.iter().any(|table| !self.batch.is_stale(table.name()))
    }

    /// Begins to repair the stale tables, unless a repair is running.
    pub(super) fn begin_repair(&mut self) {
        if self.repair.is_some() {
            return;
        }
        let started = Instant::now();
        self.retries.retain(|_, due| started < *due);
        let is_due = |index: &usize| {
            self.batch.is_stale(self.tables[*index].name()) && !self.retries.contains_key(index)
        };
        let mut due: Vec<_> = (0..self.tables.len()).filter(is_due).collect();
        if due.is_empty() {
            return;
        }
        // A backfill has to begin at the cursor, so each table gets only this one attempt.
        let to_backfill = std::mem::take(&mut self.to_backfill);
        let has_backfill = |index: &usize| to_backfill.contains(self.tables[*index].name());
        // A new table waits for open transactions, which must not make the tables in use stale.
        let is_new = |index: &usize| {
            self.batch.state.tables.get(self.tables[*index].name()).is_none_or(|it| !it.is_copied)
        };
        let is_backfill = due.iter().any(has_backfill)
            && due.iter().all(|index| has_backfill(index) || is_new(index));
        due.retain(|index| !is_backfill || has_backfill(index));
        let cursor = is_backfill.then_some(self.batch.cursor.lsn);
        due.sort_by_key(|index| self.batch.is_isolated(&self.tables[*index].definition));
        let as_hex = self.database.server.has_raw_bytes;
        let queries = due.iter().map(|index| self.tables[*index].select(as_hex)).collect();
        let services = Arc::clone(&self.batch.services);
        self.repair = Some(TableRepair {
            reader: SnapshotReader::start(Arc::clone(&self.database), services, queries, cursor),
            started,
            lsn: None,
            remaining: due.into(),
            comparison: None,
            compared: Vec::new(),
            deferred: Vec::new(),
            deferred_bytes: 0,
            missed: BTreeMap::new(),
            is_outrun: false,
            is_backfill,
        });
    }

    /// Brings all tables to one moment of the database as a single transaction, or isolates the slow ones.
    pub(super) async fn reconcile(&mut self) -> Result<(), SourceError> {
        self.enter(SourcePhase::Copying);
        let is_outrun = self.repair.take().is_some_and(|repair| repair.is_outrun);
        self.begin_repair();
        let deadline = Instant::now() + MAX_HOLD;
        let mut guard = None;
        let mut is_blocking = false;
        while is_outrun || self.batch.has_stale() {
            let may_isolate = !is_outrun && self.has_current_table();
            let Some(repair) = &mut self.repair else { break };
            let step = tokio::select! {
                biased;
                () = sleep_until(deadline), if may_isolate => {
                    for index in &repair.remaining {
                        self.batch.isolate(&self.tables[*index].definition, BEING_COMPARED);
                    }
                    self.finish_compared().await?;
                    break;
                }
                () = sleep_until(deadline), if !may_isolate && !is_blocking => {
                    is_blocking = true;
                    self.batch.block_tables().await?;
                    continue;
                }
                step = repair.reader.next() => step,
            };
            let opened = match step {
                SnapshotStep::Opened(lsn) if !repair.is_backfill => Some(lsn),
                _ => None,
            };
            self.take_step(step).await?;
            if opened.is_some() {
                guard = self.batch.guard.take();
                self.stream(opened).await?;
            }
        }
        self.batch.guard = self.batch.guard.take().or(guard);
        Ok(())
    }

    /// Advances the repair. A table that cannot be read is isolated, and tried again later.
    pub(super) async fn take_step(&mut self, step: SnapshotStep) -> Result<(), SourceError> {
        let Err(error) = self.advance(step).await else { return Ok(()) };
        let is_of_table = matches!(
            error,
            SourceError::Table { .. } | SourceError::Refused { .. } | SourceError::InTheWay(_)
        );
        let Some(repair) = self.repair.take().filter(|_| is_of_table) else { return Err(error) };
        let has_others = self.has_current_table()
            || !error.may_pass() && self.retries.len() + 1 < self.tables.len();
        let Some(&failed) = repair.remaining.front() else { return Err(error) };
        // A copy that fails for good must not keep the database busy.
        let backoff = if error.may_pass() { MIN_BACKOFF } else { 10 * repair.started.elapsed() };
        drop(repair);
        // The table is not to blame if the database has gone, or if DDL has overtaken the snapshot.
        let unchanged = self.database.check_unchanged(&self.tables[failed]).await;
        if !has_others {
            if unchanged.is_ok() {
                self.batch.block_tables().await?;
            }
            return Err(error);
        }
        unchanged?;
        self.retries.insert(failed, Instant::now() + backoff.clamp(MIN_BACKOFF, MAX_BACKOFF));
        self.batch.isolate(&self.tables[failed].definition, &error.reason());
        self.batch.release().await
    }

    async fn advance(&mut self, step: SnapshotStep) -> Result<(), SourceError> {
        let Self { repair: Some(repair), tables, batch, .. } = self else { return Ok(()) };
        let table = &mut tables[repair.remaining[0]];
        match step {
            SnapshotStep::Failed(error) => Err(error),
            SnapshotStep::Opened(lsn) => {
                repair.lsn = Some(lsn);
                batch.check_catalog().await
            }
            SnapshotStep::Rows(rows) => {
                let comparison = match &mut repair.comparison {
                    Some(comparison) => comparison,
                    none => {
                        none.insert(TableComparison::begin(table, batch, repair.is_backfill).await?)
                    }
                };
                comparison.add(table, &rows, batch).await?;
                if !batch.has_stale() {
                    batch.commit(batch.cursor);
                }
                Ok(())
            }
            SnapshotStep::EndOfTable => {
                if let Some(comparison) = repair.comparison.take() {
                    comparison.end(table, batch).await?;
                }
                repair.compared.extend(repair.remaining.pop_front());
                if repair.remaining.iter().all(|it| batch.is_isolated(&tables[*it].definition)) {
                    self.finish_compared().await?;
                }
                Ok(())
            }
        }
    }

    /// Brings the compared tables from the snapshot to the cursor, and writes that they are current.
    async fn finish_compared(&mut self) -> Result<(), SourceError> {
        let Self { repair: Some(repair), tables, batch, .. } = self else { return Ok(()) };
        let is_later = |lsn: u64| repair.lsn.is_none_or(|snapshot| snapshot <= lsn);
        let mut repaired = Vec::new();
        let mut has_history = std::mem::take(&mut batch.is_importing);
        for index in std::mem::take(&mut repair.compared) {
            let table = &mut tables[index];
            let state = batch.state_of(table);
            has_history |= !std::mem::replace(&mut state.is_copied, true)
                || table.change.is_any()
                || !table.replaced_columns.is_empty();
            let mut is_whole = !repair.missed.get(&index).copied().is_some_and(is_later);
            for (_, commit, change) in repair.deferred.extract_if(.., |(it, ..)| *it == index) {
                repair.deferred_bytes -= change.bytes();
                if is_whole && is_later(commit.lsn) {
                    let mut events = Vec::new();
                    is_whole = change.add_events(table, batch, &mut events).await?;
                    let events =
                        events.into_iter().map(|it| batch.complete(it, commit.timestamp()));
                    let events = events.collect();
                    batch.add(events).await?;
                }
            }
            repaired.extend(is_whole.then_some(index));
        }
        // Adding events may write the state, so this comes after the last of them.
        for index in repaired {
            let table = &mut tables[index];
            table.change = FormChange::default();
            table.touched.clear();
            table.replaced_columns.clear();
            batch.state_of(table).replaced_columns.clear();
            batch.state_of(table).relabeled_columns.clear();
            batch.state_of(table).condition_lsn = None;
            batch.state_of(table).form = table.form();
            batch.state_of(table).shape = Some(table.shape.clone());
            batch.state.isolated.remove(&table.definition.place());
        }
        let is_restored = batch.state.is_restored;
        let has_all = tables.iter().all(|table| batch.state_of(table).is_copied);
        batch.state.is_restored &= !has_all;
        batch.release().await?;
        if has_history {
            let end = ImportStep::of_copy(ImportStage::End, is_restored);
            batch.services.announce_import(&end).await?;
        }
        self.repair.take_if(|repair| repair.remaining.is_empty());
        Ok(())
    }
}
