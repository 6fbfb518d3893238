//! The page of a view, as a chart and as a table.
//!
//! The page requests only the visible rows, which arrive sorted and filtered. The sorting, the
//! filter and the selected cell are in the route.

mod changed;
pub(super) mod chart;
mod diff;
mod finder;
mod head;
mod quarantine;
mod selection;

use everview_protocol::session::{
    CellKind, ChartPage, Column, Reply, Request, Sort, ViewPage as Page, ViewQuery,
};
use leptos::prelude::*;

use changed::{ChangedCells, changes, first_row};
use chart::{ChartPane, adds_to_table, drawn};
use diff::DiffPane;
use finder::Finder;
use head::ViewHead;
use quarantine::Quarantine;
use selection::{VisibleRows, cursor};

use crate::component::grid::{ColumnSorting, Grid, GridColumn, GridRow, GridRows};
use crate::dom::media;
use crate::model::chart::unit_name;
use crate::model::column::{ColumnFormat, KeyedCell};
use crate::model::format::{counted, grouped, position};
use crate::model::inspected::column_title;
use crate::model::route::ViewForm;
use crate::reactive::{When, react};
use crate::store::{SerialRequests, Store};
use crate::zone::Zone;

/// The bounds for the width of a column in characters. It is as wide as its widest text so far.
const WIDTHS: std::ops::RangeInclusive<usize> = 8..=40;

/// The width of the bars and of changed amounts beside numbers, in characters.
const BESIDE: usize = 14;

/// The facts about the open view with which the drawer beside it explains a cell.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct OpenView {
    pub(crate) definition: String,
    /// The columns that the grid shows as texts, keys or ids.
    pub(crate) labels: Vec<String>,
}

impl OpenView {
    fn of(page: &Page) -> Self {
        let labels = formats(page).into_iter().filter(|it| it.is_label).map(|it| it.name);
        Self { definition: page.definition.clone(), labels: labels.collect() }
    }
}

