//! The file with a secret for each subject. Erasing a subject overwrites its secret.
//!
//! The file is a row of slots with 32 random bytes each, and the log says which subject has which
//! slot. Slots are written ahead in blocks, so a new subject seldom costs a second sync of the disk.
//! A process uses only slots that it wrote itself, so none is given out twice after a restore.

use std::fs::{self, File};
use std::io::{self, Read as _, Seek as _, SeekFrom, Write as _};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError, RwLock};

use super::file::sync_folder_of;
use crate::log::{LogError, for_owner};

/// The size of a secret.
pub(crate) const SLOT_BYTES: usize = 32;

/// The content of an erased slot. Zeros would make a damaged disk look like an erasure.
pub(crate) const ERASED_SECRET: &[u8; SLOT_BYTES] = b"everview: this subject is erased";

/// The slots of the first block, and of the largest. Each has twice those of the one before.
const FIRST_BLOCK: usize = 64;
const LARGEST_BLOCK: usize = 16_384;

/// The secrets of all subjects.
pub(crate) struct SubjectSecrets {
    file: PathBuf,
    slots: RwLock<Vec<[u8; SLOT_BYTES]>>,
    /// The slots that no subject has yet, and the size of the next block.
    free: Mutex<(Range<usize>, usize)>,
}

impl SubjectSecrets {
    /// Reads the secrets that belong to a key file.
    pub(super) fn read(key_file: &Path) -> io::Result<Self> {
        let file = key_file.with_added_extension("subjects");
        let bytes = if file.try_exists()? { fs::read(&file)? } else { Vec::new() };
        let slots = RwLock::new(bytes.as_chunks().0.to_vec());
        Ok(Self { file, slots, free: Mutex::new((0..0, FIRST_BLOCK)) })
    }

    /// Returns the secret in a slot, or none if it is erased.
    pub(crate) fn get(&self, slot: u32) -> Result<Option<[u8; SLOT_BYTES]>, LogError> {
        let slots = self.slots.read().unwrap_or_else(PoisonError::into_inner);
        let secret = slots.get(slot as usize).ok_or_else(|| {
            self.failed(format!(
                "expected the keys of more than {slot} subjects, found {}: put back the latest \
                 copy of this file",
                slots.len()
            ))
        })?;
        Ok(Some(*secret).filter(|secret| secret != ERASED_SECRET))
    }

    /// Changes the secrets in memory only. A cluster keeps them in its store instead of the file.
    pub(crate) fn change<T>(&self, change: impl FnOnce(&mut Vec<[u8; SLOT_BYTES]>) -> T) -> T {
        change(&mut self.slots.write().unwrap_or_else(PoisonError::into_inner))
    }

    /// Returns the number of erased subjects.
    pub(super) fn erased(&self) -> usize {
        let slots = self.slots.read().unwrap_or_else(PoisonError::into_inner);
        slots.iter().filter(|secret| *secret == ERASED_SECRET).count()
    }

    /// Returns the slot for a new subject. Its secret is on disk.
    pub(super) fn allot(&self) -> Result<u32, LogError> {
        let (free, block) = &mut *self.free.lock().unwrap_or_else(PoisonError::into_inner);
        if Range::is_empty(free) {
            *free = self.grow(*block).map_err(|error| self.failed(error))?;
            *block = LARGEST_BLOCK.min(2 * *block);
        }
        let slot = free.next().and_then(|slot| u32::try_from(slot).ok());
        slot.ok_or_else(|| self.failed("it has no room for another subject"))
    }

    /// Adds slots to the end of the file, and returns them.
    fn grow(&self, count: usize) -> io::Result<Range<usize>> {
        let mut file = self.open()?;
        // Another log with the same keys may have added slots, or a crash a part of one.
        let known = self.slots.read().unwrap_or_else(PoisonError::into_inner).len();
        if file.metadata()?.len() < (known * SLOT_BYTES) as u64 {
            return Err(io::Error::other("it has become shorter: put back its latest copy"));
        }
        let mut added = Vec::new();
        file.seek(SeekFrom::Start((known * SLOT_BYTES) as u64))?;
        let found = file.read_to_end(&mut added)?;
        added.resize(found.next_multiple_of(SLOT_BYTES) + count * SLOT_BYTES, 0);
        getrandom::fill(&mut added[found..]).map_err(io::Error::other)?;
        file.write_all(&added[found..])?;
        file.sync_all()?;
        sync_folder_of(&self.file)?;
        let mut slots = self.slots.write().unwrap_or_else(PoisonError::into_inner);
        slots.extend(added.as_chunks().0);
        Ok(slots.len() - count..slots.len())
    }

    /// Overwrites the secret in a slot, on disk and in memory.
    pub(super) fn erase(&self, slot: u32) -> Result<(), LogError> {
        let overwrite = || {
            let mut file = self.open()?;
            file.seek(SeekFrom::Start(u64::from(slot) * SLOT_BYTES as u64))?;
            file.write_all(ERASED_SECRET)?;
            file.sync_all()
        };
        if self.get(slot)?.is_some() {
            overwrite().map_err(|error| self.failed(error))?;
            self.slots.write().unwrap_or_else(PoisonError::into_inner)[slot as usize] =
                *ERASED_SECRET;
        }
        Ok(())
    }

    fn open(&self) -> io::Result<File> {
        let file = for_owner().read(true).write(true).create(true).open(&self.file)?;
        file.lock()?;
        Ok(file)
    }

    fn failed(&self, problem: impl std::fmt::Display) -> LogError {
        LogError::Keys { file: self.file.display().to_string(), problem: format!("{problem}") }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn processes_with_one_file_never_share_a_slot_even_after_a_torn_write() {
        let folder = tempfile::tempdir().unwrap();
        let read = || SubjectSecrets::read(&folder.path().join("keys")).unwrap();
        fs::write(folder.path().join("keys.subjects"), [7; 5]).unwrap();
        let mut given = std::collections::BTreeMap::new();

        for secrets in [read(), read()].iter().cycle().take(500) {
            let slot = secrets.allot().unwrap();
            assert_eq!(given.insert(slot, secrets.get(slot).unwrap()), None);
        }

        let again = read();
        assert!(given.iter().all(|(slot, secret)| again.get(*slot).unwrap() == *secret));
    }
}
