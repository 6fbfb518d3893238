//! Secrets belong to their log, and erasures outlast older secrets.

use std::fs;

use rusqlite::Connection;

use super::keys::{assert_erased, erase};
use super::{Node, Site, add};

impl Site {
    /// Returns a site with the streams `kept` and `gone` in `data`, its backup `before`, and a copy
    /// `older` of its secrets.
    fn with_subjects() -> Self {
        let site = Self::new();
        site.run("log-key keys");
        let node = site.node("data");
        add(&node, "kept", "1");
        add(&node, "gone", "2");
        site.run("backup before --data data");
        site.copy("keys.subjects", "older");
        drop(node);
        site
    }

    fn node(&self, data: &str) -> Node {
        self.start_encrypted(data, "keys")
    }

    fn copy(&self, from: &str, to: &str) {
        let Ok(entries) = fs::read_dir(self.path(from)) else {
            return self.write(to, fs::read(self.path(from)).unwrap());
        };
        fs::create_dir(self.path(to)).unwrap();
        for name in entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()) {
            self.copy(&format!("{from}/{name}"), &format!("{to}/{name}"));
        }
    }

    fn destroyed(&self, secrets: &str) -> usize {
        let secrets = fs::read(self.path(secrets)).unwrap();
        secrets.chunks(32).filter(|secret| secret.ends_with(b"is erased")).count()
    }

    /// Removes the tables that earlier releases did not write.
    fn as_released(&self, data: &str) {
        let log = Connection::open(self.path(data).join("log/log.sqlite")).unwrap();
        log.execute_batch("DROP TABLE tombstones; DROP TABLE locations").unwrap();
    }
}

#[track_caller]
fn assert_copy(node: &Node, owner: &str) {
    let mut answer = node.agent.delete(node.address("/streams/gone")).call().unwrap();
    let text = answer.body_mut().read_to_string().unwrap();
    assert!(
        answer.status() == 409 && text.contains("log-is-copy") && text.contains(owner),
        "{text}"
    );
    assert!(node.text("/events").contains("gone"));
}

#[test]
fn a_copy_erases_only_with_secrets_of_its_own() {
    let site = Site::with_subjects();
    site.run("restore before --data restored");
    site.run("import before --data imported --log-keys keys");
    site.copy("data", "copied");

    for copy in ["restored", "imported", "copied"] {
        assert_copy(&site.node(copy), "/data.");
    }
    site.copy("keys.subjects.owner-0", "older.owner-0");
    fs::remove_file(site.path("keys.subjects.owner-0")).unwrap();
    assert_copy(&site.node("restored"), "/data.");
    let original = site.node("data");
    let apart = site.start_with("copied", |server| {
        server.log_keys(site.path("keys")).log_subjects(site.path("older"))
    });
    erase(&apart, "gone");
    drop(apart);
    assert_erased(&site.node("copied"), "gone");

    assert_eq!([site.destroyed("keys.subjects"), site.destroyed("older")], [0, 1]);
    erase(&original, "kept");
}

#[test]
fn the_log_that_replaces_a_lost_or_moved_one_owns_the_secrets() {
    let site = Site::with_subjects();
    for data in ["new", "drill"] {
        site.run(&format!("restore before --data {data}"));
    }
    let new = site.node("new");
    // As in another container: the original runs, and its folder cannot be seen.
    let original = site.node("data");
    fs::rename(site.path("data"), site.path("unseen")).unwrap();
    assert_copy(&new, "another running node");
    drop(original);

    erase(&new, "kept");
    drop(new);
    assert_copy(&site.node("drill"), "/new.");
    fs::rename(site.path("new"), site.path("moved")).unwrap();
    erase(&site.node("moved"), "gone");

    assert_eq!(site.destroyed("keys.subjects"), 2);
    assert_erased(&site.node("drill"), "gone");
}

#[test]
fn two_logs_with_one_key_file_erase_only_their_own_subjects() {
    let site = Site::with_subjects();
    let first = site.node("data");
    let second = site.node("second");
    add(&second, "kept", "1");
    add(&second, "gone", "2");

    erase(&first, "gone");
    erase(&second, "kept");

    assert!(second.text("/events").contains("gone"));
    drop([first, second]);
    site.run("restore before --data second --replace");
    for data in ["data", "second"] {
        assert!(site.node(data).text("/events").contains("kept"));
    }
}

