//! The bytes of a file or a URL, in chunks.

use js_sys::{Promise, Reflect, Uint8Array};
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::JsFuture;
use web_sys::{
    Blob, DedicatedWorkerGlobalScope, ReadableStream, ReadableStreamDefaultReader, RequestInit,
    Response,
};

/// A stream of bytes that is read to its end or cancelled.
#[derive(Debug, Clone)]
pub(super) struct ByteStream {
    reader: ReadableStreamDefaultReader,
}

/// The bytes cannot be read.
#[derive(Debug, thiserror::Error)]
pub(super) enum StreamError {
    /// The server answers with an error.
    #[error("the server answers {status} {text}")]
    Status {
        /// The status code.
        status: u16,
        /// The text of the status.
        text: String,
    },
    /// The browser reports an error.
    #[error("the browser cannot get it: {0}")]
    Browser(String),
}

impl From<JsValue> for StreamError {
    fn from(error: JsValue) -> Self {
        Self::Browser(message(&error))
    }
}

/// Returns the message of an error from the browser.
pub(super) fn message(error: &JsValue) -> String {
    let message = Reflect::get(error, &"message".into()).ok().and_then(|text| text.as_string());
    message.unwrap_or_else(|| format!("{error:?}"))
}

impl ByteStream {
    /// Returns the bytes of a file.
    pub(super) fn of_blob(blob: &Blob) -> Result<Self, StreamError> {
        Self::of(&blob.stream())
    }

    /// Returns the bytes at a URL.
    pub(super) async fn of_url(url: &str) -> Result<Self, StreamError> {
        let response = fetch(url, &RequestInit::new()).await?;
        if !response.ok() {
            let status = response.status();
            let text = response.status_text();
            return Err(StreamError::Status { status, text });
        }
        match response.body() {
            Some(stream) => Self::of(&stream),
            None => Err(StreamError::Browser("the answer has no body".into())),
        }
    }

    /// Returns the bytes of a stream.
    pub(super) fn of(stream: &ReadableStream) -> Result<Self, StreamError> {
        let reader = stream.get_reader().dyn_into().map_err(JsValue::from)?;
        Ok(Self { reader })
    }

    /// Returns the next chunk, or nothing at the end.
    pub(super) async fn next(&mut self) -> Result<Option<Vec<u8>>, StreamError> {
        let read = JsFuture::from(self.reader.read()).await?;
        if Reflect::get(&read, &"done".into())?.is_truthy() {
            return Ok(None);
        }
        Ok(Some(Uint8Array::new(&Reflect::get(&read, &"value".into())?).to_vec()))
    }

    /// Stops reading.
    pub(super) fn cancel(&self) {
        // There is nothing to do once it has stopped.
        let _: Promise = self.reader.cancel();
    }
}

pub(super) async fn fetch(url: &str, request: &RequestInit) -> Result<Response, JsValue> {
    let scope: DedicatedWorkerGlobalScope = js_sys::global().unchecked_into();
    let response = JsFuture::from(scope.fetch_with_str_and_init(url, request)).await?;
    Ok(response.unchecked_into())
}
