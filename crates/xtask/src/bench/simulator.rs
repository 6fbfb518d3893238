//! The speed of the simulator, and the times of its failovers.

use anyhow::Result;

use super::contender::measured;
use super::report::Report;
use super::{Size, median, native};

/// The figures, each with its unit.
const FIGURES: [(&str, &str); 4] = [
    // Playing a minute of five nodes under faults.
    ("sim-seeds-per-cpu-second", "runs a second"),
    // Playing a year of three nodes without faults.
    ("sim-quiet-year", "s"),
    // A failover, median.
    ("sim-failover-p50", "simulated s"),
    // A failover, p99.
    ("sim-failover-p99", "simulated s"),
];

/// Measures the simulator natively.
pub(super) fn run(size: Size, report: &mut Report) -> Result<()> {
    let run = || measured("everview-native", &mut native::command("simulator"));
    let runs = (0..size.rounds).map(|_| run()).collect::<Result<Vec<_>>>()?;
    for (name, unit) in FIGURES {
        let figure = median(runs.iter().map(|run| run.figure(name)));
        report.add(name, "everview-native", figure, unit);
    }
    Ok(())
}
