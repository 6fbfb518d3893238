//! The format of an input's times: the order of day, month and year, and the unit of numbers.

use alloc::string::{String, ToString as _};
use core::fmt;
use core::str::FromStr;

use super::parse::{self, DateNumbers, WrittenTime};
use super::{MICROS_PER_DAY, Timestamp, days_from_civil, days_in_month};
use crate::Decimal;

/// The format of an input's times: whether the day, the month or the year comes first, and the unit
/// of numbers. A [`crate::Reader`] detects it from the first times. Set it if they are ambiguous.
///
/// Its text is `day-first`, `month-first`, `year-first`, `seconds`, `milliseconds`, `microseconds`,
/// `nanoseconds`, `days` (since 1899-12-30, as in spreadsheets) or `digits` (`20260102151731`). An
/// order and a unit may be combined, as in `day-first,seconds`. A pattern such as `dd/MM/yyyy` or
/// `%d/%m/%Y` can be read too, but only its order counts.
///
/// ```
/// use everview_core::TimeFormat;
///
/// let format: TimeFormat = "dd.MM.yyyy HH:mm".parse()?;
/// assert_eq!(format, "day-first".parse()?);
/// assert_eq!(format.to_string(), "day-first");
/// # Ok::<(), everview_core::TimeFormatError>(())
/// ```
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
pub struct TimeFormat {
    pub(crate) order: Option<DateOrder>,
    pub(crate) unit: Option<TimeUnit>,
}

/// The part that comes first in a date such as `01/02/2026` or `26/01/02`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum DateOrder {
    Day,
    Month,
    Year,
}

/// The unit of times that are numbers. Except for the last two, they count from 1970.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum TimeUnit {
    Seconds,
    Milliseconds,
    Microseconds,
    Nanoseconds,
    /// Days since 1899-12-30, with the time of day as a fraction, as in spreadsheets.
    Days,
    /// Not a count: the digits are those of a year, or of a date with or without a time of day.
    Digits,
}

const ORDERS: [(&str, DateOrder); 3] = [
    ("day-first", DateOrder::Day),
    ("month-first", DateOrder::Month),
    ("year-first", DateOrder::Year),
];
const UNITS: [(&str, TimeUnit); 6] = [
    ("seconds", TimeUnit::Seconds),
    ("milliseconds", TimeUnit::Milliseconds),
    ("microseconds", TimeUnit::Microseconds),
    ("nanoseconds", TimeUnit::Nanoseconds),
    ("days", TimeUnit::Days),
    ("digits", TimeUnit::Digits),
];

/// A text that is not a [`TimeFormat`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "expected `day-first`, `month-first`, `year-first`, `seconds`, `milliseconds`, `microseconds`, \
     `nanoseconds`, `days`, `digits` or a pattern such as `dd/MM/yyyy`, found `{found}`"
)]
pub struct TimeFormatError {
    /// The text.
    pub found: String,
}

impl FromStr for TimeFormat {
    type Err = TimeFormatError;

    fn from_str(text: &str) -> Result<Self, TimeFormatError> {
        let mut format = Self::default();
        for word in text.split(',').map(str::trim) {
            let order = ORDERS.iter().find(|(name, _)| word.eq_ignore_ascii_case(name));
            let unit = UNITS.iter().find(|(name, _)| word.eq_ignore_ascii_case(name));
            format.order = order.map(|(_, order)| *order).or(format.order);
            format.unit = unit.map(|(_, unit)| *unit).or(format.unit);
            if order.is_none() && unit.is_none() {
                let order = order_of_pattern(text);
                let error = || TimeFormatError { found: text.chars().take(60).collect() };
                return order
                    .map(|order| Self { order: Some(order), unit: None })
                    .ok_or_else(error);
            }
        }
        Ok(format)
    }
}

