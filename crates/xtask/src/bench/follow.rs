//! The first load of a client: a visit to a slice, and a long log with `keep` or as a slice.

use anyhow::Result;

use super::contender::measured;
use super::report::Report;
use super::{Size, growth};
use crate::{npm, project, shell};

/// The figures: their names, units and goals, and what they are in words.
pub(super) const FIGURES: [(&str, &str, &str, &str); 11] = [
    ("snapshot-data 0", "KB", "532", "a slice of 20,000 rows: data until they are live"),
    ("events-data 0", "KB", "–", "the same from its events"),
    ("snapshot-data 5", "KB", "1.3 times the first", "after five updates of each row"),
    ("events-data 5", "KB", "–", "the same from its events"),
    ("snapshot-time 0", "s", "–", "a slice of 20,000 rows: time until they are live"),
    ("events-time 0", "s", "–", "the same from its events"),
    ("snapshot-time 5", "s", "–", "after five updates of each row"),
    ("events-time 5", "s", "–", "the same from its events"),
    ("plain 1", "s", "–", "all events, until `follow` has resolved"),
    ("keep 1", "s", "1.3 times that", "the same with `keep` in a folder"),
    ("slice 1", "s", "1.3 times that", "the same as a slice"),
];

/// Builds the server and the package, and measures them.
pub(super) fn run(size: Size, report: &mut Report) -> Result<()> {
    shell::run(&mut shell::cargo("build --release --package everview-server"))?;
    let mut script = growth::script("follow")?;
    script.args([project::target("release/everview"), npm::build()?]);
    let found =
        measured("follow", script.args([size.events.to_string(), size.rounds.to_string()]))?;
    for (name, unit, ..) in FIGURES {
        report.add(name, "everview", found.figure(&format!("{name} everview")), unit);
    }
    Ok(())
}
