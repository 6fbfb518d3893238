//! Lets only one of a site's tabs push a stored command.
//!
//! A tab holds the command's Web Lock during a push. Before it releases that, it takes a second lock,
//! the *receipt*, whose name has the outcome. The next tab finds the receipt, and does not push. A
//! record in `localStorage` would not do, since it may reach that tab later than the lock.
//!
//! Without Web Locks, or after a timeout, each tab pushes. The idempotency key makes that harmless.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::pin::pin;
use std::rc::Rc;

use everview_sync::client::PushOutcome;
use futures_util::future::select;
use js_sys::{Array, Function, Promise};
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::JsFuture;

use super::tabs::member;
use super::{sleep, spawn};
use crate::BackendError;

/// The longest wait for a lock, whose tab may be frozen, in milliseconds.
const LOCK_TIMEOUT_MS: u32 = 6_000;

/// The time for which a receipt stays. By then the command has left the storage.
const RECEIPT_MS: u32 = 10_000;

/// In the name of a receipt, the text before the reason for a rejection.
const REJECTED: &str = "rejected ";

#[wasm_bindgen]
extern "C" {
    #[wasm_bindgen(catch, js_namespace = ["navigator", "locks"])]
    fn request(name: &str, on_grant: &JsValue) -> Result<Promise, JsValue>;

    #[wasm_bindgen(catch, js_namespace = ["navigator", "locks"])]
    fn query() -> Result<Promise, JsValue>;
}

pub(crate) struct PushLocks {
    /// The commands whose outcome this tab has had lately. If it pushes one again, the backend may
    /// have lost it, so no receipt counts.
    recent: Rc<RefCell<BTreeSet<String>>>,
}

impl PushLocks {
    pub(crate) fn new() -> Self {
        Self { recent: Rc::default() }
    }

    /// Returns the outcome of the command with a name: that which another tab has got, or else that of `push`.
    pub(crate) async fn push_once(
        &self,
        name: String,
        push: impl Future<Output = Result<PushOutcome, BackendError>>,
    ) -> Result<PushOutcome, BackendError> {
        let _lock = WebLock::acquire(&format!("everview-push {name}")).await;
        let prefix = format!("everview-receipt {name} ");
        let found = find_receipt(&prefix).await;
        let is_repeated = self.recent.borrow().contains(&name);
        let outcome = match found.clone().filter(|_| !is_repeated) {
            Some(outcome) => outcome,
            None => push.await?,
        };
        let text = match &outcome {
            PushOutcome::Rejected(reason) => [&prefix, REJECTED, reason].concat(),
            _ => prefix,
        };
        let receipt = if found.is_none() { WebLock::acquire(&text).await } else { None };
        let recent = Rc::clone(&self.recent);
        recent.borrow_mut().insert(name.clone());
        spawn(async move {
            sleep(RECEIPT_MS).await;
            recent.borrow_mut().remove(&name);
            drop(receipt);
        });
        Ok(outcome)
    }
}

async fn find_receipt(prefix: &str) -> Option<PushOutcome> {
    let locks = JsFuture::from(query().ok()?).await.ok()?;
    member(&locks, "held").dyn_into::<Array>().ok()?.iter().find_map(|lock| {
        let name = member(&lock, "name").as_string()?;
        let reason = name.strip_prefix(prefix)?.strip_prefix(REJECTED);
        Some(reason.map_or(PushOutcome::Accepted, |it| PushOutcome::Rejected(it.into())))
    })
}

/// The function that releases a lock, which is called when this is dropped.
struct WebLock(Function);

impl WebLock {
    /// Waits until a lock is granted or refused, or for the timeout. Returns none without Web Locks.
    async fn acquire(name: &str) -> Option<Self> {
        let (released, release) = promise_with_resolver()?;
        let (granted, grant) = promise_with_resolver()?;
        let lock = Self(release);
        let on_grant = Closure::once_into_js(move || grant.call0(&JsValue::NULL).map(|_| released));
        let ended = request(name, &on_grant).ok()?;
        let settled = select(JsFuture::from(granted), JsFuture::from(ended));
        select(settled, pin!(sleep(LOCK_TIMEOUT_MS))).await;
        Some(lock)
    }
}

impl Drop for WebLock {
    fn drop(&mut self) {
        // Resolving a promise cannot fail.
        let _ = self.0.call0(&JsValue::NULL);
    }
}

fn promise_with_resolver() -> Option<(Promise, Function)> {
    let mut resolver = None;
    let promise = Promise::new(&mut |resolve, _| resolver = Some(resolve));
    Some((promise, resolver?))
}
