//! The order in which two regions fold their events.
//!
//! A region's log has events in the order of their arrival, so its positions and cursors never
//! change. Every engine sorts them by their stamps, by rewinding to the place of a late one.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::ops::Range;

use everview_core::{Engine, Epoch, Format, Limits, Mapping, Position, Reader};

/// The beginning of the JSON of a stamped event.
const BEGINNING: &str = "{\"everviewstamp\":\"";

/// The place of an event in the order that regions agree on, and what its region knew.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct EventStamp {
    /// Microseconds since 1970, but later than every event that its region had.
    pub time: u64,
    /// The region that accepted it.
    pub region: u8,
    /// The time of the other region's latest event that its region had; 0 for none.
    pub seen: u64,
}

impl EventStamp {
    /// The most bytes that a stamp adds to an event.
    pub const BYTES: usize = 64;

    /// Reads the stamp of an event in JSON, where it is the first attribute.
    pub fn of(json: &str) -> Option<Self> {
        let mut numbers = json.strip_prefix(BEGINNING)?.split(['.', '"']);
        let mut next = || numbers.next()?.parse::<u64>().ok();
        Some(Self { time: next()?, region: next()?.try_into().ok()?, seen: next()? })
    }

    /// Returns the JSON of an event with this stamp.
    pub fn on(self, json: &str) -> String {
        let attributes = json.split_once('{').unwrap_or_default().1;
        format!("{BEGINNING}{}.{}.{}\",{attributes}", self.time, self.region, self.seen)
    }
}

/// Reads a log into an engine in the agreed order. Events without stamps stay where they arrive.
#[derive(Debug)]
pub struct Merger {
    reader: Reader,
    /// The engine's events from the first stamped one on.
    order: Vec<MergeKey>,
}

/// The time and region of a stamp, and the position in the log.
type MergeKey = ((u64, u8), u64);

impl Merger {
    /// Creates a merger for an engine with these limits.
    pub fn new(limits: Limits) -> Self {
        // The log already dropped repeated events, and it has no sequence numbers.
        let mapping = Mapping { sequence: None, ..Mapping::cloud_events() };
        let limits = Limits { input_bytes: u64::MAX, ..limits };
        let reader = Reader::new(Format::Ndjson, &mapping, "log", limits);
        let reader = reader.unwrap_or_else(|error| unreachable!("the mapping is ours: {error}"));
        Self { reader, order: Vec::new() }
    }

    /// Logs the next events, a line each. If the engine was rewound for them, returns to where.
    pub fn receive(&mut self, engine: &mut Engine, epoch: Epoch, lines: &str) -> Option<Position> {
        let is_plain = |start: usize| EventStamp::of(&lines[start..]).is_none();
        let mut ends = memchr::memchr_iter(b'\n', lines.as_bytes());
        if self.order.is_empty() && is_plain(0) && ends.all(|end| is_plain(end + 1)) {
            engine.receive_in(epoch, &mut self.reader, lines.as_bytes());
            return None;
        }
        let mut latest = self.order.last().map_or_default(|key| key.0);
        let keyed = |(position, line): (u64, &str)| {
            let stamp = EventStamp::of(line).map_or(latest, |stamp| (stamp.time, stamp.region));
            latest = latest.max(stamp);
            ((stamp, position), String::from(line))
        };
        let mut events: Vec<_> =
            (engine.head().get() + 1..).zip(lines.lines()).map(keyed).collect();
        let first = events.iter().map(|(key, _)| *key).min()?;
        let later = self.take_from(engine, self.order.partition_point(|key| *key < first));
        let rewound = (!later.is_empty()).then(|| engine.head());
        events.extend(later);
        // A heap takes less code than `sort`, and browsers load it.
        let events = alloc::collections::BinaryHeap::from(events).into_sorted_vec();
        self.put(engine, epoch, events);
        rewound
    }

    /// Returns true if it has had stamps, so that the engine may have another order than the log.
    pub const fn has_stamps(&self) -> bool {
        !self.order.is_empty()
    }

