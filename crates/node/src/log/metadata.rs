//! Metadata records: texts that nodes keep in the log for themselves, each under a name.
//!
//! They are stored as the receipts for commands are, so they are encrypted, shared and backed up with
//! the log, and never change. Unlike events they have no position, and reach no view or follower.
//!
//! A compaction carries over only the records that `services/compaction/metadata.rs` lists.

use everview_core::{Position, Timestamp};
use everview_protocol::release::DefinitionsVersion;
use everview_sync::definitions::{NO_APP, app_of};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::LogError;
use crate::platform::clock;

/// Returns the text of the metadata record with a name.
pub(crate) type MetadataReader<'a> = dyn FnMut(&str) -> Result<Option<String>, LogError> + 'a;

/// Metadata records that are numbered from 1, without gaps. The log takes each name once, so of two
/// nodes that add the next number only one succeeds.
#[derive(Debug, Clone, Copy)]
pub struct MetadataSeries(&'static str);

/// The versions of the definitions. A proposal that the first one has replaced is number 0.
pub(crate) const VERSIONS: MetadataSeries = MetadataSeries("definitions");

/// The descriptions of the Rust program that has used the log.
pub(crate) const PROGRAMS: MetadataSeries = MetadataSeries("programs");

/// The saves of the dashboard's boards.
pub(crate) const BOARDS: MetadataSeries = MetadataSeries("boards");

/// The records of the measured uptime.
pub(crate) const UPTIME: MetadataSeries = MetadataSeries("uptime");

/// The lists of a cluster's members.
pub(crate) const MEMBERS: MetadataSeries = MetadataSeries("members");

/// The journal of reactions.
pub const JOURNAL: MetadataSeries = MetadataSeries("reactions");

/// The steps of imports into a log with reactions.
pub const IMPORTS: MetadataSeries = MetadataSeries("imports");

/// The restores of a log with reactions.
pub const RESTORES: MetadataSeries = MetadataSeries("restores");

/// The beginnings and the ends of transactions that are written in parts.
pub(crate) const PARTS: MetadataSeries = MetadataSeries("parts");

/// The events that are read in the place of those which the other region has superseded.
pub(crate) const REPLACEMENTS: MetadataSeries = MetadataSeries("replacements");

/// The cursors of the source.
pub(crate) const SOURCE_CURSORS: MetadataSeries = MetadataSeries("sources");

/// The states of the source's tables.
pub(crate) const SOURCE_STATES: MetadataSeries = MetadataSeries("sources/state");

/// The metadata record with the random bytes from which the salt of reactions and the secret of
/// webhooks are derived.
pub const SEED: &str = "reactions/seed";

impl MetadataSeries {
    pub fn name(self, number: u64) -> String {
        format!("{}/{number}", self.0)
    }

    /// Returns the number and the text of the last one. It doubles the number until one is missing,
    /// and then bisects.
    pub fn last(
        self,
        read_metadata: &mut MetadataReader<'_>,
    ) -> Result<Option<(u64, String)>, LogError> {
        let mut known = 0;
        let mut missing: Option<u64> = None;
        let mut last = None;
        while missing != Some(known + 1) {
            let number = missing.map_or(2 * known + 1, |missing| missing.midpoint(known));
            match read_metadata(&self.name(number))? {
                Some(text) => {
                    known = number;
                    last = Some((number, text));
                }
                None => missing = Some(number),
            }
        }
        Ok(last)
    }
}

/// Tells the reactions of a log that it has been restored, and may lack some of their work.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct RestoreRecord {
    /// The head of the restored log.
    pub(crate) position: u64,
    /// In milliseconds since 1970.
    pub(crate) time: i64,
    /// True after a restore to a point in time.
    pub(crate) pauses: bool,
    /// True if the open jobs wait for an operator. Earlier releases have not stored it.
    #[serde(default)]
    pub(crate) holds: bool,
}

impl RestoreRecord {
    pub fn new(head: Position, pauses: bool) -> Self {
        Self { position: head.get(), time: clock::now().millis(), pauses, holds: true }
    }

