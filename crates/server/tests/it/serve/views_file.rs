//! A definitions file replaces the last definitions only when it has changed.

use everview_server::Server;

use super::{Node, ORDERS};

const COUNTS: &str = "views.counts = { key = 'type', on.'*'.add.events = '1' }\n";

/// Starts the node again with a definitions file of this text, and returns its definitions.
fn restart_with(node: &mut Node, text: &str) -> String {
    let file = node.folder.path().join("given.toml");
    std::fs::write(&file, text).unwrap();
    node.running.take().unwrap().stop();
    let server = Server::new(node.folder.path()).listen(([127, 0, 0, 1], 0).into());
    node.running = Some(server.definitions(file).start().unwrap());
    node.text("/definitions")
}

#[test]
fn a_file_that_has_not_changed_leaves_later_definitions_alone() {
    let mut node = Node::start();
    assert_eq!(restart_with(&mut node, COUNTS), COUNTS);
    assert_eq!(node.put("/definitions", ORDERS).0, 202);

    assert_eq!(restart_with(&mut node, COUNTS), ORDERS);
    node.restart();
    assert_eq!(restart_with(&mut node, COUNTS), ORDERS);

    let changed = format!("{COUNTS}# again\n");
    assert_eq!(restart_with(&mut node, &changed), changed);
    assert_eq!(restart_with(&mut node, COUNTS), COUNTS);
}
