//! Tests of the dashboard in a browser.

use anyhow::Result;

use super::count::{Count, Runner};
use crate::dashboard::{self, Build};
use crate::{chromium, cluster, node, project, shell};

pub(super) fn run(count: &mut Count) -> Result<()> {
    let chromium = chromium::require()?;
    let dashboard = dashboard::build(Build::Published)?;
    // The server under test contains the same dashboard.
    dashboard::embed(Build::Published, &dashboard)?;
    shell::run(&mut shell::cargo("build --package everview-server"))?;
    let mut playwright = node::command("tests/e2e", "npx")?;
    playwright
        .args(["--no-install", "playwright", "test"])
        .env("CHROMIUM", chromium.browser)
        .env("NATS", cluster::nats()?)
        .env("DASHBOARD", dashboard)
        .env("EVERVIEW", project::target("debug/everview"));
    count.run(Runner::Playwright, &mut playwright)
}
