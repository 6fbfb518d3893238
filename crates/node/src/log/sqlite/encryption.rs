//! Encrypts what a log keeps, with AES-256-GCM.
//!
//! The keys are in a file outside of the data folder. New records get the last key of the file, so a
//! key is replaced without writing the log anew. Names are found by fingerprints that only somebody
//! with the first key can compute.
//!
//! A log does not have the names behind its fingerprints. So when it moves to new keys, each
//! fingerprint is hashed once more, and the new file keeps what is needed for the earlier hashes.
//!
//! An event is encrypted with the key of its subject, which is derived from a key of the file and
//! the subject's secret. Its outline (type and time) needs only the key of the file, so that views
//! can still count the event when the subject is erased.

use std::io::{ErrorKind, Write as _};
use std::path::{Path, PathBuf};
use std::sync::{Arc, PoisonError, RwLock};
use std::{fmt, fs};

use aws_lc_rs::aead::{
    AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, RandomizedNonceKey, UnboundKey,
};
use everview_cluster::{History, Lineage, Term};
use everview_core::{NewEvent, Timestamp};

use super::fingerprint::{Fingerprint, FingerprintKind};
use super::subject_secrets::SubjectSecrets;
use crate::log::{LogError, erased_json};
use crate::platform::os::{for_owner, naming};

/// The purposes of derived keys.
const NAMES: &str = "everview 2026 names in a log";
const SUBJECTS: &str = "everview 2026 keys of subjects";

/// The beginning of a line with the key that has hidden names before. It decrypts nothing.
const RETIRED: &str = "retired ";

/// The keys of an encrypted log.
pub struct LogKeys {
    file: PathBuf,
    /// The last one encrypts new records.
    keys: RwLock<Vec<Arc<FileKey>>>,
    /// The keys that hide a name, one after the other. All but the last are from retired files.
    names: Vec<[u8; 32]>,
    #[doc(hidden)]
    pub subjects: SubjectSecrets,
}

/// A key of the file.
struct FileKey {
    cipher: RandomizedNonceKey,
    /// Turns the secret of a subject into its key.
    subjects: [u8; 32],
}

/// An encrypted text.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub(super) struct Ciphertext {
    /// The number of the key, from 1.
    pub(super) key: u32,
    pub(super) nonce: [u8; NONCE_LEN],
    pub(super) bytes: Vec<u8>,
}

impl fmt::Debug for LogKeys {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("LogKeys").field("count", &self.count()).finish_non_exhaustive()
    }
}

impl LogKeys {
    /// Reads the keys from a file. It has a key of 64 hexadecimal digits in each line.
    ///
    /// # Errors
    ///
    /// When the file cannot be read, or a line is no key.
    pub fn read(file: &Path) -> Result<Self, LogError> {
        let failed = |problem: String| LogError::Keys { file: file.display().to_string(), problem };
        let text = fs::read_to_string(file).map_err(|error| failed(error.to_string()))?;
        let mut names = Vec::new();
        let mut keys = Vec::new();
        for (number, line) in (1..).zip(text.lines()) {
            let no_key = || failed(format!("expected a key of 64 digits in line {number}"));
            let retired = line.strip_prefix(RETIRED).filter(|_| keys.is_empty());
            let digits = retired.unwrap_or(line).trim();
            let bytes = *blake3::Hash::from_hex(digits).map_err(|_| no_key())?.as_bytes();
            if retired.is_some() {
                names.push(bytes);
                continue;
            }
            if keys.is_empty() {
                names.push(blake3::derive_key(NAMES, &bytes));
            }
            let cipher = RandomizedNonceKey::new(&AES_256_GCM, &bytes).map_err(|_| no_key())?;
            keys.push(Arc::new(FileKey { cipher, subjects: blake3::derive_key(SUBJECTS, &bytes) }));
        }
        if keys.is_empty() {
            return Err(failed(format!("expected a key in line {}", names.len() + 1)));
        }
        let subjects = SubjectSecrets::read(file)?;
        Ok(Self { file: file.into(), keys: keys.into(), names, subjects })
    }

    /// Reads the keys, and the secrets of the subjects from a file that need not be beside them.
    #[doc(hidden)]
    pub fn read_apart(file: &Path, subjects: Option<&Path>) -> Result<Self, LogError> {
        let keys = Self::read(file)?;
        match subjects {
            Some(subjects) => keys.with_secrets(subjects.into()),
            None => Ok(keys),
        }
    }

    /// Takes the secrets of the subjects from this file.
    #[doc(hidden)]
    pub fn with_secrets(self, file: PathBuf) -> Result<Self, LogError> {
        Ok(Self { subjects: SubjectSecrets::at(file)?, ..self })
    }

