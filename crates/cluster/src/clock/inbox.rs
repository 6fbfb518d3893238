//! Causal delivery: events of other regions are handed out after their causes.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use super::{Region, Stamp, VersionVector};

/// Holds events back until everything that their regions had seen before them has arrived.
///
/// ```
/// use everview_cluster::clock::{Inbox, Region, Stamp, VersionVector};
///
/// let region = Region::new(1);
/// let stamp = |number| Stamp { region, number, ..Stamp::default() };
/// let mut inbox = Inbox::new(100);
/// let mut ready = Vec::new();
///
/// inbox.offer(stamp(2), VersionVector::from_iter([(region, 1)]), "shipped", &mut ready)?;
/// assert!(ready.is_empty(), "what it followed is still missing");
/// inbox.offer(stamp(1), VersionVector::default(), "placed", &mut ready)?;
/// assert_eq!(ready, ["placed", "shipped"]);
/// # Ok::<(), everview_cluster::clock::InboxFull>(())
/// ```
#[derive(Debug, Clone)]
pub struct Inbox<T> {
    seen: VersionVector,
    waiting: BTreeMap<(Region, u64), (VersionVector, T)>,
    limit: usize,
}

/// Too many events are held back, and this one would have been, too. It was not accepted: ask for
/// it again, once the missing events are here.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error(
    "expected number {expected} of {region} first, found {found}, and {waiting} others already wait"
)]
pub struct InboxFull {
    /// The region.
    pub region: Region,
    /// The next number from there.
    pub expected: u64,
    /// The number that arrived.
    pub found: u64,
    /// The number of events held back.
    pub waiting: usize,
}

impl<T> Inbox<T> {
    /// Creates an inbox that has seen nothing and holds back at most `limit` events.
    pub const fn new(limit: usize) -> Self {
        Self { seen: VersionVector::new(), waiting: BTreeMap::new(), limit }
    }

    /// Returns which events were handed out or made here.
    pub const fn seen(&self) -> &VersionVector {
        &self.seen
    }

    /// Returns the number of events held back.
    pub fn waiting(&self) -> usize {
        self.waiting.len()
    }

    /// Records a new event of `region`, made here. Returns its number and what was seen before it.
    pub fn make(&mut self, region: Region) -> (u64, VersionVector) {
        let seen = self.seen.clone();
        (self.seen.advance(region), seen)
    }

    /// Takes an event that arrived, and adds to `ready` all events that can be handed out now. An
    /// event that is here already is ignored.
    ///
    /// # Errors
    ///
    /// Returns an error if the event would have to be held back and there is no room.
    pub fn offer(
        &mut self,
        stamp: Stamp,
        seen: VersionVector,
        item: T,
        ready: &mut Vec<T>,
    ) -> Result<(), InboxFull> {
        let region = stamp.region;
        let found = stamp.number;
        if self.seen.has_seen(&stamp) || self.waiting.contains_key(&(region, found)) {
            return Ok(());
        }
        if self.is_ready(region, found, &seen) {
            self.seen.advance(region);
            ready.push(item);
            self.give_out(ready);
            return Ok(());
        }
        let expected = self.seen.get(region) + 1;
        let waiting = self.waiting.len();
        if self.limit <= waiting {
            return Err(InboxFull { region, expected, found, waiting });
        }
        self.waiting.insert((region, found), (seen, item));
        Ok(())
    }

    /// Returns true if the event is the next one of its region, and every event of other regions
    /// that it had seen was handed out.
    fn is_ready(&self, region: Region, number: u64, seen: &VersionVector) -> bool {
        number == self.seen.get(region) + 1
            && seen.iter().all(|(other, last)| other == region || last <= self.seen.get(other))
    }

    fn give_out(&mut self, ready: &mut Vec<T>) {
        let next = |inbox: &Self| {
            let mut waiting = inbox.waiting.iter();
            let found = waiting
                .find(|((region, number), (seen, _))| inbox.is_ready(*region, *number, seen));
            found.map(|(key, _)| *key)
        };
        while let Some(key) = next(self) {
            if let Some((_, item)) = self.waiting.remove(&key) {
                self.seen.advance(key.0);
                ready.push(item);
            }
        }
    }
}
