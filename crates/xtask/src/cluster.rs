//! `cargo xtask cluster`: real nodes over real stores, on this machine.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context as _, Result};

use crate::{demo, node, npm, packages, project, shell};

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
        script.env("EVERVIEW", demo::build(false)?).arg("lab.mjs");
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
    let mut node = node::command("tests/cluster", "node")?;
    node.env("NATS", nats()?);
    Ok(node)
}

/// Returns the path of a NATS server that is new enough.
pub(crate) fn nats() -> Result<PathBuf> {
    let version = shell::try_output(shell::command("nats-server").arg("--version"));
    let minor = version.and_then(|text| text.split('.').nth(1)?.parse::<u32>().ok());
    if let Some(found) = shell::find("nats-server").filter(|_| Some(12) <= minor) {
        return Ok(found);
    }
    let unpacked = packages::from_unstable("nats-server");
    let hint = "install nats-server 2.12 or later from https://nats.io/download, onto the PATH";
    Ok(unpacked.context(hint)?.join("usr/sbin/nats-server"))
}

/// Returns the path of `PgBouncer`, which Debian has only on the search path of root.
pub(crate) fn pgbouncer() -> Result<PathBuf> {
    let program = shell::find("pgbouncer").unwrap_or_else(|| "/usr/sbin/pgbouncer".into());
    if !program.exists() {
        packages::install(&["pgbouncer"])?;
    }
    Ok(program)
}

/// Returns the folder with the programs of `PostgreSQL`, which Debian keeps off the search path.
pub(crate) fn postgres() -> Result<PathBuf> {
    let find = || {
        let versions = fs::read_dir("/usr/lib/postgresql").into_iter().flatten().flatten();
        let debian = versions.map(|version| version.path().join("bin/initdb"));
        let initdb = debian.filter(|file| file.exists()).max().or_else(|| shell::find("initdb"))?;
        initdb.parent().map(Path::to_owned)
    };
    if find().is_none() {
        packages::install(&["postgresql"])?;
    }
    find().context("PostgreSQL was installed without initdb")
}
