//! Writes the figures between two markers in docs/reference/benchmarks.md. Sections that were measured again
//! are replaced, and the others stay.

use std::fmt::Write as _;
use std::fs;
use std::thread;

use anyhow::{Context as _, Result, ensure};

use super::contender::JAVASCRIPT;
use super::package::UNLABELLED;
use super::report::{Report, Row};
use super::{
    Size, change, erasure, failover, follow, growth, lists, load, rules, simulator, source,
    timeline, untidy, visit,
};
use crate::{project, shell};

const FILE: &str = "docs/reference/benchmarks.md";
const BEGIN: &str = "<!-- Written by `cargo xtask bench --document`. -->\n";
const END: &str = "<!-- The end of what is written. -->\n";

/// Returns the text of a section, which is empty if the report has none of its figures.
type Body = fn(&Report) -> String;

/// The sections whose numbers of events are always the same.
const UNTIDY: &str = "The same events in other forms";
const CHANGE: &str = "One more event as views grow";
const RULES: &str = "Rules in TypeScript";
const QUEUE: &str = "A long queue of commands";
const FAILOVER: &str = "Commands after an election of JetStream";
const VISIT: &str = "A page in Chromium";

/// The sections, in order.
const SECTIONS: [(&str, Body); 20] = [
    ("Order events into the four order views", folding),
    (UNTIDY, untidy),
    ("A short load, and what follows a long one", load),
    ("The same views declared and written in Rust", declared),
    ("Keeping derived views up, nanoseconds a changed row", derived),
    (CHANGE, change),
    ("One more event in a live list", lists),
    ("Reading the past", timeline),
    ("Simulated clusters", simulator),
    (RULES, rules),
    (VISIT, visit),
    (QUEUE, |report| with_goals(report, &visit::QUEUE)),
    ("The first load of a client", |report| with_goals(report, &follow::FIGURES)),
    ("The dashboard of a long log", |report| with_goals(report, &visit::FIRST_ROWS)),
    ("A node as its log grows", growth),
    // No benchmark measures this section, so it always stays.
    ("The peak with full views", |_| String::new()),
    ("Erasures", erasure),
    (FAILOVER, |report| with_goals(report, &failover::FIGURES)),
    ("Tables of PostgreSQL", |report| with_goals(report, &source::FIGURES)),
    ("Sizes", sizes),
];

/// Writes the figures into the document.
pub(super) fn write(report: &Report, size: Size) -> Result<()> {
    let text = project::read(FILE)?;
    let (before, rest) = text.split_once(BEGIN).context("the begin marker is missing")?;
    let (written, after) = rest.split_once(END).context("the end marker is missing")?;
    let how_visited = how(Size { events: 20_000, ..size })?;
    let how = how(size)?;
    let how_decided = self::how(Size { events: 10_000, ..size })?;
    let how_queued = self::how(Size { events: 2_000, ..size })?;
    let how_changed =
        self::how(Size { events: 10_000, rounds: size.rounds.min(change::MOST_ROUNDS) })?;
    let how_untidy = self::how(Size { events: size.events.min(untidy::MAX_EVENTS), ..size })?;
    let how_failed = format!(
        "{}, {} faults of each kind in turns.",
        conditions()?,
        failover::FAULTS_A_ROUND * size.rounds
    );
    let sections = SECTIONS.map(|(title, body)| match body(report) {
        body if body.is_empty() => section(written, title).to_owned(),
        body if title == UNTIDY => format!("## {title}\n\n{how_untidy}\n\n{body}\n"),
        body if title == CHANGE => format!("## {title}\n\n{how_changed}\n\n{body}\n"),
        body if title == RULES => format!("## {title}\n\n{how_decided}\n\n{body}\n"),
        body if title == VISIT => format!("## {title}\n\n{how_visited}\n\n{body}\n"),
        body if title == QUEUE => format!("## {title}\n\n{how_queued}\n\n{body}\n"),
        body if title == FAILOVER => format!("## {title}\n\n{how_failed}\n\n{body}\n"),
        body => format!("## {title}\n\n{how}\n\n{body}\n"),
    });
    let text = format!("{before}{BEGIN}\n{}{END}{after}", sections.concat());
    fs::write(project::path(FILE), text).with_context(|| format!("cannot write {FILE}"))
}

/// Returns the date and the conditions of the measurement.
fn how(Size { events, rounds }: Size) -> Result<String> {
    let method = match rounds {
        1 => "one round".to_owned(),
        _ => format!("medians of {rounds} rounds in turns"),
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

/// Returns the section with this title as it was written before, or nothing.
fn section<'a>(written: &'a str, title: &str) -> &'a str {
    let Some(at) = written.find(&format!("## {title}\n")) else { return "" };
    let section = &written[at..];
    let end = section.match_indices("\n## ").next().map_or(section.len(), |(end, _)| end + 1);
    &section[..end]
}

