//! Records in IndexedDB, with a key that scripts can use but not read.

use std::cell::RefCell;
use std::io;
use std::rc::Rc;

use js_sys::{Array, Object, Promise, Reflect, Uint8Array};
use tokio::sync::watch;
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::JsFuture;

use super::{FORMAT, KeepPlace, LOG, NONCE_BYTES, damaged_key, deleted, newer_format, random};
use crate::follow::indexed_db::{self, Database, ObjectStore, Request, message};

const KEY: &str = "key";
const ALGORITHM: &str = "AES-GCM";

#[wasm_bindgen]
extern "C" {
    type CryptoKey;
    type BroadcastChannel;

    #[wasm_bindgen(catch, js_namespace = ["crypto", "subtle"], js_name = digest)]
    fn subtle_digest(algorithm: &str, content: &Uint8Array) -> Result<Promise, JsValue>;

    #[wasm_bindgen(catch, js_namespace = ["crypto", "subtle"], js_name = generateKey)]
    fn generate_key(
        algorithm: &Object,
        is_readable: bool,
        uses: &Array,
    ) -> Result<Promise, JsValue>;

    #[wasm_bindgen(catch, js_namespace = ["crypto", "subtle"])]
    fn encrypt(algorithm: &Object, key: &JsValue, content: &Uint8Array)
    -> Result<Promise, JsValue>;

    #[wasm_bindgen(catch, js_namespace = ["crypto", "subtle"])]
    fn decrypt(algorithm: &Object, key: &JsValue, sealed: &Uint8Array) -> Result<Promise, JsValue>;

    #[wasm_bindgen(constructor, catch)]
    fn new(name: &str) -> Result<BroadcastChannel, JsValue>;

    #[wasm_bindgen(method, js_name = postMessage)]
    fn post_message(this: &BroadcastChannel, message: &JsValue);

    #[wasm_bindgen(method, setter)]
    fn set_onmessage(this: &BroadcastChannel, listener: &JsValue);

    #[wasm_bindgen(method)]
    fn close(this: &BroadcastChannel);
}

fn failed(exception: JsValue) -> io::Error {
    match Reflect::get(&exception, &"name".into()).ok().and_then(|name| name.as_string()).as_deref()
    {
        Some("VersionError") => newer_format(),
        Some("QuotaExceededError") => io::ErrorKind::StorageFull.into(),
        Some("ConstraintError") => io::ErrorKind::AlreadyExists.into(),
        _ => io::Error::other(message(exception)),
    }
}

fn object(fields: &[(&str, JsValue)]) -> Object {
    let object = Object::new();
    for (name, value) in fields {
        // A new object takes any field.
        let _ = Reflect::set(&object, &(*name).into(), value);
    }
    object
}

async fn bytes_of(promise: Result<Promise, JsValue>) -> Result<Vec<u8>, JsValue> {
    Ok(Uint8Array::new(&JsFuture::from(promise?).await?).to_vec())
}

pub(super) async fn digest(content: &[u8]) -> io::Result<Vec<u8>> {
    let insecure =
        |_| io::Error::other("the browser encrypts only on pages with HTTPS or from localhost");
    bytes_of(subtle_digest("SHA-256", &content.into())).await.map_err(insecure)
}

fn algorithm(name: &str, nonce: &[u8]) -> Object {
    let [iv, name] = [nonce, name.as_bytes()].map(|bytes| Uint8Array::from(bytes).into());
    object(&[("name", ALGORITHM.into()), ("iv", iv), ("additionalData", name)])
}

async fn read_key(database: &Database) -> Result<Option<JsValue>, JsValue> {
    let key = database.transact(false, &|store| Ok(vec![store.get(KEY)?])).await?.pop();
    Ok(key.filter(JsValue::is_instance_of::<CryptoKey>))
}

pub(super) struct Records {
    name: String,
    key: JsValue,
    database: RefCell<Rc<Database>>,
}

impl Records {
    pub(super) async fn open(_: &KeepPlace, name: &str) -> io::Result<Self> {
        let name = ["everview-", name].concat();
        let database = Database::open(&name, FORMAT, true).await.map_err(failed)?;
        // The key is read after the names, since another tab may write it and a first record meanwhile.
        let list = |store: &ObjectStore| Ok(vec![store.first_key(LOG)?]);
        let has_log =
            database.transact(false, &list).await.map_err(failed)?.iter().any(JsValue::is_string);
        let mut key = read_key(&database).await.map_err(failed)?;
        if key.is_none() && !has_log {
            let kind = object(&[("name", ALGORITHM.into()), ("length", 256.into())]);
            let uses = Array::of2(&"encrypt".into(), &"decrypt".into());
            let made = JsFuture::from(generate_key(&kind, false, &uses).map_err(failed)?)
                .await
                .map_err(failed)?;
            // Adding fails if there is a key, so tabs that start together end with the same one.
            let added = database.transact(true, &|store| Ok(vec![store.add(&made, KEY)?])).await;
            key = read_key(&database).await.map_err(failed)?;
            if key.is_none() {
                added.map_err(failed)?;
            }
        }
        Ok(Self { name, key: key.ok_or_else(damaged_key)?, database: Rc::new(database).into() })
    }

