//! The sessions that the browser keeps, and the memory budget.

use std::time::Duration;

use everview_protocol::session::{Keeping, KeptSession, KeptSessions, MemoryState, Reply, Request};
use leptos::prelude::*;

use crate::component::badge::{Badge, Tone};
use crate::model::format::{bytes, counted, grouped, percent};
use crate::model::route::{Route, SourceLink};
use crate::reactive::{depend_on, part, react};
use crate::store::Store;
use crate::zone::Zone;

/// The time between two measurements of the memory.
const MEASURE_INTERVAL: Duration = Duration::from_secs(1);

/// The bytes of a megabyte, as it is displayed.
const MEGABYTE: u64 = 1_000_000;

/// The maximum memory that a page can have.
const MAX_MEGABYTES: u64 = 4_096;

/// The kept sessions, and the state of the open one.
#[component]
pub(crate) fn SettingsPage() -> impl IntoView {
    let store = expect_context::<Store>();
    let keeping = Memo::new(move |_| {
        store.session.with(|session| {
            session.as_ref().map(|session| session.keeping.clone()).unwrap_or_default()
        })
    });
    let kept = RwSignal::new(None::<Result<KeptSessions, String>>);
    let refresh = move || {
        store.ask(Request::Kept, move |reply| match reply {
            Reply::Kept(sessions) => kept.set(Some(Ok(sessions))),
            Reply::Impossible(reason) => kept.set(Some(Err(reason))),
            _ => {}
        });
    };
    react(move || {
        depend_on(keeping);
        refresh();
    });
    let forget = Callback::new(move |name: String| {
        store.ask(Request::Forget { name }, move |reply| {
            if let Reply::Impossible(reason) = reply {
                store.notice.set(Some(format!("It could not be deleted: {reason}.")));
            }
            refresh();
        });
    });
    let listed = move || {
        match kept.get() {
        None => view! { <p class="empty" role="status">"Looking…"</p> }.into_any(),
        Some(Err(reason)) => view! {
            <p class="empty" role="status">{format!("Nothing is kept: {reason}. Everything else works.")}</p>
        }
        .into_any(),
        Some(Ok(sessions)) => list(&sessions, forget).into_any(),
    }
    };
    let open = move || {
        match keeping.get() {
        Keeping::Never => view! {
            <p>"The open session is not kept. After a reload, the simulated cluster starts again from its seed, and a file from an address is loaded again."</p>
        }
        .into_any(),
        keeping => {
            view! { <p>"The open session: "{keeping_badge(&keeping)}</p> }.into_any()
        }
    }
    };
    view! {
        <div class="page settings">
            <h1>"Settings"</h1>
            <section>
                <h2>"Kept sessions"</h2>
                <p class="hint">
                    "A file that was opened is kept by this browser with the definitions of its views, and is there again after a reload. The log of a server is kept too, so that a reload downloads only new events. Records that were refused are not kept, nor is anything sent anywhere."
                </p>
                {part(open)}
                {part(listed)}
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

fn list(kept: &KeptSessions, forget: Callback<String>) -> impl IntoView + use<> {
    let taken = kept.sessions.iter().map(|session| session.bytes).sum();
    let words = format!(
        "{} of at most {}, {} of at most {}. Beyond that, the least recently used ones are deleted.",
        counted(kept.sessions.len() as u64, "session"),
        kept.most,
        bytes(taken),
        bytes(kept.most_bytes),
    );
    let zone = Zone::of_page();
    let rows = kept.sessions.iter().map(|session| row(session, zone, forget)).collect_view();
    let table = (!kept.sessions.is_empty()).then(|| {
        view! {
            <div class="table-scroll" tabindex="0" role="region" aria-label="Kept sessions">
                <table class="table">
                    <thead>
                        <tr>
                            <th scope="col">"session"</th>
                            <th scope="col" class="number">"events"</th>
                            <th scope="col" class="number">"size"</th>
                            <th scope="col">"used"</th>
                            <th scope="col"><span class="visually-hidden">"delete it"</span></th>
                        </tr>
                    </thead>
                    <tbody>{rows}</tbody>
                </table>
            </div>
        }
    });
    view! {
        <p>{words}</p>
        {table}
    }
}

fn row(session: &KeptSession, zone: Zone, forget: Callback<String>) -> AnyView {
    let KeptSession { name, events, bytes: size, used_ms } = session.clone();
    let link = if name.contains("://") { SourceLink::Server } else { SourceLink::File };
    let source = Some(link(name.clone()));
    let href = Route { source, ..Route::default() }.to_string();
    let label = format!("Delete {name}");
    let deleted = name.clone();
    view! {
        <tr>
            <th scope="row"><a href=href>{name}</a></th>
            <td class="number">{grouped(events)}</td>
            <td class="number">{bytes(size)}</td>
            <td>{move || zone.moment(used_ms)}</td>
            <td>
                <button type="button" class="button" aria-label=label on:click=move |_| forget.run(deleted.clone())>
                    "Delete"
                </button>
            </td>
        </tr>
    }
    .into_any()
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
