//! The reactions, and for operators their receivers and their open work.

use std::collections::BTreeMap;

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

/// The most jobs that are shown for a reaction, and the most unless they wait for an operator.
const LIST_ROUTE: &str = "/reactions?limit=50";
const MAX_OTHER_JOBS: usize = 10;

/// A kind of failure on which an operator has to decide. A retry for a failing receiver leaves it out.
struct Decision {
    kind: &'static str,
    cause: &'static str,
    /// The verb and the risk of a retry, if one can help.
    retry: Option<(&'static str, &'static str)>,
}

const DECISIONS: [Decision; 6] = [
    Decision {
        kind: "restored",
        cause: "from a restored backup, and maybe done already or moot",
        retry: Some((
            "Run",
            "The work may be done already, or a lost event may have made it moot.",
        )),
    },
    Decision {
        kind: "expired",
        cause: "with an unknown outcome, under an id that the receiver may have forgotten",
        retry: Some(("Resend", "If the receiver has acted already, it may act twice.")),
    },
    Decision {
        kind: "outdated",
        cause: "with a row from before a release",
        retry: Some(("Retry", "The rules have to accept the old row.")),
    },
    Decision { kind: "erased", cause: "whose request was erased", retry: None },
    Decision { kind: "unrecorded", cause: "whose response the rules have rejected", retry: None },
    Decision { kind: "unanswered", cause: "whose row left before the response", retry: None },
];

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
    kinds: BTreeMap<String, u64>,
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
    kind: Option<String>,
}

impl ListedWork {
    fn decision(&self) -> Option<&'static Decision> {
        DECISIONS.iter().find(|it| self.kind.as_deref() == Some(it.kind))
    }
}

impl Decision {
    /// Returns the line that decides on all jobs of a reaction that have this kind.
    fn bar(&self, count: u64, query: &str, store: Store) -> AnyView {
        let jobs = counted(count, "job");
        let buttons = self.buttons(Some(&jobs), &format!("{query}&kind={}", self.kind), store);
        view! { <div class="row"><span>{format!("{jobs} {}.", self.cause)}</span>{buttons}</div> }
            .into_any()
    }

    /// Returns the buttons for the jobs that a query selects. Without their number, that is one.
    fn buttons(&self, jobs: Option<&str>, query: &str, store: Store) -> Vec<AnyView> {
        let retry = self.retry.map(|(verb, risk)| (verb, risk, "retry"));
        let discard = ("Discard", "This cannot be undone, and no outcome is recorded.", "discard");
        let button = |(verb, risk, route): (&str, &str, &str)| {
            let label = jobs.map_or_else(|| verb.into(), |jobs| format!("{verb} {jobs}"));
            let question = format!("{verb} {}? {risk}", jobs.unwrap_or("this job"));
            confirming_button(label, question, format!("{route}?{query}"), store)
        };
        retry.into_iter().chain([discard]).map(button).collect()
    }
}

fn as_json<'de, D: Deserializer<'de>>(from: D) -> Result<String, D::Error> {
    let value: JsValue = serde_wasm_bindgen::preserve::deserialize(from)?;
    Ok(JSON::stringify(&value).map_or_default(String::from))
}

/// The reactions, those that fail first.
#[component]
pub(super) fn Reactions() -> impl IntoView {
    let store = expect_context::<Store>();
    let statuses = Memo::new(move |_| store.with_status(|status| status.reactions.clone()));
    let is_wanted = Signal::derive(move || store.may_operate());
    let list = store.report::<ReactionList>(LIST_ROUTE, POLL_INTERVAL_MS, is_wanted);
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
fn confirming_button(label: String, question: String, route: String, store: Store) -> AnyView {
    let post = move |_| {
        if window().confirm_with_message(&question).unwrap_or(false) {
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
    let decisions: Vec<_> =
        DECISIONS.iter().filter_map(|it| Some((it, *listed.kinds.get(it.kind)?))).collect();
    let undecided: u64 = decisions.iter().map(|(_, count)| count).sum();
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
    let decisions: Vec<_> =
        decisions.into_iter().map(|(it, count)| it.bar(count, &query, store)).collect();
    let shown = listed.work.into_iter().enumerate();
    let shown = shown.filter(|(number, work)| *number < MAX_OTHER_JOBS || work.state == "failed");
    let rows: Vec<_> = shown.map(|(_, work)| work_row(work, &query, store)).collect();
    let unlisted = status.failed.saturating_sub(rows.len() as u64);
    let more = (!rows.is_empty() && 0 < unlisted).then(|| {
        view! { <p class="hint">{format!("And {} more. ", grouped(unlisted))}<code>"everview jobs"</code>" lists them."</p> }
    });
    let columns = ["Row", "State", "Attempts", "Next", "Reason"];
    view! {
        <div class="row">
            <h3>{mark(tone)}{format!("{kind} {} {state}", status.name)}</h3>
            <span class="hint">{facts.join(" · ")}</span>
            {retry}
            {pause}
        </div>
        {decisions}
        {(0 < listed.skipped).then(|| skipped_rows(listed.skipped, &query, store))}
        {(!rows.is_empty()).then(|| table(format!("First work of {}", status.name), &columns, rows.into_any()))}
        {more}
    }
    .into_any()
}

fn work_buttons(work: &ListedWork, query: &str, store: Store) -> Vec<AnyView> {
    let query = format!("{query}&work={}", work.id);
    match work.decision() {
        Some(decision) => decision.buttons(None, &query, store),
        None if matches!(&*work.state, "failed" | "retrying") => {
            vec![button("Try now".into(), format!("retry?{query}"), store)]
        }
        None => Vec::new(),
    }
}

fn work_row(work: ListedWork, query: &str, store: Store) -> AnyView {
    let buttons = work_buttons(&work, query, store);
    // The reason asks the operator to look for it at the receiver.
    let request_id = work.decision().map(|_| work.request_id.unwrap_or(work.id));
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
