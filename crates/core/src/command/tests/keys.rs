//! An idempotency key belongs to one command, whatever happens to the bus and the log between two
//! uses of it.

use alloc::collections::BTreeMap;

use proptest::prelude::*;

use super::*;

/// Washes glasses. [`Glass`] ignores its events.
struct Dishwasher;

struct Wash;

impl Message for Wash {
    const TYPES: &'static [&'static str] = &["Wash"];

    fn type_name(&self) -> &'static str {
        "Wash"
    }

    fn data(&self) -> String {
        "{}".to_owned()
    }

    fn read(_: &str, _: Json<'_>) -> Result<Self, MessageError> {
        Ok(Self)
    }
}

impl Decider for Dishwasher {
    type State = ();
    type Event = Wash;
    type Command = Wash;
    type Rejection = String;

    const SOURCE: &'static str = "/kitchen";

    fn evolve(&self, (): &mut (), _: &Wash) {}

    fn decide(&self, (): &(), command: Wash) -> Result<Vec<Wash>, String> {
        Ok(vec![command])
    }
}

fn bus() -> CommandBus {
    let mut bus = super::bus();
    bus.register(Dishwasher).unwrap();
    bus
}

#[derive(Debug, Clone)]
enum BusStep {
    /// Sends a command with the key of this number and an expected version.
    Send(usize, Command, Option<u64>),
    Restart,
    Resume,
    /// Another node continues with the events alone.
    Failover,
}

fn command() -> impl Strategy<Value = Command> {
    let glass = (0..2).prop_map(|number| format!("glass-{number}"));
    (glass, 0_i64..8).prop_map(|(glass, amount)| match amount {
        7 => Command::new(glass, &Wash),
        _ => Command::new(glass, &Pour(amount)),
    })
}

fn step() -> impl Strategy<Value = BusStep> {
    let expected = prop_oneof![4 => Just(None), 1 => (0_u64..3).prop_map(Some)];
    prop_oneof![
        8 => (0_usize..5, command(), expected).prop_map(|(key, command, expected)| {
            BusStep::Send(key, command, expected)
        }),
        1 => Just(BusStep::Restart),
        1 => Just(BusStep::Resume),
        1 => Just(BusStep::Failover),
    ]
}

/// A bus that never restarts, for comparison. After a failover, it treats the key of a command
/// without events as a new one.
struct Reference {
    bus: CommandBus,
    log: Log,
    generations: BTreeMap<usize, u64>,
    /// The keys of the commands that left no events.
    without_events: Vec<usize>,
}

impl Reference {
    fn send(&mut self, key: usize, command: &Command) -> Result<Outcome, DispatchError> {
        let generation = self.generations.get(&key).copied().unwrap_or_default();
        let command = command.clone().with_key(format!("{key}, {generation}"));
        let outcome = send(&mut self.bus, &mut self.log, &command);
        if matches!(&outcome, Ok(Outcome::Rejected(_)))
            || matches!(&outcome, Ok(Outcome::Accepted { positions, .. }) if positions.is_empty())
        {
            self.without_events.push(key);
        }
        outcome.map_err(|error| match error {
            DispatchError::KeyReused { .. } => DispatchError::KeyReused { key: format!("{key}") },
            error => error,
        })
    }

    fn fail_over(&mut self) {
        for key in self.without_events.drain(..) {
            *self.generations.entry(key).or_default() += 1;
        }
    }
}

proptest! {
    #[test]
    fn answers_are_those_of_one_bus_that_never_restarted(
        steps in prop::collection::vec(step(), 1..40),
    ) {
        let mut bus = bus();
        let mut engine = Engine::default();
        let mut reference = Reference {
            bus: self::bus(),
            log: Log::new(),
            generations: BTreeMap::new(),
            without_events: Vec::new(),
        };
        for step in steps {
            match step {
                BusStep::Send(key, command, expected_version) => {
                    let command = Command { expected_version, ..command };
                    let expected = reference.send(key, &command);
                    let command = command.with_key(format!("{key}"));
                    let found = bus.dispatch(&mut engine, Epoch::new(1), NOW, &command);
                    prop_assert_eq!(found, expected, "{:?}", command);
                    prop_assert_eq!(engine.head(), reference.log.head());
                }
                BusStep::Restart => bus = self::bus(),
                BusStep::Resume => {
                    let snapshot = engine.snapshot();
                    bus = self::bus();
                    engine = Engine::default();
                    prop_assert_eq!(engine.resume(&snapshot), Ok(()));
                }
                BusStep::Failover => {
                    let mut other = Engine::default();
                    let log = engine.log();
                    let mut events: Vec<_> =
                        log.streams().flat_map(|(stream, _)| log.stream(stream)).collect();
                    events.sort_by_key(|event| event.position);
                    for event in events {
                        other.append(event.epoch, &event.to_new()).unwrap();
                    }
                    bus = self::bus();
                    engine = other;
                    reference.fail_over();
                }
            }
        }
    }
}

