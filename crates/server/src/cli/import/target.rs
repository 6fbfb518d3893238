//! The log that an import writes to: that in a data folder, or a shared one.

use std::path::PathBuf;
use std::sync::Arc;

use everview_cluster::Term;
use everview_core::{Epoch, Position};
use everview_node::cluster::check_not_in_cluster;
use everview_node::log::metadata::{IMPORTS, JOURNAL, metadata_key};
use everview_node::log::transaction::halves;
use everview_node::log::{
    EventLog as _, ImportOutcome, LogError, LogKeys, MovedEvent, MovedReceipt, MovedRows,
    SourceLog, SqliteLog, StoredDefinitions, Tombstones, new_term,
};
use everview_node::platform::clock;
use everview_node::services::reactions::{ImportReceipt, ImportRecord, ImportStep};
use everview_node::writer::{WriteError, table_of};
use everview_sync::definitions::sources;

use super::{EventTarget, ImportError};
use crate::cli::store::OpenStore;

pub(super) enum LogTarget {
    Folder {
        log: Box<SqliteLog>,
        folder: PathBuf,
        /// True if its file of secrets has those of the source, in the same slots.
        keeps_slots: bool,
    },
    Store(Box<OpenStore>),
}

impl LogTarget {
    pub(super) fn in_folder(
        folder: PathBuf,
        keys: Option<Arc<LogKeys>>,
    ) -> Result<Self, ImportError> {
        check_not_in_cluster(&folder)?;
        match SqliteLog::open_with(&folder, keys) {
            Err(LogError::InUse { folder }) => Err(ImportError::Running(folder)),
            log => Ok(Self::Folder { log: Box::new(log?), folder, keeps_slots: false }),
        }
    }

    /// Returns the log, or the copy of the shared one.
    pub(super) fn log(&mut self) -> &mut SqliteLog {
        match self {
            Self::Folder { log, .. } => log,
            Self::Store(store) => &mut store.replica.copy,
        }
    }

    /// Gives the secrets of the store to a source that has the same keys and no secrets.
    pub(super) fn lend_secrets(&mut self, source: &SourceLog) {
        if let (Some(keys), Self::Store(store)) = (&source.keys, self)
            && let Some(own) = store.replica.copy.keys().filter(|own| keys.follow(own))
            && keys.subjects.count() == 0
        {
            let secrets = own.subjects.change(|all| all.clone());
            keys.subjects.change(|all| *all = secrets);
        }
    }

    /// Prepares for the events of a log at their own positions. Returns true if no node writes
    /// beside the import.
    pub(super) fn prepare_for(&mut self, source: &SourceLog) -> Result<bool, LogError> {
        match self {
            Self::Folder { log, keeps_slots, .. } => {
                if let Some((own, keys)) = log.keys().zip(source.keys.as_ref()) {
                    *keeps_slots = own.subjects.adopt(&keys.subjects)?;
                }
                Ok(true)
            }
            Self::Store(store) => Ok(store.replica.is_alone()),
        }
    }

    /// Goes on in a term of the source, if that fits the terms so far. Followers of the source then
    /// keep their events.
    pub(super) fn follow_term(&mut self, term: Term) -> Result<(), LogError> {
        let head = self.log().head();
        let history = self.log().stored_history().clone();
        let mut used = history.terms().iter().filter(|known| known.first <= head);
        let is_next = term.first == head.next() && used.all(|known| known.epoch < term.epoch);
        match self {
            _ if !is_next && history.last() != Some(term) => Ok(()),
            Self::Folder { log, .. } => log.begin(term),
            Self::Store(store) => store.replica.import_term(term),
        }
    }

    /// Begins a term with a higher epoch than this one, and than all of the log.
    pub(super) fn begin_after(&mut self, epoch: Epoch) -> Result<(), LogError> {
        match self {
            Self::Folder { log, .. } => {
                log.begin(new_term(epoch.max(log.history().epoch()), log.head())?)
            }
            Self::Store(store) => store.replica.begin_after(epoch),
        }
    }

    /// Appends the events that the log lacks. With `is_whole`, they have to get their own positions.
    pub(super) fn write(
        &mut self,
        events: &[MovedEvent],
        is_whole: bool,
    ) -> Result<Vec<ImportOutcome>, ImportError> {
        let own = events.first().and_then(|first| first.from).filter(|_| is_whole);
        let after = own.map(|own| own.position.previous());
        match (self.write_at_once(events, after), events) {
            (Err(LogError::TooLarge { most, found }), [moved]) => Err(ImportError::too_large(
                moved,
                &format!("expected at most {most} bytes for the store, found {found}"),
            )),
            (Err(LogError::TooLarge { .. }), [_, _, ..]) => {
                let (first, second) = halves(events, |moved| &moved.json);
                Ok([self.write(first, is_whole)?, self.write(second, is_whole)?].concat())
            }
            (made, _) => {
                let MovedRows { arrivals, erasures, .. } = made?;
                self.erase(&erasures)?;
                Ok(arrivals)
            }
        }
    }

