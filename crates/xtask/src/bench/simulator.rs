//! The speed of the simulator, and the times of its failovers.

use anyhow::Result;

use super::contender::measured;
use super::report::Report;
use super::{Size, median, native};

/// The figures: name, unit, and what it is in words.
pub(super) const FIGURES: [(&str, &str, &str); 4] = [
    ("sim-seeds-per-cpu-second", "runs a second", "playing a minute of five nodes under faults"),
    ("sim-quiet-year", "s", "playing a year of three nodes without faults"),
    ("sim-failover-p50", "simulated s", "a failover, median"),
    ("sim-failover-p99", "simulated s", "a failover, p99"),
];

/// Measures the simulator natively.
pub(super) fn run(size: Size, report: &mut Report) -> Result<()> {
    let run = || measured("everview-native", &mut native::command("simulator"));
    let runs = (0..size.rounds).map(|_| run()).collect::<Result<Vec<_>>>()?;
    for (name, unit, _) in FIGURES {
        let figure = median(runs.iter().map(|run| run.figure(name)));
        report.add(name, "everview-native", figure, unit);
    }
    Ok(())
}
