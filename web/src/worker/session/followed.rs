//! The server that is followed.

use std::collections::VecDeque;

use everview_cluster::Health;
use everview_core::{DefineError, Digest, Engine, Limits, Position, Timestamp};
use everview_protocol::definitions::{self, DefinitionsError};
use everview_protocol::session::{
    CaughtUp, Condition, ConnectionState, DigestCheck, KnownCommand, NodeReport, Source, Told,
    Update,
};
use everview_protocol::wire::{LinkInput, Mirror, Pulse, Request};

use super::Session;
use crate::worker::cluster::News;
use crate::worker::opening::{LIMITS, Opened, OpeningError};

/// The shortest interruption that is reported, in milliseconds.
const NOTICEABLE: i64 = 1_000;

/// The time after an interruption until the reported head of the server's log is up to date, in
/// milliseconds.
const SETTLED: i64 = 1_000;

/// The time for which the end of an interruption is reported, in milliseconds.
const TOLD: i64 = 20_000;

/// The most positions whose digests are remembered.
const REMEMBERED: usize = 500;

/// The state of the connection to a server, without the network.
pub(super) struct Followed {
    /// The address of the node that is followed, or was followed last.
    url: String,
    /// The node that was left for it, and when.
    moved: Option<(String, Timestamp)>,
    mirror: Mirror,
    /// The definitions of the server's views.
    definitions: String,
    /// The time of the last input.
    now: Timestamp,
    /// The last position before the server was followed.
    first_head: Position,
    /// True once all events up to `first_head` have arrived.
    is_complete: bool,
    /// The current interruption.
    lost: Option<Lost>,
    /// The end of the last interruption, and its time.
    caught_up: Option<(CaughtUp, Timestamp)>,
    commands: Vec<KnownCommand>,
    /// The last problem with the network.
    problem: Option<String>,
    /// The reason why nothing more is read.
    stopped: Option<String>,
    check: Option<DigestCheck>,
    /// The latest positions of the views here with their digests. The server reports its own when
    /// more events have arrived already.
    digests: VecDeque<(Position, Digest)>,
    /// True if its definitions were read again since its views differ.
    has_asked: bool,
    told: Option<ConnectionState>,
}

/// An interruption.
struct Lost {
    since: Timestamp,
    /// The last position before the interruption, or an earlier one after a rewind.
    head: Position,
    rewound: Option<Position>,
    /// The time at which the server was heard again.
    back: Option<Timestamp>,
}

