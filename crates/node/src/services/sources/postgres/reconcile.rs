//! Reads stale tables in a snapshot, and appends what differs from the log.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::pin::pin;
use std::time::Duration;

use everview_core::json::Json;
use everview_core::{Key, NewEvent, Position, Value};
use everview_protocol::wire::SourcePhase;
use futures_util::TryStreamExt as _;
use postgres_protocol::escape::escape_literal;
use tokio::time::sleep;
use tokio_postgres::SimpleQueryMessage;

use super::batch::{OpenBatch, is_deletion};
use super::catalog::unfit;
use super::database::SourceDatabase;
use super::error::SourceError;
use super::progress::WalCursor;
use super::session::SourceSession;
use super::table::{FollowedTable, SourceCell};
use crate::platform::{clock, logging};
use crate::services::reactions::{ImportStage, ImportStep};
use crate::views::source_of;
use crate::writer::WriteError;

/// How often a copy asks whether it keeps somebody waiting.
const WAITER_POLL_INTERVAL: Duration = Duration::from_millis(500);

const WAITER: &str = "
    SELECT min(pid)::text FROM pg_locks
    WHERE NOT granted AND locktype = 'relation' AND $1::int = ANY (pg_blocking_pids(pid))";

/// The number of events that are read from the log at a time, and of rows between two reports.
const PAGE: usize = 1_000;

impl SourceSession {
    /// Brings all tables to one moment of the database, as a single transaction.
    pub(super) async fn reconcile(&mut self) -> Result<(), SourceError> {
        self.enter(SourcePhase::Copying);
        let snapshot = self.database.another().await?;
        let watcher = self.database.another().await?;
        let pid = snapshot.ask("SELECT pg_backend_pid()::text", &[]).await?;
        let slot = self.database.export_snapshot(&self.batch.services.source).await?;
        let name = escape_literal(&slot.snapshot);
        snapshot
            .run(&format!(
                "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SET TRANSACTION SNAPSHOT {name}"
            ))
            .await?;
        let lsn = slot.lsn;
        drop(slot);
        tokio::select! {
            compared = snapshot.cancel.during(Box::pin(self.compare(&snapshot, lsn))) => compared,
            Err(error) = make_way(&watcher, pid) => Err(error),
        }
    }

    async fn compare(&mut self, snapshot: &SourceDatabase, lsn: u64) -> Result<(), SourceError> {
        self.adopt(snapshot.tables(&self.batch.definitions).await?)?;
        let mut locked = BTreeSet::new();
        for table in self.tables.iter().filter(|table| self.batch.is_stale(table.name())) {
            // A table that is rewritten after the snapshot looks empty in it. This locks it against that.
            snapshot.run(&format!("{} LIMIT 0", table.select())).await?;
            self.database.check_unchanged(table).await?;
            if !table.is_published {
                return Err(SourceError::Changed);
            }
            locked.insert(table.name().to_owned());
        }
        self.stream(Some(lsn)).await?;
        let Self { tables, batch, .. } = self;
        for table in tables.iter_mut().filter(|table| locked.contains(table.name())) {
            logging::info!(table = table.name(), "a table of the source is compared with the log");
            copy(table, snapshot, batch).await?;
        }
        let mut has_first_copy = false;
        for table in tables.iter().filter(|table| locked.contains(table.name())) {
            let state = batch.state_of(table);
            state.shape = Some(table.shape.clone());
            has_first_copy |= !std::mem::replace(&mut state.is_copied, true);
        }
        let is_restored = std::mem::take(&mut batch.state.is_restored);
        batch.commit(WalCursor { changes: 0, ..batch.cursor });
        batch.write().await?;
        if has_first_copy {
            batch
                .services
                .announce_import(&ImportStep::of_copy(ImportStage::End, is_restored))
                .await?;
        }
        Ok(())
    }
}

/// Fails when DDL waits for the process of a copy. All queries of the application would queue behind it.
async fn make_way(database: &SourceDatabase, pid: i32) -> Result<Infallible, SourceError> {
    loop {
        sleep(WAITER_POLL_INTERVAL).await;
        if let Some(waiter) = database.ask(WAITER, &[&pid.to_string()]).await? {
            return Err(SourceError::InTheWay(waiter));
        }
    }
}

