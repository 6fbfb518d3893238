//! The tables of a source whose changes the log lacks until a repair ends.
//!
//! Every node reads them from the source's state in the log. So its permissions close before it shows
//! the first event after that, also after a restart, and whichever node reads the database.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;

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
}

impl StaleTablesRecord {
    pub(crate) fn of(log: &mut dyn EventLog) -> Self {
        Self::read(SOURCE_STATES.last(&mut |name| log.answer(&metadata_key(name))))
            .unwrap_or_default()
    }

    pub(crate) fn tables(&self) -> StaleTables {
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
    fn read(record: Result<Option<(u64, String)>, LogError>) -> Option<Self> {
        let report = |error: String| logging::error!("the state of the source is unknown: {error}");
        let (number, text) = record.map_err(|error| report(error.to_string())).ok()??;
        let record = serde_json::from_str(&text).map_err(|error| report(error.to_string())).ok()?;
        Some(Self { number, ..record })
    }
}
