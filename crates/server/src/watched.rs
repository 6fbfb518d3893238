//! Values from files that are read again when a file changes.

use std::fmt::Display;
use std::fs;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError, RwLock};
use std::time::SystemTime;

use crate::command_line::eprint_line;

/// The time at which a file was written, and its length: two writes may have the same time.
type FileState = (SystemTime, u64);

/// A value that is read from some files.
#[derive(Debug)]
pub(crate) struct Watched<T> {
    files: Vec<PathBuf>,
    current: RwLock<Arc<T>>,
    /// The state of the files when they were read last.
    seen: Mutex<Vec<FileState>>,
}

impl<T> Watched<T> {
    /// Reads the value.
    pub(crate) fn new<E>(
        files: Vec<PathBuf>,
        read: impl FnOnce(&[PathBuf]) -> Result<T, E>,
    ) -> Result<Self, E> {
        let seen = Mutex::new(states(&files).unwrap_or_default());
        let current = RwLock::new(Arc::new(read(&files)?));
        Ok(Self { files, current, seen })
    }

    /// Returns the current value.
    pub(crate) fn get(&self) -> Arc<T> {
        Arc::clone(&self.current.read().unwrap_or_else(PoisonError::into_inner))
    }

    /// Reads the value again if a file changed. If that fails, the old value stays until a file
    /// changes again.
    pub(crate) fn refresh<E: Display>(&self, read: impl FnOnce(&[PathBuf]) -> Result<T, E>) {
        let mut last = self.seen.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(found) = states(&self.files).filter(|found| *found != *last) else { return };
        *last = found;
        match read(&self.files) {
            Ok(new) => {
                *self.current.write().unwrap_or_else(PoisonError::into_inner) = Arc::new(new);
            }
            Err(error) => {
                let file = self.files.first().map(|file| file.display().to_string());
                let file = file.unwrap_or_default();
                eprint_line(&format!("everview: {file} changed and cannot be used: {error}"));
            }
        }
    }
}

/// Returns the states of files, or none while one is missing.
fn states(files: &[PathBuf]) -> Option<Vec<FileState>> {
    let state = |file: &PathBuf| {
        let about = fs::metadata(file).ok()?;
        Some((about.modified().ok()?, about.len()))
    };
    files.iter().map(state).collect()
}
