//! The filters of the list of events.

use everview_protocol::session::{Reply, Request};
use leptos::html;
use leptos::prelude::*;

use crate::component::badge::{Badge, Tone};
use crate::dom::close_elsewhere;
use crate::model::format::{grouped, percent};
use crate::reactive::{When, part, react};
use crate::store::{SerialRequests, Store};

/// Filters for text and types.
#[component]
pub(crate) fn Filters() -> impl IntoView {
    let store = expect_context::<Store>();
    let text = move || store.route.with(|route| route.filter.text.clone());
    view! {
        <div class="filters">
            <input
                id="page-filter"
                type="search"
                aria-label="Text in the event, or a condition"
                aria-describedby="filter-advice"
                spellcheck="false"
                placeholder="Text, or a condition: data.size > 2"
                title="Filter the events ( / )"
                prop:value=Signal::derive(text)
                on:input:target=move |event| {
                    let text = event.target().value();
                    store.filter(|filter| filter.text = text);
                }
            />
            <Types />
            <SearchProgress />
            <Advice />
        </div>
    }
}

/// Says what is wrong with the condition.
#[component]
fn Advice() -> impl IntoView {
    let store = expect_context::<Store>();
    let text = Memo::new(move |_| store.route.with(|route| route.filter.text.clone()));
    // Fields are known only once there are events.
    let has_events = Memo::new(move |_| 0 < store.head());
    let advice = RwSignal::new(None::<String>);
    let turn = StoredValue::new(SerialRequests::Free);
    let want = move || {
        let on_reply = move |reply| {
            advice.try_set(if let Reply::Invalid(words) = reply { Some(words) } else { None });
        };
        (Request::CheckFilter(text.get_untracked()), on_reply)
    };
    react(move || {
        let _ = (text.get(), has_events.get());
        store.ask_serially(turn, want);
    });
    let badge =
        |words| view! { <Badge tone=Signal::stored(Tone::Warn) word=Signal::stored(words) /> };
    view! { <p id="filter-advice" aria-live="polite">{part(move || advice.get().map(badge))}</p> }
}

/// A checkbox for each type, with the number of its events.
#[component]
fn Types() -> impl IntoView {
    let store = expect_context::<Store>();
    let known = Memo::new(move |_| {
        store
            .session
            .with(|session| session.as_ref().map_or_else(Vec::new, |open| open.types.clone()))
    });
    let names = Memo::new(move |_| {
        known.with(|known| known.iter().map(|known| known.name.clone()).collect::<Vec<_>>())
    });
    let chosen = move || store.route.with(|route| route.filter.types.len());
    let title = move || match chosen() {
        0 => format!("types: all {}", names.with(Vec::len)),
        chosen => format!("types: {chosen} of {}", names.with(Vec::len)),
    };
    let list = NodeRef::<html::Details>::new();
    close_elsewhere(list);
    let boxes =
        move || names.get().into_iter().map(|name| view! { <TypeBox name known /> }).collect_view();
    view! {
        <details class="menu types" node_ref=list>
            <summary class="button">{Signal::derive(title)}</summary>
            <div class="menu-list" role="group" aria-label="Types">
                <When is_true=move || { 0 < chosen() }>
                    <button
                        type="button"
                        class="button"
                        on:click=move |_| store.filter(|filter| filter.types.clear())
                    >
                        "all types"
                    </button>
                </When>
                {part(boxes)}
            </div>
        </details>
    }
}

/// The checkbox of a type.
#[component]
fn TypeBox(
    name: String,
    /// All types, with the numbers of their events.
    known: Memo<Vec<everview_protocol::session::TypeCount>>,
) -> impl IntoView {
    let store = expect_context::<Store>();
    let counted = name.clone();
    let chosen = name.clone();
    let changed = name.clone();
    let count = move || {
        known
            .with(|known| known.iter().find(|known| known.name == counted).map(|known| known.count))
    };
    let is_chosen = move || store.route.with(|route| route.filter.types.contains(&chosen));
    let change = move |is_wanted: bool| {
        store.filter(|filter| {
            filter.types.retain(|known| *known != changed);
            if is_wanted {
                filter.types.push(changed.clone());
            }
        });
    };
    view! {
        <label class="type-box">
            <input
                type="checkbox"
                prop:checked=Signal::derive(is_chosen)
                on:change:target=move |event| change(event.target().checked())
            />
            <span class="type-name">{name}</span>
            <span class="type-count">{Signal::derive(move || count().map(grouped))}</span>
        </label>
    }
}

/// The progress of the search, and a button to stop it.
#[component]
fn SearchProgress() -> impl IntoView {
    let store = expect_context::<Store>();
    let search = store.search;
    let is_running =
        move || search.with(|now| now.is_filtered && !now.is_stopped && now.scanned < now.head);
    let words = move || {
        let is_in_stream = store.route.with(|route| route.filter.stream.is_some());
        search.with(|now| {
            format!(
                "{}{} match{}",
                grouped(now.found),
                if is_in_stream { String::new() } else { format!(" of {}", grouped(now.head)) },
                if now.scanned < now.head {
                    format!(" · {} % searched", percent(now.scanned, now.head))
                } else {
                    String::new()
                }
            )
        })
    };
    // The heading counts the events of a stream.
    let is_searching =
        move || store.route.with(|it| !it.filter.text.is_empty() || !it.filter.types.is_empty());
    view! {
        <When is_true=move || search.with(|now| now.is_filtered) && is_searching()>
            <span class="search" role="status">{Signal::derive(words)}</span>
            <When is_true=is_running>
                <button
                    type="button"
                    class="button"
                    on:click=move |_| store.send(Request::StopFilter)
                >
                    "Stop"
                </button>
            </When>
            <When is_true=move || search.with(|now| now.is_stopped)>
                <Badge tone=Signal::stored(Tone::Warn) word=Signal::stored("stopped".to_owned()) />
            </When>
        </When>
    }
}
