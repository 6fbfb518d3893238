//! Reports that the page asks the followed node for, while it shows them.

use everview_protocol::session::ConnectionState;
use gloo::timers::future::TimeoutFuture;
use leptos::prelude::*;
use serde::de::DeserializeOwned;
use wasm_bindgen_futures::spawn_local;

use crate::dom::request;
use crate::reactive::react;
use crate::store::Store;

/// The time between two requests, in milliseconds.
const PAUSE_MS: u32 = 400;

/// Returns the JSON at a path, and keeps it current until the owner is gone.
pub(crate) fn node_report<T: Default + DeserializeOwned + Send + Sync + 'static>(
    path: &'static str,
) -> RwSignal<T> {
    let (store, report) = (expect_context::<Store>(), RwSignal::new(T::default()));
    // The audit would note each refusal. The node's first heartbeat tells if there is a slice.
    let is_open =
        move |now: &&ConnectionState| path == "/cluster" || now.node.is_some() && !now.is_slice();
    let node = Memo::new(move |_| {
        store.connection().with(|now| now.as_ref().filter(is_open).map(|now| now.url.clone()))
    });
    react(move || {
        let Some(url) = node.get() else { return report.set(T::default()) };
        // It is disposed of when the page moves to another node.
        let asking = StoredValue::new(());
        spawn_local(async move {
            while !asking.is_disposed() {
                let text = request("GET", &format!("{url}{path}")).await.unwrap_or_default();
                if let Ok(Ok(found)) =
                    js_sys::JSON::parse(&text).map(serde_wasm_bindgen::from_value)
                    && !asking.is_disposed()
                {
                    report.set(found);
                }
                TimeoutFuture::new(PAUSE_MS).await;
            }
        });
    });
    report
}
