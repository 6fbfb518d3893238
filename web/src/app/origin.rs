//! Keeps real and simulated apart, and the present from the past.

use leptos::prelude::*;

use crate::component::workspaces::{ChooseFile, RecentWorkspaces};
use crate::model::route::{ClusterSection, Page, SourceLink};
use crate::reactive::{When, part};
use crate::store::Store;

/// The strip above every page of the simulation, with the way back.
#[component]
pub(super) fn SimulationFrame() -> impl IntoView {
    let store = expect_context::<Store>();
    let way_out = move || {
        way_back(store, "simulation-back").unwrap_or_else(|| {
            view! {
                <button type="button" class="link simulation-back" on:click=move |_| store.origin().is_choosing.set(true)>
                    "Open real events"
                </button>
            }
            .into_any()
        })
    };
    view! {
        <When is_true=move || store.is_simulation()>
            <section class="simulation" aria-label="Simulation">
                <b>"Simulation"</b>
                <span class="simulation-words">"Nothing here is real: it is all made up in this tab."</span>
                {part(way_out)}
            </section>
        </When>
    }
}

fn way_back(store: Store, class: &'static str) -> Option<AnyView> {
    let (name, route) = store.origin().way_back()?;
    Some(view! { <a class=class href=route>{format!("Back to {name}")}</a> }.into_any())
}

fn choose(store: Store) -> impl IntoView {
    view! {
        <button type="button" class="button" on:click=move |_| store.origin().is_choosing.set(true)>
            "Open something else"
        </button>
    }
}

/// The page before a source is open, and if none could be opened.
#[component]
pub(super) fn NothingOpen() -> impl IntoView {
    let store = expect_context::<Store>();
    let wanted = Memo::new(move |_| store.route.with(|route| route.source.clone()));
    let waiting = move || {
        let words = move || {
            let is_awaited =
                store.file().progress.with(|it| it.as_ref().is_some_and(|it| it.waiting.is_some()));
            if is_awaited || store.page_origin().is_some() {
                ""
            } else if store.file().progress.with(Option::is_some)
                || store.file().mapping.with(Option::is_some)
            {
                "Nothing is open yet."
            } else {
                "Starting the engine…"
            }
        };
        view! { <p class="empty" role="status">{Signal::derive(words)}</p> }
    };
    let hint = move || match wanted.get() {
        Some(SourceLink::File(name)) => format!(
            "The link names {name}, but holds no events. Drop that file here to go to its place, or ask for a capsule, which holds them."
        ),
        Some(SourceLink::Capsule(_)) => {
            "Programs cut long links short. Ask for the capsule as a file, and drop it here.".into()
        }
        _ => "Try the same again, or open a file, an address or a server.".into(),
    };
    // The way back would lead to the same failure if the link names no other source.
    let back = move || wanted.get().and_then(|_| way_back(store, "button button-quiet"));
    // Reloading fails only where it is forbidden. The button does nothing then.
    let again = |_| drop(location().reload());
    let first_way = move || {
        match wanted.get() {
        Some(SourceLink::File(name)) => {
            view! { <ChooseFile name class="button button-strong file-button" /> }.into_any()
        }
        _ => view! { <button type="button" class="button button-strong" on:click=again>"Try again"</button> }
            .into_any(),
    }
    };
    view! {
        <When is_true=store.origin().is_stranded otherwise=waiting>
            <div class="page ways-on">
                <h1 class="answer"><b>"Nothing is open."</b></h1>
                <p class="says">{Signal::derive(hint)}</p>
                <div class="row">
                    {part(first_way)}
                    {choose(store)}
                    {part(back)}
                </div>
                <RecentWorkspaces />
            </div>
        </When>
    }
}

/// Says that a cluster is shown as it is now, where it cannot follow the playhead.
#[component]
pub(super) fn PresentNote() -> impl IntoView {
    let store = expect_context::<Store>();
    let is_apart = move || {
        let is_cluster = store.route.with(|route| match route.page {
            // The pages of real nodes and of simulated faults have their own notice.
            Page::Cluster(section) => section != ClusterSection::Study && store.is_simulation(),
            Page::Chaos => store.is_server(),
            _ => false,
        });
        is_cluster && store.goes_on() && !store.is_following() && !store.is_past()
    };
    view! {
        <When is_true=is_apart>
            <section class="notice" aria-label="The present">
                <span class="notice-text">
                    <b>"This page shows the present."</b>" The time bar is in the past, and only events and views follow it."
                </span>
                <button type="button" class="button" on:click=move |_| store.follow()>"To the latest"</button>
            </section>
        </When>
    }
}
