//! The reactions with their open work, and for operators why it fails.

use everview_protocol::wire::{ReactionStatus, StatusReport};
use leptos::prelude::*;
use serde::Deserialize;
use wasm_bindgen_futures::spawn_local;

use crate::component::badge::Tone;
use crate::component::health::mark;
use crate::model::format::grouped;
use crate::reactive::{When, part};
use crate::store::Store;

const PAUSE_MS: u32 = 2_000;

/// The part of `GET /reactions` that tells why work fails.
#[derive(Default, Deserialize)]
struct Reasons {
    reactions: Vec<ReactionReason>,
}

#[derive(Deserialize)]
struct ReactionReason {
    name: String,
    problem: Option<String>,
    work: Vec<Work>,
}

#[derive(Deserialize)]
struct Work {
    reason: Option<String>,
}

fn is_failing(reaction: &ReactionStatus) -> bool {
    reaction.is_stopped || 0 < reaction.failed + reaction.retrying
}

/// The table of reactions, those that fail first.
#[component]
pub(super) fn Reactions(status: Memo<StatusReport>) -> impl IntoView {
    let store = expect_context::<Store>();
    let all = Memo::new(move |_| status.with(|status| status.reactions.clone()));
    let is_wanted =
        Signal::derive(move || store.may_operate() && all.with(|all| all.iter().any(is_failing)));
    let reasons = store.report::<Reasons>(("/reactions?limit=1", PAUSE_MS), is_wanted);
    let said = RwSignal::new(String::new());
    let rows = move || {
        let (failing, others): (Vec<_>, Vec<_>) = all.get().into_iter().partition(is_failing);
        let reason = |name: &str| {
            reasons.with(|all| {
                let one = all.reactions.iter().find(|one| one.name == name)?;
                one.problem.clone().or_else(|| one.work.first()?.reason.clone())
            })
        };
        failing
            .iter()
            .chain(&others)
            .map(|it| row(it, reason(&it.name), store, said))
            .collect_view()
    };
    let none = || view! { <p class="hint">"The definitions have no reactions."</p> };
    view! {
        <section class="call-reactions" id="reactions" aria-label="Reactions">
            <div class="call-cap"><h2>"Reactions"</h2><small>"posts and commands that rows cause"</small></div>
            <When is_true=move || all.with(|all| !all.is_empty()) otherwise=none>
                <table class="table">
                    <thead>
                        <tr>
                            <th scope="col">"Reaction"</th>
                            <th scope="col">"State"</th>
                            <th scope="col" class="number">"Waiting"</th>
                            <th scope="col" class="number">"Failed"</th>
                        </tr>
                    </thead>
                    <tbody>{part(rows)}</tbody>
                </table>
            </When>
            <p role="status" class="hint">{Signal::<String>::from(said)}</p>
        </section>
    }
}

fn row(
    reaction: &ReactionStatus,
    reason: Option<String>,
    store: Store,
    said: RwSignal<String>,
) -> AnyView {
    let ReactionStatus { name, waiting, retrying, failed, is_stopped } = reaction.clone();
    let (tone, state, next) = match (is_stopped, failed, retrying) {
        (true, ..) => (Tone::Crit, "stopped", "None of its work can be done."),
        (_, 0, 0) => (Tone::Ok, "works", ""),
        (_, 0, _) => (Tone::Warn, "fails", "It is tried again by itself."),
        _ => (Tone::Warn, "fails", "It waits for an operator."),
    };
    let (label, own) = (format!("Retry {name}"), name.clone());
    let retry = move |_| {
        let name = own.clone();
        let path = format!(
            "/reactions/retry?reaction={}",
            String::from(js_sys::encode_uri_component(&name))
        );
        spawn_local(async move {
            said.try_set(match store.call("POST", &path, &[], None).await {
                Ok(_) => format!("The failed work of {name} was tried again."),
                Err(error) => format!("The work of {name} was not tried again: {error}."),
            });
        });
    };
    let button = (store.may_operate() && 0 < failed + retrying).then(|| {
        view! { <button type="button" class="button" aria-label=label on:click=retry>"Retry"</button> }
    });
    let why = is_failing(reaction).then(|| {
        let reason = reason.map(|reason| format!("Reason: {}. ", reason.trim_end_matches('.')));
        view! { <tr class="call-reason"><td colspan="4"><div><span>{reason}{next}</span>{button}</div></td></tr> }
    });
    view! {
        <tr class:call-urgent=is_failing(reaction)>
            <th scope="row">{mark(tone)}{name}</th>
            <td>{state}</td>
            <td class="number">{grouped(waiting)}</td>
            <td class="number">{grouped(failed + retrying)}</td>
        </tr>
        {why}
    }
    .into_any()
}
