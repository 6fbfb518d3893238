//! The log with its servers, and the nodes that write and read it.

use everview_protocol::session::Condition;
use everview_sync::wire::{
    Liveness, MemberRole, NodeStatus, ServerState, StatusReport, StoreServer,
};
use leptos::prelude::*;
use wasm_bindgen_futures::spawn_local;

use super::incidents::time_text;
use super::link;
use crate::component::badge::Tone;
use crate::component::dialog::Dialog;
use crate::component::health::mark;
use crate::model::format::{counted, grouped, host};
use crate::model::health::{age, is_behind, is_writer, lag_text};
use crate::model::hour::{per_second, rate_text};
use crate::model::nodes::{NodeZone, moved_text, store_text, zones};
use crate::model::route::ClusterSection;
use crate::reactive::{When, part};
use crate::store::Store;
use crate::zone::Zone;

/// The maximum number of dots for followers.
const MAX_DOTS: u64 = 28;

/// The map, with a button for each standby that an operator may hand over to.
#[component]
pub(super) fn NodeMap(status: Memo<StatusReport>) -> impl IntoView {
    let store = expect_context::<Store>();
    let zone = Zone::of_page();
    let heir = RwSignal::new(None::<String>);
    let cards = move || {
        status.with(|status| {
            let group = |group: NodeZone<'_>| {
                let cards = group.nodes.iter().map(|node| card(node, status, store, zone, heir));
                in_zone(
                    &group,
                    view! { <ul class="call-nodes">{cards.collect_view()}</ul> }.into_any(),
                )
            };
            zones(status).into_iter().map(group).collect_view()
        })
    };
    view! {
        <When is_true=move || status.with(|status| !status.nodes.is_empty())>
            <section class="call-map" class:call-old=move || store.with_status(|_| ()).is_none() aria-label="Map">
                {part(move || status.with(log))}
                <div class="call-zones" id="nodes">{part(cards)}</div>
            </section>
        </When>
        <HandOver heir />
    }
}

/// Draws a frame around the nodes of a zone, if they have named one.
fn in_zone(zone: &NodeZone<'_>, nodes: AnyView) -> AnyView {
    let Some(name) = zone.name else { return nodes };
    let is_lost = zone.is_lost();
    let title = format!("Zone {name}{}", if is_lost { " is lost" } else { "" });
    view! {
        <section class="call-zone" class:zone-down=is_lost style=("--nodes", zone.nodes.len().to_string()) aria-label=format!("Zone {name}")>
            {nodes}
            <p class="call-zone-name">{is_lost.then(|| mark(Tone::Crit))}{title}</p>
        </section>
    }
    .into_any()
}

fn log(status: &StatusReport) -> AnyView {
    let (name, about) = match &status.store {
        Some(store) => ("Shared log", store_text(store)),
        None => ("Log", "On this server's disk, without a replica".into()),
    };
    let is_silent = status.is_log_silent();
    let server = |StoreServer { name, state }: &StoreServer| {
        let (tone, does) = match state {
            _ if is_silent => (Tone::Idle, "unknown"),
            ServerState::Leads => (Tone::Info, "leads the log"),
            ServerState::Current => (Tone::Ok, "keeps up"),
            ServerState::Behind => (Tone::Warn, "is behind"),
            ServerState::Deposed => (Tone::Crit, "is an old primary"),
            ServerState::Down => (Tone::Crit, "is down"),
            ServerState::Connected => (Tone::Ok, "is connected"),
        };
        view! { <li><b>{mark(tone)}<span title=name.clone()>{name.clone()}</span></b><small>{does}</small></li> }
    };
    let servers = status.store.iter().flat_map(|store| &store.servers).map(server).collect_view();
    view! {
        <div class="call-log" class:call-off=is_silent id="shared-log">
            <div><h2>{name}</h2><small>{about}</small></div>
            <ul>{servers}</ul>
        </div>
    }
    .into_any()
}

