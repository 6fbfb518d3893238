//! The journal: numbered metadata records with the changes of all ledgers.
//!
//! The log takes each number once. So a node that has missed a record, such as the one by which another
//! node took over the work, cannot add its own.

use std::collections::BTreeMap;
use std::ops::Range;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use everview_cluster::Lineage;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::imports::PendingImports;
use super::ledger::{JobLedger, LedgerChange};
use super::restores::RestoreGaps;
use super::skipped_rows::SkippedRows;
use crate::log::LogError;
use crate::log::metadata::{IMPORTS, JOURNAL, MetadataReader, MetadataSeries, RESTORES, SEED};
use crate::platform::clock;
use crate::services::Services;
use crate::writer::{WriteError, Writer};

/// The maximum number of changes in a record, so that a store takes it as one entry.
const MAX_RECORD_CHANGES: usize = 400;

/// The fewest changes between two checkpoints.
const CHECKPOINT_CHANGES: usize = 2_000;

/// The maximum number of records that are read at a time.
const PAGE_RECORDS: u64 = 64;

#[derive(Serialize, Deserialize)]
struct JournalRecord {
    /// The node that does the work.
    worker: Option<String>,
    /// The number of the first record of the latest whole checkpoint, or 1.
    from: u64,
    /// Each after the name of its reaction.
    changes: Vec<(String, LedgerChange)>,
    /// The [optional](LedgerChange::is_optional) changes. Earlier releases neither write nor read them.
    more: Option<Vec<(String, LedgerChange)>>,
    /// The number of the metadata records of imports that no reader needs.
    #[serde(default)]
    imports: u64,
    /// The time up to which the journal has all requests, in milliseconds since 1970.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    time: Option<i64>,
    /// The [starts](RestoreGaps::starts) of the gaps that restores have left.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    restores: Vec<i64>,
}

impl JournalRecord {
    fn length(&self) -> usize {
        self.changes.len() + self.more.as_ref().map_or(0, Vec::len)
    }
}

/// Why a reaction is paused. A paused reaction still records its jobs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum PauseReason {
    Operator,
    /// The same pause, in a log whose last restore began one.
    Restore,
    Import,
    Source,
}

impl PauseReason {
    pub(super) const fn reason(self) -> &'static str {
        match self {
            Self::Operator => "an operator has paused it",
            Self::Restore => "a restore or an operator has paused it",
            Self::Import => "a copy or an import is not complete",
            Self::Source => "the node lacks the latest changes of the source",
        }
    }
}

/// The state after the records that this node has read or written.
#[derive(Debug, Default)]
pub(super) struct ReactionJournal {
    pub(super) worker: Option<String>,
    pub(super) ledgers: BTreeMap<String, JobLedger>,
    pub(super) imports: PendingImports,
    pub(super) restores: RestoreGaps,
    /// The latest time that a record has, or 0.
    pub(super) time: i64,
    /// True if the ledgers have changed outside the worker, until the worker has seen that.
    pub(super) has_news: bool,
    /// The lineage of the log that it was read from.
    lineage: Option<Lineage>,
    last: u64,
    from: u64,
    /// The number of changes that a reader needs.
    length: usize,
    /// The changes that the ledgers have, and the log has not.
    unsaved: Vec<(String, LedgerChange)>,
    seed: Option<Vec<u8>>,
}

fn corrupt(name: &str, error: &dyn std::fmt::Display) -> LogError {
    LogError::Corrupt { detail: format!("the metadata record `{name}` cannot be read: {error}") }
}

/// Returns the texts of the records with some numbers, up to the first that is missing.
fn texts(
    read_record: &mut MetadataReader<'_>,
    series: MetadataSeries,
    numbers: Range<u64>,
) -> Result<Vec<String>, LogError> {
    numbers.map_while(|number| read_record(&series.name(number)).transpose()).collect()
}

fn parse<T: DeserializeOwned>(
    series: MetadataSeries,
    first: u64,
    texts: &[String],
) -> Result<Vec<T>, LogError> {
    let read = |number: u64, text: &str| {
        serde_json::from_str(text).map_err(|error| corrupt(&series.name(number), &error))
    };
    (first..).zip(texts).map(|(number, text)| read(number, text)).collect()
}

