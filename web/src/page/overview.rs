//! The first page: the board of a server or file, and in the simulation three ways to begin.

mod entry_points;
mod running;

use everview_protocol::session::{SessionState, Source};
use leptos::prelude::*;

use crate::component::badge::{Badge, Tone};
use crate::component::header::name;
use crate::component::health::HealthLine;
use crate::component::noticed::NoticedButton;
use crate::model::format::{counted, grouped};
use crate::model::health::{LastContact, Severity};
use crate::model::route::Page;
use crate::page::board::BoardPage;
use crate::page::settings::keeping_badge;
use crate::page::streams::Refused;
use crate::reactive::{When, part};
use crate::store::Store;
use crate::zone::Zone;
use entry_points::EntryPoints;
use running::Running;

#[component]
pub(crate) fn OverviewPage() -> impl IntoView {
    let store = expect_context::<Store>();
    view! {
        <When is_true=move || store.is_simulation() otherwise=|| view! { <BoardPage name=String::new() /> }>
            <Welcome />
        </When>
    }
}

/// The first page of a simulation.
#[component]
fn Welcome() -> impl IntoView {
    let store = expect_context::<Store>();
    let board = move || store.route.with(|it| it.on(Page::Board(String::new())).to_string());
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
                    <a class="button" href=Signal::derive(board)>"Open its board"</a>
                </div>
            }
        })
    };
    view! {
        <div class="page overview">
            <EntryPoints />
            {part(heading)}
            <Running />
        </div>
    }
}

/// The problems of the source, and what was noticed while it was read.
#[component]
pub(super) fn Summary() -> impl IntoView {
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
            if from == to { format!("{from} · ") } else { format!("{from} to {to} · ") }
        })
    };
    // The mark in the header is enough while all is well, and until the first response.
    let has_problem = Memo::new(move |_| {
        let is_asking =
            store.is_server() && store.status.contact.with(|it| *it == LastContact::Asking);
        !is_asking
            && store
                .status
                .health
                .with(|it| it.level() != Severity::Fine && !it.sentence().is_empty())
    });
    let facts = move || {
        if has_problem.get() && store.is_server() && !store.is_following() {
            return "This sentence is about now.".to_owned();
        }
        let days = days().filter(|_| !store.goes_on()).unwrap_or_default();
        store.session.with(|open| {
            open.as_ref().map_or("Loading the time bar…".into(), |open| days + &facts(open))
        })
    };
    let kept = move || {
        // A server's log is kept again and again, and is there after a reload anyway.
        store.session.with(|open| {
            keeping_badge(&open.as_ref().filter(|open| !open.source.goes_on())?.keeping)
        })
    };
    view! {
        <div class="board-summary">
            <When is_true=move || !has_problem.get() otherwise=|| view! { <HealthLine /> }>
                <h1 class="visually-hidden">"Board"</h1>
            </When>
            <div class="row">
                <span class="page-summary" id="log-facts">{Signal::derive(facts)}</span>
                {part(kept)}
                <Refused />
                <NoticedButton />
                <span class="page-summary board-hint">"Press a number to see why. Drag the bar below to go back in time."</span>
            </div>
        </div>
    }
}

/// Returns what was dropped or is missing, since everything else is as it should be.
pub(super) fn facts(session: &SessionState) -> String {
    let intake = session.intake;
    let all = [
        (session.predicted.end.saturating_sub(session.predicted.start), "predicted"),
        (intake.duplicates, "repeated and counted once"),
        (intake.gaps, "gaps in the numbers"),
    ];
    // The node does not count streams.
    let streams =
        (!session.is_remote).then(|| format!(" in {}", counted(session.streams, "stream")));
    let streams = counted(session.head, "event") + &streams.unwrap_or_default();
    let rest = all.into_iter().filter(|(count, _)| 0 < *count);
    let rest = rest.map(|(count, words)| format!("{} {words}", grouped(count)));
    [streams].into_iter().chain(rest).collect::<Vec<_>>().join(" · ")
}
