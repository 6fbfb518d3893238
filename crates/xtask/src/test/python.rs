//! Checks the Python that runs the component.

use anyhow::{Result, bail};

use super::gate::Gate;
use crate::packages::MissingProgram;
use crate::{component, python, shell};

const SOURCES: [&str; 3] = [
    "crates/component/python",
    "crates/xtask/bench/component.py",
    "crates/xtask/bench/peers/polars_views.py",
];

pub(super) fn run(_: &mut Gate) -> Result<()> {
    let tool = |name: &str, version| match python::install(name, version)? {
        Some(programs) => Ok(shell::command(&programs.join(name).display().to_string())),
        None => bail!(MissingProgram(python::MISSING.into())),
    };
    for task in [&["check"][..], &["format", "--check"]] {
        let options = ["--no-cache", "--line-length=120", "tests/component"];
        shell::run(tool("ruff", "0.17.8")?.args(task).args(options).args(SOURCES))?;
    }
    let options = ["--strict", "--cache-dir=target/mypy", "--python-executable"];
    shell::run(tool("mypy", "2.5.0")?.args(options).arg(component::interpreter()?).args(SOURCES))
}
