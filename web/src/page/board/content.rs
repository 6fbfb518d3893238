//! Draws the content of a tile.

use std::ops::Range;

use everview_protocol::board::{
    Figure, Kind, Period, Point, Series, Size, TableRow, TileContent, TileFigure, TileSpec,
    TileTable, Unit,
};
use everview_protocol::session::{Bar, ChartPage};
use leptos::prelude::*;
use wasm_bindgen::JsCast as _;
use web_sys::{Element, KeyboardEvent, MouseEvent};

use super::reading::Shown;
use super::tile::Slot;
use crate::component::badge::{Badge, Tone};
use crate::component::chart::{NamedBar, draw, named_bars};
use crate::component::icon::Icon;
use crate::dom::focus_later;
use crate::model::address::Page;
use crate::model::axis::float;
use crate::model::board::{difference, earlier, keywords, measure_name, period_name, unit_of};
use crate::model::chart::lines::Spark;
use crate::model::chart::{Chart, LATE, Lettering};
use crate::model::date::DAY_MS;
use crate::model::format::grouped;
use crate::model::unit::{amount, capital, cell, change, parts, rounded, words};

pub(super) fn content(slot: Slot) -> AnyView {
    let tile = slot.tile.get();
    let note = |text: &'static str| view! { <p class="tile-note">{text}</p> }.into_any();
    let Some(Shown { reading, now_ms, period, .. }) = slot.content.get() else {
        return note("…");
    };
    let caveats = reading.caveats.join(" ");
    let figures = match reading.content {
        TileContent::Later => note("…"),
        TileContent::Problem(problem) => {
            let word = Signal::stored("Nothing to show".to_owned());
            view! { <div class="tile-note"><Badge tone=Signal::stored(Tone::Warn) word /><p>{problem}</p></div> }.into_any()
        }
        TileContent::Number { line, earlier, before } => {
            number(slot, &tile, &line, (earlier, &before), period)
        }
        TileContent::Lines { lines, .. } if lines.is_empty() => note("No rows at this moment."),
        TileContent::Lines { times, lines: all, rest, window_ms } => {
            view! { {key(slot, &tile, &all, rest)} {lines(slot, &all, times.0..times.1, now_ms, window_ms)} }.into_any()
        }
        TileContent::Columns(all) => columns(slot, &tile, &all, period, now_ms),
        TileContent::Bars { bars, .. } if bars.is_empty() => note("No rows at this moment."),
        TileContent::Bars { bars: all, rest, whole } => bars(slot, &tile, all, rest, whole),
        TileContent::Table(rows) => table(slot, &tile, rows),
    };
    view! { {figures} {(!caveats.is_empty()).then(|| view! { <p class="tile-caveat">{caveats}</p> })} }.into_any()
}

impl Slot {
    fn explain(self, figure: TileFigure) {
        let asked = Some((self.index, figure));
        if asked == self.desk.asked.get_untracked() {
            return self.desk.close();
        } else if self.desk.draft.with_untracked(Option::is_none) {
            self.desk.open_menu(None);
        }
        self.desk.asked.set(asked);
        focus_later("drawer");
    }

    fn look(self, tile: &TileSpec, now: i64) -> Lettering {
        let apart = if matches!(tile.size, Size::Small | Size::Medium) { 36.0 } else { 12.0 };
        Lettering { unit: unit_of(tile), apart, ahead: self.desk.zone().ahead(now) }
    }
}

/// Returns the place of the pointer in the chart that listens to it.
fn percent_at(event: &MouseEvent) -> Option<f64> {
    let area = event.current_target()?.unchecked_into::<Element>().get_bounding_client_rect();
    Some((f64::from(event.client_x()) - area.left()) / area.width() * 100.0)
}

fn text_of(figure: &Figure, unit: Unit) -> String {
    figure.value.map_or_else(|| "–".to_owned(), |value| amount(value, unit))
}

