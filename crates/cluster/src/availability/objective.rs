//! The promised availability, and the error budget that it leaves.

use core::fmt;
use core::time::Duration;

use super::{Availability, Tally, WHOLE, micros};

const DAY: Duration = Duration::from_hours(24);

/// An availability to be reached in a period.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Objective {
    /// The share that has to be good.
    pub availability: Availability,
    /// The period.
    pub period: Duration,
}

impl Default for Objective {
    /// 99.99 % in 365 days: 52 minutes and 33.6 seconds may be bad.
    fn default() -> Self {
        Self { availability: Availability(WHOLE - WHOLE / 10_000), period: DAY * 365 }
    }
}

impl Objective {
    /// Returns the time in the period that may be bad, rounded down to a microsecond.
    pub fn allowed_time(self) -> Duration {
        self.availability.downtime(self.period)
    }

    /// Returns true if the tally reaches the availability, computed exactly. An empty tally does.
    pub fn is_met_by(self, tally: Tally) -> bool {
        let allowed = u128::from(tally.total()) * u128::from(self.availability.unavailability().0);
        u128::from(tally.bad) * u128::from(WHOLE) <= allowed
    }

    /// Returns the budget of the period in microseconds, of which `down` is spent.
    pub fn budget_of_time(self, down: Duration) -> Budget {
        Budget { allowed: micros(self.allowed_time()), spent: micros(down) }
    }

    /// Returns the budget of these requests: the number that may be bad, rounded down, and the
    /// number that was.
    pub fn budget_of_requests(self, requests: Tally) -> Budget {
        let allowed = self.availability.unavailability().of(requests.total());
        Budget { allowed, spent: requests.bad }
    }
}

impl fmt::Display for Objective {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let days = self.period.as_secs() / DAY.as_secs();
        let rest = self.period.as_secs() % DAY.as_secs();
        if rest == 0 {
            write!(f, "{} in {days} days", self.availability)
        } else {
            write!(f, "{} in {} s", self.availability, self.period.as_secs())
        }
    }
}

/// An error budget in requests or microseconds: the amount that may be bad, and that was.
///
/// ```
/// use core::time::Duration;
/// use everview_cluster::availability::Objective;
///
/// let budget = Objective::default().budget_of_time(Duration::from_secs(1_261));
/// assert_eq!(budget.time_left(), Duration::from_millis(1_892_600));
/// assert_eq!(format!("{:.1}", budget.spent_share()), "39.9 %");
/// ```
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Budget {
    /// The amount that may be bad.
    pub allowed: u64,
    /// The amount that was bad.
    pub spent: u64,
}

impl Budget {
    /// Returns the amount that may still be bad, 0 if the budget is overspent.
    pub const fn left(self) -> u64 {
        self.allowed.saturating_sub(self.spent)
    }

    /// Returns what is left of a budget in microseconds.
    pub const fn time_left(self) -> Duration {
        Duration::from_micros(self.left())
    }

    /// Returns the amount by which the budget is overspent.
    pub const fn overspent(self) -> u64 {
        self.spent.saturating_sub(self.allowed)
    }

    /// Returns the share that is spent, rounded down, at most 100 %. A budget of 0 is spent by the
    /// first bad request or microsecond.
    pub fn spent_share(self) -> Availability {
        let all = if self.spent == 0 { Availability::NEVER } else { Availability::ALWAYS };
        Availability::ratio(self.spent, self.allowed).unwrap_or(all)
    }
}
