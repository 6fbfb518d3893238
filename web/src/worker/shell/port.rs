//! The worker's end of the connection to the page.

use everview_protocol::session::{Asked, Told};
use gloo::events::EventListener;
use js_sys::{Array, Uint8Array};
use wasm_bindgen::prelude::*;
use web_sys::{DedicatedWorkerGlobalScope, File, MessageEvent};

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

    /// Calls `hear` with each message of the page, until the worker ends.
    pub(super) fn listen(&self, hear: impl Fn(Asked, Option<File>) + 'static) {
        EventListener::new(&self.scope, "message", move |event| {
            let parts = Array::from(&event.unchecked_ref::<MessageEvent>().data());
            if let Ok(asked) =
                postcard::from_bytes(&parts.get(0).unchecked_into::<Uint8Array>().to_vec())
            {
                hear(asked, parts.get(1).dyn_into().ok());
            }
        })
        .forget();
    }

    /// Sends a message to the page.
    pub(super) fn tell(&self, told: &Told) {
        if let Ok(bytes) = postcard::to_allocvec(told) {
            // This fails only for data that cannot be copied, which messages never contain.
            let _ = self.scope.post_message(&Uint8Array::from(&*bytes));
        }
    }
}
