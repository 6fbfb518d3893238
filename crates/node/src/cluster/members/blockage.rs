//! Follows the times in which the store answers, but takes no entry from any node.
//!
//! Heartbeats cannot show that: they pass while a commit waits for a replica or a lock. And since they share
//! their connection with the writes that wait, they come late, which is no failure of their node.

use std::time::{Duration, Instant};

use super::{ClusterMembers, timing};
use crate::cluster::store::BlockedWrites;

/// The longest silence of a node whose writes wait, and so also the longest time between two signs of a blockage.
/// Its write times out, its new connection waits for the silent replica, and its heartbeat queues behind a write on
/// both sides. Each of these takes up to a second.
const WAITING_TIMEOUT: Duration = Duration::from_secs(5);

/// The time after a blockage within which the nodes that waited have sent a heartbeat.
const RECOVERY: Duration = Duration::from_secs(1);

/// A time in which the store took no entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Blockage {
    pub(crate) since: Instant,
    /// The time of its latest sign.
    pub(crate) seen: Instant,
    /// True if the store has said that it waits for a synchronous replica.
    pub(crate) awaits_replica: bool,
}

/// The present blockage, and the end of the last one.
#[derive(Debug, Default)]
pub(crate) struct BlockageTracker {
    open: Option<Blockage>,
    ended: Option<Instant>,
    last_entry: Option<Instant>,
}

impl BlockageTracker {
    pub(super) fn current(&self, now: Instant) -> Option<Blockage> {
        self.open.filter(|open| now - open.seen < WAITING_TIMEOUT)
    }

    /// Returns the present blockage, if it is known to have lasted longer than a time.
    pub(crate) fn lasting(&self, time: Duration, now: Instant) -> Option<Blockage> {
        self.current(now).filter(|open| time < open.seen - open.since)
    }

    /// Records what the store says about its writes.
    pub(in crate::cluster) fn report(&mut self, blocked: Option<BlockedWrites>, now: Instant) {
        let known = self.current(now);
        match blocked {
            Some(BlockedWrites { waited, awaits_replica }) => {
                let since = now.checked_sub(waited).unwrap_or(now);
                self.open = Some(Blockage {
                    since: known.map_or(since, |known| known.since.min(since)),
                    seen: now,
                    awaits_replica: awaits_replica || known.is_some_and(|it| it.awaits_replica),
                });
            }
            None if known.is_some_and(|known| known.awaits_replica) => self.end(now),
            // A lock shows only while a write waits for it.
            None => {}
        }
    }

    /// Records that the log has a new entry.
    pub(in crate::cluster) fn note_entry(&mut self, now: Instant) {
        self.last_entry = Some(now);
        self.end(now);
    }

    fn end(&mut self, now: Instant) {
        if self.current(now).is_some() {
            self.ended = Some(now);
        }
        self.open = None;
    }
}

impl ClusterMembers {
    /// Returns how much later than usual a heartbeat may come, since its node may be waiting for the store.
    pub(super) fn waiting_allowance(&self, now: Instant) -> Duration {
        let is_recovering = self.blockage.ended.is_some_and(|ended| now - ended < RECOVERY);
        if is_recovering || self.blockage.current(now).is_some() {
            WAITING_TIMEOUT.saturating_sub(timing(|of| of.suspicion_ms))
        } else {
            Duration::ZERO
        }
    }

    /// Returns the silence after which a node or the store counts as lost.
    pub(crate) fn silence_timeout(&self, now: Instant) -> Duration {
        timing(|of| of.suspicion_ms) + self.waiting_allowance(now)
    }

    /// Returns true if the store should be asked about its writes: with each status message, and before a late
    /// node is blamed. New entries make that needless.
    pub(in crate::cluster) fn suspects_blockage(&self, now: Instant) -> bool {
        let late = BlockedWrites::MIN_WAIT..WAITING_TIMEOUT;
        self.blockage.last_entry.is_none_or(|at| BlockedWrites::MIN_WAIT < now - at)
            && (self.unsent.is_some()
                || self.blockage.current(now).is_some()
                || self.others.values().any(|(_, heard)| late.contains(&(now - *heard))))
    }
}
