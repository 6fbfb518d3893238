//! The tests that are compiled to WebAssembly.

use anyhow::Result;

use super::count::Runner;
use super::gate::Gate;
use crate::build::{Build, WASM_PACKAGES};
use crate::tool::{self, Tool};
use crate::{chromium, project, shell};

/// Returns the arguments of cargo that select the crates as [`compile`] does.
pub(super) fn selection() -> String {
    format!("{WASM_PACKAGES} --target wasm32-unknown-unknown --profile {}", Build::Quick.profile())
}

/// Compiles the dashboard, the modules of the package and the tests.
pub(super) fn compile() -> Result<()> {
    Build::Quick.compile(&format!("{WASM_PACKAGES} --lib --bins --test=* --example=faulty-*"))
}

pub(super) fn node(gate: &mut Gate) -> Result<()> {
    run(gate, "*", &[])
}

/// Checks a module with only commands and a projector, and a page without SQL. Each is built alone, so that it gets no features of others.
pub(super) fn small(gate: &mut Gate) -> Result<()> {
    tool::require(&[])?;
    let selection = "--package everview-small --target wasm32-unknown-unknown --profile small";
    shell::run(&mut shell::cargo(&format!("build {selection}")))?;
    let module = project::target("wasm32-unknown-unknown/small/everview_small.wasm");
    shell::run(&mut shell::cargo(
        "build --package pantry-page --target wasm32-unknown-unknown --profile small",
    ))?;
    let mut test = shell::command("node");
    test.env("PAGE", module.with_file_name("pantry-page.wasm")).env("MODULE", module);
    gate.run(Runner::Node, test.args(["--test", "tests/small/size.test.mjs"]))
}

pub(super) fn component(_: &mut Gate) -> Result<()> {
    crate::python::PYTHON.require()?;
    let log = super::rust::server()?.with_file_name("examples/conformance-log");
    let mut test = crate::component::host()?;
    shell::run(test.arg("tests/component/test_engine.py").env("LOG", log))
}

pub(super) fn chromium(gate: &mut Gate) -> Result<()> {
    let driver = chromium::DRIVER.require()?.display().to_string();
    // The default is 20 seconds for all tests, which a busy machine exceeds.
    let timeout = ("WASM_BINDGEN_TEST_TIMEOUT", "300");
    run(gate, "it", &[("WASM_BINDGEN_USE_BROWSER", "1"), ("CHROMEDRIVER", &driver), timeout])
}

fn run(gate: &mut Gate, tests: &str, variables: &[(&str, &str)]) -> Result<()> {
    tool::require(&[Tool::WasmBindgen])?;
    let mut test = shell::cargo(&format!("test {} --test={tests}", selection()));
    test.env("CARGO_TARGET_WASM32_UNKNOWN_UNKNOWN_RUNNER", "wasm-bindgen-test-runner")
        .envs(variables.iter().copied());
    gate.run(Runner::Cargo, &mut test)
}
