//! Compares the rows of one table with the log, and collects the events for what differs.
//!
//! A difference is news for reactions, unless a release or a migration has made it for all rows: a new column,
//! a replaced one, another `where`, or a key of another type. A row that has both gets two events, the history first.

use std::collections::{BTreeMap, BTreeSet};

use everview_core::json::{Json, quote};
use everview_core::{Key, NewEvent, Position, Timestamp, Value};

use super::batch::{HistoryKind, OpenBatch, is_deletion};
use super::catalog::unfit;
use super::error::SourceError;
use super::row_filter::RowVerdict;
use super::snapshot::CopiedRow;
use super::table::{FollowedTable, FormChange, SourceCell};
use crate::feed::WHOLE_ROW;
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
    /// True if the stream will bring all changes since the last events, so that only the form is compared.
    is_backfill: bool,
}

/// A row of the snapshot that belongs into the log.
struct ComparedRow {
    key: Vec<Value>,
    stream: String,
    data: String,
}

impl TableComparison {
    pub(super) async fn begin(
        table: &FollowedTable,
        batch: &mut OpenBatch,
        is_backfill: bool,
    ) -> Result<Self, SourceError> {
        logging::info!(table = table.name(), "a table of the source is compared with the log");
        let mut unseen: BTreeMap<_, Vec<_>> = BTreeMap::new();
        if !table.has_events() && !is_backfill {
            for key in keys_in_log(table, batch).await? {
                unseen.entry(table.stream(&key)).or_insert_with(|| Vec::with_capacity(1)).push(key);
            }
            let state = batch.state_of(table);
            state.notices.clear();
            state.unknown.clear();
            state.note_dropped(table);
        }
        Ok(Self { time: clock::now(), unseen, is_backfill })
    }

