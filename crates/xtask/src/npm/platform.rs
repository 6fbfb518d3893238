//! The npm packages that carry the `everview` program, one for each platform.
//!
//! Users install such a tarball beside that of `everview`, which names the platform packages only in
//! `peerDependenciesMeta`. That lets pnpm and Yarn show them to it. A dependency on a version would
//! ask a registry, where anybody may take the name, and only npm finds a dependency on a tarball.

use std::env::consts::{ARCH, EXE_EXTENSION, OS};
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Result;
use serde_json::json;

use super::{LICENCES, SOURCES, copy_into, pack};
use crate::{folder, node, project, shell};

/// Makes the tarball of the package with its API reference in a folder, and returns its path.
pub(crate) fn pack_with_reference(package: &Path, out: &Path) -> Result<PathBuf> {
    let copy = project::target("npm/packed");
    folder::mirror(package, &copy)?;
    add_reference(&copy)?;
    pack(&copy, out)
}

/// Makes the tarball of this machine's program in a folder, and returns its path.
pub(crate) fn pack_program(program: &Path, out: &Path) -> Result<PathBuf> {
    let name = format!("everview-{}-{}", node_name(OS), node_name(ARCH));
    pack(&assemble(&name, program)?, out)
}

/// Writes a page for each entry point into `reference`. `typedoc/tsconfig.json` names the package's folder too.
fn add_reference(package: &Path) -> Result<()> {
    let folder = format!("{SOURCES}/typedoc");
    let mut typedoc = node::command(&folder, "node")?;
    let folder = project::path(&folder);
    typedoc.arg(folder.join("node_modules/typedoc/bin/typedoc"));
    typedoc.arg("--options").arg(folder.join("typedoc.json"));
    shell::run(typedoc.args(["--out", "reference"]).current_dir(package))
}

/// Makes the package of a program, and returns its folder.
fn assemble(name: &str, program: &Path) -> Result<PathBuf> {
    let manifest = json!({
        "name": name,
        "version": project::version()?,
        "description": format!("The everview program for {OS} on {ARCH}"),
        "license": project::setting("Cargo.toml", &["workspace", "package", "license"])?,
        "os": [node_name(OS)],
        "cpu": [node_name(ARCH)],
        // Yarn would keep the program in an archive, where it cannot run.
        "preferUnplugged": true,
    });
    let package = project::empty_target("npm/platform")?;
    fs::write(package.join("package.json"), serde_json::to_string_pretty(&manifest)?)?;
    copy_into(&program.with_extension(EXE_EXTENSION), &package)?;
    for licence in LICENCES {
        copy_into(&project::path(licence), &package)?;
    }
    Ok(package)
}

/// Returns the name that Node.js has for a system or a processor.
fn node_name(name: &str) -> &str {
    match name {
        "macos" => "darwin",
        "windows" => "win32",
        "x86_64" => "x64",
        "aarch64" => "arm64",
        same => same,
    }
}
