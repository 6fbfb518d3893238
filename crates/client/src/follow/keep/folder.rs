//! Records as the files of a folder, with their key beside them.
#![expect(clippy::unused_async, reason = "those of a browser wait")]

use std::fs;
use std::io::{self, Write as _};
use std::path::PathBuf;

use aes_gcm::aead::{Aead as _, Payload};
use aes_gcm::{Aes256Gcm, KeyInit as _};
use sha2::{Digest as _, Sha256};
use tempfile::NamedTempFile;
use tokio::sync::watch;

use super::{FORMAT, KeepPlace, LOG, NONCE_BYTES, damaged_key, deleted, newer_format, random};
use crate::follow::storage::{if_found, sync_folder};

const KEY: &str = "key";

pub(super) struct Records {
    folder: Folder,
    key: [u8; 32],
    cipher: Aes256Gcm,
}

struct Folder(PathBuf);

pub(super) async fn digest(content: &[u8]) -> io::Result<Vec<u8>> {
    Ok(Sha256::digest(content).to_vec())
}

impl Folder {
    fn read(&self, name: &str) -> io::Result<Option<Vec<u8>>> {
        if_found(fs::read(self.0.join(name)))
    }

    fn names(&self, prefix: &str) -> io::Result<Vec<String>> {
        let mut names = Vec::new();
        for file in fs::read_dir(&self.0)? {
            let name = file?.file_name().into_string().unwrap_or_default();
            names.extend((name.starts_with(prefix) && !name.contains('~')).then_some(name));
        }
        names.sort();
        Ok(names)
    }

    /// Returns a file on disk that only its owner can read, and that is no record yet.
    fn draft(&self, content: &[u8]) -> io::Result<NamedTempFile> {
        let mut file = tempfile::Builder::new().prefix("~").tempfile_in(&self.0)?;
        file.write_all(content)?;
        file.as_file().sync_all()?;
        Ok(file)
    }

    /// Returns false if the name exists. Of all processes that try the same name, one gets it.
    fn create(&self, name: &str, content: &[u8]) -> io::Result<bool> {
        match self.draft(content)?.persist_noclobber(self.0.join(name)) {
            Err(failed) if failed.error.kind() == io::ErrorKind::AlreadyExists => Ok(false),
            result => Ok(result.map(|_| true)?),
        }
    }

    /// Returns the content of a file, which is this one unless there is another.
    fn first(&self, name: &str, content: &[u8]) -> io::Result<Vec<u8>> {
        if let Some(known) = self.read(name)? {
            return Ok(known);
        }
        self.create(name, content)?;
        fs::read(self.0.join(name))
    }
}

impl Records {
    pub(super) async fn open(place: &KeepPlace, name: &str) -> io::Result<Self> {
        let path = place.folder.join(name);
        let mut builder = fs::DirBuilder::new();
        #[cfg(unix)]
        std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);
        builder.recursive(true).create(&path)?;
        let folder = Folder(path.canonicalize()?);
        let format = folder.first("format", format!("{FORMAT}\n").as_bytes())?;
        if String::from_utf8_lossy(&format).trim().parse().is_ok_and(|found: u32| FORMAT < found) {
            return Err(newer_format());
        }
        let made: [u8; 32] = random()?;
        // The key is read after the names, since another process may write it and a first record meanwhile.
        if !folder.names(LOG)?.is_empty()
            && folder.read(KEY)?.is_none_or(|key| key.len() != made.len())
        {
            return Err(damaged_key());
        }
        let key = if let Ok(key) = folder.first(KEY, &made)?.try_into() {
            key
        } else {
            folder.draft(&made)?.persist(folder.0.join(KEY))?;
            made
        };
        Ok(Self { folder, key, cipher: Aes256Gcm::new(&key.into()) })
    }

    pub(super) async fn delete(place: &KeepPlace, name: &str) -> io::Result<()> {
        let path = place.folder.join(name);
        // Without their key, other programs stop writing.
        if_found(fs::remove_file(path.join(KEY)))?;
        if_found(fs::remove_dir_all(path)).map(drop)
    }

    /// Returns the folder, unless it was deleted and perhaps made anew.
    fn folder(&self) -> io::Result<&Folder> {
        let is_same = self.folder.read(KEY)?.is_some_and(|key| key == self.key);
        is_same.then_some(&self.folder).ok_or_else(deleted)
    }

    pub(super) async fn names(&self, prefix: &str) -> io::Result<Vec<String>> {
        self.folder()?.names(prefix)
    }

    pub(super) async fn get(&self, names: &[String]) -> io::Result<Vec<Option<Vec<u8>>>> {
        let folder = self.folder()?;
        names.iter().map(|name| folder.read(name)).collect()
    }

    pub(super) async fn create(&self, records: &[(String, Vec<u8>)]) -> io::Result<()> {
        let folder = self.folder()?;
        for (name, content) in records {
            if !folder.create(name, content)? {
                break;
            }
        }
        sync_folder(&folder.0)
    }

    pub(super) async fn update(
        &self,
        records: &[(String, Vec<u8>)],
        removed: &[String],
    ) -> io::Result<()> {
        let folder = self.folder()?;
        for (name, content) in records {
            folder.draft(content)?.persist(folder.0.join(name))?;
        }
        for name in removed {
            if_found(fs::remove_file(folder.0.join(name)))?;
        }
        sync_folder(&folder.0)
    }

    pub(super) async fn encrypt(
        &self,
        name: &str,
        nonce: &[u8; NONCE_BYTES],
        msg: &[u8],
    ) -> io::Result<Vec<u8>> {
        let sealed = self.cipher.encrypt(nonce.into(), Payload { msg, aad: name.as_bytes() });
        sealed.map_err(|_| io::Error::other("a record is too long to be encrypted"))
    }

    pub(super) async fn decrypt(
        &self,
        name: &str,
        nonce: &[u8; NONCE_BYTES],
        msg: &[u8],
    ) -> Option<Vec<u8>> {
        self.cipher.decrypt(nonce.into(), Payload { msg, aad: name.as_bytes() }).ok()
    }
}

/// Other processes find new records only by polling.
pub(super) struct Announcements;

#[expect(clippy::unused_self, reason = "that of a browser has a channel")]
impl Announcements {
    pub(super) fn open(_: &str, _: watch::Sender<()>) -> Self {
        Self
    }

    pub(super) const fn announce(&self) {}
}
