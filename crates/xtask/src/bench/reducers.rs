//! A reducer as a `projection`, beside a projector that keeps its states as JSON.

use std::fmt::Write as _;

use anyhow::Result;

use super::contender::measured;
use super::package::{Package, UNLABELLED};
use super::report::Report;
use super::{Size, visit};
use crate::node;

/// The number of events in `reducer-orders.ts`.
pub(super) const EVENTS: u64 = 50_000;

/// The logs: their names, and what they are in words.
const LOGS: [(&str, &str); 3] = [
    ("adjacent", "five adjacent per order"),
    ("scattered", "five scattered per order"),
    ("long", "200 per order"),
];

/// Measures the programs in turns, once for each package.
pub(super) fn run(packages: &[Package], size: Size, report: &mut Report) -> Result<()> {
    for (log, _) in LOGS {
        for &Package { name, folder } in packages {
            let mut script = node::command(visit::FOLDER, "npm")?;
            script.args(["run", "--silent", "reducers", "--"]).arg(folder);
            let times = measured(name, script.args([log, &size.rounds.to_string()]))?;
            report.add(&format!("reducers-{log}"), name, times.figure("projection"), "s");
            report.add(&format!("reducers-{log}-json"), name, times.figure("json"), "s");
        }
    }
    Ok(())
}

/// Returns the table for the document, or none if it was not measured.
pub(super) fn table(report: &Report) -> Option<String> {
    let mut out = String::from("| events | `projection` | states as JSON |\n|---|---|---|\n");
    for (log, words) in LOGS {
        let time =
            |suffix: &str| Some(report.get(&format!("reducers-{log}{suffix}"), UNLABELLED)?.value);
        // Writing to a String cannot fail.
        let _ = writeln!(out, "| {words} | {:.2} s | {:.2} s |", time("")?, time("-json")?);
    }
    Some(out)
}
