//! The explanation of a cell's value.

use everview_protocol::board::Unit;
use everview_protocol::session::{CauseRow, ContributionRow, SourceRow, WhyPage};
use leptos::prelude::*;

use crate::dom::copy;
use crate::model::axis::float;
use crate::model::chart::curve;
use crate::model::date::Date;
use crate::model::figure::{difference, figure};
use crate::model::format::{counted, grouped, position};
use crate::model::unit::rounded;
use crate::reactive::part;
use crate::zone::Zone;

/// The events that are listed at first.
const LISTED: usize = 100;

/// A value with more bytes, such as a list, is no headline.
const LONG_VALUE: usize = 60;

/// The actions of the drawer.
#[derive(Clone, Copy)]
pub(crate) struct WhyCalls {
    /// Shows another cell of the row, by its column.
    pub(crate) choose: Callback<String>,
    /// Moves the playhead to a position.
    pub(crate) seek: Callback<u64>,
    /// Shows the event at a position.
    pub(crate) open: Callback<u64>,
    /// Returns the address that explains a cell, by its view, its row's key and its column.
    pub(crate) link: Callback<(String, String, Option<String>), String>,
}

/// A cell, the events that made it, and the rows from which it was computed.
#[component]
pub(crate) fn Why(
    /// The explanation.
    why: WhyPage,
    /// True if the largest changes are listed first.
    by_size: RwSignal<bool>,
    calls: WhyCalls,
) -> impl IntoView {
    let zone = Zone::of_page();
    let chosen = why.column.clone();
    let option = |column: &String| {
        view! {
            <option value=column.clone() selected={*column == chosen}>
                {column.clone()}
            </option>
        }
    };
    let options = why.columns.iter().map(option).collect_view();
    let is_copied = RwSignal::new(false);
    let latest = why.causes.first().map(|cause| cause.position);
    let contributions = (!why.contributions.is_empty()).then(|| contributions(&why, calls));
    let earlier = (why.causes.len().saturating_sub(LISTED)) as u64 + why.earlier;
    let earlier = (0 < earlier).then(|| {
        view! { <p class="hint">{format!("and {} earlier", counted(earlier, "event"))}</p> }
    });
    let head = if why.contributions.is_empty() {
        "What each event did"
    } else {
        "The events behind these rows"
    };
    let value = figure(&why.value, 0);
    let is_long = LONG_VALUE < value.len();
    let why = StoredValue::new(why);
    // These have times, which follow the choice of the time zone.
    let said = move || why.with_value(|why| summary(why, zone));
    let curve = move || why.with_value(|why| drawn(why, zone));
    let parts = move || why.with_value(|why| listed(&why.causes, by_size.get(), zone, calls));
    let text = move || {
        why.with_value(|why| {
            let lines: Vec<_> = why.causes.iter().map(|cause| cause_text(cause, zone)).collect();
            format!("{} = {}\n{}\n", why.column, why.value, lines.join("\n"))
        })
    };
    let order = move |word: &'static str, is_it: bool| {
        view! {
            <button
                type="button"
                class="tab"
                aria-pressed=Signal::derive(move || (by_size.get() == is_it).to_string())
                on:click=move |_| by_size.set(is_it)
            >
                {word}
            </button>
        }
    };
    view! {
        <div class="why-cell">
            <select aria-label="Cell" on:change:target=move |event| calls.choose.run(event.target().value())>
                {options}
            </select>
            <strong class="why-value" class:long=is_long tabindex=is_long.then_some("0") id="why-value">{value}</strong>
            <p class="says">{part(said)}</p>
        </div>
        {part(curve)}
        <div class="drawer-body" tabindex="0" role="region" aria-label="Why the cell has this value">
            {contributions}
            <div class="why-head">
                <h3>{head}</h3>
                <div class="tabs" role="group" aria-label="Order">{order("Latest", false)} {order("Largest", true)}</div>
            </div>
            {part(parts)}
            {earlier}
        </div>
        <div class="drawer-foot">
            {latest.map(|at| view! {
                <button type="button" class="button" on:click=move |_| calls.open.run(at)>
                    "What if it had not happened?"
                </button>
            })}
            <button type="button" class="button button-quiet" on:click=move |_| copy(&text(), is_copied)>
                {move || if is_copied.get() { "Copied" } else { "Copy as text" }}
            </button>
        </div>
    }
}

