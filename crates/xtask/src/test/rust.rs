//! The checks that cargo makes by itself.

use std::path::PathBuf;
use std::process::Command;

use anyhow::{Result, anyhow};

use super::count::Runner;
use super::gate::Gate;
use super::wasm;
use crate::{component, programs, project, shell, tool};

const NO_STD_TARGET: &str = "x86_64-unknown-none";

/// The folder of the logs that the tests `real_logs` read. It is not part of the project.
const REAL_LOGS: &str = "../shared/data";

/// Parts of the names of the tests that search many states, move much data or wait for a timeout.
const SLOW_TESTS: &[&str] = &[
    "a_gzip_bomb",
    "a_study_is_run",
    "boards::oracle::",
    "controls::",
    "deferred_past::tests::",
    "durable::killed::",
    "engine::tests::round_trip::",
    "fuzz::",
    "import::moment::",
    "import::repair::",
    "import::secrets::",
    "index::tests::forgetting::",
    "limited::leaks::",
    "limited::memory::",
    "model_check::",
    "operate::memory::",
    "oracle::joins::",
    "oracle::windows::",
    "query::tests::laws::",
    "serve::slow::",
    "sim::idle_skip::",
    "sim::resumes::",
    "swarm::",
    "untidy::",
];

pub(super) fn fmt(_: &mut Gate) -> Result<()> {
    shell::run(&mut shell::cargo("fmt --all --check"))
}

/// Lints with all features, except the one of xtask that includes whole databases as contenders. The
/// other crates turn on all features of each other. Then it lints the node without its backends.
pub(super) fn clippy(_: &mut Gate) -> Result<()> {
    shell::run(&mut shell::cargo(
        "clippy --features xtask/native,xtask/simulate --all-targets -- -D warnings",
    ))?;
    shell::run(&mut shell::cargo("clippy --package everview-node --features demo -- -D warnings"))
}

pub(super) fn clippy_wasm(_: &mut Gate) -> Result<()> {
    tool::require(&[])?;
    let crates = wasm::selection();
    let all = format!(
        "clippy {crates} --package seats-npm --package everview-small --package everview-pages --all-targets -- -D warnings"
    );
    shell::run(&mut shell::cargo(&all))?;
    shell::run(component::cargo("clippy")?.args(["--", "-D", "warnings"]))
}

pub(super) fn no_std(_: &mut Gate) -> Result<()> {
    tool::require_target(NO_STD_TARGET)?;
    let mut check = shell::cargo(
        "check --package everview-core --package everview-cluster --package seats --package pantry",
    );
    check.args(["--features", "everview-core/orders"]);
    shell::run(check.args(["--target", NO_STD_TARGET]))
}

/// Builds the tests, and returns the `everview` command that they run. Built by itself, it would
/// have other features, and a quarter of its dependencies would be compiled again.
pub(crate) fn server() -> Result<PathBuf> {
    shell::run(&mut shell::cargo("test --no-run"))?;
    Ok(project::target("debug/everview"))
}

pub(super) fn test(gate: &mut Gate) -> Result<()> {
    let (runner, mut test) = test_runner()?;
    test.args(SLOW_TESTS.iter().flat_map(|name| ["--skip", name]));
    // Without what they need these tests would say so, but be counted as passed.
    if let Some(redis) = gate.available("rate limits in Redis", programs::REDIS.require())? {
        test.env("REDIS", redis);
    } else {
        test.args(["--skip", "together_in_redis"]);
    }
    if !project::path(REAL_LOGS).exists() {
        gate.skip("the tests `real_logs`", &anyhow!("there is no {REAL_LOGS}"));
        test.args(["--skip", "real_logs::"]);
    }
    gate.run(runner, &mut test)
}

pub(super) fn slow_tests(gate: &mut Gate) -> Result<()> {
    let (runner, mut test) = test_runner()?;
    gate.run(runner, test.args(SLOW_TESTS))
}

/// Returns the command for the Rust tests. Further arguments choose among them.
fn test_runner() -> Result<(Runner, Command)> {
    if shell::find("cargo-nextest").is_none() {
        return Ok((Runner::Cargo, shell::cargo("test --tests --no-fail-fast --")));
    }
    // It runs the tests of all programs side by side. Some of them wait, so there are more threads than cores.
    let threads = std::thread::available_parallelism()?.get() + 1;
    let nextest = format!("nextest run --test-threads {threads} --no-fail-fast --");
    Ok((Runner::Nextest, shell::cargo(&nextest)))
}

/// Runs tests of `Everview` alone, so that other crates turn on none of its features.
pub(super) fn plain_tests(gate: &mut Gate) -> Result<()> {
    gate.run(Runner::Cargo, &mut shell::cargo("test --package everview-plain --profile dev"))
}

pub(super) fn doc_tests(gate: &mut Gate) -> Result<()> {
    gate.run(Runner::Cargo, &mut shell::cargo("test --doc --no-fail-fast"))
}

pub(super) fn doc(_: &mut Gate) -> Result<()> {
    for crates in [
        // Not `--all-features`: the server's `dashboard` would build the page.
        "--features everview-sync/javascript \
         --workspace --exclude xtask --exclude everview-dashboard",
        // By itself, since the library of `everview-wasm` has the same name. It is no member of the
        // workspace, so cargo finds it only beside one that depends on it.
        "--package everview --package everview-lending",
    ] {
        let mut doc = shell::cargo(&format!("doc --no-deps {crates}"));
        shell::run(doc.env("RUSTDOCFLAGS", "-D warnings"))?;
    }
    Ok(())
}
