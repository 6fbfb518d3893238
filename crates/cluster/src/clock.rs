//! Time and order across regions that each have a log of their own.
//!
//! The clocks of different machines differ, so they cannot tell what came first. A [`HybridClock`]
//! stays close to its machine's clock and still respects cause and effect: whatever was made with
//! knowledge of an event has a later [`HybridTime`] (Kulkarni, Demirbas and others, "Logical
//! Physical Clocks", OPODIS 2014). [`Stamp`]s put the events of all regions into one order that
//! everybody agrees on: by hybrid time, then region, then number. [`VersionVector`]s tell what this
//! order hides: whether one of two events could have known of the other.
//!
//! Nothing here reads a clock: the machine's time is an argument.
//!
//! ```
//! use everview_cluster::clock::{Causality, HybridClock, Region, VersionVector};
//! use everview_core::Timestamp;
//!
//! let (mut here, mut there) = (HybridClock::default(), HybridClock::default());
//! // The other machine's clock is a second slow.
//! let sent = here.tick(Timestamp::from_millis(5_000));
//! let received = there.hear(Timestamp::from_millis(4_000), sent)?;
//! assert!(sent < received);
//!
//! let (one, other) = (Region::new(1), Region::new(2));
//! let mut mine = VersionVector::default();
//! mine.advance(one);
//! let mut theirs = VersionVector::default();
//! theirs.advance(other);
//! assert_eq!(mine.compare(&theirs), Causality::Concurrent);
//! theirs.merge(&mine);
//! assert_eq!(mine.compare(&theirs), Causality::Before);
//! # Ok::<(), everview_cluster::clock::AheadError>(())
//! ```

mod inbox;
mod merge;
mod vector;

use core::fmt;

use everview_core::Timestamp;

pub use inbox::{Inbox, InboxFull};
pub use merge::MergedLog;
pub use vector::{Causality, VersionVector};

pub use crate::node::Region;

/// A time of a [`HybridClock`]: the latest wall clock time known, and a counter for times that
/// share it. Shown as `2026-11-24T20:00:00.000Z+3`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct HybridTime {
    /// The latest time of any clock that is known.
    pub wall: Timestamp,
    /// The number of earlier hybrid times with this wall clock time.
    pub count: u32,
}

impl HybridTime {
    const fn next(self) -> Self {
        match self.count.checked_add(1) {
            Some(count) => Self { wall: self.wall, count },
            // A microsecond ahead is better than a time that was used before.
            None => Self { wall: Timestamp::from_micros(self.wall.micros() + 1), count: 0 },
        }
    }
}

impl fmt::Display for HybridTime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}+{}", self.wall, self.count)
    }
}

/// A clock whose times only grow, and are later than every time it has heard of.
#[derive(Debug, Clone)]
pub struct HybridClock {
    latest: HybridTime,
    max_ahead_ms: i64,
}

impl Default for HybridClock {
    /// Accepts times up to five minutes ahead of the machine's clock.
    fn default() -> Self {
        Self::new(300_000, HybridTime::default())
    }
}

/// A received time is too far ahead of this machine's clock. One of the two clocks is wrong, and
/// following it would put all later events into the future. The hybrid clock is unchanged.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("expected a time of {latest} at the latest, found {found}")]
pub struct AheadError {
    /// The latest time that would have been accepted.
    pub latest: Timestamp,
    /// The time that was received.
    pub found: Timestamp,
}

impl HybridClock {
    /// Creates a clock that continues after `latest`, and refuses times more than `max_ahead_ms`
    /// ahead of the machine's clock.
    pub const fn new(max_ahead_ms: i64, latest: HybridTime) -> Self {
        Self { latest, max_ahead_ms }
    }

    /// Returns the last time it gave.
    pub const fn latest(&self) -> HybridTime {
        self.latest
    }

    /// Returns a new time for an event that happens here, while the machine's clock shows `now`.
    pub fn tick(&mut self, now: Timestamp) -> HybridTime {
        let shown = HybridTime { wall: now, count: 0 };
        self.latest = if self.latest < shown { shown } else { self.latest.next() };
        self.latest
    }

    /// Returns a new time that is later than one received from another clock.
    ///
    /// # Errors
    ///
    /// Returns an error if the received time is too far ahead of `now`.
    pub fn hear(&mut self, now: Timestamp, received: HybridTime) -> Result<HybridTime, AheadError> {
        let latest = now.plus_millis(self.max_ahead_ms);
        if latest < received.wall {
            return Err(AheadError { latest, found: received.wall });
        }
        self.latest = self.latest.max(received);
        Ok(self.tick(now))
    }

    /// Returns the milliseconds by which it is ahead of the machine's clock. They stay within the
    /// bound unless the machine's clock is set back.
    pub fn ahead_ms(&self, now: Timestamp) -> i64 {
        self.latest.wall.millis_since(now).max(0)
    }
}

/// The identity of an event and its place in the agreed order of all regions' events: by time, then
/// region, then number.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Stamp {
    /// The hybrid time of its region when it was made.
    pub time: HybridTime,
    /// The region that made it.
    pub region: Region,
    /// Its number among its region's events, from 1.
    pub number: u64,
}

impl fmt::Display for Stamp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} of {} at {}", self.number, self.region, self.time)
    }
}

#[cfg(test)]
mod tests;
