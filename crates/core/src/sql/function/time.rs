//! Evaluates functions of moments. A moment is a text with a date or time, and all of them count in
//! UTC.

use alloc::format;
use alloc::string::String;
use core::fmt::Write as _;

use super::super::evaluate::EvaluateError;
use super::{CastType, Function, Modifier, text};
use crate::cell::{Cell, Dictionary};
use crate::time::TEXT_BYTES;
use crate::{Civil, Decimal, Timestamp, Value};

pub(super) const SECOND: i64 = 1_000_000;
pub(super) const DAY: i64 = 86_400 * SECOND;

/// A length of time. Months are kept apart because their lengths differ.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct TimeSpan {
    months: i64,
    micros: i64,
}

/// The largest number of months, which is more than between any two moments.
const MOST_MONTHS: i64 = 12 * 10_000;

impl TimeSpan {
    /// Parses a text such as `1 hour 30 minutes`.
    pub(in crate::sql) fn parse(text: &str) -> Option<Self> {
        let mut words = text.split_ascii_whitespace();
        let (mut total, mut months): (Option<i64>, i64) = (None, 0);
        while let Some(number) = words.next() {
            let number: i64 = number.parse().ok()?;
            let unit = match words.next()?.to_ascii_lowercase().trim_end_matches('s') {
                unit @ ("month" | "quarter" | "year") => {
                    let each = if unit == "month" { 1 } else { 3 };
                    let each = if unit == "year" { 12 } else { each };
                    months = months.checked_add(number.checked_mul(each)?)?;
                    total = total.or(Some(0));
                    continue;
                }
                "microsecond" => 1,
                "millisecond" => 1_000,
                "second" => SECOND,
                "minute" => 60 * SECOND,
                "hour" => 3_600 * SECOND,
                "day" => DAY,
                "week" => 7 * DAY,
                _ => return None,
            };
            total = Some(total.unwrap_or(0).checked_add(number.checked_mul(unit)?)?);
        }
        Some(Self { micros: total?, ..Self::of_months(months)? })
    }

    pub(super) const fn of_micros(micros: i64) -> Self {
        Self { months: 0, micros }
    }

    pub(super) fn of_months(months: i64) -> Option<Self> {
        (-MOST_MONTHS..=MOST_MONTHS).contains(&months).then_some(Self { months, micros: 0 })
    }

    /// Returns true if the length does not depend on the start, so if there are no months.
    pub(in crate::sql) const fn is_fixed(self) -> bool {
        self.months == 0
    }

    pub(crate) const fn micros(self) -> i64 {
        self.micros
    }

    pub(in crate::sql) fn negated(self) -> Option<Self> {
        Some(Self { months: -self.months, micros: self.micros.checked_neg()? })
    }

    /// Returns the start of the window of this length that contains a moment. One window starts at
    /// 1970.
    pub(crate) const fn start(self, micros: i64) -> i64 {
        micros - micros.rem_euclid(self.micros)
    }

    /// Returns the moment after this length of time. If the resulting month is too short for the
    /// day, `stays_in_month` chooses its last day. Otherwise the day falls into the next month, as
    /// in `SQLite`.
    pub(super) fn after(self, micros: i64, stays_in_month: bool) -> Option<i64> {
        let mut micros = micros;
        if self.months != 0 {
            let civil = Civil::of(micros);
            let months = civil.year * 12 + civil.month - 1 + self.months;
            let first = |months: i64| {
                let (year, month) = (months.div_euclid(12), months.rem_euclid(12) + 1);
                Civil { year, month, day: 1, micros: 0 }.micros_since_1970()
            };
            let days = (first(months + 1) - first(months)) / DAY;
            let day = if stays_in_month { civil.day.min(days) } else { civil.day };
            micros = first(months) + (day - 1) * DAY + civil.micros;
        }
        micros.checked_add(self.micros)
    }
}

/// A part of a date or time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum DatePart {
    Year,
    Quarter,
    Month,
    Week,
    Day,
    Hour,
    Minute,
    Second,
    Millisecond,
    Dow,
    Doy,
    Epoch,
}

impl DatePart {
    pub(in crate::sql) fn find(name: &str) -> Option<Self> {
        Some(match name.to_ascii_lowercase().as_str() {
            "year" => Self::Year,
            "quarter" => Self::Quarter,
            "month" => Self::Month,
            "week" => Self::Week,
            "day" => Self::Day,
            "hour" => Self::Hour,
            "minute" => Self::Minute,
            "second" => Self::Second,
            "millisecond" | "milliseconds" => Self::Millisecond,
            "dow" => Self::Dow,
            "doy" => Self::Doy,
            "epoch" => Self::Epoch,
            _ => return None,
        })
    }

    /// Returns true if its name is also the name of a function.
    pub(super) const fn is_function(self) -> bool {
        matches!(
            self,
            Self::Year | Self::Month | Self::Day | Self::Hour | Self::Minute | Self::Second
        )
    }

