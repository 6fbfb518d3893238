//! A view as a chart.

use everview_protocol::board::Unit;
use everview_protocol::session::{Bar, ChartPage, ChartQuery, Reply, Request, Sort};
use leptos::html;
use leptos::prelude::*;
use web_sys::PointerEvent;

use crate::component::chart::{NamedBar, draw, named_bars};
use crate::component::track::share_at;
use crate::model::chart::{Chart, sentence};
use crate::model::column::{aligned, common_decimals};
use crate::model::format::grouped;
use crate::model::route::{Page, SelectedRow, ViewForm};
use crate::reactive::{When, part, react};
use crate::store::{SerialRequests, Store};

/// The maximum number of groups of a chart above a table.
const MAX_GROUPS: usize = 7;

/// Returns the chart of a view at the playhead. It draws the chosen column, or the one by which the
/// rows are sorted.
pub(super) fn drawn(
    store: Store,
    name: Signal<String>,
    sort: Signal<Option<Sort>>,
) -> RwSignal<Option<ChartPage>> {
    let known = RwSignal::new(None::<ChartPage>);
    let version = store.version();
    let column = Memo::new(move |_| {
        let sorted = sort.with(|sort| sort.as_ref().map(|sort| sort.column.clone()));
        let chosen = store.route.with(|route| route.selected.clone()?.column);
        chosen.or(sorted)
    });
    let at = Memo::new(move |_| {
        let stands = store
            .session
            .with(|session| session.as_ref().map(|open| (open.position, open.building.is_some())));
        (version.get(), stands)
    });
    let turn = StoredValue::new(SerialRequests::Free);
    let want = move || {
        let query = ChartQuery { view: name.get_untracked(), column: column.get_untracked() };
        let on_reply = move |reply| {
            if let Reply::Chart(page) = reply {
                known.try_set(page);
            }
        };
        (Request::Chart(query), on_reply)
    };
    react(move || {
        let _ = (at.get(), column.get(), name.get());
        store.ask_serially(turn, want);
    });
    known
}

/// Returns true if a chart shows more than its table, which has the bars of groups itself unless it is narrow.
pub(super) fn adds_to_table(chart: Option<&ChartPage>, is_narrow: bool) -> bool {
    chart.is_some_and(|chart| 1 < chart.bars.len() && (chart.unit_ms.is_some() || is_narrow))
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
        (shown <= last && !store.is_finished()).then_some(last)
    });
    let drawn = Memo::new(move |_| {
        let selected = store.route.with(|route| route.selected.as_ref().map(|row| row.key.clone()));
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
    let choose = move |key: Option<String>| {
        let is_view = store.route.with_untracked(|route| matches!(route.page, Page::View(_)));
        if let Some(key) = key.filter(|_| is_view) {
            let column = chart.with_untracked(|page| page.as_ref().map(|page| page.column.clone()));
            store.route.update(|route| {
                route.selected = Some(SelectedRow { key, column });
                route.is_explained = true;
                route.event = None;
            });
        }
    };
    let groups = move || {
        let page = chart.get()?;
        let pointed = drawn.with(|chart| Some(chart.as_ref()?.pointed.as_ref()?.key.clone()));
        let decimals = common_decimals(page.bars.iter().map(|bar| &*bar.text));
        let bar = |bar: Bar| NamedBar {
            text: aligned(&bar.text, Unit::of_column(&page.column), decimals),
            is_pointed: Some(&bar.key) == pointed.as_ref(),
            name: bar.label,
            value: bar.value,
            share: None,
            filter: None,
            explain: Box::new(move || choose(Some(bar.key.clone()))),
        };
        let is_alone = store.route.with(|route| route.form == ViewForm::Chart);
        let shown = page.bars.len().min(if is_alone { usize::MAX } else { MAX_GROUPS });
        let rest = page.rest + (page.bars.len() - shown) as u64;
        let rest = (0 < rest).then(|| format!("{} more", grouped(rest)));
        Some(view! {
            <figure class="chart-groups" aria-label=Signal::derive(words)>
                {named_bars(page.bars.iter().take(shown).cloned().map(bar).collect())}
                <p class="tile-more">{rest}</p>
            </figure>
        })
    };
    let is_over_time =
        move || chart.with(|page| page.as_ref().is_none_or(|page| page.unit_ms.is_some()));
    view! {
        <When is_true=is_over_time otherwise=move || part(groups)>
            <figure class="chart" role="img" aria-label=Signal::derive(words)>
                <div
                    class="plot"
                    node_ref=area
                    on:pointermove=move |event| hovered.set(bar_at(&event))
                    on:pointerleave=move |_| hovered.set(None)
                    on:pointerdown=move |event| choose(bar_at(&event))
                >
                    {part(move || drawn.get().map(|chart| draw(&chart)))}
                </div>
            </figure>
        </When>
    }
}
