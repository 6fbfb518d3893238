//! The incidents of real nodes as a list, and one of them with its observations.

use everview_sync::wire::{HistoryReport, Incident, WriteOutage};
use leptos::prelude::*;

use crate::component::sentence::sentence;
use crate::model::format::{counted, percent};
use crate::model::real_incident::{absence_text, linked, outage_length, summary, timeline};
use crate::reactive::{When, part};
use crate::store::Store;
use crate::zone::Zone;

const POLL_INTERVAL_MS: u32 = 1_000;

/// All incidents, the latest first, beside the one that the link names.
#[component]
pub(crate) fn RealIncidents() -> impl IntoView {
    let store = expect_context::<Store>();
    let zone = Zone::of_page();
    let history =
        store.report::<HistoryReport>("/status/history", POLL_INTERVAL_MS, Signal::stored(true));
    let all = Memo::new(move |_| history.with(|it| it.incidents.clone().unwrap_or_default()));
    let chosen = Memo::new(move |_| {
        let linked_ms = store.route.with(|route| route.incident);
        all.with(|all| linked(all, linked_ms).cloned())
    });
    let rows = move || {
        let all = all.read();
        let longest_ms = all.iter().filter_map(|it| it.outage).map(WriteOutage::max_ms).max();
        let row = |incident| {
            let is_chosen = chosen.with(|chosen| chosen.as_ref() == Some(incident));
            list_row(incident, longest_ms.unwrap_or_default(), is_chosen, store, zone)
        };
        all.iter().map(row).collect_view()
    };
    let title = move || all.with(|all| counted(all.len() as u64, "incident"));
    let none = move || {
        if history.with(|history| history.incidents.is_some()) {
            "No incident was observed in the last 30 days."
        } else {
            "The server has not reported its incidents."
        }
    };
    view! {
        <When
            is_true=move || chosen.with(Option::is_some)
            otherwise=move || view! { <p class="empty">{Signal::derive(none)}</p> }
        >
            <div class="incident-page">
                <section class="incidents" aria-label="Incidents">
                    <h2>{Signal::derive(title)}</h2>
                    <p class="hint">"A longer bar is a longer outage. Its filled part is certain."</p>
                    <ol id="failovers">{part(rows)}</ol>
                </section>
                {part(move || chosen.get().map(|incident| details(&incident, zone)))}
            </div>
        </When>
    }
}

/// Returns a time of the status, as all three pages show it.
pub(super) fn time_text(at_ms: u64, zone: Zone) -> String {
    zone.date(at_ms.cast_signed()).with_time()
}

fn list_row(
    incident: &Incident,
    longest_ms: u64,
    is_chosen: bool,
    store: Store,
    zone: Zone,
) -> AnyView {
    let at_ms = incident.at_ms;
    let choose = move |_| store.route.update(|route| route.incident = Some(at_ms));
    let bar = |outage: WriteOutage| {
        view! {
            <span class="incident-bar" style:width=format!("{}%", percent(outage.max_ms(), longest_ms)) aria-hidden="true">
                <span style:width=format!("{}%", percent(outage.min_ms, outage.max_ms()))></span>
            </span>
        }
    };
    view! {
        <li>
            <button type="button" class="incident" aria-current=is_chosen.then_some("true") on:click=choose>
                <b class="call-cause">{incident.cause.clone()}</b>
                {incident.outage.map(bar)}
                <small>{time_text(at_ms, zone)}</small>
                <small class="number">{incident.outage.map_or_else(|| "no outage".into(), outage_length)}</small>
            </button>
        </li>
    }
    .into_any()
}

fn details(incident: &Incident, zone: Zone) -> AnyView {
    let step = |(at_ms, words): (u64, String)| {
        let time = format!("{}.{}", time_text(at_ms, zone), at_ms % 1_000 / 100);
        view! { <tr><th scope="row">{time}</th><td>{words}</td></tr> }
    };
    let absences =
        incident.absences.iter().map(|absence| view! { <li>{absence_text(absence)}</li> });
    let method = if incident.outage.is_some() {
        "An outage begins and ends between two observations, so its length is a range. Clients may have waited longer, for their own timeouts."
    } else {
        "Some node accepted writes in every second. Clients of a lost node may still have waited, for their own timeouts."
    };
    view! {
        <section class="call-incident" aria-label="The chosen incident">
            <p class="answer" id="incident-story">{sentence(summary(incident))}</p>
            <ul id="incident-nodes">{absences.collect_view()}</ul>
            <table class="table" id="incident-timeline">
                <thead><tr><th scope="col">{format!("Time, {}", zone.name())}</th><th scope="col">"Observed"</th></tr></thead>
                <tbody>{timeline(incident).into_iter().map(step).collect_view()}</tbody>
            </table>
            <p class="hint">{method}</p>
        </section>
    }
    .into_any()
}
