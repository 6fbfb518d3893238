//! A node that reads the tables of `pgbench`, on the same machine.

use anyhow::Result;

use super::Size;
use super::contender::measured;
use super::report::Report;
use crate::{cluster, programs};

/// The figures: their names, units and goals, and what they are in words.
pub(super) const FIGURES: [(&str, &str, &str, &str); 7] = [
    (
        "source-copy",
        "s",
        "–",
        "a first copy of as many rows, from the start until the views have them",
    ),
    (
        "source-copy-ratio",
        "x the time",
        "at most 2",
        "the same against `everview import` of its events",
    ),
    ("source-copy-memory", "MiB", "at most 512", "the node's peak of memory, with `--memory 512`"),
    (
        "source-commits",
        "commits/s",
        "–",
        "8 clients of `pgbench` for 15 s, with three updates each time",
    ),
    ("source-rest", "ms", "keeps up", "from their end until the views equal the tables"),
    (
        "source-median",
        "ms",
        "–",
        "from a commit to a follower's row, at 500 a second on 100,000 rows: median",
    ),
    ("source-p99", "ms", "at most 34", "the same, p99"),
];

/// Builds the server and the package, and measures them.
pub(super) fn run(size: Size, report: &mut Report) -> Result<()> {
    let mut script = cluster::script_with_release()?;
    script.arg("source-measure.mjs").args([size.events.to_string(), size.rounds.to_string()]);
    let found = measured("source", script.env("POSTGRES", programs::postgres()?))?;
    for (name, unit, ..) in FIGURES {
        report.add(name, "everview", found.figure(name), unit);
    }
    Ok(())
}
