//! Runs `everview capsule` as its users do.

use std::path::PathBuf;
use std::process::Command;
use std::{env, fs};

use everview_core::{Capsule, Edit, Engine, Epoch, ForkPlan, NewEvent, Position};
use everview_protocol::session::CapsuleTexts;
use everview_sync::definitions;

const VIEWS: &str = "[views.kinds]\nkey = \"type\"\non.\"*\".add = { events = \"1\" }\n";

/// Returns a capsule with three events.
fn capsule() -> Capsule {
    let mut engine = Engine::default();
    engine.define(&definitions::parse(VIEWS).unwrap()).unwrap();
    for id in ["1", "2", "3"] {
        let event = NewEvent {
            id: id.into(),
            source: "/shop".into(),
            event_type: "OrderPlaced".into(),
            subject: "order-1".into(),
            time: None,
            data: "{}".into(),
            attributes: Vec::new(),
        };
        engine.append(Epoch::new(1), &event).unwrap();
    }
    Capsule {
        name: "orders.ndjson".into(),
        events: Some(engine.store(Position::START)),
        definitions: VIEWS.into(),
        proof: Capsule::proof(&mut engine, 64),
        ..Capsule::default()
    }
}

/// Runs the command on a file with these bytes. Returns its exit code, output and errors.
fn check(name: &str, bytes: &[u8]) -> (Option<i32>, String, String) {
    let file: PathBuf = env::temp_dir().join(format!("everview-{}-{name}", std::process::id()));
    fs::write(&file, bytes).unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_everview"));
    let output = command.arg("capsule").arg(&file).output().unwrap();
    fs::remove_file(&file).unwrap();
    let text = |bytes: Vec<u8>| String::from_utf8(bytes).unwrap();
    (output.status.code(), text(output.stdout), text(output.stderr))
}

#[test]
fn a_capsule_gives_the_same_views() {
    let (code, out, _) = check("whole", &capsule().to_bytes());
    assert_eq!(code, Some(0));
    assert!(out.contains("orders.ndjson: 3 events"), "{out}");
    assert!(out.contains("✓ reproduced at 3 positions, hash "), "{out}");
}

#[test]
fn a_what_if_is_reproduced_only_with_the_digest_that_its_sender_saw() {
    let whole = capsule();
    let head = whole.head();
    let plan = ForkPlan { name: "w".into(), parent: None, head, edits: vec![Edit::drop(head)] };
    // Without its last event, the log ends with the views that it has at #2.
    for (seen, expected) in [(whole.proof[1].1, 0), (whole.proof[2].1, 5)] {
        let place = format!("#/views/kinds?fork=1&seen=2:{seen}");
        let breakpoints = CapsuleTexts { boards: "", place: Some(&place) }.to_entries();
        let shared = Capsule { breakpoints, forks: vec![(1, plan.clone())], ..whole.clone() };
        let (code, _, errors) = check("what-if", &shared.to_bytes());
        assert_eq!(code, Some(expected), "{errors}");
    }
}

#[test]
fn different_views_damage_and_missing_events_have_exit_codes_of_their_own() {
    let mut other = capsule();
    other.definitions = VIEWS.replace("\"1\"", "\"2\"");
    let (code, _, errors) = check("other", &other.to_bytes());
    assert_eq!(code, Some(5), "{errors}");
    assert!(errors.contains("✗ diverged: expected views with digest"), "{errors}");

    let mut bytes = capsule().to_bytes();
    bytes.pop();
    let (code, _, errors) = check("cut", &bytes);
    assert_eq!(code, Some(3), "{errors}");
    assert!(errors.contains("the capsule is damaged"), "{errors}");

    let (code, _, errors) = check("empty", &Capsule { events: None, ..capsule() }.to_bytes());
    assert_eq!(code, Some(2), "{errors}");
    assert!(errors.contains("does not contain its events, which are in orders.ndjson"), "{errors}");
}
