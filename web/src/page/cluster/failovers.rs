//! The failovers on one scale, and one of them as a story.

use everview_protocol::session::{ClusterState, FailoverState};
use everview_protocol::wire::{ClusterReport, IncidentReport};
use leptos::prelude::*;

use super::incident::Incident;
use crate::model::axis::float;
use crate::model::format::{counted, duration};
use crate::model::incident::cause;
use crate::page::chaos::Lab;
use crate::reactive::{When, part};
use crate::store::Store;
use crate::zone::Zone;

/// All failovers, the latest first, beside the one that the address names or the latest.
#[component]
pub(crate) fn Failovers(
    cluster: Memo<Option<ClusterState>>,
    /// The report of real nodes, whose failovers are shown instead of simulated ones.
    #[prop(optional)]
    report: Option<RwSignal<ClusterReport>>,
) -> impl IntoView {
    let store = expect_context::<Store>();
    // The list has the present too, so that a place in the past does not hide what came later.
    let present = store.simulated().cluster;
    let lab = expect_context::<Lab>();
    let zone = report.map(|_| Zone::of_page());
    let all = Memo::new(move |_| {
        if let Some(report) = report {
            let of = |incident: &IncidentReport| (incident.failover.clone(), lab.cause(incident));
            return report.with(|report| report.incidents.iter().map(of).collect());
        }
        present.with(|now| {
            let of = |failover: &FailoverState| {
                let faults = now.iter().flat_map(|now| now.chaos.faults());
                (failover.clone(), cause(failover, faults))
            };
            now.iter().flat_map(|now| &now.failovers).map(of).collect::<Vec<_>>()
        })
    });
    let told = Memo::new(move |_| {
        let wanted = store.address.with(|address| address.incident);
        all.with(|all| {
            let it = all.iter().find(|(failover, _)| Some(failover.at_ms) == wanted);
            it.or(all.first()).cloned()
        })
    });
    let longest = move || {
        all.with(|all| all.iter().filter_map(|(one, _)| one.total_ms).max().unwrap_or(1).max(1))
    };
    let chosen = move || told.with(|told| told.as_ref().map(|(one, _)| one.at_ms));
    let rows = move || {
        let (longest, chosen) = (longest(), chosen());
        all.get().into_iter().map(|one| row(&one, longest, chosen, store, zone)).collect_view()
    };
    let title = move || all.with(|all| counted(all.len() as u64, "failover"));
    let none = move || match report {
        None => "No failover yet. Switch off the leader on the map, and watch.",
        Some(_) if store.is_slice() => "This login reads a slice, and cannot see the failovers.",
        Some(_) if store.with_status(|status| status.store.is_none()) == Some(true) => {
            "This server runs alone, so it has no failovers."
        }
        Some(_) => "No failover yet.",
    };
    view! {
        <When
            is_true=move || all.with(|all| !all.is_empty())
            otherwise=move || view! { <p class="empty">{Signal::derive(none)}</p> }
        >
            <div class="incident-page">
                <section class="incidents" aria-label="Failovers">
                    <h2>{Signal::derive(title)}</h2>
                    <p class="hint">"All on one scale: a longer bar took longer. Filled: until the others noticed."</p>
                    <ol id="failovers">{part(rows)}</ol>
                </section>
                {part(move || told.get().map(|(failover, cause)| view! { <Incident failover cause cluster report /> }))}
            </div>
        </When>
    }
}

fn row(
    (failover, cause): &(FailoverState, String),
    longest: u64,
    chosen: Option<u64>,
    store: Store,
    zone: Option<Zone>,
) -> impl IntoView + use<> {
    let at = failover.at_ms;
    let change = match &failover.to {
        Some(to) if *to == failover.from => format!("{to} came back"),
        Some(to) => format!("{} → {to}", failover.from),
        None => format!("{} → ?", failover.from),
    };
    let noticed = failover.phases.first().map_or(0, |phase| phase.ms);
    let share = |ms: u64| format!("{:.1}%", float(ms) / float(longest) * 100.0);
    let total = failover.total_ms;
    let date = zone.map(|zone| zone.date(at.cast_signed()));
    let when =
        date.map_or_else(|| duration(at), |date| format!("{}, {}", date.short(), date.clock));
    let choose = move |_| {
        store.address.update(|address| address.incident = Some(at));
    };
    view! {
        <li>
            <button type="button" class="incident" aria-current=(chosen == Some(at)).then_some("true") on:click=choose>
                <b>{change}</b>
                <span class="number">{total.map_or_else(|| "under way".to_owned(), duration)}</span>
                <span class="incident-bar" style:width=share(total.unwrap_or(longest)) aria-hidden="true">
                    <span style:width=format!("{:.1}%", float(noticed) / float(total.unwrap_or(longest).max(1)) * 100.0)></span>
                </span>
                <small>{cause.clone()}</small>
                <small class="number">{when}</small>
            </button>
        </li>
    }
}
