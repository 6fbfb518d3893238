//! The definitions, module and boards that a log had at a moment.
//!
//! They are found in its metadata records. A restore without the keys cannot read those, so it
//! leaves the position in a table, and the first start does the rest.

mod time;

use std::collections::BTreeSet;
use std::path::Path;

use everview_core::{Position, Timestamp};
use everview_protocol::release::DefinitionsVersion;
use everview_sync::definitions::ANY_STREAM;
use rusqlite::Connection;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::definitions::StoredDefinitions;
use super::encryption::LogKeys;
use super::fingerprint::Fingerprint;
use super::receipts::{self, EncodedReceipt};
use crate::log::LogError;
use crate::log::metadata::{
    BOARDS, MetadataSeries, VERSIONS, head_metadata, metadata_key, module_of, parse_metadata,
    text_metadata,
};
use crate::platform::logging;

/// The moment at which an event was accepted, or a time between that and the next event.
#[derive(Debug, Clone, Copy)]
pub struct RestorePoint {
    pub position: Position,
    time: Option<Timestamp>,
}

impl RestorePoint {
    pub const fn of_event(position: Position) -> Self {
        Self { position, time: None }
    }

    /// Returns the moment to which a log has yet to take its definitions.
    pub(super) fn pending(log: &Connection) -> Result<Option<Self>, LogError> {
        if !log.table_exists(None, "moment")? {
            return Ok(None);
        }
        let position: i64 = log.query_row("SELECT position FROM moment", [], |row| row.get(0))?;
        Ok(Some(Self::of_event(Position::new(position.cast_unsigned()))))
    }

    /// Leaves it in a new log, for [`complete_restore`].
    pub(super) fn defer(self, log: &Connection) -> rusqlite::Result<()> {
        log.execute("CREATE TABLE moment (position INTEGER NOT NULL)", [])?;
        log.execute("INSERT INTO moment VALUES (?1)", [self.position.get().cast_signed()]).map(drop)
    }

    fn is_after(self, save: &SavedVersion) -> bool {
        let is_in_time = save.time.zip(self.time).is_some_and(|(saved, time)| saved <= time);
        save.position < self.position || save.position == self.position && is_in_time
    }
}

/// A version of the definitions or of the boards.
struct SavedVersion {
    record_name: String,
    /// The last event before it.
    position: Position,
    time: Option<Timestamp>,
}

/// The metadata records of a log, with its keys if it is encrypted.
#[derive(Clone, Copy)]
pub(super) struct MetadataSource<'a> {
    pub(super) log: &'a Connection,
    pub(super) keys: Option<&'a LogKeys>,
}

impl MetadataSource<'_> {
    fn key(self, name: &str) -> Fingerprint {
        receipts::name_of(&metadata_key(name), self.keys)
    }

    fn row(self, name: &str) -> Result<Option<EncodedReceipt>, LogError> {
        receipts::find_row(self.log, self.key(name))
    }

    pub(super) fn text(self, name: &str) -> Result<Option<String>, LogError> {
        receipts::find_hidden(self.log, self.key(name), self.keys)
    }

    fn parse<T: DeserializeOwned>(self, name: &str) -> Result<Option<T>, LogError> {
        self.text(name)?.map(|text| parse_metadata(name, &text)).transpose()
    }

    /// Returns the versions of the definitions or of the boards, from the first on.
    fn saves(self, numbered: MetadataSeries) -> Result<Vec<SavedVersion>, LogError> {
        let mut saves = Vec::new();
        loop {
            let record_name = numbered.name(saves.len() as u64 + 1);
            let Some(row) = self.row(&record_name)? else { return Ok(saves) };
            let content: Value = self.parse(&record_name)?.unwrap_or_default();
            // An import into a store gives all rows the position of its last event.
            let position = content["position"].as_u64().map_or(row.position, Position::new);
            let time = content["time"].as_str().and_then(|time| time.parse().ok());
            let time = time.or_else(|| content["time_ms"].as_i64().map(Timestamp::from_millis));
            saves.push(SavedVersion { record_name, position, time });
        }
    }

    /// Returns the names of the metadata records of a version's text, and of its module.
    pub(super) fn needed_by(self, text: &str) -> Result<Vec<String>, LogError> {
        let mut names = vec![text_metadata(&blake3::hash(text.as_bytes()).to_hex())];
        if let Some(head) = module_of(text).map(|hash| head_metadata(&hash)) {
            for part in (0..u32::MAX).map(|part| format!("{head}/{part}")) {
                if self.row(&part)?.is_none() {
                    break;
                }
                names.push(part);
            }
            names.push(head);
        }
        Ok(names)
    }
}

/// How a log at a moment differs from its rows up to that position.
#[derive(Debug, Default)]
pub(super) struct RestoreRewind {
    /// None if the log does not record them.
    pub(super) definitions: Option<StoredDefinitions>,
    /// The metadata records that were written after the moment, though maybe before the next event.
    pub(super) later: BTreeSet<Fingerprint>,
    /// The metadata records that belong to the moment, though they were written after the next event.
    pub(super) needed: Vec<EncodedReceipt>,
}

