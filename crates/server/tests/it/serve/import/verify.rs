//! `everview verify`.

use std::fs;

use rusqlite::Connection;

use super::{Site, fill};

#[test]
fn damage_in_any_part_of_a_backup_is_found() {
    let site = Site::new();
    let node = site.start("data");
    fill(&node);
    site.run("backup backup --data data");
    site.expect("verify --data data", 0, "data is whole: 3 events");
    site.expect("verify backup", 0, "metadata records, definitions");
    let backup = fs::read(site.path("backup")).unwrap();

    for (damage, part) in [
        ("UPDATE events SET record = replace(record, '7', '8') WHERE position = 1", "event #1 of"),
        ("DELETE FROM events WHERE position = 3", "event #3 of"),
        ("UPDATE answers SET answer = '{}'", "a receipt"),
        ("UPDATE definitions SET content = CAST('' AS BLOB)", "definitions"),
        ("DELETE FROM definitions", "definitions"),
        ("UPDATE terms SET epoch = 9", "the term"),
    ] {
        site.write("damaged", &backup);
        Connection::open(site.path("damaged")).unwrap().execute(damage, []).unwrap();

        site.expect("verify damaged", 1, part);
        site.expect("import damaged --data new", 1, part);
    }
    for length in [0, 10, backup.len() / 2, backup.len() - 4_096] {
        site.write("short", &backup[..length]);
        site.expect("verify short", 1, "everview: ");
    }
    site.expect("verify missing", 1, "found none");
}

#[test]
fn an_encrypted_backup_is_read_only_with_its_keys_and_secrets() {
    let site = Site::new();
    site.run("log-key keys");
    fill(&site.start_encrypted("data", "keys"));
    site.run("backup backup --data data");
    site.expect("verify backup", 0, "--log-keys checks that it can be read");
    site.expect("verify backup --log-keys keys", 0, "is whole");
    fs::rename(site.path("keys.subjects"), site.path("elsewhere")).unwrap();

    site.expect("verify backup --log-keys keys", 1, "keys.subjects");
    site.run("verify backup --log-keys keys --secrets elsewhere");

    let change = "UPDATE events SET nonce = zeroblob(12) WHERE position = 2";
    Connection::open(site.path("backup")).unwrap().execute(change, []).unwrap();
    site.expect("verify backup --log-keys keys --secrets elsewhere", 1, "event #2: it cannot be");
}
