//! Tests of the log on disk.

mod bulk_load;
mod damage;
mod erasure;
mod growth;
mod loss;
mod model;

use std::path::Path;
use std::sync::Arc;

use everview_core::{NewEvent, Position};
use tempfile::TempDir;

use super::{LogKeys, RestoreOptions, SqliteLog};
use crate::log::{Draft, EventLog as _, IdempotencyRecord, LogError};

/// Returns an event of a stream. Its id is made of its stream and version.
fn draft(stream: &str, version: u64) -> Draft {
    let event = NewEvent {
        id: format!("{stream}-{version}"),
        source: "/shop".into(),
        event_type: "Paid".into(),
        subject: stream.into(),
        time: None,
        data: format!("{{\"cents\":{version}}}"),
        attributes: Vec::new(),
    };
    Draft { json: event.to_json(), event, version }
}

/// Opens a log and begins a term.
fn open(folder: &Path) -> SqliteLog {
    let mut log = SqliteLog::open(folder).unwrap();
    log.lead().unwrap();
    log
}

/// Returns a log with this many events in the stream `cart`.
fn filled(events: u64) -> (TempDir, SqliteLog) {
    let folder = tempfile::tempdir().unwrap();
    let mut log = open(folder.path());
    append(&mut log, events);
    (folder, log)
}

/// Appends events to the stream `cart`, in groups of ten.
fn append(log: &mut SqliteLog, events: u64) {
    let first = log.version("cart").unwrap() + 1;
    let drafts: Vec<_> = (first..first + events).map(|version| draft("cart", version)).collect();
    drafts.chunks(10).for_each(|group| log.append(group, &[]).unwrap());
}

#[test]
fn events_and_answers_are_there_after_a_restart() {
    let (folder, mut log) = filled(25);
    let answer = IdempotencyRecord { key: "k".into(), answer: "no".into() };
    log.append(&[draft("order", 1)], &[answer]).unwrap();
    drop(log);

    let mut log = open(folder.path());

    assert_eq!(log.head(), Position::new(26));
    assert_eq!(log.cut(), None);
    assert_eq!((log.version("cart").unwrap(), log.version("order").unwrap()), (25, 1));
    assert_eq!(log.find("/shop", "cart-7").unwrap(), Some(Position::new(7)));
    assert_eq!(log.find("/other", "cart-7").unwrap(), None);
    assert_eq!(log.answer("k").unwrap().as_deref(), Some("no"));
    assert_eq!(log.answer("l").unwrap(), None);
    let mut reader = log.reader().unwrap();
    let records = reader.read(Position::new(24), 100).unwrap();
    let expected = [draft("cart", 25), draft("order", 1)];
    assert_eq!(
        records.iter().map(|record| &record.json).collect::<Vec<_>>(),
        [&expected[0].json, &expected[1].json]
    );
    assert_eq!(records[1].event().unwrap(), expected[1].event);
    reader.verify().unwrap();
}

#[test]
fn only_one_process_can_write_to_a_log() {
    let (folder, log) = filled(1);

    assert!(matches!(SqliteLog::open(folder.path()), Err(LogError::InUse { .. })));
    drop(log);
    assert!(SqliteLog::open(folder.path()).is_ok());
}

#[test]
fn a_group_is_refused_as_a_whole() {
    let (_folder, mut log) = filled(10);
    let answer = IdempotencyRecord { key: "k".into(), answer: "no".into() };
    let mut refused =
        |second: Draft| log.append(&[draft("cart", 11), second], std::slice::from_ref(&answer));

    let known = refused(draft("cart", 7));
    assert!(matches!(known, Err(LogError::Duplicate { id, .. }) if id == "cart-7"));
    let twice = refused(draft("cart", 11));
    assert!(matches!(twice, Err(LogError::Duplicate { id, .. }) if id == "cart-11"));
    let gap = refused(draft("cart", 13));
    assert!(matches!(gap, Err(LogError::Version { expected: 12, found: 13, .. })));

    assert_eq!((log.head(), log.version("cart").unwrap()), (Position::new(10), 10));
    assert_eq!(log.answer("k").unwrap(), None);
    append(&mut log, 1);
}

#[test]
fn a_term_without_events_is_dropped_but_its_epoch_is_not_used_again() {
    let (folder, log) = filled(3);
    let first = log.history().terms().to_vec();
    drop(log);

    let unused = open(folder.path()).history().last().unwrap();
    let mut log = open(folder.path());
    let used = log.history().last().unwrap();
    append(&mut log, 1);
    drop(log);

    let log = SqliteLog::open(folder.path()).unwrap();
    assert_eq!(log.history().terms(), [first[0], used]);
    assert!(first[0].epoch < unused.epoch && unused.epoch < used.epoch);
    assert_ne!(unused.lineage, used.lineage);
    assert_eq!(used.first, Position::new(4));
}

