//! The rules of each crate decide alike, and those with Everview take the fewest lines.

use everview::values::Timestamp;
use futures_executor::block_on;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{from_value, json, to_value};

use crate::{with_cqrs_es, with_disintegrate, with_eventually, with_everview};

/// Lends a copy twice. `decide` folds the event of a command and returns it as JSON.
fn check<C: DeserializeOwned>(mut decide: impl FnMut(C, Timestamp) -> Result<String, String>) {
    let borrow = json!({ "Borrow": { "member": "ada" } });
    let give_back = json!("Return");
    for (command, day, expected) in [
        (&give_back, "2026-01-01", "it is not on loan"),
        (&borrow, "2026-01-01", r#""due":"2026-01-15""#),
        (&borrow, "2026-01-02", "it is on loan"),
        (&give_back, "2026-01-15", r#""late":false"#),
        (&borrow, "2026-02-01", r#""due":"2026-02-15""#),
        (&give_back, "2026-02-16", r#""late":true"#),
    ] {
        let (Ok(found) | Err(found)) =
            decide(from_value(command.clone()).unwrap(), day.parse().unwrap());
        assert!(found.contains(expected), "{day}: {found}");
    }
}

fn folded<E: Serialize>(events: Vec<E>, fold: impl FnMut(E)) -> String {
    let json = to_value(&events).unwrap().to_string();
    events.into_iter().for_each(fold);
    json
}

#[test]
fn everview_follows_the_rules() {
    use everview::prelude::{Aggregate as _, Context};
    let mut loan = with_everview::Loan::default();
    check(|command, time| {
        Ok(folded(loan.decide(command, &Context::new("copy", time))?, |event| loan.evolve(event)))
    });
}

#[test]
fn cqrs_es_follows_the_rules() {
    use cqrs_es::{Aggregate as _, event_sink::EventSink};
    let mut loan = with_cqrs_es::Loan::default();
    check(|command, time| {
        let sink = EventSink::default();
        block_on(loan.handle(command, &time.date(), &sink)).map_err(|error| error.to_string())?;
        Ok(folded(block_on(sink.collect()), drop))
    });
}

#[test]
fn disintegrate_follows_the_rules() {
    use disintegrate::{Decision as _, StateMutate as _};
    let mut loan = None;
    check(|command, time| {
        let request = with_disintegrate::Request("copy".into(), time.date(), command);
        let loan = loan.get_or_insert_with(|| request.state_query());
        Ok(folded(request.process(loan)?, |event| loan.mutate(event)))
    });
}

#[test]
fn eventually_follows_the_rules() {
    use eventually_core::aggregate::Aggregate as _;
    use with_eventually::Loans;
    let mut due = None;
    check(|command, time| {
        let events = block_on(Loans(time.date()).handle(&"copy".into(), &due, command))?;
        Ok(folded(events.unwrap(), |event| due = Loans::apply(due, event).unwrap()))
    });
}

#[test]
fn everview_takes_the_fewest_lines() {
    let [ours, others @ ..] = [
        include_str!("with_everview.rs"),
        include_str!("with_cqrs_es.rs"),
        include_str!("with_disintegrate.rs"),
        include_str!("with_eventually.rs"),
    ]
    .map(|rules| rules.lines().filter(|line| !line.is_empty()).count());

    assert!(others.iter().all(|other| ours <= *other), "{ours} against {others:?}");
}
