//! The real nodes of the followed server, for whoever is on call. Nothing here is simulated.

mod database;
mod followers;
mod hour;
mod incidents;
mod log;
mod map;
mod uptime;

use everview_sync::wire::{AUDIT_STREAM, ClusterReport, StatusReport};
use leptos::prelude::*;

use super::server_conflicts::ServerConflicts;
use super::watch_failover::WatchFailover;
use super::{NodeCard, TABS, tab};
use crate::component::health::HealthFacts;
use crate::model::health::LastContact;
use crate::model::route::{ClusterSection, Page};
use crate::reactive::{When, part};
use crate::store::Store;
use crate::zone::Zone;
use database::Database;
use followers::Followers;
use hour::LastHour;
pub(crate) use incidents::RealIncidents;
use log::LogFacts;
use map::NodeMap;
use uptime::UptimePart;

/// The milliseconds between two requests for a report that changes slowly.
const SLOWLY: u32 = 3_000;

/// The tabs, and the chosen one. The parts that only the simulation has lead to the nodes.
#[component]
pub(super) fn RealCluster(section: ClusterSection) -> impl IntoView {
    let store = expect_context::<Store>();
    let status = last_status(store);
    let chosen = match section {
        ClusterSection::Failovers | ClusterSection::Availability | ClusterSection::Conflicts => {
            section
        }
        _ => ClusterSection::Map,
    };
    let has_regions = Memo::new(move |_| status.with(|status| status.region.is_some()));
    let tabs = move || {
        let conflicts = has_regions.get().then_some((ClusterSection::Conflicts, "Conflicts"));
        TABS.into_iter()
            .chain(conflicts)
            .map(|(section, word)| tab(section, word, chosen, store))
            .collect_view()
    };
    let closed = move |what: &'static str| {
        move || {
            let words = if status.with(|status| status.is_limited) {
                format!("This login reads a slice, and cannot see {what}.")
            } else {
                "The server has not reported this.".into()
            };
            view! { <p class="empty">{words}</p> }
        }
    };
    let is_open = Signal::derive(move || reads_all(status));
    let content = match section {
        ClusterSection::Failovers => view! {
            <When is_true=is_open otherwise=move || part(closed("the failovers"))>
                <Moment status />
                <RealIncidents />
                <WatchFailover />
            </When>
        }
        .into_any(),
        ClusterSection::Conflicts => view! { <ServerConflicts has_regions /> }.into_any(),
        ClusterSection::Availability => {
            let history = store.report("/status/history", SLOWLY, is_open);
            view! {
                <When is_true=is_open otherwise=move || part(closed("the uptime"))>
                    <Moment status />
                    <UptimePart history is_whole=true />
                </When>
            }
            .into_any()
        }
        ClusterSection::Followers => view! {
            <When is_true=is_open otherwise=move || part(closed("who is connected"))>
                <Moment status />
                <Followers status is_whole=true />
            </When>
        }
        .into_any(),
        _ => return view! { {sections(tabs)} <Nodes status /> }.into_any(),
    };
    view! { <h1 class="visually-hidden">"Status"</h1> {sections(tabs)} {content} }.into_any()
}

fn sections<V: IntoView + 'static>(tabs: impl Fn() -> V + Send + 'static) -> AnyView {
    view! { <div class="sections" role="group" aria-label="Parts of the cluster">{part(tabs)}</div> }.into_any()
}

/// The health and the map, for the page that causes faults.
#[component]
pub(crate) fn Members() -> impl IntoView {
    let status = last_status(expect_context());
    view! { <HealthFacts /> <Moment status /> <NodeMap status /> }
}

/// Returns the last status that the node has reported. It stays while the node does not respond.
fn last_status(store: Store) -> Memo<StatusReport> {
    Memo::new(move |before: Option<&StatusReport>| match store.status.contact.get() {
        LastContact::Reported(status) => *status,
        LastContact::Asking => StatusReport::default(),
        LastContact::Unreported | LastContact::Lost { .. } => before.cloned().unwrap_or_default(),
    })
}

