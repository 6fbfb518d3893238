//! The measured uptime of writes: its share, its days and its outages.

use everview_sync::wire::{HistoryReport, Period};
use leptos::prelude::*;

use super::incidents::time_text;
use crate::component::badge::Tone;
use crate::component::health::mark;
use crate::model::format::{duration, percent};
use crate::model::real_incident::{bounds_text, outage_length};
use crate::model::route::{ClusterSection, Page, Route};
use crate::model::uptime::{ALLOWED_MS, Uptime};
use crate::reactive::part;
use crate::store::Store;
use crate::zone::Zone;

/// The outages beside the other parts of the page, and on their own.
const FEW: usize = 3;
const MANY: usize = 200;

/// The uptime of 30 days, beside other parts or as a page of its own.
#[component]
pub(super) fn UptimePart(history: RwSignal<HistoryReport>, is_whole: bool) -> impl IntoView {
    let store = expect_context::<Store>();
    let zone = Zone::of_page();
    let all = move || {
        let report = history.get();
        let month = Uptime::of_month(&report);
        let days = Uptime::of_days(&report, zone.ahead(report.now_ms.cast_signed()));
        let first = days.first().map(|day| zone.date(day.start.cast_signed()).short());
        let outages = report.down.iter().rev().take(if is_whole { MANY } else { FEW });
        let outages = outages.map(|period| outage(period, &report, store, zone)).collect_view();
        let observed = match month.unknown_ms() {
            0..60_000 => None,
            _ => Some(format!("{} observed, the rest unknown", duration(month.observed_ms()))),
        };
        (0 < report.now_ms).then(|| view! {
            {if is_whole { headline(month) } else { caption(month, store) }}
            <div class="call-sum">
                {if is_whole { verdict(month) } else { view! { <b>{month.share().unwrap_or_else(|| "–".into())}</b> }.into_any() }}
                <p>
                    {format!("down {}; {} allowed", down_text(month), duration(ALLOWED_MS))}
                    <span class="call-budget" style:--spent=format!("{}%", percent(month.down_ms, ALLOWED_MS))></span>
                </p>
            </div>
            <div class="call-month" role="img" aria-label="The last 30 days; the outages are listed below">
                {days.iter().map(|one| day(*one, zone)).collect_view()}
            </div>
            <p class="call-ends"><span>{first}</span><span>{observed}</span><span>"today"</span></p>
            <table class="table" id="outages"><tbody>{outages}</tbody></table>
            {report.down.is_empty().then(|| view! { <p class="hint">"No outage was observed."</p> })}
        })
    };
    let hint = is_whole.then(|| {
        view! {
            <p class="hint">
                "Time is up while a node that takes writes reaches the log, and down after more than a second without one. "
                "Time in which no node ran is down too. Time before the first start is unknown: it is hatched, and counts neither way. A mark shows a day with an outage."
            </p>
        }
    });
    view! { <section class="call-uptime" class:call-whole=is_whole id="uptime" aria-label="Uptime">{part(all)}{hint}</section> }
}

fn down_text(month: Uptime) -> String {
    if month.down_ms == 0 { "0 s".into() } else { bounds_text(month.min_down_ms(), month.down_ms) }
}

fn verdict(month: Uptime) -> AnyView {
    let so_far = if month.observed_ms() < month.unknown_ms() { " so far" } else { "" };
    let (tone, words) = match month.is_met() {
        None => (Tone::Idle, "too early to judge 99.99 %".into()),
        Some(true) => (Tone::Ok, format!("meets 99.99 %{so_far}")),
        Some(false) if !month.is_surely_missed() => (Tone::Warn, "may be below 99.99 %".into()),
        Some(false) => (Tone::Warn, format!("below 99.99 %{so_far}")),
    };
    view! { <span class="call-verdict">{mark(tone)}{words}</span> }.into_any()
}

fn caption(month: Uptime, store: Store) -> AnyView {
    view! {
        <div class="call-cap">
            <h2><a href=super::link(store, ClusterSection::Availability)>"Uptime"</a></h2>
            <small>"of writes, 30 days"</small>
            {verdict(month)}
        </div>
    }
    .into_any()
}

fn headline(month: Uptime) -> AnyView {
    let Some(share) = month.share() else {
        return view! { <p class="answer"><b>"Not measured yet."</b></p> }.into_any();
    };
    let unknown = (60_000 <= month.unknown_ms()).then(
        || view! { " "<span class="health-clause"><b>{duration(month.unknown_ms())}</b>" of the last 30 days are unknown."</span> },
    );
    view! {
        <p class="answer">"Writes were accepted for "{(0 < month.down_ms).then_some("at least ")}<b>{share}</b>" of the observed time."{unknown}</p>
    }
    .into_any()
}

fn day(day: Uptime, zone: Zone) -> AnyView {
    let date = zone.date(day.start.cast_signed()).short();
    let title = match (day.observed_ms(), day.down_ms) {
        (0, _) => format!("{date}: unknown"),
        (observed, 0) => format!("{date}: no outage in {} observed", duration(observed)),
        (observed, down) => {
            format!(
                "{date}: {} without writes in {} observed",
                bounds_text(0, down),
                duration(observed)
            )
        }
    };
    // A day with any observation shows some of it.
    let seen = match day.observed_ms() {
        0 => 0,
        _ => (100 - percent(day.unknown_ms(), day.length_ms)).max(20),
    };
    view! { <i class:call-hit={ 0 < day.down_ms } title=title style:--seen=format!("{seen}%")></i> }
        .into_any()
}

/// Draws an outage. One of the latest incidents has a link, and both of its bounds.
fn outage(period: &Period, report: &HistoryReport, store: Store, zone: Zone) -> AnyView {
    let mut outages = report.incidents.iter().flatten().filter_map(|incident| incident.outage);
    let (cause, length) = match outages.find(|outage| outage.from_ms == period.from_ms) {
        Some(outage) => {
            let page = store.route.with(|route| route.on(Page::Cluster(ClusterSection::Failovers)));
            let link = Route { incident: Some(outage.from_ms), ..page }.to_string();
            (view! { <a href=link>{period.cause.clone()}</a> }.into_any(), outage_length(outage))
        }
        None => (
            period.cause.clone().into_any(),
            bounds_text(0, period.to_ms.saturating_sub(period.from_ms)),
        ),
    };
    view! {
        <tr>
            <th scope="row">{time_text(period.from_ms, zone)}</th>
            <td>{cause}</td>
            <td class="number">{length}</td>
        </tr>
    }
    .into_any()
}