/// Returns some records from a number on.
async fn records<T: DeserializeOwned>(
    writer: &Writer,
    series: MetadataSeries,
    first: u64,
) -> Result<Vec<T>, WriteError> {
    let page = first..first + PAGE_RECORDS;
    let texts = writer.with_metadata_records(move |read| texts(read, series, page)).await?;
    Ok(parse(series, first, &texts)?)
}

fn salt_of(seed: &[u8]) -> [u8; 32] {
    blake3::derive_key("everview reactions salt", seed)
}

/// Returns the [salt](ReactionJournal::salt) of a log, if it has one yet.
pub(super) fn stored_salt(
    read_record: &mut MetadataReader<'_>,
) -> Result<Option<[u8; 32]>, LogError> {
    let seed = read_record(SEED)?.map(|text| BASE64_STANDARD.decode(text)).transpose();
    Ok(seed.map_err(|error| corrupt(SEED, &error))?.as_deref().map(salt_of))
}

impl ReactionJournal {
    /// Returns the empty state before the latest checkpoint of a log.
    fn before_checkpoint(read_record: &mut MetadataReader<'_>) -> Result<Self, LogError> {
        let last: Option<JournalRecord> = match JOURNAL.last(read_record)? {
            Some((number, text)) => parse(JOURNAL, number, &[text])?.pop(),
            None => None,
        };
        let from = last.as_ref().map_or(1, |record| record.from);
        let mut journal =
            Self { last: from.saturating_sub(1), from, has_news: true, ..Self::default() };
        journal.imports.last = last.map_or(0, |record| record.imports);
        // Each restore begins a lineage, so no later turn has to look for more.
        journal.restores.records = parse(RESTORES, 1, &texts(read_record, RESTORES, 1..u64::MAX)?)?;
        Ok(journal)
    }

    /// Reads the journal of a log that no node runs.
    pub(super) fn of_log(read_record: &mut MetadataReader<'_>) -> Result<Self, LogError> {
        let mut journal = Self::before_checkpoint(read_record)?;
        let first = journal.last + 1;
        for record in parse(JOURNAL, first, &texts(read_record, JOURNAL, first..u64::MAX)?)? {
            journal.apply(record);
        }
        Ok(journal)
    }

    /// Reads the records that this node's log has, and drops changes that were not saved.
    pub(super) async fn read(&mut self, services: &Services) -> Result<(), WriteError> {
        // A store that has lost its last entries may have lost records too.
        let lineage = Some(services.node.feed.history().lineage());
        if self.lineage != lineage || self.has_unsaved() {
            *self = services.node.writer.with_metadata_records(Self::before_checkpoint).await?;
            self.lineage = lineage;
        }
        loop {
            let page = records(&services.node.writer, JOURNAL, self.last + 1).await?;
            if page.is_empty() {
                break;
            }
            for record in page {
                self.apply(record);
            }
        }
        loop {
            self.imports.pass(self.first_cursor().unwrap_or(u64::MAX));
            if !self.read_imports(&services.node.writer).await? {
                return Ok(());
            }
        }
    }

    /// Reads some steps of imports. Returns false if there were no more.
    pub(super) async fn read_imports(&mut self, writer: &Writer) -> Result<bool, WriteError> {
        let last = self.imports.last;
        for record in records(writer, IMPORTS, last + 1).await? {
            self.imports.add(record);
        }
        Ok(last < self.imports.last)
    }

    fn apply(&mut self, record: JournalRecord) {
        self.count(&record);
        self.has_news = true;
        let is_earlier = record.more.is_none();
        for (name, change) in record.changes.into_iter().chain(record.more.into_iter().flatten()) {
            let ledger = self.ledger(&name);
            if is_earlier && matches!(change, LedgerChange::Begin { .. } | LedgerChange::Cursor(_))
            {
                ledger.apply(LedgerChange::Census(None));
                ledger.is_of_earlier_release = true;
            }
            ledger.apply(change);
        }
    }

