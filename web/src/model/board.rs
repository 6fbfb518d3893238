//! The titles and labels of tiles, and the three-way merge of boards that two people have changed.

use everview_protocol::board::{
    BoardSpan, BoardSpec, ColumnKind, Divisor, Kind, Measure, Period, Reach, Size, TileSpec,
    TileTime, Unit, ViewFacts,
};

use super::date::Date;
use super::format::counted;
use super::unit::{capital, words};

pub(crate) mod alert;
pub(crate) mod colours;
pub(crate) mod comparison;
pub(crate) mod layout;
pub(crate) mod selector;
#[cfg(test)]
mod tests;

/// The kinds of tiles, with their names.
pub(crate) const KINDS: [(Kind, &str); 6] = [
    (Kind::Number, "Number"),
    (Kind::Lines, "Lines"),
    (Kind::Columns, "Columns"),
    (Kind::Bars, "Bars"),
    (Kind::Table, "Table"),
    (Kind::Query, "SQL"),
];

/// The sizes of tiles, with their names.
pub(crate) const SIZES: [(Size, &str); 5] = [
    (Size::Small, "Small"),
    (Size::Medium, "Medium"),
    (Size::Wide, "Wide"),
    (Size::Large, "Large"),
    (Size::Full, "Full width"),
];

/// Returns true if the values of a column are averages already.
fn is_average(column: &str) -> bool {
    column.split(['_', ' ']).any(|word| ["average", "avg", "mean", "median"].contains(&word))
}

/// Returns the name of a tile's number: `revenue per order`. Its view has a row for each of the `row_groups`.
pub(crate) fn measure_name(tile: &TileSpec, row_groups: &[String]) -> String {
    let name = words(&tile.measure.name());
    let of = if is_average(&name) { "of the " } else { "" };
    let per = if row_groups.is_empty() {
        String::new()
    } else {
        format!(" per {}", words(&row_groups.join(" and ")))
    };
    match &tile.measure.per {
        _ if tile.is_median => format!("median {of}{name}{per}"),
        Divisor::One => name,
        Divisor::Rows => format!("average {of}{name}{per}"),
        Divisor::Column(other) => {
            let other = words(other);
            format!("{name} per {}", other.strip_suffix('s').unwrap_or(&other))
        }
    }
}

/// Returns the title of a tile: its own, or one that names what it shows. A point of its lines covers `window_ms`.
pub(crate) fn title(
    tile: &TileSpec,
    period: Period,
    window_ms: Option<i64>,
    row_groups: &[String],
) -> String {
    let name = measure_name(tile, row_groups);
    let by = |word: &str| tile.split_by().map_or_default(|by| format!(" {word} {}", words(by)));
    let window = Period::ALL.into_iter().find(|period| Some(period.length_ms()) == window_ms);
    capital(&match tile.kind {
        _ if !tile.title.is_empty() => return tile.title.clone(),
        Kind::Lines | Kind::Columns if tile.reach == Reach::Total => {
            format!("{name} so far{}", by("by"))
        }
        Kind::Lines if window_ms.is_some() => {
            format!("{name} by {}{}", window.map_or("second", Period::name), by("and"))
        }
        Kind::Number | Kind::Lines | Kind::Bars => name + &by("by"),
        Kind::Columns => format!("{name} by {}", period.name()),
        Kind::Table => words(&tile.measure.view),
        Kind::Query => "query".to_owned(),
    })
}

/// Returns the name of the period that begins at a date.
pub(crate) fn period_name(start: &Date, period: Period) -> String {
    match period {
        Period::Minute | Period::Hour => format!("{}, {}", start.short(), start.minute()),
        Period::Day => start.long(),
        Period::Week => format!("Week of {}", start.with_year()),
        Period::Month => format!("{} {}", start.month_name(), start.year),
        Period::Year => start.year.clone(),
    }
}

/// Returns the name of some days in a row: `2 Mar to 4 Mar 2026`.
pub(crate) fn days_name(first: &Date, last: &Date) -> String {
    if first.long() == last.long() {
        return first.long();
    }
    let start = if first.year == last.year { first.short() } else { first.with_year() };
    format!("{start} to {}", last.with_year())
}

/// Returns the name of a span that moves with the clock: `last 7 days`.
pub(crate) fn rolling_name(span: &BoardSpan) -> Option<String> {
    let length = match span {
        BoardSpan::LastHours(hours) => counted((*hours).into(), "hour"),
        BoardSpan::LastDays(days) => counted((*days).into(), "day"),
        _ => return None,
    };
    Some(format!("last {length}"))
}

/// Returns the name of the time by which a tile groups.
pub(crate) fn time_name(time: &TileTime) -> String {
    match time {
        TileTime::Events => "event time".to_owned(),
        TileTime::Column(name) => words(name),
    }
}

