//! The test that holds a node to its `OpenAPI` document.

use anyhow::{Result, bail};

use super::count::Runner;
use super::gate::Gate;
use super::rust;
use crate::packages::MissingProgram;
use crate::programs::{self, HAPROXY};
use crate::{python, shell};

/// The version of Schemathesis, defined only here.
const VERSION: &str = "4.32.5";

pub(super) fn run(gate: &mut Gate) -> Result<()> {
    let Some(folder) = python::install("schemathesis", VERSION)? else {
        bail!(MissingProgram(python::MISSING.into()));
    };
    let schemathesis = folder.join("schemathesis");
    let mut test = shell::command("node");
    test.args(["--test", "--test-reporter=spec", "tests/cluster/openapi.mjs"]);
    test.env("SCHEMATHESIS", schemathesis)
        .env("EVERVIEW", rust::server()?)
        .env("POSTGRES", programs::postgres()?)
        .env("HAPROXY", HAPROXY.require()?);
    gate.run(Runner::Node, &mut test)
}
