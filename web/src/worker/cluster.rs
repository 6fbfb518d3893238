//! The simulated cluster, which is the source when no file is open.
//!
//! `Cluster` advances the simulator of `everview_cluster` by the real time that has passed, and
//! feeds the events of the first client, or of one region, into the page's engine. A second engine
//! folds the cluster's own log, so that the page can compare both digests. `chaos` records the
//! injected steps as a script, and `past` records states of the cluster for the time bar.

mod chaos;
mod conflicts;
mod incident;
mod past;
mod reader;
mod seen;
mod sla;
mod world;

use everview_cluster::sim::{Script, ScriptProblem, Simulation, Step, Work};
use everview_cluster::{FollowerOutput, NodeId, Region, Ticket};
use everview_core::command::Command;
use everview_core::{Definitions, Engine, Outcome, Position, Timestamp};
use everview_protocol::session::{CommandOutcome, CommandResult, DigestCheck, StepState};

use chaos::Chaos;
use past::{ClusterPast, ObservedCluster};
use sla::AvailabilityObserver;
use world::World;

/// The speed of the shop, as a multiple of its customers' clocks, so that there are events every
/// second.
const PACE: u32 = 4;

/// The number of events before the page is opened.
const HISTORY: u64 = 3_000;

/// The time step for these events, in milliseconds.
const HISTORY_STEP: i64 = 1_000;

/// The maximum number of milliseconds that are simulated at once: a page that was suspended does not catch up.
const MAX_TICK: i64 = 1_000;

/// The time between two observations of the client, in milliseconds.
const OBSERVATION_INTERVAL_MS: i64 = 50;

/// The time after the last step of a simulation that is played again, in milliseconds.
const SETTLED: i64 = 10_000;

/// The longest time between two of its steps, in milliseconds.
const MAX_WAIT: i64 = 3_600_000;

/// The time after which an undecided command is reported, in milliseconds.
const TIMEOUT: i64 = 10_000;

/// The maximum number of events that are folded at once after a log was reordered.
const MAX_FOLDED: usize = 5_000;

/// A cluster, its undecided commands, and a fold of its log to compare the client's views with.
pub(super) struct Cluster {
    world: World,
    chaos: Chaos,
    past: ClusterPast,
    asked: Vec<PendingCommand>,
    witness: Engine,
    check: Option<DigestCheck>,
    violation: Option<String>,
    observer: AvailabilityObserver,
}

/// The change of the client's log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum LogUpdate {
    Nothing,
    /// Events were added.
    Events,
    /// Events after this position were removed, and others may have been added.
    Rewind(Position),
}

/// The reason why a step of the user cannot be run. The simulation is unchanged.
#[derive(Debug, thiserror::Error)]
pub(crate) enum StepError {
    #[error(transparent)]
    Syntax(#[from] ScriptProblem),
    #[error("expected regions with a log each, found one log")]
    NoRegions,
    #[error("expected a region that runs, found none")]
    NoRunningRegion,
    #[error("expected regions with a log each, found one log: it takes `pay`")]
    EditInOneLog,
    #[error("expected one log, found one per region: they take `edit`")]
    PaymentInRegions,
    #[error("expected {node} to run and {field} to take it, found `{value}`")]
    EditRefused { node: NodeId, field: String, value: String },
    #[error("expected {node} to run and to know of {number} of {region}")]
    UnknownChange { node: NodeId, region: Region, number: u64 },
}

/// A command that is not decided yet.
struct PendingCommand {
    id: u32,
    ticket: Ticket,
    at: Timestamp,
    /// The end of the log when it was sent. Events up to here are from an earlier attempt.
    head: Position,
}

impl Cluster {
    /// Returns the cluster of a seed, with some history.
    pub(super) fn shop(seed: u64) -> Self {
        let mut script =
            Script { work: Work::Orders { pace: PACE, until: None }, ..Script::default() };
        script.config.seed = seed;
        let mut cluster = Self::of(script);
        while cluster.committed() < Position::new(HISTORY) && cluster.violation.is_none() {
            cluster.pass(HISTORY_STEP, HISTORY_STEP);
        }
        cluster
    }

    /// Returns the cluster of a seed after these steps, once it has settled and has an event.
    pub(super) fn replayed(seed: u64, steps: &[StepState], at: Option<u64>) -> Self {
        let mut cluster = Self::shop(seed);
        for step in steps {
            let until = i64::try_from(step.at_ms).unwrap_or(i64::MAX);
            let wait = until.saturating_sub(cluster.world.passed_ms());
            cluster.pass(wait.clamp(0, MAX_WAIT), OBSERVATION_INTERVAL_MS);
            // A link may be damaged. What cannot be done is left out.
            let _ = cluster.inject(&step.text);
        }
        cluster.pass(SETTLED, OBSERVATION_INTERVAL_MS);
        let mut left = MAX_WAIT / SETTLED;
        while at.is_some_and(|at| cluster.committed() < Position::new(at)) && 0 < left {
            cluster.pass(SETTLED, OBSERVATION_INTERVAL_MS);
            left -= 1;
        }
        cluster
    }

