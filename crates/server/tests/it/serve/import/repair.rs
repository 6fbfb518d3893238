//! A backup and a log with old damage give all events.

use std::fs;

use rusqlite::Connection;

use super::{Node, ORDERS, Site, add, assert_filled, fill, place};

const PAGE_BYTES: usize = 4_096;

fn order(node: &Node, numbers: std::ops::Range<u32>) {
    for number in numbers {
        assert_eq!(place(node, &format!("s-{number}"), &format!("k-{number}")).0, 200);
    }
}

fn number(site: &Site, file: &str, select: &str) -> u32 {
    Connection::open(site.path(file)).unwrap().query_row(select, [], |row| row.get(0)).unwrap()
}

/// Writes the file `damaged`: `whole` with zeros in the pages that have the checksum of a row.
fn wipe_page(site: &Site, row: &str) {
    let whole = Connection::open(site.path("whole")).unwrap();
    let select = format!("SELECT checksum FROM {row}");
    let checksum: Vec<u8> = whole.query_row(&select, [], |row| row.get(0)).unwrap();
    let mut bytes = fs::read(site.path("whole")).unwrap();
    for page in bytes.chunks_mut(PAGE_BYTES) {
        // A page that has been split may still have the bytes, so only leaves count.
        if matches!(page[0], 10 | 13) && page.windows(16).any(|part| part == checksum) {
            page.fill(0);
        }
    }
    site.write("damaged", bytes);
}

fn change(site: &Site, statement: &str) {
    fs::copy(site.path("whole"), site.path("damaged")).unwrap();
    Connection::open(site.path("damaged")).unwrap().execute_batch(statement).unwrap();
}

#[test]
fn an_import_skips_the_damage_that_a_restored_backup_covers() {
    for keys in ["", " --log-keys keys"] {
        let site = Site::new();
        site.run("log-key keys");
        let start = |data| {
            if keys.is_empty() { site.start(data) } else { site.start_encrypted(data, "keys") }
        };
        let node = start("data");
        order(&node, 0..60);
        site.run("backup night --data data");
        let answers = fill(&node);
        order(&node, 60..120);
        site.run("backup whole --data data");
        let events = node.text("/events");
        let last = number(&site, "night", "SELECT max(position) FROM events");
        let import = |code, part| {
            site.expect(&format!("verify damaged{keys}"), 1, "");
            site.run("restore night --data new --replace");
            site.expect(&format!("import damaged --data new{keys}"), code, part);
        };

        for position in [1, 30] {
            wipe_page(&site, &format!("events WHERE position = {position}"));
            import(0, "that the source has damaged");
            assert_filled(&start("new"), &events, &answers);
        }
        for damage in [
            format!("DELETE FROM events WHERE position BETWEEN 50 AND {last}"),
            format!("UPDATE events SET checksum = zeroblob(16) WHERE position IN (9, {last})"),
            "UPDATE events SET nonce = zeroblob(12) WHERE position = 9;
             UPDATE answers SET answer = 'x' WHERE position = 9"
                .into(),
        ] {
            change(&site, &damage);
            import(0, "that the source has damaged");
            assert_filled(&start("new"), &events, &answers);
        }

        wipe_page(&site, "answers ORDER BY key LIMIT 1");
        import(1, "All else is imported");
        let later = "SELECT count(*) FROM answers WHERE x'a0' < key";
        assert_eq!(number(&site, "new/log/log.sqlite", later), number(&site, "whole", later));
        assert!(start("new").text("/events").starts_with(&events));

        change(&site, &format!("DELETE FROM events WHERE position = {}", last + 1));
        import(1, "of the log is damaged");
        // Now the target has another event in that position.
        add(&start("new"), "other", "other");
        site.expect(&format!("import damaged --data new{keys}"), 1, "of the log is damaged");
    }
}

#[test]
fn a_repair_in_place_keeps_the_definitions_from_after_the_backup() {
    let site = Site::new();
    let node = site.start("data");
    assert_eq!(node.put("/definitions", &ORDERS.replace("orders", "older")).0, 202);
    order(&node, 0..2);
    site.run("backup night --data data");
    let answers = fill(&node);
    let events = node.text("/events");
    drop(node);
    let damage = "UPDATE events SET record = '' WHERE position = 1;
                  UPDATE answers SET answer = '' WHERE position = 0";
    Connection::open(site.path("data/log/log.sqlite")).unwrap().execute_batch(damage).unwrap();

    site.run("restore night --data data --replace");
    site.run("import data/log.1 --data data");

    assert_filled(&site.start("data"), &events, &answers);
}
