//! Packages from Python's index, each in an environment of its own.

use std::fs;
use std::path::PathBuf;

use anyhow::Result;

use crate::programs::Program;
use crate::{project, shell};

pub(crate) const PYTHON: Program = Program {
    name: "Python 3.11 or later with venv",
    file: "python3",
    find_installed: |file| {
        let check = "import ensurepip, sys; assert sys.version_info >= (3, 11)";
        shell::try_output(shell::command(file).args(["-c", check])).and_then(|_| shell::find(file))
    },
    origins: &[],
};

/// Says what to do if [`install`] returns none.
pub(crate) const MISSING: &str = "install Python 3.11 or later, with venv";

/// Installs a package, and returns the folder with its programs and `python`. Returns none without Python.
pub(crate) fn install(package: &str, version: &str) -> Result<Option<PathBuf>> {
    let folder = project::target(&format!("tools/{package}-{version}"));
    let mark = folder.join("installed");
    if !mark.exists() {
        if PYTHON.find().is_none() {
            return Ok(None);
        }
        shell::run(shell::command("python3").args(["-m", "venv"]).arg(&folder))?;
        let mut pip = shell::command(&folder.join("bin/pip").display().to_string());
        shell::run(pip.args(["install", "--quiet", &format!("{package}=={version}")]))?;
        fs::write(mark, "")?;
    }
    Ok(Some(folder.join("bin")))
}
