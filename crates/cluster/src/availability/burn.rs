//! The speed at which an error budget is spent, and the alerts for when it is too high.

use core::fmt;
use core::time::Duration;

use super::{Availability, Meter, Objective, Tally, WHOLE, micros, narrow};
use everview_core::Timestamp;

/// The speed at which an error budget is spent, as a multiple of the allowed speed in millionths,
/// rounded down. At a rate of 1 the budget lasts exactly for the period.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct BurnRate(u64);

const UNIT: u64 = 1_000_000;

impl BurnRate {
    /// Creates a rate from millionths.
    pub const fn from_millionths(millionths: u64) -> Self {
        Self(millionths)
    }

    /// Returns the rate in millionths.
    pub const fn millionths(self) -> u64 {
        self.0
    }

    /// Returns the rate at which the budget was spent while `tally` was counted, or `None` if it is
    /// empty. If the objective allows nothing bad but something was, the rate is the maximum.
    ///
    /// ```
    /// use everview_cluster::availability::{BurnRate, Objective, Tally};
    ///
    /// let tally = Tally { good: 99_856, bad: 144 };
    /// let rate = BurnRate::of(Objective::default(), tally).unwrap();
    /// assert_eq!(rate.to_string(), "14.4");
    /// ```
    pub fn of(objective: Objective, tally: Tally) -> Option<Self> {
        if tally.total() == 0 {
            return None;
        }
        // bad / total / (1 - objective), as one fraction of whole numbers.
        let allowed =
            u128::from(tally.total()) * u128::from(objective.availability.unavailability().0);
        let bad = u128::from(tally.bad);
        let scale = u128::from(WHOLE) * u128::from(UNIT);
        let highest = if bad == 0 { 0 } else { u128::MAX };
        let rate = match bad.checked_mul(scale) {
            Some(bad) => bad.checked_div(allowed),
            // The exact product does not fit, so the last digits are dropped.
            None => (bad * u128::from(WHOLE)).checked_div(allowed.div_ceil(u128::from(UNIT))),
        };
        Some(Self(narrow(rate.unwrap_or(highest))))
    }
}

impl fmt::Display for BurnRate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let whole = self.0 / UNIT;
        let mut fraction = self.0 % UNIT;
        let mut width = 6;
        while width > 0 && fraction.is_multiple_of(10) {
            fraction /= 10;
            width -= 1;
        }
        if width == 0 { write!(f, "{whole}") } else { write!(f, "{whole}.{fraction:0width$}") }
    }
}

/// The way in which an alert reaches people.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Severity {
    /// Somebody should look at it within days.
    Ticket,
    /// Somebody has to act now.
    Page,
}

/// A burn rate that must not be reached in a long and in a short window at once. The long window
/// makes sure that it matters, the short one that it is still going on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Alert {
    /// The long window.
    pub long: Duration,
    /// The short window.
    pub short: Duration,
    /// The burn rate at which the alert fires.
    pub rate: BurnRate,
    /// The way in which the alert reaches people.
    pub severity: Severity,
}

impl Alert {
    /// The three alerts that the Site Reliability Workbook (Google, 2018, chapter 5, "Alerting on
    /// SLOs") recommends to begin with. They fire when 2 %, 5 % and 10 % of the budget of 30 days
    /// are spent; for another period, see [`Alert::budget_share`].
    pub const WORKBOOK: [Self; 3] = [
        Self {
            long: Duration::from_hours(1),
            short: Duration::from_mins(5),
            rate: BurnRate(14_400_000),
            severity: Severity::Page,
        },
        Self {
            long: Duration::from_hours(6),
            short: Duration::from_mins(30),
            rate: BurnRate(6_000_000),
            severity: Severity::Page,
        },
        Self {
            long: Duration::from_hours(72),
            short: Duration::from_hours(6),
            rate: BurnRate(1_000_000),
            severity: Severity::Ticket,
        },
    ];

    /// Returns the burn rates in the long and in the short window, `None` for an empty one.
    pub fn rates(
        &self,
        objective: Objective,
        meter: &Meter,
        now: Timestamp,
    ) -> [Option<BurnRate>; 2] {
        [self.long, self.short].map(|window| BurnRate::of(objective, meter.window(now, window)))
    }

    /// Returns true if the rate is reached in both windows.
    pub fn fires(&self, objective: Objective, meter: &Meter, now: Timestamp) -> bool {
        self.rates(objective, meter, now).iter().all(|rate| Some(self.rate) <= *rate)
    }

    /// Returns the share of the budget of `period` that is spent when the rate lasts for the long
    /// window, at most 100 %.
    pub fn budget_share(&self, period: Duration) -> Availability {
        let spent = u128::from(self.rate.0) * u128::from(micros(self.long)) / u128::from(UNIT);
        Availability::ratio(narrow(spent), micros(period)).unwrap_or(Availability::ALWAYS)
    }
}
