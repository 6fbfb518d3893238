//! Lengths of time, and the parts of a date.

use alloc::format;
use alloc::string::String;

use crate::CivilTime;

pub(in crate::sql) const SECOND: i64 = 1_000_000;
pub(in crate::sql) const DAY: i64 = 86_400 * SECOND;

/// A length of time. Months are kept apart because their lengths differ.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct TimeSpan {
    months: i64,
    micros: i64,
}

/// The largest number of months, which is more than between any two moments.
const MAX_MONTHS: i64 = 12 * 10_000;

impl TimeSpan {
    /// Parses a text such as `1 hour 30 minutes`.
    pub(in crate::sql) fn parse(text: &str) -> Option<Self> {
        let mut words = text.split_ascii_whitespace();
        let mut total: Option<i64> = None;
        let mut months: i64 = 0;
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

    pub(in crate::sql) const fn of_micros(micros: i64) -> Self {
        Self { months: 0, micros }
    }

    pub(in crate::sql) fn of_months(months: i64) -> Option<Self> {
        (-MAX_MONTHS..=MAX_MONTHS).contains(&months).then_some(Self { months, micros: 0 })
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
    pub(in crate::sql) fn after(self, micros: i64, stays_in_month: bool) -> Option<i64> {
        let mut micros = micros;
        if self.months != 0 {
            let civil = CivilTime::of(micros);
            let months = civil.year * 12 + civil.month - 1 + self.months;
            let first = |months: i64| {
                let year = months.div_euclid(12);
                let month = months.rem_euclid(12) + 1;
                CivilTime { year, month, day: 1, micros: 0 }.micros_since_1970()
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
    pub(in crate::sql) const fn is_function(self) -> bool {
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

    pub(in crate::sql) fn part(self, micros: i64) -> i64 {
        let civil = CivilTime::of(micros);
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

    pub(in crate::sql) fn truncate(self, micros: i64) -> i64 {
        let civil = CivilTime::of(micros);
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
        CivilTime { month, day: 1, micros: 0, ..civil }.micros_since_1970()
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
