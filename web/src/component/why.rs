//! The explanation of a value: that of a view's cell, or a figure of a tile.

use everview_protocol::board::Unit;
use everview_protocol::inquiry::rows::is_identifier;
use everview_protocol::session::{CauseRow, ContributionRow, SourceRow, Version, WhyPage};
use leptos::prelude::*;

use crate::component::history::{cause_text, event_list};
use crate::dom::copy;
use crate::model::axis::float;
use crate::model::chart::curve;
use crate::model::column::{aligned, common_decimals};
use crate::model::format::{counted, grouped, pasteable, position};
use crate::model::route::SelectedRow;
use crate::model::unit::{cell, cell_change, rounded};
use crate::model::why::{RowEvent, computation, has_all_events, row_events};
use crate::reactive::part;
use crate::store::Store;
use crate::zone::Zone;

/// The events that are listed at first.
const LISTED: usize = 100;

/// A value with more bytes, such as a list, is no headline.
const LONG_VALUE: usize = 60;

/// A cell, the events that made it, and the rows from which it was computed.
#[component]
pub(crate) fn Why(
    /// The explanation.
    why: WhyPage,
    /// True if the largest changes are listed first.
    by_size: RwSignal<bool>,
    unit: Unit,
    /// True if the value is a text, a key or an id, even if it looks like a number.
    #[prop(optional)]
    is_label: bool,
    /// The `SELECT` that computes the value, if there is one.
    #[prop(optional)]
    sql: String,
    /// The known history of the cell's row, if it is in one.
    #[prop(into, default = Signal::stored(Vec::new()))]
    history: Signal<Vec<Version>>,
    /// The end of the list of events.
    #[prop(into, optional)]
    below: ViewFn,
    /// The way in which the value is computed.
    #[prop(optional)]
    children: Option<Children>,
) -> impl IntoView {
    let zone = Zone::of_page();
    let store = expect_context::<Store>();
    let choose = move |column| {
        store
            .route
            .update(|it| it.selected = it.selected.take().map(|row| SelectedRow { column, ..row }));
    };
    // Below, a value without a unit is no quantity.
    let unit = (!is_label && !is_identifier(&why.column)).then_some(unit);
    let is_figure = why.columns.is_empty();
    let has_events = !is_figure || !why.causes.is_empty();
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
    let earlier = (why.causes.len().saturating_sub(LISTED)) as u64 + why.earlier;
    let earlier = (0 < earlier).then(|| {
        view! { <p class="hint">{format!("and {} earlier", counted(earlier, "event"))}</p> }
    });
    let head = if why.contributions.is_empty() || !is_figure {
        "What each event did"
    } else {
        "The events behind these rows"
    };
    let exact = why.value.clone();
    let is_long = LONG_VALUE < exact.len();
    let why = StoredValue::new(why);
    // These have times, which follow the choice of the time zone.
    let value = move || why.with_value(|why| shown(&why.value, zone, unit));
    let contributions = move || {
        why.with_value(|why| {
            (!why.contributions.is_empty()).then(|| contributions(why, zone, unit))
        })
    };
    let said = move || why.with_value(|why| summary(why, &sql, zone, unit));
    let curve = move || why.with_value(|why| drawn(why, zone, unit?));
    let parts = move || why.with_value(|why| listed(why, &history.read(), by_size.get(), unit));
    let text = move || {
        why.with_value(|why| {
            let rows = why.contributions.iter().map(|part| {
                part.rows
                    .iter()
                    .map(|row| &*row.key)
                    .chain(part.amount.as_deref())
                    .collect::<Vec<_>>()
                    .join(" · ")
            });
            let events = why.causes.iter().map(|cause| cause_text(cause, zone));
            let lines =
                [format!("{} = {}", why.column, why.value)].into_iter().chain(rows).chain(events);
            lines.map(|line| pasteable(&line) + "\n").collect::<String>()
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
            <select aria-label="Cell" hidden=is_figure on:change:target=move |event| choose(Some(event.target().value()))>
                {options}
            </select>
            <strong class="why-value" class:long=is_long tabindex=is_long.then_some("0") id="why-value" title=exact>{part(value)}</strong>
            <p class="says">{part(said)}</p>
        </div>
        {part(curve)}
        <div class="drawer-body" tabindex="0" role="region" aria-label="Why the cell has this value">
            {children.map(|children| children())}
            {part(contributions)}
            <div class="why-head" hidden=!has_events>
                <h3>{head}</h3>
                <div class="tabs" role="group" aria-label="Order">{order("Latest", false)} {order("Largest", true)}</div>
            </div>
            {part(parts)}
            {earlier}
            {untrack(move || below.run())}
        </div>
        <div class="drawer-foot">
            {latest.map(|at| view! {
                <button type="button" class="button" title=format!("Replay without event {}", position(at)) on:click=move |_| store.replay_without(at)>
                    "Replay without the last one"
                </button>
            })}
            <button type="button" class="button button-quiet" on:click=move |_| copy(&text(), is_copied)>
                {move || if is_copied.get() { "Copied" } else { "Copy as text" }}
            </button>
        </div>
    }
}

fn shown(text: &str, zone: Zone, unit: Option<Unit>) -> String {
    zone.readable(&unit.map_or_else(|| text.to_owned(), |unit| cell(text, unit)))
}

/// Says how many rows or events made the value, and what the last event did.
fn summary(why: &WhyPage, sql: &str, zone: Zone, unit: Option<Unit>) -> impl IntoView + use<> {
    let events = why.causes.len() as u64 + why.earlier;
    // These events wrote the source rows, so their values are not those of this cell.
    if !why.contributions.is_empty()
        || why.columns.is_empty() && why.causes.is_empty() && why.since == 0
    {
        let rest = if 0 < why.since {
            format!(" Only events after event {} were looked at.", grouped(why.since))
        } else if events == 0 {
            String::new()
        } else if has_all_events(why) {
            format!(" It goes back to {}.", counted(events, "event"))
        } else if 0 < why.rest {
            format!(
                " Only the {} that are listed were traced to their events.",
                why.contributions.len()
            )
        } else {
            " It may go back to more events than those below.".to_owned()
        };
        return view! { <b>{computation(why, sql)}</b>{rest} }.into_any();
    }
    if 0 < why.since {
        let made =
            format!("{} wrote to it after event {}.", counted(events, "event"), grouped(why.since));
        let rest = " Earlier ones were not looked at: move the playhead back to see them.";
        return view! { <b>{made}</b>{rest.to_owned()} }.into_any();
    }
    let Some(last) = why.causes.first() else {
        return view! { "No event has written to it: it shows the key, or follows from the definition." }
            .into_any();
    };
    let came = last.time_ms.map(|time| format!(", on {},", zone.date(time).with_time()));
    let did = match unit.and_then(|unit| cell_change(&last.before, &last.after, unit)) {
        Some(by) => format!("changed it by {by}"),
        None => format!("set it to {}", shown(&last.after, zone, unit)),
    };
    let made = format!("{} made it.", counted(events, "event"));
    view! { <b>{made}</b>{format!(" The last one{} {did}.", came.unwrap_or_default())} }.into_any()
}

/// Draws the value over time, if it is a number. If an event has no time, it is drawn over positions.
fn drawn(why: &WhyPage, zone: Zone, unit: Unit) -> Option<AnyView> {
    let first = why.causes.last()?;
    let newest = why.causes.first()?;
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
    let [most, least] = ends.map(|value| rounded(value, unit));
    let [from, to] = match start.map(|start| [zone.date(start), zone.date(latest)]) {
        Some([from, to]) if from.with_year() == to.with_year() => [from.with_time(), to.clock],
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

/// Lists the first events that made the value, and the known history of its row.
fn listed(why: &WhyPage, history: &[Version], by_size: bool, unit: Option<Unit>) -> AnyView {
    let mut events = row_events(&why.causes, history, &why.column);
    if by_size {
        events.sort_by(|one, other| other.size(&why.column).total_cmp(&one.size(&why.column)));
    }
    let is_in_history = |event: &RowEvent| history.iter().any(|it| it.position == event.position);
    let mut causes = 0;
    events.retain(|event| {
        causes += usize::from(event.cause.is_some());
        causes <= LISTED || is_in_history(event)
    });
    let unit_of = |event: &RowEvent, column: &str| match &event.cause {
        Some(cause) if !is_in_history(event) => unit_in(&cause.row, why, unit),
        _ if column == why.column => unit,
        _ => unit_of_other(column),
    };
    event_list(&events, &why.column, &unit_of)
}

/// Returns the unit that the name of a column gives. Other numbers may be labels, and stay as they are.
pub(crate) fn unit_of_other(column: &str) -> Option<Unit> {
    Some(Unit::of_column(column)).filter(|unit| *unit != Unit::Plain)
}

/// Lists the rows from which a cell was computed, the largest first.
fn contributions(why: &WhyPage, zone: Zone, unit: Option<Unit>) -> impl IntoView + use<> {
    let number =
        |row: &ContributionRow| row.amount.as_ref().and_then(|text| text.parse::<f64>().ok());
    let longest = why.contributions.iter().filter_map(number).map(f64::abs).fold(0.0, f64::max);
    let decimals =
        common_decimals(why.contributions.iter().filter_map(|row| row.amount.as_deref()));
    let one = |row: &ContributionRow| {
        let unit = row.rows.first().map_or(Some(Unit::Plain), |row| unit_in(row, why, unit));
        let amount = row.amount.as_ref().map(|text| {
            zone.readable(&unit.map_or_else(|| text.clone(), |unit| aligned(text, unit, decimals)))
        });
        let share =
            number(row).filter(|_| 0.0 < longest).map(|by| format!("{:.3}", by.abs() / longest));
        view! {
            <li class="part">
                <span class="part-what part-rows">{row.rows.iter().map(source).collect_view()}</span>
                <span>{share.map(|share| view! { <span class="length" style:--share=share></span> })}</span>
                <span class="part-amount">{amount}</span>
            </li>
        }
    };
    let rest = (0 < why.rest).then(|| {
        view! { <p class="hint">{format!("{} more", grouped(why.rest))}</p> }
    });
    view! {
        <h3>"The rows that it was worked out from"</h3>
        <ul class="parts" id="why-contributions">{why.contributions.iter().map(one).collect_view()}</ul>
        {rest}
    }
}

/// Returns the unit of what a row contributes to a value in `unit`. A query may have changed the scale.
fn unit_in(row: &SourceRow, why: &WhyPage, unit: Option<Unit>) -> Option<Unit> {
    let unit = unit?;
    Some(match row.column.as_deref().unwrap_or_default() {
        column if is_identifier(column) => return None,
        // The builder computes durations from these.
        "began" | "ended" if row.view.ends_with("_streams") => Unit::Seconds,
        column if column == why.column || Unit::of_column(column) == unit => unit,
        _ => Unit::Plain,
    })
}

/// Links a source row to its own explanation.
fn source(row: &SourceRow) -> impl IntoView + use<> {
    let store = expect_context::<Store>();
    let SourceRow { view, key, column } = row.clone();
    let href = Signal::derive(move || {
        store.route.with(|it| it.on_cell(&view, &key, column.as_deref()).to_string())
    });
    let name = if row.key.is_empty() { &row.view } else { &row.key };
    view! { <a href=href title=format!("{} in {}", row.key, row.view)>{Zone::of_page().readable(name)}</a> " " }
}
