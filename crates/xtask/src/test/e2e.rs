//! Tests of the dashboard in a browser.

use std::path::PathBuf;

use anyhow::Result;

use super::count::Runner;
use super::gate::Gate;
use super::rust;
use crate::{chromium, cluster, http, node, packages, shell};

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
    if gate.is_full {
        playwright.env("NGINX", nginx()?).env("PACKAGE", gate.package()?);
    }
    gate.run(Runner::Playwright, &mut playwright)
}

/// Returns the path of nginx. Debian has it on the search path only for root.
fn nginx() -> Result<PathBuf> {
    let debian = PathBuf::from("/usr/sbin/nginx");
    let found = shell::find("nginx");
    if found.is_none() && !debian.exists() {
        packages::install(&["nginx"])?;
    }
    Ok(found.unwrap_or(debian))
}
