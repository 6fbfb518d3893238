//! Runs `everview serve` as an operator does: with variables, files and signals, and an eye on its log.

mod check;
mod deploy;
mod example;
mod lines;
#[cfg(target_os = "linux")]
mod memory;
mod settings;

use std::io::{BufRead as _, BufReader};
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use std::{fs, thread};

use serde_json::{Value, json};
use tempfile::TempDir;
use ureq::Agent;

const VIEWS: &str =
    "[views.cards]\nkey = 'subject'\n[views.cards.on.Paid]\nadd = { sum = 'data.n' }\n";

/// The folder in which commands run.
struct Machine(TempDir);

impl Machine {
    fn new() -> Self {
        Self(tempfile::tempdir().unwrap())
    }

    fn write(&self, name: &str, text: &str) {
        let file = self.0.path().join(name);
        let new = self.0.path().join("new");
        fs::create_dir_all(file.parent().unwrap()).unwrap();
        fs::write(&new, text).unwrap();
        fs::rename(new, file).unwrap();
    }

    fn has(&self, name: &str) -> bool {
        self.0.path().join(name).exists()
    }

    /// Returns the command for a line such as `NAME=value serve --check`. Its default folder is `everview`.
    fn command(&self, line: &str) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_everview"));
        command.current_dir(&self.0).env_clear().env("HOME", self.0.path());
        command.env("XDG_DATA_HOME", self.0.path()).env("EVERVIEW_LISTEN", "127.0.0.1:0");
        for word in line.split_whitespace() {
            match word.split_once('=') {
                Some((name, value)) if !name.starts_with('-') => command.env(name, value),
                _ => command.arg(word),
            };
        }
        command
    }

    /// Returns the exit code, and all output.
    fn run(&self, line: &str) -> (i32, String) {
        let output = self.command(line).output().unwrap();
        let said = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        (output.status.code().unwrap(), said)
    }

    fn serve(&self, line: &str) -> Node {
        let mut process = self.command(line).stderr(Stdio::piped()).spawn().unwrap();
        let lines = BufReader::new(process.stderr.take().unwrap()).lines().map_while(Result::ok);
        let said = Arc::new(Mutex::new(Vec::new()));
        let heard = Arc::clone(&said);
        let reader = thread::spawn(move || lines.for_each(|line| heard.lock().unwrap().push(line)));
        let agent = Agent::config_builder().http_status_as_error(false).build().into();
        let mut node = Node { process, said, reader: Some(reader), agent, address: String::new() };
        let address = |line: &String| match serde_json::from_str::<Value>(line) {
            Ok(line) => line["address"].as_str().map(str::to_owned),
            Err(_) => Some(line.strip_prefix("everview: http")?.split([' ', '/']).nth(2)?.into()),
        };
        node.address =
            node.until("the start", || node.said.lock().unwrap().iter().find_map(address));
        node
    }
}

struct Node {
    process: Child,
    said: Arc<Mutex<Vec<String>>>,
    reader: Option<thread::JoinHandle<()>>,
    agent: Agent,
    address: String,
}

impl Drop for Node {
    fn drop(&mut self) {
        let _ = self.process.kill();
        self.process.wait().unwrap();
    }
}

impl Node {
    fn until<T>(&self, what: &str, mut look: impl FnMut() -> Option<T>) -> T {
        let start = Instant::now();
        loop {
            if let Some(found) = look() {
                return found;
            }
            let is_late = Duration::from_mins(1) < start.elapsed();
            assert!(!is_late, "waited in vain for {what}: {:#?}", self.said.lock().unwrap());
            thread::sleep(Duration::from_millis(10));
        }
    }

    /// Returns the first line with a text, when there is one.
    fn says(&self, text: &str) -> String {
        self.until(text, || self.said.lock().unwrap().iter().find(|it| it.contains(text)).cloned())
    }

    fn signal(&self, name: &str) {
        let kill = format!("kill -{name} {}", self.process.id());
        assert!(Command::new("sh").args(["-c", &kill]).status().unwrap().success());
    }

    /// Stops the node, and returns all of its lines.
    fn stop(mut self) -> Vec<String> {
        self.signal("TERM");
        assert!(self.process.wait().unwrap().success());
        self.reader.take().unwrap().join().unwrap();
        self.said.lock().unwrap().clone()
    }

    fn get(&self, path: &str) -> (u16, String) {
        let mut answer = self.agent.get(format!("http://{}{path}", self.address)).call().unwrap();
        (answer.status().as_u16(), answer.body_mut().read_to_string().unwrap())
    }

    fn post(&self, path: &str, body: &Value) -> u16 {
        let request = self.agent.post(format!("http://{}{path}", self.address));
        request.content_type("application/json").send(body.to_string()).unwrap().status().as_u16()
    }

    fn pay(&self, stream: &str, n: impl Into<Value>) -> u16 {
        let event = json!({ "specversion": "1.0", "id": stream, "source": "/s", "type": "Paid", "data": { "n": n.into() } });
        self.post(&format!("/streams/{stream}/events"), &event)
    }

    fn metric(&self, name: &str) -> Option<f64> {
        let text = self.get("/metrics").1;
        text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' ')?.parse().ok())
    }
}
