//! The reactions, and for operators their receivers and their open work.

use everview_core::Timestamp;
use everview_sync::wire::ReactionStatus;
use js_sys::{JSON, encode_uri_component};
use leptos::prelude::*;
use serde::{Deserialize, Deserializer};
use wasm_bindgen::JsValue;

use super::{POLL_INTERVAL_MS, table};
use crate::component::badge::Tone;
use crate::component::health::mark;
use crate::model::format::{counted, grouped};
use crate::reactive::part;
use crate::store::Store;
use crate::zone::Zone;

/// The parts of `GET /reactions` that the status lacks.
#[derive(Default, Deserialize)]
struct ReactionList {
    reactions: Vec<ListedReaction>,
}

#[derive(Clone, Default, Deserialize)]
#[serde(default)]
struct ListedReaction {
    name: String,
    problem: Option<String>,
    is_paused: bool,
    pause: Option<String>,
    skipped: u64,
    post: Option<String>,
    command: Option<String>,
    work: Vec<ListedWork>,
}

#[derive(Clone, Deserialize)]
struct ListedWork {
    id: String,
    state: String,
    #[serde(default, deserialize_with = "as_json")]
    row: String,
    reason: Option<String>,
    attempts: Option<u64>,
    next_attempt: Option<String>,
    due: Option<String>,
    request_id: Option<String>,
    #[serde(default)]
    actions: Vec<String>,
}

impl ListedWork {
    fn offers(&self, action: &str) -> bool {
        self.actions.iter().any(|offered| offered == action)
    }

    /// Returns true if an operator has to look at the receiver or the rules. A retry of all jobs leaves such a one out.
    fn needs_decision(&self) -> bool {
        self.offers("discard")
    }
}

fn as_json<'de, D: Deserializer<'de>>(from: D) -> Result<String, D::Error> {
    let value: JsValue = serde_wasm_bindgen::preserve::deserialize(from)?;
    Ok(JSON::stringify(&value).map(String::from).unwrap_or_default())
}

/// The reactions, those that fail first.
#[component]
pub(super) fn Reactions() -> impl IntoView {
    let store = expect_context::<Store>();
    let statuses = Memo::new(move |_| store.with_status(|status| status.reactions.clone()));
    let is_wanted = Signal::derive(move || store.may_operate());
    let list = store.report::<ReactionList>("/reactions?limit=10", POLL_INTERVAL_MS, is_wanted);
    let all = move || {
        let Some(mut all) = statuses.get() else { return "The node has not told them.".into_any() };
        all.sort_by_key(|it| !it.is_stopped && it.failed + it.retrying == 0);
        let listed = |name: &str| {
            list.with(|list| list.reactions.iter().find(|it| it.name == name).cloned())
        };
        let drawn: Vec<_> = all
            .iter()
            .map(|it| reaction(it, listed(&it.name).unwrap_or_default(), store))
            .collect();
        if drawn.is_empty() {
            "The definitions have no reactions.".into_any()
        } else {
            drawn.into_any()
        }
    };
    view! { <section id="reactions" class="application-reactions" aria-label="Reactions"><h2>"Reactions"</h2>{part(all)}</section> }
}

/// Returns a button that posts to a route below `/reactions`.
fn button(label: String, route: String, store: Store) -> AnyView {
    let post = move |_| store.order(format!("/reactions/{route}"));
    view! { <button type="button" class="button" on:click=post>{label}</button> }.into_any()
}

/// Returns such a button for a step that cannot be undone. It asks first.
fn confirming_button(
    label: &'static str,
    question: &'static str,
    route: String,
    store: Store,
) -> AnyView {
    let post = move |_| {
        if window().confirm_with_message(question).unwrap_or(false) {
            store.order(format!("/reactions/{route}"));
        }
    };
    view! { <button type="button" class="button" on:click=post>{label}</button> }.into_any()
}

fn skipped_rows(count: u64, query: &str, store: Store) -> AnyView {
    let rows = counted(count, "row");
    view! {
        <div class="row">
            <span>{format!("{rows} came by an import, an erasure or a release, and got no work.")}</span>
            {button(format!("Do the work for {rows}"), format!("retry?{query}&skipped=true"), store)}
            {button("Give it up".into(), format!("discard?{query}&skipped=true"), store)}
        </div>
    }
    .into_any()
}