/// Returns the order in a pattern, as `strftime` writes it, or as Java, Excel and others do.
fn order_of_pattern(pattern: &str) -> Option<DateOrder> {
    let find = |letters: &[&str]| letters.iter().find_map(|letter| pattern.find(letter));
    let [year, month, day] = if pattern.contains('%') {
        [find(&["%Y", "%y"]), find(&["%m", "%b", "%B"]), find(&["%d", "%e"])]
    } else {
        [find(&["y", "Y"]), find(&["M", "m"]), find(&["d", "D"])]
    };
    let year = year?;
    let month = month?;
    let day = day?;
    Some(match year.min(month).min(day) {
        first if first == year => DateOrder::Year,
        first if first == month => DateOrder::Month,
        _ => DateOrder::Day,
    })
}

impl fmt::Display for TimeFormat {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let order = ORDERS.iter().find(|(_, order)| self.order == Some(*order));
        let unit = UNITS.iter().find(|(_, unit)| self.unit == Some(*unit));
        match (order, unit) {
            (Some((order, _)), Some((unit, _))) => write!(f, "{order},{unit}"),
            (Some((name, _)), None) | (None, Some((name, _))) => f.write_str(name),
            (None, None) => Ok(()),
        }
    }
}

/// The reason why a value cannot be read as a time in the format of its input.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum TimeProblem {
    /// It is not a time.
    #[error("is none")]
    NoTime,
    /// More than one of its numbers may be the day. The format has to say which.
    #[error("may have the day first, the month or the year")]
    EitherOrder,
    /// Its day, month and year are in another order.
    #[error("has not the order of day, month and year that those before it have")]
    OtherOrder,
    /// It is a number in another unit.
    #[error("counts something else since 1970 than those before it")]
    OtherUnit,
}

impl TimeFormat {
    /// Reads a text.
    pub(crate) fn read(self, text: &[u8]) -> Result<Timestamp, TimeProblem> {
        if let Some(time) = Timestamp::from_plain(text) {
            return Ok(time);
        }
        if let Some(number) = number_in(text) {
            let is_known = self.unit.is_some() || TimeUnit::of(whole(number)).is_some();
            let time = is_known.then(|| self.read_number(number)).flatten();
            return time.ok_or(TimeProblem::NoTime);
        }
        self.read_written(text)
    }

    /// Reads a text that is not a number.
    pub(crate) fn read_written(self, text: &[u8]) -> Result<Timestamp, TimeProblem> {
        let numbers = match parse::read(text) {
            Some(WrittenTime::Moment(time)) => return Ok(time),
            Some(WrittenTime::Numbers(numbers)) => numbers,
            None => return parse::read_month(text).ok_or(TimeProblem::NoTime),
        };
        let DateNumbers { day_first, month_first, year_first, is_dotted } = numbers;
        match self.order {
            Some(DateOrder::Day) => day_first.ok_or(TimeProblem::OtherOrder),
            Some(DateOrder::Month) => month_first.ok_or(TimeProblem::OtherOrder),
            Some(DateOrder::Year) => year_first.ok_or(TimeProblem::OtherOrder),
            None => {
                let mut possible = [day_first, month_first, year_first].into_iter().flatten();
                let first = possible.next().ok_or(TimeProblem::NoTime)?;
                let is_clear = is_dotted || possible.next().is_none();
                if is_clear { Ok(first) } else { Err(TimeProblem::EitherOrder) }
            }
        }
    }

    /// Reads a number. Returns none if it is not a time.
    pub(crate) fn read_number(self, number: Decimal) -> Option<Timestamp> {
        if let Some(whole) = number.to_i64() {
            return self.read_integer(whole);
        }
        let millionths = match self.unit {
            None | Some(TimeUnit::Milliseconds) => 1_000,
            Some(TimeUnit::Seconds) => 1_000_000,
            Some(TimeUnit::Microseconds) => 1,
            Some(TimeUnit::Days) => return day(number),
            Some(TimeUnit::Nanoseconds | TimeUnit::Digits) => return None,
        };
        let micros = number.checked_mul(Decimal::from(millionths))?;
        within(micros.trunc().to_i64()?)
    }

