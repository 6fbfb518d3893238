//! The board for the views that are proposed for a log. It counts events: over time, by type and by other groups.
//!
//! Those views are either `records`, with a row for each event, or totals such as `events_by_type`. A sum takes the
//! place of the count only if the events have a plain amount in one unit. Otherwise each unit gets a number.

use alloc::collections::BTreeSet;
use alloc::string::String;
use alloc::vec::Vec;

use everview_core::Engine;

use super::{GENERIC_VIEWS, arranged, history, tile};
use crate::board::plan::table;
use crate::board::reader::MAX_LINES;
use crate::board::{BoardSpec, ColumnKind, Kind, Measure, Reach, Size, TileSpec, ViewFacts};
use crate::proposal::{PlainAmount, RECORDS, TOTALS_PREFIX};

/// The maximum number of groups that get a tile.
const MAX_GROUPS: usize = 4;

/// The number of small tiles that fit beside the large one.
const MAX_NUMBERS: usize = 3;

/// The ways to count the events.
struct EventCounts<'a> {
    all: Measure,
    /// The counts by groups, the most telling first.
    grouped: Vec<Measure>,
    /// The views whose rows are listed.
    listed: Vec<&'a ViewFacts>,
}

impl<'a> EventCounts<'a> {
    fn of_records(engine: &Engine, views: &'a [ViewFacts]) -> Option<Self> {
        table(engine, RECORDS).filter(|table| table.key == ["position"])?;
        let view = views.iter().find(|view| view.name == RECORDS)?;
        let groups = view.columns.iter().skip(1).filter(|column| {
            column.name != "time" && matches!(column.kind, ColumnKind::Group | ColumnKind::Text)
        });
        let grouped = groups.map(|by| Measure { by: Some(by.name.clone()), ..view.count() });
        let own =
            views.iter().filter(|it| it.name != RECORDS && !GENERIC_VIEWS.contains(&&*it.name));
        let listed = [view].into_iter().chain(own.take(2)).collect();
        Some(Self { all: view.count(), grouped: grouped.collect(), listed })
    }

    /// Returns none if there are other views too, since those say better what matters.
    fn of_totals(views: &'a [ViewFacts]) -> Option<Self> {
        let is_proposed = |view: &ViewFacts| {
            view.has_column("events")
                && (view.name.starts_with(TOTALS_PREFIX) || GENERIC_VIEWS.contains(&&*view.name))
        };
        let types = views.iter().find(|view| view.name == "events_by_type")?;
        let count = |view: &ViewFacts| Measure { column: Some("events".into()), ..view.count() };
        let grouped = views.iter().filter(|view| 1 < view.rows).filter_map(|view| {
            let by = view.name.strip_prefix(TOTALS_PREFIX).filter(|by| view.has_column(by))?;
            Some(Measure { by: Some(by.into()), ..count(view) })
        });
        views.iter().all(is_proposed).then(|| Self {
            all: count(types),
            grouped: grouped.collect(),
            listed: views.iter().filter(|view| view.has_streams && 1 < view.rows).collect(),
        })
    }
}

/// Returns the board, if the views are like those that are proposed for a log.
pub(super) fn board(
    engine: &Engine,
    views: &[ViewFacts],
    clock_ms: Option<i64>,
) -> Option<BoardSpec> {
    let EventCounts { all, mut grouped, listed } =
        EventCounts::of_records(engine, views).or_else(|| EventCounts::of_totals(views))?;
    grouped.sort_by_key(|it| it.by.as_deref() != Some("type"));
    let amount = PlainAmount::of(engine.log());
    let has_total = |view: &str, name: &String| {
        let mut columns = views.iter().filter(|it| it.name == view).flat_map(|it| &it.columns);
        columns.any(|it| it.name == *name && !it.has_mixed_units)
    };
    let preselected = |count: &Measure| {
        let whole = amount.whole.iter().find(|name| has_total(&count.view, name));
        Measure { column: whole.or(count.column.as_ref()).cloned(), ..count.clone() }
    };
    let main = preselected(&all);
    let history = history(engine, &main, clock_ms);

    let streams = views.iter().find(|view| view.has_streams && 1 < view.rows).map(ViewFacts::count);
    let parts = amount.parts.iter().filter(|name| has_total(&all.view, name));
    let parts = parts.map(|name| Measure { column: Some(name.clone()), ..all.clone() });
    let numbers = [main.clone(), all.clone()].into_iter().chain(parts).chain(streams);
    let mut numbers: Vec<_> = numbers.map(|measure| number(&measure)).collect();
    numbers.dedup();
    numbers.truncate(MAX_NUMBERS);

    let mut charts = Vec::new();
    if history.is_some() {
        // The lines of only some groups would hide a part of the events.
        let split = grouped.first().filter(|it| has_few_groups(engine, it)).unwrap_or(&all);
        charts.push(tile(Kind::Lines, &preselected(split), Reach::EachPeriod, Size::Medium));
    }
    let bars = |count| tile(Kind::Bars, &preselected(count), Reach::Total, Size::Medium);
    charts.extend(grouped.iter().take(MAX_GROUPS).map(bars));
    let mut tables = listed.into_iter().map(|view| {
        let column = main.column.clone().filter(|name| view.has_column(name));
        tile(Kind::Table, &Measure { column, ..view.count() }, Reach::Total, Size::Full)
    });
    if charts.is_empty() {
        charts.extend(tables.next());
    }
    charts.first_mut()?.size = Size::Large;
    let tiles = arranged(numbers, charts).into_iter().chain(tables).collect();
    Some(BoardSpec { name: super::BOARD_NAME.into(), period: history.map(|it| it.period), tiles })
}

fn number(measure: &Measure) -> TileSpec {
    let title = match measure.name().as_str() {
        "total" => "Sum of “total”",
        // Within a range, only the streams that begin in it count.
        "streams" if measure.column.is_none() => "Streams started",
        _ => "",
    };
    TileSpec {
        title: String::from(title),
        ..tile(Kind::Number, measure, Reach::Total, Size::Small)
    }
}

fn has_few_groups(engine: &Engine, measure: &Measure) -> bool {
    engine.view(&measure.view).is_some_and(|view| {
        let index = view.columns().iter().position(|name| Some(name) == measure.by.as_ref());
        let values = view.sample(400).filter_map(|row| Some(row[index?].clone()));
        values.collect::<BTreeSet<_>>().len() <= MAX_LINES
    })
}
