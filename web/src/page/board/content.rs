//! Draws the content of a tile.

use std::ops::Range;

use everview_protocol::board::{
    BoardFilter, Divisor, Figure, Point, Series, Size, TileContent, TileFigure, TileSpec, Unit,
};
use everview_protocol::session::{Bar, ChartPage};
use leptos::prelude::*;
use wasm_bindgen::JsCast as _;
use web_sys::{Element, KeyboardEvent, MouseEvent};

use super::reading::ShownTile;
use super::table::table;
use super::tile::{Slot, is_present};
use crate::component::badge::{Badge, Tone};
use crate::component::chart::{NamedBar, draw, named_bars};
use crate::component::icon::Icon;
use crate::dom::focus_later;
use crate::model::axis::float;
use crate::model::board::comparison::{Comparison, difference, earlier_name};
use crate::model::board::{keywords, measure_name, period_name};
use crate::model::chart::lines::SparklineShape;
use crate::model::chart::{Chart, LATE, LabelStyle};
use crate::model::date::DAY_MS;
use crate::model::format::grouped;
use crate::model::route::SelectedFigure;
use crate::model::unit::{amount, parts, rounded, rounded_column, words};
use crate::zone::Zone;

pub(super) fn content(slot: Slot) -> AnyView {
    let tile = slot.tile.get();
    let note = |text: &'static str| view! { <p class="tile-note">{text}</p> }.into_any();
    let Some(shown) = slot.content.get() else { return note("…") };
    let caveats = caveats(&tile, &shown);
    let figures = match shown.reading.content.clone() {
        TileContent::Later => note("…"),
        TileContent::Problem(problem) => {
            let word = Signal::stored("Nothing to show".to_owned());
            view! { <div class="tile-note"><Badge tone=Signal::stored(Tone::Warn) word /><p>{problem}</p></div> }.into_any()
        }
        TileContent::Number { line, before, .. } => number(slot, &tile, &line, &before, &shown),
        TileContent::Lines { lines, .. } if lines.is_empty() => note(no_rows(&shown)),
        TileContent::Lines { times, lines: all, rest, window_ms } => {
            view! { {key(slot, &tile, &all, rest, &shown.colours)} {lines(slot, &all, times.0..times.1, window_ms, &shown)} }.into_any()
        }
        TileContent::Columns(all) => columns(slot, &tile, &all, &shown),
        TileContent::Bars { bars, .. } if bars.is_empty() => note(no_rows(&shown)),
        TileContent::Bars { bars: all, rest, whole } => bars(slot, &tile, all, rest, whole),
        TileContent::Table(rows) => table(slot, &tile, &rows, &shown),
    };
    view! { {figures} {(!caveats.is_empty()).then(|| view! { <p class="tile-caveat">{caveats}</p> })} }.into_any()
}

/// Returns the sentences on what the figures leave out, and on the reader's choices that do not reach them.
fn caveats(tile: &TileSpec, shown: &ShownTile) -> String {
    let ShownTile { reading, choice, .. } = shown;
    let mut sentences = reading.caveats.clone();
    if !matches!(reading.content, TileContent::Problem(_) | TileContent::Later) {
        if !reading.ignored_filters.is_empty() {
            sentences
                .push(format!("Not filtered by {}.", words(&reading.ignored_filters.join(" or "))));
        }
        if choice.span().is_some() && reading.time.is_none() && !tile.names_range() {
            sentences.push("The range does not apply to this tile.".to_owned());
        }
    }
    sentences.join(" ")
}

pub(super) fn no_rows(shown: &ShownTile) -> &'static str {
    if shown.choice.filters.iter().any(|it| !shown.reading.ignored_filters.contains(&it.column)) {
        "No rows match the filters."
    } else if shown.reading.time.is_some() {
        "No rows in this range."
    } else {
        "No rows at this moment."
    }
}

/// Returns the name of a group or the text of a cell, as it is shown.
pub(super) fn label(text: &str, zone: Zone) -> String {
    match text {
        "" => "(empty)".to_owned(),
        "–" => "(no value)".to_owned(),
        _ => zone.readable(text),
    }
}

impl Slot {
    fn is_filtered_by(self, filter: &BoardFilter) -> bool {
        self.board_state.choice.with(|choice| choice.filters.contains(filter))
    }

    /// Draws the name of a group as a button that filters the board by it, or ends that filter.
    pub(super) fn filter_button(self, filter: BoardFilter) -> AnyView {
        let name = label(&filter.value, self.board_state.zone());
        let action = format!("Filter by {name}");
        let is_pressed = self.is_filtered_by(&filter).to_string();
        view! {
            <button type="button" class="ask group-filter" aria-label=action.clone() title=action aria-pressed=is_pressed on:click=move |_| self.board_state.toggle_filter(&filter)>{name}</button>
        }
        .into_any()
    }

