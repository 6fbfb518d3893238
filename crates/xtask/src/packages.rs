//! The package managers that fetch other projects' programs: apt and micromamba.
//!
//! Only `system.rs` changes the machine. `unpack.rs` and micromamba write into a folder of ours.

pub(crate) mod system;
pub(crate) mod unpack;

use std::fmt;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};

use crate::shell;

/// The error for a program that cannot be installed here. It says how to get the program.
#[derive(Debug)]
pub(crate) struct MissingProgram(pub(crate) String);

impl fmt::Display for MissingProgram {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// Returns the path of a program that a measurement needs. If it is missing, installs its package.
pub(crate) fn require(program: &str, package: &str) -> Result<PathBuf> {
    if let Some(found) = shell::find(program) {
        return Ok(found);
    }
    system::install(&[package])?;
    shell::find(program).with_context(|| format!("{package} was installed without {program}"))
}

/// Returns the folder that has the programs of a package after [`from_conda`].
pub(crate) fn conda_programs(root: &Path, package: &str, version: &str) -> PathBuf {
    root.join(format!("{package}-{version}/bin"))
}

/// Gets a package from conda-forge into a folder of its own below `root`.
pub(crate) fn from_conda(root: &Path, package: &str, version: &str) -> Result<()> {
    let mut create = shell::command("micromamba");
    create.args(["create", "--yes", "--quiet", "--channel", "conda-forge", "--prefix"]);
    create.args(conda_programs(root, package, version).parent());
    shell::run(create.arg(format!("{package}={version}")))
}