fn folding(report: &Report) -> String {
    let mut out = String::from(
        "| program | events a second, from a file | against JavaScript | \
         from stored events, against JavaScript | \
         one more event and the ten best customers, µs: median, p99 | \
         memory, bytes an event: views / everything |\n\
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
            "| {}{fewer} | {} | {} | {} | {}, {} | {} / {} |",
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

fn untidy(report: &Report) -> String {
    let head = "| the events, with | Everview, events a second | JavaScript | against JavaScript |";
    let figures = untidy::FORMS.map(|(form, words)| (format!("untidy-{form}"), words));
    against_javascript(report, head, &figures)
}

fn load(report: &Report) -> String {
    let head = "| what | Everview, ms | JavaScript, ms | speed against JavaScript |";
    against_javascript(report, head, &load::FIGURES)
}

/// Returns a table of the npm package beside JavaScript. A figure is its name and its words.
fn against_javascript(report: &Report, head: &str, figures: &[(impl AsRef<str>, &str)]) -> String {
    let mut out = String::new();
    for (bench, words) in figures {
        let bench = bench.as_ref();
        let Some(ours) = report.get(bench, UNLABELLED).map(number) else { continue };
        let theirs = report.get(bench, JAVASCRIPT).map_or("–".into(), number);
        let ratio = report.get(&format!("{bench}-ratio"), UNLABELLED);
        let ratio = ratio.map_or("–".into(), |row| number(row) + " ×");
        let _ = writeln!(out, "| {words} | {ours} | {theirs} | {ratio} |");
    }
    if !out.is_empty() {
        out.insert_str(0, &format!("{head}\n|---|---|---|---|\n"));
    }
    out
}

fn declared(report: &Report) -> String {
    let Some(row) = report.get("declared-vs-rust", "everview-native") else {
        return String::new();
    };
    format!(
        "Declared views take {} of the time of the same views in Rust, with reading and logging.\n",
        number(row)
    )
}

fn rules(report: &Report) -> String {
    let mut out = String::from("| what | figure | goal |\n|---|---|---|\n");
    for (name, _, goal, words) in rules::FIGURES {
        let Some(row) = report.get(name, "everview-native") else { return String::new() };
        let _ = writeln!(out, "| {words} | {} | {goal} |", number(row));
    }
    out
}

fn derived(report: &Report) -> String {
    let mut out = String::new();
    for (view, words) in [
        ("group", "sums for each customer"),
        ("top", "the ten best customers"),
        ("join", "orders joined with customers"),
        ("distinct", "distinct customers of each region"),
    ] {
        for (suffix, batch) in [("", "1,000 events at once"), ("-single", "one at a time")] {
            let bench = format!("derived-update-{view}{suffix}");
            let figure = |who| report.get(&bench, who).map_or("–".into(), number);
            let ours = figure("everview-native");
            let theirs = figure("differential-dataflow");
            if (&*ours, &*theirs) != ("–", "–") {
                let _ = writeln!(out, "| {words} | {batch} | {ours} | {theirs} |");
            }
        }
    }
    if !out.is_empty() {
        let head = "| view | events | Everview | differential-dataflow |\n|---|---|---|---|\n";
        out.insert_str(0, head);
    }
    out
}

fn change(report: &Report) -> String {
    let mut out = String::from(
        "| view | one more event, µs | after ten times the events | ratio | \
         all events, µs each: once / ten times | texts, bytes an event: once / ten times |\n\
         |---|---|---|---|---|---|\n",
    );
    for (view, words) in change::VIEWS {
        let at_both = |figure: &str| {
            let row =
                |times| report.get(&format!("change-{view}-{figure}-{times}"), "everview-native");
            row("1x").zip(row("10x"))
        };
        let [Some((few, many)), Some(all), Some(bytes)] = ["more", "all", "bytes"].map(at_both)
        else {
            return String::new();
        };
        let [all, bytes] =
            [all, bytes].map(|(few, many)| format!("{} / {}", number(few), number(many)));
        let ratio = many.value / few.value;
        let few = number(few);
        let many = number(many);
        let _ = writeln!(out, "| {words} | {few} | {many} | {ratio:.2} × | {all} | {bytes} |");
    }
    out
}

fn lists(report: &Report) -> String {
    let mut out = String::new();
    for (list, words) in lists::LISTS {
        for rows in lists::LENGTHS {
            let times = lists::PROGRAMS.map(|who| report.get(&lists::name(list, rows), who));
            let [Some(page), Some(tanstack), Some(node)] = times else { continue };
            let other = format!("{} ({:.3} ×)", number(tanstack), page.value / tanstack.value);
            let cells = [grouped(rows), number(page), other, number(node)].join(" | ");
            let _ = writeln!(out, "| {words} | {cells} |");
        }
    }
    if !out.is_empty() {
        let head = "| list | rows of the table | `Everview.live`, µs | TanStack DB, µs | `/changes`, µs |\n";
        out.insert_str(0, &[head, "|---|---|---|---|---|\n"].concat());
        out.push_str("\nIn brackets: the time of `Everview.live` as a multiple of the other's.\n");
    }
    out
}

fn timeline(report: &Report) -> String {
    let mut out = String::new();
    for (bench, words) in timeline::figures(report) {
        let rows = timeline::WHERE.map(|who| report.get(bench, who));
        let unit = rows.iter().flatten().next().map_or("", |row| &row.unit);
        let [native, node, chromium] = rows.map(|row| row.map_or("–".into(), number));
        let _ = writeln!(out, "| {words} | {unit} | {native} | {node} | {chromium} |");
    }
    if !out.is_empty() {
        let head = "| what | in | natively | in Node.js | in Chromium |\n|---|---|---|---|---|\n";
        out.insert_str(0, head);
    }
    out
}

fn simulator(report: &Report) -> String {
    let mut out = String::new();
    for (bench, unit, words) in simulator::FIGURES {
        if let Some(row) = report.get(bench, "everview-native") {
            let _ = writeln!(out, "| {words} | {unit} | {} |", number(row));
        }
    }
    if !out.is_empty() {
        out.insert_str(0, "| what | in | natively |\n|---|---|---|\n");
    }
    out
}

fn with_goals(report: &Report, figures: &[(&str, &str, &str, &str)]) -> String {
    let mut out = String::new();
    for (bench, unit, goal, words) in figures {
        if let Some(row) = report.get(bench, visit::PROGRAMS[0]) {
            let _ = writeln!(out, "| {words} | {unit} | {goal} | {} |", number(row));
        }
    }
    if !out.is_empty() {
        out.insert_str(0, "| what | in | goal | Everview |\n|---|---|---|---|\n");
    }
    out
}

fn visit(report: &Report) -> String {
    let mut out = String::new();
    let [everview, others @ ..] = visit::PROGRAMS;
    for (bench, most, words) in visit::SCRIPTS {
        if let Some(row) = report.get(bench, everview) {
            let most = most / 1000.0;
            let found = row.value / 1000.0;
            let _ = writeln!(out, "| {words} | KB, gzip | {most} | {found:.1} | – | – |");
        }
    }
    for (bench, unit, goal, words) in visit::FIGURES {
        let Some(ours) = report.get(bench, everview) else { continue };
        let beside = |row: &Row| format!("{} ({:.2} ×)", number(row), ours.value / row.value);
        let [tanstack, dexie] = others.map(|who| report.get(bench, who).map_or("–".into(), beside));
        let ours = number(ours);
        let _ = writeln!(out, "| {words} | {unit} | {goal} | {ours} | {tanstack} | {dexie} |");
    }
    if !out.is_empty() {
        let head =
            "| what | in | goal | Everview | TanStack DB | Dexie |\n|---|---|---|---|---|---|\n";
        out.insert_str(0, head);
        out.push_str("\nIn brackets: the time of Everview as a multiple of the other's.\n");
    }
    out
}

/// Leaves out the figures of the release, which only the printed report has.
fn growth(report: &Report) -> String {
    let mut out = String::new();
    for (name, unit, peer, words) in growth::FIGURES {
        let other = growth::PEERS.into_iter().find(|(who, _)| *who == peer);
        for (who, words) in [("everview", words)].into_iter().chain(other) {
            let row = |length| report.get(&format!("node-{name}-{length}x"), who).map(number);
            if let [Some(short), long] = growth::LENGTHS.map(row) {
                let long = long.unwrap_or("–".into());
                let _ = writeln!(out, "| {words} | {unit} | {short} | {long} |");
            }
        }
    }
    if !out.is_empty() {
        out.insert_str(0, "| what | in | these events | ten times as many |\n|---|---|---|---|\n");
    }
    out
}

fn erasure(report: &Report) -> String {
    let mut out = String::from(
        "The log has the four views of orders and a slice for each customer. Every 10 ms, somebody reads a row,\n\
         and a user sends a command and waits for its event in their slice.\n\n\
         | what | in | Everview | ten times the events | goal |\n|---|---|---|---|---|\n",
    );
    for (name, unit, goal, words) in erasure::FIGURES {
        let row = |length| report.get(&format!("erasure-{name}-{length}x"), "everview").map(number);
        let [Some(short), Some(long)] = growth::LENGTHS.map(row) else { return String::new() };
        let _ = writeln!(out, "| {words} | {unit} | {short} | {long} | {goal} |");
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
fn grouped(number: u64) -> String {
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
    use super::{grouped, section};

    #[test]
    fn a_section_that_was_not_measured_again_stays_as_it_was() {
        let written = "\n## One\n\n1\n\n## Two\n\n2\n\n";

        assert_eq!(section(written, "One"), "## One\n\n1\n\n");
        assert_eq!(section(written, "Two"), "## Two\n\n2\n\n");
        assert_eq!(section(written, "Three"), "");
    }

    #[test]
    fn digits_are_grouped_by_three() {
        assert_eq!([1, 100, 1_000, 1_234_567].map(grouped), ["1", "100", "1,000", "1,234,567"]);
    }
}
