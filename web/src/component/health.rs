//! The health of the source in one sentence. It is always that of now.

use leptos::prelude::*;

use crate::component::badge::Tone;
use crate::model::health::{Health, HealthClause, HealthSubject, Severity};
use crate::model::route::{ClusterSection, Page};
use crate::reactive::{When, part};
use crate::store::Store;

/// The state of the nodes and of writes, and the first problems, each with a link.
#[component]
pub(crate) fn HealthLine() -> impl IntoView {
    let store = expect_context::<Store>();
    let says =
        move || store.status.health.with(|it| (sign(it.level()), sentence(&it.sentence(), store)));
    view! { <h1 class="answer health-line" id="health">{part(says)}</h1> }
}

/// The health of a server as a mark for the header, with a word if something is wrong.
#[component]
pub(crate) fn HealthMark() -> impl IntoView {
    let store = expect_context::<Store>();
    let level = Memo::new(move |_| store.status.health.with(Health::level));
    let word = move || match level.get() {
        Severity::Fine => "Healthy",
        Severity::Unknown => "Health unknown",
        Severity::Warning => "Warning",
        Severity::Outage => "Outage",
    };
    let title = move || {
        let clauses = store.status.health.with(Health::sentence);
        clauses.iter().map(|clause| clause.text() + ".").collect::<Vec<_>>().join(" ")
    };
    let href = move || store.route.with(|it| it.on(Page::Cluster(ClusterSection::Map)).to_string());
    view! {
        <When is_true=move || store.is_server()>
            <a class="button button-quiet" id="health-mark" href=Signal::derive(href) title=Signal::derive(title) aria-label=Signal::derive(word)>
                {part(move || sign(level.get()))}
                <span class="button-word" hidden={move || level.get() < Severity::Warning}>{Signal::derive(word)}</span>
            </a>
        </When>
    }
}

/// The sentence with a sign, and with every further problem in a line below it.
#[component]
pub(crate) fn HealthFacts() -> impl IntoView {
    let store = expect_context::<Store>();
    let all = move || {
        let health = store.status.health.get();
        let sign = sign(health.level());
        let Health { mut state, mut problems, notes } = health;
        if problems.first().is_some_and(|it| it.subject == Some(HealthSubject::Followers)) {
            state.push(problems.remove(0));
        }
        for clause in state.iter_mut().chain(&mut problems) {
            // They stand right below it.
            clause.subject.take_if(|subject| *subject == HealthSubject::Nodes);
        }
        let facts = notes.iter().chain(&problems).map(|clause| fact(clause, store)).collect_view();
        view! {
            <h1 class="answer health-line" id="health">{sign}{sentence(&state, store)}</h1>
            <ul class="health-facts" id="health-facts">{facts}</ul>
        }
    };
    view! { <div>{part(all)}</div> }
}

fn sign(level: Severity) -> AnyView {
    mark(match level {
        Severity::Fine => Tone::Ok,
        Severity::Unknown => Tone::Idle,
        Severity::Warning => Tone::Warn,
        Severity::Outage => Tone::Crit,
    })
}

/// Draws the shape of a tone, for words that stand beside it.
pub(crate) fn mark(tone: Tone) -> AnyView {
    view! { <span class=tone.class()>{tone.sign()}</span> }.into_any()
}

fn sentence(clauses: &[HealthClause], store: Store) -> AnyView {
    let draw = |clause: &HealthClause| {
        let [before, key, after] = clause.words.clone();
        let key = linked(view! { <b>{key}</b> }.into_any(), clause.subject, store);
        view! { <span class="health-clause">{before}{key}{after}"."</span>" " }
    };
    clauses.iter().map(draw).collect_view().into_any()
}

fn fact(clause: &HealthClause, store: Store) -> AnyView {
    view! { <li>{sign(clause.level)}{linked(clause.text().into_any(), clause.subject, store)}</li> }
        .into_any()
}

fn linked(words: AnyView, subject: Option<HealthSubject>, store: Store) -> AnyView {
    let Some(subject) = subject else { return words };
    let link = store.route.with(|route| match subject {
        HealthSubject::Nodes => route.on(Page::Cluster(ClusterSection::Map)),
        HealthSubject::Followers => route.on(Page::Cluster(ClusterSection::Followers)),
        HealthSubject::Reactions => route.on(Page::Application),
        HealthSubject::Failovers => route.on(Page::Cluster(ClusterSection::Failovers)),
        HealthSubject::Conflicts => route.on(Page::Cluster(ClusterSection::Conflicts)),
        HealthSubject::Views => route.on(Page::Views),
        HealthSubject::Refused(Some(position)) => route.on_repair(position),
        HealthSubject::Refused(None) => route.on(Page::Definitions),
    });
    view! { <a href=link.to_string()>{words}</a> }.into_any()
}
