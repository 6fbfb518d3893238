//! The three entry points: opening a file, killing the leader, and comparing designs.

use everview_protocol::session::{Leadership, Request};
use leptos::prelude::*;
use web_sys::HtmlInputElement;

use crate::component::workspaces::RecentWorkspaces;
use crate::model::route::{ClusterSection, Page};
use crate::model::tour::EntryPoint;
use crate::reactive::part;
use crate::store::Store;

#[component]
pub(super) fn EntryPoints() -> impl IntoView {
    view! {
        <div class="arrive">
            <h1>"Go back to any moment." <br /> "Ask any number why."</h1>
            <p>
                "Everview turns a list of events into tables that you can rewind. It all happens in this browser tab: your files stay with you."
            </p>
        </div>
        <RecentWorkspaces />
        <div class="doors">
            <OpenDoor />
            <LeaderDoor />
            <DesignsDoor />
        </div>
    }
}

/// Leads to the views of a file.
#[component]
fn OpenDoor() -> impl IntoView {
    let store = expect_context::<Store>();
    let picked = move |input: HtmlInputElement| {
        if let Some(files) = input.files().filter(|files| 0 < files.length()) {
            store.begin_tour(EntryPoint::Events);
            store.open_files(&files);
        }
    };
    let example = move |_| {
        store.begin_tour(EntryPoint::Events);
        store.send(Request::OpenExample);
    };
    view! {
        <section class="door">
            <h2>"Open my events"</h2>
            <p>"See what they add up to, day by day, and which event made each number."</p>
            <svg class="door-picture" viewBox="0 0 240 100" aria-hidden="true">
                <path class="door-grey" d="M0 14h70v6H0zM0 36h110v6H0zM0 58h50v6H0z" />
                <path class="door-changed" d="M170 7h70v20h-70zM150 29h90v20h-90zM190 51h50v20h-50z" />
                <path class="door-ink" d="M0 78h240v2H0zM130 88h110v8H130z" />
            </svg>
            <p class="door-foot">
                <label class="button button-strong file-button">
                    "Choose a file"
                    <input type="file" multiple class="visually-hidden" on:change:target=move |event| picked(event.target()) />
                </label>
                <span>"or drop it here. "<button type="button" class="link" on:click=example>"Try one"</button></span>
            </p>
        </section>
    }
}

/// Kills the leader, and leads to what its clients noticed.
#[component]
fn LeaderDoor() -> impl IntoView {
    let store = expect_context::<Store>();
    let leader = Memo::new(move |_| {
        store.simulated().cluster.with(|now| match now.as_ref().map(|now| now.leadership()) {
            Some(Leadership::Leader(name)) => Some(name.to_owned()),
            _ => None,
        })
    });
    let others = Memo::new(move |_| {
        store.simulated().cluster.with(|now| {
            let names = now.iter().flat_map(|now| &now.nodes).map(|node| node.name.clone());
            let leader = leader.get();
            names.filter(|name| Some(name) != leader.as_ref()).take(2).collect::<Vec<_>>()
        })
    });
    let kill = move |_| {
        let Some(name) = leader.get_untracked() else { return };
        store.follow();
        store.begin_tour(EntryPoint::Leader);
        store.send(Request::Inject { text: format!("kill {name}") });
        store.go(&store.route.get_untracked().on(Page::Cluster(ClusterSection::Failovers)));
    };
    let node = |class: &'static str, y: u32, name: Option<String>| {
        view! {
            <g class=class transform=format!("translate(180 {y})")>
                <circle r="18" />
                <text text-anchor="middle" dy="5">{name}</text>
            </g>
        }
    };
    let picture = move || {
        let mut others = others.get().into_iter();
        view! {
            <path class="door-line" d="M48 50C100 50 110 20 160 20M48 50C100 50 110 80 160 80" />
            {node("door-leader", 20, leader.get())}
            {node("door-node", 80, others.next())}
        }
    };
    view! {
        <section class="door">
            <h2>"Kill the leader"</h2>
            <p>"Switch off the machine that everyone depends on, and see what your users notice."</p>
            <svg class="door-picture" viewBox="0 0 240 100" aria-hidden="true">
                <path class="door-grey" d="M5 35h9v9H5zM20 46h9v9h-9zM5 57h9v9H5zM35 35h9v9h-9zM35 57h9v9h-9z" />
                {part(picture)}
            </svg>
            <p class="door-foot">
                <button type="button" class="button button-strong" disabled=move || leader.with(Option::is_none) on:click=kill>
                    {move || leader.get().map_or_else(|| "Nobody leads".to_owned(), |name| format!("Switch off {name}"))}
                </button>
                <span>"It is only a simulation."</span>
            </p>
        </section>
    }
}

/// Starts the study, and leads to its verdict.
#[component]
fn DesignsDoor() -> impl IntoView {
    let store = expect_context::<Store>();
    let begin = move |_| {
        store.begin_tour(EntryPoint::Designs);
        store.begin_study();
        store.go(&store.route.get_untracked().on(Page::Cluster(ClusterSection::Study)));
    };
    view! {
        <section class="door">
            <h2>"Compare designs"</h2>
            <p>"How many machines do you need, and where? Live through 100 years of failures."</p>
            <svg class="door-picture" viewBox="0 0 240 100" aria-hidden="true">
                <path class="door-grey" d="M0 12h230v9H0zM0 34h190v9H0zM0 56h150v9H0z" />
                <path class="door-here" d="M0 78h24v9H0z" />
                <path class="door-target" d="M46 2v94" />
            </svg>
            <p class="door-foot">
                <button type="button" class="button button-strong" on:click=begin>"Compare designs"</button>
                <span>"Takes some seconds."</span>
            </p>
        </section>
    }
}
