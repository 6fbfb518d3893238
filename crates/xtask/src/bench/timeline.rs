//! Time travel, natively and in WebAssembly.

use std::path::Path;
use std::process::Command;

use anyhow::Result;

use super::contender::{Measurement, measured};
use super::native;
use super::report::Report;
use super::{BenchOptions, Size, median};
use crate::{chromium, node, npm, project, shell};

/// A figure: its name, its unit, and what it is in words.
type Figure = (&'static str, &'static str, &'static str);

/// The figures that depend on the length of the log.
const OF_A_LOG: [Figure; 7] = [
    ("build-past", "ms", "building the past, which the first seek does if no idle steps have"),
    ("seek-first", "ms", "the first seek after that"),
    ("seek-p50", "ms", "a seek, median"),
    ("seek-p99", "ms", "a seek, p99"),
    ("page-p50", "ms", "100 rows and the digest after a seek, median"),
    ("page-p99", "ms", "100 rows and the digest after a seek, p99"),
    ("reopen", "ms", "opening stored events"),
];

/// The figures that do not.
const FIGURES: [Figure; 12] = [
    ("step", "µs", "a step to the next event"),
    ("diff-10k", "ms", "comparing two positions"),
    ("diff-rows", "rows", "the rows that differ between them"),
    ("history", "ms", "the history of the busiest order"),
    ("history-events", "events", "the length of that history"),
    ("history-bytes", "bytes an event", "memory for the history of all rows"),
    ("history-cost", "share of a replay's time", "keeping that history"),
    ("fork", "ms", "a fork without one event in the middle"),
    ("fork-memory", "share of the engine's memory", "keeping that fork"),
    ("why-row", "ms", "explaining the total of an order"),
    ("why-sum", "ms", "explaining the revenue of a region"),
    ("bisect", "ms", "searching the whole log for a condition that no row meets"),
];

/// The length of the longer log, as a multiple of the shorter one.
const LONG: u64 = 5;

/// The platforms on which the engine runs.
pub(super) const WHERE: [&str; 3] = ["everview-native", "everview-wasm", "everview-chromium"];

/// Measures seeks in a log and in a longer one. In the shorter log it also measures steps, diffs,
/// the history of a row and more.
pub(super) fn run(options: &BenchOptions, size: Size, report: &mut Report) -> Result<()> {
    let wanted = WHERE.map(|who| options.wants_who(who));
    let package = if wanted[1] || wanted[2] { Some(npm::build()?) } else { None };
    for (events, figures) in [(size.events, &FIGURES[..]), (size.events * LONG, &[])] {
        let file = native::batches(events)?;
        for (who, _) in WHERE.into_iter().zip(wanted).filter(|(_, is_wanted)| *is_wanted) {
            let run = || measured(who, &mut command(who, package.as_deref(), &file)?);
            add(who, events, figures, size.rounds, report, run)?;
        }
    }
    Ok(())
}

/// Returns the command that measures with stored events; without a package, natively.
fn command(who: &str, package: Option<&Path>, file: &Path) -> Result<Command> {
    let Some(package) = package.filter(|_| who != "everview-native") else {
        let mut native = native::command("timeline");
        native.arg(file);
        return Ok(native);
    };
    let mut node = shell::command("node");
    if who == "everview-chromium" {
        node::install(npm::SOURCES)?;
        let pages = project::path("crates/xtask/bench/timeline-chromium.mjs");
        node.arg(pages).args([package, file, &project::path(npm::SOURCES)]);
        node.env("CHROMIUM", chromium::browser()?);
    } else {
        let program = project::path("crates/xtask/bench/timeline-node.mjs");
        node.arg(program).args([package, file]);
    }
    Ok(node)
}

fn add(
    who: &'static str,
    events: u64,
    figures: &[Figure],
    rounds: usize,
    report: &mut Report,
    run: impl Fn() -> Result<Measurement>,
) -> Result<()> {
    let runs = (0..rounds).map(|_| run()).collect::<Result<Vec<_>>>()?;
    let figure = |name: &str| median(runs.iter().map(|run| run.figure(name)));
    for (name, unit, _) in OF_A_LOG {
        report.add(&format!("{name}-{}", short(events)), who, figure(name), unit);
    }
    for (name, unit, _) in figures {
        report.add(name, who, figure(name), *unit);
    }
    Ok(())
}

/// Returns a number of events as it is in the name of a figure: `1m`, `50k`.
fn short(events: u64) -> String {
    match events {
        events if events.is_multiple_of(1_000_000) => format!("{}m", events / 1_000_000),
        events if events.is_multiple_of(1_000) => format!("{}k", events / 1_000),
        events => events.to_string(),
    }
}
