//! The oracle is an engine that gets the same events through `receive` and `seek`, which defer nothing.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use crate::engine::tests::{definitions, orders, query, shop, table};
use crate::{
    Definitions, Edit, Engine, Epoch, Format, Limits, LiveList, Mapping, NewEvent, Position,
    Reader, Retain, Rng, Selection, Value, ViewDefinition,
};

/// With these, a load of more than eight events is long.
fn limits() -> Limits {
    Limits { checkpoint_events: 32, ..Limits::default() }
}

/// Views with groups, a limit, a join, a view that removes old rows, and a growing list.
fn views(price: &str) -> Definitions {
    let spent = format!("add spent = {price}");
    let mut latest = table("subject", &[("Added", &[&spent, "set last = id"])]);
    if let ViewDefinition::Table(latest) = &mut latest {
        latest.retain = Retain { rows: Some(5), time: None };
    }
    let joined = query("SELECT o.region, l.spent FROM orders o JOIN latest l ON l.last > o.region");
    let mut all = shop();
    all.views.extend(definitions(&[("latest", latest), ("joined", joined)]).views);
    all
}

/// Returns a random event. A few have a text as their price, so that their streams are quarantined.
fn event(rng: &mut Rng, id: u64) -> NewEvent {
    let types = ["Placed", "Added", "Added", "Added", "Cancelled", "Removed", "Unheard"];
    let price = if rng.below(60) == 0 { "\"x\"".into() } else { format!("{}", rng.below(9)) };
    NewEvent {
        id: format!("e{id}"),
        source: "/test".into(),
        event_type: types[usize::try_from(rng.below(7)).unwrap()].into(),
        subject: format!("s{}", rng.below(25)),
        time: None,
        data: format!(r#"{{"region":"e{}","total":1,"price":{price},"quantity":2}}"#, rng.below(4)),
        attributes: Vec::new(),
    }
}

fn lines(rng: &mut Rng, ids: core::ops::Range<u64>) -> String {
    ids.map(|id| event(rng, id).to_json() + "\n").collect()
}

fn reader() -> Reader {
    Reader::new(Format::Ndjson, &Mapping::cloud_events(), "in", limits()).unwrap()
}

struct Tested {
    engine: Engine,
    defers: bool,
    top: LiveList,
    changes: Option<LiveList>,
}

impl Tested {
    fn new(defers: bool) -> Self {
        let mut engine = Engine::new(limits());
        engine.define(&views("data.price")).unwrap();
        let top = engine.open_list(&Selection::new("orders").order("total DESC").limit(3)).unwrap();
        Self { engine, defers, top, changes: None }
    }

    fn load(&mut self, lines: &str) {
        if self.defers {
            return self.engine.read(&mut reader(), lines.as_bytes());
        }
        let follows = self.engine.position() == self.engine.head();
        self.engine.receive(&mut reader(), lines.as_bytes());
        if follows {
            self.engine.seek(self.engine.head());
        }
    }

    /// Takes one random action, and returns all that it shows.
    fn act(&mut self, rng: &mut Rng, step: u64) -> String {
        let engine = &mut self.engine;
        let head = engine.head().get();
        let mut position = || {
            let back = if rng.below(2) == 0 { 6 } else { head + 1 };
            Position::new(head.saturating_sub(rng.below(back)))
        };
        let [first, second] = [position(), position()];
        let key = [Value::text(&format!("s{}", rng.below(25)))];
        let ids = step * 1_000;
        let shown = match rng.below(30) {
            0..8 => {
                engine.seek(engine.head());
                let count = rng.below(90);
                format!("{:?}", self.load(&lines(rng, ids..ids + count)))
            }
            8..15 => {
                engine.build_past(usize::try_from(rng.below(40)).unwrap());
                String::new()
            }
            15 | 16 => format!("{:?}", engine.seek(first)),
            17 => format!("{:?}", engine.rewind(first)),
            18 => format!("{:?}", engine.diff("revenue", first, second)),
            19 => format!("{:?}", engine.history("latest", &key, 50)),
            20 => format!("{:?}", engine.history("revenue", &["e1".into()], 50)),
            21 => format!("{:?}", engine.why("orders", &key, "total", 10)),
            22 => format!("{:?}", engine.next_change("top", None, first, second)),
            23 => format!("{:?}", engine.insert(first, Epoch::default(), &[event(rng, ids)])),
            24 => format!("{:?}", engine.fork(&[Edit::drop(first)]).map(|fork| fork.digest())),
            25 => format!("{:?}", engine.define(&views(&format!("data.price * {}", rng.below(3))))),
            26 => {
                let events = [(event(rng, ids), 1)];
                format!("{:?}", engine.trial(&["top"]).map(|mut it| it.fold(&events, None)))
            }
            27 => format!("{:?}", engine.basis(&["orders"]).streams_of(&key)),
            28 if step == 30 => {
                engine.thin();
                String::new()
            }
            28 => format!("{:?}", engine.snapshot()),
            _ => {
                let sql = "SELECT COUNT(*) AS changes, SUM(total) AS total FROM changes(orders)";
                let list = engine.open_list(&Selection::select(sql)).unwrap();
                self.changes = self.changes.is_none().then_some(list);
                String::new()
            }
        };
        let engine = &mut self.engine;
        // A list of changes is polled seldom, since that builds the past.
        let changes = self.changes.as_ref().filter(|_| rng.below(4) == 0);
        let changes = changes.map(|list| engine.read_list(list, 0..1).map(|found| found.rows));
        let top = engine.poll_list(&self.top);
        let quarantine: Vec<_> = engine.quarantine().collect();
        format!(
            "{shown} {} {} {top:?} {changes:?} {quarantine:?}",
            engine.position(),
            engine.digest()
        )
    }
}

#[test]
fn an_engine_answers_alike_however_much_of_its_past_is_built() {
    let mut steps_with_deferred_past = 0;
    for seed in 0..150 {
        let mut both = [true, false].map(|defers| (Tested::new(defers), Rng::new(seed)));
        for step in 0..40 {
            let [found, expected] = both.each_mut().map(|(tested, rng)| tested.act(rng, step));
            assert_eq!(found, expected, "seed {seed}, step {step}");
            steps_with_deferred_past += u32::from(both[0].0.engine.views.deferred.is_some());
            assert!(both[1].0.engine.views.deferred.is_none());
        }
        for position in (0..=both[0].0.engine.head().get()).rev().step_by(7).map(Position::new) {
            let [found, expected] = both.each_mut().map(|(tested, _)| {
                tested.engine.seek(position);
                tested.engine.digest()
            });
            assert_eq!(found, expected, "seed {seed}, {position}");
        }
    }
    assert!(1_500 < steps_with_deferred_past, "{steps_with_deferred_past}");
}

fn loaded(definitions: &Definitions, events: u64) -> Engine {
    let mut engine = Engine::new(limits());
    engine.define(definitions).unwrap();
    engine.read(&mut reader(), lines(&mut Rng::new(1), 0..events).as_bytes());
    engine
}

#[test]
fn the_past_is_built_in_steps_with_its_checkpoints_and_the_last_events_need_none() {
    let mut engine = loaded(&shop(), 204);

    engine.seek(Position::new(200));
    engine.diff("top", Position::new(201), Position::new(204)).unwrap();
    engine.rewind(Position::new(203));
    let built: Vec<_> = (0..4).map(|_| engine.build_past(50)).collect();

    assert_eq!(built, [false, false, false, true]);
    assert!(200 / 32 <= engine.checkpointed().count);
}

#[test]
fn checkpoints_that_are_made_afterwards_share_the_rows_that_stay_the_same() {
    let placed = |number| {
        let mut event = event(&mut Rng::new(number), number);
        event.event_type = "Placed".into();
        event.subject = format!("s{number}");
        event.to_json() + "\n"
    };
    let lines: String = (0..2_000).map(placed).collect();

    let [found, expected] = [true, false].map(|defers| {
        let mut tested = Tested::new(defers);
        tested.load(&lines);
        tested.engine.build_past(usize::MAX);
        tested.engine.checkpointed().rows
    });

    assert!(found < expected + expected / 10, "{found} bytes, not {expected}");
}

#[test]
fn thinning_without_a_storage_does_not_build_the_past() {
    let mut engine = loaded(&shop(), 204);

    engine.thin_to(0);

    assert!(!engine.build_past(0));
}

#[test]
fn a_view_that_outgrows_its_budget_keeps_no_refusals_of_its_last_batch() {
    let computed = table("subject", &[("Added", &["set note = id || '!'", "add n = data.price"])]);
    let mut engine = Engine::new(limits());
    engine.define(&definitions(&[("notes", computed)])).unwrap();
    let lines = lines(&mut Rng::new(1), 0..2_000);

    for budget in (1..40).map(|step| step * 200) {
        let mut engine = engine.clone();
        engine.set_view_budget(budget);
        engine.read(&mut reader(), lines.as_bytes());

        assert!(engine.view("notes").unwrap().failure().is_some(), "{budget}");
        assert_eq!(engine.quarantined("notes"), 0, "{budget}");
    }
}

#[test]
fn new_definitions_wait_for_the_past_in_steps() {
    let mut engine = loaded(&shop(), 204);
    engine.begin_define(&definitions(&[("orders", orders())])).unwrap();

    let steps = (1..10).find(|_| {
        engine.build_step(50);
        engine.building().is_none()
    });

    assert_eq!(steps, Some(4));
    engine.seek(Position::new(20));
    assert_eq!(engine.digest(), loaded(&definitions(&[("orders", orders())]), 20).digest());
}

#[test]
fn a_view_that_fails_while_the_past_is_built_leaves_the_others_their_past() {
    let mut engine = loaded(&views("data.price"), 204);
    engine.build_past(70);
    engine.views.fail(engine.views.index("latest").unwrap(), crate::OverBudget::Source);

    for events in [100, 40, 204, 3] {
        engine.seek(Position::new(events));
        let expected = loaded(&shop(), events).view("top").unwrap().digest();
        assert_eq!(engine.view("top").unwrap().digest(), expected);
        assert_eq!(engine.view("joined").unwrap().len(), 0);
    }
}