/// The reason why a server cannot be followed.
#[derive(Debug, thiserror::Error)]
pub(in crate::worker) enum FollowError {
    /// The definitions of its views cannot be read.
    #[error("its definitions are not understood: {0}")]
    Parse(#[from] DefinitionsError),
    /// Its views cannot be defined here.
    #[error("its views cannot be defined: {0}")]
    Define(#[from] DefineError),
}

impl Session {
    /// Opens the log of a server, given the definitions of its views and a position that they have
    /// reached. [`Session::hear_server`] adds the events.
    ///
    /// # Errors
    ///
    /// Returns an error if its views cannot be defined here.
    pub(in crate::worker) fn follow_server(
        &mut self,
        url: String,
        (text, first_head): (String, Position),
        now: Timestamp,
    ) -> Result<(), FollowError> {
        let mut engine = Engine::new(Limits { input_bytes: u64::MAX, ..LIMITS });
        engine.define(&definitions::parse(&text)?)?;
        let source = Source::Server { url: url.clone() };
        let definitions = text.clone();
        self.open(Opened { source, engine, definitions, forks: Vec::new(), is_stored: false });
        self.server = Some(Followed {
            mirror: Mirror::new(vec![url.clone()], now.millis().unsigned_abs(), now),
            url,
            definitions: text,
            now,
            first_head,
            is_complete: false,
            lost: None,
            moved: None,
            caught_up: None,
            commands: Vec::new(),
            problem: None,
            stopped: None,
            check: None,
            digests: VecDeque::new(),
            has_asked: false,
            told: None,
        });
        Ok(())
    }

    /// Returns the address of the server that is followed.
    pub(in crate::worker) fn server(&self) -> Option<&str> {
        self.server.as_ref().map(|server| &*server.url)
    }

    /// Sets the nodes to go on with when the server is lost. No event may have been read yet.
    pub(in crate::worker) fn note_nodes(&mut self, nodes: Vec<String>) {
        // Behind a balancer, the addresses of the nodes are not those that clients reach.
        if let Some(server) = self.server.as_mut().filter(|own| nodes.first() == Some(&own.url)) {
            server.mirror = Mirror::new(nodes, server.now.millis().unsigned_abs(), server.now);
        }
    }

    /// Returns the addresses of all nodes, the followed one first.
    pub(in crate::worker) fn nodes(&self) -> Vec<String> {
        let Some(server) = &self.server else { return Vec::new() };
        let others = server.mirror.link().addresses().iter().filter(|node| **node != server.url);
        [&server.url].into_iter().chain(others).cloned().collect()
    }

    /// Processes bytes from the server, or passed time. If events have to be requested anew,
    /// returns that request, which replaces the previous one.
    pub(in crate::worker) fn hear_server(
        &mut self,
        now: Timestamp,
        input: LinkInput<'_>,
    ) -> Option<Request> {
        let server = self.server.as_mut().filter(|server| server.stopped.is_none())?;
        server.now = now;
        let wanted = server.mirror.step(now, input);
        if server.mirror.has_news() {
            let engine = self.futures.root_mut();
            let before = (engine.log().base(), engine.position());
            let stopped = match server.mirror.apply(engine) {
                Ok(mirrored) => {
                    server.note_rewind(mirrored.rewound);
                    let news = mirrored.rewound.map_or(News::Events, News::Rewind);
                    let events = engine.head().get();
                    let kept = self.follow_log(before, news);
                    kept.err().map(|bytes| OpeningError::Full { events, bytes }.to_string())
                }
                Err(error) => Some(error.to_string()),
            };
            if let Some(server) = &mut self.server {
                server.stopped = stopped;
            }
        }
        let (engine, definitions) = (self.futures.root(), &self.definitions);
        if let Some(server) = &mut self.server {
            server.look();
            server.compare(engine, definitions);
        }
        wanted.open
    }

    /// Returns true each time that the server's views begin to differ from those here. It may have
    /// other definitions then.
    pub(in crate::worker) fn doubts_definitions(&mut self) -> bool {
        let Some(server) = &mut self.server else { return false };
        let differs = server.check.as_ref().is_some_and(|check| !check.is_equal());
        !std::mem::replace(&mut server.has_asked, differs) && differs
    }

    /// Takes over the definitions of the server, unless the user has defined other views here.
    pub(in crate::worker) fn note_definitions(&mut self, text: String) {
        let own = &self.definitions;
        let Some(server) = self.server.as_mut().filter(|server| server.definitions == *own) else {
            return;
        };
        if server.definitions != text {
            server.definitions.clone_from(&text);
            server.digests.clear();
            server.check = None;
            // If they cannot be read here, the views are no longer compared.
            let _ = self.define(text);
        }
    }

    /// Records the commands that the server accepts.
    pub(in crate::worker) fn note_commands(&mut self, commands: Vec<KnownCommand>) {
        if let Some(server) = &mut self.server {
            server.commands = commands;
        }
    }

    /// Records the last problem with the network, if there is one.
    pub(in crate::worker) fn note_problem(&mut self, problem: Option<String>) {
        if let Some(server) = &mut self.server {
            server.problem = problem;
        }
    }

    /// Sends the state of the connection to the page if it has changed.
    pub(super) fn tell_connection(&mut self) {
        let Some(server) = &mut self.server else { return };
        let state = server.state();
        if server.told.as_ref() != Some(&state) {
            self.outbox.push(Told::Update(Update::Connection(Box::new(state.clone()))));
            server.told = Some(state);
        }
    }
}

impl Lost {
    /// Returns the report of its end, if it was long enough or rewound the log.
    fn over(self, position: Position, now: Timestamp) -> Option<(CaughtUp, Timestamp)> {
        let after_ms = self.back?.millis_since(self.since);
        let caught_up = CaughtUp {
            events: position.get().saturating_sub(self.head.get()),
            after_ms: after_ms.unsigned_abs(),
            rewound: self.rewound.map(Position::get),
        };
        (NOTICEABLE <= after_ms || self.rewound.is_some()).then_some((caught_up, now))
    }
}

impl Followed {
    fn note_rewind(&mut self, rewound: Option<Position>) {
        if rewound.is_some() {
            self.digests.clear();
        }
        if let (Some(lost), Some(to)) = (&mut self.lost, rewound) {
            lost.head = lost.head.min(to);
            lost.rewound = Some(lost.rewound.map_or(to, |before| before.min(to)));
        }
    }

    /// Records interruptions and their ends.
    fn look(&mut self) {
        let link = self.mirror.link();
        let position = link.position();
        if let Some(node) = link.address().filter(|node| *node != self.url) {
            self.moved = Some((std::mem::replace(&mut self.url, node.into()), self.now));
        }
        let has_all = link.pulse().is_some_and(|pulse| pulse.head <= position);
        let (now, health) = (self.now, link.health(self.now));
        self.is_complete |= health == Health::Live && self.first_head <= position;
        match (health, &mut self.lost) {
            (Health::Live, None) => {}
            (Health::Live, Some(lost)) => {
                let back = *lost.back.get_or_insert(now);
                if has_all && SETTLED <= now.millis_since(back) {
                    self.caught_up = self.lost.take().and_then(|lost| lost.over(position, now));
                }
            }
            (_, Some(lost)) => lost.back = None,
            // Before the first events there is nothing to interrupt.
            (_, None) if !self.is_complete => {}
            (
                Health::Stale { since }
                | Health::Reconnecting { since }
                | Health::Restoring { since },
                None,
            ) => {
                self.lost = Some(Lost { since, head: position, rewound: None, back: None });
            }
        }
        let is_old = |at: Timestamp| TOLD < self.now.millis_since(at);
        self.caught_up.take_if(|(_, at)| is_old(*at));
        self.moved.take_if(|(_, at)| is_old(*at));
    }

    /// Compares the views with those of the server at a position that both have had.
    fn compare(&mut self, engine: &Engine, definitions: &str) {
        if self.definitions != definitions {
            self.check = None;
            self.digests.clear();
            return;
        }
        let here = engine.position();
        if self.is_complete && self.digests.back().is_none_or(|(last, _)| *last != here) {
            if self.digests.len() == REMEMBERED {
                self.digests.pop_front();
            }
            self.digests.push_back((here, engine.digest()));
        }
        let Some(pulse) = self.mirror.link().pulse() else { return };
        let known = self.digests.iter().rev().find(|(position, _)| *position == pulse.position);
        if let Some((position, digest)) = known {
            self.check = Some(DigestCheck {
                position: position.get(),
                views: digest.to_string(),
                log: pulse.digest.to_string(),
            });
        }
    }

    fn state(&self) -> ConnectionState {
        let link = self.mirror.link();
        let (condition, since) = match link.health(self.now) {
            _ if self.stopped.is_some() => (Condition::Stopped, None),
            Health::Live => (Condition::Live, None),
            Health::Stale { since } => (Condition::Silent, Some(since)),
            Health::Reconnecting { since } | Health::Restoring { since } => {
                (Condition::Reconnecting, Some(since))
            }
        };
        // While the server is heard, the time is left out, since it would change the state with
        // every message.
        let silent_ms = since.map_or(0, |since| self.now.millis_since(since));
        let problem = self.stopped.as_deref().or(link.problem()).or(self.problem.as_deref());
        ConnectionState {
            url: self.url.clone(),
            moved_from: self.moved.clone().map(|(node, _)| node),
            condition,
            heard_ms: since.map_or(0, Timestamp::millis),
            silent_s: silent_ms.unsigned_abs() / 1_000,
            is_complete: self.is_complete,
            caught_up: self.caught_up.map(|(caught_up, _)| caught_up),
            problem: problem.map(str::to_owned),
            node: link.pulse().map(report),
            commands: self.commands.clone(),
            check: self.check.clone(),
        }
    }
}

fn report(pulse: &Pulse) -> NodeReport {
    NodeReport {
        name: pulse.node.clone(),
        role: pulse.role.to_string(),
        epoch: pulse.epoch.get(),
        lineage: pulse.lineage.to_string(),
        head: pulse.head.get(),
        position: pulse.position.get(),
        digest: pulse.digest.to_string(),
    }
}
