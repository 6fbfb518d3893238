//! The first load of a client: a visit to a slice, and a long log with `keep` or as a slice.

use anyhow::Result;

use super::contender::measured;
use super::report::Report;
use super::{Size, growth};
use crate::{npm, project, shell};

/// The figures, each with its unit.
const FIGURES: [(&str, &str); 15] = [
    // A slice of 20,000 rows: data until they are live.
    ("snapshot-data 0", "KB"),
    // The same from its events.
    ("events-data 0", "KB"),
    // After five updates of each row.
    ("snapshot-data 5", "KB"),
    // The same from its events.
    ("events-data 5", "KB"),
    // A slice of 20,000 rows: time until they are live.
    ("snapshot-time 0", "s"),
    // The same from its events.
    ("events-time 0", "s"),
    // After five updates of each row.
    ("snapshot-time 5", "s"),
    // The same from its events.
    ("events-time 5", "s"),
    // A slice of 1,000 rows: data until they are live.
    ("quiet-data 1", "KB"),
    // The same after all events have updated them.
    ("busy-data 1", "KB"),
    // All events, until `follow` has resolved.
    ("plain 1", "s"),
    // The same events from a file.
    ("file 1", "s"),
    // `follow` with `keep` in a folder.
    ("keep 1", "s"),
    // A second visit with that folder.
    ("kept 1", "s"),
    // `follow` as a slice.
    ("slice 1", "s"),
];

/// Builds the server and the package, and measures them.
pub(super) fn run(size: Size, report: &mut Report) -> Result<()> {
    shell::run(&mut shell::cargo("build --release --package everview-server"))?;
    let mut script = growth::script("follow")?;
    script.args([project::target("release/everview"), npm::build()?]);
    let found =
        measured("follow", script.args([size.events.to_string(), size.rounds.to_string()]))?;
    for (name, unit) in FIGURES {
        report.add(name, "everview", found.figure(&format!("{name} everview")), unit);
    }
    Ok(())
}
