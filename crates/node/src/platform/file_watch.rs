//! Values from files that are read again when a file changes.

use std::fmt::Display;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError, RwLock};
use std::time::Duration;
use std::{fs, io};

use super::logging;

/// How often watched files, and the permissions of running responses, are checked.
pub(crate) const CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// A value that is read from some files.
#[derive(Debug)]
pub(crate) struct WatchedValue<T> {
    current: RwLock<Arc<T>>,
    /// The files of the last attempt to read it.
    files: Mutex<WatchedFiles>,
}

/// Reads the files of a value, and remembers what was in them. Their times would not do: copies and
/// mounted secrets may keep them.
#[derive(Debug, Default)]
pub(crate) struct WatchedFiles {
    /// Each file with the digest of its content, if it could be read.
    seen: Vec<(PathBuf, Option<blake3::Hash>)>,
    is_change: bool,
}

impl WatchedFiles {
    /// Returns the content of a file, which is watched from now on. A file that was deleted since the
    /// start counts as empty, so that it grants nothing any more.
    pub(crate) fn read(&mut self, file: &Path) -> io::Result<Vec<u8>> {
        let bytes = fs::read(file);
        self.seen.push((file.to_owned(), bytes.as_deref().ok().map(blake3::hash)));
        match bytes {
            Err(error) if self.is_change && error.kind() == io::ErrorKind::NotFound => {
                logging::warn!("{} is gone, and counts as empty", file.display());
                Ok(Vec::new())
            }
            bytes => bytes,
        }
    }

    /// Returns true if the files are read because one changed, and false at the start.
    pub(crate) const fn is_change(&self) -> bool {
        self.is_change
    }

    fn changed(&self) -> Option<PathBuf> {
        let digest = |file| fs::read(file).ok().as_deref().map(blake3::hash);
        self.seen.iter().find(|(file, seen)| digest(file) != *seen).map(|(file, _)| file.clone())
    }
}

impl<T> WatchedValue<T> {
    /// Reads the value.
    pub(crate) fn new<E>(read: impl FnOnce(&mut WatchedFiles) -> Result<T, E>) -> Result<Self, E> {
        let mut files = WatchedFiles::default();
        let current = RwLock::new(Arc::new(read(&mut files)?));
        Ok(Self { current, files: Mutex::new(files) })
    }

    /// Returns the current value.
    pub(crate) fn get(&self) -> Arc<T> {
        Arc::clone(&self.current.read().unwrap_or_else(PoisonError::into_inner))
    }

    /// Reads the value again if a file changed. If that fails, the old value stays until a file
    /// changes again.
    pub(crate) fn refresh<E: Display>(&self, read: impl FnOnce(&mut WatchedFiles) -> Result<T, E>) {
        let mut files = self.files.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(file) = files.changed() else { return };
        *files = WatchedFiles { seen: Vec::new(), is_change: true };
        match read(&mut files) {
            Ok(new) => {
                *self.current.write().unwrap_or_else(PoisonError::into_inner) = Arc::new(new);
                logging::info!("{} has changed, and was read again", file.display());
            }
            Err(error) => {
                let file = file.display();
                logging::warn!("{file} changed and cannot be used: {error}");
            }
        }
    }
}
