//! The identity, place, role and timing of nodes.

use core::fmt;

use crate::Detection;

/// A node of a cluster. Shown as a letter: `A`, `B`, …
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct NodeId(u8);

impl NodeId {
    /// Creates the id of a node from its number, from 0.
    pub const fn new(number: u8) -> Self {
        Self(number)
    }

    /// Returns the number.
    pub const fn get(self) -> u8 {
        self.0
    }
}

impl fmt::Display for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            number @ 0..26 => f.pad(char::from(b'A' + number).encode_utf8(&mut [0; 4])),
            number => write!(f, "N{number}"),
        }
    }
}

/// A server beside the nodes, which decides commands but stores no log. Shown as `S1`, `S2`, …
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ServerId(u8);

impl ServerId {
    /// Creates the id of a server from its number, from 0.
    pub const fn new(number: u8) -> Self {
        Self(number)
    }

    /// Returns the number.
    pub const fn get(self) -> u8 {
        self.0
    }
}

impl fmt::Display for ServerId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&alloc::format!("S{}", u16::from(self.0) + 1))
    }
}

/// A part of a region that fails as a unit: a room, a data centre. Shown as `zone 1`, …
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Zone(u8);

impl Zone {
    /// Creates a zone from its number, from 1.
    pub const fn new(number: u8) -> Self {
        Self(number)
    }

    /// Returns the number.
    pub const fn get(self) -> u8 {
        self.0
    }
}

impl fmt::Display for Zone {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "zone {}", self.0)
    }
}

/// A group of zones that can fail together. Where each region has its own log, also the site with
/// that log. Shown as `region 1`, …
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Region(u8);

impl Region {
    /// Creates a region from its number, from 1.
    pub const fn new(number: u8) -> Self {
        Self(number)
    }

    /// Returns the number.
    pub const fn get(self) -> u8 {
        self.0
    }
}

impl fmt::Display for Region {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "region {}", self.0)
    }
}

/// The region and zone of a node.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Place {
    /// The region.
    pub region: Region,
    /// The zone. Its number is unique across regions.
    pub zone: Zone,
}

impl Place {
    /// Creates the place from a region and a zone.
    pub const fn new(region: u8, zone: u8) -> Self {
        Self { region: Region(region), zone: Zone(zone) }
    }
}

/// The role of a node.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Role {
    /// Accepts commands and replicates the log.
    Leader,
    /// Has the lease, and completes its log before it leads.
    Candidate,
    /// Keeps a copy of the leader's log.
    #[default]
    Standby,
}

impl fmt::Display for Role {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Leader => "leader",
            Self::Candidate => "candidate",
            Self::Standby => "standby",
        })
    }
}

/// The intervals and timeouts of a cluster. They affect its progress, never its safety.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Timing {
    /// The interval between two heartbeats.
    pub heartbeat_ms: i64,
    /// The longest that a node may be quiet before it counts as down, whatever the detection says.
    pub suspicion_ms: i64,
    /// The length of a lease.
    pub lease_ms: i64,
    /// The way in which a node is detected as down before `suspicion_ms` has passed.
    pub detection: Detection,
    /// How long before its lease expires a leader steps down. Clocks may differ by this much.
    pub drift_ms: i64,
}

impl Default for Timing {
    fn default() -> Self {
        Self {
            heartbeat_ms: 250,
            suspicion_ms: 1_000,
            detection: Detection::usual(250),
            lease_ms: 1_500,
            drift_ms: 150,
        }
    }
}
