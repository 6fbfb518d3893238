//! Keeps track of all conflicts in the events of an engine, by looking only at those that are new.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use everview_core::json::Json;
use everview_core::{Digest, Engine, Event, Log, Position, ReadError};
use everview_sync::wire::EventStamp;

use super::concurrency::{ConflictEffect, ConflictOutcome, pairs_since};
use super::conflict_events::{FOUND_TYPE, FoundConflict, RESOLVED_TYPE};
use super::resolution::Resolution;
use super::stamps::{StampId, StampedEvents};
use crate::log::{OWN_SOURCE, SUPERSEDED_TYPE};

/// The name of a conflict in both regions. Conflicts are ordered by their later events.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct ConflictId {
    pub(super) later: StampId,
    pub(super) earlier: StampId,
}

impl fmt::Display for ConflictId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.earlier, self.later)
    }
}

impl FromStr for ConflictId {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        let (earlier, later) = text.split_once('-').ok_or(())?;
        Ok(Self { later: later.parse()?, earlier: earlier.parse()? })
    }
}

/// A conflict whose events are both in the log.
#[derive(Debug, Default)]
pub(super) struct TrackedConflict {
    pub(super) effect: ConflictEffect,
    /// For the earlier and the later event: true if the other one is the first that it had not seen. A
    /// late event can change that, since the condition of a clause may depend on it.
    is_first_unseen: [bool; 2],
    /// True if an event says that it was found. It then stays, also under other definitions.
    pub(super) is_published: bool,
    /// The stream of the later event.
    pub(super) stream: String,
}

/// The number of a region's events in the log, and the time of the latest.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct RegionProgress {
    pub(super) events: u64,
    latest: u64,
}

/// The conflicts up to some head of an engine. It is made anew if the past or the definitions change.
#[derive(Debug, Default)]
pub(super) struct ConflictTracker {
    head: u64,
    unstamped: u64,
    pub(super) regions: BTreeMap<u8, RegionProgress>,
    /// The sum of the [digests](event_digest) of all events.
    pub(super) events_digest: Digest,
    pub(super) conflicts: BTreeMap<ConflictId, TrackedConflict>,
    /// The first resolution of each conflict in the agreed order.
    resolutions: BTreeMap<ConflictId, (StampId, Resolution)>,
    /// The published conflicts that lack an event, since it is erased or replaced, with their streams.
    pub(super) void: BTreeMap<ConflictId, [String; 2]>,
}

/// Returns a digest that an event has in both regions, if it has the same effect in both.
pub(super) fn event_digest(event: &Event<'_>) -> Digest {
    let text = match EventStamp::of(&event.raw) {
        Some(stamp) => format!("{} {}", StampId::from(stamp), event.event_type),
        // An erased event stays where it arrived, and has the name that its own log gave it.
        None => format!("{} {}", event.position, event.raw),
    };
    Digest::of(text.as_bytes())
}