    /// Returns its name and its text in a log, or none if that has never had reactions.
    pub fn for_log(
        self,
        read_metadata: &mut MetadataReader<'_>,
    ) -> Result<Option<(String, String)>, LogError> {
        if read_metadata(&JOURNAL.name(1))?.is_none() {
            return Ok(None);
        }
        let last = RESTORES.last(read_metadata)?.map_or(0, |(number, _)| number);
        Ok(Some((RESTORES.name(last + 1), serde_json::json!(self).to_string())))
    }
}

/// Says that a log was written by a compaction.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct CompactionRecord {
    /// When the compaction ended, in milliseconds since 1970.
    pub(crate) time: i64,
    /// The time from which the log has all events. It is none if only groups were ever left out.
    pub(crate) complete_since: Option<i64>,
    /// The head of the new log.
    pub position: u64,
    /// An epoch above all those of the old log.
    pub(crate) epoch: u64,
    /// The version of the definitions before which a schedule looks for no rows. Earlier releases have not stored it.
    #[serde(default)]
    pub(crate) confirmed_version: Option<u64>,
}

impl CompactionRecord {
    pub(crate) const NAME: &str = "compaction";

    /// Returns the record of a log, or none if the log was never compacted.
    pub fn read(read_metadata: &mut MetadataReader<'_>) -> Result<Option<Self>, LogError> {
        read_metadata(Self::NAME)?.map(|text| parse_metadata(Self::NAME, &text)).transpose()
    }

    /// Refuses a time at which the views of this log would show rows that never were.
    pub fn check_time(self, found: Timestamp) -> Result<(), TimeBeforeCut> {
        match self.complete_since.map(Timestamp::from_millis) {
            Some(since) if found < since => Err(TimeBeforeCut { since, found }),
            _ => Ok(()),
        }
    }
}

/// The error for a time whose events a compaction may have dropped.
#[derive(Debug, Clone, Copy, thiserror::Error)]
#[error(
    "expected a time from {since} on, found {found}: a compaction has dropped earlier events. Read its archive \
     instead"
)]
pub struct TimeBeforeCut {
    pub(crate) since: Timestamp,
    found: Timestamp,
}

/// Reads the JSON of a metadata record.
pub(crate) fn parse_metadata<T: DeserializeOwned>(name: &str, text: &str) -> Result<T, LogError> {
    serde_json::from_str(text).map_err(|error| LogError::Corrupt {
        detail: format!("the metadata record `{name}` cannot be read: {error}"),
    })
}

/// Returns the key under which a metadata record is stored. No header can hold it.
pub fn metadata_key(name: &str) -> String {
    format!("\nmemo\n{name}")
}

/// Returns the name of the metadata record with the definitions that have a hash.
pub(crate) fn text_metadata(hash: &str) -> String {
    format!("definitions/text/{hash}")
}

/// Returns the name of the metadata record that a stored module has.
pub(crate) fn head_metadata(hash: &str) -> String {
    format!("app/{hash}")
}

/// Returns the hash of the module that definitions name.
pub(crate) fn module_of(definitions: &str) -> Option<String> {
    app_of(definitions).filter(|app| app != NO_APP)
}

/// Reads one of the [`VERSIONS`].
pub(crate) fn read_definitions_version(json: &str) -> Result<DefinitionsVersion, LogError> {
    let corrupt = |error| LogError::Corrupt {
        detail: format!("a version of the definitions cannot be read: {error}"),
    };
    serde_json::from_str(json).map_err(corrupt)
}

/// Returns the last version of the definitions that is recorded.
pub(crate) fn last_definitions_version(
    read_metadata: &mut MetadataReader<'_>,
) -> Result<Option<DefinitionsVersion>, LogError> {
    VERSIONS.last(read_metadata)?.map(|(_, text)| read_definitions_version(&text)).transpose()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_of_numbered_metadata_records_is_found_with_few_reads() {
        for count in (0..70_u64).chain([1_000_000]) {
            let mut reads = 0;
            let mut read_metadata = |name: &str| {
                reads += 1;
                let number: u64 = name.strip_prefix("boards/").unwrap().parse().unwrap();
                Ok((number <= count).then(|| name.to_owned()))
            };

            let last = BOARDS.last(&mut read_metadata).unwrap();

            assert_eq!(last, (0 < count).then(|| (count, format!("boards/{count}"))));
            assert!(reads <= 2 * (count + 1).ilog2() + 2, "{reads} reads for {count}");
        }
    }
}
