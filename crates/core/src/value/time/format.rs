//! The format of an input's times: the order of day, month and year, and the unit of numbers.

use alloc::string::{String, ToString as _};
use core::fmt;
use core::str::FromStr;

use super::parse::{self, DateNumbers, WrittenTime};
use super::{MICROS_PER_DAY, Timestamp, days_from_civil, days_in_month, loose};
use crate::Decimal;

/// The format of an input's times: whether the day, the month or the year comes first, and the unit
/// of numbers. A [`crate::Reader`] detects it from the first times. Set it if they are ambiguous.
///
/// Its text is `day-first`, `month-first`, `year-first`, `seconds`, `milliseconds`, `microseconds`,
/// `nanoseconds`, `days` (since 1899-12-30, as in spreadsheets), `digits` (`20260102151731`) or
/// `short-digits` (`260102151731`). An order and a unit may be combined, as in `day-first,seconds`.
/// A pattern such as `dd/MM/yyyy` or `%y%m%d` can be read too. It stands for its order, and for
/// digits if it has no separators. Any separators are read.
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

/// The unit of times that are numbers. Except for the last three, they count from 1970.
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
    /// The digits of a date whose year has two, with or without a time of day.
    ShortDigits,
}

const ORDERS: [(&str, DateOrder); 3] = [
    ("day-first", DateOrder::Day),
    ("month-first", DateOrder::Month),
    ("year-first", DateOrder::Year),
];
const UNITS: [(&str, TimeUnit); 7] = [
    ("seconds", TimeUnit::Seconds),
    ("milliseconds", TimeUnit::Milliseconds),
    ("microseconds", TimeUnit::Microseconds),
    ("nanoseconds", TimeUnit::Nanoseconds),
    ("days", TimeUnit::Days),
    ("digits", TimeUnit::Digits),
    ("short-digits", TimeUnit::ShortDigits),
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
                let error = || TimeFormatError { found: text.chars().take(60).collect() };
                return of_pattern(text).ok_or_else(error);
            }
        }
        Ok(format)
    }
}

