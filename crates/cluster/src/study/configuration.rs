//! The designs that a study compares, and their load.

use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;
use core::time::Duration;

use super::{Rate, Rates};
use crate::availability::Availability;

/// A design: the number of machines, their places and their tasks.
///
/// Each region has a log of its own, with a replica in each of its zones.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Configuration {
    /// The name of the design.
    pub name: String,
    /// The number of regions that take requests, from 1 to 8.
    pub regions: u8,
    /// The number of zones in a region, from 1 to 9.
    pub zones: u8,
    /// The machines that answer requests.
    pub serving: Serving,
    /// The replication of a region's log.
    pub replication: Replication,
}

/// The machines that answer requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Serving {
    /// Active-passive: the leader of the log carries the whole load.
    Leader,
    /// Active-active: all servers beside the replicas of the log share the load.
    Servers {
        /// The number of servers in each zone, from 1 to 99.
        per_zone: u8,
        /// The number of servers, in any region, that can carry the whole load.
        needed: u16,
    },
}

/// The replication of a log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Replication {
    /// A write is acknowledged once more than half of the replicas have it. None is lost, but there
    /// are no writes without a quorum.
    Quorum,
    /// A write is acknowledged once the leader has it. One replica is enough to go on, but it lacks
    /// the latest writes.
    Asynchronous,
}

/// The behaviour of clients, and delays other than failovers. The defaults are assumptions: every
/// installation should set its own.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Load {
    /// The number of acknowledged writes a second.
    pub writes_per_second: u32,
    /// The percentage of requests that only read. Servers answer them without the leader.
    pub reads_percent: u8,
    /// The delay of asynchronous replicas.
    pub replication_lag: Duration,
    /// The delay of an event from one region to another.
    pub exchange_lag: Duration,
    /// Of this many pairs of random writes, one pair is to the same row.
    pub same_row_one_in: u64,
    /// The time without writes after which the clients of a region are sent to another one.
    pub reroute_after: Duration,
}

impl Default for Load {
    /// 100 writes a second, 80 % reads, delays of 1 s and 50 ms, and one pair in a million. Clients
    /// are rerouted after 90 s: three health checks of 10 s, and a minute for cached names.
    fn default() -> Self {
        Self {
            writes_per_second: 100,
            reads_percent: 80,
            replication_lag: Duration::from_secs(1),
            exchange_lag: Duration::from_millis(50),
            same_row_one_in: 1_000_000,
            reroute_after: Duration::from_secs(90),
        }
    }
}

/// The configuration is invalid.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("the configuration `{name}`: expected {expected}, found {found}")]
pub struct ConfigurationError {
    /// The name of the configuration.
    pub name: String,
    /// The expected value.
    pub expected: &'static str,
    /// The value found.
    pub found: u64,
}

impl Configuration {
    /// Returns the four designs that are compared by default.
    pub fn standard() -> Vec<Self> {
        let one = |name: &str, zones, serving, replication| Self {
            name: name.into(),
            regions: 1,
            zones,
            serving,
            replication,
        };
        let servers = |needed| Serving::Servers { per_zone: 1, needed };
        vec![
            one("active-passive", 3, Serving::Leader, Replication::Quorum),
            one("active-passive, asynchronous", 2, Serving::Leader, Replication::Asynchronous),
            one("active-active", 3, servers(2), Replication::Quorum),
            Self { regions: 2, ..one("multi-region", 3, servers(3), Replication::Quorum) },
        ]
    }

    /// Returns the number of machines to pay for.
    pub fn machines(&self) -> u32 {
        let in_zone = match self.serving {
            Serving::Leader => 1,
            Serving::Servers { per_zone, .. } => 1 + u32::from(per_zone),
        };
        u32::from(self.regions) * u32::from(self.zones) * in_zone
    }

    /// Returns the share of time in which some region has a quorum and a working release, by
    /// formulas. Failovers, and servers beside the log, are left out.
    pub fn on_paper(&self, rates: &Rates) -> Availability {
        let part = |rate: Rate| {
            let share = Availability::of_repair(rate.between_failures, rate.to_repair);
            share.unwrap_or(Availability::ALWAYS)
        };
        let replica =
            Availability::in_series(&[rates.machine, rates.zone, rates.zone_network].map(part));
        let log = Availability::at_least(self.quorum(), &vec![replica; self.zones.into()]);
        let region = Availability::in_series(&[log, part(rates.region), part(rates.release)]);
        Availability::in_parallel(&vec![region; self.regions.into()])
    }

    /// Returns the number of replicas that must acknowledge a write.
    pub(super) fn quorum(&self) -> usize {
        match self.replication {
            Replication::Quorum => usize::from(self.zones) / 2 + 1,
            Replication::Asynchronous => 1,
        }
    }

    pub(super) fn check(&self) -> Result<(), ConfigurationError> {
        let (per_zone, needed) = match self.serving {
            Serving::Leader => (1, 1),
            Serving::Servers { per_zone, needed } => (per_zone, needed),
        };
        let checks = [
            ((1..=8).contains(&self.regions), "1 to 8 regions", u64::from(self.regions)),
            ((1..=9).contains(&self.zones), "1 to 9 zones", u64::from(self.zones)),
            ((1..=99).contains(&per_zone), "1 to 99 servers in a zone", u64::from(per_zone)),
            (0 < needed, "to need at least 1 server", u64::from(needed)),
        ];
        match checks.into_iter().find(|(holds, ..)| !holds) {
            Some((_, expected, found)) => {
                Err(ConfigurationError { name: self.name.clone(), expected, found })
            }
            None => Ok(()),
        }
    }
}