    /// Returns the cluster of a scenario, at its start.
    pub(super) fn of(script: Script) -> Self {
        Self {
            world: World::of(&script),
            chaos: Chaos::new(script),
            past: ClusterPast::default(),
            asked: Vec::new(),
            witness: Engine::default(),
            check: None,
            violation: None,
            observer: AvailabilityObserver::default(),
        }
    }

    /// Returns true if a shop sends it orders.
    pub(super) const fn is_shop(&self) -> bool {
        self.chaos.is_shop()
    }

    /// Returns the end of the committed log, which regions with a log each do not have.
    fn committed(&self) -> Position {
        match &self.world {
            World::OneLog(simulation) => simulation.committed_log().head(),
            World::PerRegion(..) => Position::START,
        }
    }

    /// Observes the cluster now.
    fn observed(&self) -> ObservedCluster {
        match &self.world {
            World::OneLog(simulation) => ObservedCluster::OneLog(simulation.status()),
            World::PerRegion(regions, reader) => ObservedCluster::PerRegion(reader.seen(regions)),
        }
    }

    /// Simulates some milliseconds.
    pub(super) fn advance(&mut self, milliseconds: i64) {
        self.pass(milliseconds.min(MAX_TICK), OBSERVATION_INTERVAL_MS);
        if let World::PerRegion(regions, reader) = &mut self.world {
            reader.resolve(regions);
        }
    }

    /// Simulates some milliseconds, and observes the client every `interval_ms`.
    fn pass(&mut self, milliseconds: i64, interval_ms: i64) {
        let to = self.world.now().plus_millis(milliseconds);
        while self.violation.is_none() {
            let observe = self.world.now().plus_millis(interval_ms).min(to);
            match self.chaos.advance(&mut self.world, observe) {
                Ok(()) => self.observe(),
                Err(violation) => self.violation = Some(violation.to_string()),
            }
            if to <= observe {
                break;
            }
        }
    }

    /// Records the state of the cluster, and if the page's client is served.
    fn observe(&mut self) {
        if let World::PerRegion(regions, reader) = &mut self.world {
            reader.observe(regions);
        }
        let observed = self.observed();
        if let Some(health) = observed.health() {
            self.observer.observe(observed.now(), health);
        }
        self.past.note(observed);
    }

    /// Applies the changes from the cluster's follower to an engine, or those of the region's log
    /// that the page reads.
    pub(super) fn feed(&mut self, engine: &mut Engine) -> LogUpdate {
        let start = self.world.start_time();
        let passed = self.world.passed_ms();
        match &mut self.world {
            World::OneLog(simulation) => {
                let (news, problem) = follow(simulation, engine);
                self.violation = self.violation.take().or(problem);
                self.chaos.note(passed, engine.head());
                news
            }
            World::PerRegion(regions, reader) => {
                let news = reader.feed(regions, engine);
                self.chaos.relocate(passed, |at| reader.position_at(start.plus_millis(at)));
                if news != LogUpdate::Nothing {
                    self.past.relocate(|time| reader.position_at(time));
                }
                if matches!(news, LogUpdate::Rewind(_)) {
                    // The witness has folded the events in another order.
                    self.begin_witness(&self.witness.definitions().clone());
                }
                news
            }
        }
    }

    /// Compares the views of these definitions from now on, and uses them for snapshots.
    pub(super) fn define(&mut self, definitions: &Definitions) {
        self.begin_witness(definitions);
        if let World::OneLog(simulation) = &mut self.world {
            let defined = simulation.define(definitions);
            debug_assert_eq!(defined, Ok(()));
        }
        self.check = None;
    }

    fn begin_witness(&mut self, definitions: &Definitions) {
        self.witness = Engine::default();
        // The engine of the page has accepted them already.
        let defined = self.witness.define(definitions);
        debug_assert_eq!(defined, Ok(()));
    }

    /// Compares an engine's views with a fold of the committed log up to the same position, or of
    /// the merged log of the region that the page reads.
    pub(super) fn compare(&mut self, engine: &Engine) {
        match &self.world {
            World::OneLog(simulation) => {
                for event in simulation.committed_log().after(self.witness.head()) {
                    let appended = self.witness.append(event.epoch, &event.to_new());
                    debug_assert_eq!(appended, Ok(event.position));
                }
            }
            World::PerRegion(_, reader) => reader.fold(&mut self.witness, MAX_FOLDED),
        }
        let position = engine.position();
        if self.witness.head() < position {
            return;
        }
        self.witness.seek(position);
        self.check = Some(DigestCheck {
            position: position.get(),
            views: engine.digest().to_string(),
            log: self.witness.digest().to_string(),
        });
        self.witness.seek(self.witness.head());
    }