impl RestoreRewind {
    /// Looks up a moment, or else the end of the log. `latest` are the definitions stored with it.
    pub(super) fn to(
        moment: Option<RestorePoint>,
        metadata_records: MetadataSource<'_>,
        latest: Option<StoredDefinitions>,
    ) -> Result<Self, LogError> {
        if moment.is_none() && latest.is_some() {
            return Ok(Self { definitions: latest, ..Self::default() });
        }
        let moment = moment.unwrap_or(RestorePoint::of_event(Position::new(u64::MAX)));
        let versions = metadata_records.saves(VERSIONS)?;
        let boards = metadata_records.saves(BOARDS)?;
        let count = |saves: &[SavedVersion]| {
            saves.iter().rposition(|save| moment.is_after(save)).map_or(0, |last| last + 1)
        };
        // Unless the first version replaced a proposal, the log began with it.
        let first =
            usize::from(!versions.is_empty() && metadata_records.row(&VERSIONS.name(0))?.is_none());
        let version = count(&versions).max(first);
        let later = versions[version..].iter().chain(&boards[count(&boards)..]);
        let later = later.map(|save| metadata_records.key(&save.record_name)).collect();
        let definitions = definitions_of(version as u64, metadata_records, latest)?;

        let mut names = BTreeSet::new();
        for save in &versions[..version] {
            let release: DefinitionsVersion =
                metadata_records.parse(&save.record_name)?.unwrap_or_default();
            let text = metadata_records.text(&text_metadata(&release.hash))?.unwrap_or_default();
            names.extend(metadata_records.needed_by(&text)?);
            names.insert(save.record_name.clone());
        }
        if let Some(definitions) = &definitions {
            names.extend(metadata_records.needed_by(&definitions.text(metadata_records.keys)?)?);
        }
        let mut needed = Vec::new();
        for name in names {
            if let Some(row) =
                metadata_records.row(&name)?.filter(|row| moment.position < row.position)
            {
                let text = row.text(metadata_records.keys)?;
                needed.push(EncodedReceipt::hidden(
                    row.key,
                    moment.position,
                    &text,
                    metadata_records.keys,
                )?);
            }
        }
        Ok(Self { definitions, later, needed })
    }
}

/// Returns the definitions of a version. Version 0 is the proposal of the node.
fn definitions_of(
    version: u64,
    metadata_records: MetadataSource<'_>,
    latest: Option<StoredDefinitions>,
) -> Result<Option<StoredDefinitions>, LogError> {
    let latest_text =
        latest.as_ref().map(|latest| latest.text(metadata_records.keys).unwrap_or_default());
    if let Some(release) = metadata_records.parse::<DefinitionsVersion>(&VERSIONS.name(version))? {
        let is_latest = match &latest_text {
            Some(text) => blake3::hash(text.as_bytes()).to_string() == release.hash,
            // A program that has not stored them gives them again at each start.
            None => release.via == crate::log::program::AT_START,
        };
        if is_latest {
            return Ok(latest);
        }
        if let Some(text) = metadata_records.text(&text_metadata(&release.hash))? {
            return StoredDefinitions::new(&text, 0 < version, metadata_records.keys).map(Some);
        }
        logging::warn!(
            "the log lacks the text of version {version} of the definitions: send it again"
        );
    }
    Ok(proposal_unless_runnable(&latest_text.unwrap_or_default(), metadata_records)?.or(latest))
}

/// Returns proposed definitions to replace a text, if that names a module which the log lacks.
fn proposal_unless_runnable(
    text: &str,
    metadata_records: MetadataSource<'_>,
) -> Result<Option<StoredDefinitions>, LogError> {
    match module_of(text) {
        Some(hash) if metadata_records.row(&head_metadata(&hash))?.is_none() => {
            logging::warn!("the log has no module at that moment, so the node proposes its views");
            StoredDefinitions::new(ANY_STREAM, false, metadata_records.keys).map(Some)
        }
        _ => Ok(None),
    }
}

/// Replaces the definitions in a folder if they name a module that a restored log lacks.
pub(super) fn drop_foreign_module(
    metadata_records: MetadataSource<'_>,
    folder: &Path,
) -> Result<(), LogError> {
    let text =
        StoredDefinitions::in_folder(folder)?.and_then(|own| own.text(metadata_records.keys).ok());
    let proposal = proposal_unless_runnable(&text.unwrap_or_default(), metadata_records)?;
    proposal.map_or(Ok(()), |proposal| proposal.replace_in(folder))
}

/// Gives a log that was restored without its keys the definitions and boards of its moment.
pub(super) fn complete_restore(
    metadata_records: MetadataSource<'_>,
    folder: &Path,
) -> Result<(), LogError> {
    let Some(moment) = RestorePoint::pending(metadata_records.log)? else { return Ok(()) };
    let rewind =
        RestoreRewind::to(Some(moment), metadata_records, StoredDefinitions::in_folder(folder)?)?;
    if let Some(definitions) = rewind.definitions {
        definitions.replace_in(folder)?;
    }
    let transaction = metadata_records.log.unchecked_transaction()?;
    for key in rewind.later {
        transaction.execute("DELETE FROM answers WHERE key = ?1", [key])?;
    }
    transaction.execute("DROP TABLE moment", [])?;
    Ok(transaction.commit()?)
}