impl ConflictTracker {
    pub(super) const fn stamped<'a>(&self, log: &'a Log) -> StampedEvents<'a> {
        StampedEvents { log, unstamped: self.unstamped }
    }

    pub(super) fn resolution(&self, id: ConflictId) -> Option<&Resolution> {
        self.resolutions.get(&id).map(|(_, resolution)| resolution)
    }

    /// Returns the conflict of an id, which is new if it is not known.
    fn conflict(&mut self, id: ConflictId, stream: &str) -> &mut TrackedConflict {
        let new = || TrackedConflict { stream: stream.into(), ..TrackedConflict::default() };
        self.conflicts.entry(id).or_insert_with(new)
    }

    pub(super) fn open(&self) -> usize {
        let resolved = self.resolutions.keys().filter(|id| self.conflicts.contains_key(id));
        self.conflicts.len() - resolved.count()
    }

    /// Takes in the events that the engine has got since the last call.
    pub(super) fn update(&mut self, engine: &mut Engine) -> Result<(), ReadError> {
        let log = engine.log();
        if log.head().get() == self.head {
            return Ok(());
        }
        let start = self.start_of_new(log).unwrap_or_else(|| {
            *self = Self::default();
            Position::START
        });
        let (known, is_all) = (self.regions.clone(), self.head == 0);
        let mut least_seen = BTreeMap::new();
        let mut own = Vec::new();
        for event in log.after(start).filter(|event| is_all || is_new(&known, event)) {
            self.events_digest = self.events_digest.with(event_digest(&event));
            let Some(stamp) = EventStamp::of(&event.raw) else {
                self.unstamped += u64::from(self.regions.is_empty());
                continue;
            };
            let progress = self.regions.entry(stamp.region).or_default();
            *progress = RegionProgress { events: progress.events + 1, latest: stamp.time };
            if event.source == OWN_SOURCE {
                own.push((stamp.into(), event.position));
            } else {
                let seen = least_seen.entry(stamp.region).or_insert(stamp.seen);
                *seen = stamp.seen.min(*seen);
            }
        }
        self.head = log.head().get();
        for (stamp, position) in own {
            log.get(position).inspect(|event| self.read_own(log, stamp, event));
        }
        // While one region is idle, the other one has seen all of its events, and nothing is searched.
        let missed = least_seen.into_iter().filter(|(region, seen)| {
            self.regions.iter().any(|(other, progress)| other != region && *seen < progress.latest)
        });
        let Some(since) = missed.map(|(_, seen)| seen).min() else { return Ok(()) };
        self.search(engine, since).inspect_err(|_| *self = Self::default())
    }

    /// Returns a position before all new events, unless some are not the latest of their region.
    fn start_of_new(&self, log: &Log) -> Option<Position> {
        let count = log.head().get().checked_sub(self.head).filter(|_| 0 < self.head)?;
        let mut distance = count;
        loop {
            let start = Position::new(log.head().get().saturating_sub(distance));
            if log.after(start).filter(|it| is_new(&self.regions, it)).count() as u64 == count {
                return Some(start);
            }
            if start == Position::START {
                return None;
            }
            distance *= 4;
        }
    }

    fn search(&mut self, engine: &mut Engine, since: u64) -> Result<(), ReadError> {
        let pairs = pairs_since(engine, self.unstamped, since)?;
        let first =
            ConflictId { later: StampId { time: since + 1, region: 0 }, ..ConflictId::default() };
        for (id, conflict) in self.conflicts.range_mut(first..) {
            conflict.is_first_unseen =
                [conflict.is_first_unseen[0] && id.earlier.time <= since, false];
        }
        for pair in pairs {
            let (earlier, later) = (pair.event.min(pair.unseen), pair.event.max(pair.unseen));
            let stream = engine.log().stream_at(pair.later).unwrap_or_default();
            let conflict = self.conflict(ConflictId { later, earlier }, stream);
            conflict.is_first_unseen[usize::from(pair.event == later)] = true;
            conflict.effect = pair.effect;
        }
        let is_gone = |_: &ConflictId, it: &mut TrackedConflict| {
            it.is_first_unseen == [false; 2]
                && !it.is_published
                && it.effect.outcome != ConflictOutcome::Superseded
        };
        self.conflicts.extract_if(first.., is_gone).for_each(drop);
        Ok(())
    }

    /// Takes in an event that a node has written, if it is about a conflict.
    fn read_own(&mut self, log: &Log, stamp: StampId, event: &Event<'_>) {
        let stamped = self.stamped(log);
        let data = Json::parse(&event.data).unwrap_or(Json::NULL);
        let text = |name| data.get(name).and_then(Json::as_str).unwrap_or_default();
        match (event.event_type, text("conflict").parse::<ConflictId>()) {
            (SUPERSEDED_TYPE, _) => {
                if let Some(earlier) =
                    text("by").parse().ok().filter(|by| stamped.find(*by).is_some())
                {
                    let id = ConflictId { later: stamp, earlier };
                    self.conflict(id, event.subject).effect.outcome = ConflictOutcome::Superseded;
                }
            }
            (FOUND_TYPE, Ok(id)) => {
                let FoundConflict { effect, streams } = FoundConflict::read(data);
                if let Some((_, later)) = stamped.find(id.earlier).and(stamped.find(id.later)) {
                    let stream = later.subject.into();
                    let found = || TrackedConflict { effect, stream, ..TrackedConflict::default() };
                    self.conflicts.entry(id).or_insert_with(found).is_published = true;
                } else {
                    self.void.insert(id, streams);
                }
            }
            (RESOLVED_TYPE, Ok(id)) => {
                if self.resolutions.get(&id).is_none_or(|(known, _)| stamp < *known)
                    && let Ok(resolution) = serde_json::from_str(&event.data)
                {
                    self.resolutions.insert(id, (stamp, resolution));
                }
            }
            _ => {}
        }
    }
}

fn is_new(known: &BTreeMap<u8, RegionProgress>, event: &Event<'_>) -> bool {
    EventStamp::of(&event.raw)
        .is_some_and(|stamp| known.get(&stamp.region).is_none_or(|it| it.latest < stamp.time))
}
