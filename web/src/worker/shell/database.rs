//! The browser's `IndexedDB`, and its locks between tabs.

use js_sys::{Function, Promise, Reflect};
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::JsFuture;
use web_sys::{IdbDatabase, IdbObjectStore, IdbRequest, IdbTransactionMode, WorkerGlobalScope};

use super::record_store::RecordStoreError;

/// A database with one store. It is closed when it is dropped.
pub(super) struct Database {
    database: IdbDatabase,
    store: &'static str,
}

impl Database {
    /// Opens a database, which is created when it is first needed.
    pub(super) async fn open(name: &str, store: &'static str) -> Result<Self, RecordStoreError> {
        let request = scope().indexed_db()?.ok_or(RecordStoreError::Missing)?.open(name)?;
        let new = request.clone();
        let create = Closure::<dyn Fn() -> Result<IdbObjectStore, JsValue>>::new(move || {
            IdbDatabase::from(new.result()?).create_object_store(store)
        });
        request.set_onupgradeneeded(Some(create.as_ref().unchecked_ref()));
        let ended = Promise::new(&mut |end, _| {
            request.set_onsuccess(Some(&end));
            request.set_onerror(Some(&end));
        });
        JsFuture::from(ended).await?;
        Ok(Self { database: result(&request)?.into(), store })
    }

    /// Makes one request, and returns its result once it is committed. The commit begins at once.
    /// Otherwise a window that freezes before its result would block all others.
    pub(super) async fn transact(
        &self,
        make: &dyn Fn(&IdbObjectStore) -> Result<IdbRequest, JsValue>,
    ) -> Result<JsValue, JsValue> {
        let transaction = self
            .database
            .transaction_with_str_and_mode(self.store, IdbTransactionMode::Readwrite)?;
        let request = make(&transaction.object_store(self.store)?)?;
        let ended = Promise::new(&mut |end, _| {
            transaction.set_oncomplete(Some(&end));
            transaction.set_onabort(Some(&end));
        });
        #[expect(deprecated, reason = "only web-sys says so: `commit` is part of IndexedDB 3")]
        transaction.commit()?;
        JsFuture::from(ended).await?;
        transaction.error().map_or_else(|| result(&request), |error| Err(error.into()))
    }
}

impl Drop for Database {
    fn drop(&mut self) {
        self.database.close();
    }
}

fn result(request: &IdbRequest) -> Result<JsValue, JsValue> {
    request.error()?.map_or_else(|| request.result(), |error| Err(error.into()))
}

/// Runs a task while no other tab runs one under the same name.
pub(super) async fn exclusively<T>(
    name: &str,
    task: impl Future<Output = Result<T, RecordStoreError>>,
) -> Result<T, RecordStoreError> {
    let release = lock(name).await?;
    let result = task.await;
    release.call0(&JsValue::NULL)?;
    result
}

/// Waits for a lock, and returns the function that releases it.
async fn lock(name: &str) -> Result<Function, RecordStoreError> {
    let locks = Reflect::get(&scope().navigator(), &"locks".into())?;
    // This is missing on pages that do not come over a secure connection.
    if locks.is_undefined() {
        return Err(RecordStoreError::Missing);
    }
    let request: Function = Reflect::get(&locks, &"request".into())?.unchecked_into();
    let mut requested = Ok(JsValue::UNDEFINED);
    let granted = Promise::new(&mut |grant, _| {
        // The browser holds the lock until the promise that this returns is resolved.
        let hold = Closure::once_into_js(move || {
            let mut called = Ok(JsValue::UNDEFINED);
            let held =
                Promise::new(&mut |release, _| called = grant.call1(&JsValue::NULL, &release));
            called.map(|_| held)
        });
        requested = request.call2(&locks, &name.into(), &hold);
    });
    // The request ends first only if the browser refuses it.
    let first = Promise::race(&js_sys::Array::of2(&granted, &requested?));
    Ok(JsFuture::from(first).await?.unchecked_into())
}

pub(super) fn scope() -> WorkerGlobalScope {
    js_sys::global().unchecked_into()
}
