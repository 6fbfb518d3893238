//! The time from an election of `JetStream` until a cluster answers commands again.

use anyhow::Result;

use super::Size;
use super::contender::measured;
use super::report::Report;
use crate::cluster;

/// The faults of each kind in a round. The worst of only a few would say little.
pub(super) const FAULTS_A_ROUND: usize = 6;

/// The figures, each with its unit.
const FIGURES: [(&str, &str); 4] = [
    // Its leader was killed: median.
    ("kill-median", "ms"),
    // The same, at worst.
    ("kill-worst", "ms"),
    // Its leader was frozen: median.
    ("freeze-median", "ms"),
    // The same, at worst.
    ("freeze-worst", "ms"),
];

/// Builds the server and the package, and measures them.
pub(super) fn run(size: Size, report: &mut Report) -> Result<()> {
    let mut script = cluster::script_with_release()?;
    let found = measured(
        "failover",
        script.arg("election.mjs").arg((FAULTS_A_ROUND * size.rounds).to_string()),
    )?;
    for (name, unit) in FIGURES {
        report.add(name, "everview", found.figure(name), unit);
    }
    Ok(())
}