    /// Removes the events after a position of the log. Returns to where the engine was rewound.
    pub fn rewind(&mut self, engine: &mut Engine, last: Position) -> Position {
        let stays = |key: &MergeKey| key.1 <= last.get();
        let mut events =
            self.take_from(engine, self.order.iter().take_while(|key| stays(key)).count());
        events.retain(|(key, _)| stays(key));
        let rewound = last.min(engine.head());
        engine.rewind(rewound);
        self.put(engine, engine.log().epoch(), events);
        rewound
    }

    /// Returns the positions in the engine of the events in a range of the log, which has `count`
    /// events. The range counts from 0.
    pub(super) fn places(&self, range: Range<u64>, count: u64) -> Vec<u64> {
        let mut places = Vec::new();
        for arrival in range.clone() {
            places.push(arrival + 1);
        }
        for (place, (_, arrival)) in (0..=count).rev().zip(self.order.iter().rev()) {
            let at = usize::try_from(arrival.wrapping_sub(range.start + 1)).ok();
            if let Some(known) = at.and_then(|at| places.get_mut(at)) {
                *known = place;
            }
        }
        places
    }

    /// Takes the events from a place in `order` on out of the engine.
    fn take_from(&mut self, engine: &mut Engine, place: usize) -> Vec<(MergeKey, String)> {
        let count = (self.order.len() - place) as u64;
        let kept = Position::new(engine.head().get().saturating_sub(count));
        // JSON that the engine has unpacked from a string may have line ends.
        let lines = engine.log().after(kept).map(|event| event.raw.replace('\n', " "));
        let events = self.order.drain(place..).zip(lines).collect();
        if 0 < count {
            engine.rewind(kept);
        }
        events
    }

    fn put(&mut self, engine: &mut Engine, epoch: Epoch, events: Vec<(MergeKey, String)>) {
        for (key, line) in events {
            self.order.push(key);
            engine.receive_in(epoch, &mut self.reader, (line + "\n").as_bytes());
        }
    }
}

#[cfg(test)]
mod tests {
    use everview_core::Rng;

    use super::*;

    fn line(time: u64) -> String {
        let json = format!("{{\"id\":\"{time}\",\"source\":\"/s\",\"type\":\"T\"}}\n");
        // Every fifth event has no stamp, as after an erasure.
        if time.is_multiple_of(5) {
            json
        } else {
            EventStamp { time, region: 1, seen: 0 }.on(&json)
        }
    }

    fn merged(log: &[u64], together: usize) -> (Engine, Merger) {
        let mut engine = Engine::default();
        let mut merger = Merger::new(Limits::default());
        for some in log.chunks(together) {
            merger.receive(
                &mut engine,
                Epoch::new(1),
                &some.iter().copied().map(line).collect::<String>(),
            );
        }
        (engine, merger)
    }

    fn times(engine: &Engine) -> Vec<u64> {
        engine.log().after(Position::START).map(|event| event.id.parse().unwrap()).collect()
    }

    #[test]
    fn an_event_whose_data_is_json_of_several_lines_in_a_string_can_be_moved() {
        let mut engine = Engine::default();
        let mut merger = Merger::new(Limits::default());
        let later = line(2).replace('}', r#","data":"{\n}"}"#);

        for lines in [later, line(1)] {
            merger.receive(&mut engine, Epoch::new(1), &lines);
        }

        assert_eq!(times(&engine), [1, 2]);
    }

    #[test]
    fn the_order_depends_neither_on_batches_nor_on_rewinds() {
        for kept in 0..=40 {
            let mut log: Vec<u64> = (1..=40).collect();
            let mut rng = Rng::new(kept as u64);
            log.sort_by_cached_key(|time| time + rng.below(15));
            let (mut engine, mut merger) = merged(&log, 7);

            assert_eq!(times(&engine), times(&merged(&log, 1).0));
            let is_stamped = |time: &u64| !time.is_multiple_of(5);
            assert!(times(&engine).into_iter().filter(is_stamped).eq((1..=40).filter(is_stamped)));
            merger.rewind(&mut engine, Position::new(kept as u64));
            assert_eq!(times(&engine), times(&merged(&log[..kept], 40).0));
        }
    }
}
