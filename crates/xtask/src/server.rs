//! Builds the `everview` command with its dashboard inside.

use std::path::PathBuf;
use std::thread;

use anyhow::Result;

use crate::build::Build;
use crate::{dashboard, project, shell};

/// How much of the command is optimised.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ServerBuild {
    /// Nothing of ours. It shares most dependencies with the tests.
    Debug,
    /// The engine and the log.
    Local,
    /// Everything, also the dashboard, and at link time.
    Release,
}

impl ServerBuild {
    const fn profile(self) -> &'static str {
        match self {
            Self::Debug => "dev",
            Self::Local => "local",
            Self::Release => "release",
        }
    }

    /// Says what the program is good for.
    pub(crate) const fn description(self) -> &'static str {
        match self {
            Self::Debug => "a debug build, which is slow",
            Self::Local => {
                "a local build, for development: its engine is optimised, but its HTTP server and \
                 dashboard are not. For production and benchmarks, add --release"
            }
            Self::Release => "a release build",
        }
    }
}

/// Builds the command and returns its path.
pub(crate) fn build(kind: ServerBuild) -> Result<PathBuf> {
    Ok(build_beside(kind, || Ok(()))?.0)
}

/// Builds the command, and returns its path with the result of `other`. The server's libraries are
/// compiled beside that build and the dashboard's, since each often keeps only one core busy.
pub(crate) fn build_beside<T>(
    kind: ServerBuild,
    other: impl FnOnce() -> Result<T>,
) -> Result<(PathBuf, T)> {
    let profile = kind.profile();
    let server = || shell::cargo(&format!("build --package everview-server --profile {profile}"));
    let result = thread::scope(|scope| {
        // It is silent, so that the other progress can be read. The last build repeats its errors.
        let libraries = scope.spawn(|| shell::try_output(server().arg("--lib")));
        let result = other()?;
        shell::announce("the dashboard");
        let page = if kind == ServerBuild::Release { Build::Published } else { Build::Quick };
        dashboard::embed(page, &dashboard::build(page)?)?;
        if !libraries.is_finished() {
            shell::announce("the rest of the server's libraries, which print nothing");
        }
        anyhow::Ok(result)
    })?;
    shell::announce("the server with the dashboard inside");
    shell::run(&mut server())?;
    let folder = if kind == ServerBuild::Debug { "debug" } else { profile };
    Ok((project::target(folder).join("everview"), result))
}
