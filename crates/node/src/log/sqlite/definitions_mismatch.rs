//! Compares the definitions in a data folder with the last version that its log has recorded.
//!
//! Their file has no checksum, since people may write it. But a part of it is often valid too, only
//! without some views, slices or reactions.

use std::path::{Path, PathBuf};
use std::{fmt, fs};

use everview_protocol::release::DefinitionsVersion;
use everview_sync::definitions;

use super::definitions::{CHOSEN, REPLACED, StoredDefinitions};
use super::{LogKeys, RestorePoint, file, receipts};
use crate::log::LogError;
use crate::log::metadata::{last_definitions_version, metadata_key, text_metadata};
use crate::log::program::AT_START;
use crate::platform::logging;
use crate::platform::text::stored_text;

/// A file of definitions that is not the last version in the log.
#[derive(Debug)]
pub struct DefinitionsMismatch {
    file: PathBuf,
    version: u64,
    /// The text of that version, if the file is missing or damaged.
    replacement: Option<String>,
}

impl DefinitionsMismatch {
    /// Returns the mismatch in a data folder, if its log can be read with these keys. The first definitions of a
    /// program are a version without a file.
    fn find(folder: &Path, keys: Option<&LogKeys>) -> Result<Option<Self>, LogError> {
        let connection = file::open_to_read(&folder.join(file::FOLDER).join(file::NAME))?;
        // A copy of a shared log has no such file, and a restore may have yet to choose one.
        if file::seal_of(&connection)? != keys.map(LogKeys::seal_of_log)
            || connection.table_exists(None, "notes")?
            || RestorePoint::pending(&connection)?.is_some()
        {
            return Ok(None);
        }
        let mut read_metadata = |name: &str| receipts::find(&connection, &metadata_key(name), keys);
        let Some(DefinitionsVersion { version, hash, via, .. }) =
            last_definitions_version(&mut read_metadata)?
        else {
            return Ok(None);
        };
        let stored = StoredDefinitions::in_folder(folder)?.filter(|it| it.are_chosen);
        if stored.is_none() && via == AT_START {
            return Ok(None);
        }
        let found = stored.map(|stored| stored.plain(keys));
        let text = found.as_deref().and_then(|bytes| stored_text(bytes).ok());
        if text.is_some_and(|text| *blake3::hash(text.as_bytes()).to_hex() == *hash) {
            return Ok(None);
        }
        let replacement = read_metadata(&text_metadata(&hash))?
            .filter(|recorded| found.is_none_or(|found| looks_damaged(&found, recorded)));
        Ok(Some(Self { file: folder.join(CHOSEN), version, replacement }))
    }

    /// Returns the mismatch beside a node's own log, which `path` is or has.
    ///
    /// # Errors
    ///
    /// When the definitions are missing or damaged.
    pub fn verify(path: &Path, keys: Option<&LogKeys>) -> Result<Option<Self>, LogError> {
        let Some(folder) = file::data_folder(path) else { return Ok(None) };
        match Self::find(folder, keys)? {
            Some(Self { file, version, replacement: Some(_) }) => Err(LogError::Incomplete {
                file: file.display().to_string(),
                problem: format!("is missing or damaged: expected version {version}"),
                remedy: "The next start of the node puts it back from the log".into(),
            }),
            other => Ok(other),
        }
    }

    /// Puts missing or damaged definitions back from the log, and reports any other mismatch.
    pub(crate) fn repair(folder: &Path, keys: Option<&LogKeys>) -> Result<(), LogError> {
        let mismatch = match Self::find(folder, keys) {
            Ok(Some(mismatch)) => mismatch,
            // The events can still be read.
            Err(error @ LogError::Corrupt { .. }) => {
                logging::error!("{error}");
                return Ok(());
            }
            other => return other.map(drop),
        };
        let Self { file, version, replacement: Some(text) } = &mismatch else {
            logging::warn!("{mismatch}");
            return Ok(());
        };
        let name = file.display();
        if file.exists() {
            fs::rename(file, folder.join(REPLACED))?;
            logging::warn!(
                "{name} looks damaged, and is now {REPLACED}; version {version} is put back from \
                 the log. If you have edited the file, name it with --views"
            );
        } else {
            logging::warn!("{name} is missing; version {version} is put back from the log");
        }
        StoredDefinitions::new(text, true, keys)?.install(folder)
    }
}

impl fmt::Display for DefinitionsMismatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} is not version {}, the last one in the log. If nobody has changed the definitions \
             since, it is damaged: roll back to that version",
            self.file.display(),
            self.version
        )
    }
}

/// Returns true if a file has one other byte, is cut short, or cannot be parsed.
fn looks_damaged(found: &[u8], recorded: &str) -> bool {
    let recorded = recorded.as_bytes();
    let is_close = |bytes: &[u8]| {
        let changed = bytes.iter().zip(recorded).filter(|(one, other)| one != other).count();
        recorded.starts_with(bytes) || bytes.len() == recorded.len() && changed == 1
    };
    let is_broken = |text: String| is_close(text.as_bytes()) || definitions::parse(&text).is_err();
    // The bytes count too, since one that is no UTF-8 makes the whole file read in another encoding.
    is_close(found) || stored_text(found).ok().is_none_or(is_broken)
}

#[cfg(test)]
mod tests {
    use super::looks_damaged;

    #[test]
    fn any_flipped_bit_is_damage_and_an_edit_is_not() {
        let recorded = "# Größe\n[views.orders]\nkey = \"subject\"\non.Placed = {}\n";
        for bit in 0..8 * recorded.len() {
            let mut found = recorded.as_bytes().to_vec();
            found[bit / 8] ^= 1 << (bit % 8);
            assert!(looks_damaged(&found, recorded), "bit {bit}");
        }
        assert!(!looks_damaged(recorded.replace("Placed", "Paid").as_bytes(), recorded));
    }

    #[test]
    fn damage_is_found_within_a_character_and_behind_a_byte_order_mark() {
        let recorded = "[views.orders]\nkey = \"subject\"\non.Placed = {}\n# Größe\n";
        for length in 0..recorded.len() {
            assert!(looks_damaged(&recorded.as_bytes()[..length], recorded), "{length} bytes");
        }
        let marked = format!("\u{feff}{}", recorded.replace("Placed", "Plaged"));
        assert!(looks_damaged(marked.as_bytes(), recorded));
    }
}
