//! The board that is proposed for some views: up to three numbers beside a chart or list, and four tiles below.
//!
//! `events` handles the views that are themselves proposed. For views that somebody has written, the choice is
//! heuristic: it ranks the sums and counts that they offer. `title` names the measures whose column names would
//! mislead.

mod events;
#[cfg(test)]
mod tests;
mod title;

use alloc::string::String;
use alloc::vec::Vec;
use core::cmp::Reverse;

use everview_core::{Engine, RollupKind, View};

use super::plan::{TilePlan, rollup};
use super::times::{log_sample, time_at, time_columns, usual_span};
use super::{
    BoardSpec, ColumnKind, Divisor, Kind, Measure, Period, Reach, Size, TileSpec, TileTime, Unit,
    ViewFacts,
};
use crate::proposal::GENERIC_VIEWS;
use title::{CountedPart, titled};

const BOARD_NAME: &str = "Main board";

/// The names of columns whose groups are the steps that a row goes through.
const STEPS: [&str; 5] = ["status", "state", "stage", "phase", "last_type"];

impl ViewFacts {
    /// Returns the names of the columns of a kind.
    pub fn named(&self, kind: ColumnKind) -> impl Iterator<Item = &str> {
        self.columns.iter().filter(move |it| it.kind == kind).map(|it| it.name.as_str())
    }

    /// Returns the measure that the view is most likely about.
    pub fn measure(&self) -> Measure {
        let money = self.amounts().find(|name| Unit::of_column(name).is_money());
        let column = money.or_else(|| self.amounts().next());
        Measure { column: column.map(Into::into), by: self.group(), ..self.count() }
    }

    /// Returns the columns whose totals mean something: no sums that only serve an average, or that mix units.
    fn amounts(&self) -> impl Iterator<Item = &str> {
        let amounts =
            self.columns.iter().filter(|it| it.kind == ColumnKind::Amount && !it.has_mixed_units);
        amounts.map(|it| it.name.as_str()).filter(|name| {
            !self.columns.iter().any(|it| it.name.strip_prefix("average_") == Some(name))
        })
    }

    fn has_column(&self, name: &str) -> bool {
        self.columns.iter().any(|column| column.name == name)
    }

    fn count(&self) -> Measure {
        Measure { view: self.name.clone(), ..Measure::default() }
    }

    fn group(&self) -> Option<String> {
        self.named(ColumnKind::Group).min_by_key(|name| *name == "key").map(Into::into)
    }
}

/// Returns true if a measure only counts the rows of another view again, as `n` of `COUNT(*) AS n` does.
fn is_recount(engine: &Engine, measure: &Measure) -> bool {
    let rollup = rollup(engine, &measure.view).filter(|rollup| rollup.filter.is_none());
    let column = rollup.as_ref().and_then(|it| it.column(measure.column.as_deref()?));
    column.is_some_and(|column| column.kind == RollupKind::Sum("1".into()))
}

fn is_money(measure: &Measure) -> bool {
    measure.column.as_deref().is_some_and(|column| Unit::of_column(column).is_money())
}

/// Returns the sums and counts that the views offer, the most telling first and each name once.
fn sums<'a>(engine: &Engine, views: &'a [ViewFacts]) -> Vec<(&'a ViewFacts, Measure)> {
    let mut sums = Vec::new();
    // The sum of the first rows of an order means little.
    for view in views.iter().filter(|view| !view.is_ranking) {
        let sum = |name: Option<&str>| {
            (view, Measure { column: name.map(Into::into), by: view.group(), ..view.count() })
        };
        let is_counted = view.has_streams || view.amounts().next().is_none();
        sums.extend(is_counted.then(|| sum(None)));
        sums.extend(view.amounts().map(Some).map(sum));
    }
    sums.retain(|(_, measure)| !is_recount(engine, measure));
    // Somebody has written a view that sums up because that sum matters.
    let has_money = sums.iter().any(|(view, measure)| !view.has_streams && is_money(measure));
    sums.sort_by_key(|(view, measure)| {
        let is_derived = engine.view(&view.name).is_some_and(View::is_derived);
        let is_obscure = matches!(CountedPart::of(engine, measure), Some(CountedPart::InView(_)));
        match measure.column {
            Some(_) if is_obscure && !is_money(measure) => (3, Reverse(1)),
            Some(_) if is_money(measure) && !(has_money && view.has_streams) => {
                (0, Reverse(measure.by.is_some().into()))
            }
            Some(_) if !view.has_streams => (1, Reverse(measure.by.is_some().into())),
            None if !is_derived => (2, Reverse(view.rows)),
            _ => (3, Reverse(0)),
        }
    });
    let mut names = Vec::new();
    sums.retain(|(_, measure)| {
        let name = (measure.name(), CountedPart::of(engine, measure));
        let is_new = !names.contains(&name);
        names.push(name);
        is_new
    });
    sums
}

