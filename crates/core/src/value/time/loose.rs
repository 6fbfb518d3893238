//! Reads dates and times of numbers with any separators or none, such as `26-03-02 9:15`,
//! `02_03_2026` or `260302 091500`.
//!
//! Codes and versions look like these too. So they are times only in a field that is known to hold
//! times, and only once the order of day, month and year is known.

use alloc::format;

use super::number_in;
use super::parse::{self, DateNumbers, MAX_TEXT_BYTES, TimeRest};

/// A number with the count of its digits.
type Digits = (i64, usize);

/// Stands for the count of digits of a month that is written as a name.
const NAME: usize = 0;

/// Reads a date, optionally with a time of day and a time zone.
#[inline(never)]
pub(crate) fn read(text: &[u8]) -> Option<DateNumbers> {
    if MAX_TEXT_BYTES < text.len() || number_in(text).is_some() {
        return None;
    }
    let mut rest = TimeRest(text.trim_ascii());
    let ((first, count), separator) = rest.date_part()?;
    let (leading, trailing) = if matches!(count, 6 | 8) {
        let scale = if count == 6 { 100 } else { 10_000 };
        let year = count - 4;
        (
            [(first / 10_000, year), (first / 100 % 100, 2), (first % 100, 2)],
            [(first / scale / 100, 2), (first / scale % 100, 2), (first % scale, year)],
        )
    } else {
        let (second, next) = rest.date_part()?;
        let (third, last) = rest.date_part()?;
        // In `09:11:20` and in `Jun 14 15:16:01`, a part of the clock would pass for a short year.
        let is_clock = count != 4 && third.1 != 4 && [separator, last].contains(&&b":"[..]);
        if is_clock || separator != next && (separator.is_ascii() || next.is_ascii()) {
            return None;
        }
        let parts = [(first, count), second, third];
        (parts, parts)
    };
    let micros = if rest.0.is_empty() { 0 } else { rest.loose_clock()? };
    let moment = |year: Digits, month: Digits, day: Digits| {
        let year = match year {
            (year, 2) => parse::of_two_digits(year),
            (year @ 1900..=2200, 4) => year,
            _ => return None,
        };
        let is_short = month.1 <= 2 && matches!(day.1, 1 | 2);
        is_short.then(|| parse::moment(year, month.0, day.0, micros)).flatten()
    };
    let year_first = moment(leading[0], leading[1], leading[2]);
    let day_first = moment(trailing[2], trailing[1], trailing[0]);
    let month_first = moment(trailing[2], trailing[0], trailing[1]);
    year_first.or(day_first).or(month_first)?;
    Some(DateNumbers { day_first, month_first, year_first, is_dotted: false })
}

/// Reads a number whose first digits are a date, and whose others are a time of day. As a number it
/// has lost its leading zero.
pub(super) fn read_number(number: i64, date_digits: usize) -> Option<DateNumbers> {
    let count = number.checked_ilog10()? as usize + 1;
    let scale = match count.saturating_sub(date_digits) {
        0 => 1,
        3 | 4 => 10_000,
        5 | 6 => 1_000_000,
        _ => return None,
    };
    let clock = number % scale * (1_000_000 / scale);
    read(format!("{:0date_digits$} {clock:06}", number / scale).as_bytes())
}

/// Returns true if a text may be a date with a time zone instead, as `2026-03-02-05:00` is in XML.
pub(crate) const fn may_end_with_zone(text: &[u8]) -> bool {
    matches!(text, [.., b'0'..=b'9', b'-', _, _, b':', _, _])
}

impl<'a> TimeRest<'a> {
    /// Reads a number or the name of a month, and the separator after it.
    fn date_part(&mut self) -> Option<(Digits, &'a [u8])> {
        let name = self.word();
        let part = if name.is_empty() { self.number()? } else { (parse::month(name)?, NAME) };
        Some((part, self.any_separator()))
    }

    /// Reads punctuation, spaces and `T`, with at most one letter such as `h` or `年` before them. A
    /// longer word may mean afternoon, and a plus begins a time zone.
    fn any_separator(&mut self) -> &'a [u8] {
        let all = self.0;
        self.0 = match all {
            [letter, b'0'..=b'9', ..] if letter.is_ascii_alphabetic() => &all[1..],
            [0xc0..=0xdf, _, rest @ ..] | [0xe0..=0xef, _, _, rest @ ..] => rest,
            _ => all,
        };
        self.take(|byte| b" T".contains(byte) || byte.is_ascii_punctuation() && *byte != b'+');
        &all[..all.len() - self.0.len()]
    }

    /// Reads the rest of the text as a time of day. Returns the microseconds since midnight in UTC.
    fn loose_clock(&mut self) -> Option<i64> {
        let (hour, minute, second) = match self.number()? {
            (both, 4) => (both / 100, both % 100, 0),
            (all, 6) => (all / 10_000, all / 100 % 100, all % 100),
            (hour, 1 | 2) => {
                let separator = self.any_separator();
                let (minute, digits) = self.number()?;
                // After another separator follows a time zone.
                let mut ahead = TimeRest(self.0);
                let is_letter = !separator.first()?.is_ascii_punctuation() && separator != b" ";
                let goes_on = ahead.any_separator() == separator || is_letter;
                let second = ahead.short_number().filter(|_| goes_on);
                if second.is_some() {
                    self.0 = ahead.0;
                }
                // `12.5` is a number.
                (digits == 2 || digits == 1 && second.is_some()).then_some(())?;
                (hour, minute, second.unwrap_or(0))
            }
            _ => return None,
        };
        // Digits after a third colon count milliseconds, so `:7` is `.007`.
        let millis = match self.one_of(b":_") {
            Some(_) => self.number().filter(|(_, count)| *count <= 3)?.0,
            None => 0,
        };
        let usual = [format!("{hour}:{minute:02}:{second:02}").as_bytes(), self.0].concat();
        let mut usual = TimeRest(&usual);
        let micros = usual.time_of_day(false)? - usual.zone()? * 60_000_000;
        usual.0.is_empty().then_some(micros + millis * 1_000)
    }
}
