//! The file with a secret for each subject. Erasing a subject overwrites its secret.
//!
//! The file is a row of slots with 32 random bytes each, and the log says which subject has which
//! slot. Slots are written ahead in blocks, so a new subject seldom costs a second sync of the disk.
//! A process uses only slots that it wrote itself, so none is given out twice after a restore.
//! Only the pages that were used last are in memory.

use std::collections::HashSet;
use std::fs::File;
use std::io::{self, Read as _, Seek as _, SeekFrom, Write as _};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

use super::file::sync_folder_of;
use crate::log::LogError;
use crate::platform::os::{FileLock, for_owner};

/// The size of a secret.
pub(crate) const SLOT_BYTES: usize = 32;

/// The content of an erased slot. Zeros would make a damaged disk look like an erasure.
pub(crate) const ERASED_SECRET: &[u8; SLOT_BYTES] = b"everview: this subject is erased";

/// The slots of the first block, and of the largest. Each has twice those of the one before.
const FIRST_BLOCK: usize = 64;
const MAX_BLOCK: usize = 16_384;

/// The slots that are read together, and the number of such pages in memory: 4 MiB.
const PAGE_SLOTS: usize = 128;
const PAGES: usize = if cfg!(test) { 2 } else { 1_024 };

type SubjectSecret = [u8; SLOT_BYTES];

/// The secrets of all subjects.
#[expect(missing_debug_implementations, reason = "it holds secrets")]
pub struct SubjectSecrets {
    file: PathBuf,
    slots: Mutex<SecretSlots>,
}

struct SecretSlots {
    /// None while there is no file.
    file: Option<File>,
    /// The numbers of all slots in the file, and of the erased ones.
    count: usize,
    erased: usize,
    /// The slots that the log records as erased, whatever the file has.
    hidden: HashSet<u32>,
    /// Pages with their numbers. Each has one place, which it shares with others.
    pages: Vec<(usize, Vec<SubjectSecret>)>,
    /// The slots that no subject has yet, and the size of the next block.
    free: Range<usize>,
    block: usize,
    /// All secrets of a cluster, which keeps them in its store instead of the file.
    of_cluster: Option<Vec<SubjectSecret>>,
}

impl SecretSlots {
    /// Counts the slots of a file that follow the known ones.
    fn count_added(&mut self, mut file: File) -> io::Result<()> {
        file.seek(SeekFrom::Start(offset(self.count)))?;
        let mut bytes = Vec::new();
        let file = self.file.insert(file);
        while 0 < (&*file).take(offset(MAX_BLOCK)).read_to_end(&mut bytes)? {
            self.count += bytes.len() / SLOT_BYTES;
            self.erased += count_erased(bytes.as_chunks().0);
            // Another process may be adding the rest of the last slot.
            if !bytes.len().is_multiple_of(SLOT_BYTES) {
                break;
            }
            bytes.clear();
        }
        Ok(())
    }

    fn len(&self) -> usize {
        self.of_cluster.as_ref().map_or(self.count, Vec::len)
    }

    /// Returns the content of a slot, if there is such a slot.
    fn get(&mut self, slot: usize) -> io::Result<Option<SubjectSecret>> {
        if let Some(secrets) = &self.of_cluster {
            return Ok(secrets.get(slot).copied());
        }
        let Some(file) = self.file.as_mut().filter(|_| slot < self.count) else { return Ok(None) };
        let number = slot / PAGE_SLOTS;
        let index = slot % PAGE_SLOTS;
        let page = &mut self.pages[number % PAGES];
        if page.0 != number || page.1.len() <= index {
            let first = number * PAGE_SLOTS;
            let mut secrets = vec![[0; SLOT_BYTES]; PAGE_SLOTS.min(self.count - first)];
            file.seek(SeekFrom::Start(offset(first)))?;
            file.read_exact(secrets.as_flattened_mut()).map_err(|error| match error.kind() {
                io::ErrorKind::UnexpectedEof => shortened(),
                _ => error,
            })?;
            *page = (number, secrets);
        }
        Ok(Some(page.1[index]))
    }
}

impl SubjectSecrets {
    /// Opens the secrets that belong to a key file.
    pub(super) fn read(key_file: &Path) -> Result<Self, LogError> {
        Self::at(key_file.with_added_extension("subjects"))
    }

