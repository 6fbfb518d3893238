//! Which of the copies of a log may destroy its secrets.
//!
//! Copies share their slots, and other logs have other ones. So the slot of the first event names a
//! log with all its copies. A file of that name beside the secrets says where the owner is, and is
//! locked while it runs: in containers, two folders may have one path. Once the owner is gone, as
//! after the loss of a disk, the next copy takes its place.

use std::fs;
use std::io::{self, Write as _};
use std::path::Path;

use rusqlite::{Connection, OptionalExtension as _};

use super::file;
use super::locations::FileLocations;
use crate::log::LogError;
use crate::platform::os::{FileLock, for_owner};

/// The right to destroy the secrets of a log.
#[derive(Debug)]
pub(super) struct SecretOwnership {
    /// None if the folder of the secrets takes no other file.
    _lock: Option<FileLock>,
}

impl SecretOwnership {
    /// Makes a log that has events the owner, or returns [`LogError::NotOwner`].
    pub(super) fn claim(log: &Connection, own: &FileLocations) -> Result<Self, LogError> {
        let slot = first_slot(log)?;
        let path = format!("{}.owner-{}", own.secrets, slot.unwrap_or_default());
        // Secrets on a read-only volume must not keep a node from starting.
        let warn = |error: &io::Error| {
            crate::platform::logging::warn!(
                "{path} cannot be locked, so a running copy of this log is not noticed, and may \
                 destroy its secrets: {error}. Let the node create and lock that file"
            );
        };
        let lock = FileLock::guarding(Path::new(&path)).inspect_err(warn).ok();
        let acquired = lock.as_ref().map(|lock| lock.try_acquire().inspect_err(warn));
        let is_running = matches!(acquired, Some(Ok(false)));
        let named: Option<FileLocations> =
            fs::read(&path).ok().and_then(|bytes| serde_json::from_slice(&bytes).ok());
        let noted = FileLocations::read(log);
        // A file that was copied along with the secrets is about the original ones.
        let mut others = named.iter().chain(&noted).filter(|other| other.secrets == own.secrets);
        let replaced = noted.as_ref().and_then(|noted| noted.replaces.as_ref());
        let owner = others.next().filter(|other| {
            other.log != own.log && Some(&other.log) != replaced && is_there(other, slot)
        });
        if is_running || owner.is_some() {
            let folder = owner.and_then(|owner| Path::new(&owner.log).ancestors().nth(2));
            let folder = folder.map_or_else(
                || "the data folder of another running node".into(),
                |folder| folder.display().to_string(),
            );
            return Err(LogError::NotOwner { secrets: own.secrets.clone(), folder });
        }
        let is_unnamed = lock.is_some() && named.as_ref() != Some(own);
        let naming = if is_unnamed { write(Path::new(&path), own) } else { Ok(()) };
        let noting = if noted.as_ref() == Some(own) { Ok(()) } else { own.write(log) };
        // A full disk must keep neither a start nor an erasure from happening.
        if let Err(error) = naming.map_err(LogError::from).and(noting.map_err(LogError::from)) {
            crate::platform::logging::warn!("the owner of {} is not noted: {error}", own.secrets);
        }
        Ok(Self { _lock: lock })
    }
}

/// Overwrites the file in its place, since a new file would not have the lock.
fn write(path: &Path, own: &FileLocations) -> io::Result<()> {
    let mut written = for_owner().write(true).create(true).truncate(true).open(path)?;
    written.write_all(own.to_json().as_bytes())?;
    written.sync_all()?;
    file::sync_folder_of(path)
}

fn first_slot(log: &Connection) -> Result<Option<u32>, LogError> {
    let slot = log.query_row("SELECT slot FROM events WHERE position = 1", [], |row| row.get(0));
    Ok(slot.optional()?.flatten())
}

/// Returns true if the owner still needs the secrets. One that cannot be read may be repaired.
fn is_there(owner: &FileLocations, slot: Option<u32>) -> bool {
    let path = Path::new(&owner.log);
    let needs_them = || {
        let log = file::open_to_read(path)?;
        let has_others = FileLocations::read(&log)
            .is_some_and(|noted| noted.log == owner.log && noted.secrets != owner.secrets);
        Ok::<_, LogError>(first_slot(&log)? == slot && !has_others)
    };
    path.try_exists().unwrap_or(true) && needs_them().unwrap_or(true)
}
