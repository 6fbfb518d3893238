//! The chart of the README: the calls of a page in each program.

use std::fmt::Write as _;
use std::fs;

use anyhow::{Context as _, Result};

use super::calls::{CASES, PROGRAMS};
use super::document::number;
use super::report::{Report, Row};
use crate::project;

const FILE: &str = "docs/speed.svg";

/// The left end of the bars, the length of the longest, and the height of a line, in pixels.
const LEFT: f64 = 125.0;
const LONGEST: f64 = 280.0;
const LINE: u32 = 20;

const STYLE: &str = "text{font:14px system-ui,sans-serif;fill:#1f2328}.title{font-weight:600}\
    .paper{fill:#fff}.peer{fill:#8c959f}.own{fill:#0969da}\
    @media(prefers-color-scheme:dark){text{fill:#e6edf3}.paper{fill:#0d1117}.own{fill:#4493f8}}";

#[derive(Default)]
struct Chart {
    shapes: String,
    height: u32,
}

/// Writes the chart, if a report has its figures.
pub(super) fn write(report: &Report) -> Result<()> {
    let mut chart = Chart::default();
    for case in CASES.iter().filter(|case| case.is_in_chart) {
        let bars = PROGRAMS.map(|(who, name)| Some((name, report.get(&case.name(), who)?)));
        let Some(bars) = bars.into_iter().collect::<Option<Vec<_>>>() else { return Ok(()) };
        chart.add(case.words, &bars);
    }
    let Chart { shapes, height } = chart;
    let svg = format!(
        "<svg xmlns='http://www.w3.org/2000/svg' width='490' height='{height}' viewBox='0 0 490 {height}'>\n\
         <style>{STYLE}</style>\n<rect class='paper' width='100%' height='100%'/>\n{shapes}</svg>\n"
    );
    fs::write(project::path(FILE), svg).with_context(|| format!("cannot write {FILE}"))
}

impl Chart {
    fn add(&mut self, title: &str, bars: &[(&str, &Row)]) {
        let most = bars.iter().map(|(_, row)| row.value).fold(0.0, f64::max);
        self.height += LINE;
        // Writing to a String cannot fail, here and below.
        let _ =
            writeln!(self.shapes, "<text class='title' x='6' y='{}'>{title}</text>", self.height);
        for (name, row) in bars {
            self.height += LINE;
            let class = if row.who.starts_with("everview") { "own" } else { "peer" };
            let width = LONGEST * row.value / most;
            let _ = writeln!(
                self.shapes,
                "<g transform='translate({LEFT} {})'><text x='-6' text-anchor='end'>{name}</text>\
                 <rect class='{class}' y='-12' width='{width:.0}' height='14'/>\
                 <text x='{width:.0}' dx='6'>{} ms</text></g>",
                self.height,
                number(row),
            );
        }
        self.height += LINE / 2;
    }
}