    /// Sends a command. [`Cluster::decided`] returns the result.
    ///
    /// # Errors
    ///
    /// Returns an error if each region has its own log, since those accept only changes of rows.
    pub(super) fn dispatch(&mut self, id: u32, command: Command) -> Result<(), &'static str> {
        let head = self.committed();
        let at = self.world.now();
        let World::OneLog(simulation) = &mut self.world else {
            return Err("these regions take changes of rows, under Cluster, Conflicts");
        };
        let ticket = simulation.submit(command);
        self.asked.push(PendingCommand { id, ticket, at, head });
        Ok(())
    }

    /// Returns the results of commands since the last call, with the numbers of their requests.
    pub(super) fn decided(&mut self) -> Vec<(u32, CommandOutcome)> {
        let World::OneLog(simulation) = &self.world else { return Vec::new() };
        if self.asked.is_empty() {
            return Vec::new();
        }
        let now = simulation.now();
        // The client does not know which server decided it.
        let leader = simulation.status().leader.filter(|_| !self.chaos.has_servers());
        let node = leader.map(|leader| leader.to_string());
        let mut decided = Vec::new();
        self.asked.retain(|asked| {
            let result = match simulation.decided(asked.ticket) {
                Some(Ok(outcome)) => result(outcome, asked.head),
                Some(Err(error)) => CommandResult::Rejected { reason: error.to_string() },
                None if TIMEOUT < now.millis_since(asked.at) => undecided(),
                None => return true,
            };
            decided.push((asked.id, CommandOutcome { node: node.clone(), result }));
            false
        });
        decided
    }

    /// Runs a step of a script now, given without its time.
    ///
    /// # Errors
    ///
    /// Returns what is wrong with the step.
    pub(super) fn inject(&mut self, text: &str) -> Result<(), StepError> {
        let now = Timestamp::from_millis(self.world.passed_ms());
        let step = Step::parse(now, text)?;
        if let Some(problem) = self.world.refusal(&step) {
            return Err(problem);
        }
        if let Err(violation) = self.chaos.happen(&mut self.world, step) {
            self.violation = Some(violation.to_string());
        }
        self.advance(0);
        Ok(())
    }

    /// Returns a script of all steps so far.
    pub(super) fn script(&self) -> String {
        self.chaos.script(self.world.passed_ms()).to_string()
    }
}

/// Applies the follower's changes to an engine. Returns the change and the last problem.
fn follow(simulation: &mut Simulation, engine: &mut Engine) -> (LogUpdate, Option<String>) {
    let mut has_events = false;
    let mut rewound = None::<Position>;
    let mut problem = None;
    for change in simulation.drain() {
        match change {
            FollowerOutput::Apply(entry) => {
                has_events = true;
                // The follower passes on each event once and in order, so none is refused.
                let appended = engine.append(entry.epoch, &entry.event);
                debug_assert_eq!(appended, Ok(entry.position));
            }
            FollowerOutput::Rewind(position) => {
                rewound = Some(rewound.map_or(position, |to| to.min(position)));
                engine.rewind(position);
            }
            FollowerOutput::Restore(snapshot) => {
                rewound = Some(Position::START);
                if let Err(error) = snapshot.restore(engine) {
                    problem = Some(format!("the snapshot at {}: {error}", snapshot.at.position));
                }
            }
            FollowerOutput::Forget => {
                rewound = Some(Position::START);
                // The engine accepted these definitions before.
                let cleared = engine.clear();
                debug_assert_eq!(cleared, Ok(()));
            }
            FollowerOutput::Connect { .. }
            | FollowerOutput::Refuse { .. }
            | FollowerOutput::WaitUntil(_) => {}
        }
    }
    let news = match (rewound, has_events) {
        (Some(to), _) => LogUpdate::Rewind(to),
        (None, true) => LogUpdate::Events,
        (None, false) => LogUpdate::Nothing,
    };
    (news, problem)
}

fn result(outcome: &Outcome, head: Position) -> CommandResult {
    match outcome {
        Outcome::Accepted { positions, .. } => {
            let first = positions.first().map_or(0, |position| position.get());
            let last = positions.last().map_or(0, |position| position.get());
            if last <= head.get() {
                CommandResult::Repeated { first, last }
            } else {
                CommandResult::Accepted { first, last }
            }
        }
        Outcome::Rejected(reason) => CommandResult::Rejected { reason: reason.clone() },
    }
}

fn undecided() -> CommandResult {
    CommandResult::Unavailable {
        reason:
            "nobody has decided it for 10 s; it may still be done. Send it again with the same \
                 key: it is done once"
                .into(),
    }
}
