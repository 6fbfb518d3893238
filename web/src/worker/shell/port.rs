//! The worker's end of the connection to the page.

use std::collections::VecDeque;

use everview_driver::PageChange;
use everview_protocol::board::{TileAnswer, TileQuestion};
use everview_protocol::session::{Asked, WorkerMessage};
use gloo::events::EventListener;
use js_sys::{Array, ArrayBuffer, JsString, Uint8Array};
use wasm_bindgen::prelude::*;
use web_sys::{DedicatedWorkerGlobalScope, File, MessageEvent};

use crate::model::inspected::PageReport;
use crate::replay::{ReplayReply, ReplayRequest};

/// The attachments of a request. They are separate because its type is public and gets no further
/// fields.
pub(super) struct RequestAttachments {
    pub(super) files: VecDeque<File>,
    /// True if a mapping is only to be tried.
    pub(super) is_dry_run: bool,
    pub(super) keeps_order: bool,
}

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

    /// Calls `on_request` with each request of the page, `on_tiles` with each question about
    /// tiles, `on_page` when the page is left or runs again, and `on_inspected` with the origin and
    /// each message of an inspected page, until the worker ends.
    pub(super) fn listen(
        &self,
        on_request: impl Fn(Asked, RequestAttachments) + 'static,
        on_replay: impl Fn((u32, ReplayRequest)) + 'static,
        on_tiles: impl Fn(TileQuestion) -> TileAnswer + 'static,
        on_page: impl Fn(PageChange) + 'static,
        on_inspected: impl Fn(&str, &JsString) + 'static,
    ) {
        let scope = self.scope.clone();
        EventListener::new(&self.scope, "message", move |event| {
            let data = event.unchecked_ref::<MessageEvent>().data();
            if let Some(is_running) = data.as_bool() {
                return on_page(if is_running { PageChange::Return } else { PageChange::Leave });
            }
            if data.is_instance_of::<ArrayBuffer>() {
                return postcard::from_bytes(&Uint8Array::new(&data).to_vec())
                    .map_or((), &on_replay);
            }
            let Some(parts) = data.dyn_ref::<Array>() else {
                let question = serde_wasm_bindgen::from_value(data);
                let found =
                    question.map_or_else(|it| TileAnswer::Problem(it.to_string()), &on_tiles);
                return drop(
                    scope.post_message(&serde_wasm_bindgen::to_value(&found).unwrap_or_default()),
                );
            };
            if let Some(origin) = parts.get(0).as_string() {
                return on_inspected(&origin, parts.get(1).unchecked_ref());
            }
            if let Ok(asked) =
                postcard::from_bytes(&parts.get(0).unchecked_into::<Uint8Array>().to_vec())
            {
                let files = parts.get(1).dyn_into::<Array>().unwrap_or_default();
                on_request(
                    asked,
                    RequestAttachments {
                        files: files.iter().map(JsCast::unchecked_into).collect(),
                        is_dry_run: parts.get(1) == JsValue::TRUE,
                        keeps_order: parts.get(2).is_truthy(),
                    },
                );
            }
        })
        .forget();
    }

    /// Sends the page a reply for the replay screen.
    pub(super) fn send_replay(&self, reply: &(u32, ReplayReply)) {
        if let Ok(bytes) = postcard::to_allocvec(reply) {
            let _ = self.scope.post_message(&Uint8Array::from(&*bytes).buffer());
        }
    }

    /// Sends the page a report about the one that it inspects.
    pub(super) fn send_report(&self, report: &PageReport) {
        if let Ok(bytes) = postcard::to_allocvec(report) {
            let _ = self.scope.post_message(&Array::of1(&Uint8Array::from(&*bytes)));
        }
    }

    /// Sends a message to the page.
    pub(super) fn send(&self, outgoing: &WorkerMessage) {
        if let Ok(bytes) = postcard::to_allocvec(outgoing) {
            // This fails only for data that cannot be copied, which messages never contain.
            let _ = self.scope.post_message(&Uint8Array::from(&*bytes));
        }
    }
}
