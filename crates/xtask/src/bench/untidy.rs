//! The same events in other forms, folded by the npm package and by JavaScript in turns.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Result, ensure};

use super::contender::{BASELINE, Measurement, NPM_PEERS, VIEWS, in_turns};
use super::package::Package;
use super::report::Report;
use super::{BenchOptions, Size, median, script};
use crate::{node, project, shell};

/// The number of events of a form, unless fewer are asked for.
pub(super) const MAX_EVENTS: u64 = 200_000;

/// The forms: their names in `untidy.mts`, and what they are in words.
pub(super) const FORMS: [(&str, &str); 17] = [
    ("tidy", "nothing changed"),
    ("sequence", "a `sequence` attribute"),
    ("sources", "1,000 sources"),
    ("optional5", "five optional fields"),
    ("optional10", "ten optional fields"),
    ("data-order", "the keys of the data in any order"),
    ("order", "all keys in any order"),
    ("arrays", "arrays of texts and of objects"),
    ("text", "a long text with escapes"),
    ("deep", "64 more numbers, three objects deep"),
    ("wide", "70 more fields"),
    ("spaced", "spaces and escapes as Python writes them"),
    ("escaped", "escapes as PHP writes them"),
    ("nulls", "eight more numbers, a quarter of them `null`"),
    ("numeric-ids", "numbers as ids"),
    ("data-keys", "an object with new keys in each event"),
    (WEBHOOKS, "a real webhook of GitHub in each of 20,000 events"),
];

/// This form has real nested data from a package, and so much of it that it has fewer events.
const WEBHOOKS: &str = "webhooks";
const MAX_WEBHOOKS: u64 = 20_000;

/// Measures one form after the other. All with the same events must give the same rows.
pub(super) fn run(
    options: &BenchOptions,
    packages: &[Package],
    size: Size,
    report: &mut Report,
) -> Result<()> {
    let events = options.events_file(size.events)?;
    let count = size.events.min(MAX_EVENTS);
    let mut first_rows = None;
    for (form, _) in FORMS {
        if !options.form.is_empty() && !options.form.iter().any(|wanted| wanted == form) {
            continue;
        }
        eprintln!("Form {form}");
        let mut count = count;
        if form == WEBHOOKS {
            node::install(NPM_PEERS)?;
            count = count.min(MAX_WEBHOOKS);
            first_rows = None;
        }
        let file = write(&events, count, form)?;
        let (baseline, runs) = in_turns(packages, &file, size.rounds)?;
        let rows = fs::read(BASELINE.rows())?;
        ensure!(*first_rows.get_or_insert_with(|| rows.clone()) == rows, "{form} gives other rows");
        let speed = |runs: &[Measurement]| median(runs.iter().map(Measurement::speed));
        let bench = format!("untidy-{form}");
        report.add(&bench, BASELINE.name, speed(&baseline), "events/s");
        for (package, runs) in packages.iter().zip(runs) {
            let ratio = speed(&runs) / speed(&baseline);
            report.add(&bench, package.name, speed(&runs), "events/s");
            report.add(&format!("{bench}-ratio"), package.name, ratio, "x javascript");
        }
    }
    Ok(())
}

/// Writes the first events of a file in a form, over the form before it, and returns the new file.
pub(super) fn write(events: &Path, count: u64, form: &str) -> Result<PathBuf> {
    let file = project::target("bench/untidy.ndjson");
    fs::copy(project::path(VIEWS), file.with_extension("ndjson.views.toml"))?;
    shell::run(script::command("untidy")?.arg(events).args([&count.to_string(), form]).arg(&file))?;
    Ok(file)
}
