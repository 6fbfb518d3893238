//! Stamps the events of a region.

use everview_core::Position;
use everview_sync::wire::EventStamp;

use crate::log::{Draft, EventLog, LogError, LogReader, SUPERSEDED_TYPE};
use crate::platform::clock;

/// The hybrid clock of a region. It follows the log, since any node of the region may write.
pub(super) struct RegionClock {
    /// The latest time of all, and that of the other region.
    latest: EventStamp,
    /// The position up to which it knows the log.
    known: Position,
    /// The number of replaced events that it knows.
    replacements: usize,
}

impl RegionClock {
    pub(super) fn new(region: u8) -> Self {
        let latest = EventStamp { region, ..EventStamp::default() };
        Self { latest, known: Position::START, replacements: 0 }
    }

    pub(super) const fn region(&self) -> u8 {
        self.latest.region
    }

    /// Takes in the events of the other region that have come in the place of own ones.
    pub(super) fn observe_replacements(
        &mut self,
        log: &dyn EventLog,
        reader: &mut dyn LogReader,
    ) -> Result<(), LogError> {
        for position in log.replaced_events(self.replacements) {
            let record = reader.read(position.previous(), 1)?.pop();
            record.and_then(|it| EventStamp::of(&it.json)).inspect(|stamp| self.observe(*stamp));
            self.replacements += 1;
        }
        Ok(())
    }

    /// Stamps the drafts that have no stamp. They follow the event at `head`.
    pub(super) fn stamp(
        &mut self,
        log: &mut dyn LogReader,
        head: Position,
        drafts: &mut [Draft],
    ) -> Result<(), LogError> {
        for before in (self.known.get()..head.get()).rev() {
            let Some(record) = log.read(Position::new(before), 1)?.pop() else { continue };
            let Some(stamp) = EventStamp::of(&record.json) else { continue };
            self.observe(stamp);
            // An own event sums up all before it, unless it has the stamp of an earlier one.
            if stamp.region == self.latest.region
                && record.event().is_ok_and(|event| event.event_type != SUPERSEDED_TYPE)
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
