//! One user's encrypted records, in the format of the npm package: in a browser, or in a folder.
//!
//! `docs/internals/formats.md` describes them. The records of both platforms have the same functions.

#[cfg(target_family = "wasm")]
mod browser;
mod event_cache;
#[cfg(not(target_family = "wasm"))]
mod folder;
mod log_store;

use std::io;

use futures_util::future::{join_all, try_join_all};

#[cfg(target_family = "wasm")]
use browser::{Announcements, Records, digest};
pub(super) use event_cache::{CacheChange, EventCache};
#[cfg(not(target_family = "wasm"))]
use folder::{Announcements, Records, digest};
pub(super) use log_store::LogStore;

/// The version of the format.
const FORMAT: u32 = 1;

const NONCE_BYTES: usize = 12;

/// The beginning of the names of a local log's records. They are the user's only copy.
const LOG: &str = "log.";

/// Says whose records they are, and where.
#[derive(Debug, Clone)]
pub(super) struct KeepPlace {
    pub(super) user: String,
    #[cfg(not(target_family = "wasm"))]
    pub(super) folder: std::path::PathBuf,
}

/// A record, as it was read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Found {
    Missing,
    /// It cannot be decrypted.
    Damaged,
    Content(Vec<u8>),
}

impl Found {
    fn content(self) -> Option<Vec<u8>> {
        if let Self::Content(bytes) = self { Some(bytes) } else { None }
    }

    pub(super) fn text(&self) -> Option<&str> {
        if let Self::Content(bytes) = self { str::from_utf8(bytes).ok() } else { None }
    }
}

/// All calls fail once the store has been deleted.
pub(super) struct EncryptedStore(Records);

impl EncryptedStore {
    pub(super) async fn open(place: &KeepPlace) -> io::Result<Self> {
        Records::open(place, &name_of(place.user.as_bytes()).await?).await.map(Self)
    }

    pub(super) async fn delete(place: &KeepPlace) -> io::Result<()> {
        Records::delete(place, &name_of(place.user.as_bytes()).await?).await
    }

    /// Returns the names that begin with a prefix, in order.
    async fn names(&self, prefix: &str) -> io::Result<Vec<String>> {
        self.0.names(prefix).await
    }

    async fn get(&self, names: &[String]) -> io::Result<Vec<Found>> {
        let open = async |(name, sealed): (&String, Option<Vec<u8>>)| {
            let Some(sealed) = sealed else { return Found::Missing };
            let Some((nonce, sealed)) = sealed.split_first_chunk() else { return Found::Damaged };
            self.0.decrypt(name, nonce, sealed).await.map_or(Found::Damaged, Found::Content)
        };
        Ok(join_all(names.iter().zip(self.0.get(names).await?).map(open)).await)
    }

    /// Writes new records in order. It ends at or before the first name that exists.
    async fn create(&self, records: &[(String, Vec<u8>)]) -> io::Result<()> {
        self.0.create(&self.sealed(records).await?).await
    }

    /// Writes records in order, and then removes others.
    async fn update(&self, records: &[(String, Vec<u8>)], removed: &[String]) -> io::Result<()> {
        self.0.update(&self.sealed(records).await?, removed).await
    }

    async fn sealed(&self, records: &[(String, Vec<u8>)]) -> io::Result<Vec<(String, Vec<u8>)>> {
        let seal = async |(name, content): &(String, Vec<u8>)| {
            let nonce: [u8; NONCE_BYTES] = random()?;
            let sealed = self.0.encrypt(name, &nonce, content).await?;
            Ok((name.clone(), [&nonce[..], &sealed].concat()))
        };
        try_join_all(records.iter().map(seal)).await
    }
}

/// Returns the name of a record or a store for any content: 32 hexadecimal digits.
async fn name_of(content: &[u8]) -> io::Result<String> {
    Ok(hex::encode(&digest(content).await?[..16]))
}

fn random<const N: usize>() -> io::Result<[u8; N]> {
    let mut bytes = [0; N];
    getrandom::fill(&mut bytes).map_err(|error| io::Error::other(error.to_string()))?;
    Ok(bytes)
}

fn deleted() -> io::Error {
    io::Error::other("it was deleted")
}

fn newer_format() -> io::Error {
    io::Error::other(format!("expected format {FORMAT}, found a newer one, which stays as it is"))
}

/// A new key would hide the loss, and split the log between two keys.
fn damaged_key() -> io::Error {
    io::Error::other(
        "the key of the local log is damaged or missing: restore it, or start anew with `forget`",
    )
}
