//! A view as a chart.

use everview_protocol::session::{ChartPage, ChartQuery, Reply, Request, Sort};
use leptos::html;
use leptos::prelude::*;
use web_sys::PointerEvent;

use crate::component::track::share_at;
use crate::model::address::{Page, Pane, Selected};
use crate::model::chart::{Chart, Pointed, sentence};
use crate::reactive::{part, react};
use crate::store::{Store, Turn};

/// Returns the chart of a view at the playhead. It draws the chosen column, or the one by which the
/// rows are sorted.
pub(in crate::page) fn drawn(
    store: Store,
    name: Signal<String>,
    sort: Signal<Option<Sort>>,
) -> RwSignal<Option<ChartPage>> {
    let known = RwSignal::new(None::<ChartPage>);
    let version = store.version();
    let column = Memo::new(move |_| {
        let sorted = sort.with(|sort| sort.as_ref().map(|sort| sort.column.clone()));
        let chosen = store.address.with(|address| address.selected.clone()?.column);
        chosen.or(sorted)
    });
    let at = Memo::new(move |_| {
        let stands = store
            .session
            .with(|session| session.as_ref().map(|open| (open.position, open.building.is_some())));
        (version.get(), stands)
    });
    let turn = StoredValue::new(Turn::Free);
    let want = move || {
        let query = ChartQuery { view: name.get_untracked(), column: column.get_untracked() };
        let answer = move |reply| {
            if let Reply::Chart(page) = reply {
                known.try_set(page);
            }
        };
        (Request::Chart(query), answer)
    };
    react(move || {
        let _ = (at.get(), column.get(), name.get());
        store.ask_in_turn(turn, want);
    });
    known
}

/// The chart. A press on a bar chooses its row.
#[component]
pub(in crate::page) fn ChartPane(
    /// The bars.
    chart: RwSignal<Option<ChartPage>>,
) -> impl IntoView {
    let store = expect_context::<Store>();
    let area = NodeRef::<html::Div>::new();
    let hovered = RwSignal::new(None::<String>);
    // The axis reaches to the log's last event, if the chart shows the times of the events.
    let end = Memo::new(move |_| {
        let last =
            store.travel().moments.with(|moments| moments.iter().map(|one| one.time_ms).max())?;
        let shown = chart.with(|page| page.as_ref()?.bars.last()?.time_ms)?;
        (shown <= last).then_some(last)
    });
    let drawn = Memo::new(move |_| {
        let selected =
            store.address.with(|address| address.selected.as_ref().map(|row| row.key.clone()));
        let key = hovered.get().or(selected);
        chart.with(|page| page.as_ref().map(|page| Chart::new(page, end.get(), key.as_deref())))
    });
    let words = move || {
        let said = chart.with(|page| page.as_ref().and_then(sentence));
        said.map_or_else(
            || "A chart of the rows".to_owned(),
            |(name, value)| format!("{name} {value}"),
        )
    };
    let bar_at = move |event: &PointerEvent| {
        let share = share_at(area, event)?;
        chart.with_untracked(|page| {
            Chart::bar_at(page.as_ref()?, end.get_untracked(), share * 100.0)
        })
    };
    let choose = move |event: PointerEvent| {
        let is_view = store.address.with_untracked(|address| matches!(address.page, Page::View(_)));
        if let Some(key) = bar_at(&event).filter(|_| is_view) {
            let column = chart.with_untracked(|page| page.as_ref().map(|page| page.column.clone()));
            store.address.update(|address| {
                address.selected = Some(Selected { key, column });
                (address.pane, address.event) = (Some(Pane::Why), None);
            });
        }
    };
    view! {
        <figure class="chart" role="img" aria-label=Signal::derive(words)>
            <div
                class="plot"
                node_ref=area
                on:pointermove=move |event| hovered.set(bar_at(&event))
                on:pointerleave=move |_| hovered.set(None)
                on:pointerdown=choose
            >
                {part(move || drawn.get().map(|chart| draw(&chart)))}
            </div>
        </figure>
    }
}

fn draw(chart: &Chart) -> impl IntoView + use<> {
    let value = |(top, text): &(f64, String)| {
        view! {
            <span class="chart-value" style:--at=format!("{top}%")><span>{text.clone()}</span></span>
        }
    };
    let name = |(left, text): &(f64, String)| {
        view! { <span class="chart-name" style:--at=format!("{left}%")>{text.clone()}</span> }
    };
    let line = chart.average.clone();
    view! {
        {chart.values.iter().map(value).collect_view()}
        <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true">
            <path class="chart-bars" d=chart.bars.clone() />
            <path class="chart-here" d=chart.here.clone() />
            {line.clone().map(|line| view! { <path class="chart-line" d=line /> })}
        </svg>
        {line.map(|_| view! { <span class="chart-about">"average of 7 days"</span> })}
        {chart.pointed.as_ref().map(pointed)}
        {chart.not_yet.map(|at| view! {
            <span class="chart-not-yet" style:--at=format!("{at}%")><span>"not yet"</span></span>
        })}
        {chart.names.iter().map(name).collect_view()}
    }
}

fn pointed(bar: &Pointed) -> impl IntoView + use<> {
    view! {
        <span class="chart-pointed" class:chart-late=bar.is_late style:--at=format!("{}%", bar.at)>
            <b>{bar.name.clone()}</b>
            {format!(" {}", bar.value)}
        </span>
    }
}
