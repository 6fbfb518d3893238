//! The simulated cluster or the followed server: its leader, failovers, conflicts and availability.
//!
//! `real`, `node` and `server_conflicts` show what real nodes report. The other files show the
//! worker's simulation, whose past is recorded, so that they can follow the playhead.

mod conflicts;
mod failovers;
mod incident;
mod map;
mod node;
mod nodes;
mod past;
mod real;
pub(crate) mod regions;
mod server_conflicts;
mod servers;
mod sla;
mod study;
mod watch_failover;

use everview_protocol::session::{ClusterState, DigestCheck};
use leptos::prelude::*;

use crate::component::badge::{Badge, Tone};
use crate::component::icon::Icon;
use crate::model::format::position;
use crate::model::regions::{accepting, agreement, conflicts};
use crate::model::route::{ClusterSection, Page};
use crate::reactive::{When, part};
use crate::store::Store;
use conflicts::Conflicts;
use map::ClusterMap;
use nodes::NodeTable;
use past::PastBanner;
use real::RealCluster;
use regions::{RegionMap, RegionTable};
use sla::Sla;
use study::StudyPart;

use failovers::Failovers;
pub(crate) use node::NodeCard;
pub(crate) use real::{Members, RealIncidents};

/// The real nodes of a server, or else the simulated ones.
#[component]
pub(crate) fn ClusterPage(
    /// The chosen tab.
    section: ClusterSection,
) -> impl IntoView {
    let store = expect_context::<Store>();
    view! {
        <div class="page cluster">
            <When is_true=move || store.is_server() otherwise=move || view! {
                <h1 class="visually-hidden">"Cluster"</h1>
                <Simulated section />
            }>
                <RealCluster section />
            </When>
        </div>
    }
}

/// The tabs of the simulated cluster, and the chosen one.
#[component]
fn Simulated(section: ClusterSection) -> impl IntoView {
    let store = expect_context::<Store>();
    let chosen = match section {
        ClusterSection::Failovers | ClusterSection::Conflicts => ClusterSection::Failovers,
        ClusterSection::Availability | ClusterSection::Study => section,
        _ => ClusterSection::Map,
    };
    // A part that had a tab of its own is folded away below the one that it belongs to.
    let fold = |part: ClusterSection, word: &'static str, content: fn() -> AnyView| {
        let target = Page::Cluster(if part == section { chosen } else { part });
        let href = Signal::derive(move || store.route.with(|it| it.on(target.clone()).to_string()));
        let link = view! { <a class="fold" id=part.path() href=href aria-expanded=(part == section).to_string()>{Icon::Down.draw()}{word}</a> };
        (link, (part == section).then(content))
    };
    if section != chosen {
        request_animation_frame(move || {
            document()
                .get_element_by_id(section.path())
                .iter()
                .for_each(web_sys::Element::scroll_into_view);
        });
    }
    view! {
        <div class="sections" role="group" aria-label="Parts of the cluster">
            {TABS.into_iter().chain([(ClusterSection::Study, "Compare designs")]).map(|(section, word)| tab(section, word, chosen, store)).collect_view()}
        </div>
        {(chosen == ClusterSection::Map).then(|| view! { <ModelNote /> })}
        {if chosen == ClusterSection::Study { view! { <StudyPart /> }.into_any() } else { view! { <Parts section=chosen /> }.into_any() }}
        {(chosen == ClusterSection::Failovers).then(|| fold(ClusterSection::Conflicts, "Conflicts", || view! { <Conflicts /> }.into_any()))}
        {(chosen == ClusterSection::Map).then(|| fold(ClusterSection::Nodes, "As a table", || content(ClusterSection::Nodes)))}
    }
}

/// Says where the simulated cluster differs from a real one. Regions need no majority in either.
#[component]
fn ModelNote() -> impl IntoView {
    let store = expect_context::<Store>();
    view! {
        <p class="hint model-note" hidden=move || store.is_regional()>
            <b>"A real cluster needs no majority of its own nodes:"</b>
            " one is enough to write. These machines need a majority because they model the store that replicates the log, which real nodes leave to NATS JetStream or PostgreSQL."
        </p>
    }
}

/// The tabs of real and of simulated nodes.
const TABS: [(ClusterSection, &str); 3] = [
    (ClusterSection::Map, "Nodes"),
    (ClusterSection::Failovers, "Failovers"),
    (ClusterSection::Availability, "Uptime"),
];

