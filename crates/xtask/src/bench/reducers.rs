//! A reducer as a `projection`, beside a projector that keeps its states as JSON, and beside `TanStack DB`.

use std::fmt::Write as _;

use anyhow::Result;

use super::contender::measured;
use super::package::{Package, UNLABELLED};
use super::report::Report;
use super::{Size, visit};
use crate::node;

/// The number of events in `reducer-orders.ts`. The goals hold for this number.
pub(super) const EVENTS: u64 = 50_000;

/// The programs that a projection is compared with.
const OTHERS: [&str; 2] = ["json", "tanstack"];

/// The logs: their names, what they are in words, and the share of each other program's time that is the goal.
const LOGS: [(&str, &str, [Option<f64>; 2]); 3] = [
    ("adjacent", "five adjacent per order", [Some(0.55), Some(0.8)]),
    ("scattered", "five scattered per order", [Some(0.55), Some(0.8)]),
    ("long", "200 per order", [Some(0.125), None]),
];

/// Measures the programs in turns, once for each package.
pub(super) fn run(packages: &[Package], size: Size, report: &mut Report) -> Result<()> {
    for (log, _, goals) in LOGS {
        for &Package { name, folder } in packages {
            let mut script = node::command(visit::FOLDER, "npm")?;
            script.args(["run", "--silent", "reducers", "--"]).arg(folder);
            let times = measured(name, script.args([log, &size.rounds.to_string()]))?;
            let own = times.figure("projection");
            report.add(&format!("reducers-{log}"), name, own, "s");
            for (other, goal) in OTHERS.into_iter().zip(goals) {
                let bench = format!("reducers-{log}-{other}");
                let ratio = own / times.figure(other);
                let unit = match goal {
                    Some(goal) if ratio <= goal => format!("×, meets the goal of {goal}"),
                    Some(goal) => format!("×, misses the goal of {goal}"),
                    None => "×".into(),
                };
                report.add(&bench, name, times.figure(other), "s");
                report.add(&format!("{bench}-ratio"), name, ratio, unit);
            }
        }
    }
    Ok(())
}

/// Returns the table for the document, or none if it was not measured.
pub(super) fn table(report: &Report) -> Option<String> {
    let mut out = String::from(
        "| events | `projection` | states as JSON | TanStack DB |\n|---|---|---|---|\n",
    );
    for (log, words, _) in LOGS {
        let row = |suffix: &str| report.get(&format!("reducers-{log}{suffix}"), UNLABELLED);
        let _ = write!(out, "| {words} | {:.2} s |", row("")?.value);
        for other in OTHERS {
            let time = row(&format!("-{other}"))?.value;
            let ratio = row(&format!("-{other}-ratio"))?.value;
            let _ = write!(out, " {time:.2} s ({ratio:.2} ×) |");
        }
        out.push('\n');
    }
    Some(out + "\nIn brackets: the time of `projection` divided by the other program's.\n")
}
