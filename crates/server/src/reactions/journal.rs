//! The journal: numbered memos with the changes of all ledgers.
//!
//! The log takes each number once. So a node that has missed a record, such as the one by which another
//! node took over the work, cannot add its own.

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use everview_cluster::Lineage;
use serde::{Deserialize, Serialize};

use super::ledger::{Ledger, LedgerChange};
use crate::log::LogError;
use crate::log::memo::JOURNAL;
use crate::node::Node;
use crate::writer::{WriteError, Writer};

/// The most changes in a record, so that a store takes it as one entry.
const RECORD_CHANGES: usize = 400;

/// The fewest changes between two checkpoints.
const CHECKPOINT_CHANGES: usize = 2_000;

/// The most records that are read at a time.
const PAGE_RECORDS: u64 = 64;

/// The memo with the random bytes from which the salt and the secret of webhooks are derived.
const SEED: &str = "reactions/seed";

#[derive(Serialize, Deserialize)]
struct JournalRecord {
    /// The node that does the work.
    worker: Option<String>,
    /// The number of the first record of the latest whole checkpoint, or 1.
    from: u64,
    /// Each after the name of its reaction.
    changes: Vec<(String, LedgerChange)>,
}

/// The state after the records that this node has read or written.
#[derive(Debug, Default)]
pub(super) struct Journal {
    pub(super) worker: Option<String>,
    pub(super) ledgers: BTreeMap<String, Ledger>,
    /// True if the ledgers have changed by another hand than the worker's, until it has seen that.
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

fn corrupt(name: &str, error: &dyn std::fmt::Display) -> WriteError {
    LogError::Corrupt { detail: format!("the memo `{name}` cannot be read: {error}") }.into()
}

/// Returns the records from a number on, up to the first that is missing.
async fn records(writer: &Writer, first: u64, most: u64) -> Result<Vec<JournalRecord>, WriteError> {
    let texts = writer.memos((first..first + most).map(|it| JOURNAL.name(it)).collect()).await?;
    let read = |(number, text): (u64, String)| {
        serde_json::from_str(&text).map_err(|error| corrupt(&JOURNAL.name(number), &error))
    };
    (first..).zip(texts.into_iter().map_while(|text| text)).map(read).collect()
}

/// Returns the number of the record at which a reader begins.
async fn beginning(writer: &Writer) -> Result<u64, WriteError> {
    let Some((last, _)) = writer.last_memo(JOURNAL).await? else { return Ok(1) };
    Ok(records(writer, last, 1).await?.pop().map_or(1, |record| record.from))
}

impl Journal {
    /// Reads the records that this node's log has, and drops changes that were not saved.
    pub(super) async fn read(&mut self, node: &Node) -> Result<(), WriteError> {
        // A store that has lost its last entries may have lost records too.
        let lineage = Some(node.feed.history().lineage());
        if self.lineage != lineage || self.has_unsaved() {
            let from = beginning(&node.writer).await?;
            let last = from.saturating_sub(1);
            *self = Self { lineage, last, from, has_news: true, ..Self::default() };
        }
        let mut most = 1;
        loop {
            let page = records(&node.writer, self.last + 1, most).await?;
            if page.is_empty() {
                return Ok(());
            }
            for JournalRecord { worker, from, changes } in page {
                (self.worker, self.from, self.has_news) = (worker, from, true);
                (self.last, self.length) = (self.last + 1, self.length + changes.len());
                for (name, change) in changes {
                    self.ledger(&name).apply(change);
                }
            }
            most = PAGE_RECORDS.min(2 * most);
        }
    }

    pub(super) fn ledger(&mut self, reaction: &str) -> &mut Ledger {
        self.ledgers.entry(reaction.into()).or_default()
    }

    /// Changes a ledger. Nothing may be done because of that before it is saved.
    pub(super) fn change(&mut self, reaction: &str, change: LedgerChange) {
        self.ledger(reaction).apply(change.clone());
        self.unsaved.push((reaction.into(), change));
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
        node: String,
    ) -> Result<bool, WriteError> {
        let record = JournalRecord { worker: Some(node), from: self.from, changes: Vec::new() };
        self.add(writer, record).await
    }

    /// Restates the ledgers if they are much shorter than the records that a reader needs for them.
    pub(super) async fn write_checkpoint(&mut self, writer: &Writer) -> Result<(), WriteError> {
        let open: usize = self.ledgers.values().map(|ledger| ledger.open.len()).sum();
        if self.length < CHECKPOINT_CHANGES + 3 * open {
            return Ok(());
        }
        let mut changes = Vec::new();
        for (name, ledger) in &self.ledgers {
            changes.extend(ledger.restated().map(|change| (name.clone(), change)));
        }
        if self.append(writer, &changes, self.last + 1).await? {
            self.length = changes.len();
        }
        Ok(())
    }

    /// Adds records with changes. Only the last of them tells readers to begin at `from`.
    async fn append(
        &mut self,
        writer: &Writer,
        changes: &[(String, LedgerChange)],
        from: u64,
    ) -> Result<bool, WriteError> {
        let mut parts = changes.chunks(RECORD_CHANGES);
        while let Some(part) = parts.next() {
            let from = if parts.len() == 0 { from } else { self.from };
            let record = JournalRecord { worker: self.worker.clone(), from, changes: part.into() };
            if !self.add(writer, record).await? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    async fn add(&mut self, writer: &Writer, record: JournalRecord) -> Result<bool, WriteError> {
        let text = serde_json::to_string(&record).map_err(|error| LogError::Other(error.into()))?;
        let is_added = writer.add_memos(vec![(JOURNAL.name(self.last + 1), text)]).await?;
        if is_added {
            (self.worker, self.from) = (record.worker, record.from);
            (self.last, self.length) = (self.last + 1, self.length + record.changes.len());
        }
        Ok(is_added)
    }

    /// Returns the key of the hashes in the journal. Work of another log has other names by it.
    pub(super) async fn salt(&mut self, writer: &Writer) -> Result<[u8; 32], WriteError> {
        Ok(blake3::derive_key("everview reactions salt", self.seed(writer).await?))
    }

    /// Returns the key that signs posts unless the node was given one.
    pub(super) async fn webhook_key(&mut self, writer: &Writer) -> Result<[u8; 32], WriteError> {
        Ok(blake3::derive_key("everview reactions webhooks", self.seed(writer).await?))
    }

    async fn seed(&mut self, writer: &Writer) -> Result<&[u8], WriteError> {
        while self.seed.is_none() {
            if let Some(text) = writer.memos(vec![SEED.into()]).await?.pop().flatten() {
                let seed = BASE64_STANDARD.decode(text).map_err(|error| corrupt(SEED, &error))?;
                self.seed = Some(seed);
            } else {
                let mut seed = [0; 32];
                getrandom::fill(&mut seed)
                    .map_err(|error| LogError::Other(error.to_string().into()))?;
                writer.add_memos(vec![(SEED.into(), BASE64_STANDARD.encode(seed))]).await?;
            }
        }
        Ok(self.seed.as_deref().unwrap_or_default())
    }
}
