//! `cargo xtask page`: builds the dashboard into the server.

use std::path::PathBuf;

use anyhow::Result;

use crate::build::Build;
use crate::dashboard;

/// Build the dashboard for the server. Every server that is built afterwards contains it.
#[derive(Debug, clap::Args)]
pub(crate) struct PageOptions {
    /// Build quickly. The dashboard is larger and slower.
    #[arg(long)]
    quick: bool,

    /// Put its compressed files into this folder instead, as the server's feature `dashboard` does.
    #[arg(long, value_name = "FOLDER", hide = true)]
    into: Option<PathBuf>,
}

/// Builds the dashboard and puts it into the server's folder.
pub(crate) fn run(options: &PageOptions) -> Result<()> {
    let build = if options.quick { Build::Quick } else { Build::Published };
    let page = dashboard::build(build)?;
    match &options.into {
        Some(folder) => dashboard::pack_into(build, &page, folder),
        None => dashboard::embed(build, &page),
    }
}