    /// Returns true if `date_trunc` supports it.
    pub(in crate::sql) const fn truncates(self) -> bool {
        !matches!(self, Self::Dow | Self::Doy | Self::Epoch)
    }

    /// Returns true if `extract` supports it.
    pub(in crate::sql) const fn is_part(self) -> bool {
        !matches!(self, Self::Week | Self::Millisecond)
    }

    fn part(self, micros: i64) -> i64 {
        let civil = Civil::of(micros);
        match self {
            Self::Year => civil.year,
            Self::Quarter => (civil.month + 2) / 3,
            Self::Month => civil.month,
            Self::Day => civil.day,
            Self::Hour => civil.micros / (3_600 * SECOND),
            Self::Minute => civil.micros / (60 * SECOND) % 60,
            Self::Second => civil.micros / SECOND % 60,
            Self::Dow => civil.weekday(),
            Self::Doy => civil.day_of_year(),
            Self::Week | Self::Millisecond | Self::Epoch => micros.div_euclid(SECOND),
        }
    }

    pub(super) fn truncate(self, micros: i64) -> i64 {
        let civil = Civil::of(micros);
        let month = match self {
            Self::Year => 1,
            Self::Quarter => (civil.month - 1) / 3 * 3 + 1,
            Self::Month => civil.month,
            Self::Week => {
                // Weeks begin on Monday; 1970 began on a Thursday.
                return TimeSpan::of_micros(7 * DAY).start(micros + 3 * DAY) - 3 * DAY;
            }
            Self::Hour => return TimeSpan::of_micros(3_600 * SECOND).start(micros),
            Self::Minute => return TimeSpan::of_micros(60 * SECOND).start(micros),
            Self::Second => return TimeSpan::of_micros(SECOND).start(micros),
            Self::Millisecond => return TimeSpan::of_micros(1_000).start(micros),
            Self::Day | Self::Dow | Self::Doy | Self::Epoch => {
                return TimeSpan::of_micros(DAY).start(micros);
            }
        };
        Civil { month, day: 1, micros: 0, ..civil }.micros_since_1970()
    }
}

/// Returns the first conversion in a format that `strftime` does not support.
pub(in crate::sql) fn unknown_format(format: &str) -> Option<String> {
    let mut rest = format.chars();
    while rest.by_ref().any(|c| c == '%') {
        match rest.next() {
            Some(letter) if "YmdHMSfjwsFT%".contains(letter) => {}
            other => return Some(other.map_or("%".into(), |letter| format!("%{letter}"))),
        }
    }
    None
}

impl Function {
    /// Returns the moment in a cell, in microseconds since 1970.
    pub(crate) fn micros(self, cell: Cell, dictionary: &Dictionary) -> Result<i64, EvaluateError> {
        if let Some(time) = dictionary.time(cell) {
            return Ok(time.micros());
        }
        let value = dictionary.value(cell);
        Err(match &value {
            Value::Text(text) => self.misread("a time such as 2026-11-22T10:00:00Z", text),
            _ => self.wrong("a time", &value),
        })
    }

    /// Evaluates `substr(moment, 1, length)` without allocating the whole text. Other calls return
    /// `None`.
    pub(super) fn of_moment_text(
        self,
        arguments: &[Cell],
        dictionary: &mut Dictionary,
    ) -> Option<Cell> {
        let (Self::Substr, [moment, start, length]) = (self, arguments) else { return None };
        let time = Timestamp::from_micros(moment.micros()?);
        let (1, length) = (start.small_integer()?, usize::try_from(length.small_integer()?).ok()?)
        else {
            return None;
        };
        let mut buffer = [0; TEXT_BYTES];
        let text = time.write_bytes(&mut buffer);
        Some(dictionary.text_bytes(text.get(..length).unwrap_or(text)))
    }

    /// Evaluates a function of moments. Other functions return `None`.
    pub(super) fn of_moment(
        self,
        arguments: &[Cell],
        dictionary: &mut Dictionary,
    ) -> Result<Option<Cell>, EvaluateError> {
        let moment = |dictionary: &Dictionary| self.modified(arguments, dictionary);
        Ok(Some(match self {
            Self::Tumble(size) => self.within(size.start(moment(dictionary)?))?,
            Self::DateTrunc(unit) => self.within(unit.truncate(moment(dictionary)?))?,
            Self::Shift(span) => {
                let overflow = EvaluateError::Overflow { operation: self.name() };
                self.within(span.after(moment(dictionary)?, true).ok_or(overflow)?)?
            }
            Self::Cast(CastType::Moment) => self.within(moment(dictionary)?)?,
            Self::DatePart(unit) => {
                let part = unit.part(moment(dictionary)?);
                dictionary.integer(part)
            }
            Self::UnixEpoch => {
                let part = DatePart::Epoch.part(moment(dictionary)?);
                dictionary.integer(part)
            }
            Self::Cast(CastType::Date) | Self::Date | Self::DateTime | Self::Time => {
                let format = match self {
                    Self::Cast(_) | Self::Date => "%Y-%m-%d",
                    Self::Time => "%H:%M:%S",
                    _ => "%Y-%m-%d %H:%M:%S",
                };
                let text = self.format(format, moment(dictionary)?)?;
                dictionary.text(&text)
            }
            Self::Strftime => {
                let format = dictionary.value(arguments[0]);
                let text = self.format(&text(&format), moment(dictionary)?)?;
                dictionary.text(&text)
            }
            _ => return Ok(None),
        }))
    }

