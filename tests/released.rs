//! Data that a release stored can be read by every later one.
//!
//! `fixtures/released/README.md` says how the files were made, and why they are never written anew.

mod library;

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::fs;
use std::path::PathBuf;

use everview_core::command::{Command, CommandBus, Outcome};
use everview_core::{
    Capsule, Definitions, Engine, Epoch, Forks, Format, Limits, Mapping, Position, Reader,
    RestoreError, StoredError, Timestamp,
};
use everview_sync::definitions::parse;
use library::{LoanCommand, Loans, members};

fn folder() -> PathBuf {
    [env!("CARGO_MANIFEST_DIR"), "fixtures", "released", "b0e0539"].iter().collect()
}

fn bytes(name: &str) -> Vec<u8> {
    fs::read(folder().join(name)).unwrap()
}

fn text(name: &str) -> String {
    String::from_utf8(bytes(name)).unwrap()
}

fn definitions() -> Definitions {
    parse(&text("definitions.toml")).unwrap()
}

fn empty(is_typed: bool) -> Engine {
    let mut engine = Engine::default();
    engine.define(&definitions()).unwrap();
    if is_typed {
        engine.register_table(members()).unwrap();
    }
    engine
}

/// Returns an engine with the stored events.
fn stored(is_typed: bool) -> Engine {
    let mut engine = empty(is_typed);
    engine.read_stored(&bytes("stored-1.evstored")).unwrap();
    engine.read_stored(&bytes("stored-2.evstored")).unwrap();
    engine
}

/// Returns the views, digests and rows as text.
fn shown(engine: &Engine) -> String {
    let head = engine.head();
    let playhead = engine.position();
    let digest = engine.digest();
    let mut out = format!("head {head} playhead {playhead} digest {digest}\n");
    for view in engine.views() {
        let columns = view.columns().join(" | ");
        writeln!(out, "{} digest {}: {columns}", view.name(), view.digest()).unwrap();
        for row in view.rows() {
            let row = row.iter().map(|value| value.to_string().replace('\n', "\\n"));
            writeln!(out, "  {}", row.collect::<Vec<_>>().join(" | ")).unwrap();
        }
    }
    out
}

#[test]
fn definitions_in_toml_and_in_json_say_the_same() {
    assert_eq!(parse(&text("definitions.json")), Ok(definitions()));
}

#[test]
fn stored_events_give_the_same_views() {
    let mut engine = stored(false);
    assert_eq!(shown(&engine), text("expected-head.txt"));
    engine.seek(Position::new(350));
    assert_eq!(shown(&engine), text("expected-350.txt"));
    assert_eq!(shown(&stored(true)), text("expected-typed.txt"));
}

#[test]
fn converted_events_are_stored_in_blocks_and_come_back() {
    let converted = stored(false);
    let mut engine = empty(false);
    engine.read_stored(&converted.store(Position::START)).unwrap();
    assert_eq!(shown(&engine), text("expected-head.txt"));
    assert!(engine.log().after(Position::START).eq(converted.log().after(Position::START)));
}

#[test]
fn snapshots_give_the_same_views() {
    let snapshot = bytes("snapshot.evsnapshot");
    let restored = Engine::restore(&snapshot, &definitions(), Limits::default()).unwrap();
    assert_eq!(shown(&restored), text("expected-head.txt"));
    let mut engine = empty(true);
    engine.resume(&bytes("snapshot-typed.evsnapshot")).unwrap();
    assert_eq!(shown(&engine), text("expected-typed.txt"));
}

#[test]
fn a_capsule_is_reproduced_with_its_forks() {
    let capsule = Capsule::from_bytes(&bytes("session.everview"), 64 << 20).unwrap();
    let mut engine = Engine::default();
    engine.define(&parse(&capsule.definitions).unwrap()).unwrap();
    engine.read_stored(capsule.events.as_deref().unwrap()).unwrap();
    assert_eq!(capsule.check(&mut engine), Ok(engine.digest()));
    let mut out = String::new();
    for (number, fork) in Forks::of_plans(&mut engine, capsule.forks).unwrap().iter() {
        let head = fork.engine.head();
        let digest = fork.engine.digest();
        writeln!(out, "fork {number}: head {head} digest {digest}").unwrap();
    }
    assert_eq!(out, text("expected-forks.txt"));
}

/// Dispatches the commands whose keys are in `first`, and returns the answers, one line each.
fn answers(engine: &mut Engine, first: &str) -> String {
    let borrow =
        |member: &str| LoanCommand::Borrow { member: member.into(), due: "2026-03-01".into() };
    let give_back = |today: &str| LoanCommand::Return { today: today.into() };
    let commands = [
        ("key-0", LoanCommand::Acquire { title: "Zuleika".into() }),
        ("key-1", borrow("ada")),
        ("key-3", borrow("bo")),
        ("key-2", give_back("2026-02-02")),
        ("key-4", give_back("2026-03-02")),
        ("key-5", borrow("cy")),
        ("key-6", give_back("2026-02-02")),
    ];
    let mut bus = CommandBus::new();
    bus.register(Loans).unwrap();
    let now: Timestamp = "2026-02-09T10:00:00Z".parse().unwrap();
    let mut out = String::new();
    for (key, command) in commands.into_iter().filter(|(key, _)| first.contains(key)) {
        let command = Command::new("desk-copy", &command).with_key(key);
        let answer = match bus.dispatch(engine, Epoch::new(3), now, &command).unwrap() {
            Outcome::Accepted { positions, version } => {
                let positions: Vec<_> = positions.iter().map(ToString::to_string).collect();
                format!("{} version {version}", positions.join(" "))
            }
            Outcome::Rejected(reason) => reason,
        };
        writeln!(out, "{key}: {answer}").unwrap();
    }
    out
}

