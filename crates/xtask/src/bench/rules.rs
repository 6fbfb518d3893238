//! The rules of the orders in a node: in TypeScript beside Rust, and on short and long streams.

use std::process::Command;

use anyhow::Result;

use super::Size;
use super::contender::measured;
use super::report::Report;
use crate::{node, project, shell};

pub(super) const FOLDER: &str = "crates/xtask/bench/servers";

/// The figures, each with its unit.
const FIGURES: [(&str, &str); 4] = [
    // Commands a second of 32 clients, with rules in Rust.
    ("rules-rust", "commands/s"),
    // The same with rules in TypeScript.
    ("rules-typescript", "commands/s"),
    // TypeScript against Rust.
    ("rules-ratio", "x Rust"),
    // A command after 10,000 events against one after 10.
    ("rules-long-stream", "x the time"),
];

/// Builds the server, the module of the orders and a script. Returns the script with the first two as arguments.
pub(super) fn script_with_rules(name: &str) -> Result<Command> {
    let built = project::empty_target("bench-rules")?;
    let mut esbuild = node::esbuild()?;
    esbuild.args([format!("{FOLDER}/orders.ts"), format!("{FOLDER}/{name}.mts")]);
    esbuild.args(["--platform=node", "--out-extension:.js=.mjs"]);
    shell::run(esbuild.arg(format!("--outdir={}", built.display())))?;
    shell::run(&mut shell::cargo("build --release --package everview-server"))?;
    let mut script = shell::command("node");
    script.arg(built.join(format!("{name}.mjs"))).arg(project::target("release/everview"));
    script.arg(built.join("orders.mjs"));
    Ok(script)
}

/// Builds the server and measures it.
pub(super) fn run(size: Size, report: &mut Report) -> Result<()> {
    let figures = measured("rules", script_with_rules("rules")?.arg(size.rounds.to_string()))?;
    for (name, unit) in FIGURES {
        report.add(name, "everview-native", figures.figure(name), unit);
    }
    Ok(())
}
