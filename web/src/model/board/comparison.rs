//! The comparison of a number with the range before, in words.

use core::ops::Range;

use everview_protocol::board::{
    BoardSpan, Divisor, Period, TileComparison, TileContent, TileReading, TileSpec, Unit,
};

use crate::model::date::DAY_MS;
use crate::model::unit::{amount, change};

/// A comparison that can be shown. Times are milliseconds since 1970.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Comparison {
    /// Both numbers, and the times of the earlier one.
    Known { now: f64, before: f64, from_ms: i64, to_ms: i64 },
    /// The log does not reach back to a time.
    NotCovered { from_ms: i64 },
}

impl Comparison {
    pub(crate) fn of(reading: &TileReading) -> Option<Self> {
        let TileContent::Number { line, earlier, .. } = &reading.content else { return None };
        match reading.comparison? {
            TileComparison::NotCovered { from_ms } => Some(Self::NotCovered { from_ms }),
            TileComparison::Known { from_ms, to_ms } => {
                Some(Self::Known { now: line.figure.value?, before: (*earlier)?, from_ms, to_ms })
            }
            _ => None,
        }
    }

    /// Returns the sentences for Why. `is_by_rows` is true if the tile dates rows by a column.
    pub(crate) fn explained(
        self,
        tile: &TileSpec,
        is_by_rows: bool,
        time_name: impl Fn(i64) -> String,
    ) -> String {
        match self {
            Self::NotCovered { from_ms } => format!(
                "There is no comparison, since the log does not reach back to {}.",
                time_name(from_ms)
            ),
            Self::Known { now, before, from_ms, to_ms } => {
                let times = format!("from {} to {}", time_name(from_ms), time_name(to_ms));
                format!(
                    "{} compares {} with {} {times}.{}",
                    difference(tile, now, before),
                    amount(now, tile.shown_unit()),
                    amount(before, tile.shown_unit()),
                    if is_by_rows {
                        " Those rows count as they are now, not as they were then."
                    } else {
                        ""
                    },
                )
            }
        }
    }
}

/// Returns the name of the range before one: `yesterday`. `is_present` is true if a real clock is within it.
pub(crate) fn earlier_name(
    span: Option<&BoardSpan>,
    period: Period,
    range_ms: &Range<i64>,
    is_present: bool,
) -> String {
    let days = (range_ms.end - range_ms.start + DAY_MS / 2) / DAY_MS;
    match (span, period) {
        (None, Period::Day) if is_present => "yesterday".to_owned(),
        (None, Period::Week | Period::Month | Period::Year) if is_present => {
            format!("last {}", period.name())
        }
        (None, _) => format!("the {} before", period.name()),
        (Some(BoardSpan::LastHours(1)), _) => "the hour before".to_owned(),
        (Some(BoardSpan::LastHours(hours)), _) => format!("the {hours} hours before"),
        _ if days == 1 => "the day before".to_owned(),
        _ => format!("the {days} days before"),
    }
}

/// Returns the change of a number: in percent if it is a sum that was above zero.
pub(crate) fn difference(tile: &TileSpec, now: f64, earlier: f64) -> String {
    let unit = tile.shown_unit();
    let by = now - earlier;
    let is_relative = tile.measure.per == Divisor::One
        && !tile.is_median
        && !matches!(unit, Unit::Percent | Unit::Share)
        && 0.0 < earlier
        && by.abs() < 10.0 * earlier;
    let percent = (by / earlier * 100.0).abs();
    match () {
        () if by == 0.0 => format!("±{}", amount(0.0, unit)),
        // −100 % would say that nothing is left.
        () if is_relative && 10.0 <= percent && !(99.5..100.0).contains(&percent) => {
            format!("{}{percent:.0} %", if by < 0.0 { '−' } else { '+' })
        }
        () if is_relative => change(by / earlier, Unit::Share),
        () => change(by, unit),
    }
}
