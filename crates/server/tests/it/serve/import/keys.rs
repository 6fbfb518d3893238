//! Importing encrypted logs, and retiring their keys.

use std::fs;

use super::{Node, Site, add, assert_filled, fill, item};

pub(super) fn erase(node: &Node, stream: &str) {
    let request = node.agent.delete(node.address(&format!("/streams/{stream}")));
    assert_eq!(request.call().unwrap().status(), 200);
}

#[track_caller]
pub(super) fn assert_erased(node: &Node, stream: &str) {
    assert_eq!(node.post("/events", &item(stream, "again", "{}")).1["code"], "stream-erased");
    assert!(!node.text("/events").contains(stream));
}

#[test]
fn a_leaked_key_is_retired_with_everything_kept() {
    let site = Site::new();
    site.run("log-key old");
    let node = site.start_encrypted("data", "old");
    let answers = fill(&node);
    add(&node, "early", "3");
    add(&node, "late", "4");
    erase(&node, "early");
    let import = "import data --from-keys old --data moved --log-keys new";

    site.run("log-key new --retire old");
    site.run(import);
    erase(&node, "late");
    site.expect(import, 0, "erased 1 stream");
    site.run("log-key newest --retire new");
    site.run("import moved --from-keys new --data again --log-keys newest");

    let leaked = fs::read_to_string(site.path("old")).unwrap();
    assert!(!fs::read_to_string(site.path("new")).unwrap().contains(leaked.trim()));
    site.expect("verify moved --log-keys old", 1, "other keys");
    site.expect("log-key new --retire old", 1, "already exists");
    for (data, keys) in [("moved", "new"), ("again", "newest")] {
        site.run(&format!("log-key {keys}"));
        site.expect(&format!("verify {data} --log-keys {keys}"), 0, "is whole");
        let moved = site.start_encrypted(data, keys);
        assert_filled(&moved, &node.text("/events"), &answers);
        assert_erased(&moved, "early");
        assert_erased(&moved, "late");
        add(&moved, "fresh", "5");
        erase(&moved, "fresh");
        add(&moved, "o-3", "6");
    }
}

#[test]
fn a_backup_from_before_an_erasure_brings_nothing_back() {
    let site = Site::new();
    site.run("log-key keys");
    let node = site.start_encrypted("data", "keys");
    let answers = fill(&node);
    add(&node, "gone", "3");
    site.run("backup backup --data data");
    let events = node.text("/events");
    erase(&node, "gone");
    drop(node);
    site.write("events", item("gone", "4", "{}"));

    site.run("import backup --data new --log-keys keys");
    site.expect(
        "import events --data new --log-keys keys",
        0,
        "1 event of an erased stream left out",
    );

    let moved = site.start_encrypted("new", "keys");
    assert_filled(&moved, events.rsplit_once(r#"{"specversion""#).unwrap().0, &answers);
    assert_erased(&moved, "gone");
    assert!(!fs::read(site.path("backup")).unwrap().windows(6).any(|part| part == b"region"));
}

#[test]
fn a_plain_log_is_encrypted_on_its_way_with_its_definitions() {
    let site = Site::new();
    let node = site.start("data");
    let answers = fill(&node);
    site.run("log-key keys");
    site.run("backup backup --data data");

    site.run("import backup --data imported --log-keys keys");
    site.run("restore backup --data restored --log-keys keys");

    for data in ["imported", "restored"] {
        assert!(!fs::read(site.path(data).join("views.toml")).unwrap().ends_with(b"}\n"));
        assert_filled(&site.start_encrypted(data, "keys"), &node.text("/events"), &answers);
    }
}

#[test]
fn wrong_keys_and_the_secrets_of_another_log_move_nothing() {
    let site = Site::new();
    for (data, keys) in [("data", "keys"), ("other", "others")] {
        site.run(&format!("log-key {keys}"));
        fill(&site.start_encrypted(data, keys));
    }
    // The first subject is the audit, which would seem to be erased.
    let mut secrets = fs::read(site.path("others.subjects")).unwrap();
    secrets[..32].copy_from_slice(b"everview: this subject is erased");
    site.write("foreign", secrets);
    site.run("import data --data new --log-keys keys");

    site.expect("import data --data plain", 2, "name its keys with --log-keys");
    site.expect("import data --data plain --from-keys keys", 2, "--retire");
    site.expect("import data --data other --log-keys others", 1, "--from-keys");
    site.expect("import data --data other --from-keys keys --log-keys others", 2, "--retire");
    site.expect(
        "import data --data new --log-keys keys --secrets foreign",
        1,
        "cannot be decrypted",
    );
    site.expect("import data --data plain --from-keys keys --append", 0, "imported 3 events");

    assert!(!site.start_encrypted("new", "keys").text("/events").contains("$erased"));
}
