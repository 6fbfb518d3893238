//! Building the dashboard, and asking whether a server shows it.

mod bundle;
mod embed;

use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;

use anyhow::{Context as _, Result};

use crate::build::{Build, WASM_PACKAGES};
use crate::{http, shell};
pub(crate) use bundle::{EDITOR, bundle};
pub(crate) use embed::{copy_embedded, embed, pack_into};

/// Builds the dashboard and returns its folder.
pub(crate) fn build(build: Build) -> Result<PathBuf> {
    // Node.js is only needed at the end. Without it, the build would fail after minutes.
    shell::find("node").context("Node.js is missing: install it (README.md names versions)")?;
    let packages =
        if build == Build::Quick { WASM_PACKAGES } else { "--package everview-dashboard" };
    build.compile(&format!("{packages} --bin everview-dashboard --bin everview-worker"))?;
    bundle(build)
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