fn reaction(status: &ReactionStatus, listed: ListedReaction, store: Store) -> AnyView {
    let failed = status.failed + status.retrying;
    let undecided = listed.work.iter().filter(|work| work.needs_decision()).count() as u64;
    let (tone, state) = match failed {
        _ if listed.is_paused => (Tone::Warn, "is paused"),
        _ if listed.pause.is_some() && listed.problem.is_none() => (Tone::Warn, "waits"),
        _ if status.is_stopped => (Tone::Crit, "has stopped"),
        0 if 0 < listed.skipped => (Tone::Warn, "has skipped rows"),
        0 => (Tone::Ok, "works"),
        _ if failed <= undecided => (Tone::Warn, "needs a decision"),
        _ => (Tone::Warn, "is failing"),
    };
    let kind = if listed.post.as_ref().is_some_and(|url| !url.starts_with("rust:")) {
        "Webhook"
    } else {
        "Reaction"
    };
    let receiver = listed
        .post
        .map(|url| format!("calls {url}"))
        .or(listed.command.map(|it| format!("sends {it}")));
    let counts = format!("{} waiting, {} failed", grouped(status.waiting), grouped(failed));
    let facts: Vec<String> =
        receiver.into_iter().chain([counts]).chain(listed.problem).chain(listed.pause).collect();
    let query = format!("reaction={}", encode_uri_component(&status.name));
    let retry = (store.may_operate() && undecided < failed)
        .then(|| button(format!("Retry {}", status.name), format!("retry?{query}"), store));
    let verb = if listed.is_paused { "Resume" } else { "Pause" };
    let route = format!("{}?{query}", verb.to_ascii_lowercase());
    let pause =
        store.may_operate().then(|| button(format!("{verb} {}", status.name), route, store));
    let rows: Vec<_> = listed.work.into_iter().map(|work| work_row(work, &query, store)).collect();
    let columns = ["Row", "State", "Attempts", "Next", "Reason"];
    view! {
        <div class="row">
            <h3>{mark(tone)}{format!("{kind} {} {state}", status.name)}</h3>
            <span class="hint">{facts.join(" · ")}</span>
            {retry}
            {pause}
        </div>
        {(0 < listed.skipped).then(|| skipped_rows(listed.skipped, &query, store))}
        {(!rows.is_empty()).then(|| table(format!("First work of {}", status.name), &columns, rows.into_any()))}
    }
    .into_any()
}

fn work_buttons(work: &ListedWork, query: &str, store: Store) -> Vec<AnyView> {
    let route = |verb: &str| format!("{verb}?{query}&work={}", work.id);
    let mut buttons = Vec::new();
    if work.offers("retry-old-row") {
        let question = "Repeat this request with its old row? The rules have to accept that row.";
        buttons.push(confirming_button("Try again", question, route("retry"), store));
    }
    if work.offers("resend") {
        let question =
            "Send this request again? If the receiver has acted on it, it may act twice.";
        buttons.push(confirming_button("Send again", question, route("retry"), store));
    }
    if work.needs_decision() {
        let question = "Discard this job? Its outcome will not be recorded.";
        buttons.push(confirming_button("Discard", question, route("discard"), store));
    }
    if work.offers("retry") {
        buttons.push(button("Try now".into(), route("retry"), store));
    }
    buttons
}

fn work_row(work: ListedWork, query: &str, store: Store) -> AnyView {
    let buttons = work_buttons(&work, query, store);
    // The reason asks the operator to look for it at the receiver.
    let request_id = work.needs_decision().then(|| work.request_id.unwrap_or(work.id));
    let next = work.next_attempt.or(work.due).filter(|_| work.state != "failed");
    let next = next
        .and_then(|time| time.parse::<Timestamp>().ok())
        .map(|it| Zone::of_page().date(it.millis()));
    view! {
        <tr>
            <td><code>{work.row}</code></td>
            <td>{work.state}</td>
            <td data-label="attempts">{grouped(work.attempts.unwrap_or(0))}</td>
            <td>
                {next.map(|date| date.with_time() + " ")}
                {buttons}
            </td>
            <td>
                {work.reason}
                {request_id.map(|id| view! { <p class="hint">"Request id: "<code>{id}</code></p> })}
            </td>
        </tr>
    }
    .into_any()
}