    /// Notes that a record is the last one.
    fn count(&mut self, record: &JournalRecord) {
        self.worker.clone_from(&record.worker);
        self.from = record.from;
        self.time = record.time.unwrap_or(self.time);
        if self.restores.starts.len() <= record.restores.len() {
            self.restores.starts.clone_from(&record.restores);
        }
        self.restores.saved = record.restores.len();
        self.last += 1;
        self.length += record.length();
    }

    /// Returns the cursor of the reaction that is furthest behind.
    pub(super) fn first_cursor(&self) -> Option<u64> {
        self.ledgers.values().filter_map(|ledger| ledger.cursor).min()
    }

    pub(super) fn pause(
        &self,
        services: &Services,
        reaction: &str,
        now: i64,
    ) -> Option<PauseReason> {
        let ledger = self.ledgers.get(reaction)?;
        if ledger.is_paused || self.restores.will_pause() {
            let is_restored = self.restores.records.last().is_some_and(|record| record.pauses);
            Some(if is_restored { PauseReason::Restore } else { PauseReason::Operator })
        } else if self.imports.running(now).next().is_some() {
            Some(PauseReason::Import)
        } else if !ledger.open.is_empty() && services.is_source_late() {
            Some(PauseReason::Source)
        } else {
            None
        }
    }

    pub(super) fn ledger(&mut self, reaction: &str) -> &mut JobLedger {
        self.ledgers.entry(reaction.into()).or_default()
    }

    /// Changes a ledger. Nothing may be done because of that before it is saved.
    pub(super) fn change(&mut self, reaction: &str, change: LedgerChange) {
        self.ledger(reaction).apply(change.clone());
        self.unsaved.push((reaction.into(), change));
    }

    /// Notes that a reaction's count of skipped rows fits no view, so that the worker takes a new one.
    pub(super) fn outdate_skipped_rows(&mut self, reaction: &str) {
        if let Some(skipped_count) =
            self.ledger(reaction).skipped_count.filter(|it| it.view.is_some())
        {
            self.change(
                reaction,
                LedgerChange::Census(Some(SkippedRows { view: None, ..skipped_count })),
            );
        }
    }

    pub(super) const fn has_unsaved(&self) -> bool {
        !self.unsaved.is_empty()
    }

    /// Writes the changes to the log. Returns false if another node has written first.
    pub(super) async fn save(&mut self, writer: &Writer) -> Result<bool, WriteError> {
        if !self.append(writer, &self.unsaved.clone(), self.from).await? {
            return Ok(false);
        }
        self.unsaved.clear();
        Ok(true)
    }

    /// Makes a node the worker. Returns false if another node has written first.
    pub(super) async fn claim(
        &mut self,
        writer: &Writer,
        services: String,
    ) -> Result<bool, WriteError> {
        let record = JournalRecord { worker: Some(services), ..self.record(self.from, &[]) };
        self.add(writer, record).await
    }

    /// Restates the ledgers if they are much shorter than the records that a reader needs for them.
    pub(super) async fn write_checkpoint(&mut self, writer: &Writer) -> Result<(), WriteError> {
        let open: usize = self.ledgers.values().map(JobLedger::length).sum();
        if self.length < CHECKPOINT_CHANGES + 3 * open {
            return Ok(());
        }
        let changes = self.restated();
        if self.append(writer, &changes, self.last + 1).await? {
            self.length = changes.len();
        }
        Ok(())
    }

    /// Returns the changes that make all ledgers.
    pub(super) fn restated(&self) -> Vec<(String, LedgerChange)> {
        let mut changes = Vec::new();
        for (name, ledger) in &self.ledgers {
            changes.extend(ledger.restated().into_iter().map(|change| (name.clone(), change)));
        }
        changes
    }

    /// Returns the texts of the records with which the journal of a new log begins.
    pub(super) fn first_records(&self, changes: &[(String, LedgerChange)]) -> Vec<String> {
        // A log that is compacted from a backup has all requests only up to that backup's time.
        let time = Some(self.time).filter(|time| 0 < *time);
        let record =
            |part| serde_json::json!(JournalRecord { imports: 0, time, ..self.record(1, part) });
        changes.chunks(MAX_RECORD_CHANGES).map(|part| record(part).to_string()).collect()
    }

