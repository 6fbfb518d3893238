//! Scenarios as text: a cluster, its workload, and the faults at given times.
//!
//! ```text
//! # What it is about.
//! seed 7
//! places 1.1 1.2 2.3
//! replication asynchronous
//! payments every 40 ms in 5 accounts until 6 s
//! at 0.5 s pay alice 10
//! at 1 s kill leader for 0.8 s
//! at 2.25 s slow A client by 300 for 1 s
//! until 8 s
//! ```
//!
//! `orders 4 times as fast` sends the orders of a shop ([`OrderStream`]) instead of payments.
//! Omitted settings are those of [`SimConfig::default`]. Times count from the start. A script that
//! is printed and parsed again is the same.

mod parse;
mod print;
mod transcript;

use alloc::string::String;
use alloc::vec::Vec;

use everview_core::command::CommandBus;
use everview_core::orders::{OrderStream, Orders};
use everview_core::{Rng, Timestamp};

use super::regions::Regions;
use super::{Fault, SimConfig, Simulation, Violation, Workload, bank};
use crate::{NodeId, Region};

pub use parse::{ScriptError, ScriptProblem};

/// A scenario.
///
/// ```
/// use everview_cluster::sim::Script;
///
/// let script: Script = "seed 7\nat 1 s kill leader for 0.8 s\nuntil 8 s\n".parse()?;
/// assert_eq!(script.to_string().parse::<Script>()?, script);
///
/// let mut simulation = script.simulation(None);
/// script.play(&mut simulation).unwrap();
/// assert_eq!(simulation.failovers().len(), 1);
/// # Ok::<(), everview_cluster::sim::ScriptError>(())
/// ```
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Script {
    /// The comment lines.
    pub about: Vec<String>,
    /// The settings of the cluster.
    pub config: SimConfig,
    /// The workload.
    pub work: Work,
    /// The steps, in order of time.
    pub steps: Vec<Step>,
    /// The time at which it ends.
    pub until: Timestamp,
}

/// The workload of a scenario.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Work {
    /// No workload.
    #[default]
    Nothing,
    /// Payments, each with another amount.
    Payments(Payments),
    /// Each region has a log of its own and takes changes of rows, with random ones if there are
    /// [`Edits`]. See [`super::regions`].
    Regions(Option<Edits>),
    /// The orders of a busy shop ([`everview_core::orders::OrderStream`]).
    Orders {
        /// The number of times that it runs faster than its customers' clocks; at least 1.
        pace: u32,
        /// The time at which it ends, if it does.
        until: Option<Timestamp>,
    },
}

/// Random changes of rows, in all regions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Edits {
    /// The average time between two changes.
    pub every_ms: u64,
    /// The number of rows.
    pub rows: u64,
    /// The time at which they end.
    pub until: Timestamp,
}

/// Random payments.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Payments {
    /// The average time between two payments.
    pub every_ms: u64,
    /// The number of accounts.
    pub accounts: u64,
    /// The time at which they end.
    pub until: Timestamp,
}

/// A step of a scenario.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Step {
    /// The time.
    pub at: Timestamp,
    /// The action.
    pub action: Action,
    /// The milliseconds after which the fault ends, if it does.
    pub for_ms: Option<i64>,
}

/// An action of a scenario.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Action {
    /// A payment into an account, or out of it.
    Pay {
        /// The account.
        account: String,
        /// The amount.
        amount: i64,
    },
    /// A region writes to a field of a row; see [`super::regions::deed`].
    Edit {
        /// The region's node.
        node: NodeId,
        /// The row.
        row: String,
        /// The field.
        field: String,
        /// The value.
        value: String,
    },
    /// A region makes an overruled change again.
    Restore {
        /// The region's node.
        node: NodeId,
        /// The region that made the change first.
        region: Region,
        /// The number of the change in that region, from 1.
        number: u64,
    },
    /// A fault, or its end.
    Fault(Fault),
}

impl Script {
    /// Creates the simulation of this scenario. `weakness` is a rule to break.
    pub fn simulation(&self, weakness: Option<super::Weakness>) -> Simulation {
        let config = SimConfig { weakness, ..self.config.clone() };
        let mut simulation = match self.work {
            // Regions with a log each have a simulation of their own.
            Work::Nothing | Work::Regions(_) => Simulation::new(config, |_| None, bank::bus),
            Work::Payments(payments) => {
                let workload = payments.workload(&config);
                Simulation::new(config, workload, bank::bus)
            }
            Work::Orders { pace, until } => shop(config, pace, until),
        };
        let has_payments = |step: &Step| matches!(step.action, Action::Pay { .. });
        if !self.steps.iter().any(has_payments) && !matches!(self.work, Work::Orders { .. }) {
            simulation.expect_distinct();
        }
        simulation
    }

