//! The real nodes of the followed server's cluster.

use everview_protocol::wire::{AUDIT_STREAM, ClusterReport, MemberReport, MemberRole};
use leptos::prelude::*;

use super::NodeCard;
use crate::component::badge::{Badge, Tone};
use crate::component::health::HealthFacts;
use crate::component::sentence::sentence;
use crate::model::format::{duration, grouped};
use crate::reactive::{When, part};
use crate::store::Store;

const COLUMNS: [&str; 6] =
    ["epoch", "events", "views lag", "last heartbeat", "followers", "writes a second"];

/// The nodes, the followed one in detail, and the store of their log.
#[component]
pub(super) fn ServerCluster(report: RwSignal<ClusterReport>) -> impl IntoView {
    let store = expect_context::<Store>();
    let audit = move || store.address.with(|address| address.on_stream(AUDIT_STREAM).to_string());
    let log = move || {
        let ClusterReport { store, caveats, .. } = report.get();
        let kept = store.map_or_else(
            || "The log is on this node's disk. To survive its loss, start several nodes with --log".into(),
            |store| format!("{store} keeps the log. Each node has a copy"),
        );
        [kept].into_iter().chain(caveats).map(|line| view! { <p>{line}"."</p> }).collect_view()
    };
    let closed = || {
        view! {
            <p>"This login reads a slice. It cannot see the audit, where the log is kept, or the load of the nodes."</p>
        }
    };
    view! {
        <HealthFacts />
        <Members report />
        <div class="stops server-parts">
            <section class="stop node" aria-label="Node">
                <h2>"This page follows"</h2>
                <NodeCard connection=store.connection() has_facts=true />
            </section>
            <section class="stop" aria-label="Log">
                <h2>"The log"</h2>
                <When is_true=move || !store.is_slice() otherwise=closed>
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

/// The state of the nodes, as a sentence and as a table.
#[component]
pub(crate) fn Members(report: RwSignal<ClusterReport>) -> impl IntoView {
    let store = expect_context::<Store>();
    let says = Memo::new(move |_| report.with(|report| summary(report, store.is_slice())));
    // A follower of a slice is told only the epoch.
    let columns = Memo::new(move |_| if store.is_slice() { 1 } else { COLUMNS.len() });
    let heads = move || {
        let head = |name: &&'static str| view! { <th scope="col" class="number">{*name}</th> };
        COLUMNS[..columns.get()].iter().map(head).collect_view()
    };
    let rows = move || {
        let mut nodes = report.get().nodes;
        // The others come by name, so only the first one has to be moved to its place.
        let place = nodes.iter().filter(|node| node.node <= nodes[0].node).count();
        nodes[..place].rotate_left(place.min(1));
        nodes.iter().map(|node| row(node, 1 < nodes.len(), columns.get())).collect_view()
    };
    view! {
        <p class="answer" role="status" id="members-said">{part(move || sentence(says.get()))}</p>
        <div class="table-scroll" tabindex="0" role="region" aria-label="Nodes">
            <table class="table" id="nodes">
                <thead>
                    <tr>
                        <th scope="col">"node"</th>
                        {part(heads)}
                    </tr>
                </thead>
                <tbody>{part(rows)}</tbody>
            </table>
        </div>
    }
}

fn summary(report: &ClusterReport, is_slice: bool) -> Vec<(String, bool)> {
    let running = || report.nodes.iter().filter(|node| !node.is_down);
    let writer =
        running().find(|node| matches!(node.role, MemberRole::Leader | MemberRole::Active));
    let state = match (writer, report.nodes.first()) {
        (_, None) => return vec![("Asking the server…".into(), false)],
        _ if report.store.is_none() && !is_slice => {
            return vec![("This server runs alone.".into(), true)];
        }
        (_, Some(own)) if own.is_down => {
            return vec![
                ("The log does not answer.".into(), true),
                (" Reading works, writing waits.".into(), false),
            ];
        }
        (Some(node), _) if node.role == MemberRole::Leader => format!("{} leads.", node.node),
        (Some(_), _) => "Writes are answered.".into(),
        (None, _) => "Nobody takes writes.".into(),
    };
    if is_slice && report.nodes.len() == 1 {
        return vec![(state, true)];
    }
    vec![
        (state, true),
        (format!(" {} of {} nodes run.", running().count(), report.nodes.len()), false),
    ]
}

fn row(node: &MemberReport, has_peers: bool, columns: usize) -> AnyView {
    let is_silent = node.is_down && 0 < node.silent_ms;
    let (tone, does) = match node.role {
        _ if is_silent => (Tone::Crit, "is silent"),
        _ if node.is_down => (Tone::Warn, "waits for the log"),
        MemberRole::Leader => (Tone::Info, "leads"),
        MemberRole::Active => (Tone::Ok, "takes writes"),
        MemberRole::Standby => (Tone::Ok, "stands by"),
        _ => (Tone::Ok, "only reads"),
    };
    let cells = [
        grouped(node.epoch),
        grouped(node.head),
        grouped(node.lag),
        if node.silent_ms == 0 {
            "now".into()
        } else {
            format!("{} ago", duration(node.silent_ms))
        },
        if is_silent { "–".into() } else { grouped(node.followers) },
        if has_peers && !is_silent { grouped(node.written) } else { "–".into() },
    ];
    view! {
        <tr>
            <th scope="row"><Badge tone=Signal::stored(tone) word=Signal::stored(format!("{} {does}", node.node)) /></th>
            {cells.into_iter().take(columns).map(|cell| view! { <td class="number">{cell}</td> }).collect_view()}
        </tr>
    }
    .into_any()
}
