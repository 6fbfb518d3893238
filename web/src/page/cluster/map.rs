//! The machines on a map, who uses them, and what may still fail.

use everview_protocol::session::{ClusterState, NodeRole, NodeState};
use leptos::prelude::*;

use super::nodes::{tone, word};
use super::servers::{Kill, Servers};
use crate::component::badge::{Badge, Tone};
use crate::component::sentence::sentence;
use crate::model::format::{counted, duration, grouped};
use crate::model::incident::deed;
use crate::model::map::{Map, MapArea, MapSpot, WIDTH, line};
use crate::model::quorum::{Quorum, outlook, sentence as state, working_leader};
use crate::reactive::{When, part};

/// The radius of a machine.
const RADIUS: u32 = 24;

/// The time without a sign of a machine after which its link is drawn as cut, in milliseconds.
const SILENT: u64 = 1_000;

/// The latest faults that are listed.
const LISTED: usize = 5;

/// The map, with what it says beside it.
#[component]
pub(super) fn ClusterMap(cluster: Memo<Option<ClusterState>>) -> impl IntoView {
    let says = move || cluster.with(|now| now.as_ref().map(|now| sentence(state(now))));
    let map = move || cluster.with(|now| now.as_ref().map(map));
    view! {
        <p class="answer" role="status">{part(says)}</p>
        <div class="map-page">
            <div class="map">{part(map)} <Servers cluster /></div>
            <Beside cluster />
        </div>
    }
}

fn map(cluster: &ClusterState) -> AnyView {
    let map = Map::of(cluster);
    let leader = cluster.leader.as_ref().and_then(|name| map.node(name));
    let links = cluster.nodes.iter().filter_map(|node| {
        let from = leader?;
        let to = map.node(&node.name)?;
        (from.name != to.name).then(|| link(from, to, node))
    });
    let middle = map.height / 2;
    let clients = [
        ("The shop", "writes", leader, middle.saturating_sub(50), "map-client"),
        (
            "This page",
            "reads",
            cluster.followed.as_ref().and_then(|name| map.node(name)),
            middle + 50,
            "map-here",
        ),
    ];
    let clients = clients.map(|(name, does, to, y, class)| {
        view! {
            <g class=class>
                {to.map(|to| view! { <path class="map-use" d=line((150, y), (to.x - RADIUS, to.y)) /> })}
                <circle cx="150" cy=y r="6" />
                <text x="0" y={y - 2}>{name}</text>
                <text class="map-note" x="0" y={y + 15}>{does}</text>
            </g>
        }
    });
    let area = |class: &'static str| {
        move |area: &MapArea| {
            view! {
                <g class=class>
                    <rect x=area.x y=area.y width=area.width height=area.height rx="10" />
                    <text x={area.x + 14} y={area.y + 25}>{area.name.clone()}</text>
                </g>
            }
        }
    };
    let nodes =
        cluster.nodes.iter().filter_map(|node| Some(machine(node, map.node(&node.name)?, cluster)));
    view! {
        <svg class="map-picture" viewBox=format!("0 0 {WIDTH} {}", map.height.max(240)) role="img" aria-label="Map of the machines; the table beside it says the same">
            {map.regions.iter().map(area("map-region")).collect_view()}
            {map.zones.iter().map(area("map-zone")).collect_view()}
            {clients}
            {links.collect_view()}
            {nodes.collect_view()}
        </svg>
    }
    .into_any()
}

fn link(from: &MapSpot, to: &MapSpot, node: &NodeState) -> impl IntoView + use<> {
    let is_cut = matches!(node.role, NodeRole::Down)
        || node.heartbeat_age_ms.is_none_or(|silent| SILENT < silent);
    let class = if is_cut { "map-link map-cut" } else { "map-link" };
    view! { <path class=class d=line((from.x, from.y), (to.x, to.y)) /> }
}

fn machine(node: &NodeState, spot: &MapSpot, cluster: &ClusterState) -> impl IntoView + use<> {
    let latest = cluster.nodes.iter().map(|node| node.position).max().unwrap_or_default();
    let behind = latest.saturating_sub(node.position);
    let (class, about) = match node.role {
        NodeRole::Leader => (
            "map-node map-leader",
            cluster.held_ms.map_or_else(String::new, |held| format!("for {}", duration(held))),
        ),
        NodeRole::Down | NodeRole::Frozen => {
            ("map-node map-off", format!("stopped at event {}", grouped(node.position)))
        }
        _ if behind == 0 => ("map-node", "has every event".to_owned()),
        _ => ("map-node", format!("{} behind", counted(behind, "event"))),
    };
    let x = spot.x + RADIUS + 10;
    let y = spot.y;
    view! {
        <g class=class>
            <circle cx=spot.x cy=spot.y r=RADIUS />
            <text class="map-name" x=spot.x y={y + 5} text-anchor="middle">{node.name.clone()}</text>
            <text x=x y={y - 3}>{format!("{} {}", node.name, word(node.role))}</text>
            <text class="map-note" x=x y={y + 14}>{about}</text>
        </g>
    }
}

