//! Collects the events of a source, and writes them together with its progress.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Instant;

use everview_core::{Epoch, NewEvent, Timestamp};
use everview_sync::definitions::sources::SourceTable;

use super::error::SourceError;
use super::guard::CatalogGuard;
use super::progress::{LatestRecord, SourceState, TableState, WalCursor};
use super::row_filter::{FormerFilter, RowFilter, RowVerdict};
use super::table::{FollowedTable, SourceCell};
use super::unknown::MendedCells;
use crate::log::metadata::{SOURCE_CURSORS, SOURCE_STATES};
use crate::log::{LogError, LogReader, Record, is_reserved};
use crate::platform::logging;
use crate::services::Services;
use crate::services::reactions::{ImportStage, ImportStep};
use crate::views::source_of;
use crate::writer::{ClusterJob, SourceBatch, SourceEvent, SourceReceipt, table_of};

/// The maximum number of bytes of a batch, unless a single change has more.
const BATCH_BYTES: usize = 2 << 20;

/// The bytes that a stored event has beside its texts, at most.
const ENVELOPE_BYTES: usize = 250;

/// The log as the source sees it: with the events that are not written yet.
pub(super) struct OpenBatch {
    pub(super) services: Arc<Services>,
    pub(super) definitions: Arc<[SourceTable]>,
    /// Those of the tables that have a `where`, by their names.
    pub(super) filters: HashMap<String, RowFilter>,
    pub(super) former_filters: HashMap<String, FormerFilter>,
    pub(super) reader: Box<dyn LogReader>,
    /// None while the tables are brought to a snapshot, which no later DDL concerns.
    pub(super) guard: Option<CatalogGuard>,
    /// The maximum number of bytes of a row.
    pub(super) max_row_bytes: usize,
    /// The progress after the collected events.
    pub(super) cursor: WalCursor,
    pub(super) state: SourceState,
    stored_cursor: LatestRecord<WalCursor>,
    stored_state: LatestRecord<SourceState>,
    pub(super) stored_at: Instant,
    events: Vec<SourceEvent>,
    bytes: usize,
    /// The number of those whose transaction has committed.
    committed: usize,
    /// The last event of each row among them.
    rows: HashMap<String, usize>,
    /// The number of events that it has given an id.
    numbered: u64,
    /// The end of these ids in a compacted log, which numbers its cursors from 1 again.
    id_suffix: String,
    epoch: Epoch,
    /// The indexes of the collected events that are no news for reactions.
    history: Vec<(usize, HistoryKind)>,
    /// True if reactions wait for the end of such events.
    pub(super) is_importing: bool,
    pub(super) mended: MendedCells,
}

/// The kinds of events that are no news for reactions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum HistoryKind {
    /// Rows or values that the log has never had. A reaction with `old` takes them.
    FirstCopy,
    /// Rows that it has had under other keys, for which jobs may have run.
    Repeated,
    /// Rows in which a known value replaces an unknown one, which may have hidden them from a reaction.
    Mended,
}

impl OpenBatch {
    pub(super) async fn open(
        services: Arc<Services>,
        max_row_bytes: usize,
    ) -> Result<Self, SourceError> {
        services.node.writer.in_cluster(ClusterJob::CatchUp).await?;
        let epoch = services.node.feed.history().epoch();
        let id_suffix = services.node.compaction().map_or_default(|it| format!("-{}", it.epoch));
        // The cursor comes first. If another node writes in between, its next number is taken.
        let stored_cursor: LatestRecord<WalCursor> =
            LatestRecord::read(&services.node.writer, SOURCE_CURSORS).await?;
        let stored_state: LatestRecord<SourceState> =
            LatestRecord::read(&services.node.writer, SOURCE_STATES).await?;
        let definitions = Arc::clone(&services.source.tables.borrow());
        let batch = Self {
            reader: services.node.writer.reader().await?,
            services,
            definitions,
            max_row_bytes,
            cursor: stored_cursor.value,
            state: stored_state.value.clone(),
            stored_at: Instant::now(),
            stored_cursor,
            stored_state,
            events: Vec::new(),
            bytes: 0,
            committed: 0,
            rows: HashMap::new(),
            numbered: 0,
            id_suffix,
            epoch,
            history: Vec::new(),
            is_importing: false,
            mended: MendedCells::new(),
            guard: None,
            filters: HashMap::new(),
            former_filters: HashMap::new(),
        };
        batch.report_notices();
        Ok(batch)
    }

