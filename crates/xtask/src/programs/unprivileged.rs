//! Lets the user `nobody` reach the servers that refuse to run as root.
//!
//! The tests of root start those as `nobody`, who cannot enter a checkout in a folder such as
//! `/root`. A run then uses a temporary copy of the server, and changes no permission of the user's.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use anyhow::{Context as _, Result};
use tempfile::TempDir;

use crate::packages::system;
use crate::{shell, tool};

/// The folders with the copies, by the paths of the original programs.
static COPIES: Mutex<BTreeMap<PathBuf, TempDir>> = Mutex::new(BTreeMap::new());

/// Returns a path of the program that the tests can start without privileges.
pub(super) fn reachable(program: PathBuf) -> Result<PathBuf> {
    let tools = tool::private_root();
    if !system::is_root() || !program.starts_with(&tools) || runs_as_nobody(&program) {
        return Ok(program);
    }
    let relative = program.strip_prefix(&tools)?;
    let mut copies = COPIES.lock().unwrap_or_else(PoisonError::into_inner);
    if !copies.contains_key(&program) {
        let package = relative.iter().next().context("the program is in no package")?;
        let copy = TempDir::with_prefix("everview-tools-")?;
        shell::run(shell::command("cp").arg("-a").arg(tools.join(package)).arg(copy.path()))?;
        shell::run(shell::command("chmod").args(["-R", "a+rX"]).arg(copy.path()))?;
        copies.insert(program.clone(), copy);
    }
    Ok(copies[&program].path().join(relative))
}

/// Removes the copies, at the end of a run.
pub(crate) fn remove_copies() {
    COPIES.lock().unwrap_or_else(PoisonError::into_inner).clear();
}

#[cfg(unix)]
fn runs_as_nobody(program: &Path) -> bool {
    use std::os::unix::process::CommandExt as _;
    const NOBODY: u32 = 65_534;
    let mut command = std::process::Command::new(program);
    shell::try_output(command.arg("--version").current_dir("/").uid(NOBODY).gid(NOBODY)).is_some()
}

#[cfg(not(unix))]
fn runs_as_nobody(_: &Path) -> bool {
    true
}
