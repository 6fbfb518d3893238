//! Backup and restore of a running node.

use std::path::Path;
use std::sync::mpsc::channel;
use std::thread;

use super::load::Source;
use super::{Node, everview};

/// Runs a command. Returns true if it succeeded, and its messages.
fn run(arguments: &[&str], data: &Path) -> (bool, String) {
    let output = everview().args(arguments).arg("--data").arg(data).output().unwrap();
    (output.status.success(), String::from_utf8(output.stderr).unwrap())
}

#[test]
fn a_running_node_is_backed_up_and_the_restored_log_has_a_new_lineage() {
    let folder = tempfile::tempdir().unwrap();
    let [data, other, file] = ["data", "other", "backup"].map(|name| folder.path().join(name));
    let file = file.to_str().unwrap();
    let node = Node::start(&data);
    let (sender, taken) = channel();
    thread::scope(|scope| {
        let address = node.address.clone();
        scope.spawn(move || Source::new(0).send(&address, &sender));
        let mut before: usize = 0;
        while before < 50 {
            before += taken.recv().unwrap();
        }
        let (is_done, errors) = run(&["backup", file], &data);
        assert!(is_done, "{errors}");
        let (is_done, errors) = run(&["backup", file], &data);
        assert!(!is_done && errors.contains("already exists"), "{errors}");
        let (is_done, errors) = run(&["restore", file], &data);
        assert!(!is_done && errors.contains("is used by another"), "{errors}");

        let (is_done, errors) = run(&["restore", file], &other);

        assert!(is_done, "{errors}");
        let restored = Node::start(&other);
        let events = restored.text("/events");
        assert!(before <= events.lines().count());
        assert!(node.text("/events").starts_with(&events));
        let lineage = |node: &Node| node.json("/cluster")["nodes"][0]["lineage"].clone();
        assert_ne!(lineage(&node), lineage(&restored));
        drop(node);
    });
}
