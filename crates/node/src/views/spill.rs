//! The file to which an engine with all events spills.
//!
//! The file has no name, and its key is only in memory. So nothing of it outlives its engine.

use std::collections::HashMap;
use std::fs::{self, File};
use std::io::{self, Read as _, Seek as _, SeekFrom, Write as _};
use std::path::{Path, PathBuf};

use aws_lc_rs::aead::{AES_256_GCM, Aad, LessSafeKey, Nonce, UnboundKey};
use everview_core::{ColdFile, ColdStorage, Engine};

use crate::platform::os::{create_folder_for_owner, for_owner};

/// Where engines spill, and how much of their past they keep in memory.
#[derive(Debug, Clone)]
pub(super) struct SpillSettings {
    pub(super) folder: Option<PathBuf>,
    pub(super) bytes: u64,
}

impl SpillSettings {
    /// Spills the past of an engine, as far as it takes too much memory.
    pub(super) fn bound(&self, engine: &mut Engine) {
        let is_over = |it: &Engine| self.bytes < it.window_bytes() + it.checkpointed().rows as u64;
        let Some(folder) = self.folder.as_ref().filter(|_| is_over(engine)) else { return };
        if engine.storage().is_none()
            && let Ok(file) = SpillFile::create(folder)
        {
            engine.spill_to(&ColdStorage::new(file));
        }
        while is_over(engine) && engine.thin() {}
    }
}

struct SpillFile {
    file: File,
    key: LessSafeKey,
    /// The number of parts so far. It is the nonce of the latest.
    written: u64,
    /// The number and the tag of each part, by its offset. An engine reads parts as it wrote them.
    seals: HashMap<u64, (u64, Vec<u8>)>,
}

impl SpillFile {
    fn create(folder: &Path) -> io::Result<Self> {
        let mut key = [0; 32];
        getrandom::fill(&mut key).map_err(io::Error::other)?;
        let key = LessSafeKey::new(UnboundKey::new(&AES_256_GCM, &key).map_err(io::Error::other)?);
        let path =
            folder.join(format!("{:x}.spilled", getrandom::u64().map_err(io::Error::other)?));
        create_folder_for_owner(folder)?;
        let file = for_owner().read(true).write(true).create_new(true).open(&path)?;
        fs::remove_file(path)?;
        Ok(Self { file, key, written: 0, seals: HashMap::new() })
    }
}

fn nonce(number: u64) -> Nonce {
    let mut bytes = [0; 12];
    bytes[..8].copy_from_slice(&number.to_le_bytes());
    Nonce::assume_unique_for_key(bytes)
}

impl ColdFile for SpillFile {
    fn write(&mut self, at: u64, bytes: &[u8]) -> Result<(), String> {
        let mut bytes = bytes.to_vec();
        self.written += 1;
        let tag =
            self.key.seal_in_place_separate_tag(nonce(self.written), Aad::empty(), &mut bytes);
        let tag = tag.map_err(|_| "it cannot be encrypted")?;
        self.seals.insert(at, (self.written, tag.as_ref().into()));
        let written = self.file.seek(SeekFrom::Start(at)).and_then(|_| self.file.write_all(&bytes));
        written.map_err(|error| error.to_string())
    }

    fn read(&mut self, at: u64, into: &mut [u8]) -> Result<(), String> {
        let (number, tag) = self.seals.get(&at).ok_or("nothing was written there")?;
        let read = self.file.seek(SeekFrom::Start(at)).and_then(|_| self.file.read_exact(into));
        read.map_err(|error| error.to_string())?;
        let mut sealed = [into, &tag[..]].concat();
        let opened = self.key.open_in_place(nonce(*number), Aad::empty(), &mut sealed);
        into.copy_from_slice(opened.map_err(|_| "it was changed")?);
        Ok(())
    }
}
