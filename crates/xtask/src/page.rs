//! `cargo xtask page`: builds the dashboard into the server.

use anyhow::Result;

use crate::build::Build;
use crate::dashboard;

/// Build the dashboard for the server. Every server that is built afterwards contains it.
#[derive(Debug, clap::Args)]
pub(crate) struct PageOptions {
    /// Build quickly. The dashboard is larger and slower.
    #[arg(long)]
    quick: bool,
}

/// Builds the dashboard and puts it into the server's folder.
pub(crate) fn run(options: &PageOptions) -> Result<()> {
    let build = if options.quick { Build::Quick } else { Build::Published };
    dashboard::embed(build, &dashboard::build(build)?)
}
