//! The watermark: a small file that says how far the log of a data folder had come.
//!
//! SQLite takes a damaged or missing write-ahead log for an unfinished write, and an empty file for a
//! new database. What is left is then a whole log, only a shorter one.
//!
//! The watermark is overwritten after each write is on disk, and before it is acknowledged. So it is
//! never ahead of the log, and needs no sync of its own: only a power cut leaves it behind.

use std::fs::{self, File};
use std::io::{self, Read as _, Seek as _, Write as _};
use std::path::{Path, PathBuf};

use everview_core::{Epoch, Position};
use rusqlite::{Connection, OptionalExtension as _};
use serde::{Deserialize, Serialize};

use super::fingerprint::Fingerprint;
use super::terms::{self, LogTail};
use super::{file, torn_write};
use crate::log::LogError;
use crate::platform::os::for_owner;

/// The name of the file. It is outside of the log's folder, which may be lost as a whole.
const NAME: &str = "watermark";

/// The first bytes of the file, with its version.
const MAGIC: [u8; 8] = *b"evwater1";

/// The size of the content, which its hash follows. A disk writes so few bytes at once.
const CONTENT_BYTES: usize = 56;

/// How often a file with a wrong hash is read. A running node may be overwriting it.
const READS: usize = 3;

/// The latest write of a log. The write-ahead log only loses its end, so a log with this write has
/// all earlier ones.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
pub(super) struct LatestWrite {
    #[serde(with = "postcard::fixint::le")]
    epoch: u64,
    #[serde(with = "postcard::fixint::le")]
    head: u64,
    checksum: Fingerprint,
    /// The key of the last receipt or metadata record, or zeros. These are also written without events.
    answer: Fingerprint,
}

/// The watermark of a log that is open for writing.
#[derive(Debug)]
pub(super) struct Watermark {
    path: PathBuf,
    /// None until the first write.
    file: Option<File>,
    reached: LatestWrite,
    has_failed: bool,
}

impl Watermark {
    /// Checks the log of a data folder like [`check`], and returns its watermark.
    pub(super) fn open(folder: &Path) -> Result<Self, LogError> {
        let reached = check(folder)?.unwrap_or_default();
        Ok(Self::new(folder, reached))
    }

    pub(super) fn new(folder: &Path, reached: LatestWrite) -> Self {
        Self { path: folder.join(NAME), file: None, reached, has_failed: false }
    }

    /// Returns the latest epoch. The log may have lost it, if its term has no events.
    pub(super) const fn epoch(&self) -> Epoch {
        Epoch::new(self.reached.epoch)
    }

    /// Records a write that is on disk. That write stands, so a failure is only printed.
    pub(super) fn advance(
        &mut self,
        epoch: Epoch,
        end: LogTail,
        last_receipt: Option<Fingerprint>,
    ) {
        self.reached = LatestWrite {
            epoch: epoch.get(),
            head: end.position.get(),
            checksum: end.checksum,
            answer: last_receipt.unwrap_or(self.reached.answer),
        };
        let written = self.write();
        if let Err(error) = &written
            && !self.has_failed
        {
            crate::platform::logging::warn!("{} cannot be written: {error}", self.path.display());
        }
        self.has_failed = written.is_err();
    }

    fn write(&mut self) -> io::Result<()> {
        let mut bytes = [0; CONTENT_BYTES + blake3::OUT_LEN];
        let (content, hash) = bytes.split_at_mut(CONTENT_BYTES);
        postcard::to_slice(&(MAGIC, self.reached), content).map_err(io::Error::other)?;
        hash.copy_from_slice(blake3::hash(content).as_bytes());
        if let Some(file) = &mut self.file {
            file.rewind()?;
            return file.write_all(&bytes);
        }
        // A crash must not leave an empty file, and a full disk has room only in the old one.
        let is_new = !self.path.exists();
        let path = if is_new { self.path.with_added_extension("new") } else { self.path.clone() };
        let mut file = for_owner().write(true).create(true).truncate(is_new).open(&path)?;
        file.write_all(&bytes)?;
        file.sync_all()?;
        if is_new {
            fs::rename(path, &self.path)?;
            file::sync_folder_of(&self.path)?;
        }
        self.file = Some(file);
        Ok(())
    }
}

impl Drop for Watermark {
    fn drop(&mut self) {
        // If this fails, the watermark is behind at worst.
        let _ = self.file.as_ref().map(File::sync_data);
    }
}

/// Forgets how far the log of a data folder had come, since a restored one takes its place.
pub(super) fn reset(folder: &Path) -> io::Result<()> {
    let path = folder.join(NAME);
    match fs::remove_file(&path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed.and_then(|()| file::sync_folder_of(&path)),
    }
}