/// The rows of the view that the route names.
#[component]
pub(crate) fn ViewPage(#[prop(into)] name: String) -> impl IntoView {
    let store = expect_context::<Store>();
    let name = StoredValue::new(name);
    let known = RwSignal::new(None::<Page>);
    let zone = Zone::of_page();
    let open_view = expect_context::<RwSignal<OpenView>>();
    react(move || {
        open_view.set(known.with(|page| page.as_ref().map(OpenView::of)).unwrap_or_default());
    });
    let is_missing = RwSignal::new(false);
    let widths = RwSignal::new(Vec::<usize>::new());
    let shown = RwSignal::new((0_u64, 0_u64));
    let version = store.version();
    let sort = Memo::new(move |_| store.route.with(|route| route.sort.clone()));
    let filter = Memo::new(move |_| store.route.with(|route| route.rows.clone()));
    let playhead = Memo::new(move |_| {
        store.session.with(|session| session.as_ref().map(|session| session.position))
    });

    let turn = StoredValue::new(SerialRequests::Free);
    let want = move || {
        let (first, fit) = shown.get_untracked();
        let query = ViewQuery {
            view: name.get_value(),
            sort: sort.get_untracked(),
            filter: filter.get_untracked(),
            first,
            count: u32::try_from(fit).unwrap_or(u32::MAX),
        };
        let on_reply = move |reply| {
            let Reply::View(page) = reply else { return };
            is_missing.try_set(page.is_none());
            if let Some(page) = &page {
                let widest = |index| widest(page, index, zone);
                widths.try_update(|widths| widen(widths, &page.columns, widest));
            }
            known.try_set(page);
        };
        (Request::View(query), on_reply)
    };
    react(move || {
        let _ = (shown.get(), version.get(), playhead.get(), sort.get(), filter.get());
        store.ask_serially(turn, want);
    });

    let chart = drawn(store, Signal::derive(move || name.get_value()), sort.into());
    let changed = changes(store, name);
    let is_narrow = media("(max-width: 767px)");
    let columns = Signal::derive(move || {
        let sort = sort.get();
        let widths = widths.get();
        // A phone has no room for bars beside the numbers.
        let is_narrow = is_narrow.get();
        let (measure, unit) = chart.with(|chart| {
            let unit = chart.as_ref().and_then(|chart| chart.unit_ms).map(unit_name);
            (chart.as_ref().filter(|_| !is_narrow).map(|chart| chart.column.clone()), unit)
        });
        known.with(|page| {
            page.as_ref().map_or_else(Vec::new, |page| {
                columns(page, &widths, sort.as_ref(), measure.as_deref(), unit)
            })
        })
    });
    let rows = Signal::derive(move || {
        known.with(|page| {
            let Some(page) = page else { return GridRows::default() };
            chart.with(|chart| {
                changed.with(|changed| grid_rows(page, chart.as_ref(), changed, zone))
            })
        })
    });
    let count =
        Memo::new(move |_| known.with(|page| page.as_ref().map_or(0, |page| page.matching)));
    let turn = move |place: usize| {
        let column = known.with_untracked(|page| {
            page.as_ref().and_then(|page| page.columns.get(place)).map(|column| column.name.clone())
        });
        if let Some(column) = column {
            store.route.update(|route| route.sort = next_sort(route.sort.take(), column));
        }
    };
    let visible = Memo::new(move |_| {
        known.with(|page| {
            page.as_ref().map_or_else(VisibleRows::default, |page| VisibleRows {
                first: page.first,
                keys: page.keys.clone(),
                columns: page.columns.iter().map(|column| Some(column.name.clone())).collect(),
            })
        })
    });
    let cursor = cursor(store, visible.into());
    let reveal = first_row(store, name, count);
    let is_diff = Memo::new(move |_| store.route.with(|route| route.is_diff));
    let form = Memo::new(move |_| {
        let has_chart = chart.with(|chart| adds_to_table(chart.as_ref(), is_narrow.get()));
        has_chart.then(|| store.route.with(|route| route.form))
    });
    view! {
        <div class="page page-fills view">
            <ViewHead name known chart has_chart=move || form.get().is_some() />
            <Quarantine name known />
            <When is_true=move || is_missing.get()>
                <p class="empty">"There is no view of this name in the definitions."</p>
            </When>
            <When is_true=is_diff>
                <DiffPane name />
            </When>
            <When is_true=move || !is_diff.get()>
                <When is_true=move || matches!(form.get(), Some(ViewForm::Both | ViewForm::Chart))>
                    <ChartPane chart />
                </When>
                <When is_true=move || form.get() != Some(ViewForm::Chart)>
                    <Tools known has_changes=move || changed.with(|changed| !changed.is_empty()) />
                    <div class="grid-frame">
                        <When is_true=move || count.get() == 0 && known.with(Option::is_some)>
                            <div class="empty"><p>{Signal::derive(move || known.with(|page| page.as_ref().map(empty_words)))}</p></div>
                        </When>
                        <Grid label="Rows" columns count rows on_window=move |window| shown.set(window) on_sort=turn cursor reveal />
                    </div>
                </When>
            </When>
            <Finder name known />
        </div>
    }
}

/// The text filter for the rows, their number, and the meaning of the marked cells.
#[component]
fn Tools(
    known: RwSignal<Option<Page>>,
    /// True if some cells are marked.
    #[prop(into)]
    has_changes: Signal<bool>,
) -> impl IntoView {
    let store = expect_context::<Store>();
    let text = move || store.route.with(|route| route.rows.clone());
    let words = move || known.with(|page| page.as_ref().map(shown_words));
    view! {
        <div class="filters">
            <input
                id="page-filter"
                type="search"
                aria-label="Text in a row"
                placeholder="Find in the rows"
                title="Text in any column ( / )"
                prop:value=Signal::derive(text)
                on:input:target=move |event| {
                    let text = event.target().value();
                    store.route.update(|route| route.rows = text);
                }
            />
            <span class="search" role="status">{Signal::derive(words)}</span>
            <span class="space"></span>
            <When is_true=has_changes>
                <span class="changed-key">"changed by the last event"</span>
            </When>
        </div>
    }
}

/// Converts the columns of a view to those of a grid.
fn grid_columns(
    columns: &[Column],
    widths: &[usize],
    sorting: impl Fn(&str) -> ColumnSorting,
) -> Vec<GridColumn> {
    let column = |(column, width): (&Column, &usize)| GridColumn {
        title: column_title(&column.name).into(),
        width_ch: *width,
        is_number: column.kind == CellKind::Number,
        sorting: sorting(&column.name),
    };
    columns.iter().zip(widths).map(column).collect()
}

