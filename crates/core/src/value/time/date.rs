//! Days of the calendar.

use alloc::string::String;
use core::fmt;
use core::str::FromStr;

use super::{CivilTime, MICROS_PER_DAY, Timestamp};

/// A day of the calendar, written like `2026-01-31`.
///
/// ```
/// use everview::values::Date;
///
/// let lent: Date = "2028-02-20".parse()?;
/// assert_eq!(lent.plus_days(14).to_string(), "2028-03-05");
/// assert_eq!(lent.plus_days(14).days_since(lent), 14);
/// assert!("2026-02-30".parse::<Date>().is_err());
/// # Ok::<(), everview_core::DateError>(())
/// ```
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Date(i64);

/// A text that is not a date.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("expected a date such as 2026-01-31, found `{found}`")]
pub struct DateError {
    found: String,
}

impl Timestamp {
    /// Returns the day of this time in UTC.
    pub const fn date(self) -> Date {
        Date(self.micros().div_euclid(MICROS_PER_DAY))
    }
}

impl Date {
    /// Returns the day that is this many days later, within the range of [`Timestamp`].
    pub const fn plus_days(self, days: i64) -> Self {
        Timestamp::from_micros(self.0.saturating_add(days).saturating_mul(MICROS_PER_DAY)).date()
    }

    /// Returns the days since another day; fewer than 0 if that one is later.
    pub const fn days_since(self, earlier: Self) -> i64 {
        self.0 - earlier.0
    }
}

impl FromStr for Date {
    type Err = DateError;

    /// Reads a date. A time of day other than midnight in UTC is refused, not cut off.
    fn from_str(text: &str) -> Result<Self, DateError> {
        let invalid = || DateError { found: text.into() };
        let time: Timestamp = text.parse().map_err(|_| invalid())?;
        let is_day = time.micros() % MICROS_PER_DAY == 0;
        is_day.then(|| time.date()).ok_or_else(invalid)
    }
}

impl fmt::Display for Date {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let CivilTime { year, month, day, .. } = CivilTime::of(self.0 * MICROS_PER_DAY);
        write!(f, "{year:04}-{month:02}-{day:02}")
    }
}

impl fmt::Debug for Date {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}
