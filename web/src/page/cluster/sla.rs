//! The availability of the cluster, compared with the objective.

use everview_protocol::session::{AlertState, ClusterState, SlaState};
use leptos::prelude::*;

use crate::component::badge::{Badge, Tone};
use crate::model::format::{counted, duration};
use crate::reactive::part;

/// The availability that the page's own client measured, the rest of the error budget, and the burn
/// rates.
#[component]
pub(crate) fn Sla(cluster: Memo<Option<ClusterState>>) -> impl IntoView {
    let sla =
        Memo::new(move |_| cluster.with(|cluster| cluster.as_ref().map(|now| now.sla.clone())));
    let parts = move || sla.with(|sla| sla.as_ref().map(parts));
    view! {
        <section class="stack" id="sla" aria-label="Availability">
            {part(parts)}
        </section>
    }
}

fn parts(sla: &SlaState) -> AnyView {
    let answer = match &sla.availability {
        Some(reached) => (
            format!("{reached} available."),
            format!(" {} may still be without service this year.", duration(sla.left_ms)),
        ),
        None => ("Not measured yet.".to_owned(), String::new()),
    };
    let outages = match (sla.between_failures_ms, sla.to_repair_ms) {
        (Some(between), Some(repair)) => format!(
            "{}, {} apart and {} long on average.",
            counted(sla.outages, "outage"),
            duration(between),
            duration(repair),
        ),
        _ => "No outage yet.".to_owned(),
    };
    let alerts = sla.alerts.iter().map(|one| alert(one, sla.measured_ms)).collect_view();
    view! {
        <p class="answer" role="status"><b>{answer.0}</b>{answer.1}</p>
        <div class="cards">
            <div class="card">
                <p class="big">{sla.objective.clone()}</p>
                <p>{format!("is the objective: {} may be without service.", duration(sla.allowed_ms))}</p>
            </div>
            <div class="card">
                <p class="big">{duration(sla.down_ms)}</p>
                <p>
                    {format!(
                        "without service, of {} simulated, as the client of this page saw it. {outages}",
                        duration(sla.measured_ms),
                    )}
                </p>
            </div>
            <div class="card">
                <p class="big">{sla.spent.clone()}</p>
                <p>"of the error budget is spent."</p>
            </div>
        </div>
        <p class="hint">
            "At a burn rate of 1, the budget is used up exactly at the end of the year. An alert needs its rate in a long and in a short window."
        </p>
        <div class="table-scroll" tabindex="0" role="region" aria-label="Burn rates">
            <table class="table" id="burn-rates">
                <thead>
                    <tr>
                        <th scope="col">"windows"</th>
                        <th scope="col" class="number">"burn rate, long"</th>
                        <th scope="col" class="number">"short"</th>
                        <th scope="col" class="number">"limit"</th>
                        <th scope="col">"alert"</th>
                    </tr>
                </thead>
                <tbody>{alerts}</tbody>
            </table>
        </div>
    }
    .into_any()
}

/// Draws an alert. A second without service is most of the first minute, and nothing of an hour, so
/// there is no alert before its longer window has passed.
fn alert(alert: &AlertState, measured_ms: u64) -> impl IntoView + use<> {
    let (tone, word) = match (alert.fires, alert.pages) {
        _ if measured_ms < alert.long_ms => {
            (Tone::Idle, format!("known after {}", duration(alert.long_ms)))
        }
        (true, true) => (Tone::Crit, "act now".to_owned()),
        (true, false) => (Tone::Warn, "look at it".to_owned()),
        (false, _) => (Tone::Ok, "quiet".to_owned()),
    };
    let shown = |rate: &Option<String>| rate.clone().unwrap_or_else(|| "–".to_owned());
    view! {
        <tr>
            <th scope="row">{format!("{} and {}", duration(alert.long_ms), duration(alert.short_ms))}</th>
            <td class="number">{shown(&alert.long_rate)}</td>
            <td class="number">{shown(&alert.short_rate)}</td>
            <td class="number">{alert.limit.clone()}</td>
            <td><Badge tone=Signal::stored(tone) word=Signal::stored(word) /></td>
        </tr>
    }
}