fn columns(
    page: &Page,
    widths: &[usize],
    sort: Option<&Sort>,
    measure: Option<&str>,
    unit: Option<&'static str>,
) -> Vec<GridColumn> {
    let mut columns = grid_columns(&page.columns, widths, |name| match sort {
        Some(sort) if sort.column == name && sort.is_descending => ColumnSorting::Descending,
        Some(sort) if sort.column == name => ColumnSorting::Ascending,
        _ => ColumnSorting::Unsorted,
    });
    for column in &mut columns {
        if Some(column.title.as_str()) == measure {
            column.width_ch += BESIDE;
        }
    }
    // The key of a view over time has no name of its own.
    if let (Some(first), Some(unit)) = (columns.first_mut(), unit)
        && first.title == "key"
    {
        unit.clone_into(&mut first.title);
    }
    columns
}

fn formats(page: &Page) -> Vec<ColumnFormat> {
    let format = |(index, column): (usize, &Column)| {
        let rows = page.keys.iter().zip(&page.rows);
        let cells = rows.filter_map(|(key, row)| Some(KeyedCell { key, text: row.get(index)? }));
        ColumnFormat::new(column, cells)
    };
    page.columns.iter().enumerate().map(format).collect()
}

fn grid_rows(
    page: &Page,
    chart: Option<&ChartPage>,
    changed: &ChangedCells,
    zone: Zone,
) -> GridRows {
    let formats = formats(page);
    let measure = chart.and_then(|chart| {
        let longest = chart.bars.iter().map(|bar| bar.value).fold(0.0, f64::max);
        let column = page.columns.iter().position(|column| column.name == chart.column)?;
        (0.0 < longest).then_some((column, longest))
    });
    let row = |(key, row): (&String, &Vec<String>)| GridRow {
        cells: row.iter().zip(&formats).map(|(text, it)| zone.readable(&it.text(text))).collect(),
        changes: changed.of(key, &formats, zone),
        length: measure.and_then(|(column, longest)| {
            let value: f64 = row.get(column)?.parse().ok()?;
            #[expect(
                clippy::cast_possible_truncation,
                clippy::cast_sign_loss,
                reason = "a share in percent"
            )]
            Some((column, (value / longest * 100.0).clamp(0.0, 100.0) as u32))
        }),
        ..GridRow::default()
    };
    GridRows { first: page.first, rows: page.keys.iter().zip(&page.rows).map(row).collect() }
}

/// Widens columns to fit their titles and the widest cell of each, which `widest` returns by index.
fn widen(widths: &mut Vec<usize>, columns: &[Column], widest: impl Fn(usize) -> usize) {
    widths.resize(columns.len(), *WIDTHS.start());
    for (index, (width, column)) in widths.iter_mut().zip(columns).enumerate() {
        let title = column.name.chars().count() + 2;
        *width = (*width).max(widest(index)).max(title).min(*WIDTHS.end());
    }
}

fn widest(page: &Page, index: usize, zone: Zone) -> usize {
    let cells = page.rows.iter().filter_map(|row| row.get(index));
    cells.map(|cell| untrack(|| zone.readable(cell)).chars().count()).max().unwrap_or(0)
}

/// Returns the next sorting of a column: first ascending, then descending, then none.
fn next_sort(sort: Option<Sort>, column: String) -> Option<Sort> {
    match sort {
        Some(sort) if sort.column == column && sort.is_descending => None,
        Some(sort) if sort.column == column => Some(Sort { column, is_descending: true }),
        _ => Some(Sort { column, is_descending: false }),
    }
}

fn shown_words(page: &Page) -> String {
    if page.is_cut {
        format!(
            "the node lists the first {} of {}",
            grouped(page.matching),
            counted(page.total, "row")
        )
    } else if page.matching == page.total {
        counted(page.total, "row")
    } else {
        format!("{} of {} match", grouped(page.matching), counted(page.total, "row"))
    }
}

fn empty_words(page: &Page) -> String {
    if 0 < page.total {
        format!("None of its {} has this text.", counted(page.total, "row"))
    } else {
        format!("No row up to event {}.", position(page.position))
    }
}
