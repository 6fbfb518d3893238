//! Encrypts workspaces and cached events with AES-256-GCM, by the browser's own cryptography.
//!
//! The key is in `IndexedDB`, apart from the files. Scripts can use it, but not read it.

use js_sys::{Array, Uint8Array};
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::JsFuture;
use web_sys::{AesGcmParams, AesKeyGenParams, Crypto, CryptoKey, IdbObjectStore};

use super::database::{Database, scope};
use super::record_store::RecordStoreError;

/// The beginning of an encrypted file, with the version of its format. The nonce follows.
const MAGIC: &[u8] = b"EVSEALED\x01";
const NONCE_BYTES: usize = 12;

const ALGORITHM: &str = "AES-GCM";

/// The place of the key.
const DATABASE: &str = "everview";
const STORE: &str = "keys";
const NAME: &str = "sessions";

/// The key of this browser.
pub(super) struct Cipher(CryptoKey);

impl Cipher {
    /// Returns the key, which is made when it is first needed.
    pub(super) async fn open() -> Result<Self, RecordStoreError> {
        Ok(Self(key_in(&Database::open(DATABASE, STORE).await?).await?.into()))
    }

    /// Returns the file for a content.
    pub(super) async fn encrypt(&self, content: &[u8]) -> Result<Vec<u8>, RecordStoreError> {
        let nonce: [u8; NONCE_BYTES] = random()?;
        let sealed =
            crypto()?.subtle().encrypt_with_object_and_u8_array(&with(&nonce), &self.0, content)?;
        let sealed = Uint8Array::new(&JsFuture::from(sealed).await?);
        let mut file = [MAGIC, &nonce].concat();
        let start = file.len();
        file.resize(start + sealed.length() as usize, 0);
        sealed.copy_to(&mut file[start..]);
        Ok(file)
    }

    /// Returns the content of a file. Those of the first release are not encrypted.
    pub(super) async fn decrypt(&self, mut file: Vec<u8>) -> Result<Vec<u8>, RecordStoreError> {
        let Some(rest) = file.strip_prefix(MAGIC) else { return Ok(file) };
        let (nonce, sealed) =
            rest.split_at_checked(NONCE_BYTES).ok_or(RecordStoreError::Unreadable)?;
        let content =
            crypto()?.subtle().decrypt_with_object_and_u8_array(&with(nonce), &self.0, sealed)?;
        let content = Uint8Array::new(
            &JsFuture::from(content).await.map_err(|_| RecordStoreError::Unreadable)?,
        );
        // In place, since WebAssembly gives no memory back.
        file.truncate(content.length() as usize);
        content.copy_to(&mut file);
        Ok(file)
    }
}

/// Returns bytes that nobody can guess.
pub(super) fn random<const N: usize>() -> Result<[u8; N], JsValue> {
    let mut bytes = [0; N];
    crypto()?.get_random_values_with_u8_array(&mut bytes)?;
    Ok(bytes)
}

async fn key_in(database: &Database) -> Result<JsValue, JsValue> {
    let read = |store: &IdbObjectStore| store.get(&NAME.into());
    let known = database.transact(&read).await?;
    if !known.is_undefined() {
        return Ok(known);
    }
    let uses = Array::of2(&"encrypt".into(), &"decrypt".into());
    let kind = AesKeyGenParams::new(ALGORITHM, 256);
    let new =
        JsFuture::from(crypto()?.subtle().generate_key_with_object(&kind, false, &uses)?).await?;
    // Adding fails if there is a key, so windows that start together end with the same one.
    let added = database.transact(&|store| store.add_with_key(&new, &NAME.into())).await;
    let key = database.transact(&read).await?;
    if key.is_undefined() { Err(added.err().unwrap_or(key)) } else { Ok(key) }
}

fn with(nonce: &[u8]) -> AesGcmParams {
    AesGcmParams::new(ALGORITHM, &Uint8Array::from(nonce))
}

fn crypto() -> Result<Crypto, JsValue> {
    scope().crypto()
}
