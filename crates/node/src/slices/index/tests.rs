//! The index against a model that computes each slice anew.

mod forgetting;
mod whole;

use everview_core::Rng;

use super::catalogue::MAX_CHANGES;
use super::*;
use crate::slices::ALL_USERS;

const STREAMS: [&str; 4] = ["a", "b", "c", "d"];
const GROUPS: [&str; 3] = ["north", "south", "*"];
const USERS: [&str; 3] = ["ann", "bob", "cy"];

type Pairs = BTreeSet<(&'static str, &'static str)>;
type Events = BTreeMap<String, Vec<Position>>;

#[derive(Default)]
struct Model {
    streams: Pairs,
    members: Pairs,
    readers: Pairs,
    events: Events,
    erased: BTreeSet<&'static str>,
    is_closed: bool,
}

fn pick<T: Copy>(rng: &mut Rng, all: &[T]) -> T {
    all[usize::try_from(rng.below(all.len() as u64)).unwrap()]
}

impl Model {
    fn version(&self, stream: &str) -> u64 {
        self.events.get(stream).map_or(0, |events| events.len() as u64)
    }

    fn slice(&self, scope: &AccessScope) -> Events {
        let has = |stream: &str| {
            let Some(user) = scope.user.as_deref().filter(|_| !self.is_closed) else {
                return false;
            };
            let own: Vec<_> = self.streams.iter().filter(|it| it.0 == stream).collect();
            let readers = self.readers.iter().filter(|it| it.0 == stream);
            let mut rows = readers.chain(own.iter().copied().filter(|_| own.len() == 1));
            rows.any(|it| it.1 == ALL_USERS || self.members.contains(&(user, it.1)))
        };
        let mut events = self.events.clone();
        events.retain(|stream, _| has(stream) || matches(&scope.streams, stream));
        events
    }

    /// Changes some permissions and adds an event, here and in an index.
    fn commit(&mut self, index: &mut SliceIndex, rng: &mut Rng) {
        let toggle = |pairs: &mut Pairs, pair| !pairs.remove(&pair) && pairs.insert(pair);
        for _ in 0..rng.below(4) {
            let [stream, group, user] = [&STREAMS[..], &GROUPS, &USERS].map(|all| pick(rng, all));
            let reader = pick(rng, &[group, ALL_USERS]);
            match rng.below(50) {
                0 => {
                    index.erase(stream);
                    self.events.remove(stream);
                    self.erased.insert(stream);
                }
                1..10 => {
                    index.count_stream(stream, group, toggle(&mut self.streams, (stream, group)));
                }
                10..25 => index.count_member(user, group, toggle(&mut self.members, (user, group))),
                _ => {
                    index.count_reader(stream, reader, toggle(&mut self.readers, (stream, reader)));
                }
            }
        }
        self.is_closed = rng.below(15) == 0;
        for name in index.take_entering() {
            index.set_version(&name, self.version(&name), index.position);
        }
        index.settle(ClosedPermissions { is_all: self.is_closed, ..ClosedPermissions::default() });
        let stream = pick(rng, &STREAMS);
        if !self.erased.contains(stream) {
            append(index, stream, self.version(stream));
            self.events.entry(stream.into()).or_default().push(index.position);
        }
        index.announce();
    }

    /// Applies a change to the events of a follower, and checks that they are its slice then.
    fn apply(&self, change: SliceChange, scope: &AccessScope, held: &mut Events) {
        for stream in change.left {
            assert!(held.remove(&*stream).is_some());
        }
        for MissingEvents { stream, had, positions, .. } in change.missing {
            let own = held.entry(stream.to_string()).or_default();
            assert_eq!(had, own.len() as u64);
            own.extend(positions.unwrap_or_else(|| self.events[&*stream][own.len()..].to_vec()));
            own.sort();
        }
        assert_eq!(*held, self.slice(scope));
        let mut sum = SliceSum::default();
        for (stream, events) in held {
            sum.add(stream, events.len() as u64);
        }
        assert_eq!(change.sum, sum);
    }
}

/// Adds an event to a stream that has a version.
fn append(index: &mut SliceIndex, stream: &str, version: u64) {
    index.set_version(stream, version, index.position);
    index.position = index.position.next();
    index.add_event(stream, index.position);
}

