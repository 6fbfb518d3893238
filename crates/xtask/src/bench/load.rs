//! Measures a short load, and the work that a long load leaves for later. The speed of a replay shows neither.

use std::path::Path;

use anyhow::Result;

use super::contender::{BASELINE, Measurement, in_turns, measured};
use super::package::Package;
use super::report::Report;
use super::{Size, median, untidy};

/// The number of events of a short load.
const SHORT: u64 = 20_000;

/// A short load varies more, so it has this many runs in a round.
const SHORT_RUNS: usize = 3;

/// Measures the packages and JavaScript in turns.
pub(super) fn run(
    packages: &[Package],
    events: &Path,
    size: Size,
    report: &mut Report,
) -> Result<()> {
    short(packages, events, size, report)?;
    for package in packages {
        package.store(events)?;
    }
    let mut baseline = Vec::new();
    let mut runs = vec![Vec::new(); packages.len()];
    for _ in 0..size.rounds {
        baseline.push(BASELINE.run(events, 0)?.figure("seconds") * 1000.0);
        for (package, runs) in packages.iter().zip(&mut runs) {
            let time = |task| -> Result<f64> {
                Ok(measured(package.name, &mut package.task(task, events)?)?.figure("ms"))
            };
            runs.push((time("seek")?, time("first-event")?));
        }
    }
    let seeks = runs.iter().map(|runs| median(runs.iter().map(|(seek, _)| *seek)));
    add(report, "load-seek", median(baseline.into_iter()), packages.iter().zip(seeks));
    for (package, runs) in packages.iter().zip(runs) {
        let time = median(runs.iter().map(|(_, first_event)| *first_event));
        report.add("load-first-event", package.name, time, "ms");
    }
    Ok(())
}

fn short(packages: &[Package], events: &Path, size: Size, report: &mut Report) -> Result<()> {
    let file = untidy::write(events, size.events.min(SHORT), "tidy")?;
    let (baseline, runs) = in_turns(packages, &file, size.rounds * SHORT_RUNS)?;
    let time = |runs: &[Measurement], figure| median(runs.iter().map(|run| run.figure(figure)));
    for (bench, figure) in [("load-short", "main_ms"), ("load-short-init", "main_with_init_ms")] {
        let times = runs.iter().map(|runs| time(runs, figure));
        add(report, bench, time(&baseline, "main_ms"), packages.iter().zip(times));
    }
    Ok(())
}

/// Adds the time of JavaScript, and that of each package with its speed against JavaScript.
fn add<'p>(
    report: &mut Report,
    bench: &str,
    baseline: f64,
    times: impl Iterator<Item = (&'p Package, f64)>,
) {
    report.add(bench, BASELINE.name, baseline, "ms");
    for (package, time) in times {
        report.add(bench, package.name, time, "ms");
        report.add(&format!("{bench}-ratio"), package.name, baseline / time, "x javascript");
    }
}