    /// Returns true if every region has a log of its own, so that [`Script::regions`] plays it.
    pub const fn is_regional(&self) -> bool {
        matches!(self.work, Work::Regions(_))
    }

    /// Creates the regions of this scenario. `weakness` is a rule to break.
    pub fn regions(&self, weakness: Option<super::Weakness>) -> Regions {
        let edits = if let Work::Regions(edits) = self.work { edits } else { None };
        Regions::new(SimConfig { weakness, ..self.config.clone() }, edits)
    }

    /// Runs the scenario.
    ///
    /// # Errors
    ///
    /// Returns a broken promise.
    pub fn play(&self, simulation: &mut Simulation) -> Result<(), Violation> {
        self.play_steps(simulation, &mut 0, Timestamp::MAX)?;
        simulation.advance(simulation.after_start(self.until))
    }

    /// Runs the steps that are due until a time after the start. `next` is the index of the first of
    /// them, and is moved on to the next one that is not yet due.
    ///
    /// # Errors
    ///
    /// Returns a broken promise.
    pub fn play_steps(
        &self,
        simulation: &mut Simulation,
        next: &mut usize,
        until: Timestamp,
    ) -> Result<(), Violation> {
        while let Some(step) = self.steps.get(*next).filter(|step| step.at <= until) {
            simulation.advance(simulation.after_start(step.at))?;
            step.happen(simulation)?;
            *next += 1;
        }
        Ok(())
    }

    /// Runs the scenario on regions with a log each.
    ///
    /// # Errors
    ///
    /// Returns a broken promise.
    pub fn play_regions(&self, regions: &mut Regions) -> Result<(), Violation> {
        for step in &self.steps {
            regions.advance(step.at)?;
            step.happen_to_regions(regions)?;
        }
        regions.advance(self.until)
    }
}

impl Payments {
    fn workload(self, config: &SimConfig) -> impl Workload + 'static {
        let mut rng = Rng::new(config.seed ^ 0x7061_796d_656e_7473);
        let mut at = config.start;
        let mut number = 0;
        move |_| {
            let pause = rng.between(0, 2 * self.every_ms);
            at = at.plus_millis(i64::try_from(pause).unwrap_or(i64::MAX));
            // No amount occurs twice, so that a payment that is made twice is noticed.
            number += 1;
            let amount = if rng.chance(600_000) { number } else { -number };
            let command = bank::pay(bank::account(rng.below(self.accounts)), amount);
            (at < self.until).then_some((at, command))
        }
    }
}

/// Creates a cluster with the workload of a shop. It starts at the time of the first order.
fn shop(config: SimConfig, pace: u32, until: Option<Timestamp>) -> Simulation {
    let mut orders = OrderStream::new(config.seed);
    let mut next = orders.next();
    let start = next.as_ref().map_or(config.start, |first| first.time);
    let end = until.map(|until| start.plus_millis(until.millis()));
    let workload = move |now: Timestamp| {
        let generated = core::mem::replace(&mut next, orders.next())?;
        let passed = generated.time.millis_since(start) / i64::from(pace.max(1));
        let due = start.plus_millis(passed);
        let is_over = end.is_some_and(|end| end <= due);
        (!is_over).then(|| (due.max(now), generated.to_command()))
    };
    Simulation::new(SimConfig { start, ..config }, workload, || {
        let mut bus = CommandBus::new();
        // Only a second decider of the same types would be refused.
        let registered = bus.register(Orders);
        debug_assert_eq!(registered, Ok(()));
        bus
    })
}

impl Step {
    /// Carries out the step now.
    ///
    /// # Errors
    ///
    /// Returns a promise that this or an earlier step has broken.
    pub fn happen(&self, simulation: &mut Simulation) -> Result<(), Violation> {
        match (&self.action, self.for_ms) {
            (Action::Pay { account, amount }, _) => {
                simulation.submit(bank::pay(account.clone(), *amount));
                Ok(())
            }
            (Action::Edit { .. } | Action::Restore { .. }, _) => Ok(()),
            (Action::Fault(fault), None) => simulation.inject(*fault),
            (Action::Fault(fault), Some(millis)) => simulation.inject_for(*fault, millis),
        }
    }

    /// Carries out the step on regions with a log each. Steps for a single log do nothing.
    ///
    /// # Errors
    ///
    /// Returns a promise that was broken before.
    pub fn happen_to_regions(&self, regions: &mut Regions) -> Result<(), Violation> {
        match &self.action {
            Action::Edit { node, row, field, value } => {
                regions.edit(*node, row, field, value);
                Ok(())
            }
            Action::Restore { node, region, number } => {
                regions.restore(*node, *region, *number);
                Ok(())
            }
            Action::Fault(fault) => regions.inject(*fault, self.for_ms),
            Action::Pay { .. } => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests;
