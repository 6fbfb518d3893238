//! The test that holds a node to its `OpenAPI` document.

use anyhow::{Result, bail};

use super::count::Runner;
use super::gate::Gate;
use super::rust;
use super::step::Skipped;
use crate::{project, shell};

/// The version of Schemathesis, defined only here.
const VERSION: &str = "4.32.5";

pub(super) fn run(gate: &mut Gate) -> Result<()> {
    let folder = project::target(&format!("tools/schemathesis-{VERSION}"));
    let schemathesis = folder.join("bin/schemathesis");
    if !schemathesis.exists() {
        let check = "import ensurepip, sys; assert sys.version_info >= (3, 11)";
        if shell::try_output(shell::command("python3").args(["-c", check])).is_none() {
            bail!(Skipped("install Python 3.11 or later, with venv".into()));
        }
        shell::run(shell::command("python3").args(["-m", "venv"]).arg(&folder))?;
        let mut pip = shell::command(&folder.join("bin/pip").display().to_string());
        shell::run(pip.args(["install", "--quiet", &format!("schemathesis=={VERSION}")]))?;
    }
    let mut test = shell::command("node");
    test.args(["--test", "--test-reporter=spec", "tests/cluster/openapi.mjs"]);
    gate.run(Runner::Node, test.env("SCHEMATHESIS", schemathesis).env("EVERVIEW", rust::server()?))
}
