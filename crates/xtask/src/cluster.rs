//! `cargo xtask cluster`: real nodes over real stores, on this machine.

use std::process::Command;

use anyhow::Result;

use crate::server::{self, ServerBuild};
use crate::{demo, node, npm, packages, programs, project, shell};

/// The folder with the scripts that run clusters.
pub(crate) const SCRIPTS: &str = "tests/cluster";

/// Start three nodes over three NATS servers, and open a dashboard that can make them fail.
#[derive(Debug, clap::Args)]
pub(crate) struct ClusterOptions {
    /// Instead, play this many rounds of faults, check them and print their times.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    rounds: Option<u32>,
    /// Instead, measure commands a second and the cost of a delivered event.
    #[arg(long, conflicts_with = "rounds")]
    speed: bool,
}

pub(crate) fn run(options: &ClusterOptions) -> Result<()> {
    if options.rounds.is_none() && !options.speed {
        let mut script = script()?;
        script.env("EVERVIEW", server::build(ServerBuild::Debug)?).arg("lab.mjs");
        return shell::run_observed(&mut script, shell::Observed::Output, |address| {
            demo::open(&format!("{address}/#/chaos"));
        });
    }
    let program = if options.speed { "wrk" } else { "faketime" };
    packages::require(program, program)?;
    shell::run(
        script_with_release()?.arg("measure.mjs").arg(options.rounds.unwrap_or(0).to_string()),
    )
}

/// Returns [`script`] with release builds of the server and the package.
pub(crate) fn script_with_release() -> Result<Command> {
    shell::run(&mut shell::cargo("build --release --package everview-server"))?;
    let mut script = script()?;
    script.env("EVERVIEW", project::target("release/everview")).env("PACKAGE", npm::build()?);
    Ok(script)
}

/// Returns Node.js in the folder with the scripts that run clusters.
pub(crate) fn script() -> Result<Command> {
    let mut node = node::command(SCRIPTS, "node")?;
    node.env("NATS", programs::nats()?);
    Ok(node)
}