#[test]
fn older_secrets_bring_no_subject_back() {
    for is_released in [false, true] {
        let site = Site::with_subjects();
        erase(&site.node("data"), "gone");
        let keys = if is_released { " --log-keys keys" } else { "" };
        if is_released {
            site.as_released("data");
        }
        site.run("backup after --data data");
        fs::rename(site.path("data"), site.path("erased")).unwrap();

        for (has_folder, line) in [
            (true, "verify data --log-keys keys".into()),
            (true, format!("restore before --data data --replace{keys}")),
            (false, "restore after --data data".into()),
            (false, format!("restore after --data data --until 3{keys}")),
            (false, "import after --data data --until 3 --log-keys keys".into()),
        ] {
            site.copy("older", "keys.subjects");
            if has_folder {
                site.copy("erased", "data");
            }
            site.run(&line);
            site.copy("older", "keys.subjects");

            let node = site.node("data");
            assert_erased(&node, "gone");
            assert!(node.text("/events").contains("kept"), "{line}");
            assert_eq!(site.destroyed("keys.subjects"), 1, "{line}");
            drop(node);
            fs::remove_dir_all(site.path("data")).unwrap();
        }
        site.expect("verify after --log-keys keys --secrets older", 0, "1 erased subject");
        site.run("import after --data plain --from-keys keys --secrets older --append");
        assert!(!site.start("plain").text("/events").contains("gone"));
    }
}

#[test]
fn a_stream_stays_erased_in_a_log_that_ends_before_its_first_event() {
    let site = Site::with_subjects();
    erase(&site.node("data"), "gone");
    site.run("restore before --data data --replace --until 2");
    site.copy("older", "keys.subjects");
    site.copy("data", "short");

    site.run("import before --data data --log-keys keys");

    assert_erased(&site.node("data"), "gone");
    assert_erased(&site.node("short"), "gone");
}

#[test]
fn an_imported_audit_does_not_erase_the_stream_that_now_has_its_slot() {
    let site = Site::with_subjects();
    erase(&site.node("data"), "gone");
    // With one foreign secret first, `kept` gets the slot of `gone`.
    site.write("shifted", [7; 32]);
    site.run("import data --data new --log-keys keys --log-subjects shifted");
    site.as_released("new");
    site.copy("shifted", "keys.subjects");
    fs::remove_dir_all(site.path("data")).unwrap();

    let events = site.node("new").text("/events");

    assert!(events.contains("kept") && events.contains("$erased-3"), "{events}");
}

#[test]
fn a_backup_names_the_files_that_it_needs() {
    let site = Site::with_subjects();
    let secrets = site.path("keys.subjects").canonicalize().unwrap();

    for line in ["backup again --data data", "verify before", "restore before --data new"] {
        site.expect(line, 0, &format!("keys, and the secrets in {}", secrets.display()));
    }
}

#[test]
fn a_damaged_secret_is_named_and_can_be_given_up() {
    let site = Site::with_subjects();
    let mut secrets = fs::read(site.path("keys.subjects")).unwrap();
    secrets[2 * 32] ^= 1;
    site.write("keys.subjects", &secrets);

    site.expect("verify data --log-keys keys", 1, "the secret in slot 2 of keys.subjects");
    let node = site.node("data");
    let (status, problem) = node.get("/views/any");
    assert_eq!(status, 503, "{problem}");
    assert!(problem["detail"].as_str().unwrap().contains("good copy of the secrets"), "{problem}");
    assert_eq!(node.agent.delete(node.address("/streams/gone")).call().unwrap().status(), 503);
    drop(node);

    secrets[2 * 32..3 * 32].copy_from_slice(b"everview: this subject is erased");
    site.write("keys.subjects", &secrets);
    let node = site.node("data");
    assert_erased(&node, "gone");
    add(&node, "kept", "3");
}

#[test]
fn a_restore_tells_of_secrets_that_are_too_old_and_of_erasures_that_it_cannot_read() {
    let site = Site::with_subjects();
    site.write("short", &fs::read(site.path("older")).unwrap()[..2 * 32]);
    site.expect("restore before --data a --log-keys keys --log-subjects short", 0, "--until 2");

    site.as_released("data");
    site.expect("restore data/log/log.sqlite --data b --until 2", 0, "would show erased subjects");
}
