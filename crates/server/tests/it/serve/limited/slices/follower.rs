//! The project's own client, driven by threads.

use std::collections::BTreeSet;
use std::io::Read as _;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread;
use std::time::{Duration, Instant};

use everview_core::{Engine, Position, Timestamp};
use everview_sync::client::{AnswerHead, Client, ClientInput, ClientOutput, Fetch, Status, Target};
use everview_sync::definitions;
use ureq::Agent;

enum Heard {
    Head(u16, String),
    Bytes(Vec<u8>),
    End,
}

/// A part of an answer, with the number of its request.
type Message = (u64, Heard);

pub(super) struct Follower {
    pub(super) client: Client,
    pub(super) engine: Engine,
    pub(super) token: String,
    /// All bytes that it was sent, and the methods and addresses that it asked for.
    pub(super) bytes: String,
    pub(super) asked: Vec<String>,
    /// A text that is replaced once on the way.
    pub(super) change: Option<(&'static str, &'static str)>,
    open: BTreeSet<u64>,
    line: (Sender<Message>, Receiver<Message>),
    start: Instant,
}

impl Follower {
    pub(super) fn new(address: String, token: String) -> Self {
        let mut target = Target::nodes(vec![address]);
        target.may_be_other = true;
        Self {
            client: Client::new(target, 1, Timestamp::from_millis(0)),
            engine: Engine::default(),
            token,
            bytes: String::new(),
            asked: Vec::new(),
            change: None,
            open: BTreeSet::new(),
            line: channel(),
            start: Instant::now(),
        }
    }

    /// Returns the ids of its events.
    pub(super) fn ids(&self) -> Vec<String> {
        self.engine.log().after(Position::START).map(|event| event.id.into()).collect()
    }

    /// Runs until it is live with these events.
    pub(super) fn reach(&mut self, ids: &[&str]) {
        self.run_until(|own| own.client.status() == Status::Live && own.ids() == ids);
    }

    pub(super) fn run_until(&mut self, is_reached: impl Fn(&Self) -> bool) {
        let start = Instant::now();
        while !is_reached(self) {
            let problem = self.client.problem();
            assert!(start.elapsed().as_secs() < 30, "{problem:?} {:?}\n{}", self.ids(), self.bytes);
            match self.line.1.recv_timeout(Duration::from_millis(5)) {
                Ok((request, heard)) if self.open.contains(&request) => self.hear(request, heard),
                _ => self.step(ClientInput::Tick),
            }
        }
    }

    /// Loses its connections. It asks again only when it runs the next time.
    pub(super) fn go_away(&mut self) {
        for request in std::mem::take(&mut self.open) {
            let input = ClientInput::End { request, error: Some("no route") };
            self.client.step(self.now(), input);
        }
    }

    fn now(&self) -> Timestamp {
        Timestamp::from_millis(self.start.elapsed().as_millis().try_into().unwrap())
    }

    fn hear(&mut self, request: u64, heard: Heard) {
        match heard {
            Heard::Head(status, headers) => {
                let answer = AnswerHead { status, headers: &headers };
                self.step(ClientInput::Head { request, head: answer });
            }
            Heard::Bytes(mut bytes) => {
                let text = String::from_utf8_lossy(&bytes).into_owned();
                if let Some((from, to)) = self.change.take_if(|(from, _)| text.contains(*from)) {
                    bytes = text.replacen(from, to, 1).into();
                }
                self.bytes.push_str(&text);
                self.step(ClientInput::Bytes { request, bytes: &bytes });
            }
            Heard::End => self.step(ClientInput::End { request, error: None }),
        }
    }

    fn step(&mut self, input: ClientInput<'_>) {
        self.client.step(self.now(), input);
        while self.client.has_news() {
            self.client.apply(&mut self.engine).unwrap();
            self.engine.seek(self.engine.head());
        }
        self.client.compare(&self.engine);
        while let Some(output) = self.client.next_output() {
            match output {
                ClientOutput::Fetch(fetch) => self.fetch(fetch),
                ClientOutput::Abort(request) => drop(self.open.remove(&request)),
                ClientOutput::Opened { definitions, .. } | ClientOutput::Redefined(definitions) => {
                    self.engine.define(&definitions::parse(&definitions).unwrap()).unwrap();
                }
                _ => {}
            }
        }
    }

    fn fetch(&mut self, Fetch { request, address, headers, body, .. }: Fetch) {
        let method = if body.is_some() { "POST" } else { "GET" };
        self.asked.push(format!("{method} {address}"));
        let mut asking = ureq::http::Request::builder().method(method).uri(address);
        for (name, value) in headers {
            asking = asking.header(name, value);
        }
        let asking = asking.header("authorization", format!("Bearer {}", self.token));
        let asking = asking.body(body.unwrap_or_default()).unwrap();
        let line = self.line.0.clone();
        thread::spawn(move || {
            let agent: Agent = Agent::config_builder().http_status_as_error(false).build().into();
            let tell = |heard| line.send((request, heard)).is_ok();
            if let Ok(answer) = agent.run(asking) {
                let headers = answer.headers().iter();
                let lines = headers.map(|(name, it)| format!("{name}: {}", it.to_str().unwrap()));
                tell(Heard::Head(answer.status().as_u16(), lines.collect::<Vec<_>>().join("\n")));
                let mut body = answer.into_body().into_reader();
                let mut bytes = vec![0; 1 << 16];
                while let Ok(count @ 1..) = body.read(&mut bytes)
                    && tell(Heard::Bytes(bytes[..count].to_vec()))
                {}
            }
            tell(Heard::End);
        });
        self.open.insert(request);
        self.client.step(self.now(), ClientInput::Sent { request });
    }
}
