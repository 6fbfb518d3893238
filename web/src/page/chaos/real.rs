//! Faults for the real processes of `cargo xtask cluster`.

use everview_sync::wire::ClusterReport;
use leptos::prelude::*;
use wasm_bindgen_futures::spawn_local;

use crate::model::incident::deed;
use crate::page::cluster::{Members, RealIncidents};
use crate::store::{Store, post};

/// The faults, each with the text of its button and its path.
const FAULTS: [(&str, &str); 7] = [
    ("Kill the leader for 10 s", "kill/leader"),
    ("Freeze the leader for 10 s", "freeze/leader"),
    ("Cut the leader off for 10 s", "isolate/leader"),
    ("Fill the leader's disk for 10 s", "fill-disk/leader"),
    ("Kill the log's leader for 10 s", "kill/log"),
    ("Freeze the log's leader for 10 s", "freeze/log"),
    ("Mend everything", "mend"),
];

const POLL_INTERVAL_MS: u32 = 400;

/// The nodes, a button for each fault, and the failovers that followed.
#[component]
pub(super) fn RealFaults() -> impl IntoView {
    let store = expect_context::<Store>();
    let report = store.report::<ClusterReport>("/cluster", POLL_INTERVAL_MS, Signal::stored(true));
    let said = RwSignal::new(String::new());
    let is_known = Signal::derive(move || report.with(|report| report.faults.is_some()));
    let inject = move |path: &'static str| {
        let url = format!("{}/{path}", report.get_untracked().faults.unwrap_or_default());
        spawn_local(async move {
            let done = post(&url).await.ok().map(|step| deed(&step, "The log's leader"));
            said.try_set(done.unwrap_or_else(|| "That failed. Does the cluster still run?".into()));
        });
    };
    let button = |&(words, path): &(&'static str, &'static str)| {
        view! { <button type="button" class="button" disabled=Signal::derive(move || !is_known.get()) on:click=move |_| inject(path)>{words}</button> }
    };
    view! {
        <section class="card inject" aria-label="Inject a fault">
            <h2>"Inject a fault into the real processes"</h2>
            <div class="row">{FAULTS.iter().map(button).collect_view()}</div>
            <p role="status" class="hint">{Signal::<String>::from(said)}</p>
        </section>
        <Members />
        <RealIncidents />
    }
}
