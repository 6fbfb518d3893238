//! The conflicts between real regions, and how these regions compare.

mod correction;

use js_sys::{JSON, encode_uri_component};
use leptos::prelude::*;
use serde::{Deserialize, Deserializer};
use wasm_bindgen::JsValue;

use crate::component::badge::Tone;
use crate::component::health::mark;
use crate::component::sentence::sentence;
use crate::model::format::{counted, grouped};
use crate::reactive::{When, part};
use crate::store::Store;
use crate::zone::Zone;
use correction::{Correction, CorrectionForm};

const POLL_INTERVAL_MS: u32 = 500;

/// The number of conflicts on a page.
const PAGE: u64 = 20;

/// The parts of `GET /conflicts` that the page shows.
#[derive(Clone, Default, PartialEq, Deserialize)]
#[serde(default)]
struct ConflictList {
    region: Option<u8>,
    problem: Option<String>,
    conflicts: Vec<Conflict>,
    total: u64,
    open: u64,
    unerased: u64,
    peer: Option<Peer>,
}

#[derive(Clone, PartialEq, Deserialize)]
struct Peer {
    region: u8,
    heard_ms: i64,
    events_to_fetch: u64,
    events_to_send: u64,
    definitions_differ: bool,
    rows: Option<RowComparison>,
}

#[derive(Clone, Copy, PartialEq, Deserialize)]
struct RowComparison {
    position: u64,
    are_equal: bool,
}

#[derive(Clone, PartialEq, Deserialize)]
struct Conflict {
    id: String,
    row: String,
    outcome: String,
    column: Option<String>,
    earlier: ConflictEvent,
    later: ConflictEvent,
    versions: Vec<Version>,
    resolved: Option<Resolution>,
}

#[derive(Clone, PartialEq, Deserialize)]
struct ConflictEvent {
    region: u8,
    #[serde(rename = "type")]
    event_type: String,
    stream: String,
    #[serde(default, deserialize_with = "as_json")]
    data: String,
    value: Option<String>,
}

#[derive(Clone, PartialEq, Deserialize)]
struct Version {
    /// The time of the event's stamp, in microseconds.
    number: u64,
}

#[derive(Clone, PartialEq, Deserialize)]
struct Resolution {
    #[serde(rename = "resolution")]
    kind: String,
    command: Option<String>,
    by: Option<String>,
}

/// Returns the beginning of some data. A row has no room for more.
fn as_json<'de, D: Deserializer<'de>>(from: D) -> Result<String, D::Error> {
    let value: JsValue = serde_wasm_bindgen::preserve::deserialize(from)?;
    let json = JSON::stringify(&value).ok().and_then(|it| it.as_string()).unwrap_or_default();
    Ok(json.char_indices().nth(200).map_or(json.clone(), |(end, _)| format!("{}…", &json[..end])))
}

/// The conflicts of the followed server's region.
#[component]
pub(super) fn ServerConflicts(has_regions: Memo<bool>) -> impl IntoView {
    let store = expect_context::<Store>();
    let only_open = RwSignal::new(true);
    let offset = RwSignal::new(0_u64);
    let correcting = RwSignal::new(None::<Correction>);
    let path =
        move || format!("/conflicts?open={}&offset={}&limit={PAGE}", only_open.get(), offset.get());
    let list =
        store.report_at::<ConflictList>(Signal::derive(path), POLL_INTERVAL_MS, has_regions.into());
    let conflicts = Memo::new(move |_| list.with(|list| list.conflicts.clone()));
    let count =
        Memo::new(move |_| list.with(|it| if only_open.get() { it.open } else { it.total }));
    let counts = Memo::new(move |_| list.with(|list| Some((list.region?, list.total, list.open))));
    let says = move || {
        let (region, total, open) = counts.get()?;
        let rest = format!(" in region {region}, and {} resolved.", grouped(total - open));
        Some(sentence(vec![(counted(open, "open conflict"), true), (rest, false)]))
    };
    let facts = Memo::new(move |_| list.with(region_facts));
    let facts = move || {
        facts
            .get()
            .into_iter()
            .map(|(tone, text)| view! { <li>{mark(tone)}{text}</li> })
            .collect_view()
    };
    let choice = move |word: &'static str, is_open: bool| {
        let is_chosen = Signal::derive(move || (only_open.get() == is_open).to_string());
        let choose = move |_| {
            only_open.set(is_open);
            offset.set(0);
        };
        view! { <button type="button" class="tab" aria-pressed=is_chosen on:click=choose>{word}</button> }
    };
    let rows =
        move || conflicts.get().into_iter().map(|it| row(it, correcting, store)).collect_view();
    let none = || {
        view! { <p class="empty">"This server has no second region, so its writes cannot conflict."</p> }
    };
    view! {
        <When is_true=has_regions otherwise=none>
            <p class="answer" role="status">{part(says)}</p>
            <ul id="region-facts" class="region-facts" aria-label="The two regions">{part(facts)}</ul>
            <CorrectionForm correcting />
            <div class="row" role="group" aria-label="Conflicts to show">
                {choice("Open", true)}
                {choice("All", false)}
                {part(move || pages(offset, count.get(), conflicts.with(Vec::len) as u64))}
            </div>
            <When is_true=move || conflicts.with(|all| !all.is_empty())>
                <div class="table-scroll" tabindex="0" role="region" aria-label="Conflicts as a table">
                    <table class="table region-conflicts" id="conflicts">
                        <thead>
                            <tr>
                                <th scope="col">"what"</th>
                                <th scope="col">"earlier event"</th>
                                <th scope="col">"later event"</th>
                                <th scope="col">"outcome"</th>
                                <th scope="col">"resolution"</th>
                            </tr>
                        </thead>
                        <tbody>{part(rows)}</tbody>
                    </table>
                </div>
            </When>
        </When>
    }
}

