//! The availability of the cluster, as its client saw it.

use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

/// The objective, the measured availability, and what is left of the error budget.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SlaState {
    /// The objective, such as `99.99 % in 365 days`.
    pub objective: String,
    /// The part of the measured time in which clients were served, rounded down; none before
    /// anything was measured.
    pub availability: Option<String>,
    /// The measured time.
    pub measured_ms: u64,
    /// The part of it in which clients were not served.
    pub down_ms: u64,
    /// The number of outages.
    pub outages: u64,
    /// The mean time between two outages, once there was one.
    pub between_failures_ms: Option<u64>,
    /// The mean duration of an outage, once there was one.
    pub to_repair_ms: Option<u64>,
    /// The error budget: how long clients may not be served in the period of the objective.
    pub allowed_ms: u64,
    /// The rest of the budget.
    pub left_ms: u64,
    /// The part of the budget that is spent, as a percentage.
    pub spent: String,
    /// The alerts for the rate at which it is spent.
    pub alerts: Vec<AlertState>,
}

/// An alert for a burn rate that is reached in two windows at once.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AlertState {
    /// The long window.
    pub long_ms: u64,
    /// The short window.
    pub short_ms: u64,
    /// The rate at which it fires.
    pub limit: String,
    /// The rate in the long window; none if nothing was measured.
    pub long_rate: Option<String>,
    /// The rate in the short window; none if nothing was measured.
    pub short_rate: Option<String>,
    /// True if the limit is reached in both windows.
    pub fires: bool,
    /// True if a person would have to act at once.
    pub pages: bool,
}
