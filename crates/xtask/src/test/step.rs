//! The steps of `cargo xtask test`, the cheapest first.

use anyhow::Result;

use super::count::Count;
use super::{analysis, e2e, package, readme, released, rust, tidy, wasm};

/// A step.
#[derive(Debug)]
pub(super) struct Step {
    pub(super) name: &'static str,
    pub(super) about: &'static str,
    pub(super) run: fn(&mut Count) -> Result<()>,
}

/// All steps, in their order.
pub(super) const STEPS: &[Step] = &[
    Step { name: "fmt", about: "the Rust code is formatted", run: rust::fmt },
    Step { name: "tidy", about: "dependencies, file lengths, headings, names", run: tidy::run },
    Step { name: "api", about: "everything that a release offered still exists", run: rust::api },
    Step { name: "deny", about: "licences and sources of the dependencies", run: analysis::deny },
    Step { name: "advisories", about: "known vulnerabilities", run: analysis::advisories },
    Step {
        name: "rules",
        about: "SQL from text, HTML from data, secrets in logs",
        run: analysis::rules,
    },
    Step { name: "clippy", about: "lints, on this machine's target", run: rust::clippy },
    Step { name: "clippy-wasm", about: "lints, on WebAssembly", run: rust::clippy_wasm },
    Step { name: "no-std", about: "core and cluster without std", run: rust::no_std },
    Step { name: "test", about: "unit, property, integration and doc tests", run: rust::test },
    Step {
        name: "released",
        about: "a program of the first release, and its files, still work",
        run: released::run,
    },
    Step {
        name: "simulate",
        about: "10,000 seeds, a million resumes, controls",
        run: rust::simulate,
    },
    Step { name: "doc", about: "the API documentation builds without warnings", run: rust::doc },
    Step {
        name: "wasm-node",
        about: "the tests of WebAssembly modules, in Node.js",
        run: wasm::node,
    },
    Step {
        name: "wasm-chromium",
        about: "the tests of the npm package's crate, in Chromium",
        run: wasm::chromium,
    },
    Step { name: "npm", about: "the npm package, installed and used", run: package::run },
    Step {
        name: "cluster",
        about: "nodes over NATS and PostgreSQL, under faults",
        run: package::in_cluster,
    },
    Step { name: "e2e", about: "the release build of the dashboard, in Chromium", run: e2e::run },
    Step { name: "readme", about: "the commands in README.md", run: readme::run },
    Step { name: "trunk", about: "the dashboard alone, by trunk serve", run: readme::trunk },
];