    /// Opens the secrets in a file, which need not exist yet.
    pub(super) fn at(file: PathBuf) -> Result<Self, LogError> {
        let slots = SecretSlots {
            file: None,
            count: 0,
            erased: 0,
            hidden: HashSet::new(),
            pages: vec![(0, Vec::new()); PAGES],
            free: 0..0,
            block: FIRST_BLOCK,
            of_cluster: None,
        };
        let secrets = Self { file, slots: slots.into() };
        match File::open(&secrets.file).and_then(|file| secrets.slots().count_added(file)) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(secrets.failed(error)),
            _ => Ok(secrets),
        }
    }

    pub(crate) fn file(&self) -> &Path {
        &self.file
    }

    fn slots(&self) -> MutexGuard<'_, SecretSlots> {
        self.slots.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the secret in a slot, or none if it is erased.
    pub(crate) fn get(&self, slot: u32) -> Result<Option<SubjectSecret>, LogError> {
        let mut slots = self.slots();
        let secret = slots.get(slot as usize).map_err(|error| self.failed(error))?;
        let secret = secret.ok_or_else(|| {
            let found = if self.file.exists() { slots.len().to_string() } else { "no file".into() };
            self.failed(format!(
                "expected the keys of more than {slot} subjects, found {found}: put back the latest \
                 copy of this file, or name it with --log-subjects (--secrets for a log that is \
                 imported, verified or compacted)"
            ))
        })?;
        Ok(Some(secret).filter(|secret| secret != ERASED_SECRET && !slots.hidden.contains(&slot)))
    }

    /// Returns true if the secret in a slot is destroyed.
    pub fn is_erased(&self, slot: u32) -> Result<bool, LogError> {
        Ok(self.get(slot)?.is_none())
    }

    /// Returns the number of slots.
    pub fn count(&self) -> u32 {
        self.slots().len().try_into().unwrap_or(u32::MAX)
    }

    /// Adds the secrets of another log that the file lacks, in the same slots. Returns false, and adds
    /// none, if the file has other secrets in these slots.
    #[doc(hidden)]
    pub fn adopt(&self, other: &Self) -> Result<bool, LogError> {
        let own = self.count();
        let all = other.count();
        for slot in 0..own.min(all) {
            if self.get(slot)?.zip(other.get(slot)?).is_some_and(|(own, other)| own != other) {
                return Ok(false);
            }
        }
        let added = (own..all).map(|slot| Ok(other.get(slot)?.unwrap_or(*ERASED_SECRET)));
        let added = added.collect::<Result<Vec<_>, LogError>>()?;
        let append = |slots: &mut SecretSlots| {
            let (mut file, _lock) = self.open(slots)?;
            // Another log with the same keys may have added slots, or a crash a part of one.
            if file.seek(SeekFrom::End(0))? != offset(slots.count) {
                return Ok(false);
            }
            file.write_all(added.as_flattened())?;
            file.sync_all()?;
            sync_folder_of(&self.file)?;
            slots.count_added(file).map(|()| true)
        };
        Ok(added.is_empty() || append(&mut self.slots()).map_err(|error| self.failed(error))?)
    }

    /// Changes the secrets of a cluster, which are in memory only. From then on the file is not read.
    #[doc(hidden)]
    pub fn change<T>(&self, change: impl FnOnce(&mut Vec<SubjectSecret>) -> T) -> T {
        change(self.slots().of_cluster.get_or_insert_default())
    }

    /// Returns the number of erased subjects.
    pub(super) fn erased(&self) -> usize {
        let slots = self.slots();
        slots.of_cluster.as_deref().map_or(slots.erased, count_erased)
    }

    /// Returns the slot for a new subject. Its secret is on disk.
    #[doc(hidden)]
    pub fn allocate_slot(&self) -> Result<u32, LogError> {
        let mut slots = self.slots();
        if slots.free.is_empty() {
            self.grow(&mut slots).map_err(|error| self.failed(error))?;
        }
        let slot = slots.free.next().and_then(|slot| u32::try_from(slot).ok());
        slot.ok_or_else(|| self.failed("it has no room for another subject"))
    }

    /// Adds a block of free slots to the end of the file.
    fn grow(&self, slots: &mut SecretSlots) -> io::Result<()> {
        let (mut file, _lock) = self.open(slots)?;
        // Another log with the same keys may have added slots, or a crash a part of one.
        let found = usize::try_from(file.seek(SeekFrom::End(0))?).map_err(io::Error::other)?;
        let first = found.div_ceil(SLOT_BYTES);
        let mut added = vec![0; (first + slots.block) * SLOT_BYTES - found];
        getrandom::fill(&mut added).map_err(io::Error::other)?;
        file.write_all(&added)?;
        file.sync_all()?;
        sync_folder_of(&self.file)?;
        slots.count_added(file)?;
        slots.free = first..first + slots.block;
        slots.block = MAX_BLOCK.min(2 * slots.block);
        Ok(())
    }

    /// Treats slots as erased from now on, without changing the file.
    pub(super) fn hide(&self, erased: impl IntoIterator<Item = u32>) -> Result<(), LogError> {
        let mut slots = self.slots();
        for slot in erased {
            let secret = slots.get(slot as usize).map_err(|error| self.failed(error))?;
            if slots.hidden.insert(slot) && secret.is_some_and(|secret| secret != *ERASED_SECRET) {
                slots.erased += 1;
            }
        }
        Ok(())
    }

    /// Opens the file to destroy secrets.
    pub(super) fn lock(&self) -> Result<LockedSecrets<'_>, LogError> {
        let (file, lock) = self.open(&self.slots()).map_err(|error| self.failed(error))?;
        Ok(LockedSecrets { secrets: self, file, lock })
    }

    /// Opens and locks the file for a change.
    fn open(&self, slots: &SecretSlots) -> io::Result<(File, FileLock)> {
        let lock = FileLock::guarding(&self.file)?;
        lock.acquire()?;
        let file = for_owner().read(true).write(true).create(true).open(&self.file)?;
        let is_shorter = file.metadata()?.len() < offset(slots.count);
        if is_shorter { Err(shortened()) } else { Ok((file, lock)) }
    }

    fn failed(&self, problem: impl std::fmt::Display) -> LogError {
        LogError::Keys { file: self.file.display().to_string(), problem: format!("{problem}") }
    }
}

