//! The checks that cargo makes by itself.

use anyhow::Result;

use super::count::{Count, Runner};
use crate::{api, packages, shell, simulate, tool};

/// The version of cargo-deny, defined only here.
const CARGO_DENY: &str = "0.19.0";

const NO_STD_TARGET: &str = "x86_64-unknown-none";

pub(super) fn fmt(_: &mut Count) -> Result<()> {
    shell::run(&mut shell::cargo("fmt --all --check"))
}

/// The workspace with all features, except those of xtask that include whole databases as
/// contenders.
const PARTS: [&str; 2] =
    ["--workspace --exclude xtask --all-features", "--package xtask --features native,simulate"];

/// Checks the dependencies by `deny.toml`. Known vulnerabilities are not among these checks, since
/// their list is on the network.
pub(super) fn deny(_: &mut Count) -> Result<()> {
    let Some(program) = packages::from_conda("cargo-deny", CARGO_DENY)? else {
        println!("skipped: install cargo-deny or micromamba to check the dependencies");
        return Ok(());
    };
    let mut deny = shell::command(&program.display().to_string());
    shell::run(deny.args(["--log-level", "error", "check", "licenses", "bans", "sources"]))
}

pub(super) fn clippy(_: &mut Count) -> Result<()> {
    PARTS.iter().try_for_each(|part| {
        shell::run(&mut shell::cargo(&format!("clippy {part} --all-targets -- -D warnings")))
    })
}

pub(super) fn clippy_wasm(_: &mut Count) -> Result<()> {
    tool::require(&[])?;
    shell::run(&mut shell::cargo(
        "clippy --package everview-wasm --package everview-simulator --package everview-dashboard \
         --all-targets \
         --target wasm32-unknown-unknown -- -D warnings",
    ))
}

pub(super) fn no_std(_: &mut Count) -> Result<()> {
    tool::require_target(NO_STD_TARGET)?;
    let mut check = shell::cargo("check --package everview-core --package everview-cluster");
    check.args(["--features", "everview-core/orders,everview-core/testkit"]);
    shell::run(check.args(["--target", NO_STD_TARGET]))
}

pub(super) fn test(count: &mut Count) -> Result<()> {
    packages::require("redis-server", "redis-server")?;
    PARTS.iter().try_for_each(|part| {
        count.run(Runner::Cargo, &mut shell::cargo(&format!("test {part} --no-fail-fast")))
    })
}

pub(super) fn simulate(_: &mut Count) -> Result<()> {
    simulate::gate()
}

pub(super) fn api(_: &mut Count) -> Result<()> {
    api::check()
}

pub(super) fn doc(_: &mut Count) -> Result<()> {
    let mut doc = shell::cargo(
        "doc --no-deps --all-features --package everview-core --package everview-cluster \
         --package everview-protocol --package everview-wasm --package everview-simulator",
    );
    shell::run(doc.env("RUSTDOCFLAGS", "-D warnings"))
}
