//! Tests of the views and of their snapshot file.

use std::fs;
use std::path::Path;

use everview_core::{Limits, NewEvent, Read};
use everview_protocol::definitions::{self, ANY_STREAM};

use super::*;
use crate::log::{Draft, EventLog as _, LogKeys, RestoreOptions, SqliteLog};
use crate::traces::Spans;

/// Enough events for a snapshot to be written.
const EVENTS: u64 = 25_000;

/// Appends events, and returns the last ones as a commit.
fn append(log: &mut SqliteLog, events: u64) -> Arc<Commit> {
    let head = log.head().get();
    let draft = |number: u64| {
        let event = NewEvent {
            id: number.to_string(),
            source: "/shop".into(),
            event_type: "Noted".into(),
            subject: format!("note-{}", number % 100),
            time: None,
            data: "{}".into(),
        };
        Draft { json: event.to_json(), event, version: (number - 1) / 100 + 1 }
    };
    let drafts: Vec<_> = (head + 1..=head + events).map(draft).collect();
    log.append(&drafts, &[]).unwrap();
    let term = log.history().last().unwrap();
    Arc::new(Commit::new(Position::new(head), term, drafts, Spans::default()))
}

fn engine(definitions: &str) -> Engine {
    let mut engine = Engine::new(Limits::default());
    engine.define(&definitions::parse(definitions).unwrap()).unwrap();
    engine
}

fn open(folder: &Path) -> SqliteLog {
    let mut log = SqliteLog::open(folder).unwrap();
    log.lead().unwrap();
    log
}

fn kept(folder: &Path, log: &SqliteLog) -> SnapshotFile {
    SnapshotFile::new(Some(folder.join("views.snapshot")), log.history().clone(), log.head())
}

fn start(folder: &Path, log: &SqliteLog) -> (Views, thread::JoinHandle<()>) {
    Views::start((log.reader().unwrap(), kept(folder, log)), || Ok(engine(ANY_STREAM))).unwrap()
}

#[tokio::test]
async fn views_are_restored_from_a_file_and_get_their_past_from_the_log() {
    let folder = tempfile::tempdir().unwrap();
    let mut log = open(folder.path());
    append(&mut log, EVENTS);
    let (views, thread) = start(folder.path(), &log);
    views.run(|_| ()).await.unwrap();
    drop(views);
    thread.join().unwrap();
    append(&mut log, 10);
    let mut restored = engine(ANY_STREAM);
    assert!(kept(folder.path(), &log).restore(&mut restored));
    assert_eq!(restored.head(), Position::new(EVENTS));

    let (views, _) = start(folder.path(), &log);

    let latest = views.run_on_latest(|engine| (engine.position(), engine.digest())).await.unwrap();
    let whole = views.run(|engine| {
        let read = Read { view: "streams".into(), limit: Some(1), ..Read::default() };
        let first = engine.query_at(Position::new(1), &read, None).unwrap();
        (first.rows.len(), (engine.position(), engine.digest()))
    });
    assert_eq!(whole.await.unwrap(), (1, latest));
    assert_eq!(latest.0, Position::new(EVENTS + 10));
    assert!(views.state().is_current);
    assert_eq!(views.state().failure, None);
}

#[tokio::test]
async fn views_that_are_far_behind_read_the_log() {
    let folder = tempfile::tempdir().unwrap();
    let mut log = open(folder.path());
    let (views, _) = start(folder.path(), &log);
    append(&mut log, EVENTS);
    views.fold(&append(&mut log, 1));
    views.fold(&append(&mut log, 1));

    let position = views.run(|engine| engine.position()).await.unwrap();
    assert_eq!(position, Position::new(EVENTS + 2));
    assert_eq!(views.state().failure, None);
}

#[test]
fn stored_views_that_do_not_match_are_not_used() {
    let folder = tempfile::tempdir().unwrap();
    let mut log = open(folder.path());
    append(&mut log, EVENTS);
    let mut made = log_engine::LogEngine::new(engine(ANY_STREAM));
    while made.read(&mut *log.reader().unwrap(), 10_000).unwrap() {}
    kept(folder.path(), &log).write_for_next_start(&mut made.engine);
    let restores = |log: &SqliteLog, definitions: &str| {
        kept(folder.path(), log).restore(&mut engine(definitions))
    };
    assert!(restores(&log, ANY_STREAM));

    let others = ANY_STREAM.replace("events", "number");
    assert!(!restores(&log, &others), "other definitions");

    let backup = folder.path().join("backup");
    log.reader().unwrap().back_up(&backup).unwrap();
    drop(log);
    let until = Some(Position::new(EVENTS - 1));
    let options = RestoreOptions { replace: true, until };
    SqliteLog::restore(&backup, folder.path(), &options).unwrap();
    let mut log = open(folder.path());
    append(&mut log, 10);
    assert!(!restores(&log, ANY_STREAM), "another history");

    drop(log);
    let options = RestoreOptions { replace: true, until: None };
    SqliteLog::restore(&backup, folder.path(), &options).unwrap();
    let log = open(folder.path());
    assert!(restores(&log, ANY_STREAM), "the same history up to there");

    let file = folder.path().join("views.snapshot");
    let mut bytes = fs::read(&file).unwrap();
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    fs::write(&file, bytes).unwrap();
    assert!(!restores(&log, ANY_STREAM), "damaged");
}

#[test]
fn stored_views_are_encrypted_with_the_keys_of_the_log() {
    let folder = tempfile::tempdir().unwrap();
    let mut log = open(folder.path());
    append(&mut log, EVENTS);
    let mut made = log_engine::LogEngine::new(engine(ANY_STREAM));
    while made.read(&mut *log.reader().unwrap(), 10_000).unwrap() {}
    let keys = folder.path().join("keys");
    LogKeys::add(&keys).unwrap();
    let keys = Arc::new(LogKeys::read(&keys).unwrap());
    let encrypted = || kept(folder.path(), &log).with_keys(Some(Arc::clone(&keys)));

    encrypted().write_for_next_start(&mut made.engine);

    let bytes = fs::read(folder.path().join("views.snapshot")).unwrap();
    assert!(!bytes.windows(4).any(|part| part == b"note"));
    assert!(encrypted().restore(&mut engine(ANY_STREAM)));
    assert!(!kept(folder.path(), &log).restore(&mut engine(ANY_STREAM)));
}