/// The file of secrets, which no other process changes meanwhile.
pub(super) struct LockedSecrets<'a> {
    secrets: &'a SubjectSecrets,
    file: File,
    lock: FileLock,
}

impl LockedSecrets<'_> {
    /// Overwrites the secrets in these slots, on disk with one sync, and in memory.
    pub(super) fn destroy(self, erased: &[u32]) -> Result<(), LogError> {
        let Self { secrets, mut file, lock } = self;
        let mut live = Vec::new();
        for &slot in erased {
            live.extend(secrets.get(slot)?.map(|_| slot));
        }
        let mut overwrite = || {
            for &slot in erased {
                file.seek(SeekFrom::Start(offset(slot as usize)))?;
                file.write_all(ERASED_SECRET)?;
            }
            file.sync_all()
        };
        overwrite().map_err(|error| {
            secrets.failed(format!("{error}. The next start completes the erasure"))
        })?;
        drop(lock);
        let mut slots = secrets.slots();
        for slot in erased.iter().map(|slot| *slot as usize) {
            let (number, page) = &mut slots.pages[slot / PAGE_SLOTS % PAGES];
            if *number == slot / PAGE_SLOTS
                && let Some(secret) = page.get_mut(slot % PAGE_SLOTS)
            {
                *secret = *ERASED_SECRET;
            }
        }
        // A copy may have taken the place of the file that was read so far.
        slots.file = Some(file);
        slots.erased += live.len();
        slots.hidden.extend(erased);
        Ok(())
    }
}

const fn offset(slot: usize) -> u64 {
    slot as u64 * SLOT_BYTES as u64
}

fn count_erased(secrets: &[SubjectSecret]) -> usize {
    secrets.iter().filter(|secret| *secret == ERASED_SECRET).count()
}

fn shortened() -> io::Error {
    io::Error::other("it has become shorter: put back its latest copy")
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn processes_with_one_file_never_share_a_slot_even_after_a_torn_write() {
        let folder = tempfile::tempdir().unwrap();
        let read = || SubjectSecrets::read(&folder.path().join("keys")).unwrap();
        fs::write(folder.path().join("keys.subjects"), [7; 5]).unwrap();
        let mut given = std::collections::BTreeMap::new();

        for secrets in [read(), read()].iter().cycle().take(500) {
            let slot = secrets.allocate_slot().unwrap();
            assert_eq!(given.insert(slot, secrets.get(slot).unwrap()), None);
        }

        let again = read();
        assert!(given.iter().all(|(slot, secret)| again.get(*slot).unwrap() == *secret));
    }

    #[test]
    fn secrets_and_erasures_outlast_their_pages_in_memory_and_a_restart() {
        let folder = tempfile::tempdir().unwrap();
        let read = || SubjectSecrets::read(&folder.path().join("keys")).unwrap();
        let secrets = read();
        let allocate_slot = |_| secrets.get(secrets.allocate_slot().unwrap()).unwrap();
        let mut expected: Vec<_> = (0..5 * PAGE_SLOTS).map(allocate_slot).collect();

        for slot in [0, 130, 130, 639] {
            secrets.lock().unwrap().destroy(&[slot]).unwrap();
            assert_eq!(secrets.get(slot).unwrap(), None);
            expected[slot as usize] = None;
        }

        for secrets in [secrets, read()] {
            assert!((0..).zip(&expected).all(|(slot, it)| secrets.get(slot).unwrap() == *it));
            assert_eq!(secrets.erased(), 3);
        }
    }

    #[test]
    fn a_file_that_has_become_shorter_is_neither_read_nor_changed() {
        let folder = tempfile::tempdir().unwrap();
        let secrets = SubjectSecrets::read(&folder.path().join("keys")).unwrap();
        let last = (0..500).map(|_| secrets.allocate_slot().unwrap()).last().unwrap();
        secrets.get(last).unwrap();
        let file = folder.path().join("keys.subjects");
        fs::write(&file, [7; SLOT_BYTES]).unwrap();

        for error in [secrets.lock().err().unwrap(), secrets.get(5).unwrap_err()] {
            assert!(error.to_string().contains("has become shorter"), "{error}");
        }
        assert_eq!(fs::read(&file).unwrap(), [7; SLOT_BYTES]);
    }
}
