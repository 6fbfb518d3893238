//! Tests of the dashboard in a browser.

use anyhow::Result;

use super::count::Runner;
use super::gate::Gate;
use super::rust;
use crate::{chromium, cluster, http, node};

pub(super) const FOLDER: &str = "tests/e2e";

pub(super) fn run(gate: &mut Gate) -> Result<()> {
    let mut playwright = node::command(FOLDER, "npx")?;
    playwright
        .args(["--no-install", "playwright", "test"])
        .args((!gate.is_full).then_some("--grep=@quick"))
        .env("CHROMIUM", chromium::require()?.browser)
        .env("NATS", cluster::nats()?)
        .env("DASHBOARD_PORT", http::free_address()?.port().to_string())
        // Before the server, which contains it.
        .env("DASHBOARD", gate.dashboard()?)
        .env("EVERVIEW", rust::server()?);
    gate.run(Runner::Playwright, &mut playwright)
}
