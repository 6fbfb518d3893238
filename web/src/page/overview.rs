//! The first page: what is open in a sentence, and for newcomers three ways to begin.

mod doors;
mod running;

use everview_protocol::session::{Condition, SessionState, Source};
use leptos::prelude::*;

use crate::component::badge::{Badge, Tone};
use crate::component::header::name;
use crate::component::noticed::NoticedButton;
use crate::model::address::Page;
use crate::model::format::{duration, grouped, host};
use crate::page::settings::keeping_badge;
use crate::page::streams::Refused;
use crate::reactive::{When, part};
use crate::store::Store;
use crate::zone::Zone;
use doors::Doors;
use running::Running;

/// The most links to views. Their own page lists all.
const VIEWS: usize = 8;

#[component]
pub(crate) fn OverviewPage() -> impl IntoView {
    let store = expect_context::<Store>();
    let heading = move || {
        let source = store.session.with(|open| open.as_ref().map(|open| open.source.clone()));
        let is_live = store.is_following();
        source.filter(Source::is_simulated).map(|source| {
            let tone = if is_live { Tone::Ok } else { Tone::Idle };
            let word = if is_live { "Running now" } else { "As it was" };
            let name = name(&source);
            view! {
                <div class="running-head">
                    <h2><Badge tone=Signal::stored(tone) word=Signal::stored(format!("{word}: {name}")) /></h2>
                    <p class="page-summary">"Drag the bar below to go back in time."</p>
                </div>
            }
        })
    };
    view! {
        <div class="page overview">
            <When is_true=move || store.is_simulation() otherwise=|| view! { <Summary /> }>
                <Doors />
            </When>
            {part(heading)}
            <Running />
        </div>
    }
}

/// The open file or server in a sentence.
#[component]
fn Summary() -> impl IntoView {
    let store = expect_context::<Store>();
    let zone = Zone::of_page();
    let span = Memo::new(move |_| {
        store.travel().moments.with(|moments| {
            let times = || moments.iter().map(|moment| moment.time_ms);
            Some((times().min()?, times().max()?))
        })
    });
    let days = move || {
        span.get().map(|(from, to)| {
            let [from, to] = [from, to].map(|time| zone.date(time).long());
            if from == to { format!(" of {from}") } else { format!(" from {from} to {to}") }
        })
    };
    let sentence = move || {
        store.session.with(|open| {
            let open = open.as_ref()?;
            Some(if let Source::Server { url } = &open.source {
                of_server(store, url)
            } else {
                let events = format!("{} events", grouped(open.head));
                view! { <b>{events}</b>{days()}"." }.into_any()
            })
        })
    };
    let names = Memo::new(move |_| {
        store.session.with(|open| {
            let views = open.iter().flat_map(|open| &open.views);
            views.map(|view| view.name.clone()).take(VIEWS).collect::<Vec<_>>()
        })
    });
    let views = move || {
        let link = |name: String| {
            let page = Page::View(name.clone());
            let href = move || store.address.with(|address| address.on(page.clone()).to_string());
            view! { <a class="chip" href=Signal::derive(href)>{name.replace('_', " ")}</a> }
        };
        names.get().into_iter().map(link).collect_view()
    };
    let facts = move || store.session.with(|open| open.as_ref().map(facts));
    let kept = move || {
        store.session.with(|open| open.as_ref().and_then(|open| keeping_badge(&open.keeping)))
    };
    view! {
        <h1 class="answer">{part(sentence)}</h1>
        <div class="row">
            <span class="page-summary">{Signal::derive(facts)}</span>
            {part(kept)}
            <Refused />
            <NoticedButton />
        </div>
        <nav class="row" aria-label="Views">{part(views)}</nav>
    }
}

/// Says how a server is, and how old what the page shows is.
fn of_server(store: Store, url: &str) -> AnyView {
    let host = host(url).to_owned();
    let state = store
        .connection()
        .with(|now| now.as_ref().map(|now| (now.condition, now.silent_s, now.progress)));
    match state {
        Some((Condition::Live | Condition::Reconnecting, 0, Some((loaded, total)))) => {
            let reached = format!(" This page is at event {} of {}.", grouped(loaded), grouped(total));
            view! { <b>{format!("Catching up with {host}.")}</b>{reached} }.into_any()
        }
        None | Some((Condition::Live, ..)) => {
            view! { <b>"Everything works."</b>{format!(" {host} sends its events as they happen.")} }
                .into_any()
        }
        Some((Condition::Stopped, ..)) => {
            view! { <b>"Reading has stopped."</b>" The events so far stay." }.into_any()
        }
        Some((_, silent, _)) => {
            let age = duration(1_000 * silent);
            view! { <b>{format!("{host} does not answer.")}</b>{format!(" You see it as it was {age} ago.")} }
                .into_any()
        }
    }
}

/// Returns what was dropped or is missing, since everything else is as it should be.
fn facts(session: &SessionState) -> String {
    let intake = session.intake;
    let all =
        [(intake.duplicates, "repeated and counted once"), (intake.gaps, "gaps in the numbers")];
    let streams = format!("{} streams", grouped(session.streams));
    let rest = all.into_iter().filter(|(count, _)| 0 < *count);
    let rest = rest.map(|(count, words)| format!("{} {words}", grouped(count)));
    [streams].into_iter().chain(rest).collect::<Vec<_>>().join(" · ")
}