    /// Adds records with changes. Only the last of them tells readers to begin at `from`, and that a
    /// restore is adopted: after a crash in between, the other jobs would not be held.
    async fn append(
        &mut self,
        writer: &Writer,
        changes: &[(String, LedgerChange)],
        from: u64,
    ) -> Result<bool, WriteError> {
        let mut parts = changes.chunks(MAX_RECORD_CHANGES);
        while let Some(part) = parts.next() {
            let mut record = self.record(from, part);
            if 0 < parts.len() {
                record.from = self.from;
                record.time.take_if(|_| self.restores.saved < record.restores.len());
                record.restores.truncate(self.restores.saved);
            }
            if !self.add(writer, record).await? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn record(&self, from: u64, changes: &[(String, LedgerChange)]) -> JournalRecord {
        let (more, changes) = changes.iter().cloned().partition(|(_, change)| change.is_optional());
        JournalRecord {
            worker: self.worker.clone(),
            from,
            changes,
            more: Some(more),
            imports: self.imports.passed(),
            time: self.restores.are_adopted().then(|| clock::now().millis()),
            restores: self.restores.starts.clone(),
        }
    }

    async fn add(&mut self, writer: &Writer, record: JournalRecord) -> Result<bool, WriteError> {
        let text = serde_json::to_string(&record).map_err(|error| LogError::Other(error.into()))?;
        let is_added =
            writer.add_metadata_records(vec![(JOURNAL.name(self.last + 1), text)]).await?;
        if is_added {
            self.count(&record);
        }
        Ok(is_added)
    }

    /// Returns the key of the hashes in the journal. Work of another log has other names by it.
    pub(super) async fn salt(&mut self, writer: &Writer) -> Result<[u8; 32], WriteError> {
        Ok(salt_of(self.seed(writer).await?))
    }

    /// Returns the key that signs posts unless the node was given one.
    pub(super) async fn webhook_key(&mut self, writer: &Writer) -> Result<[u8; 32], WriteError> {
        Ok(blake3::derive_key("everview reactions webhooks", self.seed(writer).await?))
    }

    async fn seed(&mut self, writer: &Writer) -> Result<&[u8], WriteError> {
        while self.seed.is_none() {
            if let Some(text) = writer.metadata_records(vec![SEED.into()]).await?.pop().flatten() {
                let seed = BASE64_STANDARD.decode(text).map_err(|error| corrupt(SEED, &error))?;
                self.seed = Some(seed);
            } else {
                let mut seed = [0; 32];
                getrandom::fill(&mut seed)
                    .map_err(|error| LogError::Other(error.to_string().into()))?;
                writer
                    .add_metadata_records(vec![(SEED.into(), BASE64_STANDARD.encode(seed))])
                    .await?;
            }
        }
        Ok(self.seed.as_deref().unwrap_or_default())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::JournalRecord;

    #[test]
    fn a_record_keeps_the_spelling_in_which_releases_have_stored_it() {
        let id = "f123456789abcdef0123456789abcdef";
        let failure = json!({"state": "held", "reason": "503", "attempts": 1, "next": 9});
        let job = json!({
            "key": id, "position": 2, "time": 3, "view": id, "chain": {"root": 1, "depth": 0},
            "trouble": failure, "stream": id, "delivery": "sent", "identity": id, "rank": 4,
        });
        let changes = [
            json!({"begin": {"cursor": 1, "old": true}}),
            json!({"cursor": 2}),
            json!({"note": [id, job]}),
            json!({"trouble": [id, failure]}),
            json!({"finish": [id, "left"]}),
            json!({"rejection": "no"}),
            json!({"totals": [1, 2, 3, 4]}),
            json!({"paused": true}),
            json!("end"),
        ];
        let more = [
            json!({"backoff": {"receiver": id, "until": 5, "reason": "429", "earlier": 1}}),
            json!({"census": {"view": id, "lineage": id, "skipped": 1, "decision": "retry", "named_by_position": 0}}),
            json!({"remember": ""}),
            json!({"forget": ""}),
        ];
        let named = |change| ("mail", change);
        let stored = json!({"worker": "A", "from": 1, "changes": changes.map(named), "more": more.map(named), "imports": 1});

        let record: JournalRecord = serde_json::from_value(stored.clone()).unwrap();

        assert_eq!(json!(record), stored);
    }
}
