//! Keeps the order of the webhooks that go to one receiver about one stream, across all reactions.

use std::collections::{BTreeMap, BTreeSet};

use everview_core::Key;

use super::id::HashedId;
use super::scheduler::UrlUsage;

/// The place of work in its lane. The fields are in the order in which they count.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct LanePlace {
    pub(super) lane: HashedId,
    pub(super) due: i64,
    pub(super) position: u64,
    pub(super) key: Key,
    pub(super) work: HashedId,
}

#[derive(Debug, Default)]
pub(super) struct DeliveryLanes {
    ordered: BTreeSet<LanePlace>,
    by_work: BTreeMap<HashedId, LanePlace>,
    /// The lane of each request that is under way.
    busy: BTreeMap<HashedId, HashedId>,
    /// The lanes whose first work may have to be woken.
    moved: BTreeSet<HashedId>,
    pub(super) urls: UrlUsage,
}

impl DeliveryLanes {
    pub(super) fn enter(&mut self, place: LanePlace) {
        self.leave(place.work);
        self.ordered.insert(place.clone());
        self.by_work.insert(place.work, place);
    }

    pub(super) fn leave(&mut self, work: HashedId) {
        if let Some(place) = self.by_work.remove(&work) {
            self.ordered.remove(&place);
            self.moved.insert(place.lane);
        }
    }

    /// Returns true if work need not wait for any other.
    pub(super) fn is_next(&self, work: HashedId) -> bool {
        self.by_work.get(&work).is_none_or(|place| self.next(place.lane) == Some(work))
    }

    fn next(&self, lane: HashedId) -> Option<HashedId> {
        let least =
            LanePlace { lane, due: i64::MIN, position: 0, key: Key::default(), work: HashedId(0) };
        let first = self.ordered.range(least..).next().filter(|first| first.lane == lane)?;
        self.busy.values().all(|busy| *busy != lane).then_some(first.work)
    }

    /// Closes the lane of work until [`DeliveryLanes::land`], also if that work leaves meanwhile.
    pub(super) fn start(&mut self, work: HashedId) {
        self.busy.extend(self.by_work.get(&work).map(|place| (work, place.lane)));
    }

    pub(super) fn finish_attempt(&mut self, work: HashedId) {
        self.moved.extend(self.busy.remove(&work));
    }

    /// Returns the work that has become the next of its lane since the last call.
    pub(super) fn take_woken(&mut self) -> Vec<HashedId> {
        std::mem::take(&mut self.moved).into_iter().filter_map(|lane| self.next(lane)).collect()
    }
}
