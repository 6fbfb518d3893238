//! Stamps the events of a region.

use everview_core::Position;
use everview_protocol::wire::EventStamp;

use crate::log::{Draft, LogError, LogReader};
use crate::platform::clock;

/// The hybrid clock of a region. It follows the log, since any node of the region may write.
pub(super) struct RegionClock {
    /// The latest time of all, and that of the other region.
    latest: EventStamp,
    /// The position up to which it knows the log.
    known: Position,
}

impl RegionClock {
    pub(super) fn new(region: u8) -> Self {
        Self { latest: EventStamp { region, ..EventStamp::default() }, known: Position::START }
    }

    /// Stamps the drafts that have no stamp. They follow the event at `head`.
    pub(super) fn stamp(
        &mut self,
        log: &mut dyn LogReader,
        head: Position,
        drafts: &mut [Draft],
    ) -> Result<(), LogError> {
        for before in (self.known.get()..head.get()).rev() {
            let found = log.read(Position::new(before), 1)?.pop();
            let stamp = found.and_then(|record| EventStamp::of(&record.json));
            // An own event sums up all before it.
            if stamp
                .inspect(|stamp| self.observe(*stamp))
                .is_some_and(|stamp| stamp.region == self.latest.region)
            {
                break;
            }
        }
        self.known = head;
        for Draft { json, .. } in drafts {
            if let Some(stamp) = EventStamp::of(json) {
                self.observe(stamp);
            } else {
                self.latest.time = clock::now().micros().unsigned_abs().max(self.latest.time + 1);
                *json = self.latest.on(json);
            }
        }
        Ok(())
    }

    fn observe(&mut self, stamp: EventStamp) {
        let EventStamp { time, region, seen } = &mut self.latest;
        *time = stamp.time.max(*time);
        *seen = if stamp.region == *region { stamp.seen } else { stamp.time }.max(*seen);
    }
}