    pub(super) const fn stored_lsn(&self) -> u64 {
        self.stored_cursor.value.lsn
    }

    pub(super) fn state_of(&mut self, table: &FollowedTable) -> &mut TableState {
        self.state.tables.entry(table.name().into()).or_default()
    }

    pub(super) fn is_stale(&self, name: &str) -> bool {
        self.state.tables.get(name).is_none_or(|state| state.shape.is_none())
    }

    /// Returns true if a stale table holds back the others.
    pub(super) fn has_stale(&self) -> bool {
        self.definitions.iter().any(|it| self.is_stale(&it.name) && !self.is_isolated(it))
    }

    pub(super) fn is_isolated(&self, definition: &SourceTable) -> bool {
        !self.state.isolated.is_empty() && self.state.isolated.contains_key(&definition.place())
    }

    /// Makes a table stale by itself.
    pub(super) fn isolate(&mut self, definition: &SourceTable, reason: &str) {
        if let Some(state) = self.state.tables.get_mut(&definition.name) {
            state.shape = None;
        }
        let place = definition.place();
        if self.state.isolated.get(&place).is_none_or(|known| known != reason) {
            logging::warn!("the views of {place} are stale: {reason}");
            self.state.isolated.insert(place, reason.into());
        }
    }

    /// Makes all tables stale for their readers until the stream has caught up again. Otherwise a member
    /// who is removed meanwhile would keep access. Before its first copy, a table has no outdated rows.
    pub(super) async fn block_tables(&mut self) -> Result<(), SourceError> {
        let SourceState { tables, is_restored, blocked, .. } = &mut self.state;
        let has_rows = |table: &&SourceTable| {
            tables.get(&table.name).is_some_and(|state| state.is_copied || *is_restored)
        };
        *blocked = self.definitions.iter().filter(has_rows).map(SourceTable::place).collect();
        self.write_state().await
    }

    /// Writes the isolated tables and blocks the others. Drops the rest of what a session has learnt
    /// before it failed, since that may be about the wrong database.
    pub(super) async fn write_isolated(&mut self) -> Result<(), SourceError> {
        let learnt = std::mem::replace(&mut self.state, self.stored_state.value.clone());
        self.state.isolated = learnt.isolated;
        for definition in &*self.definitions {
            if self.is_isolated(definition)
                && let Some(state) = self.state.tables.get_mut(&definition.name)
            {
                state.shape = None;
                if let Some(learnt) = learnt.tables.get(&definition.name) {
                    state.relabeled_columns.clone_from(&learnt.relabeled_columns);
                }
            }
        }
        self.block_tables().await?;
        self.state.old_slots = learnt.old_slots;
        Ok(())
    }

    /// Writes everything, and shows it unless a table or a part of a transaction holds it back.
    pub(super) async fn release(&mut self) -> Result<(), SourceError> {
        if self.cursor.changes == 0 {
            self.commit(self.cursor);
        }
        self.write().await
    }

    pub(super) fn unwritten(&self) -> impl Iterator<Item = &NewEvent> {
        self.events.iter().map(|it| &it.event)
    }

    /// Returns the data of the last event of a row, unless the row is deleted or erased.
    pub(super) fn last_row(&mut self, stream: &str) -> Result<Option<String>, LogError> {
        let last = match self.rows.get(stream) {
            Some(index) => Some(self.events[*index].event.clone()),
            None => self
                .reader
                .last_of_stream(stream)?
                .as_ref()
                .map(Record::stored_event)
                .transpose()?,
        };
        Ok(last.filter(|it| it.subject == stream && !is_deletion(it)).map(|event| event.data))
    }

