//! A page in Chromium: its scripts, its second visit and its clicks, beside two other programs. And
//! the dashboard of a node with a long log.

use std::path::Path;
use std::process::Command;

use anyhow::{Context as _, Result, ensure};

use super::Size;
use super::contender::measured;
use super::report::Report;
use crate::server::{self, ServerBuild};
use crate::{chromium, node, npm, project, shell};

/// The folder with the pages and the script that measures them.
pub(crate) const FOLDER: &str = "crates/xtask/bench/visit";

/// The programs. The others are compared with the first one.
pub(super) const PROGRAMS: [&str; 3] = ["everview", "tanstack", "dexie"];

/// The scripts: their names, the most bytes that they may have with gzip, and what they are in words.
pub(super) const SCRIPTS: [(&str, f64, &str); 3] = [
    ("first-script", 20_000.0, "initial script, with React hooks"),
    ("rows-script", 10_000.0, "`everview/rows`, with React hooks"),
    ("engine-script", 880_000.0, "engine, loaded after the first rows"),
];

/// The figures, each with its unit and its row in the docs.
pub(super) const FIGURES: [(&str, &str, &str); 7] = [
    ("rows-online", "ms", "second visit: rows on the screen"),
    ("rows-offline", "ms", "the same, offline"),
    ("data", "bytes", "second visit: data if nothing is new"),
    ("engine-online", "ms", "second visit: engine synced"),
    ("engine-offline", "ms", "offline: engine ready"),
    ("click", "ms", "click to optimistic update, median"),
    ("click-p99", "ms", "the same, p99"),
];

/// The figures of the dashboard, in the same form. Those of the log are missing if it is too large for a tab.
pub(super) const FIRST_ROWS: [(&str, &str, &str, &str); 9] = [
    ("first-paint", "ms", "–", "first visit: the first paint"),
    ("first-rows", "ms", "1,500", "first visit: right rows of a view of sums"),
    ("first-rows-data", "bytes", "–", "downloaded until then, with the page"),
    ("first-log", "ms", "–", "first visit: the tab has the log"),
    ("first-data", "bytes", "–", "first visit: downloaded in all"),
    ("reload-rows", "ms", "1,500", "reload: right rows"),
    ("reload-log", "ms", "–", "reload: the tab has the log"),
    ("reload-data", "bytes", "–", "reload: downloaded in all"),
    ("table-rows", "ms", "1,500", "reload: right rows of a table with a row for every fifth event"),
];

/// The figures of a page with 2,000 waiting commands, in the same form.
pub(super) const QUEUE: [(&str, &str, &str, &str); 3] = [
    ("queue-time", "ms", "10,000", "from going online until every `send` has resolved"),
    ("queue-task", "ms", "50", "the longest task of the page meanwhile"),
    ("queue-decisions", "calls", "–", "decisions of the page's decider, with the first 2,000"),
];

/// Builds the package and the server, and measures a long queue.
pub(super) fn queue(size: Size, report: &mut Report) -> Result<()> {
    let mut script = node::command(FOLDER, "npm")?;
    script.args(["run", "--silent", "queue", "--"]).arg(npm::build()?);
    shell::run(&mut shell::cargo("build --release --package everview-server"))?;
    script.arg(project::target("release/everview")).arg(size.rounds.to_string());
    let figures = measured("queue", script.env("CHROMIUM", chromium::browser()?))?;
    for (name, unit, ..) in QUEUE {
        report.add(name, PROGRAMS[0], figures.figure(name), unit);
    }
    Ok(())
}

/// Builds the server with its dashboard, fills its log, and measures the dashboard's visits.
pub(super) fn first_rows(size: Size, report: &mut Report) -> Result<()> {
    let mut script = node::command(FOLDER, "npm")?;
    script.args(["run", "--silent", "dashboard", "--"]).arg(server::build(ServerBuild::Release)?);
    script.arg(project::path("crates/core/src/orders/views.toml"));
    script.args([size.events.to_string(), size.rounds.to_string()]);
    let visits = measured("first rows", script.env("CHROMIUM", chromium::browser()?))?;
    for (name, unit, ..) in
        FIRST_ROWS.into_iter().filter(|(name, ..)| !visits.figure(name).is_nan())
    {
        report.add(name, PROGRAMS[0], visits.figure(name), unit);
    }
    Ok(())
}

/// Builds the package and the server, and measures the visits.
pub(super) fn run(size: Size, report: &mut Report) -> Result<()> {
    let mut script = script(&npm::build()?)?;
    shell::run(&mut shell::cargo("build --release --package everview-server"))?;
    script.arg(project::target("release/everview")).arg(size.rounds.to_string());
    let visits = measured("visit", script.env("CHROMIUM", chromium::browser()?))?;
    for (name, ..) in SCRIPTS {
        report.add(name, PROGRAMS[0], visits.figure(name), "bytes");
    }
    for (name, unit, _) in FIGURES {
        for who in PROGRAMS {
            report.add(name, who, visits.figure(&format!("{name} {who}")), unit);
        }
    }
    Ok(())
}

/// Checks that the scripts of a package that was built are within their limits.
pub(super) fn check_sizes(package: &Path) -> Result<()> {
    let sizes = measured("visit", &mut script(package)?).context("cannot weigh the scripts")?;
    for (name, most, words) in SCRIPTS {
        let found = sizes.figure(name);
        println!("{name:30} {found:>37} bytes");
        ensure!(found <= most, "{words}: expected at most {most} bytes with gzip, found {found}");
    }
    Ok(())
}

fn script(package: &Path) -> Result<Command> {
    let mut script = node::command(FOLDER, "npm")?;
    script.args(["run", "--silent", "measure", "--"]).arg(package);
    Ok(script)
}
