//! The bytes that a visitor downloads.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Result;
use serde_json::Value;

use super::report::Report;
use crate::build::Build;
use crate::{dashboard, npm, project, shell};

/// Adds the sizes of the npm package, of its part for pages, and of its simulator.
pub(super) fn of_package(report: &mut Report) -> Result<()> {
    let package = npm::build()?;
    let is_simulator = |file: &PathBuf| file.starts_with(package.join(npm::SIMULATOR));
    let mut files = shipped(&package)?;
    // Copies for pages with a strict policy. Others get what the JavaScript contains.
    files.retain(|file| !file.ends_with("everview_bg.wasm") && !file.ends_with("worker.js"));
    let for_development = [
        "cli/dev",
        "template",
        "vite.js",
        "trial.js",
        "devtools",
        "devtools.js",
        "cli/dashboard.js",
    ]
    .map(|name| package.join(name));
    files.retain(|file| !for_development.iter().any(|path| file.starts_with(path)));
    let (simulator, mut engine): (Vec<_>, Vec<_>) = files.into_iter().partition(is_simulator);
    add("package", &engine, report)?;
    let is_for_engine = |file: &PathBuf| {
        let others = ["seldom.js", "everview_bg.js", "exports.js"];
        let command = ["bin.js", "type-source.js", "generate-types.js"];
        others.iter().chain(&command).any(|name| file.ends_with(name))
            || file.starts_with(package.join("rows"))
    };
    engine.retain(|file| !is_for_engine(file));
    add("page", &engine, report)?;
    add("simulator", &simulator, report)
}

/// Adds the size of the dashboard.
pub(super) fn of_dashboard(report: &mut Report) -> Result<()> {
    add("dashboard", &shipped(&dashboard::build(Build::Published)?)?, report)
}

/// Returns the files of a folder that reach a browser, without declarations, licences and manuals.
fn shipped(folder: &Path) -> Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        let extension = path.extension().and_then(|extension| extension.to_str());
        let is_node = path.to_string_lossy().contains(".node.");
        if path.is_dir() {
            files.extend(shipped(&path)?);
        } else if matches!(extension, Some("wasm" | "js" | "css" | "html" | "svg")) && !is_node {
            files.push(path);
        }
    }
    Ok(files)
}

/// Adds the total size of files, raw and compressed.
fn add(what: &str, files: &[PathBuf], report: &mut Report) -> Result<()> {
    let script = project::path("crates/xtask/bench/size.mjs");
    let sizes = shell::output(shell::command("node").arg(script).args(files))?;
    let sizes: Value = serde_json::from_str(&sizes)?;
    for form in ["raw", "gzip", "brotli"] {
        let bytes = sizes[form].as_f64().unwrap_or(f64::NAN);
        report.add(&format!("{what}-{form}"), "everview", bytes, "bytes");
    }
    Ok(())
}
