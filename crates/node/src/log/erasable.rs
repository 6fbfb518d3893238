//! Metadata records that go with the erasure of a stream.
//!
//! A metadata record never changes, and backups have it too. So a text with the data of some streams
//! is encrypted with a key that needs the secrets of them all. The record names each stream by the
//! position of one of its events, which stays the same when the log moves to other secrets.

use aws_lc_rs::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;

use super::LogError;

/// The first line of such a record. No receipt and no JSON begins with it.
const HEADER: &str = "\u{1}erasable\n";

/// The key that the secrets of some streams give.
pub(super) enum ErasableKey {
    /// The log is not encrypted.
    Plain,
    Derived([u8; 32]),
    /// One of the streams is erased.
    Erased,
}

pub(super) struct ErasableRecord<'a> {
    /// The position of an event of each stream.
    pub(super) events: Vec<u64>,
    content: &'a str,
}

impl<'a> ErasableRecord<'a> {
    /// Returns none for any other metadata record, and for a receipt.
    pub(super) fn parse(record: &'a str) -> Option<Self> {
        let (events, content) = record.strip_prefix(HEADER)?.split_once('\n')?;
        Some(Self { events: serde_json::from_str(events).ok()?, content })
    }

    /// Returns its text, unless the key is gone.
    pub(super) fn open(&self, key: &ErasableKey) -> Option<String> {
        match (self.content.split_once('\n')?, key) {
            (("plain", text), ErasableKey::Plain | ErasableKey::Derived(_)) => Some(text.into()),
            (("sealed", sealed), ErasableKey::Derived(key)) => {
                let mut bytes = BASE64_STANDARD.decode(sealed).ok()?;
                let (nonce, bytes) = bytes.split_first_chunk_mut::<NONCE_LEN>()?;
                let text = cipher(key)?.open_in_place(Nonce::from(&*nonce), Aad::empty(), bytes);
                String::from_utf8(text.ok()?.into()).ok()
            }
            _ => None,
        }
    }
}

/// Returns the record for a text.
pub(super) fn seal(text: &str, events: &[u64], key: &ErasableKey) -> Result<String, LogError> {
    let content = match key {
        ErasableKey::Plain => format!("plain\n{text}"),
        ErasableKey::Erased => "erased\n".into(),
        ErasableKey::Derived(key) => {
            let failed = || LogError::Other("the record could not be encrypted".into());
            format!("sealed\n{}", BASE64_STANDARD.encode(encrypt(text, key).ok_or_else(failed)?))
        }
    };
    Ok(format!("{HEADER}{}\n{content}", serde_json::json!(events)))
}

/// The nonce is a keyed hash of the text, so that a repeated import arrives at the same record.
fn encrypt(text: &str, key: &[u8; 32]) -> Option<Vec<u8>> {
    let hash =
        blake3::keyed_hash(&blake3::derive_key("everview erasable nonce", key), text.as_bytes());
    let nonce = hash.as_bytes().first_chunk::<NONCE_LEN>()?;
    let mut bytes = text.as_bytes().to_vec();
    cipher(key)?.seal_in_place_append_tag(Nonce::from(nonce), Aad::empty(), &mut bytes).ok()?;
    Some([nonce, &bytes[..]].concat())
}

fn cipher(key: &[u8; 32]) -> Option<LessSafeKey> {
    let key = blake3::derive_key("everview erasable cipher", key);
    UnboundKey::new(&AES_256_GCM, &key).ok().map(LessSafeKey::new)
}
