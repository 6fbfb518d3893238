//! Draws the content of a tile.

use everview_protocol::board::{
    Figure, Kind, Period, Point, Reach, Series, Size, TableRow, Tile, TileContent, TileTable, Unit,
};
use everview_protocol::session::{Bar, ChartPage};
use leptos::prelude::*;
use wasm_bindgen::JsCast as _;
use web_sys::{Element, KeyboardEvent, MouseEvent};

use super::Floating;
use super::reading::TileReading;
use super::tile::Slot;
use super::why::Explained;
use crate::component::badge::{Badge, Tone};
use crate::component::chart::{NamedBar, draw, named_bars};
use crate::component::icon::Icon;
use crate::model::address::Page;
use crate::model::axis::float;
use crate::model::board::{difference, earlier, keywords, measure_name, unit_of};
use crate::model::chart::lines::{End, Spark};
use crate::model::chart::{Chart, Lettering};
use crate::model::date::{DAY_MS, Date};
use crate::model::format::grouped;
use crate::model::unit::{amount, capital, cell, change, parts, rounded, words};

pub(super) fn content(slot: Slot) -> AnyView {
    let tile = slot.tile.get();
    let note = |text: &'static str| view! { <p class="tile-note">{text}</p> }.into_any();
    let Some(TileReading { shown, time_ms, period, .. }) = slot.content.get() else {
        return note("…");
    };
    let now = time_ms.unwrap_or_default();
    match shown {
        TileContent::Later
            if slot
                .desk
                .store()
                .session
                .with_untracked(|it| it.as_ref().is_some_and(|it| it.is_remote)) =>
        {
            note("This needs the log, which this tab does not have yet.")
        }
        TileContent::Later => note("…"),
        TileContent::Problem(problem) => {
            let word = Signal::stored("Nothing to show".to_owned());
            view! { <div class="tile-note"><Badge tone=Signal::stored(Tone::Warn) word /><p>{problem}</p></div> }.into_any()
        }
        TileContent::Number { line, earlier, before } => {
            number(slot, &tile, &line, (earlier, &before), period)
        }
        TileContent::Lines { lines, .. } if lines.is_empty() => note("No rows at this moment."),
        TileContent::Lines { times, lines: all, .. } => {
            lines(slot, &tile, &all, (times, now), period)
        }
        TileContent::Columns(all) => columns(slot, &tile, &all, period),
        TileContent::Bars { bars, .. } if bars.is_empty() => note("No rows at this moment."),
        TileContent::Bars { bars: all, rest, whole } => bars(slot, &tile, all, rest, whole),
        TileContent::Table(rows) => table(slot, &tile, rows),
    }
}

impl Slot {
    fn explain(self, asked: Explained) {
        self.desk.toggle(self.index, Floating::Why(asked));
    }

