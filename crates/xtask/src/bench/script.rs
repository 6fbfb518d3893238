//! The TypeScript programs at the top of the benchmark's folder, and among its peers.

use std::process::Command;

use anyhow::Result;

use super::contender::NPM_PEERS;
use crate::{node, project, shell};

/// Compiles a script, and returns a command that runs it.
pub(super) fn command(name: &str) -> Result<Command> {
    let built = project::target(&format!("bench/{name}.mjs"));
    compile(&format!("crates/xtask/bench/{name}.mts"), &built.display().to_string())
}

/// Does the same for a peer. It is written to a folder from which Node.js finds its packages.
pub(super) fn peer(name: &str) -> Result<Command> {
    compile(&format!("{NPM_PEERS}/{name}.mts"), &format!("{NPM_PEERS}/node_modules/.{name}.mjs"))
}

fn compile(source: &str, built: &str) -> Result<Command> {
    shell::run(node::esbuild()?.args([source, "--platform=node", &format!("--outfile={built}")]))?;
    let mut node = shell::command("node");
    node.arg(built);
    Ok(node)
}
