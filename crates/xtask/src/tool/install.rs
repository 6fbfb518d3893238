//! Installs a missing tool in the fastest way there is.

use std::path::Path;
use std::process::Command;

use anyhow::{Context as _, Result, bail};

use super::{Tool, cargo_root, private_root};
use crate::shell;

/// Installs a tool, into cargo's folder unless another version is there.
pub(super) fn install(tool: Tool, version: &str, found: Option<&str>) -> Result<()> {
    let program = tool.program();
    let is_taken = ["", ".exe", ".cmd"]
        .iter()
        .any(|end| cargo_root().join("bin").join(format!("{program}{end}")).exists());
    let root = if is_taken { private_root() } else { cargo_root() };
    match found {
        Some(other) => eprintln!("{program} {version} is needed, {other} is installed."),
        None => eprintln!("{program} {version} is missing."),
    }
    eprintln!("It {}; installing it in {}.", tool.purpose(), root.join("bin").display());
    match tool {
        Tool::Trunk if from_conda("trunk", program, version, &root) => Ok(()),
        // It takes a quarter of the time of npm's, which is compiled to WebAssembly.
        Tool::WasmOpt if from_conda("binaryen", program, version, &root) => Ok(()),
        Tool::Trunk => from_crate("trunk", version, &root),
        Tool::WasmBindgen => from_crate("wasm-bindgen-cli", version, &root),
        Tool::CargoFuzz => from_crate("cargo-fuzz", version, &root),
        Tool::WasmOpt => from_npm("binaryen", version, &root),
    }
    .with_context(|| {
        format!(
            "{program} {version} could not be installed; install it yourself so that \
             `{program} --version` says {version}, then run this again"
        )
    })
}

/// Links a program of a package from conda-forge. Returns false if there is none to be had.
#[cfg(unix)]
fn from_conda(package: &str, program: &str, version: &str, root: &Path) -> bool {
    let built = crate::packages::conda_programs(root, package, version).join(program);
    if !built.exists() && crate::packages::from_conda(root, package, version).is_err() {
        return false;
    }
    let link = root.join("bin").join(program);
    // Usually there is no earlier version.
    let _ = std::fs::remove_file(&link);
    std::fs::create_dir_all(root.join("bin")).is_ok()
        && std::os::unix::fs::symlink(built, link).is_ok()
}

#[cfg(not(unix))]
fn from_conda(_: &str, _: &str, _: &str, _: &Path) -> bool {
    false
}

fn from_crate(name: &str, version: &str, root: &Path) -> Result<()> {
    if shell::find("cargo-binstall").is_some() {
        eprintln!("Downloading it with cargo binstall takes some seconds.");
        let mut binstall =
            shell::cargo("binstall --no-confirm --force --disable-strategies compile");
        if shell::run(binstall.args(["--version", version, "--root"]).arg(root).arg(name)).is_ok() {
            return Ok(());
        }
        eprintln!("There is no download for this machine.");
    }
    eprintln!("Compiling it takes two to five minutes; this is done once.");
    let mut install = shell::cargo("install --force --version");
    install.arg(version).arg("--root").arg(root).arg(name);
    shell::run(quick_to_compile(&mut install, name))
}

/// These tools wait for files and other programs, so it does not pay to optimise them.
fn quick_to_compile<'a>(install: &'a mut Command, name: &str) -> &'a mut Command {
    install
        .env("CARGO_PROFILE_RELEASE_LTO", "off")
        .env("CARGO_PROFILE_RELEASE_CODEGEN_UNITS", "16")
        .env("CARGO_PROFILE_RELEASE_OPT_LEVEL", "0");
    if name == "trunk" {
        // Without the updater, which looks for a newer version on the network at every start.
        install.args(["--locked", "--no-default-features"])
    } else {
        // Not --locked: its lock file names a version that was withdrawn.
        // Only its parser has much to do.
        let optimised = |name| format!("--config=profile.release.package.{name}.opt-level=1");
        install.args(["walrus", "wasmparser"].map(optimised))
    }
}

fn from_npm(name: &str, version: &str, root: &Path) -> Result<()> {
    if shell::find("npm").is_none() {
        bail!("it comes from npm, which is not installed: get Node.js (the README names versions)");
    }
    eprintln!("Downloading it takes some seconds.");
    let package = format!("{name}@{version}.0.0");
    // On Windows, npm puts programs directly into its prefix, elsewhere into its `bin` folder.
    let prefix = if cfg!(windows) { root.join("bin") } else { root.to_owned() };
    let mut npm = shell::command("npm");
    npm.args(["install", "--global", "--ignore-scripts", "--no-audit", "--no-fund", "--prefix"]);
    shell::run(npm.arg(prefix).arg(package))
}
