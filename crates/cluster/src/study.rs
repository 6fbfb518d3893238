//! A study of availability: which design meets the objective, compared over many simulated years.
//!
//! A year consists of outages, not of messages: machines, zones, networks, regions and releases
//! fail and are repaired at random ([`Rates`]). The effect on the requests of clients follows from
//! the [`Configuration`].
//!
//! # What is measured
//!
//! Recovery times are measured in the simulator, whose nodes are a model of a replicating store
//! ([`Recovery::measured`]). For active-passive, these are the phases of a failover until clients
//! follow the new leader. For active-active, in each region's log, they are the phases until
//! servers behind a balancer have a command decided again, and the time for which the balancer
//! still sends to a dead server.
//!
//! A [`Study`] runs one year of one configuration at a time, so it can be paused, shown in progress
//! and cancelled. All configurations go through the same failures of a seed, as far as they have
//! the parts. The same seed gives the same year on every platform.
//!
//! # What is modelled
//!
//! - Outages of each part on its own, with exponentially distributed times between failures and to
//!   repair. Whatever takes several parts down at once is a part, too: the zone, its network, the
//!   region, the release.
//! - The leader of each region's log: a failover when it is lost, and waiting when there is no
//!   quorum.
//! - The share of requests that goes to a dead server until it is missed, missing capacity, and the
//!   time until clients of a lost region are sent to another one ([`Load::reroute_after`], which no
//!   simulator measures). A server that is back gets its share at once.
//! - Acknowledged writes that an asynchronous promotion loses, writes that are stuck in a lost
//!   region until it is back, and the expected number of conflicts.
//!
//! # What is not
//!
//! The balancer and the name service, clients' own networks, disks that are lost for good, surges
//! of requests, slow parts that are not down, code that answers wrongly, restarts for maintenance
//! (a planned switchover loses no request), and failures in bursts. A zone that is cut off counts
//! as down. So a study is kinder than reality: it compares designs, but does not promise a figure.
//!
//! # On paper
//!
//! [`Configuration::on_paper`] computes the availability from the mean times, without simulated years.
//!
//! ```
//! use everview_cluster::study::{Recovery, Study, StudyConfig};
//!
//! let config = StudyConfig { years: 5, ..StudyConfig::new(Recovery::measured(1, 3)?) };
//! let mut study = Study::new(config)?;
//! while let Some(progress) = study.next() {
//!     if progress.done == 2 {
//!         break; // It can go on later, or not at all.
//!     }
//! }
//! study.by_ref().for_each(drop);
//! let active_passive = &study.summaries()[0];
//! assert_eq!(active_passive.years, 5);
//! assert_eq!(active_passive.machines, 3);
//! # Ok::<(), Box<dyn core::error::Error>>(())
//! ```

mod configuration;
mod draw;
mod model;
mod rates;
mod recovery;
mod region;
mod summary;
mod table;
mod unit;

use alloc::vec::Vec;

use crate::availability::Objective;
use model::YearModel;

pub use configuration::{Configuration, ConfigurationError, Load, Replication, Serving};
pub use rates::{Rate, RateError, Rates};
pub use recovery::{Measuring, Recovery};
pub use summary::{Spread, Summary, Verdict, Year};
pub use table::{conditions, table};

/// The settings of a study.
#[derive(Debug, Clone)]
pub struct StudyConfig {
    /// The designs to compare.
    pub configurations: Vec<Configuration>,
    /// The failure rates of the parts.
    pub rates: Rates,
    /// The recovery times to draw from.
    pub recovery: Recovery,
    /// The behaviour of clients.
    pub load: Load,
    /// The objective to reach.
    pub objective: Objective,
    /// The seed of the first year. The others follow it.
    pub first_seed: u64,
    /// The number of years for each configuration.
    pub years: u32,
}

impl StudyConfig {
    /// Compares [`Configuration::standard`] over a hundred years, with defaults for the rest.
    pub fn new(recovery: Recovery) -> Self {
        Self {
            configurations: Configuration::standard(),
            rates: Rates::default(),
            recovery,
            load: Load::default(),
            objective: Objective::default(),
            first_seed: 0,
            years: 100,
        }
    }
}

/// A study in progress: an iterator that runs one year with each step.
#[derive(Debug, Clone)]
pub struct Study {
    config: StudyConfig,
    /// For each configuration.
    years: Vec<Vec<Year>>,
    done: u64,
}

/// The progress of a study.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Progress {
    /// The number of years that were run.
    pub done: u64,
    /// The number of years to run.
    pub total: u64,
}

impl Study {
    /// Creates a study.
    ///
    /// # Errors
    ///
    /// Returns an error if a configuration is invalid.
    pub fn new(config: StudyConfig) -> Result<Self, ConfigurationError> {
        config.configurations.iter().try_for_each(Configuration::check)?;
        let years = config.configurations.iter().map(|_| Vec::new()).collect();
        Ok(Self { config, years, done: 0 })
    }

    /// Returns the progress.
    pub fn progress(&self) -> Progress {
        let total = u64::from(self.config.years) * self.config.configurations.len() as u64;
        Progress { done: self.done, total }
    }

    /// Returns the settings.
    pub const fn config(&self) -> &StudyConfig {
        &self.config
    }

    /// Returns the results so far, for each configuration with at least one year.
    pub fn summaries(&self) -> Vec<Summary> {
        let all = self.config.configurations.iter().zip(&self.years);
        let begun = all.filter(|(_, years)| !years.is_empty());
        begun.map(|(one, years)| Summary::new(one, years, self.config.objective)).collect()
    }
}

impl Iterator for Study {
    type Item = Progress;

    /// Runs the next year, with the configurations in turn.
    fn next(&mut self) -> Option<Progress> {
        let Progress { done, total } = self.progress();
        if total <= done {
            return None;
        }
        let count = self.config.configurations.len() as u64;
        let place = usize::try_from(done % count).ok()?;
        let seed = self.config.first_seed.wrapping_add(done / count);
        let year = YearModel::new(&self.config, &self.config.configurations[place], seed).run();
        self.years[place].push(year);
        self.done += 1;
        Some(self.progress())
    }
}

#[cfg(test)]
mod tests;
