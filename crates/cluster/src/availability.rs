//! Availability as a share of time or of requests: measured, promised and computed.
//!
//! A [`Tally`] counts good and bad requests, or microseconds. An [`Objective`] says what share has
//! to be good; the rest is its error [`Budget`]. A [`BurnRate`] is the speed at which that budget
//! is spent, and an [`Alert`] fires when it is too high. [`Availability::at_least`] computes the
//! availability of a design of independent parts.
//!
//! An availability is a whole number of parts in 10^18, not a binary float. Results are rounded
//! down: a value is never shown as better than it was, and 100 % means that nothing was bad.
//!
//! ```
//! use core::time::Duration;
//! use everview_cluster::availability::{Objective, Tally};
//!
//! let objective = Objective::default();
//! assert_eq!(objective.to_string(), "99.99 % in 365 days");
//! assert_eq!(objective.allowed_time(), Duration::from_millis(52 * 60_000 + 33_600));
//!
//! let requests = Tally { good: 999_950, bad: 50 };
//! assert_eq!(requests.availability().unwrap().to_string(), "99.995 %");
//! assert!(objective.is_met_by(requests));
//! assert_eq!(objective.budget_of_requests(requests).left(), 50);
//! ```

mod burn;
mod compose;
mod meter;
mod objective;
mod tally;
mod watch;

use core::fmt;
use core::str::FromStr;
use core::time::Duration;

use everview_core::Decimal;

pub use burn::{Alert, BurnRate, Severity};
pub use meter::Meter;
pub use objective::{Budget, Objective};
pub use tally::Tally;
pub use watch::{Seen, Watch};

/// A share of the time or of the requests, from 0 to 100 %, in parts of 10^18.
///
/// ```
/// use everview_cluster::availability::Availability;
///
/// let shown = |text: &str| text.parse::<Availability>().map(|parsed| format!("{parsed:.2}"));
/// assert_eq!(shown("99.999 %"), Ok("99.99 %".to_owned()), "rounded down");
/// assert!(shown("101 %").is_err());
/// ```
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Availability(u64);

/// The number of parts in 100 %.
pub(crate) const WHOLE: u64 = 1_000_000_000_000_000_000;

/// The maximum number of digits after the point of a percentage.
const PERCENT_DIGITS: u32 = 16;

/// The text is not a percentage that an [`Availability`] can hold.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("expected a percentage from 0 to 100 with at most 16 digits after the point")]
pub struct AvailabilityError;

impl Availability {
    /// 0 %.
    pub const NEVER: Self = Self(0);
    /// 100 %.
    pub const ALWAYS: Self = Self(WHOLE);

    /// Returns the availability of `parts` in 10^18, or `None` if that is more than 100 %.
    pub const fn from_parts(parts: u64) -> Option<Self> {
        if parts <= WHOLE { Some(Self(parts)) } else { None }
    }

    /// Returns the number of parts in 10^18.
    pub const fn parts(self) -> u64 {
        self.0
    }

    /// Returns the missing share, exactly.
    pub const fn unavailability(self) -> Self {
        Self(WHOLE - self.0)
    }

    /// Returns this share of `amount`, rounded down.
    pub fn of(self, amount: u64) -> u64 {
        narrow(u128::from(amount) * u128::from(self.0) / u128::from(WHOLE))
    }

    /// Returns the time without service in `period`, rounded down to a microsecond.
    ///
    /// ```
    /// use core::time::Duration;
    /// use everview_cluster::availability::Availability;
    ///
    /// let month = Duration::from_hours(30 * 24);
    /// let four_nines: Availability = "99.99 %".parse()?;
    /// assert_eq!(four_nines.downtime(month), Duration::from_millis(4 * 60_000 + 19_200));
    /// # Ok::<(), everview_cluster::availability::AvailabilityError>(())
    /// ```
    pub fn downtime(self, period: Duration) -> Duration {
        Duration::from_micros(self.unavailability().of(micros(period)))
    }

    /// Returns `part / whole`, rounded down, or `None` if `whole` is 0.
    fn ratio(part: u64, whole: u64) -> Option<Self> {
        let parts = (u128::from(part) * u128::from(WHOLE)).checked_div(u128::from(whole))?;
        Some(Self(narrow(parts).min(WHOLE)))
    }
}

impl fmt::Display for Availability {
    /// Writes a percentage with all of its digits, or rounded down to the precision asked for.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let unit = 10_u64.pow(PERCENT_DIGITS);
        let whole = self.0 / unit;
        let fraction = self.0 % unit;
        let mut digits = PERCENT_DIGITS;
        let mut shown = fraction;
        let kept = f.precision().and_then(|digits| u32::try_from(digits).ok());
        while digits > 0 && kept.map_or(shown.is_multiple_of(10), |kept| kept < digits) {
            digits -= 1;
            shown /= 10;
        }
        match digits {
            0 => write!(f, "{whole} %"),
            _ => write!(f, "{whole}.{shown:0width$} %", width = digits as usize),
        }
    }
}

impl FromStr for Availability {
    type Err = AvailabilityError;

    /// Parses a percentage, with or without the sign `%`.
    fn from_str(text: &str) -> Result<Self, AvailabilityError> {
        let number = text.strip_suffix('%').unwrap_or(text).trim_ascii();
        let percent: Decimal = number.parse().map_err(|_| AvailabilityError)?;
        let parts = percent.checked_mul(Decimal::from(10_i64.pow(PERCENT_DIGITS)));
        let parts = parts.and_then(Decimal::to_i64).ok_or(AvailabilityError)?;
        let parts = u64::try_from(parts).map_err(|_| AvailabilityError)?;
        Self::from_parts(parts).ok_or(AvailabilityError)
    }
}

/// Returns the time in whole microseconds, at most `u64::MAX` (584,542 years).
pub(crate) fn micros(time: Duration) -> u64 {
    narrow(time.as_micros())
}

/// Returns the number, or `u64::MAX` if it is larger.
pub(crate) fn narrow(number: u128) -> u64 {
    u64::try_from(number).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests;
