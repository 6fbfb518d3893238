//! Faults that the user injects into the simulated cluster, and their effects.
//!
//! Each fault is a step of a simulator script, so the steps so far can be played again. Only `real`
//! acts on real processes, those of `cargo xtask cluster`.

mod done;
mod inject;
mod real;
mod scenarios;

use everview_protocol::session::{ClusterState, Leadership};
use leptos::prelude::*;

use crate::component::badge::{Badge, Tone};
use crate::model::fault::FaultDraft;
use crate::model::format::duration;
use crate::model::incident::rounded_duration;
use crate::model::quorum::sentence;
use crate::model::regions::{accepting, agreement, conflicts};
use crate::model::scenario::SCENARIOS;
use crate::page::cluster::Violation;
use crate::reactive::{When, part};
use crate::store::Store;
use done::Done;
use inject::Inject;
use real::RealFaults;
use scenarios::Scenarios;

/// The user's drafts, which are kept while they visit another page.
#[derive(Clone, Copy)]
pub(crate) struct ChaosDrafts {
    /// The text in the editor of scenarios.
    scenario: RwSignal<String>,
    /// The fault that the user composes.
    fault: RwSignal<FaultDraft>,
}

impl Default for ChaosDrafts {
    fn default() -> Self {
        let scenario = RwSignal::new(SCENARIOS[0].to_owned());
        Self { scenario, fault: RwSignal::new(FaultDraft::default()) }
    }
}

/// Scenarios to play, faults to inject, and what was done so far.
#[component]
pub(crate) fn ChaosPage() -> impl IntoView {
    let store = expect_context::<Store>();
    let cluster = Memo::new(move |_| store.simulated().cluster.get());
    let real = move || {
        let none = || view! { <p class="empty">"This is a real server, and this page causes no faults in it."</p> };
        view! { <When is_true=move || store.has_faults() otherwise=none><RealFaults /></When> }
    };
    view! {
        <div class="page chaos">
            <div class="page-head">
                <h1>"Faults"</h1>
                <p class="page-summary">
                    "Break something, and see what clients notice."
                </p>
            </div>
            <When is_true=move || !store.is_server() otherwise=real>
                <Violation cluster />
                <EffectCard cluster />
                <Inject cluster />
                <Done cluster />
                <Scenarios />
            </When>
        </div>
    }
}

/// The effects of the faults on the cluster.
#[component]
fn EffectCard(cluster: Memo<Option<ClusterState>>) -> impl IntoView {
    let store = expect_context::<Store>();
    let shown = move || cluster.with(|cluster| cluster.as_ref().map(effect));
    view! {
        <section class="card" aria-label="Effect">
            <h2>"Effect"</h2>
            {part(shown)}
            <When is_true=move || !store.is_following()>
                <p class="hint">
                    "You are looking at the past. Faults that you inject happen in the present."
                </p>
            </When>
        </section>
    }
}

fn effect(cluster: &ClusterState) -> AnyView {
    let (led, who) = match cluster.leadership() {
        Leadership::Leader(leader) => {
            (Tone::Info, format!("{leader} leads in epoch {}", cluster.epoch))
        }
        // It also says why.
        Leadership::Nobody => {
            (Tone::Crit, sentence(cluster).into_iter().map(|(words, _)| words).collect())
        }
        Leadership::Regions(regions) => (Tone::of_regions(regions), accepting(regions)),
    };
    let agreed = cluster.regions.as_ref().map(|regions| {
        let tone = if regions.is_agreed { Tone::Ok } else { Tone::Warn };
        let words = agreement(regions).to_owned();
        view! {
            <Badge tone=Signal::stored(tone) word=Signal::stored(words) />
            <Badge tone=Signal::stored(Tone::Idle) word=Signal::stored(conflicts(regions)) />
        }
    });
    let (served, service) = match cluster.stale_ms {
        None => (Tone::Ok, "this page is served".to_owned()),
        Some(stale) => (Tone::Warn, format!("this page is not served, for {}", duration(stale))),
    };
    let (kept, promises) = match &cluster.violation {
        None => (Tone::Ok, "every promise is kept"),
        Some(_) => (Tone::Crit, "a promise is broken"),
    };
    let sla = &cluster.sla;
    view! {
        <p class="row">
            <Badge tone=Signal::stored(led) word=Signal::stored(who) />
            {agreed}
            <Badge tone=Signal::stored(served) word=Signal::stored(service) />
            <Badge tone=Signal::stored(kept) word=Signal::stored(promises.to_owned()) />
        </p>
        <p>
            {format!(
                "{} without service of {} simulated. Available: {}; the objective is {}.",
                rounded_duration(sla.down_ms),
                duration(sla.measured_ms),
                sla.availability.as_deref().unwrap_or("not measured yet"),
                sla.objective,
            )}
        </p>
    }
    .into_any()
}
