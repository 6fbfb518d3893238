//! Random scenarios from seeds, checked only against the promises of the cluster.
//!
//! Each seed makes a [`Script`]: five nodes in zones or regions, a minute of payments with more
//! than a hundred faults, and a while without faults, after which all must agree. One seed in five
//! has regions with a log each, and another one in five has servers beside the nodes.

mod generate;
mod keys;
mod shrink;

use alloc::vec::Vec;

use everview_core::{Engine, Log, Position, Timestamp};

use super::{Coverage, Script, Simulation, Violation, Weakness, bank};
use crate::{ClientId, FollowerOutput};

pub use shrink::shrunk;

/// The result of a run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Run {
    /// The number of faults.
    pub faults: u64,
    /// The number of committed events.
    pub events: u64,
    /// The number of acknowledged events that asynchronous promotions lost.
    pub lost: u64,
    /// The number of failovers.
    pub failovers: u64,
    /// The states that were reached.
    pub coverage: Coverage,
    /// The broken promise, if there is one.
    pub broken: Option<Broken>,
}

/// A promise that was broken in a run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Broken {
    /// When it was noticed.
    pub at: Timestamp,
    /// The violation.
    pub violation: Violation,
}

/// Returns the script of a seed.
///
/// ```
/// use everview_cluster::sim::swarm;
///
/// let script = swarm::script(7);
/// assert!(script.steps.len() > 100);
/// assert_eq!(script, swarm::script(7));
/// ```
pub fn script(seed: u64) -> Script {
    generate::script(seed)
}

/// Runs a script, with a rule to break, if any. It checks the promises at every step, and at the
/// end the views of every client against the log.
pub fn run(script: &Script, weakness: Option<Weakness>) -> Run {
    if script.is_regional() {
        return run_regions(script, weakness);
    }
    let mut simulation = script.simulation(weakness);
    let played = script.play(&mut simulation).and_then(|()| check_end(&mut simulation));
    Run {
        faults: simulation.faults(),
        events: simulation.committed_log().head().get(),
        lost: simulation.status().lost,
        failovers: simulation.failovers().len() as u64,
        coverage: simulation.coverage(),
        broken: played.err().map(|violation| Broken { at: simulation.now(), violation }),
    }
}

fn run_regions(script: &Script, weakness: Option<Weakness>) -> Run {
    let mut regions = script.regions(weakness);
    let played = script.play_regions(&mut regions).and_then(|()| regions.check_settled());
    Run {
        faults: regions.faults(),
        events: regions.confirmed(),
        lost: 0,
        failovers: 0,
        coverage: regions.coverage(),
        broken: played.err().map(|violation| Broken { at: regions.now(), violation }),
    }
}

/// Checks that all have the same log, that no idempotency key was forgotten, that no account is
/// overdrawn, and that the views of every client are the fold of the log.
fn check_end(simulation: &mut Simulation) -> Result<(), Violation> {
    simulation.check_settled()?;
    keys::check(simulation)?;
    if let Some(position) = bank::overdraws(simulation.committed_log()) {
        return Err(Violation::Overdrawn { position });
    }
    let clients = (0..).map(ClientId).take(simulation.clients.len());
    let changes: Vec<Vec<_>> =
        clients.map(|client| simulation.drain_of(client).collect()).collect();
    let log = simulation.committed_log();
    let expected = fold(log).digest();
    for (client, changes) in (0..).map(ClientId).zip(changes) {
        if followed(changes).digest() != expected {
            return Err(Violation::ViewsDiffer { client, position: log.head() });
        }
    }
    Ok(())
}

/// Returns the views of a client that has applied these changes.
fn followed(changes: Vec<FollowerOutput>) -> Engine {
    let mut views = bank::engine();
    for change in changes {
        match change {
            // A refused event changes the digest.
            FollowerOutput::Apply(entry) => drop(views.append(entry.epoch, &entry.event)),
            FollowerOutput::Rewind(to) => views.rewind(to),
            FollowerOutput::Forget => drop(views.clear()),
            FollowerOutput::Restore(snapshot) => drop(snapshot.restore(&mut views)),
            FollowerOutput::Connect { .. }
            | FollowerOutput::Refuse { .. }
            | FollowerOutput::WaitUntil(_) => {}
        }
    }
    views
}

fn fold(log: &Log) -> Engine {
    let mut views = bank::engine();
    for event in log.after(Position::START) {
        drop(views.append(event.epoch, &event.to_new()));
    }
    views
}
