//! Damaged files: what is still read, and which errors are returned.

use std::fs;
use std::path::Path;

use everview_core::Position;
use rusqlite::Connection;

use super::{append, draft, filled, open};
use crate::log::sqlite::{RestoreOptions, SqliteLog};
use crate::log::{Draft, EventLog as _, LogError};

fn file(folder: &Path) -> std::path::PathBuf {
    folder.join("log/log.sqlite")
}

/// Changes the file of a closed log directly.
fn change(folder: &Path, sql: &str) {
    assert_eq!(Connection::open(file(folder)).unwrap().execute(sql, []).unwrap(), 1, "{sql}");
}

#[expect(clippy::needless_pass_by_value, reason = "what was read is looked at only here")]
fn damaged(result: Result<impl Sized, LogError>) -> Option<Position> {
    match result {
        Err(LogError::Damaged { position, .. }) => Some(position),
        _ => None,
    }
}

#[test]
fn a_damaged_event_is_reported_with_its_position_and_the_log_is_read_only() {
    for damage in [
        "record = replace(record, 'cents', 'euros')",
        "record = x'00ff'",
        "version = 8",
        "epoch = epoch + 1",
        "stream = (SELECT identity FROM events WHERE position = 3)",
        "identity = zeroblob(16)",
        "nonce = x'01'",
    ] {
        let (folder, log) = filled(20);
        drop(log);
        change(folder.path(), &format!("UPDATE events SET {damage} WHERE position = 7"));

        let mut log = open(folder.path());
        let mut reader = log.reader().unwrap();

        assert_eq!(reader.read(Position::START, 100).unwrap().len(), 6, "{damage}");
        let place = Some(Position::new(7));
        assert_eq!(damaged(reader.read(Position::new(6), 100)), place, "{damage}");
        assert_eq!(reader.read(Position::new(7), 100).unwrap().len(), 13, "{damage}");
        let refused = log.append(&[draft("cart", 21)], &[]);
        assert!(
            matches!(refused, Err(LogError::ReadOnly { position }) if Some(position) == place),
            "{damage}"
        );
        assert!(matches!(log.can_append(), Err(LogError::ReadOnly { .. })), "{damage}");
        assert_eq!(damaged(reader.verify()), place, "{damage}");
        let copy = folder.path().join("copy");
        assert_eq!(damaged(reader.back_up(&copy)), place, "{damage}");
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 3, "{damage}: no backup");
    }
}

#[test]
fn a_missing_event_is_reported() {
    let (folder, log) = filled(20);
    drop(log);
    change(folder.path(), "DELETE FROM events WHERE position = 7");

    let mut reader = open(folder.path()).reader().unwrap();

    let missed = reader.read(Position::new(6), 100).unwrap_err();
    assert!(missed.to_string().contains("the file has no event #7"), "{missed}");
}

#[test]
fn the_events_before_a_damaged_one_can_be_restored() {
    let (folder, log) = filled(20);
    drop(log);
    change(folder.path(), "UPDATE events SET record = '{}' WHERE position = 7");
    let options = RestoreOptions { replace: true, until: Some(Position::new(6)) };

    let restored = SqliteLog::restore(&file(folder.path()), folder.path(), &options).unwrap();

    assert_eq!(restored.head, Position::new(6));
    assert!(restored.replaced.unwrap().join("log.sqlite").exists());
    let mut log = open(folder.path());
    append(&mut log, 4);
    assert_eq!(log.head(), Position::new(10));
    log.reader().unwrap().verify().unwrap();
}

#[test]
fn damage_far_from_the_end_is_found_when_it_is_read() {
    let folder = tempfile::tempdir().unwrap();
    let mut log = open(folder.path());
    // With a low limit the file has the index entries of the first events, so opening the log does
    // not read these events.
    log.indexer.fewest = 8;
    let drafts: Vec<Draft> = (1..=8_000).map(|version| draft("cart", version)).collect();
    drafts.chunks(2_000).for_each(|group| log.append(group, &[]).unwrap());
    drop(log);
    let mut bytes = fs::read(file(folder.path())).unwrap();
    let from = br#""id":"cart-70""#;
    let to = br#""id":"cart-71""#;
    let at = bytes.windows(from.len()).position(|window| window == from).unwrap();
    bytes[at..at + to.len()].copy_from_slice(to);
    fs::write(file(folder.path()), bytes).unwrap();

    let mut log = open(folder.path());
    log.append(&[draft("cart", 8_001)], &[]).unwrap();

    let read = log.reader().unwrap().read(Position::new(69), 10);
    assert_eq!(damaged(read), Some(Position::new(70)));
    assert!(matches!(log.append(&[draft("cart", 8_002)], &[]), Err(LogError::ReadOnly { .. })));
}

#[test]
fn an_unfinished_write_is_reported_and_finished_ones_stay() {
    let (folder, log) = filled(30);
    let [main, latest] =
        ["log.sqlite", "log.sqlite-wal"].map(|name| fs::read(folder.path().join("log").join(name)));
    let main = main.unwrap();
    let latest = latest.unwrap();
    drop(log);
    let mut heads = Vec::new();
    for torn in [0, 1, 4_000, 5_000, 9_000] {
        let folder = tempfile::tempdir().unwrap();
        fs::create_dir(folder.path().join("log")).unwrap();
        fs::write(file(folder.path()), &main).unwrap();
        let kept = latest.len().saturating_sub(torn);
        fs::write(folder.path().join("log/log.sqlite-wal"), &latest[..kept]).unwrap();

        let mut log = open(folder.path());

        let head = log.head().get();
        assert_eq!(head % 10, 0, "{torn} bytes torn");
        assert_eq!(log.cut().is_none(), torn == 0, "{torn} bytes torn");
        heads.push(head);
        append(&mut log, 1);
        log.reader().unwrap().verify().unwrap();
        assert_eq!(log.head().get(), head + 1);
    }
    assert_eq!((heads[0], heads[1]), (30, 20));
    assert!(heads.is_sorted_by(|a, b| a >= b), "{heads:?}");
}