    pub(super) async fn delete(_: &KeepPlace, name: &str) -> io::Result<()> {
        indexed_db::delete(&["everview-", name].concat()).await.map_err(failed)
    }

    /// Runs a transaction, and once more on a new connection if it fails: browsers close idle ones.
    async fn transact(
        &self,
        is_write: bool,
        make: &dyn Fn(&ObjectStore) -> Result<Vec<Request>, JsValue>,
    ) -> io::Result<Vec<JsValue>> {
        let database = Rc::clone(&self.database.borrow());
        match database.transact(is_write, make).await.map_err(failed) {
            Err(error) if error.kind() == io::ErrorKind::Other => {
                self.reconnect().await?.transact(is_write, make).await.map_err(failed)
            }
            result => result,
        }
    }

    /// A database with another key was deleted meanwhile, perhaps at a logout.
    async fn reconnect(&self) -> io::Result<Rc<Database>> {
        let database = Database::open(&self.name, FORMAT, false).await.map_err(|exception| {
            let is_gone =
                Reflect::get(&exception, &"name".into()).is_ok_and(|name| name == "AbortError");
            if is_gone { deleted() } else { failed(exception) }
        })?;
        let key = read_key(&database).await.map_err(failed)?.ok_or_else(deleted)?;
        let nonce = random()?;
        let probe = self.encrypt(KEY, &nonce, &[0]).await?;
        bytes_of(decrypt(&algorithm(KEY, &nonce), &key, &probe[..].into()))
            .await
            .map_err(|_| deleted())?;
        self.database.replace(Rc::new(database));
        Ok(Rc::clone(&self.database.borrow()))
    }

    pub(super) async fn names(&self, prefix: &str) -> io::Result<Vec<String>> {
        let lists = self.transact(false, &|store| Ok(vec![store.keys(prefix)?])).await?;
        Ok(lists.iter().flat_map(Array::from).filter_map(|name| name.as_string()).collect())
    }

    pub(super) async fn get(&self, names: &[String]) -> io::Result<Vec<Option<Vec<u8>>>> {
        let values = self
            .transact(false, &|store| names.iter().map(|name| store.get(name)).collect())
            .await?;
        let bytes = |value: &JsValue| value.dyn_ref().map_or_default(Uint8Array::to_vec);
        Ok(values.iter().map(|value| (!value.is_undefined()).then(|| bytes(value))).collect())
    }

    /// A name that exists aborts the whole transaction.
    pub(super) async fn create(&self, records: &[(String, Vec<u8>)]) -> io::Result<()> {
        let add = |store: &ObjectStore| {
            records
                .iter()
                .map(|(name, bytes)| store.add(&Uint8Array::from(&bytes[..]), name))
                .collect()
        };
        match self.transact(true, &add).await {
            Err(error) if error.kind() != io::ErrorKind::AlreadyExists => Err(error),
            _ => Ok(()),
        }
    }

    pub(super) async fn update(
        &self,
        records: &[(String, Vec<u8>)],
        removed: &[String],
    ) -> io::Result<()> {
        let change = |store: &ObjectStore| {
            let puts =
                records.iter().map(|(name, bytes)| store.put(&Uint8Array::from(&bytes[..]), name));
            puts.chain(removed.iter().map(|name| store.delete(name))).collect()
        };
        self.transact(true, &change).await.map(drop)
    }

    pub(super) async fn encrypt(
        &self,
        name: &str,
        nonce: &[u8; NONCE_BYTES],
        content: &[u8],
    ) -> io::Result<Vec<u8>> {
        bytes_of(encrypt(&algorithm(name, nonce), &self.key, &content.into())).await.map_err(failed)
    }

    pub(super) async fn decrypt(
        &self,
        name: &str,
        nonce: &[u8; NONCE_BYTES],
        sealed: &[u8],
    ) -> Option<Vec<u8>> {
        bytes_of(decrypt(&algorithm(name, nonce), &self.key, &sealed.into())).await.ok()
    }
}

/// Announces new records to the other tabs, and receives theirs. Without the channel, they poll.
pub(super) struct Announcements {
    channel: Option<BroadcastChannel>,
    _listener: Closure<dyn Fn()>,
}

impl Announcements {
    pub(super) fn open(name: &str, wake: watch::Sender<()>) -> Self {
        let listener = Closure::<dyn Fn()>::new(move || wake.send_replace(()));
        let channel =
            BroadcastChannel::new(name).ok().inspect(|it| it.set_onmessage(listener.as_ref()));
        Self { channel, _listener: listener }
    }

    pub(super) fn announce(&self) {
        self.channel.iter().for_each(|channel| channel.post_message(&JsValue::UNDEFINED));
    }
}

impl Drop for Announcements {
    fn drop(&mut self) {
        self.channel.iter().for_each(BroadcastChannel::close);
    }
}
