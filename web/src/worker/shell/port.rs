//! The worker's end of the connection to the page.

use gloo::events::EventListener;
use wasm_bindgen::prelude::*;
use web_sys::DedicatedWorkerGlobalScope;

use crate::message::{ToPage, ToWorker, pack, unpack};

/// Sends messages to the page and receives its own.
#[derive(Debug, Clone)]
pub(super) struct Port {
    scope: DedicatedWorkerGlobalScope,
}

impl Port {
    /// Returns the port of the worker that runs this program.
    pub(super) fn of_this_worker() -> Self {
        Self { scope: js_sys::global().unchecked_into() }
    }

    /// Calls `on_message` with each message of the page and its attachment, until the worker ends.
    pub(super) fn listen(&self, on_message: impl Fn(ToWorker, JsValue) + 'static) {
        EventListener::new(&self.scope, "message", move |event| {
            if let Some((message, attachment)) = unpack(event) {
                on_message(message, attachment);
            }
        })
        .forget();
    }

    /// Sends a message to the page.
    pub(super) fn send(&self, message: impl Into<ToPage>) {
        self.send_with(&message.into(), &JsValue::NULL);
    }

    /// Sends a message that has an attachment.
    pub(super) fn send_with(&self, message: &ToPage, attachment: &JsValue) {
        // This fails only for data that cannot be copied, which messages never contain.
        let _ = self.scope.post_message(&pack(message, attachment));
    }
}
