//! The programs of other projects that the checks run.
//!
//! A [`Program`] that the machine has is used as it is. A missing one comes from the first of its
//! [`Origin`]s that works here. Servers only ever go below `target`, because installing one would
//! also start it at every boot. Each step names its programs, so that `test/setup.rs` can say what
//! a run will fetch and skip before anything is built.

mod origin;
mod unprivileged;

use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, anyhow};

pub(crate) use self::origin::Origin;
use self::origin::Origin::{Browser, Conda, Installed, Unpacked, Unstable};
pub(crate) use self::unprivileged::remove_copies;
use crate::packages::{MissingProgram, unpack};
use crate::shell;

pub(crate) const POSTGRES: Program = Program {
    name: "PostgreSQL",
    file: "initdb",
    find_installed: find_postgres,
    origins: &[Unpacked("postgresql"), Conda { package: "postgresql", version: "18" }],
};
pub(crate) const NATS: Program = Program {
    name: "nats-server 2.12 or later",
    file: "nats-server",
    find_installed: find_nats,
    origins: &[Unstable { package: "nats-server", folder: "usr/sbin" }],
};
pub(crate) const REDIS: Program = Program::new(
    "redis-server",
    &[Unpacked("redis-server"), Conda { package: "redis-server", version: "8" }],
);
pub(crate) const PGBOUNCER: Program = Program::new("pgbouncer", &[Unpacked("pgbouncer")]);
pub(crate) const NGINX: Program = Program::new("nginx", &[Unpacked("nginx")]);
pub(crate) const HAPROXY: Program = Program::new("haproxy", &[Unpacked("haproxy")]);
pub(crate) const PGREP: Program = Program::new("pgrep", &[Installed(&["procps"])]);
pub(crate) const FAKETIME: Program = Program::new("faketime", &[Installed(&["faketime"])]);
pub(crate) const OPENSSL: Program = Program::new("openssl", &[Installed(&["openssl"])]);
pub(crate) const FIREFOX: Program = Program::new("firefox-esr", &[Browser(&["firefox-esr"])]);
pub(crate) const WEBKIT: Program =
    Program::new("WebKitWebDriver", &[Installed(&["webkit2gtk-driver", "dbus-x11"])]);
pub(crate) const XVFB: Program = Program::new("xvfb-run", &[Installed(&["xvfb", "xauth"])]);

/// A program, and the ways to get it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Program {
    /// Its name in messages.
    pub(crate) name: &'static str,
    pub(crate) file: &'static str,
    /// Returns the machine's own program for `file`, if it has one that will do.
    pub(crate) find_installed: fn(&str) -> Option<PathBuf>,
    pub(crate) origins: &'static [Origin],
}

impl Program {
    pub(crate) const fn new(file: &'static str, origins: &'static [Origin]) -> Self {
        Self { name: file, file, find_installed: find_on_path, origins }
    }

    /// Returns its path if it is installed or has been fetched.
    pub(crate) fn find(&self) -> Option<PathBuf> {
        let mut fetched = self.origins.iter().filter_map(|it| Some(it.folder()?.join(self.file)));
        (self.find_installed)(self.file).or_else(|| fetched.find(|path| path.exists()))
    }

    /// Returns its path, after fetching it if necessary. The error is a [`MissingProgram`].
    pub(crate) fn require(&self) -> Result<PathBuf> {
        if let Some(found) = self.find() {
            return Ok(found);
        }
        let mut failure = anyhow!("it cannot be fetched here");
        for origin in self.usable_origins() {
            eprintln!("Fetching {}.", self.name);
            match origin.fetch().and_then(|()| self.find().context("its package lacks it")) {
                Ok(found) => return Ok(found),
                Err(error) => failure = error,
            }
        }
        Err(failure.context(MissingProgram(self.hint())))
    }

    pub(crate) fn usable_origins(&self) -> impl Iterator<Item = Origin> {
        self.origins.iter().copied().filter(|origin| origin.is_usable())
    }

    /// Says how the user gets it.
    pub(crate) fn hint(&self) -> String {
        let name = self.name;
        match self.origins.last() {
            Some(Conda { .. }) => format!("install {name}, or micromamba to fetch it"),
            Some(Installed(packages) | Browser(packages)) => {
                format!("install {name}, on Debian with `apt-get install {}`", packages.join(" "))
            }
            _ => format!("put {name} on the PATH"),
        }
    }
}

/// Returns the path of a NATS server that is new enough.
pub(crate) fn nats() -> Result<PathBuf> {
    NATS.require()
}

/// Returns the path of `PgBouncer`, which refuses to run as root.
pub(crate) fn pgbouncer() -> Result<PathBuf> {
    unprivileged::reachable(PGBOUNCER.require()?)
}

/// Returns the folder with the programs of `PostgreSQL`, which refuses that too.
pub(crate) fn postgres() -> Result<PathBuf> {
    let initdb = unprivileged::reachable(POSTGRES.require()?)?;
    initdb.parent().map(Path::to_owned).context("initdb is in no folder")
}

/// Debian has `/usr/sbin` only on the search path of root.
fn find_on_path(file: &str) -> Option<PathBuf> {
    shell::find(file).or_else(|| Some(Path::new("/usr/sbin").join(file)).filter(|it| it.exists()))
}

fn find_postgres(file: &str) -> Option<PathBuf> {
    let debian = unpack::postgres_folders(Path::new("/")).map(|folder| folder.join(file));
    debian.filter(|path| path.exists()).max().or_else(|| shell::find(file))
}

fn find_nats(file: &str) -> Option<PathBuf> {
    let version = shell::try_output(shell::command(file).arg("--version"))?;
    let minor: u32 = version.split('.').nth(1)?.parse().ok()?;
    shell::find(file).filter(|_| 12 <= minor)
}