    pub(super) async fn add(
        &mut self,
        table: &mut FollowedTable,
        rows: &[CopiedRow],
        batch: &mut OpenBatch,
    ) -> Result<(), SourceError> {
        for row in rows {
            let cells =
                row.iter().map(|it| it.as_deref().map_or(SourceCell::Null, SourceCell::of_bytes));
            let cells: Vec<_> = cells.collect();
            if table.has_events() {
                let event = batch.event_in(table, &cells);
                self.collect(table, event, None, batch).await?;
            } else if let Some(row) = self.admitted(table, &cells, batch)? {
                if self.is_backfill {
                    self.backfill(table, row, batch).await?;
                } else {
                    self.compare(table, row, batch).await?;
                }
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
        let deletions = self.unseen.values().flatten().map(|key| table.deletion(key));
        self.collect(table, deletions, history_of_rows(table), batch).await
    }

    async fn collect(
        &self,
        table: &FollowedTable,
        events: impl IntoIterator<Item = NewEvent>,
        kind: Option<HistoryKind>,
        batch: &mut OpenBatch,
    ) -> Result<(), SourceError> {
        let is_first = !batch.state_of(table).is_copied;
        for event in events {
            let mut event = batch.complete(event, self.time);
            // A follower keeps a whole transaction in memory, and a history has no bound.
            event.is_end = is_first
                && table.has_events()
                && batch.state.tables.values().all(|it| !it.is_copied);
            batch.add_compared(event, kind.or(is_first.then_some(HistoryKind::FirstCopy))).await?;
        }
        Ok(())
    }

    /// Returns a row unless it is left out, and notes its unknown values.
    fn admitted(
        &self,
        table: &FollowedTable,
        cells: &[SourceCell<'_>],
        batch: &mut OpenBatch,
    ) -> Result<Option<ComparedRow>, SourceError> {
        // The stream decides which rows of a backfill come and go.
        let verdict = if self.is_backfill {
            Some(RowVerdict::Admitted)
        } else {
            batch.admits(table, cells.iter().copied().map(Some))
        };
        if verdict == Some(RowVerdict::Refused) {
            return Ok(None);
        }
        let max_bytes = batch.max_row_bytes;
        let key = table.key(cells, &mut batch.state_of(table).notices);
        let is_admitted = verdict == Some(RowVerdict::Admitted);
        if key.is_none() || !is_admitted {
            batch.note_unknown(
                table,
                key.as_deref().unwrap_or_default(),
                &[WHOLE_ROW.into()],
                |_| false,
            );
        }
        let Some(key) = key.filter(|_| is_admitted) else { return Ok(None) };
        let stream = table.stream(&key);
        let mut lost = Vec::new();
        let data =
            table.row_with_losses(cells, max_bytes, &mut batch.state_of(table).notices, &mut lost);
        if !lost.is_empty() && (!self.is_backfill || batch.last_row(&stream)?.is_some()) {
            batch.note_unknown(table, &key, &lost, |_| false);
        }
        Ok(Some(ComparedRow { key, stream, data }))
    }

    /// Gives the last event of a row the present form. Its other values are left to the stream.
    async fn backfill(
        &self,
        table: &FollowedTable,
        ComparedRow { stream, data, .. }: ComparedRow,
        batch: &mut OpenBatch,
    ) -> Result<(), SourceError> {
        let Some(last) = batch.last_row(&stream)? else { return Ok(()) };
        let filled = Some(in_form_of(&data, &last, &[])).filter(|it| *it != last);
        let event = filled.map(|data| table.change("updated", stream, data));
        self.collect(table, event, Some(HistoryKind::FirstCopy), batch).await
    }

    /// Collects the events that a row needs, unless the log has it as it is.
    async fn compare(
        &mut self,
        table: &FollowedTable,
        ComparedRow { key, stream, data }: ComparedRow,
        batch: &mut OpenBatch,
    ) -> Result<(), SourceError> {
        let known = self.unseen.remove(&stream).unwrap_or_default();
        let is_inserted = table.touched.get(&stream).copied();
        let event = |action, data: &str| Some(table.change(action, stream.clone(), data.into()));
        if known.is_empty() {
            let kind = history_of_rows(table).filter(|_| is_inserted != Some(true));
            return self.collect(table, event("inserted", &data), kind, batch).await;
        }
        let last = batch.last_row(&stream)?.map(|last| with_points_of(&data, last));
        if last.as_ref() == Some(&data) && known.len() == 1 {
            return Ok(());
        }
        last.iter().try_for_each(|last| check_filled(table, last, &data))?;
        let replaced: Vec<_> = table.definition.key.iter().chain(&table.replaced_columns).collect();
        let mut earlier = last.as_ref().map(|last| in_form_of(&data, last, &replaced));
        if !matches!(&known[..], [only] if only[..].cmp(&key).is_eq()) {
            // Unless the application has changed the row too, all its differences are those of the migration.
            let moved = earlier.take_if(|_| is_inserted.is_some()).unwrap_or_else(|| data.clone());
            // The stream of a row must not end with the deletion of its former key.
            let events =
                known.iter().map(|key| table.deletion(key)).chain(event("inserted", &moved));
            self.collect(table, events, Some(HistoryKind::Repeated), batch).await?;
            earlier = Some(moved);
        } else if let Some(filled) = earlier.as_ref().filter(|_| earlier != last) {
            self.collect(table, event("updated", filled), Some(HistoryKind::FirstCopy), batch)
                .await?;
        }
        let update = event("updated", &data).filter(|_| earlier.as_ref() != Some(&data));
        self.collect(table, update, None, batch).await
    }
}

/// Refuses a row that has lost its value with a replaced column. A new column is NULL until it is filled, and
/// would lift a ban or make a paid invoice look unpaid.
fn check_filled(table: &FollowedTable, last: &str, present: &str) -> Result<(), SourceError> {
    let has_value = |row: &str, name: &str| {
        Json::parse(row).ok().and_then(|it| it.get(name)).is_some_and(|it| it.text() != "null")
    };
    let is_lost = |name: &&String| has_value(last, name) && !has_value(present, name);
    let Some(name) = table.replaced_columns.iter().find(is_lost) else { return Ok(()) };
    let problem = format!(
        "`{name}` is a new column, and is NULL where the view has a value that permissions, visitors or reactions rely on: \
         fill it. If NULL is meant, set that once the table is current again"
    );
    Err(unfit(&table.definition, problem))
}

/// Returns the kind of the events for rows that only the log or only the table has.
const fn history_of_rows(table: &FollowedTable) -> Option<HistoryKind> {
    match table.change {
        FormChange { has_other_key: true, .. } => Some(HistoryKind::Repeated),
        FormChange { has_other_rows: true, .. } => Some(HistoryKind::FirstCopy),
        _ => None,
    }
}

/// Returns `last` with `7.0` for each `7` that `present` spells so. Earlier releases wrote no point into a whole
/// decimal, and the row has not changed by that.
fn with_points_of(present: &str, last: String) -> String {
    if last == present || !present.contains(".0") {
        return last;
    }
    let (Ok(present), Ok(columns)) = (Json::parse(present), Json::parse(&last)) else {
        return last;
    };
    let mut row = String::from("{");
    for (name, value) in columns.members() {
        row.push_str(if row.len() > 1 { "," } else { "" });
        quote(&name, &mut row);
        row.push(':');
        let is_same = |it: &Json<'_>| it.text().strip_suffix(".0") == Some(value.text());
        row.push_str(present.get(&name).filter(is_same).unwrap_or(value).text());
    }
    row + "}"
}

/// Returns a row with the columns of `present`. They have their values in `last`, apart from those that it
/// lacks and from the `replaced` ones.
fn in_form_of(present: &str, last: &str, replaced: &[&String]) -> String {
    let (Ok(columns), Ok(last)) = (Json::parse(present), Json::parse(last)) else {
        return present.into();
    };
    let mut row = String::new();
    for (name, value) in columns.members() {
        row.push(if row.is_empty() { '{' } else { ',' });
        quote(&name, &mut row);
        row.push(':');
        let earlier = last.get(&name).filter(|_| replaced.iter().all(|it| **it != name));
        row.push_str(earlier.unwrap_or(value).text());
    }
    row + "}"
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
            // The view of a staged table comes with its release, so only the log has its keys.
            let Some(view) = engine.view(&name) else {
                return Some((Position::START, Some(BTreeSet::new())));
            };
            let view = Some(view).filter(|view| view.failure().is_none());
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

#[cfg(test)]
mod tests {
    use super::with_points_of;

    #[test]
    fn a_point_that_an_earlier_release_left_out_is_no_change() {
        let last = r#"{"id":1,"price":7,"weight":2}"#;
        let found = with_points_of(r#"{"id":1,"price":7.0,"weight":3.0}"#, last.into());
        assert_eq!(found, r#"{"id":1,"price":7.0,"weight":2}"#);
    }
}
