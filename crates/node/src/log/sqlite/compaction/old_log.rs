//! The log that a compaction reads. A node may be writing to it.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use everview_cluster::History;
use everview_core::Position;
use rusqlite::Connection;

use crate::log::erasable::{self, ErasableRecord};
use crate::log::sqlite::event::{self, StoredEvent};
use crate::log::sqlite::point_in_time::{MetadataSource, RestorePoint};
use crate::log::sqlite::reader::{SharedReadState, SqliteReader};
use crate::log::sqlite::{file, restores, terms};
use crate::log::{LogError, LogKeys, LogReader, StoredDefinitions};

#[derive(Debug)]
pub(crate) struct OldLog {
    pub(super) file: PathBuf,
    pub(super) connection: Connection,
    pub(crate) keys: Option<Arc<LogKeys>>,
}

impl OldLog {
    pub(crate) fn open(file: &Path, keys: Option<Arc<LogKeys>>) -> Result<Self, LogError> {
        let connection = file::open_to_read(file)?;
        file::check_seal(
            file,
            file::seal_of(&connection)?,
            keys.as_deref().map(LogKeys::seal_of_log),
        )?;
        if RestorePoint::pending(&connection)?.is_some()
            || !restores::pending(&connection)?.is_empty()
        {
            return Err(LogError::Other(
                "the restore of this log is not complete: serve it once".into(),
            ));
        }
        Ok(Self { file: file.into(), connection, keys })
    }

    /// Opens the same log once more.
    pub(crate) fn reopen(&self) -> Result<Self, LogError> {
        Self::open(&self.file, self.keys.clone())
    }

    pub(crate) fn in_folder(folder: &Path, keys: Option<Arc<LogKeys>>) -> Result<Self, LogError> {
        Self::open(&folder.join(file::FOLDER).join(file::NAME), keys)
    }

    /// Returns its terms as clients see them. Each erasure changes their lineages.
    pub(crate) fn history(&self) -> Result<History, LogError> {
        let stored = terms::read(&self.connection)?.0;
        Ok(self.keys.iter().fold(stored, |stored, keys| keys.after_erasures(&stored)))
    }

    pub(crate) fn head(&self) -> Result<Position, LogError> {
        Ok(terms::read(&self.connection)?.1.position)
    }

    /// Returns a reader for folding it up to a position. It does not find the latest events by their stream.
    pub(crate) fn reader(&self, head: Position) -> Result<Box<dyn LogReader>, LogError> {
        let shared = Arc::new(SharedReadState::new(head, self.keys.clone()));
        Ok(Box::new(SqliteReader { connection: file::open_to_read(&self.file)?, shared }))
    }

    pub(super) fn events(
        &self,
        after: Position,
        head: Position,
        limit: usize,
    ) -> Result<Vec<StoredEvent>, LogError> {
        event::read(&self.connection, after, head, limit, self.keys.as_deref())
    }

    pub(crate) fn definitions(&self) -> Result<Option<StoredDefinitions>, LogError> {
        StoredDefinitions::of(&self.connection)
    }

    fn metadata_records(&self) -> MetadataSource<'_> {
        MetadataSource { log: &self.connection, keys: self.keys.as_deref() }
    }

    pub(crate) fn metadata(&self, name: &str) -> Result<Option<String>, LogError> {
        self.metadata_records().text(name)
    }

    /// Returns the names of the metadata records with a text of definitions and its module.
    pub(crate) fn records_of_definitions(&self, text: &str) -> Result<Vec<String>, LogError> {
        self.metadata_records().needed_by(text)
    }

    /// Returns the events by which an erasable record names its streams.
    pub(crate) fn events_of_erasable(&self, name: &str) -> Result<Vec<u64>, LogError> {
        let record = self.metadata(name)?.unwrap_or_default();
        Ok(ErasableRecord::parse(&record).map_or_default(|record| record.events))
    }

    /// Returns an erasable record as the new log needs it, with its text changed by `rewrite`.
    pub(crate) fn renumber_erasable(
        &self,
        name: &str,
        plan: &super::CopyPlan,
        rewrite: impl FnOnce(String) -> String,
    ) -> Result<Option<String>, LogError> {
        let Some(record) = self.metadata(name)? else { return Ok(None) };
        let Some(text) = self.metadata_records().open_erasable(&record)? else {
            // Its name has to stay taken, or its job would make another request under the same id.
            return erasable::seal("", &[], &erasable::ErasableKey::Erased).map(Some);
        };
        let mut events = self.events_of_erasable(name)?;
        events.retain(|position| plan.keeps(*position));
        let key = self.metadata_records().erasable_key(&events)?;
        let events: Vec<_> =
            events.into_iter().map(|position| plan.new_position(position)).collect();
        erasable::seal(&rewrite(text), &events, &key).map(Some)
    }
}
