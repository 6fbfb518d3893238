//! Moments as people name them.

use everview_core::Timestamp;

#[cfg(test)]
mod tests;

/// The milliseconds of a day.
pub(crate) const DAY_MS: i64 = 86_400_000;

const MONTHS: [&str; 12] =
    ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];

/// The days of the week, beginning with that of the first day of 1970.
const WEEKDAYS: [&str; 7] = ["Thu", "Fri", "Sat", "Sun", "Mon", "Tue", "Wed"];

/// A date and a time of day.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Date {
    /// Its four digits.
    pub(crate) year: String,
    /// The month, from 1.
    pub(crate) month: usize,
    /// The day of the month, from 1.
    pub(crate) day: i64,
    weekday: &'static str,
    /// The time of day: `16:59:58`.
    pub(crate) clock: String,
}

impl Date {
    /// Returns the date of a moment, in milliseconds since 1970 in the wanted time zone.
    pub(crate) fn of(ms: i64) -> Self {
        let text = Timestamp::from_millis(ms).to_string();
        let part = |from: usize, to: usize| text.get(from..to).unwrap_or_default();
        let weekday = usize::try_from(ms.div_euclid(DAY_MS).rem_euclid(7)).unwrap_or_default();
        Self {
            year: part(0, 4).to_owned(),
            month: part(5, 7).parse().unwrap_or(1),
            day: part(8, 10).parse().unwrap_or(1),
            weekday: WEEKDAYS.get(weekday).copied().unwrap_or_default(),
            clock: part(11, 19).to_owned(),
        }
    }

    /// Returns the time of day without seconds: `16:59`.
    pub(crate) fn minute(&self) -> &str {
        self.clock.get(..5).unwrap_or_default()
    }

    /// Returns the name of the month: `Oct`.
    pub(crate) fn month_name(&self) -> &'static str {
        MONTHS.get(self.month - 1).copied().unwrap_or_default()
    }

    /// Returns the day without the year: `3 Oct`.
    pub(crate) fn short(&self) -> String {
        format!("{} {}", self.day, self.month_name())
    }

    /// Returns the day with the year: `3 Oct 2019`.
    pub(crate) fn with_year(&self) -> String {
        format!("{} {}", self.short(), self.year)
    }

    /// Returns the whole day: `Thu 3 Oct 2019`.
    pub(crate) fn long(&self) -> String {
        format!("{} {} {}", self.weekday, self.short(), self.year)
    }
}
