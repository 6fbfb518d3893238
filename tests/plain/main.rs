//! A feature changes nothing that `Everview` does without it: `tests/lending` runs the same tests with all features.

#[path = "../lending/src/portable.rs"]
mod portable;

use everview::Everview;

fn all_hosts() -> [Everview; 1] {
    [Everview::in_memory()]
}

/// Without a feature an `Everview` is not `Send`, so a function can reach it only like this.
#[test]
fn a_function_that_uses_its_own_everview_gets_an_error_and_does_not_panic() {
    thread_local!(static BANK: Everview = Everview::in_memory());
    let inner = |_: &mut _| BANK.with(|bank| bank.view("sums").err());
    let error = BANK.with(|bank| bank.ask(inner)).unwrap().unwrap();
    assert!(error.to_string().contains("must not use it"));
}