/// Returns the watermark of a data folder, if it has one that counts. The log is only read, so that
/// what is left of it stays for a repair. Another process may be writing to it.
///
/// # Errors
///
/// [`LogError::Incomplete`] when the log has less than it had.
pub(super) fn check(folder: &Path) -> Result<Option<LatestWrite>, LogError> {
    // The next start completes this restore.
    if !folder.join(file::FOLDER).exists() && folder.join(file::RESTORED).exists() {
        return Ok(None);
    }
    // Before the log, which may grow meanwhile.
    let reached = read(&folder.join(NAME))?;
    let file = folder.join(file::FOLDER).join(file::NAME);
    if !file.try_exists()? {
        let was_used = reached.is_some() || torn_write::wal_of(&file).exists();
        return if was_used { Err(gone(folder, reached, "no file")) } else { Ok(None) };
    }
    if file::is_empty(&file) {
        return Err(gone(folder, reached, "an empty file"));
    }
    let Some(reached) = reached else {
        // Earlier releases kept no watermark, and left their write-ahead log also at a clean stop.
        let loss = "its write-ahead log is damaged before the last finished write";
        return if torn_write::is_damaged(&file)? { Err(shorter(folder, loss)) } else { Ok(None) };
    };
    let connection = match file::open_to_read(&file) {
        Err(LogError::Foreign { .. }) => return Err(gone(folder, Some(reached), "other content")),
        opened => opened?,
    };
    let (history, end) = terms::read(&connection)?;
    // A release without watermarks has used the folder since, and may have restored a backup.
    if reached.epoch < history.epoch().get() {
        return Ok(None);
    }
    reached.loss(&connection, end)?.map_or(Ok(Some(reached)), |loss| Err(shorter(folder, &loss)))
}

impl LatestWrite {
    /// Returns what a log with this end lacks.
    fn loss(self, connection: &Connection, end: LogTail) -> rusqlite::Result<Option<String>> {
        let head = self.head;
        if end.position < Position::new(head) {
            return Ok(Some(format!("expected {head} events, found {}", end.position.get())));
        }
        let checksum = if end.position.get() == head {
            Some(end.checksum)
        } else {
            let select = "SELECT checksum FROM events WHERE position = ?1";
            connection.query_row(select, [head.cast_signed()], |row| row.get(0)).optional()?
        };
        if checksum.is_some_and(|checksum| checksum != self.checksum) {
            return Ok(Some(format!("expected the {head} events that it had, found others")));
        }
        let mut select_receipt = connection.prepare("SELECT 1 FROM answers WHERE key = ?1")?;
        let has_receipt =
            self.answer == Fingerprint::default() || select_receipt.exists([self.answer])?;
        let loss = "it has all events, but not the latest receipts of commands or metadata records";
        Ok((!has_receipt).then(|| loss.into()))
    }
}

fn read(path: &Path) -> Result<Option<LatestWrite>, LogError> {
    for _ in 0..READS {
        let mut bytes = Vec::new();
        let most = (CONTENT_BYTES + blake3::OUT_LEN) as u64;
        match File::open(path).and_then(|file| file.take(most).read_to_end(&mut bytes)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            read => read.map_err(|error| unreadable(path, &format!("cannot be read ({error})")))?,
        };
        if let Some((content, hash)) = bytes.split_at_checked(CONTENT_BYTES)
            && blake3::hash(content) == *hash
            && let Ok((MAGIC, reached)) = postcard::from_bytes::<([u8; 8], LatestWrite)>(content)
        {
            return Ok(Some(reached));
        }
    }
    Err(unreadable(path, "is damaged"))
}

fn unreadable(path: &Path, state: &str) -> LogError {
    LogError::Incomplete {
        file: path.display().to_string(),
        problem: format!("{state}, so it is unknown whether the log has all of its events"),
        remedy: "To go on with the log as it is, remove this file".into(),
    }
}

/// Returns the error for a log of which nothing is left.
fn gone(folder: &Path, reached: Option<LatestWrite>, found: &str) -> LogError {
    let events = reached.map_or_default(|it| format!(" with {} events", it.head));
    let loss = format!("expected a log{events}, found {found}");
    lost(folder, &loss, "begin an empty log, move the data folder away")
}

/// Returns the error for a log without its end. Going on takes a restore, since followers must be
/// told of another history, and the damaged files are worth keeping.
fn shorter(folder: &Path, loss: &str) -> LogError {
    let file = folder.join(file::FOLDER).join(file::NAME);
    lost(folder, loss, &format!("go on with what is left, name {} as BACKUP", file.display()))
}

fn lost(folder: &Path, loss: &str, way_on: &str) -> LogError {
    LogError::Incomplete {
        file: folder.join(file::FOLDER).join(file::NAME).display().to_string(),
        problem: format!("has lost data: {loss}"),
        remedy: format!(
            "Put back the files of its folder, or run `everview restore BACKUP --data {} \
             --replace`. To accept the loss and {way_on}",
            folder.display()
        ),
    }
}
