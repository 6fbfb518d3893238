//! The conflicts between real regions, and how these regions compare.

mod resolving;

use leptos::prelude::*;
use serde::Deserialize;

use crate::component::badge::Tone;
use crate::component::health::mark;
use crate::component::sentence::sentence;
use crate::model::conflict::{self, Conflict, ConflictEvent, Fields, ResultingRow};
use crate::model::format::{counted, grouped, position};
use crate::model::route::Route;
use crate::reactive::{When, part};
use crate::store::Store;
use crate::zone::Zone;
use resolving::Resolving;

const POLL_INTERVAL_MS: u32 = 500;

/// The number of conflicts on a page.
const PAGE: u64 = 20;

/// The parts of `GET /conflicts` that the page shows.
#[derive(Clone, Default, PartialEq, Deserialize)]
#[serde(default)]
struct ConflictList {
    region: Option<u8>,
    problem: Option<String>,
    #[serde(skip)]
    conflicts: Vec<Conflict>,
    #[serde(skip)]
    is_unreadable: bool,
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

/// The conflicts of the followed server's region.
#[component]
pub(super) fn ServerConflicts(has_regions: Memo<bool>) -> impl IntoView {
    let store = expect_context::<Store>();
    let only_open = RwSignal::new(true);
    let offset = RwSignal::new(0_u64);
    let resolving = Resolving::new(store);
    let path =
        move || format!("/conflicts?open={}&offset={}&limit={PAGE}", only_open.get(), offset.get());
    let list =
        store.report_at(Signal::derive(path), POLL_INTERVAL_MS, has_regions.into(), |response| {
            Ok(match (response.json(), conflict::read(&response.text)) {
                (Ok(list), Some(conflicts)) => ConflictList { conflicts, ..list },
                _ => ConflictList { is_unreadable: true, ..ConflictList::default() },
            })
        });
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
    let streams = Memo::new(move |_| conflicts.with(|all| conflict::streams_with_several(all)));
    let none = || {
        view! { <p class="empty">"This server has no second region, so its writes cannot conflict."</p> }
    };
    view! {
        <When is_true=has_regions otherwise=none>
            <p class="answer" role="status">{part(says)}</p>
            <ul id="region-facts" class="region-facts" aria-label="The two regions">{part(facts)}</ul>
            {resolving.form()}
            <div class="row" role="group" aria-label="Conflicts to show">
                {choice("Open", true)}
                {choice("All", false)}
                {part(move || pages(offset, count.get(), conflicts.with(Vec::len) as u64))}
            </div>
            <When is_true=move || store.may_operate() && streams.with(|all| !all.is_empty())>
                <div class="row" role="group" aria-label="Streams with several conflicts">
                    <For each=move || streams.get() key=Clone::clone let(stream)>{resolving.stream_button(stream)}</For>
                </div>
            </When>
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
                        <tbody>
                            <For each=move || conflicts.get() key=|it| it.id.clone() let(conflict)>
                                {row(conflict, conflicts, &resolving, store)}
                            </For>
                        </tbody>
                    </table>
                </div>
            </When>
        </When>
    }
}

/// Returns sentences on how far the regions are apart, and whether they agree.
fn region_facts(list: &ConflictList) -> Vec<(Tone, String)> {
    if list.is_unreadable {
        let words =
            "This page cannot read the node's list of conflicts. It may be of another release.";
        return vec![(Tone::Crit, words.into())];
    }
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

fn fields(Fields { shown, left_out }: Fields) -> AnyView {
    let shown = shown.into_iter().map(|field| view! { <li><code>{field}</code></li> });
    let more =
        (0 < left_out).then(|| view! { <li class="hint">"and "{grouped(left_out)}" more"</li> });
    view! { <ul class="conflict-fields">{shown.collect_view()}{more}</ul> }.into_any()
}

fn event_cell(event: ConflictEvent, store: Store) -> AnyView {
    let time = Zone::of_page().moment(event.time_ms);
    let place = format!("{} · region {} · {time}", event.stream, event.region);
    let link = event.position.map(|at| {
        let href =
            Signal::derive(move || Route { event: Some(at), ..store.route.get() }.to_string());
        view! { <a href=href>{position(at)}</a> }
    });
    view! { <b>{event.event_type}</b>" "{link}{fields(event.fields)}<p class="hint">{place}</p> }
        .into_any()
}

fn resulting_row(ResultingRow { view, key, cells }: ResultingRow) -> AnyView {
    let state = if cells.is_some() { "is now" } else { "is deleted" };
    view! { <p class="hint">{format!("{view}: {key} {state}")}</p>{cells.map(fields)} }.into_any()
}

/// Each cell is drawn again only if it changes, so that no button is replaced during a click.
fn row(
    first: Conflict,
    conflicts: Memo<Vec<Conflict>>,
    &resolving: &Resolving,
    store: Store,
) -> AnyView {
    let conflict = Memo::new(move |before: Option<&Conflict>| {
        conflicts.with(|all| {
            all.iter().find(|it| it.id == first.id).or(before).unwrap_or(&first).clone()
        })
    });
    let earlier = Memo::new(move |_| conflict.with(|it| it.earlier.clone()));
    let later = Memo::new(move |_| conflict.with(|it| it.later.clone()));
    let resolution = Memo::new(move |_| conflict.with(|it| it.resolution.clone()));
    let may_operate = Memo::new(move |_| store.may_operate());
    let outcome = move || {
        let Conflict { outcome, rows, .. } = conflict.get();
        view! { <p>{outcome}</p>{rows.into_iter().map(resulting_row).collect_view()} }
    };
    let action = move || match resolution.get() {
        Some(resolution) => resolution.into_any(),
        None if may_operate.get() => resolving.buttons(&conflict.get_untracked()),
        None => "open".into_any(),
    };
    view! {
        <tr>
            <th scope="row">{Signal::derive(move || conflict.with(|it| it.row.clone()))}</th>
            <td data-label="earlier">{part(move || event_cell(earlier.get(), store))}</td>
            <td data-label="later">{part(move || event_cell(later.get(), store))}</td>
            <td>{part(outcome)}</td>
            <td>{part(action)}</td>
        </tr>
    }
    .into_any()
}
