//! The user of predicted events.

use alloc::vec;
use alloc::vec::Vec;

use crate::command::{CommandBus, Outbox};
use crate::orders::{OrderStream, Orders};
use crate::{Clause, Definitions, Engine, Position, TableDefinition, Value, ViewDefinition};

fn by_user() -> Definitions {
    let on = vec![("*".into(), Clause::default())];
    let table = TableDefinition { key: vec!["caused_by".into()], on, ..TableDefinition::default() };
    Definitions {
        views: vec![("users".into(), ViewDefinition::Table(table))],
        ..Definitions::default()
    }
}

fn users(engine: &Engine) -> Vec<Value> {
    engine.view("users").unwrap().rows().map(|row| row[0].clone()).collect()
}

#[test]
fn predicted_events_have_the_user_also_when_they_are_decided_again_or_stored() {
    let (mut engine, mut bus) = (Engine::default(), CommandBus::new());
    engine.define(&by_user()).unwrap();
    bus.register(Orders).unwrap();
    let mut outbox = Outbox::new(&engine);
    let placed = OrderStream::new(7).next().unwrap();

    outbox.set_user(Some("ann".into()));
    outbox
        .dispatch(&mut engine, &mut bus, placed.time, &placed.to_command().with_key("k"))
        .unwrap();
    assert_eq!(users(&engine), ["ann".into()]);

    for user in ["bob", "o\"neil"] {
        outbox.set_user(Some(user.into()));
        outbox.confirmed(&mut engine, &mut bus, |_| ());
        let mut other = engine.blank().unwrap();
        other.read_stored(&engine.store(Position::START)).unwrap();

        assert_eq!([users(&engine), users(&other)], [[user.into()], [user.into()]]);
        assert_eq!(other.log().get(Position::new(1)).unwrap().caused_by().as_deref(), Some(user));
    }
}
