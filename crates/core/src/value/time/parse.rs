//! Reads dates and times in the many ways in which people and programs write them.

use super::{MICROS_PER_DAY, Timestamp, days_from_civil, days_in_month};

/// The result of reading a text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum WrittenTime {
    /// A moment that the text names unambiguously.
    Moment(Timestamp),
    /// A date of numbers of which it is not clear which is the day, the month or the year.
    Numbers(DateNumbers),
}

/// The possible moments of a date such as `01/02/03`, by the number that comes first. There is at
/// least one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct DateNumbers {
    pub(crate) day_first: Option<Timestamp>,
    pub(crate) month_first: Option<Timestamp>,
    /// The moment if the year comes first, which it only may with two digits.
    pub(crate) year_first: Option<Timestamp>,
    /// Points separate the numbers. The day mostly comes first then.
    pub(crate) is_dotted: bool,
}

/// The longest text that is read as a time.
pub(super) const MAX_TEXT_BYTES: usize = 100;

const MONTHS: [&[u8; 3]; 12] = [
    b"jan", b"feb", b"mar", b"apr", b"may", b"jun", b"jul", b"aug", b"sep", b"oct", b"nov", b"dec",
];
const WEEKDAYS: [&[u8; 3]; 7] = [b"mon", b"tue", b"wed", b"thu", b"fri", b"sat", b"sun"];

/// The time zones that are known by name, with their hours ahead of UTC: those of RFC 2822 and some
/// European ones.
const ZONES: [(&[u8], i64); 15] = [
    (b"UTC", 0),
    (b"GMT", 0),
    (b"UT", 0),
    (b"Z", 0),
    (b"EST", -5),
    (b"EDT", -4),
    (b"CST", -6),
    (b"CDT", -5),
    (b"MST", -7),
    (b"MDT", -6),
    (b"PST", -8),
    (b"PDT", -7),
    (b"WET", 0),
    (b"CET", 1),
    (b"CEST", 2),
];

/// A date. Its year may follow after the time.
struct WrittenDate {
    year: Option<i64>,
    /// The month and the day, or the first two numbers if it is not clear which is which.
    month_and_day: (i64, i64),
    open: DateAmbiguity,
    is_dotted: bool,
    /// Its numbers have no separators. Those of the time may have none either then.
    is_compact: bool,
}

/// The numbers of a date that can be read in several ways.
#[derive(Clone, Copy, PartialEq, Eq)]
enum DateAmbiguity {
    Nothing,
    /// Either of the first two numbers may be the day.
    DayAndMonth,
    /// All numbers have two digits, so the first one may also be the year.
    Everything,
}

impl WrittenDate {
    const fn of(year: i64, month: i64, day: i64) -> Self {
        Self {
            year: Some(year),
            month_and_day: (month, day),
            open: DateAmbiguity::Nothing,
            is_dotted: false,
            is_compact: false,
        }
    }
}

/// Reads a date, optionally with a time of day and a time zone.
pub(crate) fn read(text: &[u8]) -> Option<WrittenTime> {
    let text = text.trim_ascii();
    if text.len() > MAX_TEXT_BYTES {
        return None;
    }
    let mut rest = TimeRest(text);
    let mut date = rest.date()?;
    let mut micros = 0;
    if !rest.0.is_empty() {
        rest.separator()?;
        micros = rest.time_of_day(date.is_compact)?;
        micros -= rest.zone()? * 60_000_000;
        if date.year.is_none() {
            rest.spaces();
            date.year = Some(rest.number_with_digits(4)?);
        }
        if !rest.0.is_empty() {
            return None;
        }
    }
    let year = date.year?;
    let moment = |year: i64, month: i64, day: i64| moment(year, month, day, micros);
    let (first, second) = date.month_and_day;
    let month_first = moment(year, first, second);
    if date.open == DateAmbiguity::Nothing {
        return month_first.map(WrittenTime::Moment);
    }
    let day_first = moment(year, second, first);
    let year_first = (date.open == DateAmbiguity::Everything)
        .then(|| moment(of_two_digits(first), second, year % 100))
        .flatten();
    match (day_first, month_first, year_first) {
        (None, None, None) => return None,
        (Some(one), Some(other), None) if one == other => return Some(WrittenTime::Moment(one)),
        _ => {}
    }
    let is_dotted = date.is_dotted;
    Some(WrittenTime::Numbers(DateNumbers { day_first, month_first, year_first, is_dotted }))
}

