//! Copies that sort their index once.

use std::path::Path;
use std::sync::Arc;

use rusqlite::Connection;
use tempfile::TempDir;

use super::{draft, filled};
use crate::log::sqlite::index::{self, IndexEntry};
use crate::log::sqlite::{LogKeys, SourceLog, SqliteLog};
use crate::log::{EventLog as _, LogError};

const STREAMS: u64 = 301;
const VERSIONS: u64 = 10;

/// Returns a log, and its entries as a writer makes them one by one.
fn source() -> (TempDir, SourceLog, Vec<IndexEntry>) {
    let (folder, mut log) = filled(0);
    for version in 1..=VERSIONS {
        let group: Vec<_> = (0..STREAMS).map(|it| draft(&format!("s{it}"), version)).collect();
        log.append(&group, &[]).unwrap();
    }
    let entries = log.shared.recent.first_from(0, usize::MAX).0;
    let source = SourceLog::open(folder.path()).unwrap();
    (folder, source, entries)
}

/// Begins a bulk load, and copies up to so many pages of 1,000 events.
fn load(log: &mut SqliteLog, source: &SourceLog, pages: usize) {
    log.lead().unwrap();
    log.begin_bulk_load();
    for _ in 0..pages {
        let after = log.head();
        for events in source.events(after).unwrap().chunks(200) {
            let after = Some(log.head());
            let made = log.prepare_events(events, after, &mut |it, _| it.subjects.allocate_slot());
            log.write_events(made.unwrap().rows).unwrap();
        }
    }
}

fn stored_entries(file: &Path) -> Vec<IndexEntry> {
    let connection = Connection::open(file).unwrap();
    let mut select = connection.prepare("SELECT half, position FROM entries").unwrap();
    select.query_map([], |row| row.try_into()).unwrap().map(Result::unwrap).collect()
}

fn assert_complete(log: &mut SqliteLog) {
    log.reader().unwrap().verify().unwrap();
    for stream in 0..STREAMS {
        assert_eq!(log.version(&format!("s{stream}")).unwrap(), VERSIONS);
        assert!(log.find("/shop", &format!("s{stream}-7")).unwrap().is_some());
    }
}

#[test]
fn a_bulk_load_and_a_backup_have_the_entries_of_their_source() {
    let (folder, source, entries) = source();
    let (_target, mut log) = filled(0);

    load(&mut log, &source, 4);
    assert_eq!(stored_entries(&log.file), []);
    assert_eq!(log.shared.recent.first_from(0, 1).0, []);
    log.end_bulk_load().unwrap();
    source.back_up(&folder.path().join("backup")).unwrap();

    assert_complete(&mut log);
    for file in [&log.file, &folder.path().join("backup")] {
        assert_eq!(stored_entries(file), entries);
        assert_eq!(index::indexed(&Connection::open(file).unwrap()).unwrap(), source.head);
    }
}

#[test]
fn a_start_sorts_the_entries_of_a_bulk_load_that_did_not_end() {
    let (_folder, source, entries) = source();
    let (target, mut log) = filled(0);
    load(&mut log, &source, 4);
    // The process ended while it wrote the index.
    log.with_connection(|_, file| Ok(index::insert(file, &entries[..500])?)).unwrap();
    drop(log);

    let mut log = SqliteLog::open(target.path()).unwrap();

    assert_eq!(stored_entries(&log.file), entries);
    assert_eq!(log.shared.recent.first_from(0, 1).0, []);
    assert_complete(&mut log);
}

#[test]
fn each_stream_gets_one_secret_also_if_the_load_is_resumed() {
    let (folder, source, _) = source();
    let key_file = folder.path().join("keys");
    LogKeys::add(&key_file).unwrap();
    let open = || {
        let keys = Arc::new(LogKeys::read(&key_file).unwrap());
        SqliteLog::open_with(&folder.path().join("target"), Some(keys)).unwrap()
    };
    load(&mut open(), &source, 1);

    let mut log = open();
    load(&mut log, &source, 3);
    log.end_bulk_load().unwrap();

    assert_complete(&mut log);
    let select =
        "SELECT count(*), count(DISTINCT slot) FROM (SELECT DISTINCT stream, slot FROM events)";
    let counts = Connection::open(&log.file).unwrap().query_row(select, [], |row| row.try_into());
    assert_eq!(counts, Ok((STREAMS.cast_signed(), STREAMS.cast_signed())));
}

#[test]
fn events_are_found_if_the_disk_has_no_room_for_their_index() {
    let (_folder, source, _) = source();
    let (_target, mut log) = filled(0);
    load(&mut log, &source, 4);
    log.set_most_bytes(Some(1)).unwrap();

    assert!(matches!(log.end_bulk_load(), Err(LogError::Full)));

    assert_complete(&mut log);
}
