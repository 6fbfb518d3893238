//! The WebAssembly component, and Python as its host.

use std::process::Command;

use anyhow::{Context as _, Result};

use crate::{project, python, shell, tool};

const TARGET: &str = "wasm32-wasip2";

/// The version of Python's wasmtime, defined only here.
const WASMTIME: &str = "51.0.0";

/// Returns a command of cargo for the component.
pub(crate) fn cargo(task: &str) -> Result<Command> {
    tool::require_target(TARGET)?;
    Ok(shell::cargo(&format!("{task} --package everview-component --target {TARGET}")))
}

/// Returns the path of a Python that has wasmtime.
pub(crate) fn interpreter() -> Result<String> {
    let programs = python::install("wasmtime", WASMTIME)?.context(python::MISSING)?;
    Ok(programs.join("python").display().to_string())
}

/// Builds the component, and returns that Python with `engine.py`. COMPONENT is its file.
pub(crate) fn host() -> Result<Command> {
    shell::run(&mut cargo("build --quiet --release")?)?;
    let mut python = shell::command(&interpreter()?);
    python.env("COMPONENT", project::target(&format!("{TARGET}/release/everview_component.wasm")));
    python.env("PYTHONPATH", project::path("crates/component/python")).arg("-B");
    Ok(python)
}
