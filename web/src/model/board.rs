//! The words of tiles, and how changes of boards by two people come together.

use everview_protocol::board::{
    Board, ColumnKind, Divisor, Kind, Measure, Period, Reach, Size, Tile, Unit, ViewFacts,
};

use super::date::Date;
use super::unit::{amount, capital, change, words};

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

/// Returns the unit of a tile.
pub(crate) fn unit_of(tile: &Tile) -> Unit {
    tile.unit.or(tile.measure.column.as_deref().map(Unit::of_column)).unwrap_or_default()
}

/// Returns the name of a measure without its groups: `revenue per order`.
pub(crate) fn measure_name(measure: &Measure) -> String {
    let name = words(&measure.name());
    match &measure.per {
        Divisor::One => name,
        Divisor::Rows => format!("average {name}"),
        Divisor::Column(other) => {
            let other = words(other);
            format!("{name} per {}", other.strip_suffix('s').unwrap_or(&other))
        }
    }
}

/// Returns the time over which a line shows growth: `hour`, `5 minutes`.
pub(crate) fn window_name(window_ms: i64) -> String {
    let mut exact = Period::ALL.into_iter().take(4);
    match exact.find(|period| period.length_ms() == window_ms) {
        Some(period) => period.name().to_owned(),
        None if window_ms < 60_000 => format!("{} seconds", window_ms / 1_000),
        None if window_ms < 3_600_000 => format!("{} minutes", window_ms / 60_000),
        None => format!("{} days", window_ms / 86_400_000),
    }
}

/// Returns the title of a tile: its own, or one that names what it shows.
pub(crate) fn title(tile: &Tile, period: Period, window_ms: Option<i64>) -> String {
    let name = measure_name(&tile.measure);
    let by = |sign: &str| tile.measure.by.as_ref().map(|by| format!("{sign} by {}", words(by)));
    let window = window_ms.filter(|_| tile.measure.per == Divisor::One).map(window_name);
    capital(&match (tile.kind, window) {
        _ if !tile.title.is_empty() => return tile.title.clone(),
        (Kind::Number, _) => name,
        (Kind::Lines, Some(window)) => {
            format!("{name} per {window}{}", by(",").unwrap_or_default())
        }
        (Kind::Lines | Kind::Bars, _) => name + &by("").unwrap_or_default(),
        (Kind::Columns, _) => format!("{name} by {}", period.name()),
        (Kind::Table, _) => words(&tile.measure.view),
        (Kind::Query, _) => "query".to_owned(),
    })
}

/// Returns the time since which a number has grown, from the date at which its period began.
pub(crate) fn since(start: Option<&Date>, period: Period) -> String {
    match (start, period) {
        (None, _) => "in total".to_owned(),
        (Some(start), Period::Minute | Period::Hour) => format!("since {}", start.minute()),
        (Some(_), Period::Day) => "since midnight".to_owned(),
        (Some(start), _) => format!("since {}", start.short()),
    }
}

/// Returns the moment with which numbers are compared: `an hour earlier`.
pub(crate) fn earlier(period: Period) -> String {
    format!("{} {} earlier", if period == Period::Hour { "an" } else { "a" }, period.name())
}

/// Returns the change of a number: in percent if it is a sum that was above zero.
pub(crate) fn difference(tile: &Tile, now: f64, earlier: f64) -> String {
    let (unit, by) = (unit_of(tile), now - earlier);
    let is_relative =
        tile.measure.per == Divisor::One && 0.0 < earlier && by.abs() < 10.0 * earlier;
    match () {
        () if by == 0.0 => format!("±{}", amount(0.0, unit)),
        () if is_relative && !matches!(unit, Unit::Percent | Unit::Share) => {
            change(by / earlier, Unit::Share)
        }
        () => change(by, unit),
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
    all.extend(numbers().map(|name| measure(Some(name), Divisor::Rows)));
    for name in amounts().take(6) {
        let others =
            amounts().take(6).filter(|other| *other != name && !Unit::of_column(other).is_money());
        all.extend(others.map(|other| measure(Some(name), Divisor::Column(other.into()))));
    }
    all
}

/// Changes the kind of a tile, and its size if the old one does not suit.
pub(crate) fn set_kind(tile: &mut Tile, kind: Kind) {
    tile.size = match (tile.size, kind) {
        (Size::Small, Kind::Lines | Kind::Query) => Size::Wide,
        (_, Kind::Number) => Size::Small,
        (Size::Small, _) => Size::Medium,
        (size, _) => size,
    };
    if kind == Kind::Columns && tile.kind != kind {
        tile.reach = Reach::Period;
    }
    if kind == Kind::Query && tile.sql.is_empty() {
        tile.sql = format!("SELECT * FROM {}", tile.measure.view);
    }
    tile.kind = kind;
}

/// Returns a name that no board has.
pub(crate) fn free_name(boards: &[Board]) -> String {
    let mut names = (2..=boards.len() + 2).map(|number| format!("Board {number}"));
    names.find(|name| boards.iter().all(|board| board.name != *name)).unwrap_or_default()
}

/// Joins two changes of `base`. Returns the boards, and the names of those that both have changed
/// in different ways. These are taken from `first`.
pub(crate) fn merge(
    base: &[Board],
    first: &[Board],
    second: &[Board],
) -> (Vec<Board>, Vec<String>) {
    let (mut boards, mut disputed, mut seen) = (Vec::new(), Vec::new(), Vec::new());
    for Board { name, .. } in first.iter().chain(second) {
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

/// Cuts SQL into pieces, each with true if it is a keyword.
pub(crate) fn keywords(sql: &str) -> Vec<(String, bool)> {
    const KEYWORDS: &str = "SELECT FROM WHERE GROUP BY ORDER HAVING LIMIT JOIN LEFT ON AS AND OR NOT IN \
                            IS NULL DESC ASC DISTINCT CASE WHEN THEN ELSE END UNION ALL WITH COUNT \
                            SUM AVG MIN MAX";
    let is_letter = |sign: char| sign.is_alphanumeric() || sign == '_';
    let (mut pieces, mut rest) = (Vec::<(String, bool)>::new(), sql);
    while let Some(first) = rest.chars().next() {
        let end = match first {
            '\'' | '"' => rest[1..].find(first).map(|end| end + 2),
            _ if is_letter(first) => rest.find(|sign| !is_letter(sign)),
            _ => Some(first.len_utf8()),
        };
        let (piece, after) = rest.split_at(end.unwrap_or(rest.len()));
        let is_keyword = KEYWORDS.split(' ').any(|word| word.eq_ignore_ascii_case(piece));
        match pieces.last_mut() {
            Some((last, false)) if !is_keyword => last.push_str(piece),
            _ => pieces.push((piece.to_owned(), is_keyword)),
        }
        rest = after;
    }
    pieces
}
