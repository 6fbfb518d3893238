//! A file in the browser's private storage to which the engine spills.
//!
//! Each worker has its own, which no other can open or delete meanwhile. It is useless after the
//! worker has ended, so the next worker deletes it.
//!
//! Parts are encrypted with AES-256-GCM under a key that ends with the worker. The engine cannot
//! wait for the browser's own cryptography, which is asynchronous.

use aes_gcm::{AeadInOut as _, Aes256Gcm, KeyInit as _, Tag};
use everview_core::{ColdFile, ColdStorage};
use js_sys::Math;
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::JsFuture;
use web_sys::{FileSystemReadWriteOptions, FileSystemSyncAccessHandle};

use super::cipher::random;
use super::record_store::{RecordStoreError, folder, names, open_to_write, root, whole};
use super::stream::message;

/// The folder of these files.
const FOLDER: &str = "spilled";

struct SpillFile {
    handle: FileSystemSyncAccessHandle,
    cipher: Aes256Gcm,
    /// The offset, nonce and tag of each part. The engine reads parts as it wrote them.
    parts: Vec<(u64, [u8; 12], Tag)>,
}

/// Opens a new file.
pub(super) async fn open() -> Result<ColdStorage, RecordStoreError> {
    let folder = folder(&root().await?, FOLDER, true).await?;
    for name in names(&folder).await? {
        // A file that another worker has open stays.
        drop(JsFuture::from(folder.remove_entry(&name)).await);
    }
    let name = whole(Math::random() * 1e15).to_string();
    let handle = open_to_write(&folder, &name).await?;
    Ok(ColdStorage::new(SpillFile {
        handle,
        cipher: Aes256Gcm::new(&random::<32>()?.into()),
        parts: Vec::new(),
    }))
}

impl ColdFile for SpillFile {
    fn write(&mut self, at: u64, bytes: &[u8]) -> Result<(), String> {
        let nonce = random::<12>().map_err(|error| message(&error))?;
        let mut sealed = bytes.to_vec();
        let tag =
            self.cipher.encrypt_inout_detached(&nonce.into(), &[], sealed.as_mut_slice().into());
        self.parts.retain(|(start, ..)| !(at..at + bytes.len() as u64).contains(start));
        self.parts.push((at, nonce, tag.map_err(|_| "they cannot be encrypted")?));
        let written = self.handle.write_with_u8_array_and_options(&sealed, &place(at));
        is_all(written, bytes.len(), "there is no room for them")
    }

    fn read(&mut self, at: u64, into: &mut [u8]) -> Result<(), String> {
        let read = self.handle.read_with_u8_array_and_options(into, &place(at));
        is_all(read, into.len(), "the file is shorter")?;
        let part = self.parts.iter().rfind(|(start, ..)| *start == at);
        let (_, nonce, tag) = part.ok_or("nothing was written there")?;
        let opened = self.cipher.decrypt_inout_detached(nonce.into(), &[], into.into(), tag);
        opened.map_err(|_| "they were changed".into())
    }
}

fn place(at: u64) -> FileSystemReadWriteOptions {
    let options = FileSystemReadWriteOptions::new();
    #[expect(clippy::cast_precision_loss, reason = "no file is that long")]
    options.set_at(at as f64);
    options
}

fn is_all(done: Result<f64, JsValue>, expected: usize, otherwise: &str) -> Result<(), String> {
    let done = done.map_err(|error| message(&error))?;
    if whole(done) == expected as u64 { Ok(()) } else { Err(otherwise.to_owned()) }
}
