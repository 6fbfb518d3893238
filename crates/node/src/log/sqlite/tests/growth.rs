//! Logs that outgrow what they keep in memory.

use std::fs;
use std::time::{Duration, Instant};

use everview_core::{Position, Rng};
use rusqlite::Connection;

use super::{append, draft, filled, open};
use crate::log::sqlite::indexer::{MAX_PERIOD, PERIOD_BYTES};
use crate::log::sqlite::{SqliteLog, index};
use crate::log::{Draft, EventLog as _, LogError};

/// Appends a group to the streams whose versions are given. The first one gets every third event.
fn append_group(log: &mut SqliteLog, versions: &mut [u64], events: u64, rng: &mut Rng) {
    let next = |_| {
        let stream = rng.below(versions.len() as u64) * rng.below(3).min(1);
        let version = &mut versions[usize::try_from(stream).unwrap()];
        *version += 1;
        draft(&format!("s{stream}"), *version)
    };
    log.append(&(0..events).map(next).collect::<Vec<_>>(), &[]).unwrap();
}

/// Returns the number of events whose entries a start has to build.
fn lag(log: &mut SqliteLog) -> u64 {
    let indexed = log.with_connection(|_, file| Ok(index::indexed(file)?)).unwrap();
    log.head().get() - indexed.get()
}

#[test]
fn streams_and_ids_are_found_wherever_their_entries_are_and_few_stay_in_memory() {
    let folder = tempfile::tempdir().unwrap();
    let mut rng = Rng::new(5);
    let mut versions = [0; 900];
    for _ in 0..3 {
        let mut log = open(folder.path());
        log.indexer.fewest = 8;
        for _ in 0..30 {
            append_group(&mut log, &mut versions, rng.between(1, 130), &mut rng);
            for _ in 0..20 {
                let number = usize::try_from(rng.below(900)).unwrap();
                let stream = format!("s{number}");
                let version = versions[number];
                assert_eq!(log.version(&stream).unwrap(), version);
                let asked = rng.between(1, version + 1);
                let found = log.find("/shop", &format!("{stream}-{asked}")).unwrap();
                assert_eq!(found.is_some(), asked <= version);
            }
            assert!(lag(&mut log) < 2 * MAX_PERIOD);
            let (in_memory, _) = log.shared.recent.first_from(0, usize::MAX);
            assert!((in_memory.len() as u64) < 4 * MAX_PERIOD);
        }
        let mut reader = log.reader().unwrap();
        let all = reader.positions("s0", (Position::START, log.head())).unwrap();
        assert_eq!(all.len() as u64, versions[0]);
        reader.verify().unwrap();
    }
}

#[test]
fn frequent_restarts_do_not_make_a_start_longer_and_longer() {
    let folder = tempfile::tempdir().unwrap();
    let mut rng = Rng::new(6);
    let mut versions = [0; 900];
    for _ in 0..12 {
        let mut log = open(folder.path());
        log.indexer.fewest = MAX_PERIOD;
        for events in [MAX_PERIOD / 3, 1] {
            append_group(&mut log, &mut versions, events, &mut rng);
        }
        assert!(lag(&mut log) < 2 * MAX_PERIOD);
    }
}

#[test]
fn large_events_are_indexed_after_their_bytes_also_with_frequent_restarts() {
    let (folder, log) = filled(50);
    drop(log);
    let mut version = 0;
    for _ in 0..12 {
        let mut log = open(folder.path());
        for _ in 0..7 {
            version += 1;
            let mut large = draft("large", version);
            large.json.push_str(&" ".repeat(usize::try_from(PERIOD_BYTES / 10).unwrap()));
            log.append(&[large], &[]).unwrap();
        }
        assert!(version < 20 || lag(&mut log) < 25, "{} after {version}", lag(&mut log));
    }
    open(folder.path()).reader().unwrap().verify().unwrap();
}

#[test]
fn a_start_checks_only_the_last_16_mib_of_the_events_that_are_indexed() {
    let (folder, mut log) = filled(0);
    for version in 1..=8 {
        let mut large = draft("large", version);
        large.json.push_str(&" ".repeat(3 << 20));
        log.append(&[large], &[]).unwrap();
    }
    drop(log);

    for (damaged, is_noticed) in [(2, false), (4, true)] {
        let file = Connection::open(folder.path().join("log/log.sqlite")).unwrap();
        file.execute("UPDATE events SET version = 0 WHERE position = ?1", [damaged]).unwrap();
        assert_eq!(open(folder.path()).can_append().is_err(), is_noticed, "event {damaged}");
    }
}

#[test]
fn an_id_is_found_right_after_it_was_missed_and_written() {
    let (_folder, mut log) = filled(1);
    assert_eq!(log.find("/shop", "cart-2").unwrap(), None);

    append(&mut log, 1);

    assert_eq!(log.find("/shop", "cart-2").unwrap(), Some(Position::new(2)));
    assert!(matches!(log.append(&[draft("cart", 2)], &[]), Err(LogError::Duplicate { .. })));
}

#[test]
fn a_start_checks_and_indexes_all_events_that_the_index_of_the_file_lacks() {
    let (folder, mut log) = filled(0);
    let drafts: Vec<Draft> = (1..=8_200).map(|version| draft("cart", version)).collect();
    log.append(&drafts, &[]).unwrap();
    drop(log);

    // These are read by the second thread, and by the first.
    for damaged in [4_000, 70] {
        let file = Connection::open(folder.path().join("log/log.sqlite")).unwrap();
        file.execute("UPDATE events SET record = '{}' WHERE position = ?1", [damaged]).unwrap();
        let mut log = open(folder.path());

        let refused = log.can_append().unwrap_err();
        let damaged = Position::new(u32::into(damaged));
        assert!(matches!(refused, LogError::ReadOnly { position } if position == damaged));
        let all = log.reader().unwrap().positions("cart", (damaged, log.head())).unwrap();
        let whole = (damaged.get() + 1..=8_200).filter(|position| *position != 4_000);
        assert!(all.into_iter().eq(whole.map(Position::new)));
    }
}

#[test]
fn pages_reach_the_file_while_the_writer_does_nothing() {
    let (folder, mut log) = filled(0);
    let mut large = draft("large", 1);
    large.json.push_str(&" ".repeat(5 << 20));

    log.append(&[large], &[]).unwrap();

    let start = Instant::now();
    while fs::metadata(folder.path().join("log/log.sqlite")).unwrap().len() < 5 << 20 {
        assert!(start.elapsed() < Duration::from_mins(1));
        std::thread::yield_now();
    }
    drop(log);
    assert_eq!(folder.path().join("log/log.sqlite-wal").metadata().unwrap().len(), 0);
    open(folder.path()).reader().unwrap().verify().unwrap();
}
