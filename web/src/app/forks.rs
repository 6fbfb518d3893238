//! The forks of the open log: which one is shown, and all of them as a tree.

mod outcome;

use everview_protocol::session::ForkState;
use leptos::html;
use leptos::prelude::*;

use crate::component::icon::Icon;
use crate::dom::close_elsewhere;
use crate::model::format::{fork_name, position};
use crate::reactive::{When, part};
use crate::store::Store;
use outcome::Outcome;

/// The name of the fork that is shown, and what can be done with it.
#[component]
pub(super) fn WhatIfBar() -> impl IntoView {
    let store = expect_context::<Store>();
    let fork = Memo::new(move |_| store.fork());
    let is_page = Memo::new(move |_| store.is_page());
    let bar = move || {
        fork.get().map(|fork| {
            let number = fork.number;
            let parent = fork_name(fork.parent);
            let words = format!("{}, branched from {parent} at {}", fork.name, position(fork.parting));
            let code = if is_page.get() { "the page’s code" } else { "the node’s Rust code" };
            let left_out = move || match store.left_out_views().join(", ") {
                views if views.is_empty() => views,
                views => format!(". Left out, since they need {code}: {views}."),
            };
            let mode = format!("What if {}", fork_name(Some(number)));
            view! {
                <div class="what-if-bar" role="group" aria-label="Another future">
                    <strong>{mode}</strong>
                    <span class="what-if-words">{words}{Signal::derive(left_out)}</span>
                    <button type="button" class="button button-strong" on:click=move |_| store.compare_fork_set()>
                        "Compare"
                    </button>
                    <button type="button" class="button" on:click=move |_| store.show_fork(None)>
                        "Keep it and return to the log"
                    </button>
                    <button type="button" class="button" on:click=move |_| store.discard_future(number)>
                        "Discard"
                    </button>
                    <Outcome />
                </div>
            }
        })
    };
    view! { {part(bar)} }
}

/// A button that opens the tree of forks, once there are some.
#[component]
pub(super) fn FuturePanel() -> impl IntoView {
    let store = expect_context::<Store>();
    let panel = NodeRef::<html::Details>::new();
    close_elsewhere(panel);
    let forks = Memo::new(move |_| {
        store.session.with(|session| session.as_ref().map_or_default(|open| open.forks.clone()))
    });
    let current = Memo::new(move |_| store.fork().map(|fork| fork.number));
    let tree = move || {
        let forks = forks.get();
        let current = current.get();
        let entry = view! {
            <button type="button" class="link" aria-current=(current.is_none()).then_some("true") on:click=move |_| store.show_fork(None)>
                "the log itself"
            </button>
        };
        view! { <ul class="future-tree"><li>{entry}{branches(&forks, None, current, store)}</li></ul> }
    };
    view! {
        <When is_true=move || forks.with(|forks| !forks.is_empty())>
            <details class="menu menu-up" node_ref=panel>
                <summary class="button button-quiet" title="Other futures">
                    <span aria-hidden="true">{Signal::derive(move || format!("{} what if", forks.with(Vec::len)))}</span>
                    <span class="visually-hidden">
                        {Signal::derive(move || format!("Other futures: {}", forks.with(Vec::len)))}
                    </span>
                </summary>
                <div class="menu-list" role="group" aria-label="Other futures">
                    <h2>"Futures"</h2>
                    {part(tree)}
                </div>
            </details>
        </When>
    }
}

fn branches(
    forks: &[ForkState],
    parent: Option<u64>,
    current: Option<u64>,
    store: Store,
) -> AnyView {
    let children: Vec<_> = forks.iter().filter(|fork| fork.parent == parent).collect();
    if children.is_empty() {
        return ().into_any();
    }
    let branch = |fork: &ForkState| {
        let number = fork.number;
        let name = fork_name(Some(number));
        let label = format!("Discard {name}");
        let is_current = (current == Some(number)).then_some("true");
        view! {
            <li>
                <span class="marker-row">
                    <button type="button" class="link" aria-current=is_current on:click=move |_| store.show_fork(Some(number))>
                        {name}
                    </button>
                    <span class="marker-words">
                        {fork.name.clone()}
                        <small>{format!("branched at {}, ends at {}", position(fork.parting), position(fork.head))}</small>
                    </span>
                    <button type="button" class="icon" aria-label=label on:click=move |_| store.discard_future(number)>
                        {Icon::Close.draw()}
                    </button>
                </span>
                {branches(forks, Some(number), current, store)}
            </li>
        }
    };
    view! { <ul>{children.into_iter().map(branch).collect_view()}</ul> }.into_any()
}
