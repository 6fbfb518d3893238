//! The definitions that belong to a log: beside that of a node, in the notes of a copy, or in a
//! table of a backup.

use std::path::Path;
use std::{fs, io};

use rusqlite::{Connection, OptionalExtension as _, params};

use super::encryption::LogKeys;
use super::file;
use super::fingerprint::{Fingerprint, FingerprintKind};
use crate::log::LogError;
use crate::platform::os::{replace_for_owner, write_for_owner};
use crate::platform::text::stored_text;

/// The files in the data folder with chosen and with proposed definitions.
pub const CHOSEN: &str = "views.toml";
pub(crate) const PROPOSED: &str = "views.proposed.toml";

/// The file in the data folder with the digest of the definitions file that the node read last.
pub(crate) const LAST_READ: &str = "views.read";

/// The file in the data folder with the definitions before a restore or an import.
pub const REPLACED: &str = "views.replaced.toml";

const TABLE: &str =
    "CREATE TABLE definitions (chosen INTEGER NOT NULL, checksum BLOB NOT NULL, content NOT NULL)";

/// Definitions as a node has stored them. They may be encrypted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredDefinitions {
    /// False if the node has proposed them.
    pub are_chosen: bool,
    bytes: Vec<u8>,
}

impl StoredDefinitions {
    /// Creates definitions from their text, encrypted if there are keys.
    pub fn new(text: &str, are_chosen: bool, keys: Option<&LogKeys>) -> Result<Self, LogError> {
        let sealed = keys.map(|keys| keys.seal_whole(0, text.as_bytes())).transpose()?;
        Ok(Self { are_chosen, bytes: sealed.unwrap_or_else(|| text.into()) })
    }

    /// Returns the definitions in a data folder.
    pub fn in_folder(folder: &Path) -> Result<Option<Self>, LogError> {
        for (name, are_chosen) in [(CHOSEN, true), (PROPOSED, false)] {
            match fs::read(folder.join(name)) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                bytes => return Ok(Some(Self { are_chosen, bytes: bytes? })),
            }
        }
        Ok(None)
    }

    /// Returns the definitions that belong to an open log.
    pub(super) fn of(log: &Connection) -> Result<Option<Self>, LogError> {
        let path = Path::new(log.path().unwrap_or_default());
        let is_in_folder = path.ends_with(Path::new(file::FOLDER).join(file::NAME));
        // A log that a restore has replaced has them in its own folder, such as `log.1`.
        let replaced = path.parent().filter(|folder| {
            path.ends_with(file::NAME)
                && folder.file_stem().is_some_and(|name| name == file::FOLDER)
        });
        if let Some(folder) = if is_in_folder { path.ancestors().nth(2) } else { replaced }
            && let Some(found) = Self::in_folder(folder)?
        {
            return Ok(Some(found));
        }
        if log.table_exists(None, "notes")? {
            // The note begins with the two bytes that everything in the store has.
            let select = "SELECT substr(content, 3) FROM notes WHERE name = 'definitions'";
            let bytes = log.query_row(select, [], |row| row.get(0)).optional()?;
            return Ok(bytes.map(|bytes| Self { are_chosen: true, bytes }));
        }
        if !log.table_exists(None, "definitions")? {
            return Ok(None);
        }
        let select = "SELECT chosen, checksum, content FROM definitions";
        let found = log.query_row(select, [], |row| {
            Ok((Self { are_chosen: row.get(0)?, bytes: row.get(2)? }, row.get(1)?))
        });
        let whole = found.optional()?.filter(|(found, checksum)| found.checksum() == *checksum);
        let damaged = || LogError::Corrupt { detail: "its definitions were changed".into() };
        whole.map(|(found, _)| Some(found)).ok_or_else(damaged)
    }

    fn checksum(&self) -> Fingerprint {
        Fingerprint::of(FingerprintKind::Definitions, &[&[self.are_chosen.into()], &self.bytes])
    }

    /// Returns their bytes without encryption. Somebody may have written plain ones into the folder of
    /// an encrypted log.
    pub(super) fn plain(&self, keys: Option<&LogKeys>) -> Vec<u8> {
        keys.and_then(|keys| keys.open_whole(0, &self.bytes)).unwrap_or_else(|| self.bytes.clone())
    }

    pub fn text(&self, keys: Option<&LogKeys>) -> Result<String, LogError> {
        stored_text(&self.plain(keys))
            .map_err(|_| LogError::Corrupt { detail: "its definitions cannot be read".into() })
    }

    /// Adds them to a backup.
    pub(super) fn insert(&self, backup: &Connection) -> rusqlite::Result<()> {
        backup.execute(TABLE, [])?;
        let values = params![self.are_chosen, self.checksum(), self.bytes];
        backup.execute("INSERT INTO definitions VALUES (?1, ?2, ?3)", values).map(drop)
    }

    /// Stores them like [`StoredDefinitions::replace_in`]. If they replace chosen ones, the node
    /// forgets which `--views` file it has read: that would count as older, and no longer be used.
    pub fn install(&self, folder: &Path) -> Result<(), LogError> {
        let known = Self::in_folder(folder)?;
        if known.is_some_and(|known| known.are_chosen && known != *self)
            && folder.join(LAST_READ).exists()
        {
            fs::remove_file(folder.join(LAST_READ))?;
        }
        self.replace_in(folder)
    }

    /// Stores them in a data folder. Chosen ones that they replace are kept in [`REPLACED`].
    pub(super) fn replace_in(&self, folder: &Path) -> Result<(), LogError> {
        let known = Self::in_folder(folder)?;
        if known.as_ref() == Some(self) {
            return Ok(());
        }
        match known.filter(|known| known.are_chosen) {
            Some(known) if self.are_chosen => {
                write_for_owner(&folder.join(REPLACED), &known.bytes)?;
            }
            // They would count before proposed ones.
            Some(_) => fs::rename(folder.join(CHOSEN), folder.join(REPLACED))?,
            None => {}
        }
        let file = folder.join(if self.are_chosen { CHOSEN } else { PROPOSED });
        replace_for_owner(&file, &self.bytes)?;
        Ok(file::sync_folder_of(&file)?)
    }
}
