//! One connection of the node that reads the source, from the checks to the first error.
//!
//! A session keeps nothing that the log does not have, so every change of a table simply ends it.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::pin::pin;
use std::sync::Arc;
use std::time::Instant;

use everview_core::Lineage;
use everview_sync::definitions::ParsedDefinitions;
use everview_sync::definitions::sources::SourceTable;
use everview_sync::wire::SourcePhase;
use pg_walstream::format_lsn;
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};
use tokio::sync::watch;
use tokio::time::timeout;

use super::batch::OpenBatch;
use super::database::{SourceDatabase, address_of};
use super::error::SourceError;
use super::guard::CatalogGuard;
use super::old_slots::{self, OldSlot};
use super::progress::WalCursor;
use super::reconcile::{MAX_HOLD, TableRepair};
use super::skipped_events::{self, SkippedEventSearch};
use super::slot::ReplicationSlot;
use super::table::FollowedTable;
use crate::platform::logging;
use crate::services::sources::Source;

pub(super) struct SourceSession {
    pub(super) database: Arc<SourceDatabase>,
    pub(super) tables: Vec<FollowedTable>,
    /// The other tables of the definitions, each with the reason why it cannot be followed.
    pub(super) unfit: Vec<(SourceTable, String)>,
    pub(super) fitness_checked: Instant,
    pub(super) releases: watch::Receiver<Arc<ParsedDefinitions>>,
    /// The definitions in use, with their lineage.
    pub(super) in_use: (Arc<ParsedDefinitions>, Lineage),
    /// The tables that are stale only because their definitions ask for other columns.
    pub(super) to_backfill: BTreeSet<String>,
    pub(super) repair: Option<TableRepair>,
    /// When the tables whose repair has failed are tried again, by their indexes.
    pub(super) retries: BTreeMap<usize, tokio::time::Instant>,
    pub(super) batch: OpenBatch,
    /// The old slots that the log may forget.
    pub(super) cleared_slots: UnboundedReceiver<OldSlot>,
}

/// Reads the source until something changes or fails.
pub(super) async fn run(mut batch: OpenBatch) -> Result<Infallible, SourceError> {
    forget_unnamed(&mut batch).await?;
    let source = batch.services.source.settings.clone().ok_or(SourceError::NoDatabase)?;
    let services = Arc::clone(&batch.services);
    services.source.warn("address", address_of(&source)?.refusals);
    let mut database = SourceDatabase::connect(&source).await?;
    if batch.definitions.is_empty() && batch.state.database.is_empty() {
        return Err(SourceError::NoTables);
    }
    database.check_server()?;
    database.identify().await?;
    let database = Arc::new(database);
    let (cleared, cleared_slots) = unbounded_channel();
    let mut session = SourceSession {
        database: Arc::clone(&database),
        tables: Vec::new(),
        unfit: Vec::new(),
        fitness_checked: Instant::now(),
        releases: services.source.definitions.subscribe(),
        in_use: Default::default(),
        to_backfill: BTreeSet::new(),
        repair: None,
        retries: BTreeMap::new(),
        batch,
        cleared_slots,
    };
    session.take_release().await?;
    let prepared = session.prepare(&source).await;
    let old = session.batch.state.old_slots.clone();
    // A source that cannot go on drops no old slot, since its operator may want to go back.
    prepared.inspect_err(|_| old_slots::report(&old, &services.source))?;
    let searches = session.tables.iter().filter_map(SkippedEventSearch::of).collect();
    tokio::select! {
        ended = Box::pin(follow(session)) => ended,
        never = Box::pin(old_slots::clear(old, &database, &source, &services.source, cleared)) => Ok(never),
        never = Box::pin(skipped_events::report(searches, &database, &services)) => Ok(never),
    }
}

async fn follow(mut session: SourceSession) -> Result<Infallible, SourceError> {
    session.batch.guard =
        Some(CatalogGuard::new(Arc::clone(&session.database), &session.tables).await?);
    loop {
        while session.needs_hold() {
            Box::pin(session.reconcile()).await?;
        }
        session.enter(SourcePhase::CatchingUp);
        Box::pin(session.stream(None)).await?;
        session.batch.write().await?;
    }
}

/// Makes the tables stale that the definitions no longer name, since their changes are not read.
async fn forget_unnamed(batch: &mut OpenBatch) -> Result<(), SourceError> {
    for (name, state) in &mut batch.state.tables {
        if batch.definitions.iter().all(|it| it.name != *name) {
            state.shape = None;
            state.form.iter_mut().for_each(|form| form.has_other_rows = true);
        }
    }
    let is_named = |place: &String| batch.definitions.iter().any(|it| it.place() == *place);
    batch.state.isolated.retain(|place, _| is_named(place));
    batch.state.blocked.retain(is_named);
    if batch.definitions.is_empty() && batch.services.node.writer.hold.borrow().is_on() {
        logging::warn!("a transaction of the source stays incomplete, since no table is named");
        batch.cursor.changes = 0;
        batch.write().await?;
    }
    batch.write_state().await
}

impl SourceSession {
    pub(super) fn enter(&self, phase: SourcePhase) {
        self.batch.services.source.report(|status| {
            status.phase = phase;
            status.problem = None;
            status.copied_rows = 0;
        });
    }