/// Returns the sign of a node, what it does, and its class.
fn state(node: &NodeStatus, status: &StatusReport) -> (Tone, &'static str, &'static str) {
    let is_waiting = status.is_log_silent();
    match (node.state, node.role) {
        (Liveness::Down, _) => (Tone::Crit, "is down", "call-node call-off"),
        (Liveness::Running, _) if node.is_stopping => (Tone::Idle, "is stopping", "call-node"),
        (Liveness::Unknown, _) => (Tone::Idle, "is not heard", "call-node call-unheard"),
        _ if is_waiting => (Tone::Ok, "runs", "call-node"),
        _ if node.write_trouble.is_some() => (Tone::Warn, "cannot write", "call-node"),
        _ if node.trouble.is_some() => (Tone::Warn, "is not ready", "call-node"),
        _ if status.store.is_none() => (Tone::Ok, "runs", "call-node call-leader"),
        (_, MemberRole::Leader) => (Tone::Info, "leads", "call-node call-leader"),
        (_, MemberRole::Active) => (Tone::Ok, "takes writes", "call-node call-leader"),
        (_, MemberRole::Standby) => (Tone::Ok, "stands by", "call-node"),
        _ => (Tone::Ok, "only reads", "call-node"),
    }
}

/// Draws the line from the log to a node.
fn wire(node: &NodeStatus, status: &StatusReport) -> AnyView {
    let is_waiting = status.is_log_silent();
    let (class, words) = match node.state {
        Liveness::Down => ("call-wire call-cut", "reads nothing".into()),
        Liveness::Unknown => ("call-wire call-unheard", "unknown".into()),
        Liveness::Running if is_waiting => ("call-wire call-cut", "waits for the log".into()),
        Liveness::Running if !is_writer(node) => {
            ("call-wire call-reads", "reads every event".into())
        }
        Liveness::Running if node.write_trouble.is_some() => {
            ("call-wire call-cut", "writes nothing".into())
        }
        Liveness::Running if node.role == MemberRole::Active || status.is_limited => {
            ("call-wire call-writes", "writes and reads".into())
        }
        Liveness::Running => {
            let rate = rate_text(per_second(status.written, status.counted_ms));
            let events = if rate == "1" { "event" } else { "events" };
            ("call-wire call-writes", format!("writes {rate} {events} a second"))
        }
    };
    view! { <p class=class>{class.ends_with("cut").then(|| mark(Tone::Crit))}{words}</p> }
        .into_any()
}

fn figures(node: &NodeStatus, status: &StatusReport) -> AnyView {
    let is_known = node.state != Liveness::Unknown && !status.is_log_silent();
    let is_running = node.state == Liveness::Running;
    let behind = match node.lag.ms {
        _ if !is_known => "unknown".into(),
        _ if !is_running && node.lag.events == 0 => "unavailable".into(),
        Some(ms) if is_behind(node.lag) => {
            format!("{}, {}", age(ms), counted(node.lag.events, "event"))
        }
        _ => lag_text(node.lag),
    };
    let followers = match node.state {
        Liveness::Running => grouped(node.followers),
        Liveness::Down => format!("had {}", grouped(node.followers)),
        Liveness::Unknown => "unknown".into(),
    };
    let dots = if is_running { node.followers.min(MAX_DOTS) } else { 0 };
    let version = node.version.as_deref().unwrap_or("unknown").to_owned();
    view! {
        <dl>
            <div><dt>{if is_running { "At event" } else { "Last at event" }}</dt><dd>{grouped(node.position)}</dd></div>
            <div><dt>{if is_known && 0 < node.lag.events { "Behind by" } else { "Views" }}</dt><dd class:call-urgent={ is_known && is_behind(node.lag) }>{behind}</dd></div>
            <div>
                <dt>"Followers"</dt>
                <dd><span class="call-dots">{(0..dots).map(|_| view! { <i></i> }).collect_view()}</span>{followers}</dd>
            </div>
            <div><dt>"Version"</dt><dd>{version}</dd></div>
        </dl>
    }
    .into_any()
}

