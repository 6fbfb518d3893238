//! The simulated servers that decide commands in front of the databases.

use everview_protocol::session::{ClusterState, ObserverCondition, Request, ServerState, Standing};
use leptos::prelude::*;

use crate::component::badge::{Badge, Tone};
use crate::model::format::{duration, position};
use crate::reactive::{When, part};
use crate::store::Store;

/// A box for each server, if there are any.
#[component]
pub(crate) fn Servers(cluster: Memo<Option<ClusterState>>) -> impl IntoView {
    let names = names(cluster);
    let boxes = move || {
        names.get().into_iter().map(|name| view! { <ServerBox name cluster /> }).collect_view()
    };
    view! {
        <When is_true=move || names.with(|names| !names.is_empty())>
            <h2>"Servers"</h2>
            <div class="zones">{part(boxes)}</div>
            <h2>"Databases"</h2>
        </When>
    }
}

fn names(cluster: Memo<Option<ClusterState>>) -> Memo<Vec<String>> {
    Memo::new(move |_| {
        cluster.with(|cluster| {
            let servers = cluster.iter().flat_map(ClusterState::servers);
            servers.map(|server| server.name.clone()).collect()
        })
    })
}

fn server_of(
    cluster: Memo<Option<ClusterState>>,
    name: StoredValue<String>,
) -> Memo<Option<ServerState>> {
    Memo::new(move |_| {
        cluster.with(|cluster| {
            let is_it = |server: &&ServerState| name.with_value(|name| *name == server.name);
            cluster.as_ref()?.servers().find(is_it).cloned()
        })
    })
}

/// A server in its zone.
#[component]
fn ServerBox(name: String, cluster: Memo<Option<ClusterState>>) -> impl IntoView {
    let name = StoredValue::new(name);
    let server = server_of(cluster, name);
    let of = move |text: fn(&ServerState) -> String| {
        move || server.with(|server| server.as_ref().map(text))
    };
    let is_down = Memo::new(move |_| {
        server.with(|one| one.as_ref().is_none_or(|one| one.condition == ObserverCondition::Down))
    });
    view! {
        <section class="zone" class:zone-down=is_down aria-label=of(|one| format!("Zone {}, server {}", one.zone, one.name))>
            <h2 class="zone-name">{of(|one| format!("zone {}", one.zone))}</h2>
            <p class="node-name">
                {name.get_value()}
                " "
                <ConditionBadge server />
            </p>
            <dl class="facts">
                <dt>"balancer"</dt>
                <dd>{of(standing)}</dd>
                <dt>"copy of the log"</dt>
                <dd>{of(|one| position(one.position))}</dd>
                <dt>"follows"</dt>
                <dd>{of(|one| one.follows.clone().unwrap_or_else(|| "nobody".to_owned()))}</dd>
            </dl>
            <Kill name is_down />
        </section>
    }
}

/// Shows if the machine of a server runs.
#[component]
fn ConditionBadge(server: Memo<Option<ServerState>>) -> impl IntoView {
    let shown = move || {
        let condition = server.with(|server| server.as_ref().map(|one| one.condition));
        match condition {
            Some(ObserverCondition::Running) => (Tone::Ok, "runs"),
            Some(ObserverCondition::Frozen) => (Tone::Warn, "frozen"),
            Some(ObserverCondition::Down) | None => (Tone::Crit, "down"),
        }
    };
    view! {
        <Badge
            tone=Signal::derive(move || shown().0)
            word=Signal::derive(move || shown().1.to_owned())
        />
    }
}

/// A button that kills a node or server, or restarts it.
#[component]
pub(super) fn Kill(name: StoredValue<String>, is_down: Memo<bool>) -> impl IntoView {
    let store = expect_context::<Store>();
    let press = move |_| {
        let verb = if is_down.get_untracked() { "restart" } else { "kill" };
        store.send(Request::Inject { text: format!("{verb} {}", name.get_value()) });
    };
    let words = move || {
        let verb = if is_down.get() { "Bring back" } else { "Kill" };
        format!("{verb} {}", name.get_value())
    };
    view! {
        <button
            type="button"
            class="button"
            class:button-danger=move || !is_down.get()
            disabled=move || store.is_past()
            title=move || store.is_past().then_some("The past cannot be changed: go to the latest event first")
            on:click=press
        >
            {Signal::derive(words)}
        </button>
    }
}

/// Returns the state of a server for the load balancer, with a symbol.
fn standing(server: &ServerState) -> String {
    match server.standing {
        Standing::Serving => "serves".to_owned(),
        Standing::WarmingUp { percent } => format!("warming up, {percent} %"),
        Standing::Ejected { left_ms } => {
            format!("ejected because of its answers, {} left", duration(left_ms))
        }
        Standing::Unwell => "health checks fail".to_owned(),
        Standing::Draining => format!("draining, {} left", server.in_flight),
        Standing::Drained => "drained: it can be stopped".to_owned(),
    }
}