/// Joins a range and the time that is within it: `placed today`, or `today, by event time`.
pub(crate) fn dated(range: &str, time: &TileTime) -> String {
    let name = time_name(time);
    let stem = name.strip_suffix(" at").or(name.strip_suffix(" on"));
    match stem {
        Some(verb) if verb.ends_with("ed") || ["paid", "sold", "sent", "due"].contains(&verb) => {
            format!("{verb} {range}")
        }
        Some(noun) => format!("{range}, by {noun} time"),
        None => format!("{range}, by {name}"),
    }
}

/// Returns the measures that a view offers, without groups.
pub(crate) fn measures(view: &ViewFacts) -> Vec<Measure> {
    let measure = |column: Option<&str>, per| Measure {
        view: view.name.clone(),
        column: column.map(Into::into),
        per,
        by: None,
    };
    let amounts = || view.named(ColumnKind::Amount);
    let numbers =
        || amounts().chain(view.named(ColumnKind::Number)).chain(view.named(ColumnKind::Unknown));
    let mut all = vec![measure(None, Divisor::One)];
    all.extend(numbers().map(|name| measure(Some(name), Divisor::One)));
    all.extend(
        numbers().filter(|name| !is_average(name)).map(|name| measure(Some(name), Divisor::Rows)),
    );
    for name in amounts().take(6) {
        let others =
            amounts().take(6).filter(|other| *other != name && !Unit::of_column(other).is_money());
        all.extend(others.map(|other| measure(Some(name), Divisor::Column(other.into()))));
    }
    all
}

/// Returns true if a tile works out one number from a column that has several currencies or units.
pub(crate) fn mixes_units(tile: &TileSpec, view: &ViewFacts) -> bool {
    let column = view.columns.iter().find(|it| Some(&it.name) == tile.measure.column.as_ref());
    tile.kind != Kind::Table && column.is_some_and(|it| it.has_mixed_units)
}

/// Changes the kind of a tile, and its size if the old one does not suit. A query begins as the `SELECT` that the tile had.
pub(crate) fn set_kind(tile: &mut TileSpec, kind: Kind, sql: &str) {
    tile.size = match (tile.size, kind) {
        (Size::Small, Kind::Lines | Kind::Query) => Size::Wide,
        (_, Kind::Number) => Size::Small,
        (Size::Small, _) => Size::Medium,
        (size, _) => size,
    };
    if matches!(kind, Kind::Lines | Kind::Columns) && tile.kind != kind {
        tile.reach = Reach::Period;
    }
    if kind == Kind::Query && tile.sql.is_empty() {
        tile.sql = sql.into();
    }
    tile.kind = kind;
}

/// Returns a name that no board has.
pub(crate) fn free_name(boards: &[BoardSpec]) -> String {
    let mut names = (2..=boards.len() + 2).map(|number| format!("Board {number}"));
    names.find(|name| boards.iter().all(|board| board.name != *name)).unwrap_or_default()
}

/// Joins two changes of `base`. Returns the boards, and the names of those that both have changed
/// in different ways. These are taken from `first`.
pub(crate) fn merge(
    base: &[BoardSpec],
    first: &[BoardSpec],
    second: &[BoardSpec],
) -> (Vec<BoardSpec>, Vec<String>) {
    let mut boards = Vec::new();
    let mut disputed = Vec::new();
    let mut seen = Vec::new();
    for BoardSpec { name, .. } in first.iter().chain(second) {
        if seen.contains(&name) {
            continue;
        }
        seen.push(name);
        let [was, one, other] =
            [base, first, second].map(|all| all.iter().find(|it| it.name == *name));
        if one != was && other != was && one != other {
            disputed.push(name.clone());
        }
        boards.extend(if one == was { other } else { one }.cloned());
    }
    (boards, disputed)
}

/// Cuts SQL into chunks, each with true if it is a keyword.
pub(crate) fn keywords(sql: &str) -> Vec<(String, bool)> {
    const KEYWORDS: &str = "SELECT FROM WHERE GROUP BY ORDER HAVING LIMIT JOIN LEFT ON AS AND OR NOT IN \
                            IS NULL DESC ASC DISTINCT CASE WHEN THEN ELSE END UNION ALL WITH COUNT \
                            SUM AVG MIN MAX";
    let is_letter = |sign: char| sign.is_alphanumeric() || "_:".contains(sign);
    let mut chunks = Vec::<(String, bool)>::new();
    let mut rest = sql;
    while let Some(first) = rest.chars().next() {
        let end = match first {
            '\'' | '"' => rest[1..].find(first).map(|end| end + 2),
            _ if is_letter(first) => rest.find(|sign| !is_letter(sign)),
            _ => Some(first.len_utf8()),
        };
        let (token, after) = rest.split_at(end.unwrap_or(rest.len()));
        let is_keyword = KEYWORDS.split(' ').any(|word| word.eq_ignore_ascii_case(token));
        match chunks.last_mut() {
            Some((last, false)) if !is_keyword => last.push_str(token),
            _ => chunks.push((token.to_owned(), is_keyword)),
        }
        rest = after;
    }
    chunks
}