#[test]
fn a_full_disk_refuses_events_until_there_is_room() {
    let (_folder, mut log) = filled(10);
    log.set_most_bytes(Some(256 << 10)).unwrap();
    let big = |version| {
        let mut big = draft("big", version);
        big.json.push_str(&" ".repeat(50_000));
        big
    };
    let mut taken = 0;

    let full = loop {
        match log.append(&[big(taken + 1)], &[]) {
            Ok(()) => taken += 1,
            Err(error) => break error,
        }
    };

    assert!(matches!(full, LogError::Full), "{full}");
    assert!(0 < taken);
    assert_eq!(log.head(), Position::new(10 + taken));
    assert!(matches!(log.append(&[big(taken + 1)], &[]), Err(LogError::Full)));
    assert!(matches!(log.can_append(), Err(LogError::Full)));
    log.set_most_bytes(None).unwrap();
    log.can_append().unwrap();
    log.append(&[big(taken + 1)], &[]).unwrap();
    log.reader().unwrap().verify().unwrap();
}

#[test]
fn the_file_is_opened_again_after_the_disk_failed() {
    let (_folder, mut log) = filled(10);
    let failure = rusqlite::ffi::Error::new(rusqlite::ffi::SQLITE_IOERR_FSYNC);
    let failed = log.with_connection(|_, _| -> Result<(), _> {
        Err(rusqlite::Error::SqliteFailure(failure, None).into())
    });

    assert!(failed.is_err());
    assert!(log.connection.is_none());
    append(&mut log, 10);
    assert_eq!(log.reader().unwrap().read(Position::START, 100).unwrap().len(), 20);
}

#[test]
fn a_group_that_was_reported_as_failed_is_deleted() {
    let (folder, mut log) = filled(10);
    let answer = IdempotencyRecord { key: "k".into(), answer: "no".into() };
    let group = [draft("cart", 11), draft("cart", 12)];
    let failed = log.with_connection(|log, connection| -> Result<(), _> {
        log.commit(connection, |log, file| log.rows(file, &group, &[answer], &mut |_| Ok(0)))?;
        let failure = rusqlite::ffi::Error::new(rusqlite::ffi::SQLITE_IOERR_FSYNC);
        Err(rusqlite::Error::SqliteFailure(failure, None).into())
    });
    assert!(failed.is_err());

    assert_eq!(log.answer("k").unwrap(), None);
    log.append(&group[..1], &[]).unwrap();
    assert_eq!(log.head(), Position::new(11));
    log.reader().unwrap().verify().unwrap();
    drop(log);
    assert_eq!(open(folder.path()).version("cart").unwrap(), 11);
}

#[test]
fn another_process_reads_and_backs_up_a_log_that_is_in_use() {
    let (folder, mut log) = filled(10);
    let backup = folder.path().join("backup");
    let mut reader = SqliteLog::read(folder.path()).unwrap();
    append(&mut log, 10);
    reader.back_up(&backup).unwrap();
    assert!(matches!(reader.back_up(&backup), Err(LogError::Exists { .. })));

    let other = folder.path().join("other");
    let restored = SqliteLog::restore(&backup, &other, &RestoreOptions::default()).unwrap();

    assert_eq!((restored.head, restored.replaced), (Position::new(10), None));
    let mut copy = open(&other);
    let old = log.history().clone();
    let new = copy.history().clone();
    assert_eq!(new.parting(copy.head(), &old), Position::new(10));
    assert!(old.epoch() < new.epoch());
    append(&mut copy, 1);
    copy.reader().unwrap().verify().unwrap();
    let again = SqliteLog::restore(&backup, folder.path(), &RestoreOptions::default());
    assert!(matches!(again, Err(LogError::InUse { .. })));
    drop(log);
    let again = SqliteLog::restore(&backup, folder.path(), &RestoreOptions::default());
    assert!(matches!(again, Err(LogError::Exists { .. })));
}

#[test]
fn a_file_that_is_not_a_log_is_not_changed() {
    let folder = tempfile::tempdir().unwrap();
    std::fs::create_dir(folder.path().join("log")).unwrap();
    let file = folder.path().join("log/log.sqlite");
    let open = || SqliteLog::open(folder.path());

    std::fs::write(&file, "a letter to somebody, which is no log").unwrap();
    assert!(matches!(open(), Err(LogError::Foreign { .. })));
    assert_eq!(std::fs::read(&file).unwrap().len(), 37);

    std::fs::remove_file(&file).unwrap();
    let other = rusqlite::Connection::open(&file).unwrap();
    other.execute_batch("CREATE TABLE songs (name)").unwrap();
    assert!(matches!(open(), Err(LogError::Foreign { .. })));
}