    /// Returns true if modifiers may follow the moment.
    pub(in crate::sql) const fn takes_modifiers(self) -> bool {
        matches!(self, Self::Date | Self::DateTime | Self::Strftime | Self::Time | Self::UnixEpoch)
    }

    /// Returns the moment in the arguments, after all modifiers.
    fn modified(self, arguments: &[Cell], dictionary: &Dictionary) -> Result<i64, EvaluateError> {
        let arguments = &arguments[usize::from(self == Self::Strftime)..];
        let (moment, modifiers) = (arguments[0], &arguments[1..]);
        if modifiers.is_empty() {
            return self.micros(moment, dictionary);
        }
        let overflow = || EvaluateError::Overflow { operation: self.name() };
        let mut micros = None;
        for modifier in modifiers {
            let modifier = dictionary.value(*modifier);
            let modifier = text(&modifier);
            let modifier = Modifier::parse(&modifier)
                .ok_or_else(|| self.misread(Modifier::KNOWN, &modifier))?;
            let from = match (micros, modifier) {
                (Some(micros), _) => micros,
                (None, Modifier::UnixEpoch) => {
                    let seconds = dictionary.value(moment);
                    let seconds =
                        seconds.as_decimal().ok_or_else(|| self.wrong("a number", &seconds))?;
                    let micros = seconds.checked_mul(SECOND.into()).map(Decimal::trunc);
                    micros.and_then(Decimal::to_i64).ok_or_else(overflow)?
                }
                (None, _) => self.micros(moment, dictionary)?,
            };
            // A moment outside the years 0000 to 9999 is an overflow.
            let is_in = |micros: &i64| Timestamp::from_micros(*micros).micros() == *micros;
            micros = Some(modifier.apply(from).filter(is_in).ok_or_else(overflow)?);
        }
        micros.ok_or_else(overflow)
    }

    /// Returns the cell of a moment, or an error if it is outside the years 0000 to 9999.
    pub(crate) fn within(self, micros: i64) -> Result<Cell, EvaluateError> {
        let time = Timestamp::from_micros(micros);
        if time.micros() != micros {
            return Err(EvaluateError::Overflow { operation: self.name() });
        }
        Ok(Dictionary::moment(time))
    }

    /// The conversions of `strftime` as error messages list them.
    pub(in crate::sql) const FORMATS: &str = "%Y %m %d %H %M %S %f %j %w %s %F %T or %%";

    fn format(self, format: &str, micros: i64) -> Result<String, EvaluateError> {
        let part = |unit: DatePart| unit.part(micros);
        let mut out = String::new();
        let mut rest = format.chars();
        while let Some(c) = rest.next() {
            super::fits(self.name(), out.len() + 8)?;
            if c != '%' {
                out.push(c);
                continue;
            }
            let letter = rest.next();
            // Writing to a String cannot fail.
            let _ = match letter {
                Some('Y') => write!(out, "{:04}", part(DatePart::Year)),
                Some('m') => write!(out, "{:02}", part(DatePart::Month)),
                Some('d') => write!(out, "{:02}", part(DatePart::Day)),
                Some('H') => write!(out, "{:02}", part(DatePart::Hour)),
                Some('M') => write!(out, "{:02}", part(DatePart::Minute)),
                Some('S') => write!(out, "{:02}", part(DatePart::Second)),
                Some('f') => {
                    let millis = micros.rem_euclid(SECOND) / 1_000;
                    write!(out, "{:02}.{millis:03}", part(DatePart::Second))
                }
                Some('j') => write!(out, "{:03}", part(DatePart::Doy)),
                Some('w') => write!(out, "{}", part(DatePart::Dow)),
                Some('s') => write!(out, "{}", part(DatePart::Epoch)),
                Some('F') => {
                    let (month, day) = (part(DatePart::Month), part(DatePart::Day));
                    write!(out, "{:04}-{month:02}-{day:02}", part(DatePart::Year))
                }
                Some('T') => {
                    let (minute, second) = (part(DatePart::Minute), part(DatePart::Second));
                    write!(out, "{:02}:{minute:02}:{second:02}", part(DatePart::Hour))
                }
                Some('%') => out.write_char('%'),
                other => {
                    let found = other.map_or("%".into(), |c| format!("%{c}"));
                    return Err(self.misread(Self::FORMATS, &found));
                }
            };
        }
        Ok(out)
    }
}