fn tile(kind: Kind, measure: &Measure, reach: Reach, size: Size) -> TileSpec {
    TileSpec { kind, measure: measure.clone(), reach, size, ..TileSpec::default() }
}

/// Returns the time by which a measure would be put into periods, and the view that has it.
fn time_basis(engine: &Engine, measure: &Measure) -> Option<(TileTime, String)> {
    let tile = tile(Kind::Number, measure, Reach::Period, Size::Small);
    let plan = TilePlan::of(engine, &tile).ok()?;
    Some((plan.times(engine, &tile).into_iter().next()?, plan.view))
}

/// The times of a measure that are worth a chart.
struct ChartableSpan {
    period: Period,
    last_ms: i64,
    /// True if they cover several periods.
    is_long: bool,
}

fn history(engine: &Engine, measure: &Measure, clock_ms: Option<i64>) -> Option<ChartableSpan> {
    let now = clock_ms.or_else(|| time_at(engine.log(), engine.head()))?;
    let mut times = match time_basis(engine, measure)? {
        (TileTime::Events, _) => log_sample(engine.log()),
        (TileTime::Column(name), view) => {
            time_columns(engine.view(&view)?, None).into_iter().find(|it| it.name == name)?.sample
        }
    };
    times.retain(|time| *time <= now);
    let last_ms = *times.iter().max()?;
    // Monthly figures would be spikes between empty weeks.
    let begins_all = |period: &Period| times.iter().all(|time| period.start(*time) == *time);
    let resolution = [Period::Year, Period::Month, Period::Day].into_iter().find(begins_all);
    let span = usual_span(times)?;
    // A chart reaches up to now. Beside a real clock, minutes would be over before anybody has looked.
    let shortest = if clock_ms.is_some() { Period::Hour } else { Period::Minute };
    let period = Period::of_span(now - span.from);
    let period = resolution.filter(|it| period.length_ms() < it.length_ms()).unwrap_or(period);
    let is_long = 2 * period.length_ms().max(shortest.length_ms()) <= span.to - span.from;
    (span.from < span.to).then_some(ChartableSpan { period, last_ms, is_long })
}

/// Returns a board for some views. It shows the present period if money is coming in, and otherwise totals.
pub(super) fn propose(
    engine: &Engine,
    views: &[ViewFacts],
    is_live: bool,
    clock_ms: Option<i64>,
) -> BoardSpec {
    // The views of an alert only serve its webhook.
    let views: Vec<_> = views.iter().filter(|it| !it.has_column("alert_value")).cloned().collect();
    if let Some(board) = events::board(engine, &views, clock_ms) {
        return board;
    }
    let mut board = BoardSpec { name: BOARD_NAME.into(), ..BoardSpec::default() };
    // With a single row, the views that every log gets say nothing.
    let is_specific = |view: &&ViewFacts| view.rows != 1 || !GENERIC_VIEWS.contains(&&*view.name);
    let specific: Vec<_> = views.iter().filter(is_specific).cloned().collect();
    let views =
        if specific.is_empty() { &views[views.len().saturating_sub(1)..] } else { &specific };
    let sums = sums(engine, views);
    let Some((view, main)) = sums.first() else { return board };
    // A count is worth a chart from its first minute on, so that a new application has one.
    let history = history(engine, main, clock_ms).filter(|it| it.is_long || main.column.is_none());
    board.period = history.as_ref().map(|it| it.period).or(clock_ms.map(|_| Period::Day));
    let is_recent =
        |it: &ChartableSpan| clock_ms.is_none_or(|now| now - it.last_ms < it.period.length_ms());
    let is_current = is_live && is_money(main) && history.as_ref().is_some_and(is_recent);
    let mut numbers = Vec::from([main.clone()]);
    let count = view.amounts().find(|name| !Unit::of_column(name).is_money());
    if let Some(count) = count.filter(|_| is_money(main)) {
        let per = if view.has_streams { Divisor::Rows } else { Divisor::Column(count.into()) };
        numbers.push(Measure { per, ..main.clone() });
    }
    numbers.extend(sums.iter().skip(1).map(|(_, measure)| measure.clone()));
    let numbers = numbers.iter().take(3).map(|measure| {
        let is_dated = is_current && time_basis(engine, measure) == time_basis(engine, main);
        tile(
            Kind::Number,
            measure,
            if is_dated { Reach::Period } else { Reach::Total },
            Size::Small,
        )
    });
    let large = match () {
        () if is_current => tile(Kind::Lines, main, Reach::Period, Size::Large),
        () if history.is_some() => tile(Kind::Lines, main, Reach::EachPeriod, Size::Large),
        () if main.by.is_some() && !view.has_streams => {
            tile(Kind::Bars, main, Reach::Total, Size::Large)
        }
        () => tile(Kind::Table, main, Reach::Total, Size::Large),
    };
    let mut others = Vec::from([large]);
    for tile in below(engine, views, main, history.is_some_and(|it| it.is_long)) {
        let is_same = |it: &TileSpec| it.kind == tile.kind && it.measure.view == tile.measure.view;
        let is_repeated =
            |it: &TileSpec| is_same(it) && (it.kind == Kind::Table || it.measure == tile.measure);
        if others.len() < 5 && !others.iter().any(is_repeated) {
            others.push(tile);
        }
    }
    let tiles = arranged(numbers.collect(), others).into_iter().map(|tile| titled(engine, tile));
    BoardSpec { tiles: tiles.collect(), ..board }
}