    fn write_at_once(
        &mut self,
        events: &[MovedEvent],
        after: Option<Position>,
    ) -> Result<MovedRows, LogError> {
        match self {
            Self::Folder { log, keeps_slots, .. } => {
                let mut made = log.prepare_events(events, after, &mut |keys, kept| {
                    kept.filter(|_| *keeps_slots).map_or_else(|| keys.subjects.allocate_slot(), Ok)
                })?;
                if 0 < made.rows.count() {
                    if !log.has_term() {
                        log.lead()?;
                    }
                    log.write_events(std::mem::take(&mut made.rows))?;
                }
                Ok(made)
            }
            Self::Store(store) => store.replica.import_events(events, after),
        }
    }

    /// Erases streams. Returns the number of those that could still be read.
    pub(super) fn erase(&mut self, tombstones: &Tombstones) -> Result<u64, LogError> {
        let Some(keys) = self.log().keys() else { return Ok(0) };
        let mut count = 0;
        for slot in tombstones.slots() {
            if !keys.subjects.is_erased(slot)? {
                if let Self::Store(store) = self {
                    store.replica.import_erasure(slot)?;
                }
                count += 1;
            }
        }
        if let Self::Folder { log, .. } = self {
            log.import_tombstones(tombstones)?;
        }
        Ok(count)
    }

    /// Writes receipts that the log lacks.
    pub(super) fn write_receipts(&mut self, receipts: &[MovedReceipt]) -> Result<(), LogError> {
        let written = match self {
            _ if receipts.is_empty() => Ok(()),
            Self::Folder { log, .. } => log.write_receipts(receipts),
            Self::Store(store) => store.replica.import_receipts(receipts),
        };
        match written {
            Err(LogError::TooLarge { .. }) if 1 < receipts.len() => receipts
                .chunks(receipts.len().div_ceil(2))
                .try_for_each(|half| self.write_receipts(half)),
            written => written,
        }
    }

    pub(super) fn metadata_record(&mut self, name: &str) -> Result<Option<String>, LogError> {
        self.log().answer(&metadata_key(name))
    }

    /// Returns the definitions that somebody has chosen for the log.
    pub(super) fn definitions(&self) -> Result<Option<String>, LogError> {
        match self {
            Self::Folder { log, folder, .. } => {
                let chosen = StoredDefinitions::in_folder(folder)?.filter(|it| it.are_chosen);
                chosen.map(|chosen| chosen.text(log.keys().as_deref())).transpose()
            }
            Self::Store(store) => Ok(store.replica.cluster.definitions.borrow().clone()),
        }
    }

    pub(super) fn define(&mut self, text: &str, are_chosen: bool) -> Result<(), LogError> {
        match self {
            Self::Folder { log, folder, .. } => {
                StoredDefinitions::new(text, are_chosen, log.keys().as_deref())?.install(folder)
            }
            Self::Store(store) => store.replica.import_definitions(text),
        }
    }
}

impl EventTarget for LogTarget {
    fn append(&mut self, events: &[MovedEvent]) -> Result<Vec<ImportOutcome>, ImportError> {
        let tables = sources::parse(&self.definitions()?.unwrap_or_default())?;
        if let Some(table) = events.iter().find_map(|moved| table_of(&moved.event, &tables)) {
            return Err(ImportError::Arguments(WriteError::SourceTable(table.into()).to_string()));
        }
        self.write(events, false)
    }

    fn announce(&mut self, step: &ImportStep) -> Result<ImportReceipt, ImportError> {
        if self.metadata_record(&JOURNAL.name(1))?.is_none() {
            return Ok(ImportReceipt::default());
        }
        loop {
            let last = IMPORTS
                .last(&mut |name| self.metadata_record(name))?
                .map_or(0, |(number, _)| number);
            let name = IMPORTS.name(last + 1);
            let head = self.log().head();
            let record = ImportRecord {
                position: head.get(),
                time: clock::now().millis(),
                step: step.clone(),
            };
            let text = serde_json::to_string(&record).map_err(|it| LogError::Other(it.into()))?;
            self.write_receipts(&[MovedReceipt::metadata_record(&name, text.clone(), head)])?;
            // Another import may have taken the number.
            if self.metadata_record(&name)? == Some(text) {
                return Ok(ImportReceipt { has_reactions: true, skipped: None });
            }
        }
    }
}