    /// Checks the database, and gives it the publications and a slot that goes on at the cursor.
    async fn prepare(&mut self, source: &Source) -> Result<(), SourceError> {
        let definitions = self.batch.definitions.clone();
        self.note_slot();
        self.check_identity(source)?;
        self.report_enums().await?;
        // While another log reads the slot, the publications are that one's.
        let slot = self.database.free_slot().await?;
        let harmful = self.database.unpublish(&definitions).await?;
        self.batch.services.source.warn("publications", harmful);
        if definitions.is_empty() {
            return Err(SourceError::NoTables);
        }
        self.adopt_tables().await?;
        let sql = self.database.publishing_sql(&self.tables).await?;
        if !sql.is_empty() {
            self.check_outboxes(source, |table| !table.is_published)?;
            self.database.run(&sql).await?;
            self.adopt_tables().await?;
        }
        if self.tables.iter().any(|table| !table.is_published) {
            return Err(SourceError::Changed);
        }
        let mut publications = Vec::new();
        for name in self.database.publication_names() {
            publications.extend(self.database.publication(&name).await?.map(|it| it.oid));
        }
        if publications == self.batch.state.publications
            && self.goes_on(slot)
            && self.batch.cursor.lsn <= self.database.wal_end().await?
        {
            return self.batch.write().await;
        }
        self.check_outboxes(source, |_| true)?;
        let is_slot_ahead = slot.is_some_and(|it| self.batch.cursor.lsn < it.confirmed);
        if is_slot_ahead && publications == self.batch.state.publications {
            self.repeat_first_copies();
        }
        self.replace_slot(slot, publications).await
    }

    /// Returns true if a slot has all changes after the cursor. `PostgreSQL` would skip the others in silence.
    pub(super) fn goes_on(&self, slot: Option<ReplicationSlot>) -> bool {
        slot.is_some_and(|slot| !slot.is_lost && slot.confirmed <= self.batch.cursor.lsn)
    }

    /// Makes the next copy of each plain table history, for a log that has lost its last changes.
    /// Reactions may have acted on those, and would do so again under other ids.
    fn repeat_first_copies(&mut self) {
        for table in self.tables.iter().filter(|table| !table.has_events()) {
            self.batch.state_of(table).is_copied = false;
            self.batch.state.is_restored = true;
        }
    }

    /// Remembers the slot that is in use, and the one before if that is elsewhere.
    fn note_slot(&mut self) {
        let OpenBatch { state, cursor, .. } = &mut self.batch;
        let place = self.database.slot_place();
        state.old_slots.extend(state.slot.take().map(|last| last.leave(cursor.lsn)));
        state.old_slots.retain(|old| !old.place.is(&place));
        state.slot = Some(place);
    }

    /// Refuses another database than the log has, since its rows would replace all others.
    fn check_identity(&mut self, source: &Source) -> Result<(), SourceError> {
        let system = &self.database.server.system;
        let found = format!("{system}/{}", self.database.server.database);
        let known = &self.batch.state.database;
        if !known.is_empty() && *known != found {
            self.check_gap(
                source,
                format!("expected the system and database {known}, found {found}"),
            )?;
            self.batch.state.publications.clear();
        }
        self.batch.state.database = found;
        Ok(())
    }

    fn check_gap(&self, source: &Source, cause: String) -> Result<(), SourceError> {
        let lsn = format_lsn(self.batch.cursor.lsn);
        if source.accepted_gap.as_ref() == Some(&lsn) {
            Ok(())
        } else {
            Err(SourceError::Gap { cause, lsn })
        }
    }

    /// Returns an error if an outbox has missed changes, since a copy does not have its deleted rows.
    fn check_outboxes(
        &self,
        source: &Source,
        has_missed: impl Fn(&FollowedTable) -> bool,
    ) -> Result<(), SourceError> {
        let is_copied = |table: &FollowedTable| {
            self.batch.state.tables.get(table.name()).is_some_and(|it| it.is_copied)
        };
        let outbox =
            self.tables.iter().find(|it| it.is_outbox() && is_copied(it) && has_missed(it));
        outbox.map_or(Ok(()), |outbox| {
            let place = outbox.definition.place();
            self.check_gap(
                source,
                format!("{place}: the slot lacks changes, and deleted rows cannot be read again"),
            )
        })
    }

    async fn replace_slot(
        &mut self,
        old: Option<ReplicationSlot>,
        publications: Vec<u32>,
    ) -> Result<(), SourceError> {
        self.enter(SourcePhase::Copying);
        // This write fails on a deposed node, which must not drop the slot of its successor.
        self.give_up_slot().await?;
        if old.is_some() || 0 < self.batch.cursor.lsn {
            logging::warn!("the slot does not go on where the log ends, and is made anew");
        }
        if old.is_some() {
            self.database.drop_slot(&self.database.slot_name()).await?;
        }
        if !self.database.server.has_wal_limit {
            logging::warn!("{}", self.database.wal_warning());
        }
        let lsn = self.create_slot().await?;
        self.batch.cursor = WalCursor { lsn, ..WalCursor::default() };
        self.batch.state.publications = publications;
        self.batch.write().await
    }

    /// Creates the slot, which waits for the open transactions of the database. Returns its LSN.
    async fn create_slot(&mut self) -> Result<u64, SourceError> {
        let services = Arc::clone(&self.batch.services);
        let mut creating = pin!(self.database.create_slot(&services.source));
        if let Ok(created) = timeout(MAX_HOLD, &mut creating).await {
            return created;
        }
        self.batch.block_tables().await?;
        creating.await
    }

    /// Records that the slot is of no use, so that every table is stale.
    pub(super) async fn give_up_slot(&mut self) -> Result<(), SourceError> {
        self.batch.state.publications.clear();
        self.to_backfill.clear();
        for state in self.batch.state.tables.values_mut() {
            state.shape = None;
        }
        self.batch.write().await
    }

    /// Notes that the cursor has passed all DDL that led to the present shapes.
    pub(super) fn settle_shapes(&mut self) {
        for table in &self.tables {
            if let Some(known) = &mut self.batch.state_of(table).shape {
                known.clone_from(&table.shape);
            }
        }
    }
}
