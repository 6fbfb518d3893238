//! The few calls of IndexedDB that a follower's storage needs. Each database has one store.
//!
//! A transaction that ends by itself does so only after its tab has handled the last result. A frozen tab never does,
//! and blocks all others. So each transaction makes all its requests at once, and commits.

use js_sys::{Function, Object, Promise, Reflect};
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::JsFuture;

const STORE: &str = "records";

/// The longest wait for a database to open or to be deleted, in milliseconds. A frozen tab can block both.
const BLOCKED_MS: u32 = 5_000;

#[wasm_bindgen]
extern "C" {
    #[derive(Clone)]
    pub(super) type Request;
    #[derive(Clone)]
    type Connection;
    type Transaction;
    pub(super) type ObjectStore;

    #[wasm_bindgen(catch, js_namespace = indexedDB)]
    fn open(name: &str, version: u32) -> Result<Request, JsValue>;

    #[wasm_bindgen(catch, js_namespace = indexedDB, js_name = deleteDatabase)]
    fn delete_database(name: &str) -> Result<Request, JsValue>;

    #[wasm_bindgen(js_namespace = IDBKeyRange)]
    fn bound(lower: &str, upper: &str) -> JsValue;

    #[wasm_bindgen(js_name = setTimeout)]
    fn set_timeout(function: &Function, delay: u32, argument: &str);

    #[wasm_bindgen(method, getter)]
    fn result(this: &Request) -> JsValue;

    #[wasm_bindgen(method, getter)]
    fn error(this: &Request) -> JsValue;

    #[wasm_bindgen(method, getter, js_name = transaction)]
    fn upgrade(this: &Request) -> Transaction;

    #[wasm_bindgen(method, getter, js_name = readyState)]
    fn ready_state(this: &Request) -> String;

    #[wasm_bindgen(method, js_name = createObjectStore)]
    fn create_object_store(this: &Connection, name: &str);

    #[wasm_bindgen(method, catch)]
    fn transaction(
        this: &Connection,
        store: &str,
        mode: &str,
        options: &Object,
    ) -> Result<Transaction, JsValue>;

    #[wasm_bindgen(method, setter)]
    fn set_onversionchange(this: &Connection, listener: &JsValue);

    #[wasm_bindgen(method)]
    fn close(this: &Connection);

    #[wasm_bindgen(method, js_name = objectStore)]
    fn object_store(this: &Transaction, name: &str) -> ObjectStore;

    #[wasm_bindgen(method, catch)]
    fn commit(this: &Transaction) -> Result<(), JsValue>;

    #[wasm_bindgen(method)]
    fn abort(this: &Transaction);

    #[wasm_bindgen(method, catch)]
    pub(super) fn get(this: &ObjectStore, key: &str) -> Result<Request, JsValue>;

    #[wasm_bindgen(method, catch)]
    pub(super) fn add(this: &ObjectStore, value: &JsValue, key: &str) -> Result<Request, JsValue>;

    #[wasm_bindgen(method, catch)]
    pub(super) fn put(this: &ObjectStore, value: &JsValue, key: &str) -> Result<Request, JsValue>;

    #[wasm_bindgen(method, catch)]
    pub(super) fn delete(this: &ObjectStore, key: &str) -> Result<Request, JsValue>;

    #[wasm_bindgen(method, catch, js_name = getKey)]
    fn get_key(this: &ObjectStore, range: &JsValue) -> Result<Request, JsValue>;

    #[wasm_bindgen(method, catch, js_name = getAllKeys)]
    fn get_all_keys(this: &ObjectStore, range: &JsValue) -> Result<Request, JsValue>;

    #[wasm_bindgen(method, catch, js_name = getAll)]
    fn get_all(this: &ObjectStore, range: &JsValue) -> Result<Request, JsValue>;
}

fn under(prefix: &str) -> JsValue {
    bound(prefix, &[prefix, "~"].concat())
}