fn card(
    node: &NodeStatus,
    status: &StatusReport,
    store: Store,
    zone: Zone,
    heir: RwSignal<Option<String>>,
) -> AnyView {
    let (tone, does, class) = state(node, status);
    let name = if status.store.is_some() { node.node.clone() } else { "The server".into() };
    let is_own = status.nodes[0].node == node.node;
    let followed =
        || store.connection().with_untracked(|now| now.as_ref().map(|now| now.url.clone()));
    let address = node.address.clone().or_else(followed).unwrap_or_default();
    // Of a member that only the log lists, nothing else is known.
    let has_figures = !status.is_limited && (is_own || node.address.is_some());
    let about = match (node.state, node.last_heard_ms) {
        (Liveness::Running, _) => host(address.trim_end_matches('/')).to_owned(),
        (_, Some(heard_ms)) => format!("last heard {}", time_text(heard_ms, zone)),
        (_, None) => format!("silent for {} at least", age(node.silent_ms)),
    };
    // Behind a balancer, each status comes from another node than the one that the page follows.
    let is_followed = store.connection().with_untracked(|now| {
        let live = now.as_ref().filter(|now| now.condition == Condition::Live);
        live.and_then(|now| now.node.as_ref()).is_some_and(|own| own.name == node.node)
    });
    let failure = node.write_trouble.as_ref().or(node.trouble.as_ref());
    let said = match (node.state, failure) {
        (Liveness::Down, _) if has_figures => Some(
            view! { <a href=link(store, ClusterSection::Followers)>{moved_text(node)}</a> }
                .into_any(),
        ),
        (Liveness::Running, Some(failure)) => Some(format!("It says: {failure}.").into_any()),
        _ => is_followed.then(|| "This page is connected to it.".into_any()),
    };
    let may_lead =
        does == "stands by" && store.may_operate() && store.with_status(|_| ()).is_some();
    let to = name.clone();
    let button = may_lead.then(|| {
        let words = format!("Hand over to {to}");
        view! { <button type="button" class="button" on:click=move |_| heir.set(Some(to.clone()))>{words}</button> }
    });
    let path = format!("/cluster/remove?node={}", js_sys::encode_uri_component(&name));
    let remove = (node.state == Liveness::Down && store.may_operate()).then(|| {
        view! { <button type="button" class="button" title="For a node that is gone for good. It joins again if it starts." on:click=move |_| store.order(path.clone())>{format!("Remove {name}")}</button> }
    });
    let letters: String = if status.store.is_some() { initials(&name) } else { "1".into() };
    view! {
        <li>
            {wire(node, status)}
            <div class=class>
                <div class="call-who">
                    <span class="call-disc" aria-hidden="true">{letters}{mark(tone)}</span>
                    <div><h2>{format!("{name} {does}")}</h2><small>{about}</small></div>
                </div>
                {has_figures.then(|| figures(node, status))}
                <div class="call-do">{said.map(|said| view! { <p>{said}</p> })}{button}{remove}</div>
            </div>
        </li>
    }
    .into_any()
}

/// Returns the end of a name, in which those of nodes mostly differ.
fn initials(name: &str) -> String {
    let last = name.rsplit(|letter: char| !letter.is_alphanumeric()).next().unwrap_or_default();
    let skipped = last.chars().count().saturating_sub(2);
    last.chars().skip(skipped).collect()
}

/// Asks before another node is made the leader.
#[component]
fn HandOver(heir: RwSignal<Option<String>>) -> impl IntoView {
    let store = expect_context::<Store>();
    let problem = RwSignal::new(String::new());
    let is_busy = RwSignal::new(false);
    let name = move || heir.get().unwrap_or_default();
    let close = move || {
        heir.try_set(None);
        problem.try_set(String::new());
    };
    let confirm = move |_| {
        let to = js_sys::encode_uri_component(&heir.get_untracked().unwrap_or_default());
        is_busy.set(true);
        spawn_local(async move {
            match store
                .call("POST", &format!("/cluster/leader?to={}", String::from(to)), &[], None)
                .await
            {
                Ok(_) => close(),
                Err(error) => {
                    drop(problem.try_set(format!("The hand-over is not confirmed: {error}.")));
                }
            }
            is_busy.try_set(false);
        });
    };
    view! {
        <Dialog title="Hand over" is_open=Signal::derive(move || heir.with(Option::is_some)) on_close=move |()| close()>
            <p>
                <b>{Signal::derive(move || format!("Make {} the leader? ", name()))}</b>
                "The present leader then stands by. Writes that are under way go to the new one, and followers connect again."
            </p>
            <p role="alert" class="problem">{Signal::<String>::from(problem)}</p>
            <div class="dialog-foot">
                <button type="button" class="button" on:click=move |_| close()>"Cancel"</button>
                <button type="button" class="button button-strong" disabled=Signal::derive(move || is_busy.get()) on:click=confirm>
                    {Signal::derive(move || format!("Make {} the leader", name()))}
                </button>
            </div>
        </Dialog>
    }
}
