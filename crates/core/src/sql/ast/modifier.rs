//! The modifiers of `SQLite`'s date functions, such as `'+1 day'`.

use super::time::{DAY, DatePart, SECOND, TimeSpan};
use crate::{CivilTime, Decimal};

/// A modifier. It turns one moment into another.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::sql) enum DateModifier {
    /// Adds a length of time. A day that the month does not have falls into the next month.
    Shift(TimeSpan),
    /// Goes back to the start of the year, month or day.
    Start(DatePart),
    /// Goes forward to this day of the week, where 0 is Sunday. The day stays if it is one already.
    Weekday(i64),
    /// The moment is given in seconds since 1970.
    UnixEpoch,
}

impl DateModifier {
    /// The modifiers as error messages list them.
    pub(in crate::sql) const KNOWN: &str =
        "'+1 day' and the like, 'start of month', 'weekday 1' and 'unixepoch', all in UTC";

    pub(in crate::sql) fn parse(text: &str) -> Option<Self> {
        let text = text.trim().to_ascii_lowercase();
        let mut words = text.split_ascii_whitespace();
        let first = words.next()?;
        let modifier = match first {
            "unixepoch" => Self::UnixEpoch,
            "start" => {
                if words.next() != Some("of") {
                    return None;
                }
                let unit = DatePart::find(words.next()?)?;
                matches!(unit, DatePart::Year | DatePart::Month | DatePart::Day)
                    .then_some(Self::Start(unit))?
            }
            "weekday" => {
                Self::Weekday(words.next()?.parse().ok().filter(|day| (0..7).contains(day))?)
            }
            number => Self::shift(number, words.next()?)?,
        };
        words.next().is_none().then_some(modifier)
    }

    fn shift(number: &str, unit: &str) -> Option<Self> {
        let number: Decimal = number.strip_prefix('+').unwrap_or(number).parse().ok()?;
        let unit = match unit.strip_suffix('s').unwrap_or(unit) {
            "second" => SECOND,
            "minute" => 60 * SECOND,
            "hour" => 3_600 * SECOND,
            "day" => DAY,
            unit @ ("month" | "year") => {
                let months = number.to_i64()?.checked_mul(if unit == "year" { 12 } else { 1 })?;
                return TimeSpan::of_months(months).map(Self::Shift);
            }
            _ => return None,
        };
        let micros = number.checked_mul(unit.into())?.round(0).to_i64()?;
        Some(Self::Shift(TimeSpan::of_micros(micros)))
    }

    /// Returns the modified moment, in microseconds since 1970.
    pub(in crate::sql) fn apply(self, micros: i64) -> Option<i64> {
        match self {
            Self::Shift(span) => span.after(micros, false),
            Self::Start(unit) => Some(unit.truncate(micros)),
            Self::Weekday(day) => {
                let ahead = (day - CivilTime::of(micros).weekday()).rem_euclid(7);
                micros.checked_add(ahead * DAY)
            }
            Self::UnixEpoch => Some(micros),
        }
    }
}
