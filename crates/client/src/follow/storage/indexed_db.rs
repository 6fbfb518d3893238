//! The one transaction that the storage of commands needs.

use std::collections::BTreeMap;

use js_sys::{Array, Function, Object, Promise, Reflect};
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::JsFuture;

const DATABASE: &str = "everview-commands";
const STORE: &str = "records";

/// The longest wait for the database to open, in milliseconds. No command is sent before the first attempt ends.
const OPEN_TIMEOUT_MS: u32 = 5_000;

/// Texts by their names.
pub(super) type Records = BTreeMap<String, String>;

/// The new text of each name, or none to remove it.
pub(super) type RecordChanges = BTreeMap<String, Option<String>>;

#[wasm_bindgen]
extern "C" {
    type Request;
    type Database;
    type Transaction;
    type ObjectStore;

    #[wasm_bindgen(catch, js_namespace = indexedDB)]
    fn open(name: &str, version: u32) -> Result<Request, JsValue>;

    #[wasm_bindgen(js_name = setTimeout)]
    fn set_timeout(function: &Function, delay: u32, argument: &str);

    #[wasm_bindgen(method, getter)]
    fn result(this: &Request) -> JsValue;

    #[wasm_bindgen(method, getter)]
    fn error(this: &Request) -> JsValue;

    #[wasm_bindgen(method, getter, js_name = readyState)]
    fn ready_state(this: &Request) -> String;

    #[wasm_bindgen(method, js_name = createObjectStore)]
    fn create_object_store(this: &Database, name: &str);

    #[wasm_bindgen(method, catch)]
    fn transaction(
        this: &Database,
        store: &str,
        mode: &str,
        options: &Object,
    ) -> Result<Transaction, JsValue>;

    #[wasm_bindgen(method)]
    fn close(this: &Database);

    #[wasm_bindgen(method, js_name = objectStore)]
    fn object_store(this: &Transaction, name: &str) -> ObjectStore;

    #[wasm_bindgen(method, catch)]
    fn commit(this: &Transaction) -> Result<(), JsValue>;

    #[wasm_bindgen(method, catch)]
    fn put(this: &ObjectStore, value: &str, key: &str) -> Result<(), JsValue>;

    #[wasm_bindgen(method, catch)]
    fn delete(this: &ObjectStore, key: &str) -> Result<(), JsValue>;

    #[wasm_bindgen(method, catch, js_name = getAllKeys)]
    fn get_all_keys(this: &ObjectStore) -> Result<Request, JsValue>;

    #[wasm_bindgen(method, catch, js_name = getAll)]
    fn get_all(this: &ObjectStore) -> Result<Request, JsValue>;
}

/// Makes some changes, waits until they are on disk, and returns all records.
pub(super) async fn write_and_read(changes: &RecordChanges) -> Result<Records, JsValue> {
    let database = open_database().await?;
    let options = Object::new();
    Reflect::set(&options, &"durability".into(), &"strict".into())?;
    let mode = if changes.is_empty() { "readonly" } else { "readwrite" };
    let transaction = database.transaction(STORE, mode, &options);
    // It closes after the transaction, so that no connection outlives the user's clearing of the site's data.
    database.close();
    let transaction = transaction?;
    let store = transaction.object_store(STORE);
    for (name, text) in changes {
        text.as_ref().map_or_else(|| store.delete(name), |text| store.put(text, name))?;
    }
    let names = store.get_all_keys()?;
    let texts = store.get_all()?;
    // Otherwise it would end only after this tab has handled its results, and a frozen tab would block all others.
    transaction.commit()?;
    end_of(&transaction, ["oncomplete", "onabort"], None).await?;
    let names = values_of(&names).await?;
    let texts = values_of(&texts).await?;
    let record = |(name, text): (JsValue, JsValue)| {
        Some((name.as_string()?, text.as_string().unwrap_or_default()))
    };
    Ok(names.iter().zip(texts.iter()).filter_map(record).collect())
}

/// Returns the result of a request whose transaction has ended. Long values may still be on their way then.
async fn values_of(request: &Request) -> Result<Array, JsValue> {
    if request.ready_state() != "done" {
        end_of(request, ["onsuccess", "onerror"], None).await?;
    }
    request.result().dyn_into().ok().ok_or_else(|| request.error())
}

async fn open_database() -> Result<Database, JsValue> {
    let request = open(DATABASE, 1)?;
    let opening: Request = JsValue::clone(&request).unchecked_into();
    let create = Closure::<dyn Fn()>::new(move || {
        opening.result().unchecked_into::<Database>().create_object_store(STORE);
    });
    // After a timeout the request goes on, so the closure belongs to JavaScript.
    Reflect::set(&request, &"onupgradeneeded".into(), &create.into_js_value())?;
    end_of(&request, ["onsuccess", "onerror"], Some(OPEN_TIMEOUT_MS)).await?;
    Ok(request.result().unchecked_into())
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
