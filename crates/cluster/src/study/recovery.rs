//! Recovery times after failures, as measured in the simulator.

use alloc::format;
use alloc::sync::Arc;
use alloc::vec::Vec;

use everview_core::command::CommandBus;
use everview_core::{Rng, Timestamp};

use crate::sim::model::balance::Standing;
use crate::sim::{Failover, Fault, Phase, SimConfig, Simulation, Target, Violation, bank};
use crate::{Place, ServerId, Ticket};

/// The length of each phase of a failover, in microseconds.
pub(super) type PhaseDurations = [i64; Phase::ALL.len()];

/// Measured recovery times, to draw from at random.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Recovery {
    failovers: Arc<[PhaseDurations]>,
    behind_servers: Arc<[PhaseDurations]>,
    missed: Arc<[i64]>,
}

/// The earliest time of a failure in milliseconds. By then, all follow a leader.
const BEGUN_MS: i64 = 3_000;

/// The simulated time for a failure and the recovery from it.
const SETTLE_MS: i64 = 6_000;

/// The time between two commands of a client behind servers.
const PROBE_INTERVAL_MS: i64 = 20;

impl Recovery {
    /// Measures a number of failures of each kind in the simulator, with its default timing and
    /// links. There are three kinds. The leader of three nodes in three zones is killed at a random
    /// time. The same happens behind three servers that decide a client's commands. And one of
    /// these servers is killed. At least one of each kind is measured.
    ///
    /// # Errors
    ///
    /// Returns a broken promise. Then there is nothing to study.
    pub fn measured(seed: u64, failures: u32) -> Result<Self, Violation> {
        let mut measuring = Measuring::new(seed, failures);
        while measuring.step()? {}
        Ok(measuring.finish())
    }

    /// Uses the phases of these failovers for both designs, and the detection of a lost leader for
    /// that of a dead server. Returns `None` if none of the failovers has ended.
    pub fn of(failovers: &[Failover]) -> Option<Self> {
        let failovers = complete(failovers)?;
        let missed = failovers.iter().map(|phases| phases[Phase::Detect as usize]).collect();
        Some(Self { behind_servers: failovers.clone(), failovers, missed })
    }

    /// Returns the phases of each failover where clients send to the leader, in microseconds and in
    /// the order of [`Phase::ALL`].
    pub fn phases(&self) -> &[PhaseDurations] {
        &self.failovers
    }

    /// Returns the same where clients send to servers. The last phase ends when the first command
    /// sent after the failure is decided.
    pub fn phases_behind_servers(&self) -> &[PhaseDurations] {
        &self.behind_servers
    }

    /// Returns the microseconds for which requests were still sent to each dead server.
    pub fn missed(&self) -> &[i64] {
        &self.missed
    }

    pub(super) fn draw(&self, has_servers: bool, rng: &mut Rng) -> PhaseDurations {
        draw(if has_servers { &self.behind_servers } else { &self.failovers }, rng)
    }

    /// Draws the time for which requests are still sent to a dead server.
    pub(super) fn draw_missed(&self, rng: &mut Rng) -> i64 {
        draw(&self.missed, rng)
    }
}

/// Measures recovery times, one failure of each kind at a time. See [`Recovery::measured`].
///
/// ```
/// use everview_cluster::study::{Measuring, Recovery};
///
/// let mut measuring = Measuring::new(1, 2);
/// while measuring.step()? {}
/// assert_eq!(measuring.finish(), Recovery::measured(1, 2)?);
/// # Ok::<(), everview_cluster::sim::Violation>(())
/// ```
#[derive(Debug, Clone)]
pub struct Measuring {
    rng: Rng,
    /// Separate, so that failovers without servers do not depend on what else is measured.
    tier: Rng,
    left: u32,
    failovers: Vec<Failover>,
    behind_servers: Vec<PhaseDurations>,
    missed: Vec<i64>,
}

impl Measuring {
    /// Creates a measurement of `failures` of each kind, at least one.
    pub fn new(seed: u64, failures: u32) -> Self {
        Self {
            rng: Rng::new(seed),
            tier: Rng::new(!seed),
            left: failures.max(1),
            failovers: Vec::new(),
            behind_servers: Vec::new(),
            missed: Vec::new(),
        }
    }

    /// Measures the next failure of each kind. Returns true if there are more.
    ///
    /// # Errors
    ///
    /// Returns a promise that the simulator found broken.
    pub fn step(&mut self) -> Result<bool, Violation> {
        let Some(left) = self.left.checked_sub(1) else { return Ok(false) };
        self.left = left;
        let random = |rng: &mut Rng, below: u64| i64::try_from(rng.below(below)).unwrap_or(0);
        let config = SimConfig { seed: self.rng.next_u64(), ..SimConfig::default() };
        let moment = BEGUN_MS + random(&mut self.rng, 1_000);
        self.failovers.extend(failovers(config, moment)?);

        let mut tier = ServerTier::new(self.tier.next_u64());
        let server = ServerId::new(u8::try_from(self.tier.below(3)).unwrap_or(0));
        tier.advance(BEGUN_MS + random(&mut self.tier, 1_000))?;
        self.missed.extend(tier.lose_server(server)?);
        tier.advance(BEGUN_MS + SETTLE_MS + random(&mut self.tier, 1_000))?;
        self.behind_servers.extend(tier.lose_leader()?);
        Ok(0 < left)
    }

