//! Runs the `everview` command and ends it in different ways.

mod backup;
mod killed;
mod load;
mod traces;

use std::io::{BufRead as _, BufReader};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::thread;

use serde_json::Value;
use ureq::Agent;

/// A running `everview serve`. Dropping it kills the process.
struct Node {
    process: Child,
    /// Such as `http://127.0.0.1:4300`.
    address: String,
    agent: Agent,
}

/// Kills the process at once, whatever it is doing.
impl Drop for Node {
    fn drop(&mut self) {
        self.process.kill().unwrap();
        self.process.wait().unwrap();
    }
}

/// Returns the command, without arguments.
fn everview() -> Command {
    Command::new(env!("CARGO_BIN_EXE_everview"))
}

impl Node {
    fn start(folder: &Path) -> Self {
        Self::start_with(everview(), folder)
    }

    fn start_with(mut command: Command, folder: &Path) -> Self {
        command.args(["serve", "--listen", "127.0.0.1:0", "--data"]).arg(folder);
        let mut process = command.stderr(Stdio::piped()).spawn().unwrap();
        let mut lines =
            BufReader::new(process.stderr.take().unwrap()).lines().map_while(Result::ok);
        let address = lines.by_ref().find_map(|line| {
            let address = &line[line.find("http://")?..];
            Some(address.split_whitespace().next()?.trim_end_matches('/').to_owned())
        });
        let address = address.expect("a node prints its address when it starts");
        // Its standard error must be read, or the node would wait when the pipe is full.
        thread::spawn(|| lines.for_each(|line| println!("{line}")));
        let agent = Agent::config_builder().http_status_as_error(false).build().into();
        Self { process, address, agent }
    }

    fn text(&self, path: &str) -> String {
        let mut response = self.agent.get(format!("{}{path}", self.address)).call().unwrap();
        assert_eq!(response.status(), 200, "{path}");
        let body = response.body_mut().with_config().limit(1 << 30);
        body.read_to_string().unwrap()
    }

    fn json(&self, path: &str) -> Value {
        serde_json::from_str(&self.text(path)).unwrap()
    }
}
