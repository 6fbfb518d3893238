//! Records as the files of a folder.

use std::fs;
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

pub(crate) struct RecordStorage(PathBuf);

impl RecordStorage {
    pub(crate) fn open(folder: &Path) -> io::Result<Self> {
        fs::create_dir_all(folder)?;
        folder.canonicalize().map(Self)
    }

    pub(crate) fn names(&self) -> io::Result<Vec<String>> {
        fs::read_dir(&self.0)?.map(|file| Ok(file?.file_name().to_string_lossy().into())).collect()
    }

    pub(crate) fn read(&self, name: &str) -> io::Result<Option<String>> {
        let bytes = if_found(fs::read(self.0.join(name)))?;
        Ok(bytes.map(|bytes| String::from_utf8(bytes).unwrap_or_default()))
    }

    /// Writes a file that only its owner can read, and that no other program sees in part.
    pub(crate) fn write(&self, name: &str, text: &str) -> io::Result<()> {
        let mut file = tempfile::NamedTempFile::new_in(&self.0)?;
        file.write_all(text.as_bytes())?;
        file.as_file().sync_all()?;
        file.persist(self.0.join(name))?;
        sync_folder(&self.0)
    }

    pub(crate) fn remove(&self, name: &str) -> io::Result<()> {
        if_found(fs::remove_file(self.0.join(name))).map(drop)
    }
}

#[expect(clippy::unused_self, reason = "only a browser goes on after its calls have returned")]
impl RecordStorage {
    pub(crate) const fn is_loaded(&self) -> bool {
        true
    }

    pub(crate) const fn is_durable(&self, _: &str) -> bool {
        true
    }

    pub(crate) const fn failure(&self) -> Option<String> {
        None
    }
}

/// Waits until the names of a folder are on disk. Windows cannot open a folder.
pub(crate) fn sync_folder(folder: &Path) -> io::Result<()> {
    if cfg!(unix) { fs::File::open(folder)?.sync_all() } else { Ok(()) }
}

pub(crate) fn if_found<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}
