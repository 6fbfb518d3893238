//! One run of the checks: its count, and what its steps share.

use std::path::PathBuf;
use std::process::Command;
use std::thread;

use anyhow::{Result, anyhow, ensure};

use super::count::{Count, Runner};
use super::{FULL_VARIABLE, e2e, rust, wasm};
use crate::build::Build;
use crate::shell::{self, Observed};
use crate::tool::{self, Tool};
use crate::{chromium, cluster, dashboard, node, npm};

/// A run of the checks.
#[derive(Debug, Default)]
pub(super) struct Gate {
    /// True for release builds, and for all cases instead of samples.
    pub(super) is_full: bool,
    pub(super) count: Count,
    /// The names of the steps that were skipped.
    pub(super) skipped: Vec<&'static str>,
    /// The reports of the steps that have failed.
    pub(super) failures: Vec<String>,
    /// True if other steps print meanwhile. A runner's output is then printed at its end.
    is_beside: bool,
    dashboard: Option<PathBuf>,
    package: Option<PathBuf>,
}

impl Gate {
    pub(super) fn new(is_full: bool) -> Self {
        Self { is_full, ..Self::default() }
    }

    /// Returns the run of a step beside those of another run.
    pub(super) fn beside(other: &Self) -> Self {
        Self { is_beside: true, ..Self::new(other.is_full) }
    }

    /// Adds the outcome of a run beside this one.
    pub(super) fn add(&mut self, other: Self) {
        self.count.passed += other.count.passed;
        self.count.failed += other.count.failed;
        self.count.skipped += other.count.skipped;
        self.skipped.extend(other.skipped);
        self.failures.extend(other.failures);
    }

    /// Runs a test runner and counts its tests. Fails if it runs none.
    pub(super) fn run(&mut self, runner: Runner, command: &mut Command) -> Result<()> {
        if self.is_full {
            command.env(FULL_VARIABLE, "1");
        } else {
            // The same code gives the same result. The full checks try new cases.
            command.env_remove(FULL_VARIABLE).env("PROPTEST_RNG_SEED", "1");
        }
        let observed =
            if let Runner::Nextest = runner { Observed::Errors } else { Observed::Output };
        let passed = self.count.passed;
        let mut kept = String::new();
        let outcome = shell::run_observed(command, observed, |line| {
            self.count.note(runner, line);
            if self.is_beside { kept.extend([line, "\n"]) } else { println!("{line}") }
        });
        print!("{kept}");
        outcome?;
        ensure!(self.count.passed > passed, "`{}` ran no tests", shell::display(command));
        Ok(())
    }

    /// Builds what the tests need. Other projects' programs are downloaded meanwhile.
    pub(super) fn build(&mut self) -> Result<()> {
        node::install(npm::SOURCES)?;
        thread::scope(|scope| {
            let programs = scope.spawn(|| {
                chromium::require()?;
                rust::redis()?;
                cluster::postgres()?;
                cluster::pgbouncer()?;
                cluster::nats()?;
                node::install(e2e::FOLDER)
            });
            tool::require(&[Tool::WasmBindgen])?;
            self.package()?;
            self.dashboard()?;
            // After the dashboard, which it contains.
            rust::server()?;
            programs.join().map_err(|_| anyhow!("installing the programs has panicked"))?
        })
    }

    /// Returns the folder of the dashboard. Servers that are built afterwards contain it.
    pub(super) fn dashboard(&mut self) -> Result<PathBuf> {
        if let Some(folder) = &self.dashboard {
            return Ok(folder.clone());
        }
        let (build, folder) = if self.is_full {
            (Build::Published, dashboard::build(Build::Published)?)
        } else {
            wasm::compile()?;
            (Build::Quick, dashboard::bundle(Build::Quick)?)
        };
        dashboard::embed(build, &folder)?;
        Ok(self.dashboard.insert(folder).clone())
    }

    /// Returns the folder of the npm package.
    pub(super) fn package(&mut self) -> Result<PathBuf> {
        if let Some(folder) = &self.package {
            return Ok(folder.clone());
        }
        let folder = if self.is_full {
            npm::build()?
        } else {
            wasm::compile()?;
            npm::assemble(Build::Quick)?
        };
        Ok(self.package.insert(folder).clone())
    }
}