/// The majority, the machines with their buttons, what may still fail, and what happened.
#[component]
fn Beside(cluster: Memo<Option<ClusterState>>) -> impl IntoView {
    let quorum = Memo::new(move |_| cluster.with(|now| now.as_ref().and_then(Quorum::of)));
    let leader = Memo::new(move |_| {
        cluster.with(|now| now.as_ref().and_then(working_leader).map(str::to_owned))
    });
    let head = move || {
        quorum.get().map(|quorum| {
            let word = format!("Can it still write? {}", quorum.verdict(leader.get().as_deref()));
            let more = format!(
                "{} of {} machines run, {} are needed.",
                quorum.running, quorum.all, quorum.needed
            );
            view! { <h2>{word}</h2><p class="page-summary">{more}</p> }
        })
    };
    let names = Memo::new(move |_| {
        cluster.with(|now| {
            now.iter().flat_map(|now| &now.nodes).map(|node| node.name.clone()).collect::<Vec<_>>()
        })
    });
    let rows = move || {
        names.get().into_iter().map(|name| view! { <MachineRow name cluster /> }).collect_view()
    };
    let more = move || {
        let row = |(what, goes_on): (String, bool)| {
            let (tone, word) =
                if goes_on { (Tone::Ok, "goes on") } else { (Tone::Warn, "can only read") };
            view! {
                <tr>
                    <th scope="row">{what}</th>
                    <td class="number"><Badge tone=Signal::stored(tone) word=Signal::stored(word.to_owned()) /></td>
                </tr>
            }
        };
        let all = cluster.with(|now| now.as_ref().map(outlook)).unwrap_or_default();
        all.into_iter().map(row).collect_view()
    };
    let happened = Memo::new(move |_| {
        cluster.with(|now| {
            let faults = now.iter().flat_map(|now| now.chaos.faults());
            let words =
                faults.map(|fault| (fault.step.at_ms, deed(&fault.step.text, "the leader")));
            words.take(LISTED).collect::<Vec<_>>()
        })
    });
    let lines = move || {
        let line = |(at, words): (u64, String)| {
            view! { <tr><td class="faint">{duration(at)}</td><th scope="row">{words}</th></tr> }
        };
        happened.get().into_iter().map(line).collect_view()
    };
    view! {
        <aside class="map-beside" aria-label="About the cluster">
            {part(head)}
            <table class="table" id="machines"><tbody>{part(rows)}</tbody></table>
            <h2>"And if more fails?"</h2>
            <table class="table"><tbody>{part(more)}</tbody></table>
            <When is_true=move || happened.with(|all| !all.is_empty())>
                <h2>"What happened"</h2>
                <table class="table"><tbody>{part(lines)}</tbody></table>
            </When>
        </aside>
    }
}

/// A machine with a button that switches it off or on.
#[component]
fn MachineRow(name: String, cluster: Memo<Option<ClusterState>>) -> impl IntoView {
    let name = StoredValue::new(name);
    let node = Memo::new(move |_| {
        cluster.with(|now| {
            let mut nodes = now.iter().flat_map(|now| &now.nodes);
            nodes.find(|node| name.with_value(|name| *name == node.name)).cloned()
        })
    });
    let role = Memo::new(move |_| {
        node.with(|node| node.as_ref().map_or(NodeRole::Down, |node| node.role))
    });
    let is_down = Memo::new(move |_| role.get() == NodeRole::Down);
    let place = move || node.with(|node| node.as_ref().map(|node| format!("zone {}", node.zone)));
    view! {
        <tr>
            <th scope="row">
                <Badge
                    tone=Signal::derive(move || tone(role.get()))
                    word=Signal::derive(move || format!("{} {}", name.get_value(), word(role.get())))
                />
            </th>
            <td class="faint">{Signal::derive(place)}</td>
            <td class="number"><Kill name is_down /></td>
        </tr>
    }
}