    /// Returns the results so far.
    pub fn finish(self) -> Recovery {
        let none = || [[0; Phase::ALL.len()]].into();
        let Self { behind_servers, missed, .. } = self;
        Recovery {
            failovers: complete(&self.failovers).unwrap_or_else(none),
            behind_servers: if behind_servers.is_empty() { none() } else { behind_servers.into() },
            missed: if missed.is_empty() { [0].into() } else { missed.into() },
        }
    }
}

fn draw<T: Copy + Default>(all: &[T], rng: &mut Rng) -> T {
    let place = usize::try_from(rng.below(all.len() as u64)).unwrap_or(0);
    all.get(place).copied().unwrap_or_default()
}

/// Returns the phases of the failovers that have ended, if there are any.
fn complete(failovers: &[Failover]) -> Option<Arc<[PhaseDurations]>> {
    let phases = |failover: &Failover| {
        let mut micros = [0; Phase::ALL.len()];
        let mut ended = 0;
        for ((_, took), place) in failover.phases().zip(&mut micros) {
            *place = took;
            ended += 1;
        }
        (ended == Phase::ALL.len()).then_some(micros)
    };
    let found: Arc<[_]> = failovers.iter().filter_map(phases).collect();
    (!found.is_empty()).then_some(found)
}

/// Returns the failovers after the leader is killed at a given time, where clients follow it.
fn failovers(config: SimConfig, moment: i64) -> Result<Vec<Failover>, Violation> {
    let mut simulation = Simulation::new(config, |_| None, CommandBus::new);
    simulation.advance(Timestamp::from_millis(moment))?;
    if let Some(leader) = simulation.status().leader {
        simulation.inject(Fault::Kill(leader.into()))?;
    }
    simulation.advance(Timestamp::from_millis(moment + SETTLE_MS))?;
    Ok(simulation.failovers())
}

/// Servers in front of the nodes, and a client that constantly sends them commands.
struct ServerTier {
    simulation: Simulation,
    asked: Vec<Ticket>,
    count: i64,
}

impl ServerTier {
    fn new(seed: u64) -> Self {
        let servers = [1, 2, 3].map(|zone| Place::new(1, zone)).into();
        let config = SimConfig { seed, servers, ..SimConfig::default() };
        let simulation = Simulation::new(config, |_| None, bank::bus);
        Self { simulation, asked: Vec::new(), count: 0 }
    }

    /// Sends a command, and lets a little time pass.
    fn probe(&mut self) -> Result<(), Violation> {
        self.count += 1;
        let account = format!("account-{}", self.count % 16);
        self.asked.push(self.simulation.submit(bank::pay(account, self.count)));
        self.simulation.advance(self.simulation.now().plus_millis(PROBE_INTERVAL_MS))
    }

    fn advance(&mut self, to_ms: i64) -> Result<(), Violation> {
        while self.simulation.now() < Timestamp::from_millis(to_ms) {
            self.probe()?;
        }
        Ok(())
    }

    /// Kills a server. Returns the microseconds until the balancer stops sending to it.
    fn lose_server(&mut self, server: ServerId) -> Result<Option<i64>, Violation> {
        let from = self.simulation.now();
        self.simulation.inject(Fault::Kill(Target::Server(server)))?;
        let until = from.plus_millis(SETTLE_MS);
        let mut took = None;
        while took.is_none() && self.simulation.now() < until {
            self.probe()?;
            let status = self.simulation.status();
            let is_sent_to = status.servers.iter().any(|one| {
                let sent =
                    matches!(one.target.standing, Standing::Serving | Standing::WarmingUp { .. });
                one.target.target.server == server && sent
            });
            took = (!is_sent_to).then(|| self.simulation.now().micros() - from.micros());
        }
        self.simulation.inject(Fault::Restart(Target::Server(server)))?;
        Ok(took)
    }

    /// Kills the leader. Returns the phases until a later command is decided.
    fn lose_leader(&mut self) -> Result<Option<PhaseDurations>, Violation> {
        let Some(leader) = self.simulation.status().leader else { return Ok(None) };
        self.simulation.inject(Fault::Kill(leader.into()))?;
        self.asked.clear();
        let until = self.simulation.now().plus_millis(SETTLE_MS);
        while self.simulation.now() < until {
            self.probe()?;
            if self.asked.iter().any(|ticket| self.simulation.decided(*ticket).is_some()) {
                break;
            }
        }
        let last = self.simulation.failovers().pop();
        Ok(last.and_then(|failover| phases_until(&failover, self.simulation.now())))
    }
}

/// Returns the phases of a failover whose last one ends at `end`, if there is a new leader.
fn phases_until(failover: &Failover, end: Timestamp) -> Option<PhaseDurations> {
    let mut failover = *failover;
    let led = failover.ends[Phase::CatchUp as usize]?;
    failover.ends[Phase::Reroute as usize] = Some(end.max(led));
    complete(&[failover])?.first().copied()
}
