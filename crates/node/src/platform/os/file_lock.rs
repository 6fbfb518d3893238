//! Exclusive file locks that mean the same on Unix and on Windows.
//!
//! On Unix, a lock only keeps out other lockers. On Windows, it also keeps every other handle from
//! reading and writing the file, even in the same process, and a handle that only appends cannot lock
//! at all. So all locks are taken here, and on Windows never on a file that has content.

#![expect(clippy::disallowed_methods, reason = "this module is the replacement")]

use std::fs::{File, TryLockError};
use std::io;
use std::path::Path;

use super::for_owner;

/// A file to lock. The lock lasts until this is dropped, or the process ends.
#[derive(Debug)]
pub struct FileLock(File);

impl FileLock {
    /// Opens or creates a file that is only there to be locked.
    pub fn open(file: &Path) -> io::Result<Self> {
        for_owner().read(true).write(true).create(true).open(file).map(Self)
    }

    /// Opens the lock for a file that is read and written while it is locked. On Windows, that is an
    /// empty file beside it. Elsewhere it is the file itself, which earlier releases lock too.
    pub(crate) fn guarding(file: &Path) -> io::Result<Self> {
        if cfg!(windows) {
            Self::open(&file.with_added_extension("lock"))
        } else {
            Self::open(file)
        }
    }

    /// Waits for the lock.
    pub(crate) fn acquire(&self) -> io::Result<()> {
        self.0.lock()
    }

    /// Takes the lock, or returns false if somebody else has it.
    pub fn try_acquire(&self) -> io::Result<bool> {
        match self.0.try_lock() {
            Ok(()) => Ok(true),
            Err(TryLockError::WouldBlock) => Ok(false),
            Err(TryLockError::Error(error)) => Err(error),
        }
    }
}

impl Drop for FileLock {
    fn drop(&mut self) {
        // Windows may take its time to release the lock of a closed file. This fails if there is no lock.
        let _ = self.0.unlock();
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn a_guarded_file_keeps_out_other_lockers_but_neither_readers_nor_writers() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("secrets");
        fs::write(&file, "old").unwrap();
        let [first, second] = [(); 2].map(|()| FileLock::guarding(&file).unwrap());

        first.acquire().unwrap();

        assert!(!second.try_acquire().unwrap());
        assert_eq!(fs::read(&file).unwrap(), b"old");
        fs::write(&file, "new").unwrap();
        drop(first);
        assert!(second.try_acquire().unwrap());
    }

    #[cfg(unix)]
    #[test]
    fn a_lock_and_that_of_an_earlier_release_exclude_each_other() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("secrets");
        for open in [FileLock::open, FileLock::guarding] {
            let earlier = File::options().create(true).append(true).open(&file).unwrap();
            let lock = open(&file).unwrap();

            earlier.lock().unwrap();
            assert!(!lock.try_acquire().unwrap());
            earlier.unlock().unwrap();
            assert!(lock.try_acquire().unwrap());
            assert!(matches!(earlier.try_lock(), Err(TryLockError::WouldBlock)));
        }
    }
}
