//! Erasures from a long log, and the waits of another user meanwhile.

use anyhow::Result;

use super::Size;
use super::contender::measured;
use super::growth::LENGTHS;
use super::report::Report;
use super::rules::script_with_rules;

/// The figures: their names, units and goals, and what they are in words.
pub(super) const FIGURES: [(&str, &str, &str, &str); 5] = [
    ("erase-1", "s", "–", "one stream is erased"),
    ("erase-100", "s", "twice that at most", "100 streams in one request"),
    ("wait", "ms", "–", "the longest wait of another user during an erasure"),
    ("worst-wait", "ms", "100 at most", "the longest in all rounds"),
    ("idle-wait", "ms", "–", "the longest in 12 s without an erasure"),
];

/// Builds the server and measures it.
pub(super) fn run(size: Size, report: &mut Report) -> Result<()> {
    let mut script = script_with_rules("erasure")?;
    let found =
        measured("erasure", script.args([size.events.to_string(), size.rounds.to_string()]))?;
    for (name, unit, ..) in FIGURES {
        for length in LENGTHS {
            let figure = found.figure(&format!("{name} {length} everview"));
            report.add(&format!("erasure-{name}-{length}x"), "everview", figure, unit);
        }
    }
    Ok(())
}