fn number(
    slot: Slot,
    tile: &TileSpec,
    line: &Series,
    then: (Option<f64>, &[Point]),
    period: Period,
) -> AnyView {
    let unit = unit_of(tile);
    let (most, rest) =
        line.figure.value.map_or(("–".to_owned(), String::new()), |it| parts(it, unit));
    let is_open = slot.desk.asked.with(|it| matches!(it, Some((at, _)) if *at == slot.index));
    let is_over = slot
        .desk
        .contents
        .with_untracked(|it| it.last.range_ms.map(|(_, to)| to) <= it.last.now_ms);
    let until = if is_over { "" } else { "at this time " };
    let delta = line.figure.value.zip(then.0).map(|(now, before)| {
        let icon = now.partial_cmp(&before).filter(|order| order.is_ne());
        view! {
            <p class="tile-change">
                {icon.map(|order| if order.is_gt() { Icon::Rise } else { Icon::Fall }.draw())}
                <b>{difference(tile, now, before)}</b>
                <span>{format!(" from {} {until}{}", amount(before, unit), earlier(period))}</span>
            </p>
        }
    });
    let spark = Spark::new(&line.points, then.1).map(|spark| {
        view! {
            <div class="spark" class:spark-here=is_open aria-hidden="true">
                <svg viewBox="0 0 100 100" preserveAspectRatio="none">
                    <path class="spark-area" d=spark.area />
                    <path class="spark-before" d=spark.before />
                    <path class="spark-line" d=spark.line />
                </svg>
                <i class="chart-dot" style:--top=format!("{:.1}%", spark.end)></i>
            </div>
        }
    });
    view! {
        <div class="tile-number">
            <button type="button" class="ask tile-value" title="Why?" aria-expanded=is_open.to_string() on:click=move |_| slot.explain(TileFigure::Group(None))>
                {most}<small>{rest}</small>
            </button>
            {delta}
            {spark}
        </div>
    }
    .into_any()
}

/// Draws the name and the colour of each line, with its number over all that is drawn.
fn key(slot: Slot, tile: &TileSpec, lines: &[Series], rest: u64) -> AnyView {
    let entry = |(index, Series { figure, .. }): (usize, &Series)| {
        let group = figure.group.clone();
        let name = group
            .as_deref()
            .map_or("in all", |it| if it.is_empty() { "(empty)" } else { it })
            .to_owned();
        view! {
            <button type="button" class=format!("ask series-{index}") title="Over the whole chart. Why?" on:click=move |_| slot.explain(TileFigure::Group(group.clone()))>
                <span>{name}</span>" "<b>{figure.value.map_or_else(|| "–".to_owned(), |value| rounded(value, unit_of(tile)))}</b>
            </button>
        }
    };
    let rest = (0 < rest).then(|| format!("and {} smaller", grouped(rest)));
    view! { <p class="chart-key">{lines.iter().enumerate().map(entry).collect_view()}{rest}</p> }
        .into_any()
}

fn lines(
    slot: Slot,
    lines: &[Series],
    times: Range<i64>,
    now: i64,
    window_ms: Option<i64>,
) -> AnyView {
    let look = slot.look(&slot.tile.get(), now);
    let Range { start: from, end: to } = times;
    let is_open = now < to && !slot.desk.store().is_finished();
    let open_after = if is_open { now - window_ms.unwrap_or(0) } else { i64::MAX };
    let mut chart = Chart::of_lines(lines, (from, to), open_after, look);
    chart.not_yet =
        is_open.then(|| float(now.max(from).abs_diff(from)) / float(to.abs_diff(from)) * 100.0);
    let at = chart.not_yet.unwrap_or(100.0);
    let date = slot.desk.zone().date(now);
    let flag = if 3 * DAY_MS < to - from { date.short() } else { date.minute().to_owned() };
    let is_late = LATE < at;
    let point = move |event: MouseEvent| {
        #[expect(clippy::cast_possible_truncation, reason = "a time within the chart")]
        let after = |percent: f64| (percent / 100.0 * float(to.abs_diff(from))) as i64;
        slot.pointed
            .set(percent_at(&event).filter(|percent| *percent < at).map(|it| from + after(it)));
    };
    let readout = slot.pointed.get().and_then(|wanted| {
        let (moment, _) = *lines.first()?.points.iter().min_by_key(|point| point.0.abs_diff(wanted))?;
        let value = |line: &Series| {
            let (_, value) = line.points.iter().find(|point| point.0 == moment)?;
            Some(format!("\n{} {}", line.figure.group.as_deref().unwrap_or_default(), amount(*value, look.unit)))
        };
        let (date, values) = (slot.desk.zone().date(moment), lines.iter().filter_map(value).collect::<String>());
        let place = float(moment.abs_diff(from)) / float(to.abs_diff(from).max(1)) * 100.0;
        let text = format!("{}, {}{values}", date.long(), date.clock);
        Some(view! { <span class="chart-readout" style:--at=format!("{place:.2}%")><span>{text}</span></span> })
    });
    view! {
        <div class="chart chart-lines">
            <div class="plot" style:--now=format!("{at:.2}%") on:mousemove=point on:mouseleave=move |_| slot.pointed.set(None)>
                {draw(&chart)}
                {readout}
                {is_open.then(|| view! { <span class="chart-now" class:chart-now-late=is_late aria-hidden="true"><b>{flag}</b></span> })}
            </div>
        </div>
    }
    .into_any()
}

