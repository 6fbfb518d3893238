//! Opens files of earlier releases with the `everview` command.

use std::path::{Path, PathBuf};
use std::process::Command;

fn folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/fixtures/released/b0e0539")
}

/// Runs the command in the folder of these files. Returns its exit code, output and errors.
fn everview(arguments: &[&str]) -> (Option<i32>, String, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_everview"));
    let output = command.current_dir(folder()).args(arguments).output().unwrap();
    let text = |bytes: Vec<u8>| String::from_utf8(bytes).unwrap();
    (output.status.code(), text(output.stdout), text(output.stderr))
}

fn expected(name: &str) -> String {
    std::fs::read_to_string(folder().join(name)).unwrap()
}

#[test]
fn an_event_file_gives_the_same_rows() {
    for views in ["definitions.toml", "definitions.json"] {
        let (code, out, errors) = everview(&["replay", "events.ndjson", "--views", views]);
        assert_eq!(code, Some(4), "{errors}");
        assert_eq!(out, expected("expected-replay.json"));
    }
}

#[test]
fn a_capsule_gives_the_same_views_and_one_without_events_names_their_file() {
    let (code, out, errors) = everview(&["capsule", "session.everview"]);
    assert_eq!(code, Some(0), "{errors}");
    assert_eq!(out, expected("expected-capsule.txt"));
    let (code, _, errors) = everview(&["capsule", "elsewhere.everview"]);
    assert_eq!(code, Some(2), "{errors}");
    assert!(errors.contains("does not contain its events, which are in events.ndjson"), "{errors}");
}
