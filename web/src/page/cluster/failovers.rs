//! The simulated failovers on one scale, and one of them as a story.

use everview_protocol::session::{ClusterState, FailoverState};
use leptos::prelude::*;

use super::incident::Incident;
use crate::model::axis::float;
use crate::model::format::{counted, duration};
use crate::model::incident::{cause, led_after, rounded_duration};
use crate::reactive::{When, part};
use crate::store::Store;

/// All failovers, the latest first, beside the one that the route names or the latest.
#[component]
pub(crate) fn Failovers(cluster: Memo<Option<ClusterState>>) -> impl IntoView {
    let store = expect_context::<Store>();
    // The list has the present too, so that a place in the past does not hide what came later.
    let present = store.simulated().cluster;
    let all = Memo::new(move |_| {
        present.with(|now| {
            let of = |failover: &FailoverState| {
                let faults = now.iter().flat_map(|now| now.chaos.faults());
                (failover.clone(), cause(failover, faults))
            };
            now.iter().flat_map(|now| &now.failovers).map(of).collect::<Vec<_>>()
        })
    });
    let shown = Memo::new(move |_| {
        let wanted = store.route.with(|route| route.incident);
        all.with(|all| {
            let it = all.iter().find(|(failover, _)| Some(failover.at_ms) == wanted);
            it.or(all.first()).cloned()
        })
    });
    let longest = move || {
        all.with(|all| all.iter().filter_map(|(one, _)| led_after(one)).max().unwrap_or(1).max(1))
    };
    let chosen = move || shown.with(|shown| shown.as_ref().map(|(one, _)| one.at_ms));
    let rows = move || {
        let longest = longest();
        let chosen = chosen();
        all.get().into_iter().map(|one| row(&one, longest, chosen, store)).collect_view()
    };
    let title = move || all.with(|all| counted(all.len() as u64, "failover"));
    view! {
        <When
            is_true=move || all.with(|all| !all.is_empty())
            otherwise=|| view! { <p class="empty">"No failover yet. Switch off the leader on the map, and watch."</p> }
        >
            <div class="incident-page">
                <section class="incidents" aria-label="Failovers">
                    <h2>{Signal::derive(title)}</h2>
                    <p class="hint">"All on one scale: a longer bar took longer. Filled: until the loss was noticed."</p>
                    <ol id="failovers">{part(rows)}</ol>
                </section>
                {part(move || shown.get().map(|(failover, cause)| view! { <Incident failover cause cluster /> }))}
            </div>
        </When>
    }
}

fn row(
    (failover, cause): &(FailoverState, String),
    longest: u64,
    chosen: Option<u64>,
    store: Store,
) -> impl IntoView + use<> {
    let at = failover.at_ms;
    // A machine can get the lease alone, but leads only with a majority.
    let change = match led_after(failover).and(failover.to.as_ref()) {
        Some(to) if *to == failover.from => format!("{to} came back"),
        Some(to) => format!("{} → {to}", failover.from),
        None => format!("{} → ?", failover.from),
    };
    let noticed = failover.phases.first().map_or(0, |phase| phase.ms);
    let share = |ms: u64| format!("{:.1}%", float(ms) / float(longest) * 100.0);
    let total = led_after(failover);
    let choose = move |_| {
        store.route.update(|route| route.incident = Some(at));
    };
    view! {
        <li>
            <button type="button" class="incident" aria-current=(chosen == Some(at)).then_some("true") on:click=choose>
                <b>{change}</b>
                <span class="number">{total.map_or_else(|| "under way".to_owned(), rounded_duration)}</span>
                <span class="incident-bar" style:width=share(total.unwrap_or(longest)) aria-hidden="true">
                    <span style:width=format!("{:.1}%", float(noticed) / float(total.unwrap_or(longest).max(1)) * 100.0)></span>
                </span>
                <small>{cause.clone()}</small>
                <small class="number">{format!("at {}", duration(at))}</small>
            </button>
        </li>
    }
}
