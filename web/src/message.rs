//! All messages between the page and its worker.
//!
//! A message crosses as bytes: both ends are of one build, and reading objects takes far more code. What
//! has no bytes, or is too long to be copied twice, is attached to it as it is.

#![allow(clippy::large_enum_variant, reason = "a message exists only on its way to or from bytes")]

use everview_protocol::session::{Asked, WorkerMessage};
use js_sys::{Array, Uint8Array};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use wasm_bindgen::prelude::*;
use web_sys::{Event, MessageEvent};

use crate::model::inspected::{PagePosition, PageReport};

#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum ToWorker {
    /// A request. One that opens files has them attached.
    Request(Asked),
    /// A question about tiles is attached, as the object that a node takes too.
    Tiles,
    /// A message of the inspected page at this origin is attached.
    Inspected { origin: String },
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum ToPage {
    Session(WorkerMessage),
    /// The answer to the oldest open question about tiles is attached.
    Tiles,
    Inspected(PageNews),
}

/// A message of the worker about an inspected page.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum PageNews {
    /// The state of the copy has changed.
    Report(PageReport),
    /// The page is to be asked for a position.
    Seek(PagePosition),
}

impl From<WorkerMessage> for ToPage {
    fn from(message: WorkerMessage) -> Self {
        Self::Session(message)
    }
}

/// Returns a message and its attachment as the value that is posted.
pub(crate) fn pack(message: &impl Serialize, attachment: &JsValue) -> JsValue {
    // Writing fails only for sequences of unknown length, which messages never contain.
    let bytes = postcard::to_vec(message).unwrap_or_default();
    Array::of2(&Uint8Array::from(&*bytes), attachment).into()
}

/// Returns the message that an event brings, and its attachment.
pub(crate) fn unpack<T: DeserializeOwned>(event: &Event) -> Option<(T, JsValue)> {
    let parts: Array = event.unchecked_ref::<MessageEvent>().data().dyn_into().ok()?;
    let bytes = parts.get(0).dyn_into::<Uint8Array>().ok()?.to_vec();
    Some((postcard::from_bytes(&bytes).ok()?, parts.get(1)))
}
