//! Cached states and stored receipts spare the writer the events of long streams, and change no outcome.

use std::borrow::Cow;
use std::sync::atomic::{AtomicU64, Ordering};

use everview_core::Rng;
use everview_core::command::{AnyDecider, Context, Decider, DecisionAcross, Message, MessageError};

use everview_sync::wire::EventStamp;

use super::*;

struct Amount(i64);

impl Message for Amount {
    const TYPES: &'static [&'static str] = &["Amount"];

    fn type_name(&self) -> &'static str {
        "Amount"
    }

    fn data(&self) -> String {
        self.0.to_string()
    }

    fn read(_: &str, data: Json<'_>) -> Result<Self, MessageError> {
        Ok(Self(data.as_i64().unwrap_or_default()))
    }
}

/// An account that names its balance when it refuses. An amount of 0 empties it, so the order of its
/// events matters. It counts those that it has folded.
#[derive(Default)]
struct Account(Arc<AtomicU64>);

impl Decider for Account {
    type State = i64;
    type Event = Amount;
    type Command = Amount;
    type Rejection = i64;

    const SOURCE: &'static str = "/bank";

    fn evolve(&self, balance: &mut i64, event: &Amount) {
        self.0.fetch_add(1, Ordering::Relaxed);
        *balance = if event.0 == 0 { 0 } else { *balance + event.0 };
    }

    fn decide(&self, balance: &i64, command: Amount) -> Result<Vec<Amount>, i64> {
        if balance + command.0 < 0 { Err(*balance) } else { Ok(vec![command]) }
    }
}

/// The same account, whose state the bus cannot cache.
struct Uncached(Account);

impl AnyDecider for Uncached {
    fn command_types(&self) -> Vec<Cow<'static, str>> {
        self.0.command_types()
    }

    fn source(&self) -> &str {
        self.0.source()
    }

    fn decide(
        &self,
        context: &Context<'_>,
        command_type: &str,
        data: Json<'_>,
    ) -> Result<DecisionAcross, DispatchError> {
        AnyDecider::decide(&self.0, context, command_type, data)
    }
}

fn deposits(first: u64, count: u64, stream: &str, event_type: &str) -> AppendRequest {
    let event = |id: u64| NewEvent {
        id: id.to_string(),
        source: "/import".into(),
        event_type: event_type.into(),
        subject: stream.into(),
        time: None,
        data: "7".into(),
        attributes: Vec::new(),
    };
    let events = (first..first + count).map(|id| as_line(&event(id)).unwrap());
    AppendRequest { events: events.collect(), expected: None }
}

/// Returns an event of the other region, whose clock is so far ahead that it decides the order alone.
fn of_other_region(id: u64, second: u64, stream: &str, amount: u64) -> AppendRequest {
    let mut request = deposits(id, 1, stream, "Amount");
    let stamp = EventStamp { time: (4_000_000_000 + second) * 1_000_000, region: 2, seen: 0 };
    let (event, json) = &mut request.events[0];
    event.data = amount.to_string();
    *json = stamp.on(&as_line(event).unwrap().1);
    request
}

#[tokio::test]
async fn in_a_region_only_a_late_event_makes_a_decider_fold_its_stream_again() {
    let folder = tempfile::tempdir().unwrap();
    let account = Account::default();
    let given = Arc::clone(&account.0);
    let test = start_in(folder.path(), Some(1), |bus| bus.register(account).unwrap());
    test.writer.append(deposits(0, 1_000, "a", "Amount")).await.unwrap();
    let withdraw = |key: u64| test.writer.dispatch(command("Amount", "a", "-1", &key.to_string()));

    for number in 0..5 {
        withdraw(number).await.unwrap();
        test.writer.append_own(of_other_region(1_000 + number, 10 + number, "a", 7)).await.unwrap();
    }
    assert_eq!(given.swap(0, Ordering::Relaxed), 1_000 + 8);

    test.writer.append_own(of_other_region(2_000, 5, "a", 7)).await.unwrap();
    for number in 5..10 {
        withdraw(number).await.unwrap();
    }
    assert_eq!(given.load(Ordering::Relaxed), 1_011 + 4);
}

#[tokio::test]
async fn a_decider_folds_only_the_new_events_of_a_long_stream() {
    let folder = tempfile::tempdir().unwrap();
    let account = Account::default();
    let given = Arc::clone(&account.0);
    let test = start_with(folder.path(), |bus| bus.register(account).unwrap());
    test.writer.append(deposits(0, 1_000, "a", "Amount")).await.unwrap();

    for number in 0..10 {
        test.writer.dispatch(command("Amount", "a", "-1", &number.to_string())).await.unwrap();
    }

    assert_eq!(given.load(Ordering::Relaxed), 1_000 + 9);
}

/// Returns the outcomes of seeded commands, while groups fail, upcasters come and go, and maybe another
/// region writes.
async fn outcomes(seed: u64, region: Option<u8>, is_cached: bool) -> Vec<Option<Outcome>> {
    let folder = tempfile::tempdir().unwrap();
    let TestWriter { writer, disk, published: _published, .. } =
        start_in(folder.path(), region, move |bus| {
            if is_cached {
                bus.register(Account::default()).unwrap();
            } else {
                bus.register(Uncached(Account::default())).unwrap();
            }
        });
    let mut rng = Rng::new(seed);
    let mut outcomes = Vec::new();
    for round in 0..60 {
        let stream = format!("a-{}", rng.below(2));
        *disk.lock().unwrap() = if rng.below(4) == 0 { Disk::Failing } else { Disk::Sound };
        if rng.below(6) == 0 {
            drop(writer.append(deposits(round * 3, 3, &stream, "Earlier")).await);
            let upcaster = if rng.below(2) == 0 { "upcasters.Earlier.to = 'Amount'" } else { "" };
            writer
                .in_cluster(ClusterJob::Define(format!("views = {{}}\n{upcaster}")))
                .await
                .unwrap();
        }
        if region.is_some() && rng.below(2) == 0 {
            let second = 3 + round - rng.below(4);
            let event = of_other_region(1_000 + round, second, &stream, 9 * rng.below(2));
            let is_stored = writer.append_own(event).await.is_ok();
            assert_eq!(is_stored, *disk.lock().unwrap() == Disk::Sound);
        }
        let mut deposit = |name: &str| {
            let amount = i64::try_from(rng.below(100)).unwrap() - 60;
            writer.dispatch(command(
                "Amount",
                &stream,
                &amount.to_string(),
                &format!("{round}{name}"),
            ))
        };
        // The writer is held up, so that one group gets all three: the later ones fold unwritten events.
        let (release, released) = channel::<()>();
        let (_, first, second, third, ()) = tokio::join!(
            biased;
            writer.with_bus(move |_| released.recv()),
            deposit("a"),
            deposit("b"),
            deposit("c"),
            async move { drop(release) },
        );
        outcomes.extend([first.ok(), second.ok(), third.ok()]);
    }
    outcomes
}

#[tokio::test]
async fn a_cached_decider_gives_the_outcomes_of_one_that_folds_everything() {
    for (seed, region) in (0..6).zip([None, Some(1)].into_iter().cycle()) {
        let expected = outcomes(seed, region, false).await;
        assert!(expected.contains(&None));
        assert!(expected.iter().any(|it| matches!(it, Some(Outcome::Rejected(_)))));
        assert_eq!(outcomes(seed, region, true).await, expected, "seed {seed}");
    }
}
