//! Writes the marked tables of docs/reference/benchmarks.md. Tables that were measured again are
//! replaced, and the rest of the page stays.

use std::fmt::Write as _;
use std::fs;
use std::thread;

use anyhow::{Context as _, Result, ensure};

use super::report::{Report, Row};
use super::{Size, calls, growth, reducers, visit, ways};
use crate::{project, shell};

const FILE: &str = "docs/reference/benchmarks.md";
const END: &str = "<!-- end -->";

/// Writes the figures into the document.
pub(super) fn write(report: &Report, size: Size) -> Result<()> {
    let mut text = project::read(FILE)?;
    // A table is empty if the report has none of its figures.
    for (name, method, table) in [
        ("replay", how(size)?, folding(report)),
        (
            "calls",
            how(Size { events: calls::EVENTS, ..size })?,
            calls::table(report).unwrap_or_default(),
        ),
        ("ways", how(size)?, ways::table(report, size)),
        ("visit", how(Size { events: 20_000, ..size })?, visit(report)),
        (
            "reducers",
            how(Size { events: reducers::EVENTS, ..size })?,
            reducers::table(report).unwrap_or_default(),
        ),
        ("node", how(size)?, growth(report)),
        ("sizes", format!("Measured on {}.", conditions()?), sizes(report)),
    ] {
        if !table.is_empty() {
            text = with_table(&text, name, &format!("{method}\n\n{table}"))
                .with_context(|| format!("{FILE} has no markers for the table {name}"))?;
        }
    }
    fs::write(project::path(FILE), text).with_context(|| format!("cannot write {FILE}"))
}

/// Returns the date and the conditions of the measurement.
fn how(Size { events, rounds }: Size) -> Result<String> {
    let method = match rounds {
        1 => "one round".to_owned(),
        _ => format!("medians of {rounds} alternating rounds"),
    };
    Ok(format!("{}, {} events, {method}.", conditions()?, grouped(events)))
}

/// Returns the date and the machine.
fn conditions() -> Result<String> {
    let today = shell::output(
        shell::command("node").args(["-p", "new Date().toISOString().slice(0, 10)"]),
    )?;
    let cores = thread::available_parallelism().map_or(1, Into::into);
    let today = today.trim();
    let processor = shell::output(shell::command("node").args(["-p", "os.cpus()[0].model"]))?;
    let processor = processor.trim();
    Ok(format!("{today}, {cores} cores of {processor}"))
}

/// Returns the text with a new table between the markers of this name, or none if one is missing.
fn with_table(text: &str, name: &str, table: &str) -> Option<String> {
    let begin = format!("<!-- bench: {name} -->");
    let (before, rest) = text.split_once(&begin)?;
    let (_, after) = rest.split_once(END)?;
    Some(format!("{before}{begin}\n\n{table}\n{END}{after}"))
}

fn folding(report: &Report) -> String {
    let mut out = String::from(
        "| program | events/s from a file | against JavaScript | \
         from stored events, against JavaScript | \
         live top ten, µs: median / p99 | \
         bytes per event: views / total |\n\
         |---|---|---|---|---|---|\n",
    );
    let rows = report.ranked("replay-ndjson");
    if rows.is_empty() {
        return String::new();
    }
    for row in rows {
        let figure = |bench: &str| report.get(bench, row.who).map_or("–".into(), number);
        let times = |bench: &str| report.get(bench, row.who).map(|row| number(row) + " ×");
        let times = |bench: &str| times(bench).unwrap_or("–".into());
        let fewer = row.unit.strip_prefix("events/s").unwrap_or_default();
        let _ = writeln!(
            out,
            "| {}{fewer} | {} | {} | {} | {} / {} | {} / {} |",
            row.who,
            number(row),
            times("replay-ndjson-ratio"),
            times("replay-batches-ratio"),
            figure("live-top10-p50"),
            figure("live-top10-p99"),
            figure("memory-views"),
            figure("memory-total"),
        );
    }
    out
}

fn visit(report: &Report) -> String {
    let mut out = String::new();
    let [everview, others @ ..] = visit::PROGRAMS;
    for (bench, _, words) in visit::SCRIPTS {
        if let Some(row) = report.get(bench, everview) {
            let found = row.value / 1000.0;
            let _ = writeln!(out, "| {words} | KB, gzip | {found:.1} | – | – |");
        }
    }
    for (bench, unit, words) in visit::FIGURES {
        let Some(ours) = report.get(bench, everview) else { continue };
        let beside = |row: &Row| format!("{} ({:.2} ×)", number(row), ours.value / row.value);
        let [tanstack, dexie] = others.map(|who| report.get(bench, who).map_or("–".into(), beside));
        let ours = number(ours);
        let _ = writeln!(out, "| {words} | {unit} | {ours} | {tanstack} | {dexie} |");
    }
    if !out.is_empty() {
        let head = "| what | unit | Everview | TanStack DB | Dexie |\n|---|---|---|---|---|\n";
        out.insert_str(0, head);
        out.push_str("\nIn brackets: Everview's time divided by the other program's.\n");
    }
    out
}