/// Draws SQL with its keywords marked.
pub(super) fn code(sql: &str) -> AnyView {
    let piece =
        |(text, is_keyword): (String, bool)| view! { <span class:keyword=is_keyword>{text}</span> };
    view! { <pre class="tile-sql" title=sql.to_owned()>{keywords(sql).into_iter().map(piece).collect_view()}</pre> }.into_any()
}

fn columns(
    slot: Slot,
    tile: &TileSpec,
    columns: &[(i64, Figure)],
    period: Period,
    now: i64,
) -> AnyView {
    let starts: Vec<i64> = columns.iter().map(|(start, _)| *start).collect();
    let chosen = starts.iter().position(|start| Some(*start) == slot.pointed.get());
    let index = chosen.unwrap_or(starts.len().saturating_sub(1));
    let Some((start, figure)) = columns.get(index) else { return ().into_any() };
    let (start, look) = (*start, slot.look(tile, *start));
    let bar = |(start, figure): &(i64, Figure)| Bar {
        key: start.to_string(),
        time_ms: Some(start + look.ahead),
        value: figure.value.unwrap_or_default(),
        ..Bar::default()
    };
    let page = ChartPage {
        unit_ms: Some(period.length_ms()),
        bars: columns.iter().map(bar).collect(),
        ..ChartPage::default()
    };
    let mut chart = Chart::with_look(&page, None, Some(&start.to_string()), look);
    let at = chart.pointed.take().map_or(0.0, |pointed| pointed.at);
    let is_open =
        period.start(now + look.ahead) <= start + look.ahead && !slot.desk.store().is_finished();
    let so_far = if is_open { " so far" } else { "" };
    let name = format!("{}{so_far}", period_name(&slot.desk.zone().date(start), period));
    let point = move |event: &MouseEvent| {
        let found = Chart::bar_at(&page, None, percent_at(event)?)?.parse().ok();
        (found != slot.pointed.get_untracked()).then(|| slot.pointed.set(found))
    };
    let press = move |event: KeyboardEvent| {
        let next = match event.key().as_str() {
            "ArrowLeft" => index.saturating_sub(1),
            "ArrowRight" => index + 1,
            _ => return,
        };
        event.prevent_default();
        slot.pointed.set(starts.get(next).copied());
    };
    let explain = move |_| slot.explain(TileFigure::Column(start));
    view! {
        <div class="chart chart-columns">
            <button type="button" class="ask chart-call" title="Why? The arrow keys choose another column." on:click=explain on:keydown=press>
                <b>{name}</b>{format!(" {}", text_of(figure, look.unit))}
            </button>
            <div class="plot" on:mousemove=move |event| { point(&event); } on:mouseleave=move |_| slot.pointed.set(None) on:click=explain>
                <i class="chart-lead" style:--at=format!("{at:.2}%")></i>
                {draw(&chart)}
            </div>
        </div>
    }
    .into_any()
}

fn bars(slot: Slot, tile: &TileSpec, bars: Vec<Figure>, rest: u64, whole: Option<f64>) -> AnyView {
    let room = match tile.size {
        Size::Small => 2,
        Size::Medium | Size::Wide | Size::Full => 7,
        Size::Large => 12,
    };
    let rest = rest + bars.len().saturating_sub(room) as u64;
    let bar = |figure: Figure| NamedBar {
        name: figure.group.clone().unwrap_or_else(|| measure_name(tile)),
        value: figure.value.unwrap_or_default(),
        text: text_of(&figure, unit_of(tile)),
        share: figure
            .value
            .zip(whole.filter(|whole| 0.0 < *whole))
            .map(|(value, whole)| value / whole),
        is_pointed: false,
        explain: Box::new(move || slot.explain(TileFigure::Group(figure.group.clone()))),
    };
    view! {
        {named_bars(bars.into_iter().take(room).map(bar).collect())}
        {(0 < rest).then(|| view! { <p class="tile-more">{format!("and {} more", grouped(rest))}</p> })}
    }
    .into_any()
}