/// Returns sentences on how far the regions are apart, and whether they agree.
fn region_facts(list: &ConflictList) -> Vec<(Tone, String)> {
    let Some(own) = list.region else { return Vec::new() };
    let mut facts = Vec::new();
    if let Some(problem) = &list.problem {
        facts.push((Tone::Warn, format!("The other region's events do not arrive ({problem}).")));
    }
    if 0 < list.unerased {
        let streams = counted(list.unerased, "stream");
        facts.push((Tone::Warn, format!("The other region has yet to erase {streams}.")));
    }
    let Some(peer) = &list.peer else {
        facts.push((Tone::Idle, "The other region has not told its state.".into()));
        return facts;
    };
    let (other, to_fetch, to_send) = (peer.region, peer.events_to_fetch, peer.events_to_send);
    let to_send_text = counted(to_send, "event");
    facts.push(if list.problem.is_some() {
        let heard = Zone::of_page().moment(peer.heard_ms);
        let unconfirmed = format!(" It has not confirmed {to_send_text} of region {own}.");
        let unconfirmed = if to_send == 0 { "" } else { &unconfirmed };
        (Tone::Warn, format!("Region {other} last answered at {heard}.{unconfirmed}"))
    } else if to_fetch + to_send == 0 {
        (Tone::Ok, "Neither region is behind.".into())
    } else {
        (
            Tone::Idle,
            format!(
                "Region {own} is {} behind, and region {other} {to_send_text}.",
                counted(to_fetch, "event")
            ),
        )
    });
    facts.push(match peer.rows {
        _ if peer.definitions_differ => {
            (Tone::Warn, "The regions have different definitions. Deploy the same ones to both.".into())
        }
        Some(RowComparison { position, are_equal }) => {
            let (tone, word) = if are_equal { (Tone::Ok, "equal") } else { (Tone::Crit, "different") };
            (tone, format!("The regions have the same definitions, and {word} rows after {}.", counted(position, "event")))
        }
        None => (
            Tone::Idle,
            "The regions have the same definitions. Their rows are not compared, since their events or erasures differ.".into(),
        ),
    });
    facts
}

/// Returns the place in the list and the buttons to move, unless all conflicts are shown.
fn pages(offset: RwSignal<u64>, count: u64, shown: u64) -> Option<AnyView> {
    let first = offset.get();
    let place = match shown {
        0 => format!("past the last of {}", grouped(count)),
        _ => format!("{} to {} of {}", grouped(first + 1), grouped(first + shown), grouped(count)),
    };
    let view = view! {
        <span class="hint">{place}</span>
        <button type="button" class="button" disabled={first == 0} on:click=move |_| offset.set(first.saturating_sub(PAGE))>"Newer"</button>
        <button type="button" class="button" disabled={count <= first + shown} on:click=move |_| offset.set(first + shown)>"Older"</button>
    };
    (0 < first || shown < count).then(|| view.into_any())
}

fn outcome_text(conflict: &Conflict) -> String {
    let Conflict { earlier, later, .. } = conflict;
    let value = |event: &ConflictEvent| event.value.clone().unwrap_or_default();
    match (&*conflict.outcome, &conflict.column) {
        (_, Some(column)) => {
            format!("In {column}, {} has overwritten {}.", value(later), value(earlier))
        }
        ("deleted", _) => "The later event has deleted the row.".into(),
        ("recreated", _) => "The later event has brought back the deleted row.".into(),
        ("superseded", _) => "Both have one id or key, so only the earlier event counts.".into(),
        ("both-count", _) => "Both events count.".into(),
        (other, _) => other.into(),
    }
}

fn event_cell(label: &'static str, event: &ConflictEvent, version: Option<&Version>) -> AnyView {
    let time = version.map(|it| Zone::of_page().moment((it.number / 1_000).cast_signed()));
    let place =
        format!("{} · region {} · {}", event.stream, event.region, time.unwrap_or_default());
    view! {
        <td data-label=label>
            <b>{event.event_type.clone()}</b>" "<code>{event.data.clone()}</code>
            <p class="hint">{place}</p>
        </td>
    }
    .into_any()
}

fn resolution_cell(
    conflict: &Conflict,
    correcting: RwSignal<Option<Correction>>,
    store: Store,
) -> AnyView {
    if let Some(Resolution { kind, command, by }) = &conflict.resolved {
        let with = command.as_ref().map(|command| format!(" with {command}")).unwrap_or_default();
        let by = by.as_ref().map(|by| format!(" by {by}")).unwrap_or_default();
        return format!("{kind}{with}{by}").into_any();
    }
    if !store.may_operate() {
        return "open".into_any();
    }
    let path = format!("/conflicts/resolve?conflict={}", encode_uri_component(&conflict.id));
    let correction = Correction::of(conflict, path.clone());
    view! {
        <div class="row">
            <button type="button" class="button" on:click=move |_| store.order(path.clone())>"Accept"</button>
            <button type="button" class="button" on:click=move |_| correcting.set(Some(correction.clone()))>"Correct…"</button>
        </div>
    }
    .into_any()
}

fn row(conflict: Conflict, correcting: RwSignal<Option<Correction>>, store: Store) -> AnyView {
    let cells = view! {
        {event_cell("earlier", &conflict.earlier, conflict.versions.first())}
        {event_cell("later", &conflict.later, conflict.versions.last())}
        <td>{outcome_text(&conflict)}</td>
        <td>{resolution_cell(&conflict, correcting, store)}</td>
    };
    view! { <tr><th scope="row">{conflict.row}</th>{cells}</tr> }.into_any()
}
