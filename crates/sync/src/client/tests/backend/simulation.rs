//! Tabs that share their commands, with a backend that is slow, loses messages and loses the end of its log.
//!
//! After every step, each command that writes events shows exactly once. In the end no command
//! waits, and all logs are equal.

use std::collections::{BTreeMap, BTreeSet};

use everview_core::Rng;

use super::*;

/// Time passes in ticks. Commands and faults end early, so that the tabs can settle.
const TICK_MS: i64 = 100;
const BUSY_TICKS: u64 = 500;
const ALL_TICKS: u64 = 1_500;

const PAGE_EVENTS: usize = 4;

#[derive(Debug, Clone, Copy, Default)]
struct Scenario {
    tabs: usize,
    has_keys: bool,
    has_faults: bool,
}

/// What the backend does with a command.
#[derive(Clone, Copy)]
enum Effect {
    /// It writes two events to this stream. The tabs expect them in `a`.
    Events(&'static str),
    HiddenEvent,
    Nothing,
    Rejection,
}

struct LoggedEvent {
    id: u64,
    /// The ticket of its command, or 0.
    ticket: u64,
    /// None if the tabs may not read it.
    stream: Option<&'static str>,
}

/// A message from or to a tab.
enum Message {
    Call(BackendCall),
    Result(BackendInput),
    Failure(u64),
    /// The commands that were in the shared storage when the tab read it.
    Stored(BTreeSet<u64>),
}

struct World {
    scenario: Scenario,
    seed: u64,
    rng: Rng,
    tick: u64,
    tabs: Vec<Tab>,
    /// The commands that each tab has sent.
    sent: Vec<BTreeSet<u64>>,
    stored: BTreeSet<u64>,
    effects: BTreeMap<u64, Effect>,
    /// The messages with their tabs, by the tick of their arrival.
    network: BTreeMap<u64, Vec<(usize, Message)>>,
    log: Vec<LoggedEvent>,
    /// The commands whose events a failover has lost.
    lost: BTreeSet<u64>,
}

impl World {
    fn new(scenario: Scenario, seed: u64) -> Self {
        let mut tabs: Vec<_> = (0..scenario.tabs).map(|at| Tab::new(seed + at as u64)).collect();
        for tab in &mut tabs {
            tab.client.be_patient();
        }
        Self {
            scenario,
            seed,
            rng: Rng::new(seed),
            tick: 0,
            tabs,
            sent: vec![BTreeSet::new(); scenario.tabs],
            stored: BTreeSet::new(),
            effects: BTreeMap::new(),
            network: BTreeMap::new(),
            log: Vec::new(),
            lost: BTreeSet::new(),
        }
    }

    fn run(mut self) {
        while self.tick < ALL_TICKS {
            self.tick += 1;
            for at in 0..self.tabs.len() {
                let tab = &mut self.tabs[at];
                tab.now += TICK_MS;
                if tab.client.until().millis() <= tab.now {
                    self.step(at, |tab| tab.step(ClientInput::Tick));
                }
            }
            for (at, message) in self.network.remove(&self.tick).unwrap_or_default() {
                self.deliver(at, message);
            }
            if self.tick < BUSY_TICKS {
                self.act();
            }
        }
        let visible = self.log.iter().filter(|event| event.stream.is_some());
        let ids: Vec<_> = visible.map(|event| event.id.to_string()).collect();
        for (tab, sent) in self.tabs.iter().zip(&self.sent) {
            assert_eq!(tab.decided.len(), sent.len(), "a command waits: seed {}", self.seed);
            assert_eq!(tab.ids(), ids, "the logs differ: seed {}", self.seed);
            assert_eq!(tab.client.status(), Status::Live, "seed {}", self.seed);
        }
    }

    fn act(&mut self) {
        use Effect::{Events, HiddenEvent, Nothing, Rejection};
        if self.below(25) == 0 {
            let effect = [Events("a"), Events("b"), HiddenEvent, Nothing, Rejection][self.below(5)];
            self.effects.insert(self.tick, effect);
            self.stored.insert(self.tick);
            for at in 0..self.tabs.len() {
                self.post(at, Message::Stored(self.stored.clone()));
            }
        }
        if self.below(20) == 0 {
            let stream = [Some("a"), Some("b"), None][self.below(3)];
            self.write(0, stream);
        }
        if self.is_fault(200) {
            let length = self.log.len().saturating_sub(self.below(6));
            let tickets: BTreeSet<_> = self.log.drain(length..).map(|it| it.ticket).collect();
            // The events of a command are lost together.
            self.log.pop_if(|event| tickets.contains(&event.ticket) && event.ticket != 0);
            self.lost.extend(tickets);
        }
    }

    fn below(&mut self, limit: u64) -> usize {
        self.rng.below(limit).try_into().unwrap()
    }

    fn is_fault(&mut self, one_in: u64) -> bool {
        self.scenario.has_faults && self.tick < BUSY_TICKS && self.below(one_in) == 0
    }

