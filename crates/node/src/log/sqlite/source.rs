//! A log that is only read, to be imported or verified: a backup, a node's log, or its copy.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::fs::File;
use std::io::Read as _;
use std::path::{Path, PathBuf};

use everview_cluster::History;
use everview_core::{EventParser, Position};

use super::definitions::StoredDefinitions;
use super::encryption::LogKeys;
use super::event::{self, StoredEvent};
use super::import::{MovedEvent, MovedFrom, MovedReceipt};
use super::point_in_time::{MetadataSource, RestorePoint, RestoreRewind};
use super::reader::{PAGE, SqliteReader};
use super::receipts::{self, EncodedReceipt};
use super::salvage::{self, SalvagedPart, unless_damaged};
use super::terms::{self, LogTail};
use super::{DroppedStream, FileLocations, SqliteLog, Tombstones, dropped_streams, file};
use crate::log::{LogError, Record};

/// The first bytes of every SQLite file.
const SQLITE: &[u8; 16] = b"SQLite format 3\0";

/// A log up to the event that was its last when it was opened.
#[derive(Debug)]
pub struct SourceLog {
    pub file: PathBuf,
    pub head: Position,
    pub history: History,
    pub is_encrypted: bool,
    /// None until [`SourceLog::unlock`].
    pub keys: Option<LogKeys>,
    /// The number of erased subjects whose secrets are still in their file.
    pub undestroyed: u64,
    reader: SqliteReader,
    tombstones: Tombstones,
    /// None until [`SourceLog::rewind`].
    rewind: Option<RestoreRewind>,
    /// The last damaged event that was skipped, as another log has it.
    skipped: Cell<Option<LogTail>>,
}

/// The damage that was met among the receipts and metadata records of a log.
#[derive(Debug, Default)]
pub struct SalvageReport {
    /// The damaged rows, without their texts.
    pub damaged: Vec<MovedReceipt>,
    /// True if not even the names of some rows can be read.
    pub has_gaps: bool,
}

impl SourceLog {
    /// Returns true for a folder, and for an SQLite file.
    pub fn is_at(path: &Path) -> bool {
        let mut start = [0; SQLITE.len()];
        let mut read = || File::open(path)?.read_exact(&mut start);
        path.is_dir() || path.is_file() && read().is_ok() && start == *SQLITE
    }

    /// Opens a file, or the log in a folder.
    pub fn open(path: &Path) -> Result<Self, LogError> {
        let in_folder = [path.join(file::FOLDER).join(file::NAME), path.join(file::NAME)];
        let file = in_folder.into_iter().chain([path.into()]).find(|file| file.is_file());
        let missing = || format!("expected a log or a backup at {}, found none", path.display());
        let file = file.ok_or_else(|| LogError::Other(missing().into()))?;
        let reader = SqliteReader::open(&file)?;
        let history = terms::read(&reader.connection)?.0;
        let is_encrypted = file::seal_of(&reader.connection)?.is_some();
        Ok(Self {
            file,
            head: reader.shared.head(),
            history,
            is_encrypted,
            keys: None,
            undestroyed: 0,
            reader,
            tombstones: Tombstones::default(),
            rewind: None,
            skipped: Cell::new(None),
        })
    }

    /// Gives an encrypted log its keys. What it records as erased stays so, whatever the secrets are.
    pub fn unlock(&mut self, keys: LogKeys) -> Result<(), LogError> {
        let seal = file::seal_of(&self.reader.connection)?;
        file::check_seal(&self.file, seal, Some(keys.seal_of_log()))?;
        let SqliteReader { connection, shared } = &self.reader;
        self.tombstones = match Tombstones::read_or_derive(connection, shared, Some(&keys)) {
            Err(LogError::Corrupt { .. }) => Tombstones::derive(connection, shared, &keys)?,
            tombstones => tombstones?.unwrap_or_default(),
        };
        let destroyed = keys.subjects.erased();
        keys.subjects.hide(self.tombstones.slots())?;
        self.undestroyed = (keys.subjects.erased() - destroyed) as u64;
        self.keys = Some(keys);
        Ok(())
    }

    /// Leaves out all that is after a moment. An encrypted log has to be unlocked.
    pub fn rewind(&mut self, moment: Option<RestorePoint>) -> Result<(), LogError> {
        let moment = moment.filter(|moment| moment.position <= self.head);
        self.head = moment.map_or(self.head, |moment| moment.position);
        let moment = moment.or(RestorePoint::pending(&self.reader.connection)?);
        let rewind = RestoreRewind::to(moment, self.metadata_records(), self.definitions()?);
        // Damaged metadata records must not hold the events back. They are reported after those.
        self.rewind = if moment.is_some() { Some(rewind?) } else { unless_damaged(rewind)? };
        Ok(())
    }

