//! Sends HTTP requests to a node with a log on disk.

mod attachments;
mod bad_input;
mod binding;
mod boards;
mod budget;
mod changes;
mod commands;
mod conditions;
mod erasure;
mod events;
mod following;
mod guard;
mod http2;
mod import;
mod inquiry;
mod interface;
mod limited;
mod logins;
mod memory;
mod odd_events;
mod origins;
mod pages;
mod reactions;
mod releases;
mod rows;
mod rules;
mod scans;
mod slow;
mod stale;
mod status;
mod times;
mod transactions;
mod upcasters;
mod views;
mod views_file;

use std::io::{BufRead, BufReader};
use std::path::Path;

use everview_client::Running;
use everview_server::Server;
use serde_json::Value;
use tempfile::TempDir;
use ureq::http::Response;
use ureq::{Agent, Body, RequestBuilder, typestate::WithBody};

const ORDERS: &str = r#"
[views.orders]
key = "subject"
[views.orders.on.OrderPlaced]
set = { region = "data.region" }
[views.orders.on.ItemAdded]
add = { total = "data.price" }
"#;

/// A node in a temporary folder.
struct Node {
    running: Option<Running>,
    agent: Agent,
    folder: TempDir,
}

impl Node {
    fn start() -> Self {
        let node = Self::without_definitions();
        assert_eq!(node.put("/definitions", ORDERS).0, 202);
        node
    }

    fn without_definitions() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let running = Some(serve(folder.path()));
        let agent = Agent::config_builder().http_status_as_error(false).build().into();
        Self { running, agent, folder }
    }

    /// Stops the node and starts another one with the same log.
    fn restart(&mut self) {
        self.running.take().unwrap().stop();
        self.running = Some(serve(self.folder.path()));
    }

    /// Stops the node and starts another one with the same log and these settings.
    fn restart_with(&mut self, settings: impl FnOnce(Server) -> Server) {
        self.running.take().unwrap().stop();
        let server = Server::new(self.folder.path()).listen(([127, 0, 0, 1], 0).into());
        self.running = Some(settings(server).start().unwrap());
    }

    fn address(&self, path: &str) -> String {
        format!("http://{}{path}", self.running.as_ref().unwrap().address())
    }

    fn get(&self, path: &str) -> (u16, Value) {
        read(self.agent.get(self.address(path)).call().unwrap())
    }

    fn text(&self, path: &str) -> String {
        let mut response = self.agent.get(self.address(path)).call().unwrap();
        assert_eq!(response.status(), 200, "{path}");
        response.body_mut().read_to_string().unwrap()
    }

    fn put(&self, path: &str, body: &str) -> (u16, Value) {
        read(self.agent.put(self.address(path)).send(body).unwrap())
    }

    fn post(&self, path: &str, body: &str) -> (u16, Value) {
        self.post_with(path, body, |request| request.content_type("application/json"))
    }

    fn post_with(
        &self,
        path: &str,
        body: &str,
        with: impl FnOnce(RequestBuilder<WithBody>) -> RequestBuilder<WithBody>,
    ) -> (u16, Value) {
        read(with(self.agent.post(self.address(path))).send(body).unwrap())
    }

    /// Follows an address. Returns the name, id and data of each server-sent event. One without a
    /// name is a `message`.
    fn follow(&self, path: &str) -> impl Iterator<Item = (String, String, String)> + use<> {
        let request = self.agent.get(self.address(path)).header("accept", "text/event-stream");
        let response = request.call().unwrap();
        assert_eq!(response.status(), 200, "{path}");
        let mut lines = BufReader::new(response.into_body().into_reader()).lines();
        std::iter::from_fn(move || {
            let mut name = "message".to_owned();
            let mut id = String::new();
            let mut data = String::new();
            loop {
                let line = lines.next()?.ok()?;
                match line.split_once(": ") {
                    Some(("event", value)) => name = value.into(),
                    Some(("id", value)) => id = value.into(),
                    Some(("data", value)) => data = value.into(),
                    _ if data.is_empty() => {}
                    _ => return Some((name, id, data)),
                }
            }
        })
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        if let Some(running) = self.running.take() {
            running.stop();
        }
    }
}

fn serve(folder: &Path) -> Running {
    use everview_core::orders::Orders;

    let server = Server::new(folder).listen(([127, 0, 0, 1], 0).into());
    server.commands(|bus| bus.register(Orders).unwrap()).start().unwrap()
}

fn read(mut response: Response<Body>) -> (u16, Value) {
    let text = response.body_mut().read_to_string().unwrap();
    (response.status().as_u16(), serde_json::from_str(&text).unwrap_or(Value::String(text)))
}

/// Returns a `CloudEvent` of the stream `o-1`.
fn event(id: &str, event_type: &str, data: &str) -> String {
    format!(
        r#"{{"specversion":"1.0","id":"{id}","source":"/shop","type":"{event_type}","subject":"o-1","data":{data}}}"#
    )
}