/// Says how many events made the value, and what the last one did.
fn summary(why: &WhyPage, zone: Zone) -> impl IntoView + use<> {
    let events = why.causes.len() as u64 + why.earlier;
    if 0 < why.since {
        let made =
            format!("{} wrote to it after event {}.", counted(events, "event"), grouped(why.since));
        let rest = " The node has not looked at earlier ones: move the playhead back to see them.";
        return view! { <b>{made}</b>{rest.to_owned()} }.into_any();
    }
    if 0 < why.rest {
        let listed = why.contributions.len() as u64;
        let made = format!("{} made it.", counted(listed + why.rest, "row"));
        let rest = format!(" The events below are those of the {listed} that are listed.");
        return view! { <b>{made}</b>{rest} }.into_any();
    }
    let Some(last) = why.causes.first() else {
        return view! { "No event has written to it: it shows the key, or follows from the definition." }
            .into_any();
    };
    let came = last.time_ms.map(|time| {
        let date = zone.date(time);
        format!(" on {}, at {}", date.long(), date.minute())
    });
    let did = match difference(&last.before, &last.after) {
        Some(by) => format!("changed it by {by}"),
        None => format!("made it {}", last.after),
    };
    let made = if events == 1 {
        "1 event made it.".to_owned()
    } else {
        format!("{} events made it.", grouped(events))
    };
    view! { <b>{made}</b>{format!(" The last came{} and {did}.", came.unwrap_or_default())} }
        .into_any()
}

/// Returns the dates of the earliest and the latest event, if they have times.
fn span(causes: &[CauseRow], zone: Zone) -> Option<[Date; 2]> {
    let times = || causes.iter().filter_map(|cause| cause.time_ms);
    Some([times().min()?, times().max()?].map(|time| zone.date(time)))
}

/// Draws the value over time, if it is a number. If an event has no time, it is drawn over positions.
fn drawn(why: &WhyPage, zone: Zone) -> Option<AnyView> {
    let (first, newest) = (why.causes.last()?, why.causes.first()?);
    let has_times = why.causes.iter().all(|cause| cause.time_ms.is_some());
    let start = first.time_ms.filter(|_| has_times);
    // A late event changes the value when it arrives, so the curve never runs backwards.
    let mut latest = start.unwrap_or_default();
    let point = |cause: &CauseRow| {
        latest = latest.max(cause.time_ms.unwrap_or(latest));
        let place = start.map_or(cause.position, |start| latest.abs_diff(start));
        Some((float(place), cause.after.parse::<f64>().ok()?))
    };
    let points: Option<Vec<_>> = why.causes.iter().rev().map(point).collect();
    let points = points.filter(|_| why.contributions.is_empty())?;
    let (line, area) = curve(&points)?;
    let values = || points.iter().map(|point| point.1);
    let ends = [values().fold(0.0, f64::max), values().fold(0.0, f64::min)];
    let [most, least] = ends.map(|value| rounded(value, Unit::Plain));
    let [from, to] = match start.map(|start| [zone.date(start), zone.date(latest)]) {
        Some([from, to]) if from.with_year() == to.with_year() => {
            [format!("{}, {}", from.with_year(), from.clock), to.clock]
        }
        Some(dates) => dates.map(|date| format!("{}, {}", date.with_year(), date.minute())),
        None => [first, newest].map(|cause| position(cause.position)),
    };
    let words = format!("The value from {from} to {to}, between {least} and {most}");
    let drawn = view! {
        <figure class="why-figure" role="img" aria-label=words>
            <div class="why-curve">
                <svg viewBox="0 0 100 100" preserveAspectRatio="none">
                    <path class="why-area" d=area />
                    <path class="why-line" d=line />
                </svg>
            </div>
            <div class="why-values"><span>{most}</span><span>{least}</span></div>
            <div class="why-times"><span>{from}</span><span>{to}</span></div>
        </figure>
    };
    Some(drawn.into_any())
}

/// Returns how much an event changed the cell, as a number.
fn size(cause: &CauseRow) -> f64 {
    let number = |text: &str| if text == "–" { Some(0.0) } else { text.parse::<f64>().ok() };
    let by = number(&cause.after).zip(number(&cause.before));
    by.map_or(0.0, |(after, before)| (after - before).abs())
}

