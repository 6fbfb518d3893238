//! The cost of one more event as views grow.

use anyhow::Result;

use super::contender::measured;
use super::report::Report;
use super::{Size, median, native};

/// The views: the name in their figures, and what they are in words.
pub(super) const VIEWS: [(&str, &str); 12] = [
    ("join-order", "three views joined, of which the first two share no condition"),
    ("join-or", "a join with its equality in each branch of an `OR`"),
    ("qualify", "the top ten by `QUALIFY`"),
    ("top", "the top ten by `ROW_NUMBER()` in a subquery"),
    ("sum", "a running `SUM`"),
    ("number", "`ROW_NUMBER`"),
    ("lag", "`LAG` with a default"),
    ("frame", "`AVG` over seven rows"),
    ("max", "`WHERE v = (SELECT MAX(v) …)`"),
    ("median", "`median`"),
    ("append", "`append` to one row, with a limit of 1,000"),
    ("types", "a new type in each event, under `on.\"*\"`"),
];

/// The most rounds. Each takes some seconds, and its figures are medians already.
pub(super) const MOST_ROUNDS: usize = 3;

/// Measures each view natively, at both sizes.
pub(super) fn run(size: Size, report: &mut Report) -> Result<()> {
    let run = || measured("everview-native", &mut native::command("change"));
    let runs = (0..size.rounds.min(MOST_ROUNDS)).map(|_| run()).collect::<Result<Vec<_>>>()?;
    for (view, _) in VIEWS {
        for (figure, unit) in [("more", "µs"), ("all", "µs/event"), ("bytes", "bytes/event")] {
            for times in ["1x", "10x"] {
                let name = format!("change-{view}-{figure}-{times}");
                let value = median(runs.iter().map(|run| run.figure(&name)));
                report.add(&name, "everview-native", value, unit);
            }
        }
    }
    Ok(())
}
