//! Compares the rows of one table with the log, and collects the events for what differs.

use std::collections::{BTreeMap, BTreeSet};

use everview_core::json::Json;
use everview_core::{Key, NewEvent, Position, Timestamp, Value};

use super::batch::{OpenBatch, is_deletion};
use super::catalog::unfit;
use super::error::SourceError;
use super::snapshot::CopiedRow;
use super::table::{FollowedTable, SourceCell};
use crate::platform::{clock, logging};
use crate::views::source_of;
use crate::writer::WriteError;

/// The number of events that are read from the log at a time.
const PAGE: usize = 1_000;

pub(super) struct TableComparison {
    time: Timestamp,
    /// The keys of the log that no row has had so far, by their streams. A stream has several if the key
    /// has changed its type.
    unseen: BTreeMap<String, Vec<Key>>,
}

impl TableComparison {
    pub(super) async fn begin(
        table: &FollowedTable,
        batch: &mut OpenBatch,
    ) -> Result<Self, SourceError> {
        logging::info!(table = table.name(), "a table of the source is compared with the log");
        let mut unseen: BTreeMap<_, Vec<_>> = BTreeMap::new();
        if !table.has_events() {
            for key in keys_in_log(table, batch).await? {
                unseen.entry(table.stream(&key)).or_insert_with(|| Vec::with_capacity(1)).push(key);
            }
            batch.state_of(table).notices.clear();
        }
        Ok(Self { time: clock::now(), unseen })
    }

    pub(super) async fn add(
        &mut self,
        table: &mut FollowedTable,
        rows: &[CopiedRow],
        batch: &mut OpenBatch,
    ) -> Result<(), SourceError> {
        let is_first = !batch.state_of(table).is_copied;
        for row in rows {
            let cells =
                row.iter().map(|it| it.as_deref().map_or(SourceCell::Null, SourceCell::of_bytes));
            let cells: Vec<_> = cells.collect();
            let event = if table.has_events() {
                batch.event_in(table, &cells)
            } else {
                self.difference(table, &cells, batch).await?
            };
            let Some(event) = event else { continue };
            let mut event = batch.complete(event, self.time);
            if is_first {
                // A follower keeps a whole transaction in memory, and a history has no bound.
                event.is_end =
                    table.has_events() && batch.state.tables.values().all(|it| !it.is_copied);
                batch.add_history(event).await?;
            } else {
                batch.add(vec![event]).await?;
            }
        }
        batch.services.source.report(|status| status.copied_rows += rows.len() as u64);
        Ok(())
    }

    pub(super) async fn end(
        self,
        table: &FollowedTable,
        batch: &mut OpenBatch,
    ) -> Result<(), SourceError> {
        self.delete(table, self.unseen.values().flatten(), batch).await
    }

    async fn delete(
        &self,
        table: &FollowedTable,
        keys: impl IntoIterator<Item = &Key>,
        batch: &mut OpenBatch,
    ) -> Result<(), SourceError> {
        for key in keys {
            let event = batch.complete(table.deletion(key), self.time);
            batch.add(vec![event]).await?;
        }
        Ok(())
    }

    /// Returns the event that a row needs, unless the log has it as it is.
    async fn difference(
        &mut self,
        table: &FollowedTable,
        cells: &[SourceCell<'_>],
        batch: &mut OpenBatch,
    ) -> Result<Option<NewEvent>, SourceError> {
        if batch.admits(table, cells.iter().copied().map(Some)) != Some(true) {
            return Ok(None);
        }
        let max_bytes = batch.max_row_bytes;
        let notices = &mut batch.state_of(table).notices;
        let Some(key) = table.key(cells, notices) else { return Ok(None) };
        let stream = table.stream(&key);
        let data = table.row(cells, max_bytes, notices);
        let known = self.unseen.remove(&stream).unwrap_or_default();
        if !matches!(&known[..], [only] if only[..].cmp(&key).is_eq()) {
            // The stream of a row must not end with the deletion of its former key.
            self.delete(table, &known, batch).await?;
            return Ok(Some(table.change("inserted", stream, data)));
        }
        let is_same = batch.last_row(&stream)?.is_some_and(|last| last == data);
        Ok((!is_same).then(|| table.change("updated", stream, data)))
    }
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
