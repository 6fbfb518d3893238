//! One more event in a live list of a table without an index: in a page, on a node, and in `TanStack DB`.

use anyhow::Result;

use super::contender::measured;
use super::report::Report;
use super::{Size, median, visit};
use crate::{node, npm, project, shell};

/// The programs: in a page, in `TanStack DB`, and on a node.
pub(super) const PROGRAMS: [&str; 3] = ["everview", "tanstack", "everview-node"];

/// The lists: their names, and what they are in words.
pub(super) const LISTS: [(&str, &str); 3] = [
    ("filtered", "ten filtered rows"),
    ("top", "a top 50 that a row enters"),
    ("draining", "a top 50 whose leader always leaves"),
];

/// Returns the name of a figure in a report.
pub(super) fn name(list: &str, rows: u64) -> String {
    format!("list-{list}-{rows}")
}

/// The numbers of rows of the tables. Those above the number of events are left out.
pub(super) const LENGTHS: [u64; 3] = [1_000, 100_000, 1_000_000];

/// Builds the package and the server, and measures the programs in turns.
pub(super) fn run(size: Size, report: &mut Report) -> Result<()> {
    let package = npm::build()?;
    shell::run(&mut shell::cargo("build --release --package everview-server"))?;
    for rows in LENGTHS.into_iter().filter(|rows| *rows <= size.events) {
        let mut found = Vec::new();
        for who in PROGRAMS.repeat(size.rounds) {
            let mut script = node::command(visit::FOLDER, "npm")?;
            script.args(["run", "--silent", "lists", "--"]).arg(&package);
            script.arg(project::target("release/everview")).args([who, &rows.to_string()]);
            found.push((who, measured(who, &mut script)?));
        }
        for who in PROGRAMS {
            for (list, _) in LISTS {
                let own = found.iter().filter(|(measured, _)| *measured == who);
                let time = median(own.map(|(_, figures)| figures.figure(list)));
                report.add(&name(list, rows), who, time, "µs");
            }
        }
    }
    Ok(())
}
