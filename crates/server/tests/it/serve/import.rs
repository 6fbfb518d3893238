//! `everview import`, `backup` and `verify` with data folders and running nodes.

mod files;
mod keys;
mod logs;
mod messages;
mod moment;
mod proxy;
mod repair;
mod secrets;
mod verify;

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use everview_core::orders::Orders;
use everview_server::Server;
use serde_json::Value;
use tempfile::TempDir;
use ureq::Agent;

use super::{Node, ORDERS, event};

/// A folder with data folders, files and keys.
struct Site(TempDir);

impl Site {
    fn new() -> Self {
        Self(tempfile::tempdir().unwrap())
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn write(&self, name: &str, content: impl AsRef<[u8]>) {
        fs::write(self.path(name), content).unwrap();
    }

    fn command(&self, line: &str) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_everview"));
        command.current_dir(&self.0).args(line.split(' '));
        command
    }

    /// Runs a command, and checks its exit code and a part of its messages.
    #[track_caller]
    fn expect(&self, line: &str, code: i32, part: &str) {
        let output = self.command(line).output().unwrap();
        let said = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.code() == Some(code) && said.contains(part), "{line}: {output:?}");
    }

    #[track_caller]
    fn run(&self, line: &str) {
        self.expect(line, 0, "");
    }

    fn start(&self, data: &str) -> Node {
        self.start_with(data, |server| server)
    }

    fn start_encrypted(&self, data: &str, keys: &str) -> Node {
        self.start_with(data, |server| server.log_keys(self.path(keys)))
    }

    fn start_with(&self, data: &str, settings: impl FnOnce(Server) -> Server) -> Node {
        let server = Server::new(self.path(data)).listen(([127, 0, 0, 1], 0).into());
        let running = settings(server.commands(|bus| bus.register(Orders).unwrap())).start();
        let agent = Agent::config_builder().http_status_as_error(false).build().into();
        Node { running: Some(running.unwrap()), agent, folder: tempfile::tempdir().unwrap() }
    }
}

fn item(stream: &str, id: &str, data: &str) -> String {
    event(id, "ItemAdded", data).replace("o-1", stream)
}

fn add(node: &Node, stream: &str, id: &str) {
    assert_eq!(node.post("/events", &item(stream, id, r#"{"price":7}"#)).0, 201);
}

/// Places an order with an idempotency key. A second order in a stream is rejected.
fn place(node: &Node, stream: &str, key: &str) -> (u16, Value) {
    let path = format!("/commands/PlaceOrder?stream={stream}");
    let body = r#"{"customer":"Ada","region":"north"}"#;
    node.post_with(&path, body, |request| request.header("idempotency-key", key))
}

/// Gives a node definitions, events, and the answers to an accepted and a rejected command.
fn fill(node: &Node) -> [(u16, Value); 2] {
    assert_eq!(node.put("/definitions", ORDERS).0, 202);
    add(node, "o-1", "1");
    let answers = [place(node, "o-2", "accepted"), place(node, "o-2", "rejected")];
    assert_eq!(answers.each_ref().map(|answer| answer.0), [200, 422]);
    add(node, "o-3", "2");
    answers
}

/// Checks that a node has all that [`fill`] has given another one.
#[track_caller]
fn assert_filled(node: &Node, events: &str, answers: &[(u16, Value); 2]) {
    assert!(node.text("/events").starts_with(events));
    assert_eq!(node.text("/definitions"), ORDERS);
    assert_eq!(&[place(node, "o-2", "accepted"), place(node, "o-2", "rejected")], answers);
    // Only a stored answer knows that the key of a rejected command is taken.
    assert_ne!(place(node, "o-free", "rejected").0, 200);
    assert_eq!(node.post("/events", &item("o-1", "1", r#"{"price":7}"#)).0, 200);
}
