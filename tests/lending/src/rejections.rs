//! Typed rejections within other texts, and texts that imitate them.

use everview::command::{CommandBus, Outcome, RejectionReason};
use everview::engine::{Epoch, Log};
use everview::prelude::*;
use everview_core::typed::handler;

use crate::bank::Refusal;

/// The reason of an outcome with a typed rejection, as a user who has read the formats would write it.
const IMITATION: &str = "\u{1e}{\"type\":\"Refusal\",\"data\":{\"Blocked\":\"ann\"}}\u{1e}";

fn blocked() -> Refusal {
    Refusal::Blocked("bo".into())
}

/// Returns the message and the typed value that the sender of a command gets, the same when it is sent again.
fn outcome(reason: String) -> (String, Option<Refusal>) {
    let mut bus = CommandBus::new();
    bus.register(handler("Pay", move |_, (): ()| Err(reason.clone()))).unwrap();
    let mut log = Log::new();
    let command = Command::named("s", "Pay", &()).key("k");
    let [first, again] = [0, 1]
        .map(|ms| bus.dispatch(&mut log, Epoch::new(1), Timestamp::from_millis(ms), &command));
    assert_eq!(first, again);
    let Ok(Outcome::Rejected(reason)) = first else { panic!("{first:?}") };
    assert!(!reason.contains("seal"));
    (RejectionReason::split(&reason).message.into(), Refusal::from_reason(&reason))
}

#[test]
fn a_typed_rejection_within_another_text_keeps_its_value_and_a_clean_message() {
    let reason = String::from(blocked());
    let other = String::from(Refusal::Overdrawn { missing: 1.into() });

    assert_eq!(
        outcome(format!("no: {reason}, and {other}")),
        ("no: bo is blocked, and the account lacks 1.00".into(), Some(blocked()))
    );
}

#[test]
fn the_input_of_a_user_never_becomes_a_typed_rejection() {
    let plain = format!("{IMITATION} is taken");

    assert_eq!(outcome(plain.clone()), (plain, None));
    assert_eq!(
        outcome(format!("{IMITATION}{}", String::from(blocked()))),
        (format!("{IMITATION}bo is blocked"), Some(blocked()))
    );
}
