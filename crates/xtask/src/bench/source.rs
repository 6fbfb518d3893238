//! A node that reads the tables of `pgbench`, on the same machine.

use anyhow::Result;

use super::Size;
use super::contender::measured;
use super::report::Report;
use crate::{cluster, programs};

/// The figures, each with its unit.
const FIGURES: [(&str, &str); 7] = [
    // A first copy of as many rows, from the start until the views have them.
    ("source-copy", "s"),
    // The same against `everview import` of its events.
    ("source-copy-ratio", "x the time"),
    // The node's peak of memory, with `--memory 512`.
    ("source-copy-memory", "MiB"),
    // 8 clients of `pgbench` for 15 s, with three updates each time.
    ("source-commits", "commits/s"),
    // From their end until the views equal the tables.
    ("source-rest", "ms"),
    // From a commit to a follower's row, at 500 a second on 100,000 rows: median.
    ("source-median", "ms"),
    // The same, p99.
    ("source-p99", "ms"),
];

/// Builds the server and the package, and measures them.
pub(super) fn run(size: Size, report: &mut Report) -> Result<()> {
    let mut script = cluster::script_with_release()?;
    script.arg("source-measure.mjs").args([size.events.to_string(), size.rounds.to_string()]);
    let found = measured("source", script.env("POSTGRES", programs::postgres()?))?;
    for (name, unit) in FIGURES {
        report.add(name, "everview", found.figure(name), unit);
    }
    Ok(())
}
