//! The simulated cluster or the followed server: its leader, failovers, conflicts and availability.

mod balancer;
mod beliefs;
mod conflicts;
mod failovers;
mod incident;
mod map;
mod members;
mod node;
mod nodes;
mod past;
pub(crate) mod regions;
mod report;
mod server_conflicts;
mod sla;
mod study;

use everview_protocol::session::{ClusterState, DigestCheck, Leadership};
use leptos::prelude::*;

use crate::component::badge::{Badge, Tone};
use crate::model::address::{Page, Section};
use crate::model::format::{duration, position, short_digest};
use crate::model::regions::{accepting, agreement, conflicts};
use crate::reactive::{When, part};
use crate::store::Store;
use balancer::BalancerPart;
use beliefs::Beliefs;
use conflicts::Conflicts;
use map::ClusterMap;
use members::ServerCluster;
use nodes::NodeTable;
use past::PastBanner;
use regions::{Knowledge, RegionMap, RegionTable};
use server_conflicts::ServerConflicts;
use sla::Sla;
use study::StudyPart;

pub(crate) use failovers::Failovers;
pub(crate) use members::Members;
pub(crate) use node::NodeCard;
pub(crate) use report::node_report;

/// The reason why a server has no faults to inject.
const NOT_SIMULATED: &str = "This is a real server. Faults can be injected into the simulation, and into the nodes that “cargo xtask cluster” starts.";

/// The tabs of the cluster page, and the chosen one.
#[component]
pub(crate) fn ClusterPage(
    /// The chosen tab.
    section: Section,
) -> impl IntoView {
    let store = expect_context::<Store>();
    let parts = move || {
        let is_server = store.is_server();
        let fits = |(part, _): &(Section, &str)| !is_server || part.fits_server();
        PARTS.into_iter().filter(fits).map(|part| tab(part, section, store)).collect_view()
    };
    view! {
        <div class="page cluster">
            <h1 class="visually-hidden">"Cluster"</h1>
            <div class="sections" role="group" aria-label="Parts of the cluster">
                {part(parts)}
            </div>
            {match section {
                // These need no open cluster.
                Section::Conflicts => view! { <ServerConflicts><Conflicts /></ServerConflicts> }.into_any(),
                Section::Study => view! { <StudyPart /> }.into_any(),
                section => view! { <OfServer section><OfSimulation><Parts section /></OfSimulation></OfServer> }.into_any(),
            }}
        </div>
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

impl Section {
    /// Returns true if the part says something while a server is followed.
    const fn fits_server(self) -> bool {
        matches!(self, Self::Map | Self::Failovers | Self::Conflicts | Self::Study)
    }
}

/// The state of the followed server. Without one, shows its children.
#[component]
fn OfServer(
    section: Section,
    /// The content without a server.
    children: ChildrenFn,
) -> impl IntoView {
    let store = expect_context::<Store>();
    let report = node_report("/cluster");
    let children = StoredValue::new(children);
    view! {
        <When
            is_true=move || store.is_server()
            otherwise=move || children.with_value(|children| children())
        >
            {if section == Section::Failovers {
                view! { <Failovers cluster=store.shown_cluster() report /> }.into_any()
            } else {
                view! { <ServerCluster report /> }.into_any()
            }}
        </When>
    }
}

/// Content for a simulated cluster. Without one, shows a button that opens it.
#[component]
pub(crate) fn OfSimulation(children: ChildrenFn) -> impl IntoView {
    let store = expect_context::<Store>();
    let otherwise = move || {
        view! {
            <div class="empty">
                <p>{Signal::derive(move || if store.is_server() { NOT_SIMULATED } else { "A file has no cluster, but the simulation has one." })}</p>
                <button type="button" class="button" on:click=move |_| store.simulate(42)>
                    "Open the simulation"
                </button>
            </div>
        }
    };
    let children = StoredValue::new(children);
    view! {
        <When is_true=move || store.is_simulation() otherwise>
            {children.with_value(|children| children())}
        </When>
    }
}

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
                "These regions have no servers: each site takes the writes itself. To see servers, play the scenario “Servers share the work” on the Chaos page."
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
        <section class="card check" aria-label="Digests">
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
            {format!(" at {}: the views of this page have the digest ", position(check.position))}
            <code title=check.views.clone()>{short_digest(&check.views).to_owned()}</code>
            {format!(", and {log}, folded from the start, has ")}
            <code title=check.log.clone()>{short_digest(&check.log).to_owned()}</code>
            "."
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
