//! The chart of the README: replay and live queries of the programs that run in a page.

use std::fmt::Write as _;
use std::fs;

use anyhow::{Context as _, Result};

use super::document::number;
use super::report::{Report, Row};
use crate::project;

const FILE: &str = "docs/speed.svg";

/// The left end of the bars, the length of the longest, and the height of a line, in pixels.
const LEFT: f64 = 125.0;
const LONGEST: f64 = 280.0;
const LINE: u32 = 22;

const STYLE: &str = "text{font:14px system-ui,sans-serif;fill:#1f2328}.title{font-weight:600}\
    .paper{fill:#fff}.peer{fill:#8c959f}.own{fill:#0969da}\
    @media(prefers-color-scheme:dark){text{fill:#e6edf3}.paper{fill:#0d1117}.own{fill:#4493f8}}";

#[derive(Default)]
struct Chart {
    shapes: String,
    height: u32,
}

/// Writes the chart, if a report has both figures.
pub(super) fn write(report: &Report) -> Result<()> {
    let replay = in_pages(report, "replay-ndjson");
    let mut live = in_pages(report, "live-top10-p50");
    if replay.is_empty() || live.is_empty() {
        return Ok(());
    }
    live.reverse();

    let mut chart = Chart::default();
    chart.add("Replay: events a second (more is better)", &replay, |value| value);
    chart.add("Live query: µs an event (log scale, less is better)", &live, f64::ln_1p);
    let Chart { shapes, height } = chart;
    let svg = format!(
        "<svg xmlns='http://www.w3.org/2000/svg' width='490' height='{height}' viewBox='0 0 490 {height}'>\n\
         <style>{STYLE}</style>\n<rect class='paper' width='100%' height='100%'/>\n{shapes}</svg>\n"
    );
    fs::write(project::path(FILE), svg).with_context(|| format!("cannot write {FILE}"))
}

fn in_pages<'r>(report: &'r Report, bench: &str) -> Vec<&'r Row> {
    let mut rows = report.ranked(bench);
    rows.retain(|row| !row.who.ends_with("-native") && row.who != "everview-component");
    rows
}

impl Chart {
    fn add(&mut self, title: &str, rows: &[&Row], scale: fn(f64) -> f64) {
        let most = rows.iter().map(|row| scale(row.value)).fold(0.0, f64::max);
        self.height += LINE;
        // Writing to a String cannot fail, here and below.
        let _ =
            writeln!(self.shapes, "<text class='title' x='6' y='{}'>{title}</text>", self.height);
        for row in rows {
            self.height += LINE;
            let class = if row.who.starts_with("everview") { "own" } else { "peer" };
            let width = LONGEST * scale(row.value) / most;
            let _ = writeln!(
                self.shapes,
                "<g transform='translate({LEFT} {})'><text x='-6' text-anchor='end'>{}</text>\
                 <rect class='{class}' y='-12' width='{width:.0}' height='14'/>\
                 <text x='{width:.0}' dx='6'>{}</text></g>",
                self.height,
                row.who,
                number(row),
            );
        }
        self.height += LINE / 2;
    }
}