fn growth(report: &Report) -> String {
    let mut out = String::new();
    for (name, who, unit, words) in growth::FIGURES {
        let row = |length| report.get(&format!("node-{name}-{length}x"), who).map(number);
        if let [Some(short), long] = growth::LENGTHS.map(row) {
            let long = long.unwrap_or("–".into());
            let _ = writeln!(out, "| {words} | {unit} | {short} | {long} |");
        }
    }
    if !out.is_empty() {
        out.insert_str(0, "| what | unit | base log | ten times the events |\n|---|---|---|---|\n");
    }
    out
}

/// The downloads, by their names in a report and in the document.
const DOWNLOADS: [(&str, &str); 4] = [
    ("package", "npm package"),
    ("page", "without the part for `init` and `Engine`"),
    ("simulator", "its module `everview/simulator`"),
    ("dashboard", "dashboard, page and worker"),
];

/// Checks that the size of each download, with gzip, is within 3 % of that in the document.
pub(super) fn check_sizes(report: &Report) -> Result<()> {
    let text = project::read(FILE)?;
    for (what, name) in DOWNLOADS {
        let row = text.lines().find_map(|line| line.strip_prefix(&format!("| {name} | ")));
        let written = row.and_then(|row| row.split(" KB | ").nth(1)?.parse::<f64>().ok());
        let written = written.with_context(|| format!("{FILE} has no size for {name}"))?;
        let found =
            report.get(&format!("{what}-gzip"), "everview").context("it was not measured")?;
        let found = found.value / 1000.0;
        ensure!(
            (found / written - 1.0).abs() <= 0.03,
            "{name}: expected the {written} KB of {FILE}, found {found:.0} KB. If that is intended, \
             run `cargo xtask bench --only package --only dashboard --document`"
        );
    }
    Ok(())
}

fn sizes(report: &Report) -> String {
    let mut out = String::new();
    for (what, name) in DOWNLOADS {
        let kilobytes = |form: &str| {
            let row = report.get(&format!("{what}-{form}"), "everview")?;
            Some(format!("{:.0} KB", row.value / 1000.0))
        };
        if let (Some(raw), Some(gzip), Some(brotli)) =
            (kilobytes("raw"), kilobytes("gzip"), kilobytes("brotli"))
        {
            let _ = writeln!(out, "| {name} | {raw} | {gzip} | {brotli} |");
        }
    }
    if !out.is_empty() {
        out.insert_str(0, "| what | raw | gzip | brotli |\n|---|---|---|---|\n");
    }
    out
}

pub(super) fn number(row: &Row) -> String {
    if row.value < 100.0 {
        let digits = if row.value < 10.0 { 2 } else { 1 };
        return format!("{:.digits$}", row.value);
    }
    let whole = format!("{:.0}", row.value);
    grouped(whole.parse().unwrap_or_default())
}

/// Returns a number with a comma after every three digits.
pub(super) fn grouped(number: u64) -> String {
    let digits = number.to_string();
    let mut out = String::new();
    for (at, digit) in digits.chars().enumerate() {
        if at > 0 && (digits.len() - at).is_multiple_of(3) {
            out.push(',');
        }
        out.push(digit);
    }
    out
}

#[cfg(test)]
mod tests {
    use super::{grouped, with_table};

    #[test]
    fn only_the_named_table_is_replaced() {
        let text =
            "<!-- bench: a -->\n\n1\n\n<!-- end -->\nProse\n<!-- bench: b -->\n\n2\n\n<!-- end -->";

        assert_eq!(with_table(text, "a", "3\n"), Some(text.replace('1', "3")));
        assert_eq!(with_table(text, "b", "3\n"), Some(text.replace('2', "3")));
        assert_eq!(with_table(text, "c", "3\n"), None);
    }

    #[test]
    fn digits_are_grouped_by_three() {
        assert_eq!([1, 100, 1_000, 1_234_567].map(grouped), ["1", "100", "1,000", "1,234,567"]);
    }
}
