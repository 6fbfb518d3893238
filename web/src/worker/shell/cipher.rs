//! Encrypts kept sessions with AES-256-GCM, by the browser's own cryptography.
//!
//! The key is in `IndexedDB`, apart from the files. Scripts can use it, but not read it.

use js_sys::{Array, Promise, Uint8Array};
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::JsFuture;
use web_sys::{
    AesGcmParams, AesKeyGenParams, Crypto, CryptoKey, IdbDatabase, IdbObjectStore, IdbRequest,
    IdbTransactionMode, WorkerGlobalScope,
};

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
        let request = scope().indexed_db()?.ok_or(RecordStoreError::Missing)?.open(DATABASE)?;
        let new = request.clone();
        let create = Closure::<dyn Fn()>::new(move || {
            // Without the store, the first transaction reports the error.
            let _ = new.result().and_then(|new| IdbDatabase::from(new).create_object_store(STORE));
        });
        request.set_onupgradeneeded(Some(create.as_ref().unchecked_ref()));
        let database = IdbDatabase::from(result(&request).await?);
        let key = key_in(&database).await;
        database.close();
        Ok(Self(key?.into()))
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

async fn key_in(database: &IdbDatabase) -> Result<JsValue, JsValue> {
    let read = |store: &IdbObjectStore| store.get(&NAME.into());
    let known = transact(database, read).await?;
    if !known.is_undefined() {
        return Ok(known);
    }
    let uses = Array::of2(&"encrypt".into(), &"decrypt".into());
    let kind = AesKeyGenParams::new(ALGORITHM, 256);
    let new =
        JsFuture::from(crypto()?.subtle().generate_key_with_object(&kind, false, &uses)?).await?;
    // Adding fails if there is a key, so windows that start together end with the same one.
    let added = transact(database, |store| store.add_with_key(&new, &NAME.into())).await;
    let key = transact(database, read).await?;
    if key.is_undefined() { Err(added.err().unwrap_or(key)) } else { Ok(key) }
}

/// Makes one request, and commits at once. Otherwise a window that freezes before its result would block all others.
async fn transact(
    database: &IdbDatabase,
    make: impl FnOnce(&IdbObjectStore) -> Result<IdbRequest, JsValue>,
) -> Result<JsValue, JsValue> {
    let transaction =
        database.transaction_with_str_and_mode(STORE, IdbTransactionMode::Readwrite)?;
    let request = make(&transaction.object_store(STORE)?)?;
    #[expect(deprecated, reason = "only web-sys says so: `commit` is part of IndexedDB 3")]
    transaction.commit()?;
    result(&request).await
}

async fn result(request: &IdbRequest) -> Result<JsValue, JsValue> {
    let ended = Promise::new(&mut |end, _| {
        request.set_onsuccess(Some(&end));
        request.set_onerror(Some(&end));
    });
    JsFuture::from(ended).await?;
    request.error()?.map_or_else(|| request.result(), |error| Err(error.into()))
}

fn with(nonce: &[u8]) -> AesGcmParams {
    AesGcmParams::new(ALGORITHM, &Uint8Array::from(nonce))
}

fn crypto() -> Result<Crypto, JsValue> {
    scope().crypto()
}

fn scope() -> WorkerGlobalScope {
    js_sys::global().unchecked_into()
}
