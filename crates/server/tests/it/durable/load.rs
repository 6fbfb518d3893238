//! Clients that send events, and followers that check that they miss none.

use std::io::{BufRead as _, BufReader};
use std::sync::mpsc::Sender;

use serde_json::{Value, json};
use ureq::Agent;

/// The most events in a request.
const LARGEST_GROUP: u64 = 20;

/// A client that sends numbered events to a stream of its own. It repeats those that were not
/// acknowledged.
pub(crate) struct Source {
    pub(crate) stream: String,
    /// The acknowledged position of each event so far.
    pub(crate) positions: Vec<u64>,
}

impl Source {
    pub(crate) fn new(number: usize) -> Self {
        Self { stream: format!("source-{number}"), positions: Vec::new() }
    }

    /// Sends events until the node is gone. Reports how many were acknowledged by each answer.
    pub(crate) fn send(&mut self, address: &str, taken: &Sender<usize>) {
        let agent = Agent::new_with_defaults();
        loop {
            let done = self.positions.len() as u64;
            let events: Vec<_> =
                (done..=done + done % LARGEST_GROUP).map(|n| self.event(n)).collect();
            let request = agent.post(format!("{address}/events")).content_type("application/json");
            let Ok(mut response) = request.send(Value::from(events).to_string()) else { return };
            let Ok(answer) = response.body_mut().read_to_string() else { return };
            let answer: Value = serde_json::from_str(&answer).unwrap();
            let positions = answer["positions"].as_array().unwrap().iter();
            let before = self.positions.len();
            self.positions.extend(positions.map(|position| position.as_u64().unwrap()));
            // The test may have stopped counting.
            let _ = taken.send(self.positions.len() - before);
        }
    }

    fn event(&self, number: u64) -> Value {
        json!({
            "specversion": "1.0",
            "id": format!("{}-{number}", self.stream),
            "source": "/load",
            "type": "Counted",
            "subject": self.stream,
            "data": { "number": number },
        })
    }
}

/// A follower that continues after its cursor when it connects again.
#[derive(Default)]
pub(crate) struct Follower {
    cursor: String,
    /// The position of its last event.
    pub(crate) position: u64,
}

impl Follower {
    /// Follows the log until the node is gone. Each event must be the next one.
    pub(crate) fn follow(&mut self, address: &str) {
        let agent = Agent::new_with_defaults();
        let request = agent.get(format!("{address}/events")).header("accept", "text/event-stream");
        let request = request.header("last-event-id", &self.cursor);
        let Ok(response) = request.call() else { return };
        let lines = BufReader::new(response.into_body().into_reader()).lines();
        // A killed node may leave the last line incomplete.
        let mut cursor = String::new();
        for line in lines.map_while(Result::ok) {
            assert_ne!(line, "event: rewind", "what was sent was in the log");
            if let Some(id) = line.strip_prefix("id: ") {
                id.clone_into(&mut cursor);
            } else if line.is_empty() && !cursor.is_empty() {
                let position = cursor.rsplit('.').next().unwrap().parse().unwrap();
                assert_eq!(self.position + 1, position);
                self.cursor = std::mem::take(&mut cursor);
                self.position = position;
            }
        }
    }
}
