//! A panic, an error or an unknown version costs one command or one event.

use everview::Selection;
use everview::command::DispatchError;
use everview::engine::{Engine, Epoch, Event};
use everview::prelude::*;
use everview::testkit::Scenario;
use everview::values::Row;
use everview::views::{BatchProjector, ProjectError, RowChange};
use tempfile::TempDir;

#[derive(Serialize, Deserialize, Message)]
struct Shared {
    among: i64,
}

#[derive(Serialize, Deserialize, Message)]
#[message(name = "Shared", version = 2)]
struct SharedAgain {
    people: i64,
}

#[derive(Default, Serialize, Deserialize)]
struct Share {
    cents: i64,
}

fn shares() -> Projection<Share> {
    Projection::new().on_event(|row: &mut Share, event: Shared| row.cents += 100 / event.among)
}

#[derive(Default, Serialize, Deserialize, ViewRow)]
#[view(name = "table")]
struct KeyedShare {
    #[key]
    owner: String,
    cents: i64,
}

/// Hides a projection from the engine, which then calls it with batches of events as JSON.
#[derive(Debug)]
pub(crate) struct InBatches<P>(pub(crate) P);

impl<P: BatchProjector> BatchProjector for InBatches<P> {
    fn key(&self) -> Vec<String> {
        self.0.key()
    }

    fn columns(&self) -> Vec<String> {
        self.0.columns()
    }

    fn reads(&self, event_type: &str) -> bool {
        self.0.reads(event_type)
    }

    fn project(
        &self,
        events: &[Event<'_>],
        row: &dyn Fn(&[Value]) -> Option<Row>,
    ) -> Vec<Result<Vec<RowChange>, ProjectError>> {
        self.0.project(events, row)
    }
}

const VIEWS: [&str; 4] = ["projection", "batches", "fallible", "table"];

fn domain() -> Domain {
    let fallible = |row: &mut Share, event: Shared| {
        100_i64
            .checked_div(event.among)
            .map(|cents| row.cents += cents)
            .ok_or("cannot divide by zero")
    };
    let table = TableView::<KeyedShare>::new(|rows, event: Shared, context| {
        // The panic has to undo this.
        rows.update(context.stream, |row| row.cents += 7)?;
        rows.update(context.stream, |row| row.cents += 100 / event.among - 7)
    });
    Domain::new()
        .project("projection", shares())
        .project("batches", InBatches(shares()))
        .project("fallible", Projection::new().try_on_event(fallible))
        .table(table)
}

/// Returns the cents of each row, and the reason of each quarantined event.
fn state(db: &Everview, view: &'static str) -> (Vec<i64>, Vec<String>) {
    let rows = db.page::<Share>(Selection::new(view)).unwrap().rows;
    let reasons = move |engine: &mut Engine| {
        engine.quarantine().filter(|it| it.view == view).map(|it| it.error.to_string()).collect()
    };
    (rows.iter().map(|row| row.cents).collect(), db.ask(reasons).unwrap())
}

#[test]
fn a_projector_that_fails_loses_one_stream_of_its_view_also_after_a_restart() {
    let folder = TempDir::new().unwrap();
    for _ in 0..2 {
        let server = Server::new(folder.path()).listen(([127, 0, 0, 1], 0).into());
        let node = server.domain(domain()).first_definitions("views = {}").start().unwrap();
        let db = node.everview();
        let events = [("a", 1), ("b", 2), ("a", 0), ("b", 4), ("a", 5)];
        db.append(events.map(|(stream, among)| {
            NewEvent::new("/t", among.to_string(), stream, &Shared { among })
        }))
        .unwrap();

        for view in VIEWS {
            let (cents, reasons) = state(&db, view);
            assert_eq!((cents, reasons.len()), (vec![100, 75], 2), "{view}");
            assert!(reasons[0].ends_with("divide by zero"), "{reasons:?}");
            let is_stale = move |engine: &mut Engine| {
                ["a", "b"].map(|key| engine.stale_row(view, &[key.into()]).is_some())
            };
            assert_eq!(db.ask(is_stale).unwrap(), [true, false], "{view}");
        }
        node.stop();
    }
}

#[test]
fn another_version_is_quarantined_until_an_upcaster_leads_to_a_known_one() {
    let mut db = Everview::in_memory();
    db.add_domain(domain()).unwrap();
    db.append([
        NewEvent::new("/t", "1", "a", &Shared { among: 1 }),
        NewEvent::new("/t", "2", "a", &SharedAgain { people: 2 }),
        NewEvent {
            event_type: "Shared.viewed".into(),
            ..NewEvent::new("/t", "3", "b", &Shared { among: 1 })
        },
    ])
    .unwrap();
    let reason = "expected `Shared`, found the version `Shared.v2`: let the projector read it, or add an upcaster";
    for view in VIEWS {
        assert_eq!(state(&db, view), (vec![100], vec![reason.into()]), "{view}");
    }

    let newer = |row: &mut Share, event: SharedAgain| row.cents += 100 / event.people;
    db.project("newer", Projection::new().on_event(newer)).unwrap();
    assert_eq!(state(&db, "newer").1.len(), 2);
    db.define_toml("views = {}\nupcasters.Shared = { to = 'Shared.v2', rename.among = 'people' }")
        .unwrap();
    assert_eq!(state(&db, "newer"), (vec![150], vec![]));
}

#[test]
fn an_upcaster_that_panics_refuses_its_event() {
    let mut engine = Engine::default();
    engine.register_batched("shares", shares()).unwrap();
    engine.upcast("Split", "Shared", |_| panic!("not yet")).unwrap();
    let event = NewEvent {
        event_type: "Split".into(),
        ..NewEvent::new("/t", "1", "a", &Shared { among: 1 })
    };
    engine.append(Epoch::new(1), &event).unwrap();

    assert!(engine.quarantine().next().unwrap().error.to_string().ends_with("panicked: not yet"));
}

#[derive(Serialize, Deserialize, Message)]
struct Measured {
    root: f64,
}

impl Aggregate for Share {
    type Event = Measured;
    type Command = Shared;