async fn copy(
    table: &mut FollowedTable,
    snapshot: &SourceDatabase,
    batch: &mut OpenBatch,
) -> Result<(), SourceError> {
    let time = clock::now();
    let is_first = !batch.state_of(table).is_copied;
    let mut unseen = BTreeSet::new();
    if !table.has_events() {
        unseen = keys_in_log(table, batch).await?;
        batch.state_of(table).notices.clear();
    }
    let mut rows = pin!(snapshot.client.simple_query_raw(&table.select()).await?);
    let mut count = 0;
    while let Some(message) = rows.try_next().await? {
        let SimpleQueryMessage::Row(row) = message else { continue };
        count += 1;
        if count % PAGE == 0 {
            batch.services.source.report(|status| status.copied_rows += PAGE as u64);
        }
        let cell =
            |index| row.try_get(index).map(|text| text.map_or(SourceCell::Null, SourceCell::Text));
        let cells: Vec<_> = (0..table.columns.len()).map(cell).collect::<Result<_, _>>()?;
        let event = if table.has_events() {
            batch.event_in(table, &cells)
        } else {
            difference(table, &cells, &mut unseen, batch)?
        };
        let Some(event) = event else { continue };
        let mut event = batch.complete(event, time);
        if is_first {
            // A follower keeps a whole transaction in memory, and a history has no bound.
            event.is_end =
                table.has_events() && batch.state.tables.values().all(|it| !it.is_copied);
            batch.add_history(event).await?;
        } else {
            batch.add(vec![event]).await?;
        }
    }
    for key in unseen {
        let event = batch.complete(table.deletion(&key), time);
        batch.add(vec![event]).await?;
    }
    Ok(())
}

/// Returns the event that a row needs, unless the log has it as it is.
fn difference(
    table: &FollowedTable,
    cells: &[SourceCell<'_>],
    unseen: &mut BTreeSet<Key>,
    batch: &mut OpenBatch,
) -> Result<Option<NewEvent>, SourceError> {
    let max_bytes = batch.max_row_bytes;
    let notices = &mut batch.state_of(table).notices;
    let Some(key) = table.key(cells, notices) else { return Ok(None) };
    let stream = table.stream(&key);
    let data = table.row(cells, max_bytes, notices);
    if !unseen.remove(&key[..]) {
        return Ok(Some(table.change("inserted", stream, data)));
    }
    let is_same = batch.last_row(&stream)?.is_some_and(|last| last == data);
    Ok((!is_same).then(|| table.change("updated", stream, data)))
}

/// Returns the keys of a table's rows: those of its view, changed by the events that it lacks.
async fn keys_in_log(
    table: &FollowedTable,
    batch: &mut OpenBatch,
) -> Result<BTreeSet<Key>, SourceError> {
    let (mut after, mut keys) = keys_in_view(table, batch).await?;
    let source = source_of(table.name());
    let mut take = |event: &NewEvent| {
        let data =
            Some(event).filter(|it| it.source == source).and_then(|it| Json::parse(&it.data).ok());
        let key = table.definition.key.iter().map(|name| Value::from_json(data?.get(name)?));
        match key.collect::<Option<Key>>() {
            Some(key) if is_deletion(event) => _ = keys.remove(&key),
            key => keys.extend(key),
        }
    };
    loop {
        let records = batch.reader.read(after, PAGE)?;
        let Some(last) = records.last() else { break };
        after = last.position;
        for record in records.iter().filter(|record| record.json.contains(&source)) {
            take(&record.stored_event()?);
        }
        tokio::task::yield_now().await;
    }
    batch.unwritten().for_each(take);
    Ok(keys)
}

async fn keys_in_view(
    table: &FollowedTable,
    batch: &OpenBatch,
) -> Result<(Position, BTreeSet<Key>), SourceError> {
    let views = &batch.services.node.views;
    while views.catch_up().await {
        let name = table.name().to_owned();
        let found = views.run_on_latest(move |engine| {
            let view = engine.view(&name).filter(|view| view.failure().is_none());
            let keys = || Some(view?.keyed(0, usize::MAX).map(|(key, _)| key).collect());
            engine.building().is_none().then(|| (engine.position(), keys()))
        });
        match found.await.map_err(|_| WriteError::Stopped)? {
            Some((position, Some(keys))) => return Ok((position, keys)),
            Some((_, None)) => break,
            None => {}
        }
    }
    Err(unfit(&table.definition, "its view has failed, so it cannot be compared: /views says why"))
}
