//! Names events by their stamps, and finds them in an engine.

use std::fmt;
use std::str::FromStr;

use everview_core::{Event, Log, Position};
use everview_sync::wire::EventStamp;

/// The name that an event has in both regions. Names are ordered as events are folded.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct StampId {
    pub(super) time: u64,
    pub(super) region: u8,
}

impl From<EventStamp> for StampId {
    fn from(EventStamp { time, region, .. }: EventStamp) -> Self {
        Self { time, region }
    }
}

impl fmt::Display for StampId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.time, self.region)
    }
}

impl FromStr for StampId {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        let (time, region) = text.split_once('.').ok_or(())?;
        Ok(Self { time: time.parse().map_err(drop)?, region: region.parse().map_err(drop)? })
    }
}

/// The events of an engine that have stamps, in their order.
#[derive(Clone, Copy)]
pub(super) struct StampedEvents<'a> {
    pub(super) log: &'a Log,
    /// The number of events before the first stamp, such as those of a backup that both regions began with.
    pub(super) unstamped: u64,
}

impl<'a> StampedEvents<'a> {
    fn after_position(self, position: u64) -> impl Iterator<Item = (EventStamp, Event<'a>)> {
        let events = self.log.after(Position::new(position));
        events.filter_map(|event| Some((EventStamp::of(&event.raw)?, event)))
    }

    /// Returns those whose stamps have a later time.
    pub(super) fn after(self, time: u64) -> impl Iterator<Item = (EventStamp, Event<'a>)> {
        let (mut low, mut high) = (self.unstamped, self.log.head().get());
        while low < high {
            let middle = low.midpoint(high);
            match self.after_position(middle).next() {
                Some((stamp, event)) if stamp.time <= time => low = event.position.get(),
                _ => high = middle,
            }
        }
        self.after_position(low)
    }

    pub(super) fn find(self, id: StampId) -> Option<(EventStamp, Event<'a>)> {
        let mut near = self.after(id.time.saturating_sub(1)).take_while(|it| it.0.time == id.time);
        near.find(|(stamp, _)| stamp.region == id.region)
    }
}
