//! Erasures from a long log, and the waits of another user meanwhile.

use anyhow::Result;

use super::Size;
use super::contender::measured;
use super::growth::LENGTHS;
use super::report::Report;
use super::rules::script_with_rules;

/// The figures, each with its unit.
const FIGURES: [(&str, &str); 5] = [
    // One stream is erased.
    ("erase-1", "s"),
    // 100 streams in one request.
    ("erase-100", "s"),
    // The longest wait of another user during an erasure.
    ("wait", "ms"),
    // The longest in all rounds.
    ("worst-wait", "ms"),
    // The longest in 12 s without an erasure.
    ("idle-wait", "ms"),
];

/// Builds the server and measures it.
pub(super) fn run(size: Size, report: &mut Report) -> Result<()> {
    let mut script = script_with_rules("erasure")?;
    let found =
        measured("erasure", script.args([size.events.to_string(), size.rounds.to_string()]))?;
    for (name, unit) in FIGURES {
        for length in LENGTHS {
            let figure = found.figure(&format!("{name} {length} everview"));
            report.add(&format!("erasure-{name}-{length}x"), "everview", figure, unit);
        }
    }
    Ok(())
}
