//! Load shedding: refusing some requests so that the others are answered.
//!
//! The capacity shrinks when a serving target is lost. Requests of each priority may fill only
//! their share of it, so the last part is left for critical ones.

/// The importance of a request. The least important are refused first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub enum Priority {
    /// Nobody waits for it: prefetching, reports, backfills.
    Sheddable,
    /// Somebody waits for it.
    #[default]
    Normal,
    /// Others depend on it: payments, the health of the cluster.
    Critical,
}

/// The percentage of the capacity that requests of each priority may fill.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Shares {
    /// For [`Priority::Sheddable`].
    pub sheddable: u8,
    /// For [`Priority::Normal`].
    pub normal: u8,
    /// For [`Priority::Critical`].
    pub critical: u8,
}

impl Default for Shares {
    /// 70 %, 90 % and 100 %.
    fn default() -> Self {
        Self { sheddable: 70, normal: 90, critical: 100 }
    }
}

/// The reason why a request was not sent to any target. The balancer's state is unchanged.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// No target serves, or every serving one has weight 0.
    #[error("no target serves")]
    NoTarget,
    /// The serving targets are too busy for a request of this priority.
    #[error("expected fewer than {limit} requests in flight, found {in_flight}")]
    Overloaded {
        /// The number of requests in flight from which on this priority is refused.
        limit: u64,
        /// The number of requests in flight.
        in_flight: u64,
    },
}

impl Shares {
    const fn of(self, priority: Priority) -> u8 {
        match priority {
            Priority::Sheddable => self.sheddable,
            Priority::Normal => self.normal,
            Priority::Critical => self.critical,
        }
    }
}

/// Admits a request or refuses it. `load` is the number of requests in flight and the capacity.
pub(super) fn admit(shares: Shares, priority: Priority, load: (u64, u64)) -> Result<(), Refusal> {
    let (in_flight, capacity) = load;
    if capacity == 0 {
        return Err(Refusal::NoTarget);
    }
    // Rounded up, so that a target with room for one request takes any priority.
    let limit = (capacity * u64::from(shares.of(priority).min(100))).div_ceil(100);
    if limit <= in_flight { Err(Refusal::Overloaded { limit, in_flight }) } else { Ok(()) }
}
