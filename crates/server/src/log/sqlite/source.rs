//! A log that is only read, to be imported or verified: a backup, a node's log, or its copy.

use std::fs::File;
use std::io::Read as _;
use std::path::{Path, PathBuf};

use everview_cluster::History;
use everview_core::{EventParser, Position};

use super::definitions::StoredDefinitions;
use super::event::{self, StoredEvent};
use super::keys::LogKeys;
use super::moved::{MovedAnswer, MovedEvent, MovedFrom};
use super::reader::{PAGE, SqliteReader};
use super::{answer, file, terms};
use crate::log::LogError;

/// The first bytes of every SQLite file.
const SQLITE: &[u8; 16] = b"SQLite format 3\0";

/// A log up to the event that was its last when it was opened.
#[derive(Debug)]
pub(crate) struct SourceLog {
    pub(crate) file: PathBuf,
    pub(crate) head: Position,
    pub(crate) history: History,
    pub(crate) is_encrypted: bool,
    /// None until [`SourceLog::unlock`].
    pub(crate) keys: Option<LogKeys>,
    reader: SqliteReader,
}

impl SourceLog {
    /// Returns true for a folder, and for an SQLite file.
    pub(crate) fn is_at(path: &Path) -> bool {
        let mut start = [0; SQLITE.len()];
        let mut read = || File::open(path)?.read_exact(&mut start);
        path.is_dir() || path.is_file() && read().is_ok() && start == *SQLITE
    }

    /// Opens a file, or the log in a folder.
    pub(crate) fn open(path: &Path) -> Result<Self, LogError> {
        let in_folder = [path.join(file::FOLDER).join(file::NAME), path.join(file::NAME)];
        let file = in_folder.into_iter().chain([path.into()]).find(|file| file.is_file());
        let missing = || format!("expected a log or a backup at {}, found none", path.display());
        let file = file.ok_or_else(|| LogError::Other(missing().into()))?;
        let reader = SqliteReader::open(&file)?;
        let history = terms::read(&reader.connection)?.0;
        let is_encrypted = file::seal_of(&reader.connection)?.is_some();
        Ok(Self { file, head: reader.shared.head(), history, is_encrypted, keys: None, reader })
    }

    /// Gives an encrypted log its keys.
    pub(crate) fn unlock(&mut self, keys: LogKeys) -> Result<(), LogError> {
        let seal = file::seal_of(&self.reader.connection)?;
        file::check_seal(&self.file, seal, Some(keys.seal_of_log()))?;
        self.keys = Some(keys);
        Ok(())
    }

    /// Returns an error unless the secrets belong to this log. Those of another log could pass for
    /// erasures.
    pub(crate) fn check_secrets(&self) -> Result<(), LogError> {
        let mut after = Position::START;
        loop {
            match self.events(after)?.pop().and_then(|event| event.from) {
                Some(last) if last.is_erased => after = last.position,
                _ => return Ok(()),
            }
        }
    }

    /// Returns some events after a position, decrypted, and none at the head.
    pub(crate) fn events(&self, after: Position) -> Result<Vec<MovedEvent>, LogError> {
        let (file, keys) = (&self.reader.connection, self.keys.as_ref());
        let stored = match event::read(file, after, self.head, PAGE, keys) {
            Err(LogError::Damaged { position, .. })
                if event::read(file, after, self.head, 1, None).is_ok() =>
            {
                let problem = format!(
                    "event {position} cannot be decrypted: expected every key of the log, and the \
                     secrets of its subjects. Name another file of them with --secrets"
                );
                return Err(LogError::Keys { file: self.file.display().to_string(), problem });
            }
            stored => stored?,
        };
        let (mut parser, hidings) = (EventParser::default(), keys.map_or(0, LogKeys::hidings));
        let moved = |stored: StoredEvent| {
            let (names, slot) = ([stored.stream, stored.identity], stored.slot());
            let is_erased = stored.is_erased(keys)?;
            let record = stored.into_record()?;
            let position = record.position;
            let damaged = |detail| LogError::Damaged { position, detail };
            let event = parser.parse(&record.json).map_err(|error| damaged(error.to_string()))?;
            let from = Some(MovedFrom { position, slot, is_erased });
            Ok(MovedEvent { names, hidings, event, json: record.json, from })
        };
        stored.into_iter().map(moved).collect()
    }

    /// Returns the number of answers and memos, also of those after the head.
    pub(crate) fn answer_count(&self) -> Result<u64, LogError> {
        let count = "SELECT count(*) FROM answers";
        Ok(self.reader.connection.query_row(count, [], |row| row.get(0).map(i64::cast_unsigned))?)
    }

    /// Passes each answer and memo to `take`, decrypted.
    pub(crate) fn answers(
        &self,
        mut take: impl FnMut(MovedAnswer) -> Result<(), LogError>,
    ) -> Result<(), LogError> {
        let keys = self.keys.as_ref();
        answer::for_each(&self.reader.connection, self.head, |answer| {
            let (hidings, text) = (keys.map_or(0, LogKeys::hidings), answer.text(keys)?);
            take(MovedAnswer { name: answer.key, hidings, position: answer.position, text })
        })
    }

    pub(crate) fn definitions(&self) -> Result<Option<StoredDefinitions>, LogError> {
        StoredDefinitions::of(&self.reader.connection)
    }

    /// Returns true unless the log is encrypted and has no keys.
    pub(crate) const fn is_readable(&self) -> bool {
        !self.is_encrypted || self.keys.is_some()
    }

    /// Checks all events and answers, and reads them if it can. `tell` gets the position so far.
    pub(crate) fn verify(&self, mut tell: impl FnMut(Position)) -> Result<(), LogError> {
        let mut read = Position::START;
        self.reader.verify_with(|checked| {
            while self.is_readable() && read < checked {
                let last = self.events(read)?.pop().and_then(|event| event.from);
                read = last.map_or(checked, |last| last.position);
            }
            tell(checked);
            Ok(())
        })?;
        if self.keys.is_some() { self.answers(|_| Ok(())) } else { Ok(()) }
    }

    /// Copies the log to a new file.
    pub(crate) fn back_up(&self, file: &Path) -> Result<(), LogError> {
        super::backup::back_up(&self.reader, file)
    }
}
