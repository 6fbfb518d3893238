//! The folders that have npm packages of their own.

use std::fs;
use std::process::Command;

use anyhow::{Context as _, Result};

use crate::{bench, project, shell};

/// Returns a command that runs in a folder of the project, after installing its locked packages.
pub(crate) fn command(folder: &str, program: &str) -> Result<Command> {
    install(folder)?;
    let mut command = shell::command(program);
    command.current_dir(project::path(folder));
    Ok(command)
}

/// Returns a command that bundles ES modules.
pub(crate) fn esbuild() -> Result<Command> {
    install(bench::visit::FOLDER)?;
    let mut esbuild = shell::command("node");
    esbuild.arg(format!("{}/node_modules/esbuild/bin/esbuild", bench::visit::FOLDER));
    esbuild.args(["--bundle", "--format=esm", "--log-level=warning"]);
    Ok(esbuild)
}

/// Installs a folder's locked packages, unless that was done for the same lock file. npm fails if
/// one of them needs another version of Node.js.
pub(crate) fn install(folder: &str) -> Result<()> {
    let folder = project::path(folder);
    let lock = fs::read(folder.join("package-lock.json"))
        .with_context(|| format!("{} has no package-lock.json", folder.display()))?;
    let installed = folder.join("node_modules/.installed-lock.json");
    if fs::read(&installed).is_ok_and(|installed| installed == lock) {
        return Ok(());
    }
    let mut npm = shell::command("npm");
    npm.args(["ci", "--ignore-scripts", "--no-audit", "--no-fund"]);
    shell::run(npm.current_dir(&folder))?;
    fs::write(&installed, lock).with_context(|| format!("cannot write {}", installed.display()))
}
