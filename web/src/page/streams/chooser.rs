//! The streams, of which one can be chosen.

use everview_protocol::session::{Filter, Reply, Request, StreamList};
use leptos::prelude::*;

use crate::model::format::grouped;
use crate::reactive::{part, react};
use crate::store::{SerialRequests, Store};

/// The streams with the latest events, and a search for the others.
#[component]
pub(super) fn StreamChooser() -> impl IntoView {
    let store = expect_context::<Store>();
    let text = RwSignal::new(String::new());
    let is_pointed_at = RwSignal::new(false);
    let known = streams(store, text, is_pointed_at);
    let chosen = Memo::new(move |_| store.route.with(|route| route.filter.stream.clone()));
    let choose = move |stream: Option<String>| {
        store.is_playing.set(false);
        let mut route = store.route.get_untracked();
        route.filter = Filter { stream, ..route.filter };
        store.go(&route);
    };
    let item = move |stream: Option<String>, events: Signal<Option<u64>>| {
        let name = stream.as_deref().map_or("All streams".to_owned(), stream_name);
        let own = stream.clone();
        view! {
            <li>
                <button
                    type="button"
                    class="stream"
                    aria-pressed=Signal::derive(move || (chosen.get() == own).to_string())
                    on:click=move |_| choose(stream.clone())
                >
                    <span class="stream-name">{name}</span>
                    <small>{Signal::derive(move || events.get().map(grouped))}</small>
                </button>
            </li>
        }
    };
    let names = move || match known.get() {
        Some(list) => list.streams.into_iter().map(|(name, _)| name).collect(),
        None => chosen.get().into_iter().collect::<Vec<_>>(),
    };
    let listed = move |name: String| {
        let own = name.clone();
        let events = move || Some(known.get()?.streams.into_iter().find(|it| it.0 == own)?.1);
        item(Some(name), Signal::derive(events))
    };
    let find = move |submit: leptos::ev::SubmitEvent| {
        submit.prevent_default();
        let typed = text.get_untracked().trim().to_owned();
        let lower = typed.to_lowercase();
        let found = untrack(names).into_iter().find(|name| name.to_lowercase().contains(&lower));
        if !typed.is_empty() {
            choose(found.filter(|_| known.with_untracked(Option::is_some)).or(Some(typed)));
        }
    };
    let note = move || match known.get() {
        None => Some("The log is not in this tab. Type the whole name of a stream.".to_owned()),
        Some(list) if list.streams.is_empty() && !text.read().is_empty() => {
            Some("No stream has this in its name.".to_owned())
        }
        Some(list) => (0 < list.rest).then(|| format!("and {} more", grouped(list.rest))),
    };
    let count = move || {
        let count = store.session.with(|open| open.as_ref().map(|open| open.streams));
        count.filter(|_| !store.is_remote()).map(grouped)
    };
    view! {
        <section class="replay-streams" aria-label="Streams">
            <div class="replay-head">
                <h2>"Streams"</h2>
                <small>{Signal::derive(count)}</small>
            </div>
            <form on:submit=find>
                <input type="search" aria-label="Find a stream" placeholder="Find a stream" spellcheck="false" bind:value=text />
            </form>
            <ul on:pointerenter=move |_| is_pointed_at.set(true) on:pointerleave=move |_| is_pointed_at.set(false)>
                {item(None, Signal::derive(move || Some(store.head())))}
                <For each=names key=Clone::clone children=listed />
                {part(move || note().map(|note| view! { <li class="hint">{note}</li> }))}
            </ul>
        </section>
    }
}

/// Returns the streams to list. They stay in their places while the user points at them.
fn streams(
    store: Store,
    text: RwSignal<String>,
    is_pointed_at: RwSignal<bool>,
) -> RwSignal<Option<StreamList>> {
    let known = RwSignal::new(Some(StreamList::default()));
    let turn = StoredValue::new(SerialRequests::Free);
    let want = move || {
        let on_reply = move |reply| {
            if let Reply::Streams(list) = reply {
                known.try_set(list);
            }
        };
        (Request::Streams { text: text.get_untracked() }, on_reply)
    };
    let history = store.history();
    let head = Memo::new(move |before: Option<&u64>| match before {
        Some(before) if is_pointed_at.get() => *before,
        _ => store.head(),
    });
    let chosen = Memo::new(move |_| store.route.with(|route| route.filter.stream.clone()));
    let is_absent = Memo::new(move |_| store.absence().is_some());
    react(move || {
        let _ = (history.get(), head.get(), text.get(), chosen.get(), is_absent.get());
        store.ask_serially(turn, want);
    });
    known
}

/// Returns the name of a stream as it is shown.
pub(super) fn stream_name(stream: &str) -> String {
    if stream.is_empty() { "(no name)".into() } else { stream.into() }
}
