//! The steps of the four tiers, in their order.

use std::fmt;

use anyhow::Result;

use super::gate::Gate;
use super::{
    analysis, deploy, e2e, javascript, manual, openapi, package, python, readme, released, rust,
    tidy, wasm, windows,
};
use crate::api::{self, ApiOptions};
use crate::chromium::{self, CHROMIUM};
use crate::programs::{
    FAKETIME, FIREFOX, HAPROXY, NATS, NGINX, OPENSSL, PGBOUNCER, PGREP, POSTGRES, Program, REDIS,
    WEBKIT, XVFB,
};
use crate::python::PYTHON;
use crate::{bench, simulate};

/// A step.
#[derive(Debug)]
pub(super) struct Step {
    pub(super) name: &'static str,
    pub(super) about: &'static str,
    pub(super) run: fn(&mut Gate) -> Result<()>,
    /// True if it runs in the background.
    pub(super) is_beside: bool,
    /// The programs of other projects that it runs.
    pub(super) programs: &'static [Program],
    /// Those that it runs only with `--full`.
    pub(super) full_programs: &'static [Program],
}

impl Step {
    pub(super) const fn needs(self, programs: &'static [Program]) -> Self {
        Self { programs, ..self }
    }

    pub(super) const fn needs_if_full(self, full_programs: &'static [Program]) -> Self {
        Self { full_programs, ..self }
    }

    /// Lets this step use the time in which the tests of browsers and clusters wait. It must have no timeouts.
    ///
    /// All such steps run one after the other, from the place of the last one. The later steps of `--slow` need
    /// no cargo, and so do not wait for its lock.
    pub(super) const fn beside(self) -> Self {
        Self { is_beside: true, ..self }
    }
}

/// The error of a step that lacks a file or a system to run on, with the reason. The other steps go on.
#[derive(Debug)]
pub(super) struct Skipped(pub(super) String);