    /// Writes a new file of keys, to which a log with these keys can be imported. It has none of them.
    #[doc(hidden)]
    pub fn retire(&self, new: &Path) -> Result<(), LogError> {
        let file = for_owner().write(true).create_new(true).open(new);
        let mut file = file.map_err(|error| match error.kind() {
            ErrorKind::AlreadyExists => LogError::Exists { file: new.display().to_string() },
            _ => naming(new)(error).into(),
        })?;
        for names in &self.names {
            writeln!(file, "{RETIRED}{}", blake3::Hash::from_bytes(*names))?;
        }
        write_new_key(file)
    }

    /// Returns true if these are the same keys as others, or have retired them.
    #[doc(hidden)]
    pub fn follow(&self, others: &Self) -> bool {
        self.names.starts_with(&others.names)
    }

    /// Reads the keys that were added to the file since. Another node may already use them.
    pub(crate) fn read_added(&self) -> Result<(), LogError> {
        let found = Self::read(&self.file)?.keys.into_inner();
        let mut keys = self.keys.write().unwrap_or_else(PoisonError::into_inner);
        let added = found.unwrap_or_default().into_iter().skip(keys.len());
        keys.extend(added);
        Ok(())
    }

    pub(super) fn file(&self) -> &Path {
        &self.file
    }

    fn count(&self) -> usize {
        self.keys.read().unwrap_or_else(PoisonError::into_inner).len()
    }

    /// Returns the number of keys in the file, and that of erased subjects.
    pub(crate) fn counts(&self) -> (usize, usize) {
        (self.count(), self.subjects.erased())
    }

    /// Adds a new key to a file, which is created if it does not exist. Returns the number of keys.
    ///
    /// # Errors
    ///
    /// When the file has something else than keys, or cannot be written.
    pub fn add(file: &Path) -> Result<usize, LogError> {
        let known = if file.exists() { Self::read(file)?.count() } else { 0 };
        write_new_key(for_owner().create(true).append(true).open(file).map_err(naming(file))?)?;
        Ok(known + 1)
    }

    /// Returns the fingerprint by which a log recognises its keys.
    pub(super) fn seal_of_log(&self) -> Fingerprint {
        self.hide(Fingerprint::default())
    }

    /// Returns the fingerprint that stands for a name in this log.
    pub(super) fn hide(&self, name: Fingerprint) -> Fingerprint {
        self.hide_further(name, 0)
    }

    /// Returns the same for a name that the first keys have hidden already.
    pub(super) fn hide_further(&self, name: Fingerprint, hidings: usize) -> Fingerprint {
        self.names.iter().skip(hidings).fold(name, Fingerprint::keyed)
    }

    /// Returns the number of keys that hide a name.
    pub(super) const fn hidings(&self) -> usize {
        self.names.len()
    }

    /// Encrypts a text. It can be read only with the same `place`, so nobody can exchange texts.
    fn seal(&self, place: u64, text: &[u8]) -> Result<Ciphertext, LogError> {
        let mut bytes = text.to_vec();
        let number = u32::try_from(self.count()).map_err(|_| not_encrypted())?;
        let key = &self.key(number).ok_or_else(not_encrypted)?.cipher;
        let nonce = key.seal_in_place_append_tag(Aad::from(place.to_le_bytes()), &mut bytes);
        let nonce = *nonce.map_err(|_| not_encrypted())?.as_ref();
        Ok(Ciphertext { key: number, nonce, bytes })
    }

    /// Decrypts a text. Returns none if it was changed, or if its key is missing.
    fn open(&self, place: u64, sealed: &Ciphertext) -> Option<Vec<u8>> {
        let key = &self.key(sealed.key)?.cipher;
        let mut bytes = sealed.bytes.clone();
        let nonce = Nonce::from(&sealed.nonce);
        let length =
            key.open_in_place(nonce, Aad::from(place.to_le_bytes()), &mut bytes).ok()?.len();
        bytes.truncate(length);
        Some(bytes)
    }

    fn key(&self, number: u32) -> Option<Arc<FileKey>> {
        let keys = self.keys.read().unwrap_or_else(PoisonError::into_inner);
        keys.get(usize::try_from(number).ok()?.checked_sub(1)?).cloned()
    }

    fn subject_key(&self, number: u32, secret: &[u8]) -> Option<LessSafeKey> {
        let key = blake3::keyed_hash(&self.key(number)?.subjects, secret);
        UnboundKey::new(&AES_256_GCM, key.as_bytes()).ok().map(LessSafeKey::new)
    }

    /// Encrypts an event of the subject with this slot: its outline, then its JSON.
    pub(super) fn seal_event(
        &self,
        position: u64,
        slot: u32,
        event: &NewEvent,
        json: &str,
    ) -> Result<Ciphertext, LogError> {
        self.seal_with(
            self.subjects.get(slot)?.ok_or(LogError::Erased)?,
            position,
            slot,
            event,
            json,
        )
    }

    /// Encrypts an event of another log. If its subject is erased, nobody can read its JSON again.
    pub(super) fn seal_moved(
        &self,
        position: u64,
        slot: u32,
        event: &NewEvent,
        json: &str,
    ) -> Result<Ciphertext, LogError> {
        self.seal_with(
            self.subjects.get(slot)?.map_or_else(random, Ok)?,
            position,
            slot,
            event,
            json,
        )
    }

