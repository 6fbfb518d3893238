//! The workspaces of this browser, and the memory budget.

use std::time::Duration;

use everview_protocol::session::{Keeping, MemoryState, Reply, Request};
use leptos::prelude::*;

use crate::component::badge::{Badge, Tone};
use crate::component::workspaces::ManagedWorkspaces;
use crate::model::format::{bytes, counted, percent};
use crate::reactive::part;
use crate::store::Store;

/// The time between two measurements of the memory.
const MEASURE_INTERVAL: Duration = Duration::from_secs(1);

/// The bytes of a megabyte, as it is displayed.
const MEGABYTE: u64 = 1_000_000;

/// The maximum memory that a page can have.
const MAX_MEGABYTES: u64 = 4_096;

/// The workspaces, and the state of the open one.
#[component]
pub(crate) fn SettingsPage() -> impl IntoView {
    let store = expect_context::<Store>();
    let keeping = Memo::new(move |_| {
        store
            .session
            .with(|session| session.as_ref().map_or_default(|session| session.keeping.clone()))
    });
    let open = move || {
        keeping_badge(&keeping.get()).map(|badge| view! { <p>"The open workspace: "{badge}</p> })
    };
    view! {
        <div class="page settings">
            <h1>"Settings"</h1>
            <section>
                <h2>"Workspaces"</h2>
                <p class="hint">
                    "Your mapping, views, boards and bookmarks for a source are its workspace. This browser keeps it until you delete it, and a newer file of the same name gets it. The events of files and servers are cached beside it. Nothing is sent anywhere."
                </p>
                {part(open)}
                <ManagedWorkspaces />
            </section>
            <MemorySection />
        </div>
    }
}

/// The memory that the engine uses, and its budget.
#[component]
fn MemorySection() -> impl IntoView {
    let store = expect_context::<Store>();
    let memory = RwSignal::new(None::<MemoryState>);
    let poll = move || {
        store.ask(Request::Memory, move |reply| {
            if let Reply::Memory(state) = reply {
                memory.try_set(Some(state));
            }
        });
    };
    poll();
    if let Ok(handle) = set_interval_with_handle(poll, MEASURE_INTERVAL) {
        on_cleanup(move || handle.clear());
    }
    let budget =
        Memo::new(move |_| memory.with(|memory| memory.map(|memory| memory.budget / MEGABYTE)));
    let set = move |text: String| {
        if let Ok(megabytes) = text.trim().parse::<u64>() {
            store.set_budget(megabytes.clamp(1, MAX_MEGABYTES) * MEGABYTE, memory);
        }
    };
    view! {
        <section>
            <h2>"Memory"</h2>
            <p class="hint">
                "When the engine exceeds its budget, it drops the views of the previous definitions. Then it moves older events, and what is needed to go back to them, to a file of this browser, if there is one. At last it drops every other checkpoint. Going far back takes longer then; nothing else changes."
            </p>
            {part(move || memory.get().map(|state| meter(&state)))}
            <label for="memory-budget">"Budget in MB"</label>
            <div class="row">
                <input
                    id="memory-budget"
                    type="number"
                    min="1"
                    max=MAX_MEGABYTES
                    prop:value=Signal::derive(move || budget.get().map(|budget| budget.to_string()))
                    on:change:target=move |event| set(event.target().value())
                />
            </div>
        </section>
    }
}

fn meter(state: &MemoryState) -> impl IntoView + use<> {
    let total = state.total();
    let budget = state.budget;
    let (tone, word) = match (budget < total, state.is_thinned) {
        (true, _) => (Tone::Warn, "over the budget, with nothing left to free".to_owned()),
        (false, true) => (Tone::Info, "reduced to fit: going far back takes longer".to_owned()),
        (false, false) => (Tone::Ok, "within the budget".to_owned()),
    };
    let checkpoints = counted(state.checkpoint_count, "checkpoint");
    let parts = [
        ("events".to_owned(), state.log),
        ("index for finding duplicate events".to_owned(), state.duplicates),
        ("rows of the views".to_owned(), state.rows),
        ("their history, for going back".to_owned(), state.history),
        ("texts and large numbers of the rows".to_owned(), state.dictionary),
        (format!("rows at {checkpoints}"), state.checkpoints),
    ];
    let rows = parts.into_iter().map(|(name, size)| {
        view! { <tr><th scope="row">{name}</th><td class="number">{bytes(size)}</td></tr> }
    });
    let spilled = state.spilled.filter(|bytes| 0 < *bytes || state.is_disk_full).map(|spilled| {
        let full = if state.is_disk_full { " The browser has no more space." } else { "" };
        view! {
            <p>
                <strong id="memory-spilled">{bytes(spilled)}</strong>
                {format!(" more on disk, until this page is closed: older events and what is needed to go back to them.{full}")}
            </p>
        }
    });
    let no_disk = state.spilled.is_none().then(|| {
        view! { <p class="hint">"This browser has no file to move older events to, so they stay in memory."</p> }
    });
    let taken = state.taken.map(|taken| {
        let words = format!(
            "The worker has taken {} from the browser, and keeps it. That includes forks and the state of derived views, which are not in the table.",
            bytes(taken)
        );
        view! { <p class="hint">{words}</p> }
    });
    view! {
        <p class="row">
            <progress aria-label="Memory taken of the budget" max="100" value=percent(total, budget).min(100)></progress>
            <strong id="memory-total">{bytes(total)}</strong>
            {format!("of {}", bytes(budget))}
            <Badge tone=Signal::stored(tone) word=Signal::stored(word) />
        </p>
        <div class="table-scroll" tabindex="0" role="region" aria-label="Memory">
            <table class="table">
                <thead>
                    <tr><th scope="col">"for"</th><th scope="col" class="number">"memory"</th></tr>
                </thead>
                <tbody>{rows.collect_view()}</tbody>
            </table>
        </div>
        {spilled}
        {no_disk}
        {taken}
    }
}

/// Shows if the open session will be there after a reload, or nothing if it is never kept.
pub(super) fn keeping_badge(keeping: &Keeping) -> Option<AnyView> {
    let (tone, word) = match keeping {
        Keeping::Never => return None,
        Keeping::Writing => (Tone::Idle, "Saving in this browser…".to_owned()),
        Keeping::Kept => (Tone::Ok, "Saved in this browser".to_owned()),
        Keeping::Deleted => (Tone::Idle, "Deleted from this browser".to_owned()),
        Keeping::Failed { reason } => (Tone::Warn, format!("Not saved: {reason}")),
    };
    Some(view! { <Badge tone=Signal::stored(tone) word=Signal::stored(word) /> }.into_any())
}
