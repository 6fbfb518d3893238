//! A study of designs, as the dashboard shows it.

use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

/// The settings of a study.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StudyQuery {
    /// The number of years to simulate for each design, from 1 to 10,000.
    pub years: u32,
    /// The availability to reach, such as `99.99`.
    pub objective: String,
    /// The number of writes a second.
    pub writes_per_second: u32,
    /// The days between two failures of a machine.
    pub machine_days: u32,
}

impl Default for StudyQuery {
    fn default() -> Self {
        Self { years: 100, objective: "99.99".into(), writes_per_second: 100, machine_days: 657 }
    }
}

/// A study that is running or finished.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StudyState {
    /// The number of simulated years so far, of all designs together.
    pub done: u64,
    /// The number of years to simulate.
    pub total: u64,
    /// True while it is running.
    pub is_running: bool,
    /// The objective.
    pub objective: String,
    /// The time without service that it allows in a year, in milliseconds.
    pub allowed_ms: u64,
    /// The conditions under which the figures hold, and their sources.
    pub conditions: Vec<String>,
    /// The designs of which at least a year was simulated.
    pub designs: Vec<DesignState>,
    /// The results so far.
    pub rows: Vec<StudyRow>,
}

/// A design.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DesignState {
    /// Its name.
    pub name: String,
    /// Whether it reaches the objective.
    pub verdict: DesignVerdict,
    /// The number of its machines.
    pub machines: u32,
    /// The time without service in a bad year, one in 20, in milliseconds.
    pub down_ms: u64,
}

/// How reliably an objective is reached.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum DesignVerdict {
    /// In at least 19 of 20 years.
    Met,
    /// In at least half of the years.
    MetInMostYears,
    /// In less than half of the years.
    Missed,
}

/// A row of the results.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StudyRow {
    /// Its title.
    pub label: String,
    /// A figure for each design.
    pub figures: Vec<String>,
}