    /// Sends a message, which may be late or get lost.
    fn post(&mut self, at: usize, message: Message) {
        let limit = if self.is_fault(10) { 40 } else { 3 };
        let arrival = self.tick + 1 + self.rng.below(limit);
        if !self.is_fault(40) {
            self.network.entry(arrival).or_default().push((at, message));
        }
    }

    fn deliver(&mut self, at: usize, message: Message) {
        match message {
            Message::Call(call) => {
                let failure = Message::Failure(call.request());
                let Some(result) = self.serve(call) else { return };
                let response = if self.is_fault(8) { failure } else { Message::Result(result) };
                self.post(at, response);
            }
            Message::Result(input) => self.step(at, |tab| tab.receive(input)),
            Message::Failure(request) => {
                self.step(at, |tab| tab.step(ClientInput::End { request, error: Some("reset") }));
            }
            Message::Stored(tickets) => {
                for ticket in tickets {
                    if self.sent[at].insert(ticket) {
                        self.step(at, |tab| tab.send(ticket));
                    }
                }
            }
        }
    }

    fn serve(&mut self, call: BackendCall) -> Option<BackendInput> {
        match call {
            BackendCall::Pull { request, after } => {
                let text = self.page_after(after.map_or(0, |cursor| cursor.parse().unwrap()));
                Some(BackendInput::Pulled { request, page: EventPage::from_json(&text) })
            }
            BackendCall::Push { request, ticket, .. } => {
                Some(BackendInput::Pushed { request, outcome: self.decide(ticket) })
            }
            BackendCall::Listen { .. } | BackendCall::Start { .. } | BackendCall::List { .. } => {
                None
            }
        }
    }

    fn page_after(&self, cursor: usize) -> String {
        let key = if self.scenario.has_keys { "commandKey" } else { "note" };
        let mut events = (1..).zip(&self.log).skip(cursor).filter_map(|(cursor, event)| {
            let LoggedEvent { id, ticket, stream } = *event;
            let envelope = format!(r#""id":"{id}","type":"Added","subject":"{}""#, stream?);
            Some(format!(r#"{{{envelope},"cursor":{cursor},"{key}":"k{ticket}","data":{ticket}}}"#))
        });
        let first: Vec<_> = events.by_ref().take(PAGE_EVENTS).collect();
        page(&first, events.next().is_some())
    }

    fn decide(&mut self, ticket: u64) -> PushOutcome {
        let is_new = self.log.iter().all(|event| event.ticket != ticket);
        match self.effects[&ticket] {
            Effect::Rejection => return PushOutcome::Rejected("no".into()),
            Effect::Events(stream) if is_new => {
                (0..2).for_each(|_| self.write(ticket, Some(stream)));
            }
            Effect::HiddenEvent if is_new => self.write(ticket, None),
            _ => {}
        }
        PushOutcome::Accepted
    }

    fn write(&mut self, ticket: u64, stream: Option<&'static str>) {
        self.log.push(LoggedEvent { id: self.rng.next_u64(), ticket, stream });
        for at in 0..self.tabs.len() {
            self.post(at, Message::Result(BackendInput::Changed));
        }
    }

    /// Runs a step of a tab, sends its calls, and checks what it shows.
    fn step(&mut self, at: usize, step: impl FnOnce(&mut Tab)) {
        step(&mut self.tabs[at]);
        for call in std::mem::take(&mut self.tabs[at].calls) {
            self.post(at, Message::Call(call));
        }
        let tab = &self.tabs[at];
        for (ticket, outcome) in &tab.decided {
            let is_rejected = matches!(self.effects[ticket], Effect::Rejection);
            assert_eq!(matches!(outcome, Outcome::Rejected(_)), is_rejected, "seed {}", self.seed);
            self.stored.remove(ticket);
        }
        // A load shows page by page.
        if tab.client.phase() != Phase::Following {
            return;
        }
        let events = tab.engine.log().after(Position::START);
        let shown: Vec<u64> = events.map(|event| event.data.parse().unwrap()).collect();
        for ticket in &self.sent[at] {
            let count = shown.iter().filter(|it| *it == ticket).count();
            let is_decided = tab.decided.iter().any(|(decided, _)| decided == ticket);
            let is_right = match self.effects[ticket] {
                Effect::Events(_) => count == 2 || count == 0 && self.lost.contains(ticket),
                _ => count == if is_decided { 0 } else { 2 },
            };
            assert!(is_right, "command {ticket} shows {count} events: seed {}", self.seed);
        }
    }
}

fn simulate(scenario: Scenario) {
    let seeds = if std::env::var_os("EVERVIEW_FULL").is_some() { 1_000 } else { 20 };
    for seed in 0..seeds {
        World::new(scenario, seed).run();
    }
}

#[test]
fn with_keys_two_tabs_show_each_command_once_in_spite_of_faults() {
    simulate(Scenario { tabs: 2, has_keys: true, has_faults: true });
}

#[test]
fn without_keys_one_tab_of_a_timely_backend_shows_each_command_once() {
    simulate(Scenario { tabs: 1, ..Scenario::default() });
}