/// Returns the moment that is `micros` after the start of a day, if there is such a day.
pub(super) fn moment(year: i64, month: i64, day: i64, micros: i64) -> Option<Timestamp> {
    if !(1..=12).contains(&month) || day < 1 || day > days_in_month(year, month) {
        return None;
    }
    let moment = days_from_civil(year, month, day) * MICROS_PER_DAY + micros;
    (Timestamp::MIN.0..=Timestamp::MAX.0).contains(&moment).then_some(Timestamp(moment))
}

/// Returns the number of the month with this name, from 1.
pub(super) fn month(name: &[u8]) -> Option<i64> {
    number_of_name(&MONTHS, name)
}

/// Reads a month without a day, such as `2026-03`, `03/2026` or `Mar 2026`, as its first moment.
pub(super) fn read_month(text: &[u8]) -> Option<Timestamp> {
    let mut rest = TimeRest(text.trim_ascii());
    let name = rest.word();
    let (first, digits) =
        if name.is_empty() { rest.number()? } else { (number_of_name(&MONTHS, name)?, 2) };
    rest.one_of(if name.is_empty() { b"-/" } else { b"- " })?;
    let (year, month) = match digits {
        4 => (first, rest.number_with_digits(2)?),
        2 => (rest.number_with_digits(4)?, first),
        _ => return None,
    };
    start_of_month(year, month).filter(|_| rest.0.is_empty())
}

/// Returns the first moment of a month. Outside the years that tables are about, such numbers are rather codes.
pub(crate) fn start_of_month(year: i64, month: i64) -> Option<Timestamp> {
    let is_month = (1500..=2200).contains(&year) && (1..=12).contains(&month);
    is_month.then(|| Timestamp(days_from_civil(year, month, 1) * MICROS_PER_DAY))
}

/// Returns true if the text of a time has an offset, or a name for one such as `Z`.
pub(crate) fn has_offset(text: &[u8]) -> bool {
    let mut rest = TimeRest(text.trim_ascii());
    let time = rest.date().and_then(|date| {
        rest.separator()?;
        rest.time_of_day(date.is_compact)
    });
    rest.spaces();
    time.is_some() && (rest.one_of(b"+-").is_some() || !rest.word().is_empty())
}

/// The rest of a text, which is still to be read.
pub(super) struct TimeRest<'a>(pub(super) &'a [u8]);