    fn seal_with(
        &self,
        secret: [u8; 32],
        position: u64,
        slot: u32,
        event: &NewEvent,
        json: &str,
    ) -> Result<Ciphertext, LogError> {
        let time = event.time.map_or(i64::MIN, Timestamp::micros).to_le_bytes();
        let outline = [&slot.to_le_bytes(), &time[..], event.event_type.as_bytes()].concat();
        let Ciphertext { key, nonce, bytes: outline } = self.seal(position, &outline)?;
        let length = u32::try_from(outline.len()).map_err(|_| not_encrypted())?.to_le_bytes();
        let mut bytes = [&length[..], &outline, json.as_bytes()].concat();
        // The two parts have different keys, so they may share the nonce.
        let cipher = self.subject_key(key, &secret).ok_or_else(not_encrypted)?;
        let place = Aad::from(position.to_le_bytes());
        let text = length.len() + outline.len();
        let tag = cipher.seal_in_place_separate_tag(Nonce::from(&nonce), place, &mut bytes[text..]);
        bytes.extend_from_slice(tag.map_err(|_| not_encrypted())?.as_ref());
        Ok(Ciphertext { key, nonce, bytes })
    }

    /// Returns the JSON of an event, or of its outline if its subject is erased. Returns none if
    /// the event was changed.
    pub(super) fn open_event(
        &self,
        position: u64,
        slot: u32,
        sealed: &Ciphertext,
    ) -> Result<Option<String>, LogError> {
        let secret = self.subjects.get(slot)?;
        let open = || {
            let (length, rest) = sealed.bytes.split_first_chunk()?;
            let (outline, json) = rest.split_at_checked(u32::from_le_bytes(*length) as usize)?;
            let Some(secret) = secret else {
                let outline =
                    self.open(position, &Ciphertext { bytes: outline.into(), ..*sealed })?;
                return erased_event(position, slot, &outline);
            };
            let mut json = json.to_vec();
            let place = Aad::from(position.to_le_bytes());
            let cipher = self.subject_key(sealed.key, &secret)?;
            let length =
                cipher.open_in_place(Nonce::from(&sealed.nonce), place, &mut json).ok()?.len();
            json.truncate(length);
            String::from_utf8(json).ok()
        };
        Ok(open())
    }

    /// Returns the history as clients see it. Each erasure changes events of the past, so it
    /// changes every lineage, and clients and snapshots drop what they have. Since this is derived
    /// from the secrets, it also holds after a crash in mid-erasure, and for a restored backup.
    pub(super) fn after_erasures(&self, history: &History) -> History {
        let mask = match self.subjects.erased() as u64 {
            0 => 0,
            count => self
                .hide(Fingerprint::of(FingerprintKind::Erasures, &[&count.to_le_bytes()]))
                .number(),
        };
        let masked =
            |term: &Term| Term { lineage: Lineage::new(term.lineage.get() ^ mask), ..*term };
        history.terms().iter().map(masked).collect()
    }

    /// Encrypts the content of a file, or of a single cell.
    pub(crate) fn seal_whole(&self, place: u64, text: &[u8]) -> Result<Vec<u8>, LogError> {
        let Ciphertext { key, nonce, bytes } = self.seal(place, text)?;
        Ok([&key.to_le_bytes(), &nonce[..], &bytes].concat())
    }

    /// Decrypts the result of [`LogKeys::seal_whole`].
    pub(crate) fn open_whole(&self, place: u64, bytes: &[u8]) -> Option<Vec<u8>> {
        let (key, rest) = bytes.split_first_chunk()?;
        let (nonce, bytes) = rest.split_first_chunk()?;
        let sealed =
            Ciphertext { key: u32::from_le_bytes(*key), nonce: *nonce, bytes: bytes.to_vec() };
        self.open(place, &sealed)
    }
}

fn random() -> Result<[u8; 32], LogError> {
    let mut bytes = [0; 32];
    getrandom::fill(&mut bytes).map_err(|error| LogError::Other(error.into()))?;
    Ok(bytes)
}

fn write_new_key(mut file: fs::File) -> Result<(), LogError> {
    writeln!(file, "{}", blake3::Hash::from_bytes(random()?))?;
    Ok(file.sync_all()?)
}

/// Returns the JSON of an erased event, from its outline.
fn erased_event(position: u64, slot: u32, outline: &[u8]) -> Option<String> {
    let (time, event_type) = outline.strip_prefix(&slot.to_le_bytes())?.split_first_chunk()?;
    let time = i64::from_le_bytes(*time);
    let time = (time != i64::MIN).then(|| Timestamp::from_micros(time));
    Some(erased_json(position, slot, str::from_utf8(event_type).ok()?, time))
}

fn not_encrypted() -> LogError {
    LogError::Other("the record could not be encrypted".into())
}
