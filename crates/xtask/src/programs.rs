//! The servers that tests of clusters start. Each is installed if it is missing.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};

use crate::packages::{self, MissingProgram};
use crate::{shell, tool};

/// The versions that are taken from conda-forge, where Debian's packages cannot be installed.
const CONDA_POSTGRES: &str = "18";
const CONDA_REDIS: &str = "8";

/// Returns the path of a NATS server that is new enough.
pub(crate) fn nats() -> Result<PathBuf> {
    let version = shell::try_output(shell::command("nats-server").arg("--version"));
    let minor = version.and_then(|text| text.split('.').nth(1)?.parse::<u32>().ok());
    if let Some(found) = shell::find("nats-server").filter(|_| Some(12) <= minor) {
        return Ok(found);
    }
    let hint = "install nats-server 2.12 or later from https://nats.io/download, onto the PATH";
    let unpacked = packages::from_unstable("nats-server").context(MissingProgram(hint.into()))?;
    Ok(unpacked.join("usr/sbin/nats-server"))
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
        debian.filter(|file| file.exists()).max().or_else(|| shell::find("initdb"))
    };
    let initdb = from_debian_or_conda("postgresql", "initdb", CONDA_POSTGRES, find)?;
    initdb.parent().map(Path::to_owned).context("initdb is in no folder")
}

/// Returns the path of a Redis server.
pub(crate) fn redis() -> Result<PathBuf> {
    const NAME: &str = "redis-server";
    from_debian_or_conda(NAME, NAME, CONDA_REDIS, || shell::find(NAME))
}

/// Returns a program that `find` finds, if necessary after installing its package.
fn from_debian_or_conda(
    package: &str,
    program: &str,
    conda_version: &str,
    find: impl Fn() -> Option<PathBuf>,
) -> Result<PathBuf> {
    if let Some(found) = find() {
        return Ok(found);
    }
    if packages::has_apt() {
        packages::install(&[package])?;
        return find().with_context(|| format!("{package} was installed without {program}"));
    }
    let hint = format!("install {package} with {program} on the PATH, or micromamba to fetch it");
    packages::from_conda_into(&tool::private_root(), package, program, conda_version)?
        .context(MissingProgram(hint))
}
