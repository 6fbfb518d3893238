//! Building the dashboard, and asking whether a server shows it.

mod bundle;
mod embed;

use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;

use anyhow::Result;

use crate::{http, project, tool};
pub(crate) use embed::embed;

/// The purpose of a build.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Build {
    /// A demo: built quickly, but larger and slower.
    Quick,
    /// A release: small and fast.
    Published,
}

/// Builds the dashboard and returns its folder. That is not `dist`, where `trunk serve` builds.
pub(crate) fn build(build: Build) -> Result<PathBuf> {
    tool::require(build.tools())?;
    let folder = project::target(match build {
        Build::Quick => "dashboard-quick",
        Build::Published => "dashboard",
    });
    bundle::bundle(build, &folder)?;
    Ok(folder)
}

/// Returns true if an address answers with the dashboard. After a failed build, `trunk serve`
/// answers with something else.
///
/// # Errors
///
/// Returns an error if nothing answers.
pub(crate) fn is_served(address: SocketAddr) -> io::Result<bool> {
    Ok(http::ask(address, "GET /")?.contains("<title>Everview"))
}