    pub(super) fn explain(self, figure: TileFigure) {
        let asked = Some(SelectedFigure { tile: self.index, figure });
        if asked == self.board_state.asked.get_untracked() {
            return self.board_state.close();
        } else if self.board_state.draft.with_untracked(Option::is_none) {
            self.board_state.open_menu(None);
        }
        self.board_state.select(asked);
        focus_later("drawer");
    }

    fn label_style(self, tile: &TileSpec, now: i64) -> LabelStyle {
        let apart = if matches!(tile.size, Size::Small | Size::Medium) { 36.0 } else { 12.0 };
        LabelStyle { unit: tile.shown_unit(), apart, ahead: self.board_state.zone().ahead(now) }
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

fn exact_text(figure: &Figure) -> String {
    figure.value.map_or_else(|| "–".to_owned(), |value| value.to_string())
}

fn filter_of(tile: &TileSpec, figure: &Figure) -> Option<BoardFilter> {
    Some(BoardFilter::new(tile.split_by()?, figure.group.as_ref()?))
}

/// Draws the change of a number since the range before, or says why there is none.
fn change(slot: Slot, tile: &TileSpec, shown: &ShownTile) -> Option<AnyView> {
    let is_present = is_present(slot.board_state, shown);
    let earlier = earlier_name(shown.choice.span(), shown.period, &shown.range_ms, is_present);
    let words = match shown.comparison {
        Some(Comparison::Known { now, before, .. }) => {
            let icon = now.partial_cmp(&before).filter(|order| order.is_ne());
            let icon = icon.map(|order| if order.is_gt() { Icon::Rise } else { Icon::Fall }.draw());
            view! { {icon}<b>{difference(tile, now, before)}</b><span>{format!(" vs {earlier}")}</span> }.into_any()
        }
        Some(Comparison::NotCovered { .. }) => {
            view! { <span>{format!("The log does not cover {earlier}")}</span> }.into_any()
        }
        None if shown.is_pending() => {
            view! { <span>{format!("Comparing with {earlier}…")}</span> }.into_any()
        }
        None => return None,
    };
    let drawn = view! {
        <button type="button" class="ask tile-change" title="Why?" aria-busy=shown.is_pending().to_string() on:click=move |_| slot.explain(TileFigure::Group(None))>{words}</button>
    };
    Some(drawn.into_any())
}

fn number(
    slot: Slot,
    tile: &TileSpec,
    line: &Series,
    earlier_points: &[Point],
    shown: &ShownTile,
) -> AnyView {
    let unit = tile.shown_unit();
    let (most, rest) =
        line.figure.value.map_or(("–".to_owned(), String::new()), |it| parts(it, unit));
    let is_open =
        slot.board_state.asked.with(|it| it.as_ref().is_some_and(|it| it.tile == slot.index));
    let delta = change(slot, tile, shown);
    let spark = SparklineShape::new(&line.points, earlier_points).map(|spark| {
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
fn key(slot: Slot, tile: &TileSpec, lines: &[Series], rest: u64, colours: &[usize]) -> AnyView {
    let whole =
        if tile.is_median || tile.measure.per != Divisor::One { "Overall" } else { "Total" };
    let unit = tile.shown_unit();
    let values: Vec<_> = lines.iter().map(|line| exact_text(&line.figure)).collect();
    let values = rounded_column(&values, unit);
    let entry = |(index, Series { figure, .. }): (usize, &Series)| {
        let group = figure.group.clone();
        let name = filter_of(tile, figure).map_or_else(
            || view! { <span class="group-filter">{whole}</span> }.into_any(),
            |it| slot.filter_button(it),
        );
        let value = figure
            .value
            .filter(|_| unit.is_money())
            .map_or_else(|| values[index].clone(), |it| rounded(it, unit));
        view! {
            <span class=format!("chart-entry series-{}", colours[index])>
                {name}": "
                <button type="button" class="ask" title="Over the whole chart. Why?" on:click=move |_| slot.explain(TileFigure::Group(group.clone()))><b>{value}</b></button>
            </span>
        }
    };
    let rest = (0 < rest).then(|| format!("{} more", grouped(rest)));
    view! { <p class="chart-key">{lines.iter().enumerate().map(entry).collect_view()}{rest}</p> }
        .into_any()
}

fn lines(
    slot: Slot,
    lines: &[Series],
    times: Range<i64>,
    window_ms: Option<i64>,
    shown: &ShownTile,
) -> AnyView {
    let now = shown.now_ms;
    let label_style = slot.label_style(&slot.tile.get(), now);
    let Range { start: from, end: to } = times;
    let is_open = now < to && !slot.board_state.store().is_finished();
    // A file may end in the middle of a period. One whose times are the starts of periods has whole ones.
    let last_start = lines.iter().filter_map(|line| line.points.last()).map(|point| point.0).max();
    let is_cut_short = last_start
        .zip(window_ms)
        .is_some_and(|(start, length)| (start + 1..start + length * 6 / 7).contains(&now));
    let open_after = if is_open || is_cut_short { now - window_ms.unwrap_or(0) } else { i64::MAX };
    let mut chart = Chart::of_lines(lines, (from, to), open_after, label_style);
    chart.colours.clone_from(&shown.colours);
    chart.not_yet =
        is_open.then(|| float(now.max(from).abs_diff(from)) / float(to.abs_diff(from)) * 100.0);
    let at = chart.not_yet.unwrap_or(100.0);
    let date = slot.board_state.zone().date(now);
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
            let name = line.figure.group.as_deref().map(|it| label(it, slot.board_state.zone()) + ": ");
            Some(format!("\n{}{}", name.unwrap_or_default(), amount(*value, label_style.unit)))
        };
        let date = slot.board_state.zone().date(moment.max(from));
        let values: String = lines.iter().filter_map(value).collect();
        let place = float(moment.max(from).abs_diff(from)) / float(to.abs_diff(from).max(1)) * 100.0;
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
    let chunk =
        |(text, is_keyword): (String, bool)| view! { <span class:keyword=is_keyword>{text}</span> };
    view! { <pre class="tile-sql" title=sql.to_owned()>{keywords(sql).into_iter().map(chunk).collect_view()}</pre> }.into_any()
}

fn columns(slot: Slot, tile: &TileSpec, columns: &[(i64, Figure)], shown: &ShownTile) -> AnyView {
    let ShownTile { period, now_ms: now, .. } = *shown;
    let starts: Vec<i64> = columns.iter().map(|(start, _)| *start).collect();
    let chosen = starts.iter().position(|start| Some(*start) == slot.pointed.get());
    let index = chosen.unwrap_or(starts.len().saturating_sub(1));
    let Some((start, figure)) = columns.get(index) else { return ().into_any() };
    let start = *start;
    let label_style = slot.label_style(tile, start);
    let bar = |(start, figure): &(i64, Figure)| Bar {
        key: start.to_string(),
        time_ms: Some(start + label_style.ahead),
        value: figure.value.unwrap_or_default(),
        ..Bar::default()
    };
    let page = ChartPage {
        unit_ms: Some(period.length_ms()),
        bars: columns.iter().map(bar).collect(),
        ..ChartPage::default()
    };
    let mut chart = Chart::with_label_style(&page, None, Some(&start.to_string()), label_style);
    let at = chart.pointed.take().map_or(0.0, |pointed| pointed.at);
    let is_open = period.start(now + label_style.ahead) <= start + label_style.ahead
        && !slot.board_state.store().is_finished();
    // A span may begin or end within a week, a month or an hour.
    let end = period.end(start + label_style.ahead);
    let range_end = shown.range_ms.end + slot.board_state.zone().ahead(shown.range_ms.end);
    let is_cut = shown.choice.span().is_some() && (start < shown.range_ms.start || range_end < end);
    let so_far = if is_open {
        " so far"
    } else if is_cut {
        ", in part"
    } else {
        ""
    };
    let name = format!("{}{so_far}", period_name(&slot.board_state.zone().date(start), period));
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
                <b>{name}</b>{format!(": {}", text_of(figure, label_style.unit))}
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
    let unit = tile.shown_unit();
    let texts = rounded_column(&bars.iter().take(room).map(exact_text).collect::<Vec<_>>(), unit);
    let bar = |(figure, text): (Figure, String)| NamedBar {
        name: figure
            .group
            .as_deref()
            .map_or_else(|| measure_name(tile, &[]), |it| label(it, slot.board_state.zone())),
        value: figure.value.unwrap_or_default(),
        text,
        share: figure
            .value
            .zip(whole.filter(|whole| 0.0 < *whole))
            .map(|(value, whole)| value / whole),
        is_pointed: filter_of(tile, &figure).is_some_and(|it| slot.is_filtered_by(&it)),
        filter: filter_of(tile, &figure)
            .map(|it| -> Box<dyn Fn()> { Box::new(move || slot.board_state.toggle_filter(&it)) }),
        explain: Box::new(move || slot.explain(TileFigure::Group(figure.group.clone()))),
    };
    view! {
        {named_bars(bars.into_iter().zip(texts).map(bar).collect())}
        {(0 < rest).then(|| view! { <p class="tile-more">{format!("{} more", grouped(rest))}</p> })}
    }
    .into_any()
}