    pub fn metadata_record(&self, name: &str) -> Result<Option<String>, LogError> {
        self.metadata_records().text(name)
    }

    pub(super) const fn metadata_records(&self) -> MetadataSource<'_> {
        MetadataSource { log: &self.reader.connection, keys: self.keys.as_ref() }
    }

    /// Returns where its keys and secrets were, if it has noted that.
    pub fn locations(&self) -> Option<FileLocations> {
        FileLocations::read(&self.reader.connection)
    }

    /// Skips an event that cannot be read, if a target has it from the same term. Returns none if
    /// it has not, and else the tombstone that the target needs for it, if any.
    pub fn skip(
        &self,
        position: Position,
        target: &mut SqliteLog,
    ) -> Result<Option<Tombstones>, LogError> {
        let term = |history: &History| {
            history.terms().iter().rfind(|term| term.first <= position).copied()
        };
        if term(&self.history) != term(target.stored_history()) {
            return Ok(None);
        }
        let read =
            target.with_connection(|log, file| log.shared.read(file, position.previous(), 1));
        let Some(known) = read?.pop() else { return Ok(None) };
        self.skipped.set(Some(known.end()));
        let hidings = self.keys.as_ref().map_or(0, LogKeys::hidings);
        let erased = self.tombstones.0.keys().map(|stream| target.name_of(*stream, hidings));
        let erased = erased.filter(|stream| *stream == known.stream);
        Ok(Some(Tombstones(erased.map(|stream| (stream, known.slot())).collect())))
    }

    /// Returns the erased streams that have no event in a log with all these events, as a compaction leaves them.
    pub fn erasures_without_events(&self, target: &mut SqliteLog) -> Result<Tombstones, LogError> {
        let hidings = self.keys.as_ref().map_or(0, LogKeys::hidings);
        let mut erased = Tombstones::default();
        for stream in self.tombstones.0.keys() {
            let stream = target.name_of(*stream, hidings);
            if let (Position::START, end) = target.last_of(stream)? {
                erased.0.insert(stream, end.slot);
            }
        }
        Ok(erased)
    }

    /// Returns the streams that only its archives have, or none if their table is damaged.
    pub fn dropped_streams(&self) -> Result<Option<Vec<DroppedStream>>, LogError> {
        let mut streams = Vec::new();
        let read = dropped_streams::for_each(&self.reader.connection, |it| streams.push(it));
        Ok(unless_damaged(read)?.map(|()| streams))
    }

    /// Returns the slots that the events of an encrypted log use.
    pub(crate) fn slots_of_events(&self) -> Result<BTreeSet<u32>, LogError> {
        let mut slots = BTreeSet::new();
        salvage::for_each_subject(&self.reader.connection, |row| {
            slots.extend((row.position <= self.head).then_some(row.slot));
        })?;
        Ok(slots)
    }

    /// Returns an error unless the secrets belong to this log. Those of another log could pass for
    /// erasures.
    pub fn check_secrets(&self) -> Result<(), LogError> {
        let mut after = Position::START;
        while unless_damaged(self.read(after, 1))?
            .is_none_or(|events| events.iter().any(MovedEvent::is_erased))
        {
            after = after.next();
        }
        Ok(())
    }

    /// Returns an error if the secrets are an older copy, which lacks subjects of this log.
    pub fn check_secrets_reach(&self) -> Result<(), LogError> {
        let Some(secrets) = self.keys.as_ref().map(|keys| &keys.subjects) else { return Ok(()) };
        let select = "SELECT min(position) FROM events WHERE ?1 <= slot";
        let first: Option<i64> =
            self.reader.connection.query_row(select, [secrets.count()], |row| row.get(0))?;
        let Some(first) = first else { return Ok(()) };
        let problem = format!(
            "it lacks the secret for event {first}: put back its latest copy, or restore with --until {}",
            first - 1
        );
        Err(LogError::Keys { file: secrets.file().display().to_string(), problem })
    }

    /// Returns some events after a position, decrypted, and none at the head.
    pub fn events(&self, after: Position) -> Result<Vec<MovedEvent>, LogError> {
        self.read(after, PAGE)
    }

    /// Returns some events after a position as a node reads them, and none at the head.
    pub fn records(&self, after: Position) -> Result<Vec<Record>, LogError> {
        let stored =
            event::read(&self.reader.connection, after, self.head, PAGE, self.keys.as_ref());
        let replacements = &self.reader.shared.replacements;
        let metadata = self.metadata_records();
        replacements.catch_up(metadata);
        stored?.into_iter().map(|it| replacements.apply(it.into_record()?, metadata)).collect()
    }

    /// Returns true if a restore without the keys has yet to pause its reactions.
    pub fn has_pending_pause(&self) -> Result<bool, LogError> {
        Ok(super::restores::pending(&self.reader.connection)?.iter().any(|it| it.pauses))
    }

    fn read(&self, after: Position, most: usize) -> Result<Vec<MovedEvent>, LogError> {
        let file = &self.reader.connection;
        let keys = self.keys.as_ref();
        let stored = event::read(file, after, self.head, most, keys).or_else(|error| {
            let skipped = self.skipped.get().filter(|end| end.position == after).ok_or(error)?;
            event::read_after(file, skipped, self.head, most, keys)
        });
        let stored = match stored {
            Err(LogError::Damaged { position, detail })
                if event::read(file, after, self.head, 1, None).is_ok() =>
            {
                let problem = format!(
                    "event {position}: {detail}. Expected every key of the log, and the \
                     secrets of its subjects. Name another file of them with --secrets"
                );
                return Err(LogError::Keys { file: self.file.display().to_string(), problem });
            }
            stored => stored?,
        };
        let mut parser = EventParser::default();
        let hidings = keys.map_or(0, LogKeys::hidings);
        let moved = |stored: StoredEvent| {
            let names = [stored.stream, stored.identity];
            let slot = stored.slot();
            let is_erased = stored.is_erased(keys)?;
            let record = stored.into_record()?;
            let position = record.position;
            let damaged = |detail| LogError::Damaged { position, detail };
            let event = parser.parse(&record.json).map_err(|error| damaged(error.to_string()))?;
            let from = Some(MovedFrom { position, version: record.version, slot, is_erased });
            Ok(MovedEvent { names, hidings, event, json: record.json, from })
        };
        stored.into_iter().map(moved).collect()
    }

    /// Returns the number of receipts and metadata records, also of those after the head.
    pub fn receipt_count(&self) -> Result<u64, LogError> {
        let count = "SELECT count(*) FROM answers";
        Ok(self.reader.connection.query_row(count, [], |row| row.get(0).map(i64::cast_unsigned))?)
    }

    /// Passes each whole receipt and metadata record to `take`, decrypted.
    pub fn receipts(
        &self,
        mut take: impl FnMut(MovedReceipt) -> Result<(), LogError>,
    ) -> Result<SalvageReport, LogError> {
        let keys = self.keys.as_ref();
        let hidings = keys.map_or(0, LogKeys::hidings);
        let moved = |receipt: &EncodedReceipt, text| MovedReceipt {
            name: receipt.key,
            hidings,
            position: receipt.position,
            text,
        };
        let is_later = |receipt: &EncodedReceipt| {
            self.head < receipt.position
                || self.rewind.as_ref().is_some_and(|rewind| rewind.later.contains(&receipt.key))
        };
        let mut salvage = SalvageReport::default();
        salvage::for_each_receipt(&self.reader.connection, |part| {
            match part {
                SalvagedPart::Whole(receipt) if is_later(&receipt) => {}
                SalvagedPart::Whole(receipt) => take(moved(&receipt, receipt.text(keys)?))?,
                SalvagedPart::Damaged(receipt) => {
                    salvage.damaged.push(moved(&receipt, String::new()));
                }
                SalvagedPart::Unreadable => salvage.has_gaps = true,
            }
            Ok(())
        })?;
        for receipt in self.rewind.iter().flat_map(|rewind| &rewind.needed) {
            take(moved(receipt, receipt.text(keys)?))?;
        }
        Ok(salvage)
    }

    pub fn definitions(&self) -> Result<Option<StoredDefinitions>, LogError> {
        match &self.rewind {
            Some(rewind) => Ok(rewind.definitions.clone()),
            None => StoredDefinitions::of(&self.reader.connection),
        }
    }

    /// Returns true unless the log is encrypted and has no keys.
    pub const fn is_readable(&self) -> bool {
        !self.is_encrypted || self.keys.is_some()
    }

    /// Checks all events and receipts, and reads them if it can. `on_progress` gets the position so
    /// far.
    pub fn verify(&self, mut on_progress: impl FnMut(Position)) -> Result<(), LogError> {
        let mut read = Position::START;
        self.reader.verify_with(|checked| {
            while self.is_readable() && read < checked {
                let last = self.events(read)?.pop().and_then(|event| event.from);
                read = last.map_or(checked, |last| last.position);
            }
            on_progress(checked);
            Ok(())
        })?;
        let Some(keys) = &self.keys else { return Ok(()) };
        receipts::for_each(&self.reader.connection, self.head, |it| it.text(Some(keys)).map(drop))
    }

    /// Copies the log to a new file.
    pub fn back_up(&self, file: &Path) -> Result<(), LogError> {
        // Opening takes a while. Definitions from that time may name a module after the head.
        self.reader.shared.set_head(terms::read(&self.reader.connection)?.1.position);
        super::backup::back_up(&self.reader, file)
    }
}
