//! Reads and adds [metadata records](crate::log::metadata) on the thread of the writer.

use std::collections::BTreeSet;

use everview_core::Position;
use everview_core::command::Outcome;

use super::commit_batch::CommitBatch;
use super::receipt::StoredReceipt;
use super::{WriteError, Writer, WriterJob, WriterThread};
use crate::log::metadata::{MetadataReader, MetadataSeries, metadata_key};
use crate::log::{EventLog, LogError};

/// The maximum number of streams that are looked up while writes wait.
const MAX_LOOKUPS: usize = 256;

/// Returns the text of a metadata record.
pub(super) fn read(log: &mut dyn EventLog, name: &str) -> Result<Option<String>, LogError> {
    log.answer(&metadata_key(name))
}

impl Writer {
    /// Stores metadata records, as names and texts. Returns false, and stores none, if a name is taken.
    pub(crate) async fn add_metadata_records(
        &self,
        metadata_records: Vec<(String, String)>,
    ) -> Result<bool, WriteError> {
        self.send(|reply| WriterJob::Metadata(metadata_records, reply)).await
    }

    /// Returns the texts of metadata records, as far as this node has the log.
    pub(crate) async fn metadata_records(
        &self,
        names: Vec<String>,
    ) -> Result<Vec<Option<String>>, WriteError> {
        self.with_metadata_records(move |read_record| {
            names.iter().map(|name| read_record(name)).collect()
        })
        .await
    }

    /// Returns the number and the text of the last of some metadata records. It is looked for each
    /// time, since a store may lose its end.
    pub(crate) async fn last_metadata(
        &self,
        metadata_records: MetadataSeries,
    ) -> Result<Option<(u64, String)>, WriteError> {
        self.with_metadata_records(move |read_record| metadata_records.last(read_record)).await
    }

    /// Returns the text for a metadata record, as [`EventLog::seal_erasable`] does.
    pub(crate) async fn seal_erasable(
        &self,
        text: String,
        streams: Vec<String>,
        cause: Position,
    ) -> Result<String, WriteError> {
        Ok(self.read_only(move |_, log| log.seal_erasable(&text, &streams, cause)).await??)
    }

    /// Returns the text in an erasable metadata record, or none if it is missing or erased.
    pub(crate) async fn read_erasable(&self, name: String) -> Result<Option<String>, WriteError> {
        let open = move |log: &mut dyn EventLog| {
            read(log, &name)?.map_or(Ok(None), |record| log.open_erasable(&record))
        };
        Ok(self.read_only(move |_, log| open(log)).await??)
    }

    /// Returns the outcome of the command with this idempotency key, if one has been decided.
    pub(crate) async fn stored_outcome(&self, key: String) -> Result<Option<Outcome>, WriteError> {
        let receipt = self.read_only(move |_, log| {
            log.answer(&key)?.map(|json| StoredReceipt::read(&key, &json)).transpose()
        });
        Ok(receipt.await??.map(|receipt| receipt.outcome))
    }

    /// Returns those of some names that are streams, or were until an erasure.
    pub(crate) async fn existing_streams(
        &self,
        mut names: Vec<String>,
    ) -> Result<BTreeSet<String>, WriteError> {
        let mut streams = BTreeSet::new();
        while !names.is_empty() {
            let mut page = names.split_off(names.len().saturating_sub(MAX_LOOKUPS));
            let found = self.read_only(move |_, log| {
                page.retain(|name| !matches!(log.version(name), Ok(0)));
                page
            });
            streams.extend(found.await?);
        }
        Ok(streams)
    }

    /// Runs a closure that reads metadata records by their names. The log does not change meanwhile.
    pub(crate) async fn with_metadata_records<T: Send + 'static>(
        &self,
        task: impl FnOnce(&mut MetadataReader<'_>) -> Result<T, LogError> + Send + 'static,
    ) -> Result<T, WriteError> {
        Ok(self.read_only(|_, log| task(&mut |name| read(log, name))).await??)
    }
}

impl<L: AsMut<dyn EventLog>> WriterThread<L> {
    /// Adds metadata records to a group, unless a name is taken.
    pub(super) fn add_metadata_records(
        &mut self,
        group: &mut CommitBatch,
        metadata_records: &[(String, String)],
    ) -> Result<bool, WriteError> {
        for (name, _) in metadata_records {
            if group.remembered(&metadata_key(name)).is_some()
                || read(self.log.as_mut(), name)?.is_some()
            {
                return Ok(false);
            }
        }
        for (name, text) in metadata_records {
            group.remember(metadata_key(name), text.clone());
        }
        Ok(true)
    }
}