#[test]
fn commands_that_were_accepted_are_answered_as_the_first_time() {
    let first = text("expected-retries.txt");
    assert_eq!(answers(&mut stored(false), &first), first);
}

#[test]
fn a_snapshot_with_events_answers_all_commands_as_the_first_time() {
    let mut engine = empty(false);
    let snapshot = fs::read(folder().join("../dd6a71f/snapshot.evsnapshot")).unwrap();
    engine.resume(&snapshot).unwrap();
    assert_eq!(shown(&engine), text("expected-head.txt"));
    let first = text("expected-answers.txt");
    assert_eq!(answers(&mut engine, &first), first);
    assert_eq!(shown(&engine), text("expected-head.txt"));
}

#[test]
fn a_field_that_was_a_list_and_then_is_none_is_read_back() {
    let mut engine = Engine::default();
    engine.read_stored(&bytes("list-then-null.evstored")).unwrap();
    let lines = engine.log().after(Position::START).map(|event| format!("{}\n", event.raw));
    assert_eq!(lines.collect::<String>(), text("expected-list-then-null.txt"));
}

/// Returns an engine whose events only version 2 can store, because their times have a format of
/// their own.
fn with_dates() -> Engine {
    let mapping = Mapping { time: Some("day".into()), ..Mapping::default() };
    let reader = Reader::new(Format::Csv, &mapping, "/dates", Limits::default()).unwrap();
    let mut reader = reader.with_time_format("day-first".parse().unwrap());
    let mut engine = Engine::default();
    engine.read(&mut reader, b"day,what\n01/02/2026 15:17,tea\n03/02/2026 09:00,milk\n");
    engine
}

#[test]
fn times_are_read_as_they_were_when_the_events_were_stored() {
    let mut engine = Engine::default();
    engine.read_stored(&fs::read(folder().join("../dd6a71f/dates.evstored")).unwrap()).unwrap();
    let times = engine.log().after(Position::START).map(|event| event.time.unwrap().to_string());
    let expected = ["2026-02-01T15:17:00.000Z", "2026-02-03T09:00:00.000Z"];
    assert_eq!(times.collect::<Vec<_>>(), expected);
}

fn in_blocks(name: &str) -> Vec<u8> {
    fs::read(folder().join("../0f15bc5a").join(name)).unwrap()
}

#[test]
fn events_in_blocks_give_the_same_views() {
    let mut engine = empty(false);
    engine.read_stored(&in_blocks("converted.evstored")).unwrap();
    assert_eq!(shown(&engine), text("expected-head.txt"));
}

#[test]
fn every_kind_of_value_in_a_block_is_read_as_its_record_is() {
    let mut expected = with_dates();
    let reader = Reader::new(Format::Ndjson, &Mapping::cloud_events(), "in", Limits::default());
    expected.read(&mut reader.unwrap(), &in_blocks("untidy.ndjson"));

    let mut engine = Engine::default();
    engine.read_stored(&in_blocks("untidy.evstored")).unwrap();

    assert_eq!(engine.head(), Position::new(7));
    assert!(engine.log().after(Position::START).eq(expected.log().after(Position::START)));
}

/// Returns the version of a file, which follows the 8 bytes for its type.
fn version(bytes: &[u8]) -> u64 {
    u64::from_le_bytes(bytes[8..16].try_into().unwrap())
}

#[test]
fn every_version_up_to_the_one_that_is_written_has_its_files_here() {
    let mut engine = Engine::default();
    let written = [
        ("evstored", 1, with_dates().store(Position::START)),
        ("evsnapshot", 2, engine.snapshot()),
        ("everview", 1, Capsule::default().to_bytes()),
    ];
    for (extension, first, written) in written {
        let files = fs::read_dir(folder().join("..")).unwrap().map(|folder| folder.unwrap().path());
        let files = files.filter(|path| path.is_dir()).flat_map(|path| fs::read_dir(path).unwrap());
        let files = files.map(|file| file.unwrap().path());
        let files = files.filter(|path| path.extension().is_some_and(|found| found == extension));
        let found: BTreeSet<u64> = files.map(|path| version(&fs::read(path).unwrap())).collect();
        let expected: BTreeSet<u64> = (first..=version(&written)).collect();
        assert_eq!(found, expected, "the versions of .{extension} in fixtures/released");
    }
}

#[test]
fn a_newer_version_is_refused_with_what_helps() {
    let newer = |mut bytes: Vec<u8>| {
        bytes[8..16].copy_from_slice(&9_u64.to_le_bytes());
        bytes
    };
    let mut engine = empty(false);
    let refused = engine.read_stored(&newer(bytes("stored-1.evstored"))).unwrap_err();
    assert!(matches!(refused, StoredError::Version { found: 9 }));
    let hint = "version 9, and this Everview reads no newer one than version";
    assert_eq!(refused.to_string(), format!("the stored events are of {hint} 3: update Everview"));
    let refused = engine.resume(&newer(bytes("snapshot.evsnapshot"))).unwrap_err();
    assert!(matches!(refused, RestoreError::Version { found: 9 }));
    assert_eq!(refused.to_string(), format!("the snapshot is of {hint} 3: update Everview"));
    let refused = Capsule::from_bytes(&newer(bytes("session.everview")), 64 << 20).unwrap_err();
    assert_eq!(refused.to_string(), format!("the capsule is of {hint} 2: update Everview"));
}
