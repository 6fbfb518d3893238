//! The availability of the cluster, compared with the objective.

use everview_protocol::session::{ClusterState, SlaState};
use leptos::prelude::*;

use crate::model::format::{counted, duration};
use crate::model::incident::rounded_duration;
use crate::reactive::part;

/// The availability for the page's own client, and the rest of the error budget.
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
    let headline = match &sla.availability {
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
            rounded_duration(repair),
        ),
        _ => "No outage yet.".to_owned(),
    };
    view! {
        <p class="answer" role="status"><b>{headline.0}</b>{headline.1}</p>
        <div class="cards">
            <div class="card">
                <p class="big">{sla.objective.clone()}</p>
                <p>{format!("is the objective: {} may be without service.", duration(sla.allowed_ms))}</p>
            </div>
            <div class="card">
                <p class="big">{rounded_duration(sla.down_ms)}</p>
                <p>
                    {format!(
                        "without service, of {} simulated. {outages} A failover counts until a new leader takes writes.",
                        duration(sla.measured_ms),
                    )}
                </p>
            </div>
            <div class="card">
                <p class="big">{sla.spent.clone()}</p>
                <p>"of the error budget is spent."</p>
            </div>
        </div>
    }
    .into_any()
}