#[test]
fn an_encrypted_log_shows_nothing_of_its_events_and_its_keys_can_change() {
    let folder = tempfile::tempdir().unwrap();
    let keys = folder.path().join("keys");
    let keys = || Some(Arc::new(LogKeys::read(&keys).unwrap()));
    LogKeys::add(&folder.path().join("keys")).unwrap();
    let data = folder.path().join("data");
    let marked = |number: u64| {
        let event = NewEvent {
            id: format!("marker-{number}"),
            source: "/marker".into(),
            event_type: "Marked".into(),
            subject: "marker".into(),
            time: None,
            data: r#"{"text":"marker"}"#.into(),
            attributes: Vec::new(),
        };
        Draft { json: event.to_json(), event, version: number }
    };
    let answer = IdempotencyRecord { key: "marker-key".into(), answer: "a marker".into() };
    let mut log = SqliteLog::open_with(&data, keys()).unwrap();
    log.lead().unwrap();
    log.append(&[marked(1)], std::slice::from_ref(&answer)).unwrap();
    drop(log);
    LogKeys::add(&folder.path().join("keys")).unwrap();
    let mut log = SqliteLog::open_with(&data, keys()).unwrap();
    log.lead().unwrap();
    log.append(&[marked(2)], &[]).unwrap();

    let read = |log: &SqliteLog| {
        let records = log.reader().unwrap().read(Position::START, 9).unwrap();
        records.into_iter().map(|record| record.json).collect::<Vec<_>>()
    };
    let expected = [marked(1).json, marked(2).json];
    assert_eq!(read(&log), expected);
    assert_eq!(log.version("marker").unwrap(), 2);
    assert_eq!(log.find("/marker", "marker-1").unwrap(), Some(Position::new(1)));
    assert_eq!(log.answer("marker-key").unwrap(), Some(answer.answer.clone()));
    let backup = folder.path().join("backup");
    SqliteLog::read(&data).unwrap().back_up(&backup).unwrap();
    for file in std::fs::read_dir(data.join("log")).unwrap().map(|file| file.unwrap().path()) {
        let bytes = std::fs::read(&file).unwrap();
        assert!(!bytes.windows(6).any(|part| part == b"marker"), "{}", file.display());
    }
    drop(log);
    assert!(matches!(SqliteLog::open(&data), Err(LogError::Keys { .. })));
    let other = folder.path().join("other");
    SqliteLog::restore(&backup, &other, &RestoreOptions::default()).unwrap();
    assert_eq!(read(&SqliteLog::open_with(&other, keys()).unwrap()), expected);
}

#[test]
fn a_log_is_encrypted_when_it_is_restored_with_keys() {
    let (folder, mut log) = filled(3);
    let answer = IdempotencyRecord { key: "k".into(), answer: "done".into() };
    log.append(&[], std::slice::from_ref(&answer)).unwrap();
    let records = log.reader().unwrap().read(Position::START, 9).unwrap();
    let backup = folder.path().join("backup");
    let keys = folder.path().join("keys");
    log.reader().unwrap().back_up(&backup).unwrap();
    LogKeys::add(&keys).unwrap();
    let keys = Arc::new(LogKeys::read(&keys).unwrap());
    let new = folder.path().join("new");

    SqliteLog::restore_with(&backup, &new, &RestoreOptions::default(), &keys).unwrap();

    let mut log = SqliteLog::open_with(&new, Some(keys)).unwrap();
    assert_eq!(log.reader().unwrap().read(Position::START, 9).unwrap(), records);
    log.reader().unwrap().verify().unwrap();
    assert_eq!(log.answer("k").unwrap(), Some(answer.answer));
}

#[test]
fn a_newer_format_is_refused_with_its_number() {
    let (folder, log) = filled(1);
    drop(log);
    let file = folder.path().join("log/log.sqlite");
    let newer = rusqlite::Connection::open(&file).unwrap();
    newer.pragma_update(None, "user_version", 7).unwrap();
    drop(newer);

    let refused = SqliteLog::open(folder.path()).unwrap_err();

    assert!(matches!(refused, LogError::Format { found: 7, newest: 2, .. }), "{refused}");
}

#[test]
fn an_event_that_was_forged_without_the_keys_is_damage_despite_its_checksum() {
    let (folder, log) = filled(1);
    let file = |name: &str| folder.path().join(name);
    log.reader().unwrap().back_up(&file("backup")).unwrap();
    let record = log.reader().unwrap().read(Position::START, 1).unwrap().remove(0);
    LogKeys::add(&file("keys")).unwrap();
    let keys = Arc::new(LogKeys::read(&file("keys")).unwrap());
    SqliteLog::restore_with(&file("backup"), &file("new"), &RestoreOptions::default(), &keys)
        .unwrap();
    let forger = rusqlite::Connection::open(file("new/log/log.sqlite")).unwrap();
    forger.execute("DELETE FROM events", []).unwrap();
    let none = super::Fingerprint::default();
    let event = super::event::StoredEvent::new(record, [none; 2], none, None);
    super::event::insert(&forger, &[event]).unwrap();

    let mut log = SqliteLog::open_with(&file("new"), Some(keys)).unwrap();

    assert!(matches!(log.can_append(), Err(LogError::ReadOnly { .. })));
}
