//! Logs that look whole to SQLite, but lack something.

use std::fs;
use std::path::Path;

use everview_core::Position;
use rusqlite::Connection;
use tempfile::TempDir;

use super::{append, filled, open};
use crate::log::sqlite::{RestoreOptions, SqliteLog, receipts};
use crate::log::{EventLog as _, IdempotencyRecord, LogError};

const FILE: &str = "log/log.sqlite";
const WAL: &str = "log/log.sqlite-wal";
const WATERMARK: &str = "watermark";

/// Returns the folder of an open log as a kill would leave it.
fn killed(folder: &TempDir) -> TempDir {
    let copy = tempfile::tempdir().unwrap();
    fs::create_dir(copy.path().join("log")).unwrap();
    for name in [FILE, WAL, WATERMARK] {
        take(name, folder, &copy);
    }
    copy
}

fn take(name: &str, from: &TempDir, to: &TempDir) {
    fs::copy(from.path().join(name), to.path().join(name)).unwrap();
}

/// Flips a bit where a file first has these bytes.
fn flip(file: &Path, part: &[u8], bit: u8) {
    let mut bytes = fs::read(file).unwrap();
    let at = memchr::memmem::find(&bytes, part).unwrap();
    bytes[at] ^= 1 << bit;
    fs::write(file, bytes).unwrap();
}

fn assert_refused(folder: &TempDir, words: &str) {
    let files = || [FILE, WAL].map(|name| fs::read(folder.path().join(name)).unwrap_or_default());
    let before = files();
    let error = SqliteLog::open(folder.path()).unwrap_err().to_string();
    assert!(error.contains(words), "{error}");
    assert!(before == files(), "the files were changed");
}

fn answer(number: u32) -> IdempotencyRecord {
    IdempotencyRecord { key: number.to_string(), answer: "no".into() }
}

#[test]
fn a_torn_write_is_dropped_only_if_it_was_not_acknowledged() {
    let (folder, mut log) = filled(20);
    let earlier = killed(&folder);
    append(&mut log, 10);
    let torn = killed(&folder);
    flip(&torn.path().join(WAL), b"cart-30", 0);

    assert_refused(&torn, "expected 30 events, found 20");
    take(WATERMARK, &earlier, &torn);
    let log = open(torn.path());
    assert!(log.cut().is_some());
    assert_eq!(log.head(), Position::new(20));
}

#[test]
fn a_lost_write_without_events_is_noticed() {
    let (folder, mut log) = filled(10);
    let earlier = killed(&folder);
    log.append(&[], &[answer(1)]).unwrap();
    take(WATERMARK, &folder, &earlier);

    assert_refused(&earlier, "not the latest receipts");
}

#[test]
fn the_epoch_of_a_lost_term_is_not_used_again() {
    let (folder, mut log) = filled(10);
    let earlier = killed(&folder);
    let lost = log.lead().unwrap();
    take(WATERMARK, &folder, &earlier);

    assert!(lost.epoch < open(earlier.path()).history().epoch());
}

#[test]
fn a_folder_without_a_watermark_is_refused_if_its_files_show_a_loss() {
    let (folder, _log) = filled(30);
    let old = killed(&folder);
    fs::remove_file(old.path().join(WATERMARK)).unwrap();

    flip(&old.path().join(WAL), b"cart-12", 0);
    assert_refused(&old, "its write-ahead log is damaged");
    fs::write(old.path().join(FILE), []).unwrap();
    assert_refused(&old, "found an empty file");
    fs::remove_file(old.path().join(FILE)).unwrap();
    assert_refused(&old, "found no file");
}

#[test]
fn a_log_opens_after_a_release_without_watermarks_has_restored_it() {
    let (folder, _log) = filled(20);
    let restored = tempfile::tempdir().unwrap();
    let options = RestoreOptions { replace: false, until: Some(Position::new(5)) };
    SqliteLog::restore(&folder.path().join(FILE), restored.path(), &options).unwrap();
    take(WATERMARK, &folder, &restored);

    assert_eq!(open(restored.path()).head(), Position::new(5));
}

#[test]
fn a_damaged_key_hides_no_answer() {
    let (folder, mut log) = filled(0);
    let answers: Vec<_> = (0..20).map(answer).collect();
    log.append(&[], &answers).unwrap();
    drop(log);
    let file = Connection::open(folder.path().join(FILE)).unwrap();
    let mut select = file.prepare("SELECT key FROM answers").unwrap();
    for key in select.query_map([], |row| row.get::<_, Vec<u8>>(0)).unwrap() {
        let copy = killed(&folder);
        flip(&copy.path().join(FILE), &key.unwrap(), 7);

        let damaged = Connection::open(copy.path().join(FILE)).unwrap();

        for IdempotencyRecord { key, .. } in &answers {
            assert!(matches!(
                receipts::find(&damaged, key, None),
                Ok(Some(_)) | Err(LogError::Corrupt { .. })
            ));
        }
    }
}

#[test]
fn an_answer_that_its_page_no_longer_counts_is_noticed() {
    let (folder, mut log) = filled(0);
    log.append(&[], &[1, 2, 3].map(answer)).unwrap();
    drop(log);
    fs::remove_file(folder.path().join(WATERMARK)).unwrap();
    let file = folder.path().join(FILE);
    let select = "SELECT rootpage FROM sqlite_schema WHERE name = 'answers'";
    let page: u16 =
        Connection::open(&file).unwrap().query_row(select, [], |row| row.get(0)).unwrap();
    let mut bytes = fs::read(&file).unwrap();
    // The fifth byte of a page is the number of its rows.
    bytes[usize::from(page - 1) * 4_096 + 4] ^= 1;
    fs::write(file, bytes).unwrap();

    assert_refused(&folder, "a page of its receipts");
}

#[test]
fn a_gap_in_the_index_is_noticed_by_a_reader_and_at_the_start() {
    let (folder, _log) = filled(20);
    let indexed = tempfile::tempdir().unwrap();
    SqliteLog::restore(&folder.path().join(FILE), indexed.path(), &RestoreOptions::default())
        .unwrap();
    let file = Connection::open(indexed.path().join(FILE)).unwrap();
    file.execute("DELETE FROM entries WHERE position = 7", []).unwrap();

    let read = SqliteLog::read(indexed.path()).unwrap().stream("cart", Position::START, 100);

    assert!(matches!(read, Err(LogError::Corrupt { .. })));
    assert_refused(&indexed, "its index lacks event 7");
}

#[test]
fn a_copy_tells_a_damaged_note_from_one_that_an_earlier_release_has_written() {
    let folder = tempfile::tempdir().unwrap();
    let open = || SqliteLog::open_copy(folder.path(), None);
    open().unwrap().set_note(("note", b"first")).unwrap();
    let earlier = "INSERT INTO notes VALUES ('note', '') ON CONFLICT DO UPDATE SET content = x'01'";
    Connection::open(folder.path().join(FILE)).unwrap().execute(earlier, []).unwrap();
    open().unwrap().set_note(("note", b"third")).unwrap();

    flip(&folder.path().join(FILE), b"third", 0);

    assert!(matches!(open(), Err(LogError::Corrupt { .. })));
}
