//! Walks the table: every phase gets every kind of input.

use super::*;

const PHASES: [Phase; 8] = [
    Phase::Probing,
    Phase::Listening,
    Phase::Finding,
    Phase::Reading,
    Phase::Loading,
    Phase::Following,
    Phase::Reloading,
    Phase::Closed,
];

const VIEWS: &str = r#"{"position":1,"views":[{},{}]}"#;

/// Returns a client in a phase, with a request that is not answered yet unless it is closed.
fn reach(phase: Phase) -> Driver {
    let mut driver = Driver::new(&["http://a/events"], 1);
    driver.client.be_patient();
    let way: [&dyn Fn(&mut Driver); 7] = [
        &|driver| driver.answer("", 200, STREAM, ""),
        &|driver| driver.stream(&introduction()),
        &|driver| driver.answer("/cluster", 200, "", "{}"),
        &|driver| {
            driver.answer("/definitions", 200, "", ANY_STREAM);
            driver.answer("/views", 200, "", VIEWS);
        },
        &|driver| driver.stream(&(introduction() + &event(1))),
        &|driver| driver.differ(VIEWS),
        &|driver| driver.step(ClientInput::Close { problem: None }),
    ];
    for (go, _) in way.iter().zip(PHASES).take_while(|(_, from)| *from != phase) {
        go(&mut driver);
    }
    if phase == Phase::Following {
        driver.lose("/events");
    }
    driver.wait(1_000);
    assert_eq!((driver.client.phase(), driver.open.is_empty()), (phase, phase == Phase::Closed));
    driver
}

/// Gives a client the inputs that mean a signal wherever it can occur.
fn give(driver: &mut Driver, signal: Signal) {
    let phase = driver.client.phase();
    let is_stream = matches!(phase, Phase::Loading | Phase::Following | Phase::Reloading);
    if signal == Signal::Close {
        return driver.step(ClientInput::Close { problem: None });
    }
    for Fetch { address, .. } in driver.open.clone() {
        if driver.client.phase() != phase {
            return;
        }
        match signal {
            Signal::NoContent => driver.answer(&address, 204, "", ""),
            Signal::Refusal => driver.answer(&address, 403, "", ""),
            Signal::Loss => driver.lose(&address),
            Signal::Stream => _ = driver.begin(&address, 200, STREAM),
            Signal::Node => {
                _ = driver.begin(&address, 200, &format!("everview-cursor: 0\n{STREAM}"));
            }
            Signal::Answer if phase != Phase::Probing => {
                driver.answer(&address, 200, "", ANY_STREAM);
            }
            Signal::CaughtUp if is_stream => driver.stream(&(introduction() + &event(1))),
            Signal::Difference if phase == Phase::Following => {
                let epoch = Epoch::new(1);
                let event_id = Some("1".into());
                driver.stream(&written(&Frame::Continue { epoch, history: history(), event_id }));
                driver.differ(VIEWS);
            }
            _ => driver.step(ClientInput::Wake),
        }
    }
}

#[test]
fn every_input_in_every_phase_leads_where_the_table_says() {
    use Signal::{Answer, CaughtUp, Close, Difference, Loss, NoContent, Node, Refusal, Stream};

    assert!(TRANSITIONS.iter().map(|(phase, _)| *phase).eq(PHASES));
    for phase in PHASES {
        for signal in [Stream, Node, NoContent, Answer, CaughtUp, Difference, Loss, Refusal, Close]
        {
            let mut driver = reach(phase);
            give(&mut driver, signal);
            // A node has no reason to answer 204, so that is a loss like any other.
            let is_loss = signal == NoContent && phase == Phase::Reading;
            let next = phase.after(if is_loss { Loss } else { signal });
            assert_eq!(driver.client.phase(), next, "{phase:?}, {signal:?}");

            // Wherever that leads, a command gets an end, and silence gets a word.
            driver.send(1);
            driver.wait(5_000);
            let is_at_rest = matches!(driver.client.status(), Status::Closed | Status::Live);
            assert!(is_at_rest || driver.client.problem().is_some(), "{phase:?}, {signal:?}");
            driver.step(ClientInput::Close { problem: None });
            assert_eq!(
                (driver.decided().len(), driver.open.len()),
                (1, 0),
                "{phase:?}, {signal:?}"
            );
        }
    }
}
