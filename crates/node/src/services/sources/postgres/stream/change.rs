//! The events for an insert, an update or a delete.

use everview_core::NewEvent;
use everview_core::json::Json;
use pg_walstream::{ColumnInfo, TupleData};

use crate::services::sources::postgres::batch::OpenBatch;
use crate::services::sources::postgres::error::SourceError;
use crate::services::sources::postgres::table::{FollowedTable, SourceCell};

#[derive(Debug, Clone, Copy)]
pub(super) struct SentChange<'a> {
    /// The old key or the whole old row. An update may lack it if the key stays.
    pub(super) old: Option<&'a TupleData>,
    pub(super) new: Option<&'a TupleData>,
    pub(super) is_insert: bool,
}

/// The values of a table's columns. The server leaves out large ones that have not changed.
type SentRow<'a> = Vec<Option<SourceCell<'a>>>;

impl SentChange<'_> {
    /// Returns its events. If it cannot be understood, the table is stale instead.
    pub(super) async fn events(
        self,
        table: &mut FollowedTable,
        sent: &[ColumnInfo],
        batch: &mut OpenBatch,
    ) -> Result<Vec<NewEvent>, SourceError> {
        let state = batch.state_of(table);
        // The copy brings the events of a stale table in their order, but not those of an outbox.
        let waits_for_copy = state.shape.is_none() && !table.is_outbox();
        if !state.is_copied || table.has_events() && (waits_for_copy || !self.is_insert) {
            return Ok(Vec::new());
        }
        let Some(places) = places(table, sent) else {
            state.shape = None;
            if table.is_outbox() {
                state
                    .notices
                    .insert("rows that lacked a column are missing if they were deleted".into());
            }
            return Ok(Vec::new());
        };
        let old = self.old.map(|tuple| cells(tuple, &places)).transpose()?;
        let new = self.new.map(|tuple| cells(tuple, &places)).transpose()?;
        if table.has_events() {
            return Ok(new
                .and_then(|new| batch.event_in(table, &or_null(&new)))
                .into_iter()
                .collect());
        }
        self.row_events(table, old, new, batch).await
    }

    async fn row_events<'a>(
        self,
        table: &FollowedTable,
        old: Option<SentRow<'a>>,
        mut new: Option<SentRow<'a>>,
        batch: &mut OpenBatch,
    ) -> Result<Vec<NewEvent>, SourceError> {
        for (cell, before) in new.iter_mut().flatten().zip(old.iter().flatten()) {
            *cell = cell.or(before.filter(|before| matches!(before, SourceCell::Text(_))));
        }
        let mut values = new.iter().flatten().zip(&table.columns);
        if values.any(
            |it| matches!(it, (Some(SourceCell::Text(text)), column) if column.has_old_label(text)),
        ) {
            batch.state_of(table).shape = None;
        }
        let notices = &mut batch.state_of(table).notices;
        let key = new.as_ref().and_then(|new| table.key(&or_null(new), notices));
        let old_key = old.map_or_else(|| key.clone(), |old| table.key(&or_null(&old), notices));
        let stream = key.map(|key| table.stream(&key));
        let old_stream = old_key.as_ref().map(|key| table.stream(key));
        let is_update = !self.is_insert && stream == old_stream;
        let mut events: Vec<_> = old_key
            .filter(|_| stream != old_stream)
            .map(|key| table.deletion(&key))
            .into_iter()
            .collect();
        let (Some(new), Some(stream)) = (new, stream) else { return Ok(events) };
        let last = match old_stream.filter(|_| !self.is_insert) {
            Some(old_stream) => batch.last_row(&old_stream)?,
            None => None,
        };
        let kept = |name: &str| Json::parse(last.as_deref()?).ok()?.get(name).map(SourceCell::Kept);
        let filled =
            new.iter().zip(&table.columns).map(|(cell, it)| cell.or_else(|| kept(&it.name)));
        let Some(filled) = filled.collect::<Option<Vec<_>>>() else {
            if !batch.services.node.writer.is_erased(stream).await? {
                batch.state_of(table).shape = None;
            }
            return Ok(events);
        };
        let data = table.row(&filled, batch.max_row_bytes, &mut batch.state_of(table).notices);
        if !is_update || last.as_ref() != Some(&data) {
            events.push(table.change(if is_update { "updated" } else { "inserted" }, stream, data));
        }
        Ok(events)
    }
}

/// Returns the places of a table's columns among those that are sent, if it had them at that time.
fn places(table: &FollowedTable, sent: &[ColumnInfo]) -> Option<Vec<usize>> {
    let key_length = table.definition.key.len();
    let places = table.columns.iter().enumerate().map(|(index, column)| {
        let place =
            column.fixed_place.or_else(|| sent.iter().position(|it| *it.name == column.name))?;
        let found = sent.get(place)?;
        let has_type =
            column.shape.has_type(found.type_id) || table.is_outbox() && !column.is_array();
        (has_type && (key_length <= index || found.is_key())).then_some(place)
    });
    places.collect()
}

fn cells<'a>(tuple: &'a TupleData, places: &[usize]) -> Result<SentRow<'a>, SourceError> {
    let cell = |place: &usize| match tuple.get_column(*place)? {
        value if value.is_unchanged() => Some(None),
        value if value.is_null() => Some(Some(SourceCell::Null)),
        value => Some(Some(SourceCell::Text(str::from_utf8(value.as_bytes()).ok()?))),
    };
    places.iter().map(cell).collect::<Option<_>>().ok_or(SourceError::Unexpected("a row in UTF-8"))
}

fn or_null<'a>(row: &SentRow<'a>) -> Vec<SourceCell<'a>> {
    row.iter().map(|cell| cell.unwrap_or(SourceCell::Null)).collect()
}
