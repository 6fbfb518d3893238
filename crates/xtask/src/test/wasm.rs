//! The tests that are compiled to WebAssembly.

use std::fs;

use anyhow::Result;

use super::count::{Count, Runner};
use crate::chromium;
use crate::tool::{self, Tool};
use crate::{project, shell};

/// The crates for WebAssembly. With one selection and the demo's profile, their dependencies are
/// built once.
pub(super) const WASM: &str = "--package everview-wasm --package everview-simulator \
    --package everview-dashboard --package everview-tests \
    --target wasm32-unknown-unknown --profile demo";

pub(super) fn node(count: &mut Count) -> Result<()> {
    run(count, ["*".to_owned()], &[])
}

pub(super) fn chromium(count: &mut Count) -> Result<()> {
    let driver = chromium::require()?.driver.display().to_string();
    let files = fs::read_dir(project::path("crates/wasm/tests"))?.flatten();
    let tests = files.map(|file| file.file_name().to_string_lossy().replace(".rs", ""));
    run(count, tests, &[("WASM_BINDGEN_USE_BROWSER", "1"), ("CHROMEDRIVER", &driver)])
}

fn run(
    count: &mut Count,
    tests: impl IntoIterator<Item = String>,
    variables: &[(&str, &str)],
) -> Result<()> {
    tool::require(&[Tool::WasmBindgen])?;
    let mut test = shell::cargo(&format!("test {WASM}"));
    test.args(tests.into_iter().map(|name| format!("--test={name}")))
        .env("CARGO_TARGET_WASM32_UNKNOWN_UNKNOWN_RUNNER", "wasm-bindgen-test-runner")
        .envs(variables.iter().copied());
    count.run(Runner::Cargo, &mut test)
}
