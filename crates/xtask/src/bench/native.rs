//! The program that makes the events and folds them natively.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use anyhow::Result;

use crate::{project, shell};

/// Builds the program. Without peers this is quicker.
pub(super) fn build(with: Peers) -> Result<()> {
    let features = match with {
        Peers::Compiled => "peers",
        Peers::LeftOut => "native",
    };
    let mut build = shell::cargo("build --release --package xtask --bin bench-native --features");
    shell::run(build.arg(features))
}

/// Selects whether the program includes other contenders.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Peers {
    Compiled,
    LeftOut,
}

/// Returns a command that runs the program in one of its modes.
pub(super) fn command(mode: &str) -> Command {
    let mut command = Command::new(project::target("release/bench-native"));
    command.arg(mode);
    command
}

/// Returns a file with this many events as Everview stores them.
pub(super) fn batches(count: u64) -> Result<PathBuf> {
    let mut path = events(count)?.into_os_string();
    path.push(".batches");
    Ok(path.into())
}

/// Returns a file with this many events, which all contenders read.
pub(super) fn events(count: u64) -> Result<PathBuf> {
    fs::create_dir_all(project::target("bench"))?;
    let path = events_path(count);
    shell::run(command("make").arg(count.to_string()).arg(&path))?;
    Ok(path)
}

/// Returns the path of the file that [`events`] writes.
pub(super) fn events_path(count: u64) -> PathBuf {
    project::target(&format!("bench/orders-{count}.ndjson"))
}
