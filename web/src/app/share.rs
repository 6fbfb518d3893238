//! Sharing the place as a link or a capsule, and the result of opening one.

use everview_protocol::session::{Reply, Request, SharedCapsule};
use leptos::html;
use leptos::prelude::*;

use crate::component::badge::{Badge, Tone};
use crate::component::icon::Icon;
use crate::dom::{close_elsewhere, copy, save};
use crate::model::format::bytes;
use crate::model::share::{LinkOffer, link};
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
    let offer = RwSignal::new(None::<LinkOffer>);
    let copy_place = move |_| {
        if panel.get_untracked().is_some_and(|panel| panel.open()) {
            made.set(None);
            is_made.set(false);
            is_copied.set(false);
            let has_commands = store.sending().sent.with_untracked(|sent| !sent.is_empty());
            let source = untrack(|| store.source());
            let now = source.map(|source| LinkOffer::of(store.link(), &source, has_commands));
            if let Some(LinkOffer::Link { url, .. }) = &now {
                copy(url, is_copied);
            }
            offer.set(now);
        }
    };
    let pack = move |_| {
        is_made.set(true);
        let route = store.route.with_untracked(ToString::to_string);
        store.ask(Request::Capsule { route }, move |reply| match reply {
            Reply::Capsule(capsule) => made.set(Some(Ok(capsule))),
            Reply::Impossible(reason) => made.set(Some(Err(reason))),
            _ => {}
        });
    };
    let words = move || {
        let copied = if is_copied.get() { "Copied. " } else { "" };
        offer.get().map(|offer| match offer {
            LinkOffer::Link { words, .. } => format!("{copied}{words}"),
            LinkOffer::CapsuleOnly(reason) => format!("{reason} Send a capsule instead."),
        })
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
                    "A capsule shows what you see, and holds the events too. Opening it sends nothing."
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

/// Shows if the views of an opened link or capsule are those that its sender saw.
#[component]
pub(super) fn CapsuleBar() -> impl IntoView {
    let sharing = expect_context::<Store>().sharing();
    let bar = move || {
        sharing.comparison.get().map(|found| {
            let tone = if found.is_reproduced { Tone::Ok } else { Tone::Crit };
            view! {
                <div class="what-if-bar">
                    <Badge tone=Signal::stored(tone) word=Signal::stored(found.label) />
                    <span class="what-if-words">{found.sentence}</span>
                    <button type="button" class="button" on:click=move |_| sharing.dismiss()>
                        "Dismiss"
                    </button>
                </div>
            }
        })
    };
    view! { <div role="status" id="capsule-said">{part(bar)}</div> }
}
