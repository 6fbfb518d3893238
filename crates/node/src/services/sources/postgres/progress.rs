//! The metadata records that say how far the log has followed the database.

use std::collections::{BTreeMap, BTreeSet};

use everview_core::Timestamp;
use everview_sync::definitions::sources::SourceTable;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::bindings::ColumnBindings;
use super::catalog::unfit;
use super::error::SourceError;
use super::old_slots::{OldSlot, SlotPlace};
use super::shape::TableShape;
use super::table::{FollowedTable, FormChange, TableNotices};
use super::values::CatalogColumn;
use crate::feed::{CopiedForm, StaleTables, UnknownValues};
use crate::log::LogError;
use crate::log::metadata::MetadataSeries;
use crate::writer::Writer;

/// The place in the stream. It is stored with each group of events.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct WalCursor {
    /// The log has all transactions that have committed before this LSN.
    pub(super) lsn: u64,
    /// The number of changes that it has of the next one.
    pub(super) changes: u64,
    /// The last transaction that the slot has sent. A restored database lacks it.
    pub(super) last: Option<CommitRecord>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct CommitRecord {
    pub(super) lsn: u64,
    /// In microseconds since 2000.
    pub(super) time: i64,
}

impl CommitRecord {
    /// The year 2000, in microseconds since 1970.
    const EPOCH: i64 = 946_684_800_000_000;

    pub(super) fn timestamp(self) -> Timestamp {
        Timestamp::from_micros(self.time.saturating_add(Self::EPOCH))
    }
}

/// The database and its tables. It is stored when it changes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct SourceState {
    /// The system identifier and the name of the database; empty before the first connection.
    pub(super) database: String,
    /// The OIDs of the publications with which the slot began. Without them, a new slot is needed.
    pub(super) publications: Vec<u32>,
    /// All tables that the definitions have ever named.
    pub(super) tables: BTreeMap<String, TableState>,
    /// True if the log has lost its last changes, until the tables are copied again.
    #[serde(default)]
    pub(super) is_restored: bool,
    /// The slot that the log reads. It is stored before the slot is made.
    #[serde(default)]
    pub(super) slot: Option<SlotPlace>,
    #[serde(default)]
    pub(super) old_slots: Vec<OldSlot>,
    /// The stale tables for which the others do not wait. Every node reads this field.
    #[serde(default)]
    pub(super) isolated: StaleTables,
    /// The places of the tables that are stale because the stream stands still for a repair. Every node
    /// reads this field too.
    #[serde(default)]
    pub(super) blocked: BTreeSet<String>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct TableState {
    pub(super) key: Vec<String>,
    /// A shape that it had at the cursor or before; none while it is stale. Earlier releases have stored
    /// a digest under `shape`. Each release compares the table if it misses its own field.
    #[serde(rename = "catalog")]
    pub(super) shape: Option<TableShape>,
    /// True once its first copy is complete. A restored log makes that of a plain table again.
    pub(super) is_copied: bool,
    pub(super) notices: TableNotices,
    #[serde(default)]
    pub(super) bindings: ColumnBindings,
    /// The names of the types that its columns have in its view.
    #[serde(default)]
    pub(super) types: BTreeMap<String, String>,
    /// All labels that its enum columns have had.
    #[serde(default)]
    pub(super) labels: BTreeSet<String>,
    /// The labels that each of them had when the table last fitted its definition.
    #[serde(default)]
    pub(super) column_labels: BTreeMap<String, Vec<String>>,
    /// The texts with which each was compared then, by the views that something relies on.
    #[serde(default)]
    pub(super) compared_labels: BTreeMap<String, BTreeMap<String, BTreeSet<String>>>,
    /// The columns whose labels have made it unfit, until it is compared. Every node reads this field.
    #[serde(default)]
    pub(super) relabeled_columns: BTreeSet<String>,
    /// The columns and rows that the log has of a plain table. Every node reads this field and the next.
    #[serde(default)]
    pub(super) form: Option<CopiedForm>,
    #[serde(default)]
    pub(super) unknown: UnknownValues,
    /// The names under which a migration has put another column, until the table is compared.
    #[serde(default)]
    pub(super) replaced_columns: BTreeSet<String>,
    /// The LSN from which another `where` holds than that of `form`, until the table is compared.
    #[serde(default)]
    pub(super) condition_lsn: Option<u64>,
}

impl SourceState {
    pub(super) fn bindings_of(&self, definition: &SourceTable) -> ColumnBindings {
        self.tables.get(&definition.name).map_or_default(|it| it.bindings.clone())
    }
}

impl TableState {
    /// Notes that a table is read as it is defined now, and returns how that differs from its copy.
    pub(super) fn take_form(&mut self, table: &FollowedTable) -> FormChange {
        let Some(wanted) = table.form().filter(|_| self.is_copied) else {
            return FormChange::default();
        };
        if self.form.is_none() && !self.notices.is_empty() {
            // An earlier release has not noted which values became NULL.
            self.shape = None;
        }
        let form = self.form.get_or_insert_with(|| {
            let mut form = wanted.clone();
            form.columns.retain(|column| self.bindings.may_have_read(column));
            form
        });
        // Rows lose the other columns as they are copied.
        form.columns.retain(|column| wanted.columns.contains(column));
        form.has_other_rows |= form.condition != wanted.condition;
        FormChange {
            has_new_columns: form.columns.len() < wanted.columns.len(),
            has_other_rows: form.has_other_rows,
            has_other_key: form.key_types != wanted.key_types,
        }
    }

    /// Returns a label that an enum column has lost since the table last fitted its definition.
    pub(super) fn lost_label(&self, column: &CatalogColumn) -> Option<&String> {
        let known = self.column_labels.get(&column.name).filter(|_| column.is_enum())?;
        known.iter().find(|label| !column.labels.contains(label))
    }

    /// Refuses another key, since the view could not fold the earlier events with it.
    pub(super) fn check_key(&self, definition: &SourceTable) -> Result<(), SourceError> {
        if self.key == definition.key {
            return Ok(());
        }
        let key = json!(self.key);
        Err(unfit(
            definition,
            format!("the log has events with the key {key}: choose another name, and add `table`"),
        ))
    }
}

/// The last of some numbered metadata records.
#[derive(Debug)]
pub(super) struct LatestRecord<T> {
    metadata_records: MetadataSeries,
    pub(super) number: u64,
    pub(super) value: T,
}

impl<T: Default + Serialize + DeserializeOwned> LatestRecord<T> {
    pub(super) async fn read(
        writer: &Writer,
        metadata_records: MetadataSeries,
    ) -> Result<Self, SourceError> {
        let Some((number, text)) = writer.last_metadata(metadata_records).await? else {
            return Ok(Self { metadata_records, number: 0, value: T::default() });
        };
        let corrupt = |error| LogError::Corrupt {
            detail: format!(
                "the metadata record {} cannot be read: {error}",
                metadata_records.name(number)
            ),
        };
        Ok(Self { metadata_records, number, value: serde_json::from_str(&text).map_err(corrupt)? })
    }

    /// Returns the name and the text of the next metadata record. If it is not written, the session
    /// has to end.
    pub(super) fn next(&mut self, value: T) -> (String, String) {
        self.number += 1;
        self.value = value;
        (self.metadata_records.name(self.number), json!(self.value).to_string())
    }
}
