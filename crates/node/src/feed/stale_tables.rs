//! What the log lacks of its source: the changes of stale tables, copies, and values that became NULL.
//!
//! Every node reads that from the source's state in the log. So its permissions close before it shows
//! the first event after that, also after a restart, and whichever node reads the database.

use std::collections::{BTreeMap, BTreeSet};

use everview_sync::definitions::sources::SourceTable;
use serde::{Deserialize, Serialize};

use crate::log::metadata::{SOURCE_STATES, metadata_key};
use crate::log::{EventLog, LogError};
use crate::platform::logging;

/// The reason for each table, by its place in the definitions, such as `tables.issues`.
pub(crate) type StaleTables = BTreeMap<String, String>;

/// The reason of a table that is stale because the stream stands still.
pub(crate) const BLOCKED_REASON: &str = "its changes wait for a repair";

/// A part of the last of the metadata records [`SOURCE_STATES`].
#[derive(Debug, Default, Deserialize)]
pub(crate) struct StaleTablesRecord {
    #[serde(skip)]
    number: u64,
    #[serde(default)]
    isolated: StaleTables,
    #[serde(default)]
    blocked: BTreeSet<String>,
    #[serde(default)]
    tables: TableCopies,
}

/// What the log lacks of its source.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct LogGaps {
    pub(crate) stale: StaleTables,
    /// The copies as of the events that the views have.
    pub(crate) shown: TableCopies,
    /// The copies as of the events that are about to come.
    pub(crate) coming: TableCopies,
}

/// The copy of each table that the definitions have ever named.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
pub(crate) struct TableCopies(BTreeMap<String, TableCopy>);

#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
struct TableCopy {
    is_copied: bool,
    #[serde(default)]
    form: Option<CopiedForm>,
    #[serde(default)]
    unknown: UnknownValues,
    #[serde(default)]
    relabeled_columns: BTreeSet<String>,
}

/// The part of a plain table that the log has. Earlier releases have not stored it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct CopiedForm {
    /// The columns that the last event of each row has.
    pub(crate) columns: Vec<String>,
    /// The `where` by which the rows were chosen.
    pub(crate) condition: Option<String>,
    /// True while they may be other rows than these.
    pub(crate) has_other_rows: bool,
    /// The types of the key's values.
    pub(crate) key_types: Vec<String>,
}

/// For some columns, the rows whose values became NULL: the digests of their keys, or none for any row.
pub(crate) type UnknownValues = BTreeMap<String, Option<BTreeSet<u64>>>;

/// The name among the [`UnknownValues`] for the rows that were left out. No column has it.
pub(crate) const WHOLE_ROW: &str = "";

impl TableCopies {
    /// Returns true if the log lacks rows of a table, or has rows that its `where` leaves out. That does not
    /// hold during the first copy of all tables, when no view has anything to be wrong about.
    pub(crate) fn lacks_rows(&self, table: &SourceTable) -> bool {
        let Some(copy) = self.0.get(&table.name).filter(|copy| copy.is_copied) else {
            return self.0.values().any(|copy| copy.is_copied);
        };
        copy.form.as_ref().is_some_and(|it| it.has_other_rows || it.condition != table.condition)
    }

    /// Returns the columns of a copied table that its rows in the log may lack.
    pub(crate) fn lacking_columns<'a>(
        &'a self,
        table: &'a SourceTable,
    ) -> impl Iterator<Item = &'a String> {
        let form = self.0.get(&table.name).and_then(|copy| copy.form.as_ref());
        table.columns.iter().filter(move |it| form.is_some_and(|form| !form.columns.contains(it)))
    }

    /// Returns the enum columns in which the log has labels that were renamed since.
    pub(crate) fn relabeled_columns(&self, table: &SourceTable) -> impl Iterator<Item = &String> {
        self.0.get(&table.name).into_iter().flat_map(|copy| &copy.relabeled_columns)
    }

    pub(crate) fn unknown(
        &self,
        table: &SourceTable,
    ) -> impl Iterator<Item = (&String, &Option<BTreeSet<u64>>)> {
        self.0.get(&table.name).into_iter().flat_map(|copy| &copy.unknown)
    }
}

impl StaleTablesRecord {
    pub(crate) fn of(log: &mut dyn EventLog) -> Self {
        Self::read(SOURCE_STATES.last(&mut |name| log.answer(&metadata_key(name))))
            .unwrap_or_default()
    }

    pub(crate) fn gaps(&self) -> LogGaps {
        LogGaps {
            stale: self.stale_tables(),
            shown: self.tables.clone(),
            coming: self.tables.clone(),
        }
    }

    fn stale_tables(&self) -> StaleTables {
        let blocked = self.blocked.iter().map(|place| (place.clone(), BLOCKED_REASON.into()));
        blocked.chain(self.isolated.clone()).collect()
    }

    /// A compacted log has only the last record, as its first.
    pub(super) fn renumber(&mut self) {
        self.number = self.number.min(1);
    }

    pub(super) fn next(&self, log: &mut dyn EventLog) -> Option<Self> {
        let number = self.number + 1;
        let record = log.answer(&metadata_key(&SOURCE_STATES.name(number)));
        Self::read(record.map(|text| Some((number, text?))))
    }

    /// An error is only logged, since a damaged log still serves the events that it can read.
    pub(crate) fn read(record: Result<Option<(u64, String)>, LogError>) -> Option<Self> {
        let report = |error: String| logging::error!("the state of the source is unknown: {error}");
        let (number, text) = record.map_err(|error| report(error.to_string())).ok()??;
        let record = serde_json::from_str(&text).map_err(|error| report(error.to_string())).ok()?;
        Some(Self { number, ..record })
    }
}
