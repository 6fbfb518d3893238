//! The user of predicted events.

use alloc::borrow::Cow;
use alloc::vec;
use alloc::vec::Vec;

use crate::command::{
    AnyDecider, Command, CommandBus, Context, DecisionAcross, DispatchError, Draft, Outbox, Outcome,
};
use crate::encoding::json::Json;
use crate::orders::{OrderStream, Orders};
use crate::{
    Clause, Definitions, Engine, Position, TableDefinition, Timestamp, Value, ViewDefinition,
};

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
    let mut engine = Engine::default();
    let mut bus = CommandBus::new();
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

#[test]
fn a_playhead_just_before_the_predicted_events_stays_there() {
    let mut engine = Engine::default();
    let mut bus = CommandBus::new();
    bus.register(Orders).unwrap();
    let mut outbox = Outbox::new(&engine);
    let placed = OrderStream::new(7).next().unwrap();
    outbox
        .dispatch(&mut engine, &mut bus, placed.time, &placed.to_command().with_key("k"))
        .unwrap();

    for playhead in [Position::START, engine.head()] {
        engine.seek(playhead);
        outbox.confirmed(&mut engine, &mut bus, |_| ());
        assert_eq!(engine.position(), playhead);
    }
}

/// Lets each user act once.
struct Once;

impl AnyDecider for Once {
    fn command_types(&self) -> Vec<Cow<'static, str>> {
        vec!["Act".into()]
    }

    fn source(&self) -> &'static str {
        "/once"
    }

    fn decide(
        &self,
        it: &Context<'_>,
        _: &str,
        _: Json<'_>,
    ) -> Result<DecisionAcross, DispatchError> {
        Ok(match it.row("users", &[it.metadata("identity").unwrap().into()]) {
            Some(_) => Err("once is enough".into()),
            None => Ok(vec![Draft { event_type: "Acted".into(), data: "{}".into() }.into()]),
        })
    }
}

#[test]
fn a_prediction_knows_the_user_and_reads_rows_at_the_head_while_the_views_show_the_past() {
    let mut engine = Engine::default();
    let mut bus = CommandBus::new();
    engine.define(&by_user()).unwrap();
    bus.register(Once).unwrap();
    let mut outbox = Outbox::new(&engine);
    let mut act = |user: &str, key: &str| {
        let command = Command::from_json(key, "Act", "{}").with_key(key);
        outbox.set_user(Some(user.into()));
        engine.seek(Position::START);
        let outcome = outbox.dispatch(&mut engine, &mut bus, Timestamp::from_millis(0), &command);
        (matches!(outcome.unwrap(), Outcome::Accepted { .. }), engine.position().get())
    };

    assert_eq!(act("ann", "1"), (true, 1));
    assert_eq!([act("ann", "2"), act("bob", "3")], [(false, 0), (true, 0)]);
}