    /// Says whether a row belongs into the log, or none if that depends on a value that was not sent.
    pub(super) fn admits<'a>(
        &mut self,
        table: &FollowedTable,
        cells: impl Iterator<Item = Option<SourceCell<'a>>>,
    ) -> Option<RowVerdict> {
        let Some(filter) = self.filters.get_mut(table.name()) else {
            return Some(RowVerdict::Admitted);
        };
        filter.admits(table, cells, &mut self.state.tables.get_mut(table.name())?.notices)
    }

    /// Returns the event that a row of an event table is. It is renamed if it would pass for another's.
    pub(super) fn event_in(
        &mut self,
        table: &mut FollowedTable,
        cells: &[SourceCell<'_>],
    ) -> Option<NewEvent> {
        let notices = &mut self.state.tables.get_mut(table.name())?.notices;
        let mut event = table.event(cells, self.max_row_bytes, notices)?;
        if is_reserved(&event.subject) || table_of(&event, &self.definitions).is_some() {
            event.subject = format!("{}/{}", table.name(), event.subject);
            notices.insert(
                "streams and types that a table has too were given this name as a prefix".into(),
            );
        }
        if table_of(&event, &self.definitions).is_some() {
            event.event_type = format!("{}.{}", table.name(), event.event_type);
        }
        Some(event)
    }

    /// Returns an event with this time and a new id, unless its row has given it its own.
    pub(super) fn complete(&mut self, mut event: NewEvent, time: Timestamp) -> SourceEvent {
        let may_repeat = !event.id.is_empty();
        if !may_repeat {
            self.numbered += 1;
            // LSNs come again after a restore of the database, and numbers of cursors after one of the log.
            let Self { cursor, stored_cursor, numbered, id_suffix, .. } = self;
            event.id = format!("{:X}-{}-{numbered}{id_suffix}", cursor.lsn, stored_cursor.number);
        }
        event.time.get_or_insert(time);
        SourceEvent { event, command_id: None, may_repeat, is_end: false }
    }

    /// Collects the events of one change. They are written together.
    pub(super) async fn add(&mut self, events: Vec<SourceEvent>) -> Result<(), SourceError> {
        let bytes: usize = events.iter().map(size_of_event).sum();
        let limit = BATCH_BYTES.min(self.max_row_bytes).saturating_sub(bytes);
        if 0 < bytes && limit < self.bytes {
            self.write_committed().await?;
        }
        if 0 < bytes && limit < self.bytes {
            self.write().await?;
        }
        for event in events {
            self.push(event);
        }
        Ok(())
    }

    /// Collects an event of a comparison.
    pub(super) async fn add_compared(
        &mut self,
        event: SourceEvent,
        kind: Option<HistoryKind>,
    ) -> Result<(), SourceError> {
        self.add(vec![event]).await?;
        // After a restore, any row may have had its job.
        let kind =
            kind.map(|kind| if self.state.is_restored { HistoryKind::Repeated } else { kind });
        self.history.extend(kind.map(|kind| (self.events.len() - 1, kind)));
        self.is_importing |= kind.is_some();
        Ok(())
    }

    /// Collects the events of a change that replaces an unknown value.
    pub(super) async fn add_mending(
        &mut self,
        events: Vec<SourceEvent>,
    ) -> Result<(), SourceError> {
        let count = events.len();
        self.add(events).await?;
        let end = self.events.len();
        self.history.extend((end - count..end).map(|index| (index, HistoryKind::Mended)));
        Ok(())
    }

    /// Returns the step of an import that announces the history among the first of the collected events, and
    /// the step that ends it, unless a comparison will.
    fn take_history(&mut self, count: usize) -> Option<(ImportStep, Option<ImportStep>)> {
        let written: Vec<_> = self.history.extract_if(.., |(index, _)| *index < count).collect();
        self.history.iter_mut().for_each(|(index, _)| *index -= count);
        let has = |wanted| written.iter().any(|(_, kind)| *kind == wanted);
        let (mut step, end) = if has(HistoryKind::FirstCopy) || has(HistoryKind::Repeated) {
            let is_repeated = has(HistoryKind::Repeated) || has(HistoryKind::Mended);
            (ImportStep::of_copy(ImportStage::Batch, is_repeated), None)
        } else {
            let [step, end] = [ImportStage::Batch, ImportStage::End].map(ImportStep::of_mending);
            (step, Some(end))
        };
        for SourceEvent { event, .. } in written.iter().map(|(index, _)| &self.events[*index]) {
            step.add_event(&event.source, &event.id);
        }
        (!written.is_empty()).then_some((step, end))
    }

    fn push(&mut self, event: SourceEvent) {
        if !event.may_repeat {
            self.rows.insert(event.event.subject.clone(), self.events.len());
        }
        self.bytes += size_of_event(&event);
        self.events.push(event);
    }

    /// Ends the transaction of the collected events. While a table is stale, it goes on instead.
    pub(super) fn commit(&mut self, cursor: WalCursor) {
        let is_end = !self.has_stale();
        if let Some(last) = self.events.last_mut() {
            last.is_end |= is_end;
        }
        self.committed = self.events.len();
        self.forget_mended();
        self.cursor = cursor;
    }

    /// Writes the transactions that have committed, if they have events or end a hold.
    pub(super) async fn write_committed(&mut self) -> Result<(), SourceError> {
        let stored = self.stored_cursor.value;
        if 0 < self.committed || 0 < stored.changes && stored.last != self.cursor.last {
            self.write_first(self.committed, WalCursor { changes: 0, ..self.cursor }).await?;
        }
        Ok(())
    }

    /// Writes all events and the progress. This fails on a node that another one has replaced.
    pub(super) async fn write(&mut self) -> Result<(), SourceError> {
        self.write_first(self.events.len(), self.cursor).await
    }

    /// Writes the state, if it has changed.
    pub(super) async fn write_state(&mut self) -> Result<(), SourceError> {
        if self.state == self.stored_state.value { Ok(()) } else { self.write().await }
    }

    async fn write_first(&mut self, count: usize, cursor: WalCursor) -> Result<(), SourceError> {
        self.check_catalog().await?;
        let history = self.take_history(count);
        let rest = self.events.split_off(count);
        let events = std::mem::take(&mut self.events);
        self.bytes = 0;
        self.committed = 0;
        self.rows.clear();
        for event in rest {
            self.push(event);
        }
        let mut metadata_records = vec![self.stored_cursor.next(cursor)];
        if self.state != self.stored_state.value {
            metadata_records.push(self.stored_state.next(self.state.clone()));
            self.report_notices();
        }
        if let Some((step, _)) = &history {
            self.services.announce_import(step).await?;
        }
        // A hold keeps other writes waiting, so none begins without events.
        let has_unseen = 0 < count || self.services.node.writer.hold.borrow().is_on();
        let is_held = has_unseen && (0 < cursor.changes || self.has_stale());
        let receipt = self
            .services
            .node
            .writer
            .write_batch(SourceBatch { events, metadata_records, is_held, epoch: self.epoch })
            .await?;
        let SourceReceipt::Written { differing } = receipt else {
            return Err(SourceError::Overtaken);
        };
        if let Some((_, Some(end))) = &history {
            self.services.announce_import(end).await?;
        }
        for (name, state) in &mut self.state.tables {
            if !differing.is_empty() && differing.contains(&source_of(name)) {
                state.notices.insert(
                    "rows were left out, since the log has other events with their ids".into(),
                );
            }
        }
        self.stored_at = Instant::now();
        Ok(())
    }

    pub(super) async fn check_catalog(&mut self) -> Result<(), SourceError> {
        let Some(guard) = &mut self.guard else { return Ok(()) };
        guard.check(&self.services.source).await
    }

    /// Returns true if the views get all that has committed before the cursor.
    pub(super) fn is_shown(&self) -> bool {
        self.committed == 0 && !self.services.node.writer.hold.borrow().is_on() && !self.has_stale()
    }

    fn report_notices(&self) {
        let mut all = Vec::new();
        for definition in &*self.definitions {
            let Some(state) = self.state.tables.get(&definition.name) else { continue };
            let notices = state.notices.iter().cloned().chain(state.bindings.notices());
            all.extend(notices.map(|notice| format!("{}: {notice}", definition.place())));
        }
        self.services.source.report(|status| status.notices = all);
    }
}

fn size_of_event(SourceEvent { event, command_id, .. }: &SourceEvent) -> usize {
    let texts = [&event.id, &event.source, &event.event_type, &event.subject, &event.data];
    ENVELOPE_BYTES + texts.into_iter().chain(command_id).map(String::len).sum::<usize>()
}

pub(super) fn is_deletion(event: &NewEvent) -> bool {
    event.event_type.rsplit('.').next() == Some("deleted")
}
