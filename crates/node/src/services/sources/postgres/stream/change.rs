//! The events for an insert, an update or a delete.

use std::borrow::Cow;

use everview_core::NewEvent;
use everview_core::json::Json;
use pg_walstream::{ColumnInfo, TupleData};

use crate::feed::WHOLE_ROW;
use crate::services::sources::postgres::batch::OpenBatch;
use crate::services::sources::postgres::error::SourceError;
use crate::services::sources::postgres::row_filter::RowVerdict;
use crate::services::sources::postgres::table::{FollowedTable, SourceCell, TableNotices};

#[derive(Debug, Clone, Copy)]
pub(super) struct SentChange<'a> {
    /// The old key or the whole old row. An update may lack it if the key stays.
    pub(super) old: Option<&'a TupleData>,
    pub(super) new: Option<&'a TupleData>,
    pub(super) is_insert: bool,
}

/// The values of a table's columns. The server leaves out large ones that have not changed.
type SentRow<'a> = Vec<Option<SourceCell<'a>>>;

/// A change with only the columns that a table reads.
#[derive(Debug)]
pub(in crate::services::sources::postgres) struct RowChange<'a> {
    old: Option<Vec<SentValue<'a>>>,
    new: Option<Vec<SentValue<'a>>>,
    is_insert: bool,
}

#[derive(Debug)]
enum SentValue<'a> {
    Unchanged,
    Null,
    Text(Cow<'a, [u8]>),
}

impl<'a> SentChange<'a> {
    /// Returns the values of a table's columns, if it had these columns at that time.
    pub(super) fn of_table(
        self,
        table: &FollowedTable,
        sent: &[ColumnInfo],
    ) -> Option<RowChange<'a>> {
        let places = places(table, sent)?;
        let values = |tuple: Option<&'a TupleData>| {
            let Some(tuple) = tuple else { return Some(None) };
            let value = |place: &Option<usize>| {
                let Some(place) = place else { return Some(SentValue::Null) };
                Some(match tuple.get_column(*place)? {
                    value if value.is_unchanged() => SentValue::Unchanged,
                    value if value.is_null() => SentValue::Null,
                    value => SentValue::Text(value.as_bytes().into()),
                })
            };
            places.iter().map(value).collect::<Option<_>>().map(Some)
        };
        Some(RowChange {
            old: values(self.old)?,
            new: values(self.new)?,
            is_insert: self.is_insert,
        })
    }

    /// Returns only the new key, as it was written before a migration gave it another type.
    pub(super) fn of_key(
        self,
        table: &FollowedTable,
        sent: &[ColumnInfo],
    ) -> Option<RowChange<'a>> {
        let value = |name: &String| {
            let name = table.bindings.name_of(name);
            let value = self.new?.get_column(sent.iter().position(|it| *it.name == *name)?)?;
            Some(SentValue::Text(value.as_bytes().into()))
        };
        let key = table.definition.key.iter().map(value).collect::<Option<_>>()?;
        Some(RowChange { old: None, new: Some(key), is_insert: self.is_insert })
    }
}

