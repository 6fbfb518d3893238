//! Sharing what is open as a capsule, and the result of opening one.

use everview_protocol::session::{Reply, Request, SharedCapsule, Source, Verdict};
use leptos::html;
use leptos::prelude::*;

use crate::component::badge::{Badge, Tone};
use crate::component::icon::Icon;
use crate::dom::{close_elsewhere, copy, save};
use crate::model::format::{bytes, counted, position};
use crate::model::share::link;
use crate::reactive::{When, part};
use crate::store::Store;

/// A button that copies a link to this place, and makes a capsule with the events if wanted.
#[component]
pub(super) fn SharePanel() -> impl IntoView {
    let store = expect_context::<Store>();
    let panel = NodeRef::<html::Details>::new();
    close_elsewhere(panel);
    let made = RwSignal::new(None::<Result<SharedCapsule, String>>);
    let is_made = RwSignal::new(false);
    let is_copied = RwSignal::new(false);
    let copy_place = move |_| {
        if panel.get_untracked().is_some_and(|panel| panel.open()) {
            made.set(None);
            is_made.set(false);
            is_copied.set(false);
            copy(&store.link(), is_copied);
        }
    };
    let pack = move |_| {
        is_made.set(true);
        store.ask(Request::Capsule(store.shared_place()), move |reply| match reply {
            Reply::Capsule(capsule) => made.set(Some(Ok(capsule))),
            Reply::Impossible(reason) => made.set(Some(Err(reason))),
            _ => {}
        });
    };
    let words = move || {
        let copied = if is_copied.get() { "Copied. " } else { "" };
        store
            .session
            .with(|open| open.as_ref().map(|open| format!("{copied}{}", holds(&open.source))))
    };
    let content = move || match made.get() {
        None => view! { <p class="hint" role="status">"Making the capsule…"</p> }.into_any(),
        Some(Err(reason)) => {
            view! { <p role="status">{format!("No capsule: {reason}.")}</p> }.into_any()
        }
        Some(Ok(capsule)) => ways(capsule).into_any(),
    };
    view! {
        <details class="menu menu-right" node_ref=panel on:toggle=copy_place>
            <summary class="button button-quiet" title="Copy a link to exactly this place">
                {Icon::Link.draw()}
                <span class="button-word">"Copy link"</span>
            </summary>
            <div class="menu-list" role="group" aria-label="Share">
                <p role="status">{Signal::derive(words)}</p>
                <h2>"For someone without the events"</h2>
                <p class="hint">
                    "A capsule has the events, the views, marks and bookmarks. Opening it checks that the views are the same, and sends nothing."
                </p>
                <When is_true=is_made otherwise=move || view! {
                    <button type="button" class="button" on:click=pack>"Make a capsule"</button>
                }>
                    {part(content)}
                </When>
            </div>
        </details>
    }
}

/// Says what a link to a source holds, and for whom it opens.
const fn holds(source: &Source) -> &'static str {
    match source {
        _ if source.page().is_some() => {
            "The link leads to this place only in this tab, which your page has opened. It holds no events."
        }
        Source::File { url: None, .. } => {
            "The link leads to this place, but holds no events: it opens only in this browser, or for someone who has the same file."
        }
        Source::File { url: Some(_), .. } => {
            "The link leads to this place, for everyone who can reach the file’s address. It holds neither events nor your own views."
        }
        Source::Server { .. } => {
            "The link leads to this place, for everyone who may read this server. It holds no events and no key."
        }
        Source::Simulation { .. } | Source::Scenario { .. } => {
            "The link plays the same simulation for everyone, and leads to this place."
        }
    }
}

fn ways(capsule: SharedCapsule) -> impl IntoView + use<> {
    let is_copied = RwSignal::new(false);
    let base = window().location().href().unwrap_or_default();
    let link = capsule.has_events.then(|| link(&base, &capsule.bytes)).flatten();
    let words = format!("{}, {}", capsule.name, bytes(capsule.bytes.len() as u64));
    let events = if capsule.has_events {
        "It holds every event: whoever gets it can read them all."
    } else {
        "It holds no events, since they take more than 60 MB. Send their file too: the capsule opens after that."
    };
    let no_link = link.is_none().then(|| {
        view! { <p class="hint">"The capsule is too long for a link. Save it as a file."</p> }
    });
    let copied = link.map(|link| {
        view! {
            <button type="button" class="button" on:click=move |_| copy(&link, is_copied)>
                "Copy a link with the events"
            </button>
        }
    });
    view! {
        <p>{words}<br />{events}</p>
        <div class="row">
            <button type="button" class="button" on:click=move |_| save(&capsule.name, &capsule.bytes)>
                "Save the file"
            </button>
            {copied}
        </div>
        {no_link}
        <p role="status">{Signal::derive(move || if is_copied.get() { "Copied." } else { "" })}</p>
    }
}

/// Shows if the views of an opened capsule are the same as where it was made.
#[component]
pub(super) fn CapsuleBar() -> impl IntoView {
    let store = expect_context::<Store>();
    let bar = move || {
        store.travel().capsule.get().map(|capsule| {
            let (tone, word, more, title) = match capsule.verdict {
                Verdict::Reproduced { digest, positions } => (
                    Tone::Ok,
                    "reproduced".to_owned(),
                    format!("{}: the views were the same at {}.", capsule.name, counted(positions, "position")),
                    Some(format!("Digest {digest}")),
                ),
                Verdict::Diverged { after, at, reason } => {
                    let place = if after + 1 == at {
                        format!("diverged at event {}", position(at))
                    } else {
                        format!("diverged between events {} and {}", position(after + 1), position(at))
                    };
                    (Tone::Crit, place, format!("{}: {reason}.", capsule.name), None)
                }
            };
            view! {
                <div class="what-if-bar">
                    <Badge tone=Signal::stored(tone) word=Signal::stored(word) />
                    <span class="what-if-words" title=title>{more}</span>
                    <button type="button" class="button" on:click=move |_| store.travel().capsule.set(None)>
                        "Dismiss"
                    </button>
                </div>
            }
        })
    };
    view! { <div role="status" id="capsule-said">{part(bar)}</div> }
}
