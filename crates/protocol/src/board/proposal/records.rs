//! The board for a table whose rows are all in one view, so that a filter or a range reaches every tile.

use alloc::collections::BTreeSet;
use alloc::string::String;
use alloc::vec::Vec;

use everview_core::Engine;

use super::{GENERIC_VIEWS, arranged, history, tile};
use crate::board::plan::table;
use crate::board::{Board, ColumnKind, Divisor, Kind, Measure, Reach, Size, Tile, ViewFacts};
use crate::proposal::{NumberMeaning, RECORDS};

/// The maximum number of groups by which the main chart is split.
const MAX_LINES: usize = 5;

/// Returns the board, if the views have the one that is proposed for a table.
pub(super) fn board(engine: &Engine, views: &[ViewFacts], clock_ms: Option<i64>) -> Option<Board> {
    table(engine, RECORDS).filter(|table| table.key == ["position"])?;
    let view = views.iter().find(|view| view.name == RECORDS)?;
    let mut measures = Vec::new();
    let mut groups = Vec::new();
    for column in view.columns.iter().skip(1).filter(|column| column.name != "time") {
        match column.kind {
            ColumnKind::Amount | ColumnKind::Number => measures.extend(measure(view, &column.name)),
            ColumnKind::Group | ColumnKind::Text => groups.push(column.name.clone()),
            ColumnKind::Unknown => {}
        }
    }
    // A list of people is about their number rather than their age.
    let has_lead = measures.first().is_some_and(|it| it.name() != "age");
    measures.insert(has_lead.into(), view.count());
    let main = &measures[0];
    let history = history(engine, main, clock_ms);
    let split = |by: Option<&String>| Measure { by: by.cloned(), ..main.clone() };

    let average = (main.column.is_some() && main.per == Divisor::One)
        .then(|| Measure { per: Divisor::Rows, ..main.clone() });
    let streams = views.iter().find(|view| view.has_streams && 1 < view.rows).map(ViewFacts::count);
    let numbers = measures.iter().chain(&average).chain(&streams).take(3).map(number).collect();

    let mut charts = Vec::new();
    let lines = |measure: &Measure| tile(Kind::Lines, measure, Reach::EachPeriod, Size::Medium);
    if history.is_some() {
        charts.push(lines(&split(groups.first().filter(|name| has_few_values(engine, name)))));
    }
    let bars = |by| tile(Kind::Bars, &split(Some(by)), Reach::Total, Size::Medium);
    charts.extend(groups.iter().take(4).map(bars));
    let room = 3_usize.saturating_sub(charts.len());
    charts.extend(measures.iter().skip(2).take(room).filter(|_| history.is_some()).map(lines));
    let rows = |measure: Measure| {
        tile(Kind::Table, &Measure { per: Divisor::One, ..measure }, Reach::Total, Size::Full)
    };
    let own = views.iter().filter(|it| it.name != RECORDS && !GENERIC_VIEWS.contains(&&*it.name));
    let mut tables = [main.clone()].into_iter().chain(own.take(2).map(ViewFacts::count)).map(rows);
    if charts.is_empty() {
        charts.extend(tables.next());
    }
    charts[0].size = Size::Large;
    let tiles = arranged(numbers, charts).into_iter().chain(tables).collect();
    Some(Board { name: super::BOARD_NAME.into(), period: history.map(|it| it.period), tiles })
}

/// Returns the total of an amount, and the average of other measures.
fn measure(view: &ViewFacts, column: &str) -> Option<Measure> {
    let per = match NumberMeaning::of(column) {
        NumberMeaning::Label => return None,
        NumberMeaning::Amount(_) => Divisor::One,
        _ => Divisor::Rows,
    };
    Some(Measure { column: Some(column.into()), per, ..view.count() })
}

fn number(measure: &Measure) -> Tile {
    let title = match measure.name().as_str() {
        "total" if measure.per == Divisor::One => "Sum of “total”",
        // Within a range, only the streams that begin in it count.
        "streams" if measure.column.is_none() => "Streams started",
        _ => "",
    };
    Tile { title: title.into(), ..tile(Kind::Number, measure, Reach::Total, Size::Small) }
}

fn has_few_values(engine: &Engine, column: &str) -> bool {
    engine.view(RECORDS).is_some_and(|view| {
        let index = view.columns().iter().position(|name| name == column);
        let values = view.sample(400).filter_map(|row| Some(row[index?].clone()));
        values.collect::<BTreeSet<_>>().len() <= MAX_LINES
    })
}
