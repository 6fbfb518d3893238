//! One run of the checks: its count, and what its steps share.

use std::path::PathBuf;
use std::process::Command;

use anyhow::{Error, Result, ensure};

use super::count::{Count, Runner};
use super::{FULL_VARIABLE, e2e, rust, wasm};
use crate::build::Build;
use crate::packages::MissingProgram;
use crate::programs::Program;
use crate::shell::{self, Observed};
use crate::{dashboard, node, npm};

/// The line after which Node.js describes the tests that have failed, and the number of lines that are repeated.
const NODE_FAILURES: &str = "✖ failing tests:";
const MAX_CAUSE_LINES: usize = 16;

/// A run of the checks.
#[derive(Debug, Default)]
pub(super) struct Gate {
    /// True for release builds, and for all cases instead of samples.
    pub(super) is_full: bool,
    pub(super) count: Count,
    /// True if a program that cannot be installed fails its step.
    pub(super) requires_programs: bool,
    /// The programs that the steps need and the machine lacked when the run began.
    pub(super) missing_programs: Vec<Program>,
    /// The steps and parts of steps that were skipped, each with the reason.
    pub(super) skipped: Vec<String>,
    /// The reports of the steps that have failed.
    pub(super) failures: Vec<String>,
    /// True if other steps print meanwhile. A runner's output is then printed at its end.
    is_beside: bool,
    dashboard: Option<PathBuf>,
    package: Option<PathBuf>,
    server: Option<PathBuf>,
}

impl Gate {
    pub(super) fn new(is_full: bool) -> Self {
        Self { is_full, ..Self::default() }
    }

    /// Returns the run of a step beside those of another run.
    pub(super) fn beside(other: &Self) -> Self {
        Self {
            is_beside: true,
            requires_programs: other.requires_programs,
            ..Self::new(other.is_full)
        }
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
        // Steps run side by side, so the end of the whole output would not say why a test has failed.
        let mut causes = Vec::new();
        let outcome = shell::run_observed(command, observed, |line| {
            if line == NODE_FAILURES
                || (1..MAX_CAUSE_LINES).contains(&causes.len()) && !line.is_empty()
            {
                causes.push(line.to_owned());
            }
            self.count.note(runner, line);
            if self.is_beside { kept.extend([line, "\n"]) } else { println!("{line}") }
        });
        print!("{kept}");
        outcome.map_err(
            |error| if causes.is_empty() { error } else { Error::msg(causes.join("\n")) },
        )?;
        ensure!(self.count.passed > passed, "`{}` ran no tests", shell::display(command));
        Ok(())
    }

    /// Returns a program, or none if it cannot be had. The tests that need it, `part`, then count as skipped.
    pub(super) fn available<T>(
        &mut self,
        part: &'static str,
        program: Result<T>,
    ) -> Result<Option<T>> {
        match program {
            Err(error) if error.is::<MissingProgram>() && !self.requires_programs => {
                self.skip(part, &error);
                Ok(None)
            }
            other => other.map(Some),
        }
    }

    pub(super) fn skip(&mut self, part: &str, reason: &Error) {
        println!("-- {part} skipped: {reason:#}");
        self.count.skipped += 1;
        self.skipped.push(format!("{part}: {reason}"));
    }

    /// Builds what the tests need. Other projects' programs are downloaded meanwhile.
    pub(super) fn build(&mut self) -> Result<()> {
        let programs = self.missing_programs.clone();
        let download = || {
            for program in programs {
                // A step that needs it tries again, and reports the error.
                drop(program.require());
            }
            node::install(e2e::FOLDER)
        };
        let compile = || {
            if self.is_full {
                self.package()?;
                self.dashboard()?;
                return self.server().map(drop);
            }
            wasm::compile()?;
            // The server comes after the dashboard, which it contains.
            let server = || self.dashboard().and_then(|_| self.server());
            self.package = Some(shell::both(|| npm::assemble(Build::Quick), server)?.0);
            Ok(())
        };
        shell::both(download, compile).map(drop)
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
        self.server = None;
        Ok(self.dashboard.insert(folder).clone())
    }

    /// Returns the `everview` command.
    pub(super) fn server(&mut self) -> Result<PathBuf> {
        let command = self.server.take().map_or_else(rust::server, Ok)?;
        Ok(self.server.insert(command).clone())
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