    fn look(self, tile: &Tile, now: i64) -> Lettering {
        let apart = if matches!(tile.size, Size::Small | Size::Medium) { 26.0 } else { 9.0 };
        let line_height = if tile.size == Size::Large { 11.0 } else { 17.0 };
        Lettering { unit: unit_of(tile), apart, line_height, ahead: self.desk.zone().ahead(now) }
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
    tile: &Tile,
    line: &Series,
    then: (Option<f64>, &[Point]),
    period: Period,
) -> AnyView {
    let unit = unit_of(tile);
    let (most, rest) =
        line.figure.value.map_or(("–".to_owned(), String::new()), |it| parts(it, unit));
    let is_open = slot
        .desk
        .floating
        .with(|it| matches!(it, Some((at, Floating::Why(_))) if *at == slot.index));
    let delta = line.figure.value.zip(then.0).map(|(now, before)| {
        let icon = now.partial_cmp(&before).filter(|order| order.is_ne());
        view! {
            <p class="tile-change" title=format!("Compared with {}", earlier(period))>
                {icon.map(|order| if order.is_gt() { Icon::Rise } else { Icon::Fall }.draw())}
                <b>{difference(tile, now, before)}</b>
                <span>{format!(" from {}", amount(before, unit))}</span>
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
            <button type="button" class="ask tile-value" title="Why?" aria-expanded=is_open.to_string() on:click=move |_| slot.explain(Explained::Group(None))>
                {most}<small>{rest}</small>
            </button>
            {delta}
            {spark}
        </div>
    }
    .into_any()
}

fn lines(
    slot: Slot,
    tile: &Tile,
    lines: &[Series],
    (times, now): ((i64, i64), i64),
    period: Period,
) -> AnyView {
    let (look, (from, to)) = (slot.look(tile, now), times);
    // The names stand behind the playhead, so they need room also at the end.
    let latest = if tile.reach == Reach::Period { now } else { to };
    let to = to.max(latest + (latest - from) / 4);
    let chart = Chart::of_lines(lines, (from, to), now, look);
    let (at, date) = (chart.not_yet.unwrap_or_default(), slot.desk.zone().date(now));
    let flag = match () {
        () if 3 * DAY_MS < to - from => date.short(),
        () if period == Period::Minute => date.clock.clone(),
        () => date.minute().to_owned(),
    };
    let end = |(index, (line, end)): (usize, (&Series, &End))| {
        let group = line.figure.group.clone();
        let name = group.clone().unwrap_or_else(|| measure_name(&tile.measure));
        view! {
            <i class=format!("chart-dot series-{index}") style:--top=format!("{:.1}%", end.top)></i>
            <button type="button" class="ask chart-end" title=format!("{name}: why?") style:--top=format!("{:.1}%", end.name_top) on:click=move |_| slot.explain(Explained::Group(group.clone()))>
                <span>{name.clone()}</span>" "<b>{line.figure.value.map_or_else(|| "–".to_owned(), |value| rounded(value, look.unit))}</b>
            </button>
        }
    };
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
                <span class="chart-now" aria-hidden="true"><b>{flag}</b></span>
                {lines.iter().zip(&chart.ends).enumerate().map(end).collect_view()}
            </div>
        </div>
    }
    .into_any()
}

/// Returns the name of the period that begins at a date.
fn period_name(start: &Date, period: Period) -> String {
    match period {
        Period::Minute | Period::Hour => start.minute().to_owned(),
        Period::Day => {
            start.long().rsplit_once(' ').map(|(day, _)| day.to_owned()).unwrap_or_default()
        }
        Period::Week => format!("Week of {}", start.short()),
        Period::Month => format!("{} {}", start.month_name(), start.year),
        Period::Year => start.year.clone(),
    }
}

fn columns(slot: Slot, tile: &Tile, columns: &[(i64, Figure)], period: Period) -> AnyView {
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
    let so_far = if index + 1 == starts.len() { " so far" } else { "" };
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
    let explain = move |_| slot.explain(Explained::Column(start));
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

fn bars(slot: Slot, tile: &Tile, bars: Vec<Figure>, rest: u64, whole: Option<f64>) -> AnyView {
    let room = match tile.size {
        Size::Small => 2,
        Size::Medium | Size::Wide | Size::Full => 7,
        Size::Large => 12,
    };
    let rest = rest + bars.len().saturating_sub(room) as u64;
    let bar = |figure: Figure| NamedBar {
        name: figure.group.clone().unwrap_or_else(|| measure_name(&tile.measure)),
        value: figure.value.unwrap_or_default(),
        text: text_of(&figure, unit_of(tile)),
        share: figure
            .value
            .zip(whole.filter(|whole| 0.0 < *whole))
            .map(|(value, whole)| value / whole),
        is_pointed: false,
        explain: Box::new(move || slot.explain(Explained::Group(figure.group.clone()))),
    };
    view! {
        {named_bars(bars.into_iter().take(room).map(bar).collect())}
        {(0 < rest).then(|| view! { <p class="tile-more">{format!("and {} more", grouped(rest))}</p> })}
    }
    .into_any()
}

fn table(slot: Slot, tile: &Tile, TileTable { columns, rows, total }: TileTable) -> AnyView {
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
                    return slot.explain(Explained::Cell(number, column.clone()));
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
    let code = |(text, is_keyword)| view! { <span class:keyword=is_keyword>{text}</span> };
    let is_cut = (rows.len() as u64) < total || shown.len() < columns.len();
    let page = Page::View(view.clone());
    let href =
        move || slot.desk.store().address.with(|address| address.on(page.clone()).to_string());
    let foot = match () {
        () if total == 0 => view! { <p class="tile-more">"No rows at this moment."</p> }.into_any(),
        () if is_cut && !is_query => view! { <a class="tile-more" href=Signal::derive(href)>{format!("All {}", grouped(total))}</a> }.into_any(),
        () => ().into_any(),
    };
    let pieces: Vec<(String, bool)> = if is_query { keywords(&tile.sql) } else { Vec::new() };
    view! {
        {is_query.then(|| view! { <pre class="tile-sql" title=tile.sql.clone()>{pieces.into_iter().map(code).collect_view()}</pre> })}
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
