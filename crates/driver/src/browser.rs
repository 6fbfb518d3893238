//! Requests, tasks and clocks in a page or a worker.
//!
//! This is the counterpart of `native`, on top of `fetch`. The module `tabs` limits the streams
//! that the tabs of a site keep open.

mod push_locks;
mod tabs;

use everview_core::Timestamp;
use js_sys::{Date, Promise, Reflect, Uint8Array};
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::JsFuture;
pub(crate) use wasm_bindgen_futures::spawn_local as spawn;
use web_sys::{
    AbortController, Headers, ReadableStreamDefaultReader, RequestCache, RequestInit,
    RequestRedirect,
};

pub(crate) use push_locks::PushLocks;
pub use tabs::PageWatch;
pub(crate) use tabs::StreamLimit;

// Pages and workers both have these, but web-sys has no type for that.
#[wasm_bindgen]
extern "C" {
    fn fetch(url: &str, init: &RequestInit) -> Promise;

    #[wasm_bindgen(js_namespace = performance, js_name = now)]
    fn performance_now() -> f64;
}

/// Returns the time of a clock that is never set.
pub fn now() -> Timestamp {
    timestamp(performance_now())
}

/// Returns the time since 1970.
pub fn date() -> Timestamp {
    timestamp(Date::now())
}

#[expect(clippy::cast_possible_truncation, reason = "times fit")]
fn timestamp(milliseconds: f64) -> Timestamp {
    Timestamp::from_millis(milliseconds as i64)
}

/// Waits for some milliseconds.
pub async fn sleep(milliseconds: u32) {
    gloo_timers::future::TimeoutFuture::new(milliseconds).await;
}

pub(crate) struct BrowserNetwork;

pub(crate) struct BrowserResponse {
    head: web_sys::Response,
    body: Option<ReadableStreamDefaultReader>,
    _request: AbortOnDrop,
}

struct AbortOnDrop(AbortController);

impl Drop for AbortOnDrop {
    fn drop(&mut self) {
        self.0.abort();
    }
}

impl BrowserNetwork {
    pub(crate) const fn new() -> Self {
        Self
    }

    /// Sends a `POST` if there is a body, or else a `GET`.
    pub(crate) async fn send(
        &self,
        url: &str,
        headers: &[(&str, String)],
        body: Option<String>,
    ) -> Result<BrowserResponse, BrowserError> {
        let request = AbortOnDrop(AbortController::new()?);
        let sent = Headers::new()?;
        headers.iter().try_for_each(|(name, value)| sent.set(name, value))?;
        let init = RequestInit::new();
        init.set_cache(RequestCache::NoStore);
        init.set_signal(Some(&request.0.signal()));
        init.set_headers(&sent);
        if let Some(body) = body {
            init.set_method("POST");
            init.set_redirect(RequestRedirect::Manual);
            init.set_body(&body.into());
        }
        let head: web_sys::Response = JsFuture::from(fetch(url, &init)).await?.into();
        let body = head.body().map(|body| body.get_reader().unchecked_into());
        Ok(BrowserResponse { head, body, _request: request })
    }
}

impl BrowserResponse {
    pub(crate) fn status(&self) -> u16 {
        self.head.status()
    }

    pub(crate) fn header(&self, name: &str) -> Option<String> {
        self.head.headers().get(name).ok()?
    }

    /// Returns the next bytes of the body, or nothing at its end.
    pub(crate) async fn next(&mut self) -> Result<Option<Vec<u8>>, BrowserError> {
        let Some(body) = &self.body else { return Ok(None) };
        let read = JsFuture::from(body.read()).await?;
        let bytes = Reflect::get(&read, &"value".into())?;
        Ok((!bytes.is_undefined()).then(|| Uint8Array::from(bytes).to_vec()))
    }
}

/// An exception of the browser, with its message.
#[derive(Debug, thiserror::Error)]
#[error("the browser cannot get it: {0}")]
pub(crate) struct BrowserError(String);

impl From<JsValue> for BrowserError {
    fn from(error: JsValue) -> Self {
        let message = error.dyn_into().map(|error: js_sys::Error| error.message().into());
        Self(message.unwrap_or_else(|other| format!("{other:?}")))
    }
}
