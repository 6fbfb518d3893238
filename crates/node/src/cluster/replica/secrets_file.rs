//! The secrets of subjects in a file beside the copy. Without them, the copy of an encrypted log
//! could neither fill a store that is lost, nor be read at a start without the store.

use std::io::{self, Read as _, Seek as _, SeekFrom, Write as _};
use std::ops::Range;
use std::path::Path;

use super::Replica;
use crate::log::{COPY, ERASED_SECRET, LogError, LogKeys, SECRETS, SLOT_BYTES, SqliteLog};
use crate::platform::os::for_owner;

impl Replica {
    /// Writes the secrets in these slots to the file, as far as there are any. The copy has to be a
    /// beginning of the store's log, or its own secrets would be overwritten.
    pub(super) fn keep_secrets(&mut self, slots: Range<usize>) -> Result<(), LogError> {
        let Some(keys) = &self.store.codec.0 else { return Ok(()) };
        // Readers need the secrets meanwhile.
        let secrets = keys.subjects.change(|all| {
            all.get(slots.start..slots.end.min(all.len())).unwrap_or_default().to_vec()
        });
        if !secrets.is_empty() {
            let file = self.folder.join(COPY).join(SECRETS);
            overwrite(&file, [slots.start], secrets.as_flattened())?;
        }
        if slots.start <= self.stored_secrets {
            self.stored_secrets = self.stored_secrets.max(slots.start + secrets.len());
        }
        Ok(())
    }

    /// Overwrites erased secrets in the file.
    pub(super) fn keep_erasures(&self, slots: &[u32]) -> Result<(), LogError> {
        if !slots.is_empty() {
            let file = self.folder.join(COPY).join(SECRETS);
            overwrite(&file, slots.iter().map(|slot| *slot as usize), ERASED_SECRET)?;
        }
        Ok(())
    }
}

/// Takes the secrets from the file in a data folder, until the store has been reached.
pub(super) fn load_secrets(folder: &Path, keys: &LogKeys) -> Result<(), LogError> {
    let bytes = std::fs::read(folder.join(COPY).join(SECRETS))?;
    keys.subjects.change(|slots| *slots = bytes.as_chunks().0.to_vec());
    Ok(())
}

/// Drops the secrets of the streams that the copy has seen erased, since the file may be an older one.
pub(super) fn forget_erased(copy: &mut SqliteLog) -> Result<(), LogError> {
    let Some(keys) = copy.keys() else { return Ok(()) };
    for slot in copy.erasures()?.0 {
        keys.subjects.change(|secrets| {
            if let Some(secret) = secrets.get_mut(slot as usize) {
                *secret = *ERASED_SECRET;
            }
        });
    }
    copy.notice_erasures();
    Ok(())
}

/// Writes bytes from each of these slots on, unless they are there. No old secret is left in another place.
fn overwrite(file: &Path, slots: impl IntoIterator<Item = usize>, bytes: &[u8]) -> io::Result<()> {
    let mut file = for_owner().read(true).write(true).create(true).open(file)?;
    let mut has_changed = false;
    for slot in slots {
        let start = SeekFrom::Start((slot * SLOT_BYTES) as u64);
        let mut known = Vec::with_capacity(bytes.len());
        file.seek(start)?;
        (&file).take(bytes.len() as u64).read_to_end(&mut known)?;
        if known != bytes {
            file.seek(start)?;
            file.write_all(bytes)?;
            has_changed = true;
        }
    }
    if has_changed { file.sync_data() } else { Ok(()) }
}
