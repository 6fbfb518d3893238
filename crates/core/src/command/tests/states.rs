//! Cached states spare a command the events of its stream, and change no outcome.

use alloc::rc::Rc;
use core::cell::Cell;

use super::*;
use crate::{Definitions, Rng, Upcaster};

/// A tank that names its level for a command without an amount. It counts the events that it has folded.
#[derive(Default)]
struct Tank(Rc<Cell<u64>>);

impl Decider for Tank {
    type State = i64;
    type Event = Poured;
    type Command = Pour;
    type Rejection = i64;

    const SOURCE: &'static str = "/bar";

    fn evolve(&self, level: &mut i64, event: &Poured) {
        self.0.set(self.0.get() + 1);
        *level = (*level * 31 + event.0) % 1_000_003;
    }

    fn decide(&self, level: &i64, Pour(amount): Pour) -> Result<Vec<Poured>, i64> {
        if amount == 0 { Err(*level) } else { Ok(vec![Poured(amount)]) }
    }
}

fn counting_bus() -> (CommandBus, Rc<Cell<u64>>) {
    let tank = Tank::default();
    let folded = Rc::clone(&tank.0);
    let mut bus = CommandBus::new();
    bus.register(tank).unwrap();
    (bus, folded)
}

fn poured(id: &str, stream: &str, event_type: &str, amount: u64) -> NewEvent {
    NewEvent {
        id: id.into(),
        source: "/bar".into(),
        event_type: event_type.into(),
        subject: stream.into(),
        time: None,
        data: format!("{{\"amount\":{amount}}}"),
        attributes: Vec::new(),
    }
}

fn engine_with(streams: u64, events: u64) -> Engine {
    let mut engine = Engine::default();
    for number in 0..streams * events {
        let event = poured(&number.to_string(), &format!("t{}", number % streams), "Poured", 1);
        engine.append(Epoch::new(1), &event).unwrap();
    }
    engine
}

#[test]
fn each_event_is_folded_once_however_many_streams_take_turns() {
    let (mut bus, folded) = counting_bus();
    let mut engine = engine_with(20, 100);

    for number in 0..100 {
        let command = Command::new(format!("t{}", number % 20), &Pour(1)).key(format!("k{number}"));
        bus.dispatch(&mut engine, Epoch::new(1), NOW, &command).unwrap();
    }

    assert_eq!(folded.get(), 20 * 100 + 80);
}

#[test]
fn a_state_outlasts_the_confirmation_of_the_predictions_in_it() {
    confirm_in_turn(&|key| poured(&format!("command/{key}/1"), "t0", "Poured", 2));
}

#[test]
fn a_state_outlasts_a_confirmation_by_a_backend_with_ids_of_its_own() {
    confirm_in_turn(&|key| NewEvent {
        attributes: vec![(crate::command::KEY_ATTRIBUTE.into(), format!("\"{key}\""))],
        ..poured(&format!("of-{key}"), "t0", "Poured", 2)
    });
}

/// Keeps two commands pending, and confirms the first of them by the event for its key.
fn confirm_in_turn(event_of: &dyn Fn(&str) -> NewEvent) {
    let (mut bus, folded) = counting_bus();
    let mut engine = engine_with(1, 100);
    let mut outbox = Outbox::new(&engine);
    let command = |number: u64| Command::new("t0", &Pour(2)).key(format!("k{number}"));
    outbox.dispatch(&mut engine, &mut bus, NOW, &command(0)).unwrap();

    for number in 0..10 {
        outbox.dispatch(&mut engine, &mut bus, NOW, &command(number + 1)).unwrap();
        let event = event_of(&format!("k{number}"));
        let confirm = |engine: &mut Engine| engine.append(Epoch::new(1), &event).unwrap();
        assert_eq!(outbox.confirmed(&mut engine, &mut bus, confirm).1.len(), 1);
    }

    assert_eq!(folded.get(), 110);
}

#[test]
fn a_bus_with_cached_states_decides_as_a_new_one_does() {
    let mut rng = Rng::new(11);
    let (mut bus, folded) = counting_bus();
    let mut engine = engine_with(2, 10);
    let mut uncached = 0;
    for number in 0..1_500 {
        let stream = format!("t{}", rng.below(2));
        match rng.below(30) {
            0 => engine.rewind(Position::new(engine.head().get().saturating_sub(rng.below(9)))),
            1 => {
                let upcaster = Upcaster { to: "Poured".into(), ..Upcaster::default() };
                let upcasters = (rng.below(2) == 0).then(|| ("Spilt".into(), upcaster));
                let upcasters = upcasters.into_iter().collect();
                engine.define(&Definitions { upcasters, ..Definitions::default() }).unwrap();
            }
            2..14 => {
                let event_type = if rng.below(4) == 0 { "Spilt" } else { "Poured" };
                let event = poured(&format!("e{number}"), &stream, event_type, rng.below(3));
                engine.append(Epoch::new(1), &event).unwrap();
            }
            _ => {
                let ask = Command::new(stream, &Pour(0));
                let (new_bus, folded_anew) = counting_bus();
                let expected = new_bus.decide(&mut engine, Epoch::new(1), NOW, &ask);
                assert_eq!(bus.dispatch(&mut engine, Epoch::new(1), NOW, &ask), expected);
                uncached += folded_anew.get();
            }
        }
    }
    assert!(3 * folded.get() < uncached, "{} of {uncached}", folded.get());
}