/// Gives tiles the order and the sizes with which they fill rows of four columns. `others` begin with the main one.
fn arranged(mut tiles: Vec<TileSpec>, mut others: Vec<TileSpec>) -> Vec<TileSpec> {
    let main = others.remove(0);
    if tiles.len() == 3 {
        // It is as high as three numbers.
        tiles.insert(1, main);
    } else if tiles.len() == 2 && !others.is_empty() {
        // The second number goes below the first.
        tiles.splice(1..1, [TileSpec { size: Size::Wide, ..main }, others.remove(0)]);
    } else {
        tiles.extend((tiles.len() == 1 && !others.is_empty()).then(|| others.remove(0)));
        let size = if tiles.len() == 1 { Size::Wide } else { Size::Medium };
        tiles = tiles.into_iter().map(|tile| TileSpec { size, ..tile }).collect();
        tiles.push(TileSpec { size: Size::Wide, ..main });
    }
    let sizes: &[Size] = match others.len() {
        1 => &[Size::Full],
        2 => &[Size::Wide, Size::Wide],
        3 => &[Size::Medium, Size::Wide],
        _ => &[],
    };
    others.iter_mut().zip(sizes).for_each(|(tile, size)| tile.size = *size);
    tiles.extend(others);
    tiles
}

/// Returns the tiles for the row below the chart, the most telling first.
fn below(engine: &Engine, views: &[ViewFacts], main: &Measure, has_history: bool) -> Vec<TileSpec> {
    let medium = |kind, measure: &Measure| tile(kind, measure, Reach::Total, Size::Medium);
    let mut streams: Vec<_> = views.iter().filter(|view| view.has_streams).collect();
    streams.sort_by_key(|view| view.name != main.view);
    let steps = streams.iter().find_map(|view| {
        let by = view.named(ColumnKind::Group).find(|name| STEPS.contains(name))?;
        Some(Measure { by: Some(by.into()), ..view.count() })
    });
    let grouped =
        views.iter().filter(|view| !view.is_ranking && !view.has_streams).map(ViewFacts::measure);
    let grouped =
        grouped.filter(|it| it.column.is_some() && !is_recount(engine, it)).chain([main.clone()]);
    let counted = views.iter().filter(|view| view.name == main.view && main.column.is_none());
    let counts = counted
        .flat_map(|view| view.named(ColumnKind::Group))
        .map(|by| Measure { by: Some(by.into()), ..main.clone() });
    let grouped = steps.into_iter().chain(grouped).chain(counts).filter(|it| it.by.is_some());
    let mut bars = grouped.map(|measure| medium(Kind::Bars, &measure));
    let listed =
        views.iter().filter(|view| view.is_ranking).chain(streams.iter().copied()).chain(views);
    let mut tables = listed.map(|view| {
        medium(Kind::Table, &if view.is_ranking { view.count() } else { view.measure() })
    });
    let mut tiles: Vec<TileSpec> = bars.next().into_iter().collect();
    tiles.extend(has_history.then(|| tile(Kind::Columns, main, Reach::Period, Size::Medium)));
    tiles.extend(tables.next());
    tiles.extend(bars.chain(tables));
    tiles
}
