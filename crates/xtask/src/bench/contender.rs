//! The contenders, which fold the same events into the same views.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context as _, Result, bail, ensure};
use serde_json::Value;

use super::package::Package;
use super::{native, script};
use crate::{component, project, python, shell};

/// The folder of the contenders from npm, with packages of its own.
pub(super) const NPM_PEERS: &str = "crates/xtask/bench/peers";

/// The contender with which all others are compared.
pub(super) const JAVASCRIPT: &str = "javascript";
pub(super) const BASELINE: Contender = contender(JAVASCRIPT, Kind::Script);

/// The definitions of the four order views.
pub(super) const VIEWS: &str = "crates/core/src/orders/views.toml";

/// The version of Polars, defined only here.
const POLARS: &str = "2.1.0";

/// The origin of a contender's program.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    /// Everview's npm package.
    Wasm(Package),
    /// Everview's component, in Python's wasmtime.
    Component,
    /// A mode of the native program.
    Native(&'static str),
    /// A mode of the native program when it is built with its peers.
    NativePeer(&'static str),
    /// A script without packages.
    Script,
    /// A script with packages from npm.
    NpmPeer(&'static str),
    /// The same in TypeScript.
    TypedPeer(&'static str),
    /// Polars, in Python.
    Polars,
}

/// A program that folds a file of events, writes the resulting rows, and times itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Contender {
    pub(super) name: &'static str,
    pub(super) kind: Kind,
    /// The most events that it can fold in reasonable time.
    pub(super) most: u64,
}

/// All contenders but the npm packages of Everview.
pub(super) const ALL: &[Contender] = &[
    contender("everview-component", Kind::Component),
    contender("everview-native", Kind::Native("declared")),
    contender("sqlite-native", Kind::NativePeer("sqlite")),
    contender("polars-native", Kind::Polars),
    contender("arquero", Kind::NpmPeer("arquero.mjs")),
    contender("crossfilter2", Kind::NpmPeer("crossfilter.mjs")),
    contender("duckdb-wasm", Kind::NpmPeer("duckdb.mjs")),
    contender("perspective", Kind::TypedPeer("perspective")),
    contender("pglite-ivm", Kind::TypedPeer("pglite")),
    contender("sql.js", Kind::NpmPeer("sqljs.mjs")),
    Contender { most: 100_000, ..contender("redux-toolkit", Kind::NpmPeer("redux.mjs")) },
    BASELINE,
];

const fn contender(name: &'static str, kind: Kind) -> Contender {
    Contender { name, kind, most: u64::MAX }
}

/// The figures that a contender prints for one run.
#[derive(Debug, Clone)]
pub(super) struct Measurement(Value);

impl Contender {
    /// Returns the same contender for stored batches, with their file, if it can read them.
    pub(super) fn with_batches(&self, events: &Path) -> Option<(Self, PathBuf)> {
        let mut file = events.as_os_str().to_owned();
        file.push(".batches");
        let kind = match self.kind {
            Kind::Wasm(package) => return Some((*self, package.stored())),
            Kind::Native("declared") => Kind::Native("batches"),
            _ => return None,
        };
        Some((Self { kind, ..*self }, file.into()))
    }

    /// Folds the events once, then `live` more one at a time.
    pub(super) fn run(&self, events: &Path, live: u64) -> Result<Measurement> {
        let mut command = self.command()?;
        command.arg(events).arg(self.rows()).arg(live.to_string());
        measured(self.name, &mut command)
    }

    fn command(&self) -> Result<Command> {
        let script = |script: PathBuf| {
            let mut node = shell::command("node");
            node.arg("--expose-gc").arg(script);
            node
        };
        let folder = project::path("crates/xtask/bench");
        Ok(match self.kind {
            Kind::Component => {
                let mut python = component::host()?;
                python.arg(folder.join("component.py"));
                python
            }
            Kind::Native(mode) | Kind::NativePeer(mode) => native::command(mode),
            Kind::Script => script(folder.join("javascript.mjs")),
            Kind::NpmPeer(name) => script(folder.join("peers").join(name)),
            Kind::TypedPeer(name) => script::peer(name)?,
            Kind::Polars => {
                let programs = python::install("polars", POLARS)?.context(python::MISSING)?;
                let mut python = Command::new(programs.join("python"));
                python.arg(folder.join("peers/polars_views.py"));
                python
            }
            Kind::Wasm(package) => {
                let mut wasm = script(folder.join("wasm.mjs"));
                wasm.arg(package.folder);
                wasm
            }
        })
    }

    pub(super) fn rows(&self) -> PathBuf {
        project::target("bench").join(format!("{}.rows", self.name))
    }

    /// Checks that it came to the same rows as another: only then did both do the same work.
    pub(super) fn require_rows_of(&self, other: &Self) -> Result<()> {
        // Everview gives an event's time in UTC, and the others pass its text on.
        let rows = |it: &Self| fs::read_to_string(it.rows()).map(|it| it.replace("+00:00", "Z"));
        let (expected, found) = (rows(other)?, rows(self)?);
        ensure!(!expected.is_empty(), "{} came to no rows", other.name);
        if found == expected {
            return Ok(());
        }
        let differing =
            expected.lines().zip(found.lines()).find(|(expected, found)| expected != found);
        let (one, two) = differing.unwrap_or(("more or fewer rows", "fewer or more rows"));
        bail!("{} has {one}\nwhere {} has {two}", other.name, self.name)
    }
}

impl Measurement {
    /// Returns a figure, or NaN if it is missing.
    pub(super) fn figure(&self, name: &str) -> f64 {
        self.0[name].as_f64().unwrap_or(f64::NAN)
    }

    pub(super) fn speed(&self) -> f64 {
        self.figure("events") / self.figure("seconds")
    }

    pub(super) fn for_each_event(&self, name: &str) -> f64 {
        self.figure(name) / self.figure("events")
    }
}

/// Folds a file with JavaScript and each package in turns, and checks that their rows are equal.
/// Returns the runs of JavaScript, and those of each package.
pub(super) fn in_turns(
    packages: &[Package],
    events: &Path,
    rounds: usize,
) -> Result<(Vec<Measurement>, Vec<Vec<Measurement>>)> {
    let mut baseline = Vec::new();
    let mut runs = vec![Vec::new(); packages.len()];
    for _ in 0..rounds {
        baseline.push(BASELINE.run(events, 0)?);
        for (package, runs) in packages.iter().zip(&mut runs) {
            runs.push(package.contender().run(events, 0)?);
            package.contender().require_rows_of(&BASELINE)?;
        }
    }
    Ok((baseline, runs))
}

/// Runs a command that prints a measurement.
pub(super) fn measured(name: &str, command: &mut Command) -> Result<Measurement> {
    let said = shell::output(command)?;
    let said = serde_json::from_str(&said)
        .with_context(|| format!("{name} printed no measurement, but {said}"))?;
    Ok(Measurement(said))
}
