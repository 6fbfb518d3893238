//! Statistics over many years of a configuration.

use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;

use super::Configuration;
use crate::availability::{Availability, Objective, Tally};
use crate::sim::Phase;

/// The results of one year of a configuration.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Year {
    /// The seed of the year.
    pub seed: u64,
    /// The microseconds in which requests were served, and the others. If only a share of the
    /// requests was served, that share of the time counts as good.
    pub time: Tally,
    /// The phases of each failover in microseconds, in the order of [`Phase::ALL`].
    pub failovers: Vec<[i64; Phase::ALL.len()]>,
    /// The number of acknowledged writes that were lost.
    pub writes_lost: u64,
    /// The number of acknowledged writes that others saw only when their region was back.
    pub writes_late: u64,
    /// The expected number of conflicts, rounded down.
    pub conflicts: u64,
    /// The microseconds in which machines answered requests, and the others, for all machines.
    pub machines: Tally,
}

/// The percentiles of a figure over many years or failovers, by nearest rank.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Spread<T> {
    /// The 5th percentile: one value in twenty is at most this.
    pub low: T,
    /// The median.
    pub median: T,
    /// The 95th percentile: one value in twenty is at least this.
    pub high: T,
}

/// The results of a configuration.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Summary {
    /// The configuration's name.
    pub name: String,
    /// The number of machines to pay for.
    pub machines: u32,
    /// The share of machine time in which requests were answered, over all years.
    pub used: Availability,
    /// The number of years.
    pub years: usize,
    /// The availability of the years.
    pub availability: Spread<Availability>,
    /// The number of years that met the objective.
    pub met: usize,
    /// Whether the objective is met.
    pub verdict: Verdict,
    /// The number of failovers in all years.
    pub failovers: usize,
    /// The length of the failovers in microseconds; `None` if there were none.
    pub recovery: Option<Spread<i64>>,
    /// The length of each phase, in the order of [`Phase::ALL`].
    pub phases: Option<[Spread<i64>; Phase::ALL.len()]>,
    /// The number of acknowledged writes that were lost in a year.
    pub writes_lost: Spread<u64>,
    /// The number of acknowledged writes that others saw late in a year.
    pub writes_late: Spread<u64>,
    /// The expected number of conflicts in a year.
    pub conflicts: Spread<u64>,
}

/// Whether a design meets the objective.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    /// At least in 19 of 20 years: the 5th percentile meets it.
    Met,
    /// At least in half of the years: the median meets it.
    MetInMostYears,
    /// In fewer years.
    Missed,
}

impl<T: Ord + Copy> Spread<T> {
    /// Returns the percentiles of the values, or `None` if there are none.
    ///
    /// ```
    /// use everview_cluster::study::Spread;
    ///
    /// let spread = Spread::of((1..=100).rev()).unwrap();
    /// assert_eq!((spread.low, spread.median, spread.high), (5, 50, 95));
    /// ```
    pub fn of(values: impl IntoIterator<Item = T>) -> Option<Self> {
        let mut sorted: Vec<T> = values.into_iter().collect();
        sorted.sort_unstable();
        // The smallest value that this percentage of the values does not exceed.
        let rank = |percent: usize| {
            let rank = (sorted.len() * percent).div_ceil(100);
            sorted.get(rank.saturating_sub(1)).copied()
        };
        Some(Self { low: rank(5)?, median: rank(50)?, high: rank(95)? })
    }
}

impl Summary {
    pub(super) fn new(one: &Configuration, years: &[Year], objective: Objective) -> Self {
        let share = |tally: Tally| tally.availability().unwrap_or(Availability::ALWAYS);
        let nothing = Spread { low: 0, median: 0, high: 0 };
        let count = |of: fn(&Year) -> u64| Spread::of(years.iter().map(of)).unwrap_or(nothing);
        let availability = Spread::of(years.iter().map(|year| share(year.time)));
        let always = Availability::ALWAYS;
        let availability =
            availability.unwrap_or(Spread { low: always, median: always, high: always });
        let failovers = || years.iter().flat_map(|year| &year.failovers);
        let phases = Phase::ALL.map(|phase| Spread::of(failovers().map(|one| one[phase as usize])));
        Self {
            name: one.name.clone(),
            machines: one.machines(),
            used: share(years.iter().map(|year| year.machines).sum()),
            years: years.len(),
            met: years.iter().filter(|year| objective.is_met_by(year.time)).count(),
            verdict: match objective.availability {
                wanted if wanted <= availability.low => Verdict::Met,
                wanted if wanted <= availability.median => Verdict::MetInMostYears,
                _ => Verdict::Missed,
            },
            availability,
            failovers: failovers().count(),
            recovery: Spread::of(failovers().map(|phases| phases.iter().sum())),
            phases: phases
                .into_iter()
                .collect::<Option<Vec<_>>>()
                .and_then(|all| all.try_into().ok()),
            writes_lost: count(|year| year.writes_lost),
            writes_late: count(|year| year.writes_late),
            conflicts: count(|year| year.conflicts),
        }
    }
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Met => "yes",
            Self::MetInMostYears => "in most years",
            Self::Missed => "no",
        })
    }
}