impl<'a> TimeRest<'a> {
    pub(super) fn take(&mut self, accepts: impl Fn(&u8) -> bool) -> &'a [u8] {
        let count = self.0.iter().take_while(|byte| accepts(byte)).count();
        let (taken, rest) = self.0.split_at(count);
        self.0 = rest;
        taken
    }

    pub(super) fn one_of(&mut self, bytes: &[u8]) -> Option<u8> {
        let first = *self.0.first().filter(|first| bytes.contains(first))?;
        self.0 = &self.0[1..];
        Some(first)
    }

    fn spaces(&mut self) {
        self.take(|byte| *byte == b' ');
    }

    pub(super) fn word(&mut self) -> &'a [u8] {
        self.take(u8::is_ascii_alphabetic)
    }

    /// Reads a number. Returns it with the number of its digits.
    pub(super) fn number(&mut self) -> Option<(i64, usize)> {
        let digits = self.take(u8::is_ascii_digit);
        let number = core::str::from_utf8(digits).ok()?.parse().ok()?;
        Some((number, digits.len()))
    }

    fn number_with_digits(&mut self, digits: usize) -> Option<i64> {
        self.number().filter(|(_, count)| *count == digits).map(|(number, _)| number)
    }

    pub(super) fn short_number(&mut self) -> Option<i64> {
        self.number().filter(|(_, count)| *count <= 2).map(|(number, _)| number)
    }

    fn date(&mut self) -> Option<WrittenDate> {
        let mut word = self.word();
        if number_of_name(&WEEKDAYS, word).is_some() {
            self.take(|byte| b", ".contains(byte));
            word = self.word();
        }
        if !word.is_empty() {
            return self.date_after_month(number_of_name(&MONTHS, word)?);
        }
        let (first, count) = self.number()?;
        if count == 8 {
            let date = WrittenDate::of(first / 10_000, first / 100 % 100, first % 100);
            // Eight digits alone are a plain number.
            return (!self.0.is_empty()).then_some(WrittenDate { is_compact: true, ..date });
        }
        let separator = self.one_of(b"-/. ")?;
        self.spaces();
        if self.0.first()?.is_ascii_alphabetic() {
            let month = number_of_name(&MONTHS, self.word())?;
            self.take(|byte| b"-/., ".contains(byte));
            return Some(WrittenDate::of(self.year()?, month, (count <= 2).then_some(first)?));
        }
        let second = self.short_number()?;
        self.one_of(&[separator]).filter(|separator| *separator != b' ')?;
        if count == 4 {
            return Some(WrittenDate::of(first, second, self.short_number()?));
        }
        // A date such as `24-01-02` may begin with its year, so `-` needs a year of four digits.
        let before = self.0.len();
        let year = if separator == b'-' { self.number_with_digits(4)? } else { self.year()? };
        let is_short = count == 2 && before - self.0.len() == 2;
        let open = if is_short { DateAmbiguity::Everything } else { DateAmbiguity::DayAndMonth };
        let is_dotted = separator == b'.';
        let date = WrittenDate::of(year, first, (count <= 2).then_some(second)?);
        Some(WrittenDate { open, is_dotted, ..date })
    }

    /// Reads the rest of `Jan 2, 2026`, or of `Jan 2` with the year after the time.
    fn date_after_month(&mut self, month: i64) -> Option<WrittenDate> {
        self.take(|byte| b". ".contains(byte));
        let day = self.short_number()?;
        let date = WrittenDate::of(0, month, day);
        let mut ahead = TimeRest(self.0);
        ahead.take(|byte| b", ".contains(byte));
        match ahead.number() {
            Some((year, 4)) if ahead.0.first() != Some(&b':') => {
                self.0 = ahead.0;
                Some(WrittenDate { year: Some(year), ..date })
            }
            _ => Some(WrittenDate { year: None, ..date }),
        }
    }

    /// Reads a year of four digits or, for 1970 to 2069, of two.
    fn year(&mut self) -> Option<i64> {
        match self.number()? {
            (year, 4) => Some(year),
            (year, 2) => Some(of_two_digits(year)),
            _ => None,
        }
    }

    /// Reads the separator between a date and a time.
    fn separator(&mut self) -> Option<()> {
        if self.take(|byte| b" ,".contains(byte)).is_empty() {
            self.one_of(b"Tt:_")?;
        }
        Some(())
    }

    /// Reads a time of day. Returns the microseconds since midnight.
    pub(super) fn time_of_day(&mut self, is_compact: bool) -> Option<i64> {
        let (mut hour, count) = self.number()?;
        let mut minute = None;
        let mut second = None;
        if is_compact && count > 2 {
            (hour, minute, second) = match count {
                4 => (hour / 100, Some(hour % 100), None),
                6 => (hour / 10_000, Some(hour / 100 % 100), Some(hour % 100)),
                _ => return None,
            };
        } else if count > 2 {
            return None;
        } else if let Some(separator) = self.one_of(b":.") {
            minute = Some(self.number_with_digits(2)?);
            if self.one_of(&[separator]).is_some() {
                second = Some(self.number_with_digits(2)?);
            }
        }
        let mut micros = 0;
        if second.is_some() && self.one_of(b".,").is_some() {
            let digits = self.take(u8::is_ascii_digit);
            if digits.is_empty() {
                return None;
            }
            let six = digits.iter().copied().chain([b'0'; 6]).take(6);
            micros = six.fold(0, |micros, digit| micros * 10 + i64::from(digit - b'0'));
        }
        let mut ahead = TimeRest(self.0);
        ahead.spaces();
        let half = ahead.take(|byte| byte.is_ascii_alphabetic() || *byte == b'.');
        let is = |word: &[u8], dotted: &[u8]| {
            half.eq_ignore_ascii_case(word) || half.eq_ignore_ascii_case(dotted)
        };
        let is_morning = is(b"am", b"a.m.");
        let is_evening = is(b"pm", b"p.m.");
        if is_morning || is_evening {
            self.0 = ahead.0;
            if !(1..=12).contains(&hour) {
                return None;
            }
            hour = hour % 12 + if is_evening { 12 } else { 0 };
            minute = minute.or(Some(0));
        }
        let minute = minute?;
        let second = second.unwrap_or(0);
        // Timestamps have no leap seconds, so one is read as the second before it.
        let is_time = hour <= 23 && minute <= 59 && second <= 60;
        is_time.then_some(((hour * 60 + minute) * 60 + second.min(59)) * 1_000_000 + micros)
    }

    /// Reads a time zone. Returns the minutes ahead of UTC, which is the default.
    pub(super) fn zone(&mut self) -> Option<i64> {
        self.spaces();
        let mut minutes = 0;
        let word = self.word();
        if !word.is_empty() {
            let known = ZONES.iter().find(|(name, _)| word.eq_ignore_ascii_case(name));
            minutes = known?.1 * 60;
        }
        if let Some(sign) = self.one_of(b"+-") {
            let (hours, after) = match self.number()? {
                (hours, 2) if self.one_of(b":").is_some() => (hours, self.number_with_digits(2)?),
                (hours, 2) => (hours, 0),
                (both, 4) => (both / 100, both % 100),
                _ => return None,
            };
            if hours > 23 || after > 59 {
                return None;
            }
            minutes += (hours * 60 + after) * if sign == b'-' { -1 } else { 1 };
            // The name of the time zone may follow. It adds nothing.
            let mut ahead = TimeRest(self.0);
            ahead.spaces();
            if !ahead.word().is_empty() && ahead.0.is_empty() {
                self.0 = ahead.0;
            }
        }
        let mut ahead = TimeRest(self.0);
        ahead.spaces();
        if matches!(ahead.0, [b'(', .., b')'] | [b'[', .., b']']) {
            self.0 = &[];
        }
        Some(minutes)
    }
}

