//! Erasing several streams, all or none.

use std::fs;
use std::path::Path;
use std::sync::Arc;

use everview_core::Position;
use tempfile::TempDir;

use super::{LogKeys, SqliteLog, draft};
use crate::log::{ERASED_SECRET, EventLog as _, LogError, SLOT_BYTES};

fn open(folder: &Path) -> Result<SqliteLog, LogError> {
    let keys = LogKeys::read(&folder.join("keys")).unwrap();
    SqliteLog::open_with(&folder.join("data"), Some(Arc::new(keys)))
}

/// Returns a log with one event in each of the streams `0` to `199`.
fn filled() -> (TempDir, SqliteLog) {
    let folder = tempfile::tempdir().unwrap();
    LogKeys::add(&folder.path().join("keys")).unwrap();
    let mut log = open(folder.path()).unwrap();
    log.lead().unwrap();
    let drafts: Vec<_> = names(0..200).iter().map(|name| draft(name, 1)).collect();
    log.append(&drafts, &[]).unwrap();
    (folder, log)
}

fn names(numbers: impl IntoIterator<Item = u32>) -> Vec<String> {
    numbers.into_iter().map(|number| number.to_string()).collect()
}

fn erased(log: &SqliteLog) -> usize {
    let records = log.reader().unwrap().read(Position::START, 999).unwrap();
    records.iter().filter(|record| record.json.contains("$erased")).count()
}

#[test]
fn each_stream_gets_its_result_and_an_erased_one_stops_all() {
    let (_folder, mut log) = filled();

    let results = log.erase_all(&names([7, 500, 8, 7])).unwrap();

    let streams: Vec<_> = results.iter().map(|it| it.as_ref().map(|it| &*it.stream)).collect();
    assert_eq!(streams, [Some("$erased-7"), None, Some("$erased-8"), Some("$erased-7")]);
    assert!(matches!(log.erase_all(&names([9, 8])), Err(LogError::Erased)));
    assert_eq!(erased(&log), 2);
}

#[test]
fn a_start_completes_an_erasure_that_stopped_between_two_secrets() {
    let (folder, mut log) = filled();
    let file = folder.path().join("keys.subjects");
    let before = fs::read(&file).unwrap();
    log.erase_all(&names(0..100)).unwrap();
    let history = log.history().clone();
    drop(log);
    let after = [&ERASED_SECRET.repeat(100), &before[100 * SLOT_BYTES..]].concat();

    for written in [0, 50 * SLOT_BYTES] {
        fs::write(&file, [&after[..written], &before[written..]].concat()).unwrap();
        let mut log = open(folder.path()).unwrap();

        assert_eq!(erased(&log), 100);
        assert_eq!(*log.history(), history);
        assert!(fs::read(&file).unwrap() == after);
        log.can_append().unwrap();
    }
}

#[test]
fn nothing_is_erased_if_the_log_or_the_secrets_cannot_be_written() {
    let (folder, mut log) = filled();
    let file = folder.path().join("keys.subjects");
    let before = fs::read(&file).unwrap();

    log.set_most_bytes(Some(0)).unwrap();
    assert!(matches!(log.erase_all(&names(0..200)), Err(LogError::Full)));
    fs::rename(&file, folder.path().join("away")).unwrap();
    assert!(matches!(log.erase_all(&names(0..2)), Err(LogError::Keys { .. })));
    fs::rename(folder.path().join("away"), &file).unwrap();

    drop(log);
    assert_eq!(erased(&open(folder.path()).unwrap()), 0);
    assert!(fs::read(&file).unwrap() == before);
}

#[test]
fn a_full_log_erases_single_streams_and_records_them_later() {
    let (folder, mut log) = filled();
    let file = folder.path().join("keys.subjects");
    let before = fs::read(&file).unwrap();
    log.set_most_bytes(Some(0)).unwrap();

    for name in names(0..120) {
        log.erase(&name).unwrap();
    }
    log.set_most_bytes(None).unwrap();
    log.append(&[draft("199", 2)], &[]).unwrap();

    drop(log);
    fs::write(&file, before).unwrap();
    assert_eq!(erased(&open(folder.path()).unwrap()), 120);
}

#[test]
fn neither_foreign_secrets_nor_a_damaged_tombstone_destroy_anything() {
    let (folder, mut log) = filled();
    let file = folder.path().join("keys.subjects");
    log.erase("1").unwrap();
    drop(log);
    let foreign = fs::read(filled().0.path().join("keys.subjects")).unwrap();
    fs::write(&file, &foreign).unwrap();

    assert!(open(folder.path()).unwrap().erase("2").is_err());
    assert!(fs::read(&file).unwrap() == foreign);

    let log = rusqlite::Connection::open(folder.path().join("data/log/log.sqlite")).unwrap();
    log.execute("UPDATE tombstones SET slot = 3", []).unwrap();
    assert!(matches!(open(folder.path()), Err(LogError::Corrupt { .. })));
}
