//! Draws charts, for boards and for the page of a view.

use leptos::prelude::*;

use crate::model::chart::{Chart, LabelledBar};

/// Draws a chart into an element of the class `plot`. Screen readers skip all of it.
pub(crate) fn draw(chart: &Chart) -> AnyView {
    let value = |(top, text): &(f64, String)| {
        view! {
            <span class="chart-value" style:--at=format!("{top}%")><span>{text.clone()}</span></span>
        }
    };
    let name = |(left, text): &(f64, String)| {
        view! { <span class="chart-name" style:--at=format!("{left}%")>{text.clone()}</span> }
    };
    let series = |(colour, [ended, open]): (&usize, &[String; 2])| {
        view! { <g class=format!("chart-series series-{colour}")><path d=ended.clone() /><path d=open.clone() /></g> }
    };
    let line = chart.average.clone();
    view! {
        <div class="chart-drawn" aria-hidden="true">
            {chart.not_yet.map(|at| view! {
                <span class="chart-not-yet" style:--at=format!("{at}%")>{(at < 80.0).then(|| view! { <span>"not yet"</span> })}</span>
            })}
            {chart.values.iter().map(value).collect_view()}
            <svg viewBox="0 0 100 100" preserveAspectRatio="none">
                <path class="chart-bars" d=chart.bars.clone() />
                <path class="chart-here" d=chart.here.clone() />
                {line.clone().map(|line| view! { <path class="chart-line" d=line /> })}
                {chart.colours.iter().zip(&chart.lines).rev().map(series).collect_view()}
            </svg>
            {line.map(|_| view! { <span class="chart-about">"average of 7 days"</span> })}
            {chart.pointed.as_ref().map(pointed)}
            {chart.names.iter().map(name).collect_view()}
        </div>
    }
    .into_any()
}

fn pointed(bar: &LabelledBar) -> impl IntoView + use<> {
    view! {
        <span class="chart-pointed" class:chart-late=bar.is_late style:--at=format!("{}%", bar.at)>
            <b>{bar.name.clone()}</b>
            {format!(": {}", bar.value)}
        </span>
    }
}

/// A group with its bar.
pub(crate) struct NamedBar {
    pub(crate) name: String,
    pub(crate) value: f64,
    /// The value with its unit.
    pub(crate) text: String,
    /// Its share of all, if that means something.
    pub(crate) share: Option<f64>,
    pub(crate) is_pointed: bool,
    /// Explains the value.
    pub(crate) explain: Box<dyn Fn()>,
    /// Filters the board by the group, or ends that filter if the bar is pointed out.
    pub(crate) filter: Option<Box<dyn Fn()>>,
}

/// Draws groups as bars, one below the other, so that each has its name.
pub(crate) fn named_bars(bars: Vec<NamedBar>) -> AnyView {
    let longest = bars.iter().map(|bar| bar.value.abs()).fold(f64::MIN_POSITIVE, f64::max);
    let row = |NamedBar { name, value, text, share, is_pointed, explain, filter }| {
        let label = format!("{name}: {text}. Why?");
        let filter = filter.map(|filter| {
            let action = format!("Filter by {name}");
            view! { <button type="button" class="bar-filter" aria-label=action.clone() title=action aria-pressed=is_pointed.to_string() on:click=move |_| filter()></button> }
        });
        view! {
            <li class:bar-here=is_pointed class:bar-negative={ value < 0.0 }>
                {filter}
                <span class="bar-name" title=name.clone()>{name.clone()}</span>
                <span class="bar-length" style:--share=format!("{:.3}", value.abs() / longest)></span>
                <button type="button" class="ask" title="Why?" aria-label=label on:click=move |_| explain()>{text}</button>
                {share.map(|share| view! { <span class="bar-share">{format!("{:.0} %", share * 100.0)}</span> })}
            </li>
        }
    };
    view! { <ol class="bars">{bars.into_iter().map(row).collect_view()}</ol> }.into_any()
}