fn reads_all(status: Memo<StatusReport>) -> bool {
    status.with(|status| !status.nodes.is_empty() && !status.is_limited)
}

/// Returns the link to a part of the cluster page.
fn link(store: Store, section: ClusterSection) -> String {
    store.route.with(|route| route.on(Page::Cluster(section)).to_string())
}

/// Says which moment is shown, unless that is now and the time bar is there too.
#[component]
fn Moment(status: Memo<StatusReport>) -> impl IntoView {
    let store = expect_context::<Store>();
    let zone = Zone::of_page();
    let words = Memo::new(move |_| {
        let (is_known, at_ms) = status.with(|it| (!it.nodes.is_empty(), it.now_ms.cast_signed()));
        if is_known && store.with_status(|_| ()).is_none() {
            let updated = format!("Last updated {} {}.", zone.date(at_ms).with_time(), zone.name());
            return Some(if 0 < at_ms { updated } else { "This is not up to date.".into() });
        }
        (!store.is_following())
            .then(|| "This page shows now, not the moment of the time bar.".into())
    });
    part(move || words.get().map(|words| view! { <p class="call-moment">{words}</p> }))
}

/// Everything on one screen.
#[component]
fn Nodes(status: Memo<StatusReport>) -> impl IntoView {
    let store = expect_context::<Store>();
    let is_open = Memo::new(move |_| reads_all(status));
    let history = store.report("/status/history", SLOWLY, is_open.into());
    let cluster = store.report("/cluster", SLOWLY, is_open.into());
    view! {
        <HealthFacts />
        <Moment status />
        <WatchFailover />
        <DefinitionsNotice status />
        <Database status />
        <div class="call-upper">
            <NodeMap status />
            <When is_true=is_open><LastHour status history /></When>
        </div>
        <When is_true=is_open>
            <div class="call-lower">
                <Followers status is_whole=false />
                <UptimePart history is_whole=false />
            </div>
        </When>
        <Details status cluster />
    }
}

/// The remedy, if no running node has brought the application in force.
#[component]
fn DefinitionsNotice(status: Memo<StatusReport>) -> impl IntoView {
    // Behind a balancer, each node names its own URL. The first text stays, so that it can be selected.
    let notice = Memo::new(move |before: Option<&Option<String>>| {
        let now = status.with(|status| status.definitions_notice.clone())?;
        before.cloned().flatten().or(Some(now))
    });
    let section = |notice: String| {
        view! {
            <section class="stop call-database" aria-label="Application">
                <h2>"The application"</h2>
                <p><code>{notice}</code></p>
            </section>
        }
    };
    part(move || notice.get().map(section))
}

/// The followed node with the terms that experts compare, and the promises of the log.
#[component]
fn Details(status: Memo<StatusReport>, cluster: RwSignal<ClusterReport>) -> impl IntoView {
    let store = expect_context::<Store>();
    let audit = move || store.route.with(|route| route.on_stream(AUDIT_STREAM).to_string());
    let is_alone = Memo::new(move |_| status.with(|it| !it.nodes.is_empty() && it.store.is_none()));
    let log = move || {
        let alone =
            "The log is on this node's disk. To survive its loss, start several nodes with --log";
        let lines = is_alone.get().then(|| alone.into()).into_iter().chain(cluster.get().caveats);
        lines.map(|line| view! { <p>{line}"."</p> }).collect_view()
    };
    let closed = || {
        view! {
            <p>"This login reads a slice. It cannot see the audit, where the log is kept, or the load of the nodes."</p>
        }
    };
    view! {
        <div class="server-parts">
            <section class="stop node" aria-label="Node">
                <h2>"This page's connection"</h2>
                <NodeCard connection=store.connection() has_facts=true />
            </section>
            <section class="stop" aria-label="Log">
                <h2>"The log"</h2>
                <When is_true=move || !store.is_slice() otherwise=closed>
                    <LogFacts status />
                    {part(log)}
                    <p>
                        <a href=Signal::derive(audit)>"Show the audit"</a>
                        <span class="faint">": who changed what, and who was refused. A node with keys keeps one."</span>
                    </p>
                </When>
            </section>
        </div>
    }
}
