//! Packages from Python's index, each in an environment of its own.

use std::fs;
use std::path::PathBuf;

use anyhow::Result;

use crate::{project, shell};

/// Says what to do if [`install`] returns none.
pub(crate) const MISSING: &str = "install Python 3.11 or later, with venv";

/// Installs a package, and returns the folder with its programs and `python`. Returns none without Python.
pub(crate) fn install(package: &str, version: &str) -> Result<Option<PathBuf>> {
    let folder = project::target(&format!("tools/{package}-{version}"));
    let mark = folder.join("installed");
    if !mark.exists() {
        let check = "import ensurepip, sys; assert sys.version_info >= (3, 11)";
        if shell::try_output(shell::command("python3").args(["-c", check])).is_none() {
            return Ok(None);
        }
        shell::run(shell::command("python3").args(["-m", "venv"]).arg(&folder))?;
        let mut pip = shell::command(&folder.join("bin/pip").display().to_string());
        shell::run(pip.args(["install", "--quiet", &format!("{package}=={version}")]))?;
        fs::write(mark, "")?;
    }
    Ok(Some(folder.join("bin")))
}