/// These ask for the records whose names begin with a prefix.
impl ObjectStore {
    pub(super) fn first_key(&self, prefix: &str) -> Result<Request, JsValue> {
        self.get_key(&under(prefix))
    }

    pub(super) fn keys(&self, prefix: &str) -> Result<Request, JsValue> {
        self.get_all_keys(&under(prefix))
    }

    pub(super) fn values(&self, prefix: &str) -> Result<Request, JsValue> {
        self.get_all(&under(prefix))
    }
}

/// A connection. It closes when it is dropped, and when another tab deletes or upgrades the database.
pub(super) struct Database {
    connection: Connection,
    _on_version_change: Closure<dyn Fn()>,
}

impl Database {
    /// Without `may_create`, it throws an `AbortError` if there is no such database.
    pub(super) async fn open(name: &str, version: u32, may_create: bool) -> Result<Self, JsValue> {
        let request = open(name, version)?;
        let opening = request.clone();
        let create = Closure::<dyn Fn()>::new(move || {
            if may_create {
                opening.result().unchecked_into::<Connection>().create_object_store(STORE);
            } else {
                opening.upgrade().abort();
            }
        });
        // After a timeout the request goes on, so the closure belongs to JavaScript.
        Reflect::set(&request, &"onupgradeneeded".into(), &create.into_js_value())?;
        end_of(&request, ["onsuccess", "onerror"], Some(BLOCKED_MS)).await?;
        let connection: Connection = request.result().unchecked_into();
        let closing = connection.clone();
        let close = Closure::<dyn Fn()>::new(move || closing.close());
        connection.set_onversionchange(close.as_ref());
        Ok(Self { connection, _on_version_change: close })
    }

    /// Makes some requests, and returns their results once all changes are on disk.
    pub(super) async fn transact(
        &self,
        is_write: bool,
        make: &dyn Fn(&ObjectStore) -> Result<Vec<Request>, JsValue>,
    ) -> Result<Vec<JsValue>, JsValue> {
        let options = Object::new();
        Reflect::set(&options, &"durability".into(), &"strict".into())?;
        let mode = if is_write { "readwrite" } else { "readonly" };
        let transaction = self.connection.transaction(STORE, mode, &options)?;
        let requests =
            make(&transaction.object_store(STORE)).inspect_err(|_| transaction.abort())?;
        transaction.commit()?;
        end_of(&transaction, ["oncomplete", "onabort"], None).await?;
        let mut results = Vec::new();
        for request in requests {
            // Long values may still be on their way.
            if request.ready_state() != "done" {
                end_of(&request, ["onsuccess", "onerror"], None).await?;
            }
            if request.error().is_object() {
                return Err(request.error());
            }
            results.push(request.result());
        }
        Ok(results)
    }
}

impl Drop for Database {
    fn drop(&mut self) {
        self.connection.set_onversionchange(&JsValue::NULL);
        self.connection.close();
    }
}

pub(super) async fn delete(name: &str) -> Result<(), JsValue> {
    let request = delete_database(name)?;
    end_of(&request, ["onsuccess", "onerror"], Some(BLOCKED_MS)).await
}

pub(super) fn message(exception: JsValue) -> String {
    exception.as_string().unwrap_or_else(|| exception.unchecked_into::<Object>().to_string().into())
}

/// Waits until a request or a transaction calls its handler for success, or that for failure.
async fn end_of(
    target: &JsValue,
    handlers: [&str; 2],
    timeout_ms: Option<u32>,
) -> Result<(), JsValue> {
    let ended = Promise::new(&mut |resolve, reject| {
        for (handler, function) in handlers.into_iter().zip([&resolve, &reject]) {
            // These objects take any handler.
            let _ = Reflect::set(target, &handler.into(), function);
        }
        if let Some(delay) = timeout_ms {
            set_timeout(&reject, delay, "IndexedDB does not respond");
        }
    });
    let Err(reason) = JsFuture::from(ended).await else { return Ok(()) };
    let error = Reflect::get(target, &"error".into()).ok().filter(JsValue::is_object);
    Err(error.unwrap_or(reason))
}
