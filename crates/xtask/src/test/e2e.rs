//! Tests in a browser: of the dashboard, the example application and the tutorial.

use std::env;
use std::process::Command;

use anyhow::Result;
use wasm_bindgen_cli_support::Bindgen;

use super::count::Runner;
use super::gate::Gate;
use super::wasm;
use crate::build::Build;
use crate::{chromium, dashboard, folder, http, node, npm, programs, project, shell, tracker};

pub(super) const FOLDER: &str = "tests/e2e";

/// The example with a backend of its own.
pub(super) const ORDERS: &str = "examples/orders";

pub(super) fn run(gate: &mut Gate) -> Result<()> {
    if !gate.is_full {
        return run_some(gate, &["--grep=@quick"]);
    }
    run_some(gate, &["--grep-invert=@alone"])?;
    // These count frames, which a second browser on the same cores would take away.
    run_some(gate, &["--grep=@alone", "--workers=1"])
}

fn run_some(gate: &mut Gate, options: &[&str]) -> Result<()> {
    let mut playwright = node::command(FOLDER, "npx")?;
    playwright
        .args(["--no-install", "playwright", "test"])
        .args(options)
        .env("CHROMIUM", chromium::browser()?)
        .env("NATS", programs::nats()?)
        .env("HAPROXY", programs::HAPROXY.require()?)
        .env("POSTGRES", programs::postgres()?)
        .env("PACKAGE", gate.package()?)
        .env("DASHBOARD_PORT", http::free_address()?.port().to_string())
        // Before the server, which contains it.
        .env("DASHBOARD", gate.dashboard()?)
        .env("EVERVIEW", gate.server()?);
    if gate.is_full {
        playwright.env("NGINX", programs::NGINX.require()?);
        playwright.env("FIREFOX", programs::FIREFOX.require()?);
    }
    gate.run(Runner::Playwright, &mut playwright)
}

pub(super) fn tracker(gate: &mut Gate) -> Result<()> {
    tracker::install(&gate.package()?)?;
    shell::run(node::command(tracker::FOLDER, "node")?.arg("node_modules/typescript/bin/tsc"))?;
    let mut tests = node::command(tracker::FOLDER, "node")?;
    // The package looks for the program there.
    let path = env::var_os("PATH").unwrap_or_default();
    let folders = [gate.server()?.with_file_name("")].into_iter().chain(env::split_paths(&path));
    shell::run(
        tests
            .args(["node_modules/vitest/vitest.mjs", "run"])
            .env("PATH", env::join_paths(folders)?),
    )?;
    let mut test = of_example(gate, "tracker.spec.ts")?;
    gate.run(Runner::Playwright, &mut test)
}

pub(super) fn orders(gate: &mut Gate) -> Result<()> {
    let mut types = node::command(ORDERS, "node")?;
    folder::mirror(&gate.package()?, &project::path(ORDERS).join("node_modules/everview"))?;
    shell::run(types.arg("node_modules/typescript/bin/tsc"))?;
    let mut test = of_example(gate, "orders.spec.ts")?;
    test.env("POSTGRES", programs::postgres()?).env("PGBOUNCER", programs::pgbouncer()?);
    gate.run(Runner::Playwright, &mut test)
}

pub(super) fn seats(gate: &mut Gate) -> Result<()> {
    gate.dashboard()?;
    wasm::compile()?;
    let site = project::empty_target("seats")?;
    for page in [
        "seats-page",
        "examples/faulty-page",
        "examples/faulty-backend",
        "pantry-page",
        "pantry_js",
    ] {
        Bindgen::new().input_path(Build::Quick.module(page)).web(true)?.generate(&site)?;
    }
    if gate.is_full {
        // It is built alone, since the features of the page would add imports that the package lacks.
        Build::Published.compile("--package seats-npm")?;
        let module = Build::Published.module("seats_npm");
        Bindgen::new().input_path(module).out_name("everview").bundler(true)?.generate(&site)?;
    } else {
        // Its imports fit only the package of the same build.
        let module = Build::Quick.module("examples/faulty_module");
        let folder = site.join("faulty");
        Bindgen::new().input_path(module).out_name("everview").bundler(true)?.generate(folder)?;
    }
    let package = gate.package()?;
    let mut test = of_example(gate, "example/seats")?;
    gate.run(
        Runner::Playwright,
        test.arg("example/pantry").env("SITE", site).env("PACKAGE", package),
    )
}

/// Follows the quick start and the tutorial, one after the other, since the first is timed.
pub(super) fn tutorial(gate: &mut Gate) -> Result<()> {
    let tarballs = project::empty_target("tutorial")?;
    // Before the server, which contains it.
    gate.dashboard()?;
    // The other steps share the package, and pack it more quickly without the dashboard.
    let package = project::target("npm/with-dashboard");
    folder::mirror(&gate.package()?, &package)?;
    dashboard::copy_embedded(&package)?;
    npm::pack_with_reference(&package, &tarballs)?;
    npm::pack_program(&gate.server()?, &tarballs)?;
    for spec in ["init.spec.ts", "tutorial.spec.ts"] {
        let mut test = of_example(gate, spec)?;
        gate.run(Runner::Playwright, test.env("TARBALLS", &tarballs))?;
    }
    Ok(())
}

/// Returns the command that runs the specs of the folder `example` whose paths contain `spec`.
fn of_example(gate: &mut Gate, spec: &str) -> Result<Command> {
    let mut playwright = node::command(FOLDER, "npx")?;
    playwright
        .args(["--no-install", "playwright", "test", "--config", "example", spec])
        .env("CHROMIUM", chromium::browser()?)
        .env("EVERVIEW", gate.server()?);
    Ok(playwright)
}