pub(super) const fn of_two_digits(year: i64) -> i64 {
    if year < 70 { 2000 + year } else { 1900 + year }
}

/// Returns the number of a month or weekday, from 1. Only the first three letters of the word
/// count.
fn number_of_name(names: &[&[u8; 3]], word: &[u8]) -> Option<i64> {
    let start = word.first_chunk::<3>()?;
    let place = names.iter().position(|name| name.eq_ignore_ascii_case(start))?;
    i64::try_from(place + 1).ok()
}

#[cfg(test)]
mod tests {
    use super::{DateNumbers, WrittenTime, read};
    use crate::Timestamp;
    use alloc::string::{String, ToString as _};

    #[test]
    fn many_ways_to_write_a_moment_are_read() {
        for text in [
            "2026-01-02 15:17:31 +0000 UTC",
            "2026-01-02 08:17:31.000 -0700",
            "2026-01-02 16:17:31 +0100 CET",
            "2026/01/02 15:17:31",
            "2026-1-2 15:17:31",
            "2026-01-02 15:17:31,000",
            "20260102T151731Z",
            "20260102 151731",
            "20260102T161731.000+0100",
            "Fri, 02 Jan 2026 15:17:31 GMT",
            "Fri, 2 Jan 2026 10:17:31 EST",
            "02 January 2026 15:17:31",
            "2-Jan-2026 3:17:31 PM",
            "Jan 2, 2026, 3:17:31 p.m.",
            "January 2, 2026 15:17:31",
            "Fri Jan  2 15:17:31 2026",
            "Fri Jan  2 15:17:31 UTC 2026",
            "Fri Jan 02 2026 16:17:31 GMT+0100 (Central European Standard Time)",
            "02/Jan/2026:15:17:31 +0000",
            "2026-01-02T16:17:31+01:00[Europe/Berlin]",
            " 2026.01.02 15.17.31 ",
        ] {
            let moment = "2026-01-02T15:17:31Z".parse().unwrap();
            assert_eq!(read(text.as_bytes()), Some(WrittenTime::Moment(moment)), "{text}");
            assert_eq!(text.trim().parse(), Ok(moment), "{text}");
        }
    }

    #[test]
    fn a_date_of_numbers_has_all_its_possible_moments() {
        let read = |text: &str| match read(text.as_bytes()) {
            None => String::from("no time"),
            Some(WrittenTime::Moment(moment)) => moment.to_string()[..16].to_string(),
            Some(WrittenTime::Numbers(DateNumbers {
                day_first, month_first, year_first, ..
            })) => {
                let date = |moment: Timestamp| moment.to_string()[..10].to_string();
                [day_first, month_first, year_first]
                    .map(|moment| moment.map_or("-".into(), date))
                    .join(" ")
            }
        };
        for (text, expected) in [
            ("01/02/2026", "2026-02-01 2026-01-02 -"),
            ("13/02/2026", "2026-02-13 - -"),
            ("02/13/2026 08:00", "- 2026-02-13 -"),
            ("5/5/26", "2026-05-05T00:00"),
            ("05/05/26", "2026-05-05 2026-05-05 2005-05-26"),
            ("26/01/13", "2013-01-26 - 2026-01-13"),
            ("99/12/31", "- - 1999-12-31"),
            ("01.02.2026", "2026-02-01 2026-01-02 -"),
            ("30-12-2010:11.02", "2010-12-30 - -"),
            ("24-01-02", "no time"),
            ("31/02/2026", "no time"),
            ("1/2/3", "no time"),
            ("20260102", "no time"),
            ("2026-01-02 15", "no time"),
            ("2026-01-02 13:00 PM", "no time"),
            ("2026-01-02 15:17 XYZ", "no time"),
            ("2026-01-02 15:17 or so", "no time"),
            ("may", "no time"),
            ("", "no time"),
        ] {
            assert_eq!(read(text), expected, "{text}");
        }
    }
}
