//! Kills a node again and again while clients send events and follow it.

use std::collections::HashMap;
use std::sync::mpsc::channel;
use std::{env, thread};

use everview_core::{Engine, Format, Limits, Mapping, Reader, Rng};
use everview_sync::definitions;
use serde_json::Value;

use super::Node;
use super::load::{Follower, Source};

/// The events that the log must have. It is extended after every restart.
struct Truth {
    engine: Engine,
    reader: Reader,
    /// The number of events in each stream.
    counts: HashMap<String, usize>,
}

impl Truth {
    fn new(node: &Node) -> Self {
        let mut engine = Engine::default();
        let definitions = definitions::parse(&node.text("/definitions")).unwrap();
        engine.define(&definitions).unwrap();
        let mapping = Mapping::cloud_events();
        let reader = Reader::new(Format::Ndjson, &mapping, "log", Limits::default()).unwrap();
        Self { engine, reader, counts: HashMap::new() }
    }

    /// Reads the new events of the log. Each must be the next of its stream, at the position that
    /// its sender was told.
    fn read(&mut self, node: &Node, sources: &[Source]) {
        let head = self.engine.head().get();
        let events = node.text(&format!("/events?after={head}"));
        for (position, line) in (head + 1..).zip(events.lines()) {
            let event: Value = serde_json::from_str(line).unwrap();
            let stream = event["subject"].as_str().unwrap();
            let count = self.counts.entry(stream.into()).or_default();
            assert_eq!(event["data"]["number"], *count, "{line}");
            let source = sources.iter().find(|source| source.stream == stream).unwrap();
            if let Some(acknowledged) = source.positions.get(*count) {
                assert_eq!(*acknowledged, position, "{line}");
            }
            *count += 1;
        }
        for Source { stream, positions } in sources {
            let found = self.counts.get(stream).copied().unwrap_or_default();
            assert!(positions.len() <= found, "{} of {stream} were taken", positions.len());
        }
        self.engine.read(&mut self.reader, events.as_bytes());
    }
}

#[test]
fn a_killed_node_keeps_every_acknowledged_event_once() {
    let rounds = env::var("EVERVIEW_KILLS").map_or(20, |rounds| rounds.parse().unwrap());
    let folder = tempfile::tempdir().unwrap();
    let mut node = Node::start(folder.path());
    let mut truth = Truth::new(&node);
    let mut sources: Vec<_> = (0..6).map(Source::new).collect();
    let mut followers: Vec<_> = (0..10).map(|_| Follower::default()).collect();
    let mut rng = Rng::new(9);
    for round in 1..=rounds {
        let (sender, taken) = channel();
        let address = node.address.clone();
        thread::scope(|scope| {
            for source in &mut sources {
                let address = &address;
                let sender = sender.clone();
                scope.spawn(move || source.send(address, &sender));
            }
            for follower in &mut followers {
                scope.spawn(|| follower.follow(&address));
            }
            drop(sender);
            let mut left = usize::try_from(rng.between(1, 1_000)).unwrap();
            while left > 0 {
                left = left.saturating_sub(taken.recv().unwrap());
            }
            drop(node);
        });
        node = Node::start(folder.path());
        truth.read(&node, &sources);
        let views = node.json("/views");
        let head = truth.engine.head().get();
        assert_eq!(views["position"], head, "round {round}");
        assert_eq!(views["digest"], truth.engine.digest().to_string(), "round {round}");
        assert!(followers.iter().all(|follower| follower.position <= head), "round {round}");
    }
}
