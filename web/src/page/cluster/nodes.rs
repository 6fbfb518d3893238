//! The nodes as a table.

use everview_protocol::session::{ClusterState, NodeRole, NodeState};
use leptos::prelude::*;

use crate::component::badge::{Badge, Tone};
use crate::model::format::{duration, position};
use crate::reactive::part;

/// The nodes as a table.
#[component]
pub(crate) fn NodeTable(cluster: Memo<Option<ClusterState>>) -> impl IntoView {
    let rows = move || {
        cluster.with(|cluster| cluster.iter().flat_map(|now| &now.nodes).map(row).collect_view())
    };
    view! {
        <section>
            <h2>"Nodes"</h2>
            <div class="table-scroll" tabindex="0" role="region" aria-label="Nodes">
                <table class="table" id="nodes">
                    <thead>
                        <tr>
                            <th scope="col">"node"</th>
                            <th scope="col">"zone"</th>
                            <th scope="col">"role"</th>
                            <th scope="col" class="number">"epoch"</th>
                            <th scope="col" class="number">"log position"</th>
                            <th scope="col" class="number">"last heartbeat"</th>
                            <th scope="col" class="number">"its clock"</th>
                        </tr>
                    </thead>
                    <tbody>{part(rows)}</tbody>
                </table>
            </div>
        </section>
    }
}

fn row(node: &NodeState) -> impl IntoView + use<> {
    view! {
        <tr>
            <th scope="row">{node.name.clone()}</th>
            <td>{node.zone.clone()}</td>
            <td>
                <Badge tone=Signal::stored(tone(node.role)) word=Signal::stored(word(node.role).to_owned()) />
            </td>
            <td class="number">{node.epoch}</td>
            <td class="number">{position(node.position)}</td>
            <td class="number">{heartbeat(node)}</td>
            <td class="number">{clock(node.clock_off_ms)}</td>
        </tr>
    }
}

pub(super) fn clock(ahead_ms: i64) -> String {
    match (ahead_ms.signum(), duration(ahead_ms.unsigned_abs())) {
        (0, _) => "right".to_owned(),
        (1, by) => format!("{by} ahead"),
        (_, by) => format!("{by} behind"),
    }
}

fn heartbeat(node: &NodeState) -> String {
    node.heartbeat_age_ms.map_or_else(|| "never".to_owned(), |age| format!("{} ago", duration(age)))
}

pub(super) const fn tone(role: NodeRole) -> Tone {
    match role {
        NodeRole::Leader => Tone::Info,
        NodeRole::Standby => Tone::Ok,
        NodeRole::Candidate | NodeRole::Suspect | NodeRole::Fenced | NodeRole::Frozen => Tone::Warn,
        NodeRole::Down => Tone::Crit,
    }
}

pub(super) const fn word(role: NodeRole) -> &'static str {
    match role {
        NodeRole::Leader => "leads",
        NodeRole::Candidate => "takes over",
        NodeRole::Standby => "follows",
        NodeRole::Suspect => "is silent",
        NodeRole::Fenced => "is shut out",
        NodeRole::Frozen => "is frozen",
        NodeRole::Down => "is off",
    }
}
