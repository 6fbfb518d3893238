//! The time from an election of `JetStream` until a cluster answers commands again.

use anyhow::Result;

use super::Size;
use super::contender::measured;
use super::report::Report;
use crate::cluster;

/// The faults of each kind in a round. The worst of only a few would say little.
pub(super) const FAULTS_A_ROUND: usize = 6;

/// The figures: their names, units and goals, and what they are in words.
pub(super) const FIGURES: [(&str, &str, &str, &str); 4] = [
    ("kill-median", "ms", "500", "its leader was killed: median"),
    ("kill-worst", "ms", "1,500", "the same, at worst"),
    ("freeze-median", "ms", "500", "its leader was frozen: median"),
    ("freeze-worst", "ms", "1,500", "the same, at worst"),
];

/// Builds the server and the package, and measures them.
pub(super) fn run(size: Size, report: &mut Report) -> Result<()> {
    let mut script = cluster::script_with_release()?;
    let found = measured(
        "failover",
        script.arg("election.mjs").arg((FAULTS_A_ROUND * size.rounds).to_string()),
    )?;
    for (name, unit, ..) in FIGURES {
        report.add(name, "everview", found.figure(name), unit);
    }
    Ok(())
}
