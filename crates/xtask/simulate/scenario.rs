//! Plays a scenario from a file.

use std::fs;

use anyhow::{Context as _, Result};
use everview_cluster::sim::{Script, SimConfig};

use crate::report;

fn read(file: &str) -> Result<Script> {
    let text = fs::read_to_string(file).with_context(|| format!("cannot read {file}"))?;
    // Below a line of dashes is the transcript of an earlier run.
    let script = text.split("----\n").next().unwrap_or_default();
    script.parse().with_context(|| format!("cannot read {file}"))
}

/// Plays it with `count` seeds. Returns true if no promise was broken.
pub(crate) fn run(file: &str, first: u64, count: u64) -> Result<bool> {
    let script = read(file)?;
    let totals = report::play(first, count, |seed| {
        let config = SimConfig { seed, ..script.config.clone() };
        Script { config, ..script.clone() }
    });
    totals.print();
    Ok(totals.violations == 0)
}

/// Plays it with its own seed and prints the transcript. Returns true if no promise was broken.
pub(crate) fn tell(file: &str) -> Result<bool> {
    let script = read(file)?;
    print!("{}", script.transcript());
    let totals = report::play(script.config.seed, 1, |_| script.clone());
    totals.print();
    Ok(totals.violations == 0)
}
