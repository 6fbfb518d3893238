//! The ways in which events reach an `Everview` with live queries, in Node.js and in Chromium.

use std::fmt::Write as _;

use anyhow::Result;

use super::contender::measured;
use super::document::{grouped, number};
use super::package::Package;
use super::report::Report;
use super::{BenchOptions, Size, visit};
use crate::{chromium, node, project, shell};

/// The ways: their names in `ways.ts`, and what they are in words.
const WAYS: [(&str, &str); 7] = [
    ("javascript", "hand-written JavaScript, from lines"),
    ("lines", "`add` of lines as bytes"),
    ("array", "`add` of a JSON array as bytes"),
    ("stream", "`add` of a stream, in parts of 64 KiB"),
    ("objects", "`add` of 200 objects at a time"),
    ("backend", "`follow` of a `Backend`, in pages of 1,000"),
    ("node", "`follow` of a node"),
];

const HOSTS: [&str; 2] = ["node", "chromium"];

/// Returns the numbers of events, up to that of the measurement.
fn counts(size: Size) -> impl Iterator<Item = u64> {
    [20_000, 200_000].into_iter().filter(move |count| *count < size.events).chain([size.events])
}

/// Builds the server, and measures the first of the packages.
pub(super) fn run(
    options: &BenchOptions,
    package: Package,
    size: Size,
    report: &mut Report,
) -> Result<()> {
    shell::run(&mut shell::cargo("build --release --package everview-server"))?;
    for count in counts(size) {
        let mut script = node::command(visit::FOLDER, "npm")?;
        script.args(["run", "--silent", "ways", "--"]).arg(package.folder);
        script.args([project::target("release/everview"), options.events_file(count)?]);
        script.arg(size.rounds.to_string()).env("CHROMIUM", chromium::browser()?);
        let figures = measured("ways", &mut script)?;
        for (way, _) in WAYS {
            for host in HOSTS {
                let time = figures.figure(&format!("{way} 1 {host}"));
                report.add(&format!("ways-{way}-{count}"), host, time, "ms");
            }
        }
    }
    Ok(())
}

/// Returns the table of the document, which is empty if the report lacks these figures.
pub(super) fn table(report: &Report, size: Size) -> String {
    let mut out = String::from("| events |");
    // Writing to a String cannot fail, here and below.
    counts(size).for_each(|count| _ = write!(out, " {} |", grouped(count)));
    let _ = writeln!(out, "\n|---|{}", "---|".repeat(counts(size).count()));
    for (way, words) in WAYS {
        let _ = write!(out, "| {words} |");
        for count in counts(size) {
            let times = HOSTS.map(|host| report.get(&format!("ways-{way}-{count}"), host));
            let [Some(node), Some(chromium)] = times else { return String::new() };
            let _ = write!(out, " {} / {} |", number(node), number(chromium));
        }
        out.push('\n');
    }
    out
}