fn tab(
    section: ClusterSection,
    word: &'static str,
    current: ClusterSection,
    store: Store,
) -> impl IntoView {
    let link = move || store.route.with(|route| route.on(Page::Cluster(section)).to_string());
    let is_current = (section == current).then_some("true");
    view! { <a class="section" href=Signal::derive(link) aria-current=is_current>{word}</a> }
}

/// A tab of the page, once the state of the cluster is known.
#[component]
fn Parts(section: ClusterSection) -> impl IntoView {
    let store = expect_context::<Store>();
    let cluster = store.shown_cluster();
    let of_regions = move || {
        let regions = cluster.get()?.regions?;
        let words =
            format!("{}: {}. {}.", accepting(&regions), agreement(&regions), conflicts(&regions));
        Some(view! { <p role="status" class="answer cluster-summary">{words}</p> })
    };
    view! {
        <When is_true=move || cluster.with(Option::is_some) otherwise=|| view! { <p class="empty">"Starting the cluster…"</p> }>
            <PastBanner section />
            {part(of_regions)}
            <Violation cluster />
            {content(section)}
        </When>
    }
}

/// Draws a part for nodes that keep one log, or for regions with a log each.
fn content(section: ClusterSection) -> AnyView {
    let store = expect_context::<Store>();
    // Availability is a total until now, so it has no past.
    let cluster = match section {
        ClusterSection::Availability => Memo::new(move |_| store.simulated().cluster.get()),
        _ => store.shown_cluster(),
    };
    let is_regional = Memo::new(move |_| store.is_regional());
    let none = |words: &'static str| view! { <p class="empty">{words}</p> }.into_any();
    let drawn = move || match (section, is_regional.get()) {
        (ClusterSection::Map, false) => {
            view! { <ClusterMap cluster /> <Check cluster /> }.into_any()
        }
        (ClusterSection::Map, true) => view! { <RegionMap cluster /> <Check cluster /> }.into_any(),
        (ClusterSection::Nodes, false) => view! { <NodeTable cluster /> }.into_any(),
        (ClusterSection::Nodes, true) => view! { <RegionTable cluster /> }.into_any(),
        (ClusterSection::Failovers, false) => view! { <Failovers cluster /> }.into_any(),
        (ClusterSection::Failovers, true) => {
            none("There are no failovers here: no region leads, and each can work alone.")
        }
        _ => view! { <Sla cluster /> }.into_any(),
    };
    part(drawn).into_any()
}

/// The promise that the cluster broke, if any.
#[component]
pub(crate) fn Violation(cluster: Memo<Option<ClusterState>>) -> impl IntoView {
    let violation =
        move || cluster.with(|cluster| cluster.as_ref().and_then(|now| now.violation.clone()));
    part(move || {
        violation().map(|broken| {
            view! {
                <section class="banner" role="alert">
                    <Badge tone=Signal::stored(Tone::Crit) word=Signal::stored("stopped".to_owned()) />
                    {format!("The cluster broke a promise, so the simulation is frozen: {broken}.")}
                </section>
            }
        })
    })
}

/// The digest of this page's views, beside that of a fold of the log from its start.
#[component]
fn Check(cluster: Memo<Option<ClusterState>>) -> impl IntoView {
    let check = move || {
        cluster.with(|cluster| {
            let cluster = cluster.as_ref()?;
            let log = match (&cluster.regions, &cluster.followed) {
                (Some(_), Some(region)) => format!("the merged log of {region}"),
                _ => "the committed log".to_owned(),
            };
            Some(compared(cluster.check.as_ref()?, &log))
        })
    };
    view! {
        <section class="card check" aria-label="Views compared with the log">
            <h2>"Views compared with the log"</h2>
            {part(check)}
        </section>
    }
}

fn compared(check: &DigestCheck, log: &str) -> AnyView {
    let (tone, word) = if check.is_equal() {
        (Tone::Ok, "All views are correct")
    } else {
        (Tone::Warn, "Some views differ")
    };
    view! {
        <p>
            <span id="digest-check">
                <Badge tone=Signal::stored(tone) word=Signal::stored(word.to_owned()) />
            </span>
            <span title=format!("Digests: {} here, {} in the log", check.views, check.log)>
                {format!(" at {}, compared with {log}, folded from the start.", position(check.position))}
            </span>
        </p>
    }
    .into_any()
}