    /// Does the same for an integer.
    #[inline]
    pub(crate) fn read_integer(self, number: i64) -> Option<Timestamp> {
        match self.unit {
            None => Some(Timestamp::from_millis(number)),
            Some(TimeUnit::Seconds) => within(number.checked_mul(1_000_000)?),
            Some(TimeUnit::Milliseconds) => within(number.checked_mul(1_000)?),
            Some(TimeUnit::Microseconds) => within(number),
            Some(TimeUnit::Nanoseconds) => within(number.div_euclid(1_000)),
            Some(TimeUnit::Days) => day(number.into()),
            Some(TimeUnit::Digits) => digits(number).or_else(|| parse::start_of_month(number, 1)),
        }
    }

    /// Returns true if the size of a number suits the format's unit. A unit that was detected from
    /// some numbers may be wrong for one of another size.
    #[inline]
    pub(crate) fn suits(self, number: i64) -> bool {
        let usual = self.unit.unwrap_or(TimeUnit::Milliseconds);
        TimeUnit::of(number).is_none_or(|unit| unit == usual) || usual == TimeUnit::Digits
    }
}

impl TimeUnit {
    /// Returns the unit of a number that is a moment from 1973 to 5138, or none if it is too small.
    pub(crate) const fn of(number: i64) -> Option<Self> {
        Some(match number.unsigned_abs() {
            0..100_000_000 => return None,
            100_000_000..100_000_000_000 => Self::Seconds,
            100_000_000_000..100_000_000_000_000 => Self::Milliseconds,
            100_000_000_000_000..100_000_000_000_000_000 => Self::Microseconds,
            _ => Self::Nanoseconds,
        })
    }
}

/// Returns the integer part of a number, or the largest integer if that needs more than 64 bits.
pub(crate) fn whole(number: Decimal) -> i64 {
    number.trunc().to_i64().unwrap_or(i64::MAX)
}

/// Returns the number in a text, if the text is one.
pub(crate) fn number_in(text: &[u8]) -> Option<Decimal> {
    let is_plain = |byte: &u8| byte.is_ascii_digit() || b"-.".contains(byte);
    let text = text.trim_ascii();
    if text.len() > 30 || !text.iter().all(is_plain) {
        return None;
    }
    core::str::from_utf8(text).ok()?.parse().ok()
}

fn within(micros: i64) -> Option<Timestamp> {
    let time = Timestamp::from_micros(micros);
    (time.micros() == micros).then_some(time)
}

/// Returns the moment of a number of days as in spreadsheets. It is rounded to milliseconds, which
/// is as exact as spreadsheets write it.
fn day(number: Decimal) -> Option<Timestamp> {
    const UNTIL_1970: i64 = 25_569;
    let days = number.checked_sub(UNTIL_1970.into())?;
    let millis = days.checked_mul((MICROS_PER_DAY / 1_000).into())?.round(0).to_i64()?;
    within(millis.checked_mul(1_000)?)
}

/// Returns the moment of `20260102`, `202601021517`, `20260102151731` or, with milliseconds,
/// `20260102151731000`.
pub(crate) fn digits(number: i64) -> Option<Timestamp> {
    let (date, clock) = match number.to_string().len() {
        8 => (number, 0),
        12 => (number / 10_000, number % 10_000 * 100_000),
        14 => (number / 1_000_000, number % 1_000_000 * 1_000),
        17 => (number / 1_000_000_000, number % 1_000_000_000),
        _ => return None,
    };
    let year = date / 10_000;
    let month = date / 100 % 100;
    let day = date % 100;
    let hour = clock / 10_000_000;
    let minute = clock / 100_000 % 100;
    let second = clock / 1_000 % 100;
    let millis = clock % 1_000;
    let is_date = (1..=12).contains(&month) && (1..=days_in_month(year, month)).contains(&day);
    if !is_date || hour > 23 || minute > 59 || second > 59 {
        return None;
    }
    let seconds = (hour * 60 + minute) * 60 + second;
    within(days_from_civil(year, month, day) * MICROS_PER_DAY + (seconds * 1_000 + millis) * 1_000)
}

