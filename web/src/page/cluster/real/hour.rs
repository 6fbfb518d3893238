//! Writes, response times and lag of the last hour, on one axis of time.

use everview_sync::wire::{HistoryReport, Liveness, StatusReport};
use leptos::prelude::*;

use crate::model::health::lag_text;
use crate::model::hour::{HourPlots, Plot, Stroke, micros_text, per_second, rate_text};
use crate::reactive::part;
use crate::store::Store;
use crate::zone::Zone;

/// The three plots, each beside its present value.
#[component]
pub(super) fn LastHour(
    status: Memo<StatusReport>,
    history: RwSignal<HistoryReport>,
) -> impl IntoView {
    let store = expect_context::<Store>();
    let zone = Zone::of_page();
    let hour = Memo::new(move |_| history.with(HourPlots::new).unwrap_or_default());
    let here = Signal::derive(move || {
        let past =
            store.session.with(|open| open.as_ref().filter(|open| !open.is_following)?.time_ms);
        let place =
            past.map_or(Some(100.0), |at| hour.with(|hour| hour.place(at.try_into().ok()?)));
        format!("{}%", place.unwrap_or(100.0))
    });
    let since = move || {
        let first = history.with(|it| it.hour.first().map(|first| (first.at_ms, it.now_ms)));
        let first = first.filter(|(at, now)| *now < at + 3_540_000);
        first.map(|(at, _)| format!("measured since {}", zone.date(at.cast_signed()).minute()))
    };
    let writes = move || {
        let rate = status.with(|status| per_second(status.written, status.counted_ms));
        caption("Writes", format!("{} /s", rate_text(rate)), "last minute".into())
    };
    let latency_caption = move || match hour.with(|hour| hour.latency_us) {
        Some(micros) => caption("Response time", micros_text(micros), "p99".into()),
        None => caption("Response time", "–".into(), "no recent write".into()),
    };
    let lag = move || status.with(worst_lag);
    let figure = move |label: &'static str, pick: fn(&HourPlots) -> &Plot, is_last: bool| {
        let drawn = move || hour.with(|hour| plot(hour, pick(hour), is_last.then_some(zone)));
        view! { <div class="call-plot" role="img" aria-label=label style:--moment=here>{part(drawn)}</div> }
    };
    view! {
        <section class="call-hour" id="last-hour" aria-label="The last hour">
            <div class="call-cap"><h2>"The last hour"</h2><small>{Signal::derive(since)}</small></div>
            <figure class="call-bars">{part(writes)}{figure("Events written in a second", |it| &it.writes, false)}</figure>
            <figure>{part(latency_caption)}{figure("Response times of writes", |it| &it.latency, false)}</figure>
            <figure>{part(lag)}{figure("Greatest lag of each node", |it| &it.lag, true)}</figure>
        </section>
    }
}

fn caption(name: &'static str, value: String, about: String) -> AnyView {
    view! { <figcaption>{name}<b>{value}</b><small>{about}</small></figcaption> }.into_any()
}

fn worst_lag(status: &StatusReport) -> AnyView {
    let running = status.nodes.iter().filter(|node| node.state == Liveness::Running);
    let worst =
        running.filter(|node| 0 < node.lag.events).max_by_key(|it| (it.lag.ms, it.lag.events));
    match worst {
        _ if status.is_log_silent() => caption("Lag", "–".into(), "unknown".into()),
        Some(node) if status.store.is_some() => {
            caption("Lag", lag_text(node.lag), format!("{} behind the log", node.node))
        }
        Some(node) => caption("Lag", lag_text(node.lag), "of the views".into()),
        None if status.store.is_some() => caption("Lag", "none".into(), "on running nodes".into()),
        None => caption("Lag", "none".into(), "of the views".into()),
    }
}

/// Draws a plot. With a time zone, it has the ticks of the axis.
fn plot(hour: &HourPlots, plot: &Plot, zone: Option<Zone>) -> AnyView {
    let percent = |share: f64| format!("{share:.2}%");
    let level = |(y, label): &(f64, String)| {
        view! { <div class="call-level" style:bottom=percent(*y)><span>{label.clone()}</span></div> }
    };
    let gap = |(x, width): &(f64, f64)| {
        let words =
            (30.0 < *width && plot == &hour.writes).then(|| view! { <span>"not measured"</span> });
        view! { <div class="call-gap" style:left=percent(*x) style:width=percent(*width)>{words}</div> }
    };
    let path = |line: &Stroke| view! { <path d=line.path.clone() /> };
    let label = |line: &Stroke| {
        let (x, y) = line.label?;
        // Where there is room, it stands before its point, and else above it.
        Some(view! {
            <span class="call-label" class:call-before={ 30.0 < x } style:left=percent(x) style:bottom=percent(y)>
                {line.name.clone()}
            </span>
        })
    };
    let tick = |(x, at): &(f64, u64)| {
        let time = zone?.date(at.cast_signed()).minute().to_owned();
        Some(view! { <span class="call-tick" style:left=percent(*x)>{time}</span> })
    };
    view! {
        {hour.gaps.iter().map(gap).collect_view()}
        {plot.levels.iter().map(level).collect_view()}
        <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true">
            {plot.lines.iter().map(path).collect_view()}
        </svg>
        {plot.lines.iter().filter_map(label).collect_view()}
        {hour.ticks.iter().filter_map(tick).collect_view()}
    }
    .into_any()
}