fn scope(user: Option<&str>, pattern: &str) -> Arc<AccessScope> {
    Arc::new(AccessScope {
        user: user.map(Into::into),
        streams: vec![pattern.into()],
        ..AccessScope::default()
    })
}

#[test]
fn slow_and_returning_followers_get_exactly_what_they_lack() {
    let reaches = [
        scope(Some("ann"), "-"),
        scope(Some("bob"), "-"),
        scope(Some("cy"), "a*"),
        scope(None, "b"),
    ];
    for seed in 0..300 {
        let mut rng = Rng::new(seed);
        let mut index = SliceIndex::default();
        let _leases = reaches.each_ref().map(|scope| index.lease(&scope.streams));
        let mut model = Model::default();
        let mut all_held = vec![Events::new(); reaches.len()];
        for _ in 0..60 {
            model.commit(&mut index, &mut rng);
            let number = pick(&mut rng, &[0, 0, 0, 1, 2, 2, 3]);
            let scope = &reaches[number];
            let held = &mut all_held[number];
            let slice = model.slice(scope);
            if rng.below(8) == 0 {
                index.unfollow(number);
            }
            let change = if let Some(SliceFollower { signal, .. }) = index.followers.get(&number) {
                let keeps_all = held.keys().all(|stream| slice.contains_key(stream));
                assert!(keeps_all || signal.has_lost.load(Ordering::Acquire), "seed {seed}");
                let is_woken = std::pin::pin!(signal.news.notified()).enable();
                assert!(is_woken || *held == slice, "seed {seed}");
                index.take_change(number).unwrap()
            } else {
                let counts = held.iter().map(|(stream, all)| (stream.clone(), all.len() as u64));
                index.follow(
                    number,
                    Arc::clone(scope),
                    Arc::default(),
                    &ClaimedEvents::Listed(counts.collect()),
                )
            };
            model.apply(change, scope, held);
        }
    }
}

/// With work for each pair of stream and follower, this would take a billion steps.
#[test]
fn a_large_catalogue_is_kept_once_for_all_followers() {
    let mut index = SliceIndex::default();
    let publish = |index: &mut SliceIndex, products: std::ops::Range<usize>| {
        for stream in products.map(|number| format!("product-{number}")) {
            index.count_reader(&stream, ALL_USERS, true);
            index.settle(ClosedPermissions::default());
            append(index, &stream, 0);
        }
        index.announce();
    };
    publish(&mut index, 0..40_000);
    let held = ClaimedEvents::UpTo(index.position.previous());
    for number in 0..10_000 {
        assert_eq!(
            index
                .follow(number, scope(Some(&number.to_string()), "-"), Arc::default(), &held)
                .missing
                .len(),
            1
        );
    }

    publish(&mut index, 40_000..40_001);
    assert!(index.followers.values().all(|follower| follower.noted.is_empty()));
    assert_eq!(index.take_change(0).unwrap().missing.len(), 1);
    publish(&mut index, 40_001..40_001 + MAX_CHANGES);

    assert_eq!(index.take_change(0).unwrap().missing.len(), MAX_CHANGES);
    assert!(index.take_change(1).is_none(), "it has missed a change, and must connect again");
}

#[test]
fn a_follower_that_reads_nothing_is_ended_before_it_has_noted_all_closed_streams() {
    let mut index = SliceIndex::default();
    index.count_member("ann", "north", true);
    index.settle(ClosedPermissions::default());
    for number in 0..2 {
        index.follow(
            number,
            scope(Some("ann"), "-"),
            Arc::default(),
            &ClaimedEvents::UpTo(Position::START),
        );
    }

    for stream in (0..MAX_CHANGES * 9 / 8).map(|number| format!("ticket-{number}")) {
        for is_added in [true, false] {
            index.count_stream(&stream, "north", is_added);
            for name in index.take_entering() {
                index.set_version(&name, 1, index.position);
            }
            index.settle(ClosedPermissions::default());
        }
        assert!(index.take_change(0).is_some());
    }

    assert!(index.take_change(1).is_none());
    assert_eq!(index.bytes(), ENTRY_BYTES, "only the user is left");
}
