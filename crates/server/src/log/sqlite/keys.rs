//! Encrypts what a log keeps, with AES-256-GCM.
//!
//! The keys are in a file outside of the data folder. New records get the last key of the file, so a
//! key is replaced without writing the log anew. Names are found by fingerprints that only somebody
//! with the first key can compute.

use std::fmt;
use std::fs::{self, OpenOptions};
use std::io::Write as _;
use std::path::Path;

use aws_lc_rs::aead::{AES_256_GCM, Aad, NONCE_LEN, Nonce, RandomizedNonceKey};

use super::fingerprint::Fingerprint;
use crate::log::LogError;

/// The purposes of the keys that are derived from the first one.
const NAMES: &str = "everview 2026 names in a log";

/// The keys of an encrypted log.
pub struct LogKeys {
    /// The last one encrypts new records.
    keys: Vec<RandomizedNonceKey>,
    names: [u8; 32],
}

/// An encrypted text.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Sealed {
    /// The number of the key, from 1.
    pub(super) key: u32,
    pub(super) nonce: [u8; NONCE_LEN],
    pub(super) bytes: Vec<u8>,
}

impl fmt::Debug for LogKeys {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("LogKeys").field("count", &self.keys.len()).finish_non_exhaustive()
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
        let mut names = None;
        let mut keys = Vec::new();
        for (number, line) in (1..).zip(text.lines()) {
            let no_key = || failed(format!("expected a key of 64 digits in line {number}"));
            let bytes = *blake3::Hash::from_hex(line.trim()).map_err(|_| no_key())?.as_bytes();
            names.get_or_insert_with(|| blake3::derive_key(NAMES, &bytes));
            keys.push(RandomizedNonceKey::new(&AES_256_GCM, &bytes).map_err(|_| no_key())?);
        }
        let names = names.ok_or_else(|| failed("expected a key in the first line".into()))?;
        Ok(Self { keys, names })
    }

    /// Adds a new key to a file, which is created if it does not exist. Returns the number of keys.
    ///
    /// # Errors
    ///
    /// When the file has something else than keys, or cannot be written.
    pub fn add(file: &Path) -> Result<usize, LogError> {
        let known = if file.exists() { Self::read(file)?.keys.len() } else { 0 };
        let mut key = [0; 32];
        getrandom::fill(&mut key).map_err(|error| LogError::Other(error.into()))?;
        let mut options = OpenOptions::new();
        options.create(true).append(true);
        #[cfg(unix)]
        std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
        let mut file = options.open(file)?;
        writeln!(file, "{}", blake3::Hash::from_bytes(key))?;
        file.sync_all()?;
        Ok(known + 1)
    }

    /// Returns the fingerprint by which a log recognises its keys.
    pub(super) fn seal_of_log(&self) -> Fingerprint {
        self.hide(Fingerprint::default())
    }

    /// Returns the fingerprint that stands for a name in this log.
    pub(super) fn hide(&self, name: Fingerprint) -> Fingerprint {
        name.keyed(&self.names)
    }

    /// Encrypts a text. It can be read only with the same `place`, so nobody can exchange texts.
    pub(super) fn seal(&self, place: u64, text: &[u8]) -> Result<Sealed, LogError> {
        let failed = || LogError::Other("the record could not be encrypted".into());
        let mut bytes = text.to_vec();
        let key = self.keys.last().ok_or_else(failed)?;
        let nonce = key.seal_in_place_append_tag(Aad::from(place.to_le_bytes()), &mut bytes);
        let nonce = *nonce.map_err(|_| failed())?.as_ref();
        Ok(Sealed { key: u32::try_from(self.keys.len()).map_err(|_| failed())?, nonce, bytes })
    }

    /// Decrypts a text. Returns none if it was changed, or if its key is missing.
    pub(super) fn open(&self, place: u64, sealed: &Sealed) -> Option<Vec<u8>> {
        let key = self.keys.get(usize::try_from(sealed.key).ok()?.checked_sub(1)?)?;
        let mut bytes = sealed.bytes.clone();
        let nonce = Nonce::from(&sealed.nonce);
        let length =
            key.open_in_place(nonce, Aad::from(place.to_le_bytes()), &mut bytes).ok()?.len();
        bytes.truncate(length);
        Some(bytes)
    }

    /// Encrypts the content of a file, or of a single cell.
    pub(crate) fn seal_whole(&self, place: u64, text: &[u8]) -> Result<Vec<u8>, LogError> {
        let Sealed { key, nonce, bytes } = self.seal(place, text)?;
        Ok([&key.to_le_bytes(), &nonce[..], &bytes].concat())
    }

    /// Decrypts the result of [`LogKeys::seal_whole`].
    pub(crate) fn open_whole(&self, place: u64, bytes: &[u8]) -> Option<Vec<u8>> {
        let (key, rest) = bytes.split_first_chunk()?;
        let (nonce, bytes) = rest.split_first_chunk()?;
        let sealed = Sealed { key: u32::from_le_bytes(*key), nonce: *nonce, bytes: bytes.to_vec() };
        self.open(place, &sealed)
    }
}
