//! A node as its log grows, in turns with the first release, with a file and with `DuckDB`.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Result;

use super::Size;
use super::contender::measured;
use super::report::Report;
use super::rules::FOLDER;
use crate::{node, npm, programs, project, shell};

/// The commit of the release that a node is compared with.
const RELEASE: &str = "34c20cb";

/// The lengths of the log, as multiples of the number of events.
pub(super) const LENGTHS: [u64; 2] = [1, 10];

/// The figures: their names, units and peers, and what they are in words.
pub(super) const FIGURES: [(&str, &str, &str, &str); 15] = [
    ("memory-articles", "MB", "release", "memory with a view of 100 rows"),
    ("memory-orders", "MB", "release", "memory with the four order views"),
    ("memory-filled", "MB", "release", "the same, after receiving all writes"),
    ("ready", "s", "release", "ready after `kill -9`"),
    ("restart", "s", "release", "ready after a stop"),
    ("update", "s", "release", "ready after an upgrade"),
    ("refold", "s", "release", "ready after a view change (full replay)"),
    ("first-past", "s", "release", "first read of the past after `kill -9`"),
    ("memory-past", "MB", "release", "memory right after that response"),
    ("longest-read", "ms", "release", "the longest read by key beside a heavy query"),
    ("writes", "events/s", "postgres", "durable events in batches"),
    ("written", "bytes", "release", "Everview's disk writes per event"),
    ("catch-up", "s", "file", "a client's initial sync, from cached blocks"),
    ("new-node", "s", "release", "new JetStream node ready"),
    ("replay", "s", "duckdb", "`everview replay`"),
];

/// The peers that the document shows, each with the words for its row.
pub(super) const PEERS: [(&str, &str); 3] = [
    ("postgres", "the same batches into PostgreSQL"),
    ("file", "the same events from a file"),
    ("duckdb", "DuckDB on the same file"),
];

/// Builds the programs, and measures them. `release` is the command of the release, if it is built.
pub(super) fn run(size: Size, release: Option<&Path>, report: &mut Report) -> Result<()> {
    let release = release.map_or_else(build_release, |command| Ok(command.canonicalize()?))?;
    let package = npm::build()?;
    let python = python_with_duckdb()?;
    shell::run(&mut shell::cargo("build --release --package everview-server"))?;
    node::install(FOLDER)?;
    let mut script = script("node")?;
    script.env("POSTGRES", programs::postgres()?);
    script.args([project::target("release/everview"), release, package, python, programs::nats()?]);
    let found = measured("node", script.args([size.events.to_string(), size.rounds.to_string()]))?;
    for (name, unit, peer, _) in FIGURES {
        for (length, who) in LENGTHS.iter().flat_map(|it| [(it, "everview"), (it, peer)]) {
            let figure = found.figure(&format!("{name} {length} {who}"));
            report.add(&format!("node-{name}-{length}x"), who, figure, unit);
        }
    }
    Ok(())
}

/// Bundles a script of the servers' benchmarks, and returns its command.
pub(super) fn script(name: &str) -> Result<Command> {
    let built = project::target(&format!("bench/{name}.mjs"));
    let mut esbuild = node::esbuild()?;
    esbuild.args([&format!("{FOLDER}/{name}.mts"), "--platform=node"]);
    shell::run(esbuild.arg(format!("--outfile={}", built.display())))?;
    let mut script = shell::command("node");
    script.arg(built);
    Ok(script)
}

/// Builds the server of the release from the history of the repository.
fn build_release() -> Result<PathBuf> {
    let folder = project::target("bench").join(RELEASE);
    if !folder.join("Cargo.toml").exists() {
        let archive = folder.with_extension("tar");
        fs::create_dir_all(&folder)?;
        shell::run(shell::command("git").args(["archive", RELEASE, "--output"]).arg(&archive))?;
        shell::run(shell::command("tar").arg("-xf").arg(&archive).arg("-C").arg(&folder))?;
    }
    let mut build = shell::cargo("build --release --package everview-server --target-dir target");
    shell::run(build.current_dir(&folder))?;
    Ok(folder.join("target/release/everview"))
}

fn python_with_duckdb() -> Result<PathBuf> {
    let folder = project::target("bench/duckdb");
    shell::run(shell::command("python3").args(["-m", "venv"]).arg(&folder))?;
    let python = folder.join("bin/python");
    let mut install = Command::new(&python);
    shell::run(install.args(["-m", "pip", "install", "--quiet", "duckdb==2.0.1"]))?;
    Ok(python)
}
