//! A node as its log grows, in turns with `PostgreSQL`, with a file and with `DuckDB`.

use std::path::PathBuf;
use std::process::Command;

use anyhow::Result;

use super::Size;
use super::contender::measured;
use super::report::Report;
use super::rules::FOLDER;
use crate::{node, npm, programs, project, shell};

/// The lengths of the log, as multiples of the number of events.
pub(super) const LENGTHS: [u64; 2] = [1, 10];

/// A figure of the table: its name, the program that has it, its unit, and what it is in words.
type Figure = (&'static str, &'static str, &'static str, &'static str);

pub(super) const FIGURES: [Figure; 18] = [
    ("memory-articles", "everview", "MB", "memory with a view of 100 rows"),
    ("memory-orders", "everview", "MB", "memory with the four order views"),
    ("memory-filled", "everview", "MB", "the same, after receiving all writes"),
    ("ready", "everview", "s", "ready after `kill -9`"),
    ("restart", "everview", "s", "ready after a stop"),
    ("update", "everview", "s", "ready after an upgrade"),
    ("refold", "everview", "s", "ready after a view change (full replay)"),
    ("first-past", "everview", "s", "first read of the past after `kill -9`"),
    ("memory-past", "everview", "MB", "memory right after that response"),
    ("longest-read", "everview", "ms", "the longest read by key beside a heavy query"),
    ("writes", "everview", "events/s", "durable events in batches"),
    ("writes", "postgres", "events/s", "the same batches into PostgreSQL"),
    ("written", "everview", "bytes", "Everview's disk writes per event"),
    ("catch-up", "everview", "s", "a client's initial sync, from cached blocks"),
    ("catch-up", "file", "s", "the same events from a file"),
    ("new-node", "everview", "s", "new JetStream node ready"),
    ("replay", "everview", "s", "`everview replay`"),
    ("replay", "duckdb", "s", "DuckDB on the same file"),
];

/// Builds the programs, and measures them.
pub(super) fn run(size: Size, report: &mut Report) -> Result<()> {
    let package = npm::build()?;
    let python = python_with_duckdb()?;
    shell::run(&mut shell::cargo("build --release --package everview-server"))?;
    node::install(FOLDER)?;
    let mut script = script("node")?;
    script.env("POSTGRES", programs::postgres()?);
    script.args([project::target("release/everview"), package, python, programs::nats()?]);
    let found = measured("node", script.args([size.events.to_string(), size.rounds.to_string()]))?;
    for (name, who, unit, _) in FIGURES {
        for length in LENGTHS {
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

fn python_with_duckdb() -> Result<PathBuf> {
    let folder = project::target("bench/duckdb");
    shell::run(shell::command("python3").args(["-m", "venv"]).arg(&folder))?;
    let python = folder.join("bin/python");
    let mut install = Command::new(&python);
    shell::run(install.args(["-m", "pip", "install", "--quiet", "duckdb==2.0.1"]))?;
    Ok(python)
}