fn table(slot: Slot, tile: &TileSpec, TileTable { columns, rows, total }: TileTable) -> AnyView {
    let (is_query, view) = (tile.kind == Kind::Query, tile.measure.view.clone());
    let sorted = tile.measure.column.clone().filter(|_| !is_query);
    // The chosen unit is that of the sorted column, or else of the last one with numbers.
    let measured = columns.iter().position(|(name, _)| Some(name) == sorted.as_ref());
    let measured = measured.or_else(|| columns.iter().rposition(|(_, is_number)| *is_number));
    let unit = |index: usize| {
        tile.unit.filter(|_| Some(index) == measured).unwrap_or(Unit::of_column(&columns[index].0))
    };
    let room = if matches!(tile.size, Size::Small | Size::Medium) { 3 } else { 6 };
    let mut shown: Vec<usize> = (0..columns.len()).collect();
    shown.sort_by_key(|index| (*index != 0, Some(*index) != measured, !columns[*index].1));
    // In a narrow tile, further texts would take the room of the first column.
    let is_numeric = room == 3 && !is_query && measured.is_some();
    shown.retain(|index| !is_numeric || *index == 0 || columns[*index].1);
    shown.truncate(if is_query { usize::MAX } else { room });
    shown.sort_unstable();
    let head = |index: &usize| {
        let (name, is_number) = &columns[*index];
        let is_sorted = Some(name) == sorted.as_ref();
        let text = format!("{}{}", capital(&words(name)), if is_sorted { " ↓" } else { "" });
        view! { <th scope="col" class:number=*is_number aria-sort=is_sorted.then_some("descending")>{text}</th> }
    };
    let row = |(number, TableRow { key, cells, before }): (u32, TableRow)| {
        let cell = |index: &usize| {
            let ((column, is_number), text) =
                (columns[*index].clone(), cells.get(*index).cloned().unwrap_or_default());
            if !is_number {
                return view! { <td title=text.clone()>{text.clone()}</td> }.into_any();
            }
            let by = before
                .get(*index)
                .and_then(|old| Some(text.parse::<f64>().ok()? - old.parse::<f64>().ok()?));
            let by = by.filter(|by| *by != 0.0).map(|by| change(by, unit(*index)));
            let (view, key) = (view.clone(), key.clone());
            let explain = move |_| {
                if is_query {
                    return slot.explain(TileFigure::Cell { row: number, column: column.clone() });
                }
                let store = slot.desk.store();
                store
                    .go(&store.address.with_untracked(|it| it.on_cell(&view, &key, Some(&column))));
            };
            view! {
                <td class="number" class:changed=by.is_some()>
                    {by.clone().map(|by| view! { <small>{by}</small> })}
                    <button type="button" class="ask" title="Why?" on:click=explain>{cell(&text, unit(*index))}</button>
                </td>
            }
            .into_any()
        };
        view! { <tr>{shown.iter().map(cell).collect_view()}</tr> }
    };
    let is_cut = (rows.len() as u64) < total || shown.len() < columns.len();
    let page = Page::View(view.clone());
    let href =
        move || slot.desk.store().address.with(|address| address.on(page.clone()).to_string());
    let foot = match () {
        () if total == 0 => view! { <p class="tile-more">"No rows at this moment."</p> }.into_any(),
        () if is_cut && !is_query => view! { <a class="tile-more" href=Signal::derive(href)>{format!("All {}", grouped(total))}</a> }.into_any(),
        () => ().into_any(),
    };
    view! {
        {is_query.then(|| code(&tile.sql))}
        <div class="tile-table">
            <table class="table">
                <thead><tr>{shown.iter().map(head).collect_view()}</tr></thead>
                <tbody>{(0..).zip(rows).map(row).collect_view()}</tbody>
            </table>
        </div>
        {foot}
    }
    .into_any()
}