    fn evolve(&mut self, _: Measured) {}

    fn decide(&self, command: Shared, _: &Context<'_>) -> Decided<Measured> {
        Ok(vec![Measured { root: f64::from(i8::try_from(100 / command.among).unwrap()).sqrt() }])
    }
}

#[test]
fn a_decider_that_panics_leaves_its_command_undecided_and_its_key_unused() {
    let mut db = Everview::in_memory();
    db.register(Share::cached_decider()).unwrap();
    let share = |among| db.dispatch(Command::new("a", &Shared { among }).key("k"));

    let Err(Error::Dispatch(DispatchError::Undecided { problem, .. })) = share(0) else { panic!() };
    assert_eq!(problem, "its decider panicked: attempt to divide by zero");
    assert_eq!(share(1).unwrap(), [Position::new(1)]);
}

#[test]
fn an_event_that_could_not_be_read_back_is_not_written() {
    let scenario = Scenario::of::<Share>()
        .when(Shared { among: -1 })
        .then_error("read back: expected a finite number");
    scenario.when(Shared { among: 4 }).then([Measured { root: 5.0 }]);
}

#[test]
fn a_scenario_fails_for_each_wrong_expectation() {
    fn shared(among: i64) -> everview::testkit::Dispatched {
        Scenario::of::<Share>().when(Shared { among })
    }
    type Test = fn() -> Scenario;
    let wrong: [(Test, &str); 6] = [
        (
            || shared(4).then([Measured { root: 6.0 }]),
            r#"found the events [Measured {"root":5.0}]"#,
        ),
        (|| shared(4).then_nothing(), "expected no events"),
        (|| shared(4).then_rejected("no"), "expected the rejection `no`"),
        (|| shared(-1).then_nothing(), "found the error"),
        (|| shared(-1).then_error("another"), "expected an error with `another`"),
        (|| Scenario::new(domain()).given([Shared { among: 0 }]), "has quarantined event"),
    ];
    for (test, expected) in wrong {
        let message = std::panic::catch_unwind(test).unwrap_err().downcast::<String>().unwrap();
        assert!(message.contains(expected), "{message}");
    }
}
