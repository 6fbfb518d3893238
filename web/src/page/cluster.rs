//! The simulated cluster or the followed server: its leader, failovers, conflicts and availability.

mod balancer;
mod beliefs;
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
mod sla;
mod study;

use everview_protocol::session::{ClusterState, DigestCheck, Leadership};
use leptos::prelude::*;

use crate::component::badge::{Badge, Tone};
use crate::model::address::{Page, Section};
use crate::model::format::{duration, position};
use crate::model::regions::{accepting, agreement, conflicts};
use crate::reactive::{When, part};
use crate::store::Store;
use balancer::BalancerPart;
use beliefs::Beliefs;
use conflicts::Conflicts;
use map::ClusterMap;
use nodes::NodeTable;
use past::PastBanner;
use real::RealCluster;
use regions::{Knowledge, RegionMap, RegionTable};
use sla::Sla;
use study::StudyPart;

pub(crate) use failovers::Failovers;
pub(crate) use node::NodeCard;
pub(crate) use real::Members;

/// The real nodes of a server, or else the simulated ones.
#[component]
pub(crate) fn ClusterPage(
    /// The chosen tab.
    section: Section,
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
fn Simulated(section: Section) -> impl IntoView {
    let store = expect_context::<Store>();
    let section =
        if PARTS.iter().any(|(part, _)| *part == section) { section } else { Section::Map };
    view! {
        <div class="sections" role="group" aria-label="Parts of the cluster">
            {PARTS.into_iter().map(|part| tab(part, section, store)).collect_view()}
        </div>
        {match section {
            // These need no open cluster.
            Section::Conflicts => view! { <Conflicts /> }.into_any(),
            Section::Study => view! { <StudyPart /> }.into_any(),
            section => view! { <Parts section /> }.into_any(),
        }}
    }
}

/// The parts of the page, those for everybody first.
const PARTS: [(Section, &str); 8] = [
    (Section::Map, "Map"),
    (Section::Failovers, "Failovers"),
    (Section::Conflicts, "Conflicts"),
    (Section::Availability, "Uptime"),
    (Section::Study, "Compare designs"),
    (Section::Nodes, "Nodes"),
    (Section::Beliefs, "Who believes what"),
    (Section::Balancer, "Balancer"),
];

fn tab((section, word): (Section, &'static str), current: Section, store: Store) -> impl IntoView {
    let link = move || store.address.with(|address| address.on(Page::Cluster(section)).to_string());
    let is_current = (section == current).then_some("true");
    view! { <a class="section" href=Signal::derive(link) aria-current=is_current>{word}</a> }
}

/// A tab of the page, once the state of the cluster is known.
#[component]
fn Parts(section: Section) -> impl IntoView {
    let store = expect_context::<Store>();
    let cluster = store.shown_cluster();
    let words = move || cluster.with(|cluster| cluster.as_ref().map(summary));
    // Availability is a total until now, so it has no past.
    let cluster = match section {
        Section::Availability => Memo::new(move |_| store.simulated().cluster.get()),
        _ => cluster,
    };
    let has_answer = matches!(section, Section::Map | Section::Failovers | Section::Availability);
    let is_regional = Memo::new(move |_| {
        cluster.with(|cluster| cluster.as_ref().is_some_and(|now| now.regions.is_some()))
    });
    view! {
        <When
            is_true=move || cluster.with(Option::is_some)
            otherwise=|| view! { <p class="empty">"Starting the cluster…"</p> }
        >
            <PastBanner section />
            <When is_true=move || !has_answer || is_regional.get()>
                <p role="status" class="answer cluster-summary">{Signal::derive(words)}</p>
            </When>
            <Violation cluster />
            <When
                is_true=move || is_regional.get()
                otherwise=move || view! { <OfOneLog section cluster /> }
            >
                <OfRegions section cluster />
            </When>
        </When>
    }
}

/// A tab for nodes that keep one log.
#[component]
fn OfOneLog(section: Section, cluster: Memo<Option<ClusterState>>) -> impl IntoView {
    match section {
        Section::Map => view! { <ClusterMap cluster /> <Check cluster /> }.into_any(),
        Section::Nodes => view! { <NodeTable cluster /> }.into_any(),
        Section::Beliefs => view! { <Beliefs cluster /> }.into_any(),
        Section::Failovers => view! { <Failovers cluster /> }.into_any(),
        Section::Balancer => view! { <BalancerPart cluster /> }.into_any(),
        _ => view! { <Sla cluster /> }.into_any(),
    }
}

/// A tab for regions with a log each.
#[component]
fn OfRegions(section: Section, cluster: Memo<Option<ClusterState>>) -> impl IntoView {
    match section {
        Section::Map => view! { <RegionMap cluster /> <Check cluster /> }.into_any(),
        Section::Nodes => view! { <RegionTable cluster /> }.into_any(),
        Section::Beliefs => view! { <Knowledge cluster /> }.into_any(),
        Section::Failovers => view! {
            <p class="empty">
                "There are no failovers here: no region leads, and each can work alone. Concurrent writes are listed under Conflicts."
            </p>
        }
        .into_any(),
        Section::Balancer => view! {
            <p class="empty">
                "These regions have no servers: each site takes the writes itself. To see servers, play the scenario “Servers share the work” under Faults."
            </p>
        }
        .into_any(),
        _ => view! { <Sla cluster /> }.into_any(),
    }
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

fn summary(cluster: &ClusterState) -> String {
    match (cluster.leadership(), cluster.held_ms) {
        (Leadership::Leader(leader), Some(held)) => {
            format!("{leader} leads in epoch {}, for {}.", cluster.epoch, duration(held))
        }
        (Leadership::Leader(leader), None) => {
            format!("{leader} leads in epoch {}.", cluster.epoch)
        }
        (Leadership::Nobody, _) => "Nobody leads: the nodes are finding a new leader.".to_owned(),
        (Leadership::Regions(regions), _) => {
            format!("{}: {}. {}.", accepting(regions), agreement(regions), conflicts(regions))
        }
    }
}
