//! The rules of the orders in a node: in TypeScript beside Rust, and on short and long streams.

use std::process::Command;

use anyhow::Result;

use super::Size;
use super::contender::measured;
use super::report::Report;
use crate::{node, project, shell};

pub(super) const FOLDER: &str = "crates/xtask/bench/servers";

/// The figures: their names, units and goals, and what they are in words.
pub(super) const FIGURES: [(&str, &str, &str, &str); 4] = [
    ("rules-rust", "commands/s", "–", "commands a second of 32 clients, with rules in Rust"),
    ("rules-typescript", "commands/s", "–", "the same with rules in TypeScript"),
    ("rules-ratio", "x Rust", "at least 0.5", "TypeScript against Rust"),
    (
        "rules-long-stream",
        "x the time",
        "at most 2",
        "a command after 10,000 events against one after 10",
    ),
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
    for (name, unit, ..) in FIGURES {
        report.add(name, "everview-native", figures.figure(name), unit);
    }
    Ok(())
}