#[cfg(test)]
mod tests {
    use super::{TimeFormat, TimeProblem};
    use alloc::string::ToString as _;

    fn format(text: &str) -> TimeFormat {
        text.parse().unwrap()
    }

    #[test]
    fn a_format_is_read_from_words_or_a_pattern() {
        for (text, format_text) in [
            ("day-first", "day-first"),
            ("Month-First", "month-first"),
            ("seconds", "seconds"),
            ("day-first,nanoseconds", "day-first,nanoseconds"),
            ("%m/%d/%Y %H:%M", "month-first"),
            ("dd/MM/yyyy HH:mm", "day-first"),
            ("mm/dd/yyyy", "month-first"),
            ("yyyy-MM-dd", "year-first"),
            ("%y/%m/%d", "year-first"),
        ] {
            assert_eq!(format(text).to_string(), format_text, "{text}");
        }
        for text in ["", "british", "HH:mm", "day-first,hours"] {
            assert_eq!(text.parse::<TimeFormat>().unwrap_err().found, text);
        }
    }

    #[test]
    fn a_time_is_read_as_the_format_says() {
        for (format_text, text, expected) in [
            ("day-first", "02/01/2026", Ok("2026-01-02T00:00:00.000Z")),
            ("month-first", "01/02/2026", Ok("2026-01-02T00:00:00.000Z")),
            ("month-first", "01.02.2026", Ok("2026-01-02T00:00:00.000Z")),
            ("seconds", "02.01.2026", Ok("2026-01-02T00:00:00.000Z")),
            ("month-first", "13/01/2026", Err(TimeProblem::OtherOrder)),
            ("day-first", "2026-01-02", Ok("2026-01-02T00:00:00.000Z")),
            ("seconds", "01/02/2026", Err(TimeProblem::EitherOrder)),
            ("seconds", "13/01/2026", Ok("2026-01-13T00:00:00.000Z")),
            ("seconds", "1767225600.25", Ok("2026-01-01T00:00:00.250Z")),
            ("milliseconds", "1767225600250.5", Ok("2026-01-01T00:00:00.250500Z")),
            ("microseconds", "1767225600250000", Ok("2026-01-01T00:00:00.250Z")),
            ("nanoseconds", "1767225600250000999", Ok("2026-01-01T00:00:00.250Z")),
            ("nanoseconds", "-1", Ok("1969-12-31T23:59:59.999999Z")),
            ("days", "46024", Ok("2026-01-02T00:00:00.000Z")),
            ("days", "46024.3854166667", Ok("2026-01-02T09:15:00.000Z")),
            ("year-first", "26/01/02", Ok("2026-01-02T00:00:00.000Z")),
            ("year-first", "01/02/2026", Err(TimeProblem::OtherOrder)),
            ("digits", "20260102", Ok("2026-01-02T00:00:00.000Z")),
            ("digits", "202601021517", Ok("2026-01-02T15:17:00.000Z")),
            ("digits", "20260102151731", Ok("2026-01-02T15:17:31.000Z")),
            ("digits", "20260102151731123", Ok("2026-01-02T15:17:31.123Z")),
            ("digits", "20261302", Err(TimeProblem::NoTime)),
            ("seconds", "9999999999999", Err(TimeProblem::NoTime)),
            ("yyyy-MM-dd", "1767225600250", Ok("2026-01-01T00:00:00.250Z")),
            ("yyyy-MM-dd", "12", Err(TimeProblem::NoTime)),
        ] {
            let found = format(format_text).read(text.as_bytes());
            let expected = expected.map(|moment| moment.parse().unwrap());
            assert_eq!(found, expected, "{format_text}: {text}");
        }
    }
}