#[test]
fn another_command_with_a_used_key_is_refused_by_a_new_bus_too() {
    let mut log = Log::new();
    let first = pour(3).with_key("k");
    let first_outcome = send(&mut bus(), &mut log, &first);
    let mut events = Log::new();
    for event in log.after(Position::START) {
        events.append(event.epoch, &event.to_new()).unwrap();
    }
    let reused = Err(DispatchError::KeyReused { key: "k".to_owned() });
    for mut log in [log, events] {
        let others =
            [pour(2), Command::new("glass-2", &Pour(3)), Command::new("glass-1", &Wash), pour(11)];
        for other in others {
            assert_eq!(send(&mut bus(), &mut log, &other.with_key("k")), reused);
        }
        assert_eq!(send(&mut bus(), &mut log, &first), first_outcome);
        assert_eq!(log.head(), Position::new(1));
    }
}

#[test]
fn a_new_bus_repeats_rejections_and_outcomes_without_events() {
    let mut log = Log::new();
    send(&mut bus(), &mut log, &pour(5)).unwrap();
    let too_much = pour(6).with_key("r");
    let nothing = pour(0).with_key("n");
    let first_outcomes = [&too_much, &nothing].map(|command| send(&mut bus(), &mut log, command));
    send(&mut bus(), &mut log, &Command::new("glass-1", &Wash)).unwrap();
    assert_eq!(
        [&too_much, &nothing].map(|command| send(&mut bus(), &mut log, command)),
        first_outcomes
    );
    let reused = send(&mut bus(), &mut log, &pour(1).with_key("r"));
    assert_eq!(reused, Err(DispatchError::KeyReused { key: "r".to_owned() }));
    log.truncate(Position::START);
    assert!(
        send(&mut bus(), &mut log, &too_much).is_ok_and(|outcome| outcome == accepted(&[1, 2], 2))
    );
}

/// Pours like [`Glass`], and its events also say who did. An earlier release did not write that.
struct NamedGlass;

impl AnyDecider for NamedGlass {
    fn command_types(&self) -> Vec<Cow<'static, str>> {
        Glass.command_types()
    }

    fn source(&self) -> &'static str {
        "/bar"
    }

    fn decide(
        &self,
        context: &Context<'_>,
        command_type: &str,
        data: Json<'_>,
    ) -> Result<DecisionAcross, DispatchError> {
        let decided = AnyDecider::decide(&Glass, context, command_type, data)?;
        let named = |StreamDraft { draft, .. }| {
            let data = draft.data.replace('{', r#"{"by": ["ann"], "#);
            Draft { data, ..draft }.into()
        };
        Ok(decided.map(|drafts| drafts.into_iter().map(named).collect()))
    }
}

#[test]
fn a_command_is_recognised_by_its_events_after_they_got_a_new_field() {
    let mut log = Log::new();
    let first = pour(7).with_key("k");
    let first_outcome = send(&mut bus(), &mut log, &first);
    let mut events = Log::new();
    for event in log.after(Position::START) {
        events.append(event.epoch, &event.to_new()).unwrap();
    }
    let mut later = CommandBus::new();
    later.register(NamedGlass).unwrap();
    assert_eq!(send(&mut later, &mut events, &first), first_outcome);
    let reused = send(&mut later, &mut events, &pour(6).with_key("k"));
    assert_eq!(reused, Err(DispatchError::KeyReused { key: "k".to_owned() }));
}

#[test]
fn a_key_follows_its_events_when_others_are_inserted_before_them() {
    let mut engine = Engine::default();
    let send = |engine: &mut Engine, command: &Command| {
        bus().dispatch(engine, Epoch::new(1), NOW, command)
    };
    let first = pour(7).with_key("k");
    let full = pour(4).with_key("r");
    send(&mut engine, &first).unwrap();
    let rejected = send(&mut engine, &full);
    let late = NewEvent {
        id: "late".to_owned(),
        source: "/bar".to_owned(),
        event_type: "Poured".to_owned(),
        subject: "glass-1".to_owned(),
        time: None,
        data: r#"{"amount":8}"#.to_owned(),
        attributes: Vec::new(),
    };
    engine.insert(Position::START, Epoch::new(1), &[late]).unwrap();
    assert_eq!(send(&mut engine, &first), Ok(accepted(&[2, 3], 3)), "though it would not fit now");
    assert_eq!(send(&mut engine, &full), rejected);
    let mut fork = engine.fork(&[crate::Edit::drop(Position::new(3))]).unwrap();
    let other = pour(1).with_key("r");
    assert!(send(&mut fork, &other).is_ok(), "what the rejection rested on is not there");
    assert_eq!(send(&mut engine, &other), Err(DispatchError::KeyReused { key: "r".to_owned() }));
}

#[test]
fn a_snapshot_of_views_says_why_commands_are_not_decided_after_it() {
    let mut engine = Engine::default();
    let send = |engine: &mut Engine, command: &Command| {
        bus().dispatch(engine, Epoch::new(1), NOW, command)
    };
    send(&mut engine, &pour(3)).unwrap();
    let mut later = Engine::default();
    later.resume(&engine.snapshot_of_views()).unwrap();
    let stream = "glass-1".to_owned();
    let expected = DispatchError::IncompleteStream { stream, expected: 1, found: 0 };
    assert_eq!(send(&mut later, &pour(1)), Err(expected));
    assert!(send(&mut later, &Command::new("glass-2", &Pour(1))).is_ok());
    // The next snapshot has the later events, with their positions and versions.
    let mut last = Engine::default();
    last.resume(&later.snapshot()).unwrap();
    let outcome = send(&mut last, &Command::new("glass-2", &Pour(1)));
    assert_eq!(outcome, Ok(accepted(&[3], 2)));
}
