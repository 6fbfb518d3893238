use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use proptest::prelude::*;
use proptest::sample::Index;

use super::{EventRun, SegmentLocation};
use crate::log::block::BLOCK_EVENTS;
use crate::log::{AppendError, Log};
use crate::spill::tests::MemoryFile;
use crate::{ColdStorage, Epoch, NewEvent, Position};

/// The id, stream and epoch of each event.
type Events = Vec<(u64, u64, u64)>;

/// A log, and the events that should be in it.
#[derive(Clone)]
struct ModelledLog {
    log: Log,
    events: Events,
}

#[derive(Debug, Clone)]
enum LogStep {
    Append(Vec<u64>, u64),
    /// Removes some events after a position and inserts others.
    Splice(Index, usize, Vec<u64>),
    Truncate(Index),
    Spill,
    /// Keeps a copy of the log.
    Copy,
    /// Goes on with the copy, and keeps the log instead.
    Change,
}

fn step() -> impl Strategy<Value = LogStep> {
    let streams = || prop::collection::vec(0..5_u64, 0..3 * BLOCK_EVENTS);
    prop_oneof![
        3 => (streams(), 0..3_u64).prop_map(|(streams, epoch)| LogStep::Append(streams, epoch)),
        6 => (any::<Index>(), 0..2 * BLOCK_EVENTS, streams())
            .prop_map(|(place, dropped, streams)| LogStep::Splice(place, dropped, streams)),
        4 => (any::<Index>(), 0..2_usize, prop::collection::vec(0..5_u64, 0..2))
            .prop_map(|(place, dropped, streams)| LogStep::Splice(place, dropped, streams)),
        1 => any::<Index>().prop_map(LogStep::Truncate),
        2 => Just(LogStep::Spill),
        1 => Just(LogStep::Copy),
        2 => Just(LogStep::Change),
    ]
}

fn position(count: usize) -> Position {
    Position::new(count as u64)
}

fn event(id: u64, stream: u64) -> NewEvent {
    NewEvent {
        id: id.to_string(),
        source: "/test".into(),
        event_type: format!("Noted{}", id % 2),
        subject: format!("s{stream}"),
        time: Some(crate::Timestamp::from_millis(
            1_770_000_000_000 + (id * 7_919 % 100_000).cast_signed(),
        )),
        data: data(id),
        attributes: Vec::new(),
    }
}

/// Some stretches of events are so long that fewer of them fill a segment.
fn data(id: u64) -> String {
    let is_long = id / 40 % 2 == 1 && id % 4 == 3;
    format!("{{\"id\":{id},\"text\":\"{}\"}}", "x".repeat(if is_long { 1_500 } else { 0 }))
}

impl ModelledLog {
    fn epoch(&self) -> u64 {
        self.events.last().map_or(0, |(.., epoch)| *epoch)
    }

    fn append(&mut self, streams: &[u64], epoch: u64, next: &mut u64) {
        for stream in streams {
            *next += 1;
            self.log.append(Epoch::new(epoch), &event(*next, *stream)).unwrap();
            self.events.push((*next, *stream, epoch));
        }
    }

    fn splice(&mut self, after: usize, dropped: usize, streams: &[u64], next: &mut u64) {
        let head = self.events.len();
        let dropped = dropped.min(head - after);
        let behind = self.events.get(after);
        let epoch = behind.map_or(self.epoch(), |(.., epoch)| *epoch);
        let newest = self.epoch();
        self.append(streams, newest, next);
        let mut inserted = self.events.split_off(head);
        for event in &mut inserted {
            event.2 = epoch;
        }
        self.events.splice(after..after + dropped, inserted);
        let run = |after: usize, count: usize, epoch: Option<u64>| EventRun {
            after: position(after),
            count: count as u64,
            epoch: epoch.map(Epoch::new),
        };
        let kept = after + dropped;
        let runs = [run(head, streams.len(), Some(epoch)), run(kept, head - kept, None)];
        self.log.arrange(position(after), &runs).unwrap();
    }