/// Returns the format of a pattern, as `strftime` writes it, or as Java, Excel and others do.
fn of_pattern(pattern: &str) -> Option<TimeFormat> {
    let find = |letters: &[&str]| letters.iter().find_map(|letter| pattern.find(letter));
    let [year, month, day] = if pattern.contains('%') {
        [find(&["%Y", "%y"]), find(&["%m", "%b", "%B"]), find(&["%d", "%e"])]
    } else {
        [find(&["y", "Y"]), find(&["M", "m"]), find(&["d", "D"])]
    };
    let year = year?;
    let month = month?;
    let day = day?;
    let order = match year.min(month).min(day) {
        first if first == year => DateOrder::Year,
        first if first == month => DateOrder::Month,
        _ => DateOrder::Day,
    };
    let is_compact = [year, day].iter().any(|other| other.abs_diff(month) == 2)
        && pattern.as_bytes()[year.min(month).min(day)..year.max(month).max(day)]
            .iter()
            .all(|byte| byte.is_ascii_alphabetic() || *byte == b'%');
    let unit = match find(&["yyy", "YYY", "%Y"]) {
        None => Some(TimeUnit::ShortDigits),
        // Digits that begin with a whole year are detected.
        Some(_) => (order != DateOrder::Year).then_some(TimeUnit::Digits),
    };
    Some(TimeFormat { order: Some(order), unit: unit.filter(|_| is_compact) })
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
            None => {
                if let Some(month) = parse::read_month(text) {
                    return Ok(month);
                }
                let numbers = loose::read(text).ok_or(TimeProblem::NoTime)?;
                match (self.order, numbers.day_first.or(numbers.month_first)) {
                    (Some(_), _) => numbers,
                    (None, Some(_)) => return Err(TimeProblem::EitherOrder),
                    (None, None) => return Err(TimeProblem::NoTime),
                }
            }
        };
        self.choose(numbers)
    }

    /// Returns the moment that the numbers of a date stand for in this format.
    fn choose(self, numbers: DateNumbers) -> Result<Timestamp, TimeProblem> {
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
            Some(TimeUnit::Nanoseconds | TimeUnit::Digits | TimeUnit::ShortDigits) => return None,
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
            Some(TimeUnit::Digits | TimeUnit::ShortDigits) => self.read_digits(number),
        }
    }

    #[inline(never)]
    fn read_digits(self, number: i64) -> Option<Timestamp> {
        let ordered = |date_digits| self.choose(loose::read_number(number, date_digits)?).ok();
        if self.unit == Some(TimeUnit::ShortDigits) {
            return ordered(6).or_else(|| digits(number));
        }
        let whole_year = digits(number).or_else(|| parse::start_of_month(number, 1));
        whole_year.or_else(|| self.order.and_then(|_| ordered(8)))
    }

    /// Returns true if the size of a number suits the format's unit. A unit that was detected from
    /// some numbers may be wrong for one of another size.
    #[inline]
    pub(crate) fn suits(self, number: i64) -> bool {
        let usual = self.unit.unwrap_or(TimeUnit::Milliseconds);
        TimeUnit::of(number).is_none_or(|unit| unit == usual)
            || matches!(usual, TimeUnit::Digits | TimeUnit::ShortDigits)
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

/// Returns true for microseconds after 2338 and nanoseconds before 2001, as counts since the year 1 or 1601 would be.
pub(crate) const fn has_other_epoch(number: i64) -> bool {
    matches!(number, 11_644_473_600_000_000..978_307_200_000_000_000)
}

/// Returns true for a time after 2200.
pub(crate) const fn is_far_future(time: Timestamp) -> bool {
    7_289_654_400_000 <= time.millis()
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
            ("yyyyMMdd", "year-first"),
            ("ymd", "year-first"),
            ("%y%m%d %H%M", "year-first,short-digits"),
            ("ddMMyyyy", "day-first,digits"),
        ] {
            assert_eq!(format(text).to_string(), format_text, "{text}");
        }
        for text in ["", "british", "HH:mm", "day-first,hours"] {
            assert_eq!(text.parse::<TimeFormat>().unwrap_err().found, text);
        }
    }

    #[test]
    fn a_time_is_read_as_its_pattern_writes_it() {
        let dates =
            ["yy-MM-dd", "dd-MM-yy", "MM_dd_yy", "dd MM yyyy", "yy/MM/dd", "yyyy年MM月dd日"];
        let compact = ["yyMMdd", "ddMMyy", "MMddyyyy", "ddMMyyyy", "ddMMMyy", "yyyy-MMM-dd"];
        let clocks = [
            ("", "00:00:00"),
            (" HH:mm", "09:05:00"),
            ("'T'HH-mm-ss", "09:05:07"),
            (" HH'h'mm", "09:05:00"),
            ("_HHmmss", "09:05:07"),
            ("-HH.mm.ss.SSS", "09:05:07.040"),
            ("-HH:mm:ss:SSS", "09:05:07.040"),
        ];
        let written = |pattern: &str| {
            let letters = ["yyyy", "yy", "MM", "dd", "HH", "mm", "ss", "SSS", "'"];
            let values = ["2026", "26", "03", "02", "09", "05", "07", "040", ""];
            let start = pattern.replace("MMM", "Mar");
            letters.iter().zip(values).fold(start, |text, (from, to)| text.replace(from, to))
        };
        let patterns = dates
            .iter()
            .chain(&compact)
            .flat_map(|date| clocks.map(|(clock, expected)| ([date, clock].concat(), expected)));
        let digits = ["yyMMddHHmmss", "ddMMyyyyHHmmss"].map(|it| (it.into(), "09:05:07"));
        for (pattern, clock) in patterns.chain(digits) {
            let text = written(&pattern);
            let expected = ["2026-03-02T", clock].concat().parse().unwrap();
            assert_eq!(format(&pattern).read(text.as_bytes()), Ok(expected), "{pattern}: {text}");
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
            ("seconds", "26-01-02", Err(TimeProblem::EitherOrder)),
            ("year-first", "26-01-02 3:17 PM -05:00", Ok("2026-01-02T20:17:00.000Z")),
            ("year-first", "26-01-02 15:17-05:00", Ok("2026-01-02T20:17:00.000Z")),
            ("year-first", "20260102-0:7:5:11", Ok("2026-01-02T00:07:05.011Z")),
            ("month-first", "Jun 14 15:16:01", Err(TimeProblem::NoTime)),
            ("month-first", "03-17 16.13.38", Err(TimeProblem::NoTime)),
            ("day-first", "09:11:20", Err(TimeProblem::NoTime)),
            ("year-first", "2026-01-02+01:00", Err(TimeProblem::NoTime)),
            ("year-first", "2026/1/2 下午3:17", Err(TimeProblem::NoTime)),
            ("year-first", "26-01-02 15:17 XYZ", Err(TimeProblem::NoTime)),
        ] {
            let found = format(format_text).read(text.as_bytes());
            let expected = expected.map(|moment| moment.parse().unwrap());
            assert_eq!(found, expected, "{format_text}: {text}");
        }
    }
}
