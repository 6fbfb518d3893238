//! The npm packages that are measured: that of this checkout, or those of `--package`.

use std::fs;
use std::path::{self, Path, PathBuf};
use std::process::Command;

use anyhow::{Result, ensure};

use super::contender::{Contender, Kind, VIEWS};
use super::{BenchOptions, script};
use crate::{npm, project, shell};

/// The name of a package without a label. As a value of `--who`, it selects all packages.
pub(super) const UNLABELLED: &str = "everview-wasm";

/// A built npm package. Its texts are leaked, since contenders and reports copy them freely.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Package {
    pub(super) name: &'static str,
    pub(super) folder: &'static Path,
}

/// Returns the packages that the options ask for. Without `--package`, it builds one.
pub(super) fn wanted(options: &BenchOptions) -> Result<Vec<Package>> {
    let is_wanted = |name| options.wants_who(UNLABELLED) || options.wants_who(name);
    if options.package.is_empty() && is_wanted(UNLABELLED) {
        return Ok(vec![Package::new(UNLABELLED, npm::build()?)]);
    }
    let mut packages = options.package.clone();
    for (at, Package { name, .. }) in packages.iter().enumerate() {
        let is_new = packages[..at].iter().all(|earlier| earlier.name != *name);
        ensure!(is_new, "two packages are named {name}: give each a label, as in old=FOLDER");
    }
    packages.retain(|package| is_wanted(package.name));
    Ok(packages)
}

impl Package {
    fn new(name: &'static str, folder: PathBuf) -> Self {
        Self { name, folder: Box::leak(folder.into_boxed_path()) }
    }

    /// Parses `FOLDER` or `LABEL=FOLDER`.
    pub(super) fn parse(argument: &str) -> Result<Self> {
        let (name, folder) = match argument.split_once('=') {
            Some((label, folder)) => (&*format!("{UNLABELLED}-{label}").leak(), folder),
            None => (UNLABELLED, argument),
        };
        ensure!(Path::new(folder).join("index.js").is_file(), "{folder} has no index.js");
        Ok(Self::new(name, path::absolute(folder)?))
    }

    pub(super) const fn contender(self) -> Contender {
        Contender { name: self.name, kind: Kind::Wasm(self), most: u64::MAX }
    }

    /// Returns the file that [`Self::store`] writes.
    pub(super) fn stored(self) -> PathBuf {
        project::target("bench").join(format!("{}.batches", self.name))
    }

    /// Stores a file's events in the package's own format, which another package may not read.
    pub(super) fn store(self, events: &Path) -> Result<()> {
        fs::copy(project::path(VIEWS), self.stored().with_extension("views.toml"))?;
        shell::output(&mut self.task("store", events)?).map(drop)
    }

    /// Returns a command for a task of `load.mts`.
    pub(super) fn task(self, task: &str, events: &Path) -> Result<Command> {
        let mut node = script::command("load")?;
        node.arg(self.folder).arg(task).arg(events).arg(self.stored());
        Ok(node)
    }
}