impl fmt::Display for Skipped {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

pub(super) const fn step(
    name: &'static str,
    about: &'static str,
    run: fn(&mut Gate) -> Result<()>,
) -> Step {
    Step { name, about, run, is_beside: false, programs: &[], full_programs: &[] }
}

/// The steps of `cargo xtask lint`.
pub(super) const LINT: &[Step] = &[
    step("fmt", "the Rust code is formatted", rust::fmt),
    step("tidy", "dependencies, versions, file lengths, headings, layers", tidy::run),
    step("manual", "the links, the index and the error codes of the docs", manual::run),
    step("javascript", "format, lints and types of new scripts", javascript::run),
    step("python", "format, lints and types of new Python", python::run).needs(&[PYTHON]),
    step("deny", "licences and sources of the dependencies", analysis::deny)
        .needs(&[analysis::CARGO_DENY]),
    step("advisories", "known vulnerabilities", analysis::advisories)
        .needs(&[analysis::CARGO_AUDIT]),
    step("rules", "SQL from text, HTML from data, secrets in logs", analysis::rules)
        .needs(&[analysis::AST_GREP]),
    step("workflows", "the workflows of GitHub Actions", analysis::workflows)
        .needs(&[analysis::ACTIONLINT]),
    step("clippy", "lints, on this machine's target", rust::clippy).beside(),
    step("clippy-wasm", "lints, on WebAssembly", rust::clippy_wasm).beside(),
    step("no-std", "core, cluster and the examples in Rust without std", rust::no_std).beside(),
];

/// The steps of `cargo xtask test`.
pub(super) const TEST: &[Step] = &[
    step("build", "the dashboard, the npm package, the server and the tests", Gate::build),
    step("test", "Rust's unit, property and integration tests", rust::test).needs(&[REDIS]),
    step("npm", "the npm package, installed and used", package::run),
    step("failover", "a failover on PostgreSQL and on NATS", package::failover)
        .needs(&[POSTGRES, NATS]),
    step("seats", "the examples in Rust: Leptos pages, modules and the dashboard", e2e::seats)
        .needs(&[CHROMIUM]),
];

/// The steps that `cargo xtask test --slow` adds.
pub(super) const SLOW: &[Step] = &[
    step("api", "the arguments and routes of the last release still exist", |_| {
        api::run(&ApiOptions::default())
    }),
    step("test-slow", "the Rust tests that search many states or move much data", rust::slow_tests),
    step("doc-tests", "the examples in Rust's docs and in the manual", rust::doc_tests),
    step("plain", "`Everview` does the same without any feature", rust::plain_tests).beside(),
    step("wasm-node", "the tests of WebAssembly modules, in Node.js", wasm::node).beside(),
    step("npm-slow", "the npm package in Chromium, on bad networks, and its tools", package::slow)
        .needs(&[CHROMIUM]),
    step("promises", "programs of the last release; package managers", package::promises),
    step("cluster", "clusters on NATS and PostgreSQL; disks of releases", package::in_cluster)
        .needs(&[POSTGRES, NATS, REDIS, PGBOUNCER, NGINX, HAPROXY, PGREP])
        .needs_if_full(&[FAKETIME, OPENSSL]),
    step("together", "one application with all features, under faults", package::together)
        .needs(&[POSTGRES, NATS, HAPROXY, PGREP]),
    step("e2e", "the dashboard, in Chromium; with --full, also in Firefox", e2e::run)
        .needs(&[CHROMIUM, POSTGRES, NATS, HAPROXY])
        .needs_if_full(&[NGINX, FIREFOX]),
    step("tracker", "the example application: its types, and in Chromium", e2e::tracker)
        .needs(&[CHROMIUM]),
    step("orders", "the example with its own backend: its types, and in Chromium", e2e::orders)
        .needs(&[CHROMIUM, POSTGRES, PGBOUNCER]),
];

/// The steps that only `cargo xtask test --full` runs.
pub(super) const FULL: &[Step] = &[
    step(
        "released",
        "a program outside the project reads the first release's files",
        released::run,
    ),
    step("doc", "the API documentation builds without warnings", rust::doc),
    step("wasm-chromium", "the tests of the npm package's crate, in Chromium", wasm::chromium)
        .needs(&[chromium::DRIVER]),
    step("bundlers", "the npm package in bundlers and frameworks", package::in_bundlers)
        .needs(&[CHROMIUM]),
    step(
        "hosts",
        "the npm package in other runtimes, browsers and test runners",
        package::in_hosts,
    )
    .needs(&[CHROMIUM, FIREFOX, WEBKIT, XVFB]),
    step("component", "the WebAssembly component, from Python", wasm::component).needs(&[PYTHON]),
    step("simulate", "10,000 seeds, a million resumes, controls", |_| simulate::gate()),
    step("openapi", "a node responds as /openapi.json says, by Schemathesis", openapi::run)
        .needs(&[PYTHON, POSTGRES, HAPROXY]),
    step("windows", "the command for Windows, under Wine", windows::run)
        .needs(&[windows::MINGW, windows::WINE]),
    step("readme", "the commands in README.md, with the packaged crates", readme::run),
    step("tutorial", "`npx everview init` and the tutorial, from the tarballs", e2e::tutorial)
        .needs(&[CHROMIUM]),
    step("alerts", "the alert rules fire when they should, by promtool", deploy::alerts)
        .needs(&[deploy::PROMTOOL]),
    step("compose", "the Compose file and its settings for NATS are valid", deploy::compose)
        .needs(&[deploy::COMPOSE, NATS]),
    step("kubernetes", "an API server accepts the manifests", deploy::kubernetes)
        .needs(&[deploy::KUBERNETES, deploy::ETCD]),
    step("unit", "the systemd unit is valid", deploy::unit).needs(&[deploy::SYSTEMD]),
    step("trunk", "the dashboard alone, by trunk serve", readme::trunk),
    step("install", "the README's command installs the dashboard from git", readme::install),
    // A run stops at a failure, and a size over its limit must not hide a wrong result.
    step("small", "a module without SQL is small", wasm::small),
    step("sizes", "the downloads are as large as the docs say", |_| bench::check_sizes()),
];