impl RowChange<'_> {
    /// Returns the memory that it takes once it is owned, roughly.
    pub(in crate::services::sources::postgres) fn bytes(&self) -> usize {
        let bytes = |value: &SentValue<'_>| {
            size_of_val(value) + if let SentValue::Text(text) = value { text.len() } else { 0 }
        };
        size_of::<Self>() + self.old.iter().chain(&self.new).flatten().map(bytes).sum::<usize>()
    }

    pub(in crate::services::sources::postgres) fn into_owned(self) -> RowChange<'static> {
        let value = |value: SentValue<'_>| match value {
            SentValue::Unchanged => SentValue::Unchanged,
            SentValue::Null => SentValue::Null,
            SentValue::Text(text) => SentValue::Text(text.into_owned().into()),
        };
        let [old, new] =
            [self.old, self.new].map(|row| Some(row?.into_iter().map(value).collect()));
        RowChange { old, new, is_insert: self.is_insert }
    }

    /// Notes its row among those that the comparison of a table will find changed by the application.
    pub(in crate::services::sources::postgres) fn touch(
        &self,
        table: &mut FollowedTable,
        batch: &mut OpenBatch,
        lsn: u64,
    ) {
        let Some(new) = self.new.as_deref().map(cells) else { return };
        let Some(key) = table.key(&or_null(&new), &mut TableNotices::new()) else { return };
        let former = batch.former_filters.get_mut(table.name());
        let is_new = self.is_insert && !former.is_some_and(|it| it.has_left_out(table, lsn, &new));
        *table.touched.entry(table.stream(&key)).or_default() |= is_new;
    }

    /// Adds its events. Returns false if the table has to be compared, since they are not all of it.
    pub(in crate::services::sources::postgres) async fn add_events(
        &self,
        table: &mut FollowedTable,
        batch: &mut OpenBatch,
        events: &mut Vec<NewEvent>,
    ) -> Result<bool, SourceError> {
        let [old, mut new] = [&self.old, &self.new].map(|row| row.as_deref().map(cells));
        if table.has_events() {
            events.extend(new.and_then(|new| batch.event_in(table, &or_null(&new))));
            return Ok(true);
        }
        for (cell, before) in new.iter_mut().flatten().zip(old.iter().flatten()) {
            *cell = cell.or(before.filter(|before| matches!(before, SourceCell::Text(_))));
        }
        let mut values = new.iter().flatten().zip(&table.columns);
        if values.any(
            |it| matches!(it, (Some(SourceCell::Text(text)), column) if column.has_old_label(text)),
        ) {
            return Ok(false);
        }
        let notices = &mut batch.state_of(table).notices;
        let key = new.as_ref().and_then(|new| table.key(&or_null(new), notices));
        let old_key = old.map_or_else(|| key.clone(), |old| table.key(&or_null(&old), notices));
        // Rows without a key cannot be told apart, so only a comparison finds out whether one is left.
        if old_key.is_none() && (new.is_none() || key.is_some()) {
            return Ok(false);
        }
        let stream = key.as_ref().map(|key| table.stream(key));
        let old_stream = old_key.as_ref().map(|key| table.stream(key));
        let is_filtered = table.definition.condition.is_some();
        let last =
            match old_stream.as_ref().filter(|_| !self.is_insert && (is_filtered || new.is_some()))
            {
                Some(old_stream) => batch.last_row(old_stream)?,
                None => None,
            };
        let kept = |name: &str| Json::parse(last.as_deref()?).ok()?.get(name).map(SourceCell::Kept);
        let filled = new
            .iter()
            .flatten()
            .zip(&table.columns)
            .map(|(cell, it)| cell.or_else(|| kept(&it.name)));
        let verdict = stream.as_ref().and_then(|_| batch.admits(table, filled.clone()));
        if let Some(old_key) = old_key.as_ref().filter(|_| stream != old_stream) {
            batch.note_unknown(table, old_key, &[], |_| true);
        }
        let stream = stream.filter(|_| verdict.is_none_or(|it| it == RowVerdict::Admitted));
        let key = key.unwrap_or_default();
        if stream.is_none() && new.is_some() {
            let unknown = (verdict != Some(RowVerdict::Refused)).then(|| WHOLE_ROW.into());
            batch.note_unknown(table, &key, unknown.as_slice(), |_| true);
        }
        let was_in_log = !self.is_insert && (!is_filtered || last.is_some());
        let is_update = was_in_log && stream == old_stream;
        events.extend(old_key.filter(|_| was_in_log && !is_update).map(|key| table.deletion(&key)));
        let Some(stream) = stream else { return Ok(true) };
        let Some(filled) = filled.collect::<Option<Vec<_>>>() else {
            return Ok(batch.services.node.writer.is_erased(stream).await?);
        };
        let mut unknown = Vec::new();
        let data = table.row_with_losses(
            &filled,
            batch.max_row_bytes,
            &mut batch.state_of(table).notices,
            &mut unknown,
        );
        let is_kept = |name: &str| {
            let mut all = table.columns.iter().zip(&filled);
            all.any(|(column, cell)| column.name == name && matches!(cell, SourceCell::Kept(_)))
        };
        batch.note_unknown(table, &key, &unknown, |name| !is_kept(name));
        if !is_update || last.as_ref() != Some(&data) {
            events.push(table.change(if is_update { "updated" } else { "inserted" }, stream, data));
        }
        Ok(true)
    }
}

/// Returns the places of a table's columns among those that are sent, if it had them at that time.
/// A dropped column has none.
fn places(table: &FollowedTable, sent: &[ColumnInfo]) -> Option<Vec<Option<usize>>> {
    let key_length = table.definition.key.len();
    let places = table.columns.iter().enumerate().map(|(index, column)| {
        if column.is_dropped() {
            return Some(None);
        }
        let name = table.bindings.name_of(&column.name);
        let place = column.fixed_place.or_else(|| sent.iter().position(|it| *it.name == *name))?;
        let found = sent.get(place)?;
        let has_type =
            column.shape.has_type(found.type_id) || table.is_outbox() && !column.is_array();
        (has_type && (key_length <= index || found.is_key())).then_some(Some(place))
    });
    places.collect()
}

fn cells<'a>(values: &'a [SentValue<'_>]) -> SentRow<'a> {
    let cells = values.iter().map(|value| match value {
        SentValue::Unchanged => None,
        SentValue::Null => Some(SourceCell::Null),
        SentValue::Text(bytes) => Some(SourceCell::of_bytes(bytes)),
    });
    cells.collect()
}

fn or_null<'a>(row: &SentRow<'a>) -> Vec<SourceCell<'a>> {
    row.iter().map(|cell| cell.unwrap_or(SourceCell::Null)).collect()
}
