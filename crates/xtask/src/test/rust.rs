//! The checks that cargo makes by itself.

use anyhow::Result;

use super::count::{Count, Runner};
use super::wasm::WASM;
use crate::{api, packages, shell, simulate, tool};

const NO_STD_TARGET: &str = "x86_64-unknown-none";

pub(super) fn fmt(_: &mut Count) -> Result<()> {
    shell::run(&mut shell::cargo("fmt --all --check"))
}

/// The workspace with all features, except those of xtask that include whole databases as
/// contenders. Its crates turn on all features of each other.
const WORKSPACE: &str = "--workspace --features xtask/native,xtask/simulate";

pub(super) fn clippy(_: &mut Count) -> Result<()> {
    shell::run(&mut shell::cargo(&format!("clippy {WORKSPACE} --all-targets -- -D warnings")))
}

pub(super) fn clippy_wasm(_: &mut Count) -> Result<()> {
    tool::require(&[])?;
    shell::run(&mut shell::cargo(&format!("clippy {WASM} --all-targets -- -D warnings")))
}

pub(super) fn no_std(_: &mut Count) -> Result<()> {
    tool::require_target(NO_STD_TARGET)?;
    let mut check = shell::cargo("check --package everview-core --package everview-cluster");
    check.args(["--features", "everview-core/orders,everview-core/testkit"]);
    shell::run(check.args(["--target", NO_STD_TARGET]))
}

pub(super) fn test(count: &mut Count) -> Result<()> {
    packages::require("redis-server", "redis-server")?;
    let mut test = shell::cargo(&format!("test {WORKSPACE} --no-fail-fast"));
    // The same code gives the same result. The full checks try new cases.
    if !super::is_full() {
        test.env("PROPTEST_RNG_SEED", "1");
    }
    count.run(Runner::Cargo, &mut test)
}

pub(super) fn simulate(_: &mut Count) -> Result<()> {
    if !super::is_full() {
        println!("skipped without EVERVIEW_FULL=1. The step `test` plays a sample of each.");
        return Ok(());
    }
    simulate::gate()
}

pub(super) fn api(_: &mut Count) -> Result<()> {
    api::check()
}

pub(super) fn doc(_: &mut Count) -> Result<()> {
    let mut doc = shell::cargo(
        "doc --no-deps --all-features --package everview-core --package everview-cluster \
         --package everview-protocol --package everview-wasm --package everview-simulator \
         --package everview-derive",
    );
    shell::run(doc.env("RUSTDOCFLAGS", "-D warnings"))
}