    fn require_whole(&self) {
        let mut versions = BTreeMap::new();
        let expected = self.events.iter().map(|(id, stream, epoch)| {
            let version = versions.entry(*stream).or_insert(0_u64);
            *version += 1;
            (id.to_string(), format!("s{stream}"), *version, *epoch)
        });
        let expected: Vec<_> = expected.collect();
        let found = |event: crate::Event<'_>| {
            assert_eq!(event.data, data(event.id.parse().unwrap()));
            (event.id.to_string(), event.subject.to_string(), event.version, event.epoch.get())
        };
        assert_eq!(self.log.after(Position::START).map(found).collect::<Vec<_>>(), expected);
        for (stream, count) in versions {
            let name = format!("s{stream}");
            let of_stream = expected.iter().filter(|(_, subject, ..)| *subject == name);
            assert!(self.log.stream(&name).map(found).eq(of_stream.cloned()), "{name}");
            assert_eq!(self.log.version(&name), count);
        }
        let odd = self.events.iter().filter(|(id, ..)| id % 2 == 1).count() as u64;
        let types: BTreeMap<_, _> = self.log.types().collect();
        assert_eq!(types.get("Noted1").copied().unwrap_or(0), odd);
    }

    fn require_stored(&self) {
        for first in [0, self.events.len() / 3, self.events.len() / 2] {
            let mut back = Log::new();
            let mut head = self.log.clone();
            head.truncate(position(first));
            for chunk in [head.store(Position::START), self.log.store(position(first))] {
                back.read_stored(&chunk, u64::MAX).unwrap();
            }
            Self { log: back, events: self.events.clone() }.require_whole();
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(if cfg!(miri) { 2 } else { 200 }))]

    #[test]
    fn a_log_that_is_edited_has_what_was_put_into_it(
        steps in prop::collection::vec(step(), 1..12),
    ) {
        let storage = ColdStorage::new(MemoryFile::default());
        let mut log = Log::new();
        log.set_storage(&storage);
        let mut edited = ModelledLog { log, events: Events::new() };
        let mut other = edited.clone();
        let mut next = 0;
        for step in steps {
            let place = |place: &Index| place.index(edited.events.len() + 1);
            match &step {
                LogStep::Append(streams, epoch) => {
                    let epoch = edited.epoch() + epoch;
                    edited.append(streams, epoch, &mut next);
                }
                LogStep::Splice(at, dropped, streams) => {
                    let after = place(at);
                    edited.splice(after, *dropped, streams, &mut next);
                }
                LogStep::Truncate(at) => {
                    let kept = place(at);
                    edited.log.truncate(position(kept));
                    edited.events.truncate(kept);
                }
                LogStep::Spill => drop(edited.log.spill()),
                LogStep::Copy => other = edited.clone(),
                LogStep::Change => core::mem::swap(&mut edited, &mut other),
            }
            edited.require_whole();
            other.require_whole();
            let alike = edited.events.iter().zip(&other.events).take_while(|(one, two)| one == two);
            prop_assert_eq!(edited.log.parting(&other.log), Some(position(alike.count())));
            if let Some((id, stream, epoch)) = edited.events.first() {
                let newest = Epoch::new(edited.epoch().max(*epoch));
                let again = edited.log.append(newest, &event(*id, *stream));
                let is_refused = matches!(again, Err(AppendError::Duplicate { .. }));
                prop_assert!(is_refused, "{:?}", again);
            }
        }
        edited.require_stored();
    }
}

#[test]
fn segments_behind_an_edit_are_shared_and_so_are_the_bytes_of_those_that_change() {
    let mut edited = ModelledLog { log: Log::new(), events: Events::new() };
    let mut next = 0;
    let total = BLOCK_EVENTS as u64 * 20;
    // Stream 0 is in every segment, any other stream in at most two neighbouring ones.
    for number in 0..total {
        let stream = if number % 16 == 0 { 0 } else { 1 + number / 24 };
        edited.append(&[stream], 1, &mut next);
    }
    let segments = |log: &Log| -> Vec<_> {
        log.parts
            .iter()
            .map(|part| match &part.place {
                SegmentLocation::InMemory(segment) => alloc::rc::Rc::clone(segment),
                SegmentLocation::Spilled(..) => unreachable!("nothing is spilled"),
            })
            .collect()
    };
    let unshared = |edited: &ModelledLog, other: &ModelledLog| {
        let mine = segments(&edited.log);
        let theirs = segments(&other.log);
        let count = |is_same: &dyn Fn(usize, usize) -> bool| {
            let is_there = |at: &usize| (0..theirs.len()).any(|other| is_same(*at, other));
            (0..mine.len()).filter(|at| !is_there(at)).count()
        };
        let whole = count(&|at, other| alloc::rc::Rc::ptr_eq(&mine[at], &theirs[other]));
        let bytes =
            count(&|at, other| alloc::rc::Rc::ptr_eq(&mine[at].block, &theirs[other].block));
        (whole, bytes)
    };
    let place = BLOCK_EVENTS * 10 + 3;
    let mut without = edited.clone();
    without.splice(place, 1, &[], &mut next);
    without.require_whole();
    let (whole, bytes) = unshared(&without, &edited);
    assert!(whole <= 3 && bytes <= 2, "{whole} segments and the bytes of {bytes}");
    let mut counted_on = edited.clone();
    counted_on.splice(place, 0, &[0], &mut next);
    counted_on.require_whole();
    let (whole, bytes) = unshared(&counted_on, &edited);
    assert!(bytes <= 3, "{whole} segments and the bytes of {bytes}");
}
