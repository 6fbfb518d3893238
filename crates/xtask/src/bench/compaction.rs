//! A node whose rows are updated again and again, and whose log is compacted after each round.

use anyhow::Result;

use super::Size;
use super::contender::measured;
use super::report::Report;
use crate::{cluster, programs};

/// The figures after each compaction, with their units. `compaction-measure.mjs` describes them.
const FIGURES: [(&str, &str); 7] = [
    ("compact", "s"),
    ("write-pause", "ms"),
    ("disk", "KB"),
    ("memory", "MiB"),
    ("start", "ms"),
    ("first-visit", "ms"),
    ("second-visit", "ms"),
];

/// Builds the server and the package, and reports the range of each figure from the second round on.
pub(super) fn run(size: Size, report: &mut Report) -> Result<()> {
    let mut script = cluster::script_with_release()?;
    script.arg("compaction-measure.mjs").arg(size.events.to_string());
    let found = measured("compaction", script.env("POSTGRES", programs::postgres()?))?;
    for (name, unit) in FIGURES {
        for name in ["min", "max"].map(|end| format!("compaction-{name}-{end}")) {
            report.add(&name, "everview", found.figure(&name), unit);
        }
    }
    Ok(())
}
