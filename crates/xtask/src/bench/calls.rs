//! The calls that a page makes, beside `TanStack DB` and hand-written JavaScript.

use std::fmt::Write as _;

use anyhow::{Result, ensure};

use super::contender::{Measurement, measured};
use super::document::number;
use super::package::Package;
use super::report::Report;
use super::{Size, median, visit};
use crate::{node, shell};

/// The programs, by their names in a report and for people.
pub(super) const PROGRAMS: [(&str, &str); 3] =
    [("everview", "Everview"), ("tanstack", "TanStack DB"), ("javascript", "JavaScript")];

/// The number of events of most cases.
pub(super) const EVENTS: u64 = 20_000;

/// A figure of a task of `calls.ts`.
pub(super) struct Case {
    pub(super) words: &'static str,
    task: &'static str,
    events: u64,
    figure: &'static str,
    pub(super) is_in_chart: bool,
}

const fn case(words: &'static str, task: &'static str, events: u64) -> Case {
    Case { words, task, events, figure: "time", is_in_chart: false }
}

const fn charted(words: &'static str, task: &'static str, events: u64) -> Case {
    Case { is_in_chart: true, ..case(words, task, events) }
}

pub(super) const CASES: [Case; 11] = [
    charted("First visit, 2,000 events", "visit", 2_000),
    case("First visit, 20,000 events", "visit", EVENTS),
    charted("First visit, 200,000 events", "visit", 200_000),
    case("The same, if `pull` returns bytes", "bytes", 200_000),
    Case { figure: "first", ..case("First command after 200,000 events", "send", 200_000) },
    charted("A command, until it shows", "send", EVENTS),
    case("The same with `keep`", "keep", EVENTS),
    case("The same with a local log and a decider", "local", EVENTS),
    case("The same in a stream of 5,000 events", "long", EVENTS),
    charted("An event of the backend, until it shows", "event", EVENTS),
    charted("A changed search", "search", EVENTS),
];

impl Case {
    /// Returns its name in a report.
    pub(super) fn name(&self) -> String {
        format!("calls-{}-{}", self.task, self.events)
    }
}

/// Measures the programs in turns, and checks that their rows are equal.
pub(super) fn run(package: Package, size: Size, report: &mut Report) -> Result<()> {
    shell::run(node::command(visit::FOLDER, "npm")?.args(["run", "--silent", "build-calls"]))?;
    for case in CASES.iter().filter(|case| case.events <= size.events) {
        let mut runs: [Vec<Measurement>; PROGRAMS.len()] = Default::default();
        for _ in 0..size.rounds {
            for ((who, _), runs) in PROGRAMS.into_iter().zip(&mut runs) {
                let mut script = node::command(visit::FOLDER, "node")?;
                script.arg("node_modules/.calls.mjs").arg(package.folder);
                runs.push(measured(who, script.args([who, case.task, &case.events.to_string()]))?);
            }
        }
        let rows = |run: &Measurement| run.figure("rows").to_bits();
        let are_equal = runs.iter().flatten().all(|run| rows(run) == rows(&runs[0][0]));
        ensure!(are_equal, "the programs have different rows in: {}", case.words);
        for ((who, _), runs) in PROGRAMS.into_iter().zip(&runs) {
            report.add(
                &case.name(),
                who,
                median(runs.iter().map(|it| it.figure(case.figure))),
                "ms",
            );
        }
    }
    Ok(())
}

/// Returns the table for the document, or none if it was not measured.
pub(super) fn table(report: &Report) -> Option<String> {
    let mut out = String::from("| ms | Everview | TanStack DB | JavaScript |\n|---|---|---|---|\n");
    for case in &CASES {
        let [own, others @ ..] = PROGRAMS.map(|(who, _)| report.get(&case.name(), who));
        let own = own?;
        // Writing to a String cannot fail, here and below.
        let _ = write!(out, "| {} | {} |", case.words, number(own));
        for other in others.into_iter().flatten() {
            let _ = write!(out, " {} ({:.2} ×) |", number(other), own.value / other.value);
        }
        out.push('\n');
    }
    Some(out + "\nIn brackets: Everview's time divided by the other program's.\n")
}