fn listed(
    causes: &[CauseRow],
    by_size: bool,
    zone: Zone,
    calls: WhyCalls,
) -> impl IntoView + use<> {
    let longest = causes.iter().map(size).fold(0.0, f64::max);
    let mut order: Vec<&CauseRow> = causes.iter().collect();
    if by_size {
        order.sort_by(|one, other| size(other).total_cmp(&size(one)));
    }
    let latest = causes.first().map(|cause| cause.position);
    // A single day is named once, in the sentence above the list.
    let has_days = span(causes, zone).is_some_and(|[from, to]| from.with_year() != to.with_year());
    let one = |cause: &CauseRow| cause_part(cause, longest, latest, (zone, has_days), calls);
    let parts = order.into_iter().take(LISTED).map(one).collect_view();
    view! { <ol class="parts" class:parts-dated=has_days id="why-causes">{parts}</ol> }
}

fn cause_part(
    cause: &CauseRow,
    longest: f64,
    latest: Option<u64>,
    (zone, has_days): (Zone, bool),
    calls: WhyCalls,
) -> impl IntoView + use<> {
    let at = cause.position;
    let time = match cause.time_ms.map(|time| zone.date(time)) {
        Some(date) if has_days => format!("{}, {}", date.with_year(), date.minute()),
        Some(date) => date.clock,
        None => position(at),
    };
    let what = if cause.stream.is_empty() { &cause.event_type } else { &cause.stream };
    let share = (0.0 < longest).then(|| format!("{:.3}", size(cause) / longest));
    view! {
        <li class="part" class:part-last={latest == Some(at)} title=cause_text(cause, zone)>
            <button type="button" class="link part-time" title="Go to this moment" on:click=move |_| calls.seek.run(at)>
                {time}
            </button>
            <button type="button" class="link part-what" title=format!("Show the event: {}", cause.event_type) on:click=move |_| calls.open.run(at)>
                {what.clone()}
            </button>
            <span>{share.map(|share| view! { <span class="length" style:--share=share></span> })}</span>
            <span class="part-amount">{amount(cause)}</span>
        </li>
    }
}

/// Returns what an event did to the cell: `+1,183.99`, or its text before and after.
fn amount(cause: &CauseRow) -> String {
    let changed = || format!("{} ▸ {}", cause.before, cause.after);
    match cause.row.column {
        Some(_) => difference(&cause.before, &cause.after).unwrap_or_else(changed),
        None => "new row".into(),
    }
}

/// Returns everything that is known about the change, in a line.
fn cause_text(cause: &CauseRow, zone: Zone) -> String {
    let time = cause.time_ms.map(|time| zone.moment(time));
    let epoch = (0 < cause.epoch).then(|| format!("epoch {}", grouped(cause.epoch)));
    let origin = cause.origin.iter().map(|(name, value)| format!("{name} {value}"));
    let facts = [Some(position(cause.position)), time, Some(cause.event_type.clone())];
    let facts = facts.into_iter().flatten();
    let change = format!("{} ▸ {}", cause.before, cause.after);
    let rest = [Some(change), cause.clause.clone(), epoch].into_iter().flatten();
    facts.chain(rest).chain(origin).collect::<Vec<_>>().join(" · ")
}

/// Lists the rows from which a cell was computed, the largest first.
fn contributions(why: &WhyPage, calls: WhyCalls) -> impl IntoView + use<> {
    let number =
        |row: &ContributionRow| row.amount.as_ref().and_then(|text| text.parse::<f64>().ok());
    let longest = why.contributions.iter().filter_map(number).map(f64::abs).fold(0.0, f64::max);
    let one = |row: &ContributionRow| {
        let share =
            number(row).filter(|_| 0.0 < longest).map(|by| format!("{:.3}", by.abs() / longest));
        view! {
            <li class="part">
                <span></span>
                <span class="part-what">{row.rows.iter().map(|one| source(one, calls)).collect_view()}</span>
                <span>{share.map(|share| view! { <span class="length" style:--share=share></span> })}</span>
                <span class="part-amount">{row.amount.as_ref().map(|amount| figure(amount, 0))}</span>
            </li>
        }
    };
    let rest = (0 < why.rest).then(|| {
        view! { <p class="hint">{format!("and {} that are smaller", counted(why.rest, "row"))}</p> }
    });
    view! {
        <h3>"The rows that it was worked out from"</h3>
        <ul class="parts" id="why-contributions">{why.contributions.iter().map(one).collect_view()}</ul>
        {rest}
    }
}

/// Links a source row to its own explanation.
fn source(row: &SourceRow, calls: WhyCalls) -> impl IntoView + use<> {
    let cell = (row.view.clone(), row.key.clone(), row.column.clone());
    let href = Signal::derive(move || calls.link.run(cell.clone()));
    view! { <a href=href title=row.column.clone()>{format!("{} {}", row.view, row.key)}</a> " " }
}
