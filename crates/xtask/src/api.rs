//! `cargo xtask api`: checks that the command still has the arguments and the routes of the last release.
//!
//! `crates/xtask/api` lists them. The programs in the release's docs, in `tests/fixtures/released`,
//! guard the crates and the npm package.

mod program;

use std::fs;

use anyhow::{Result, ensure};

use crate::{project, test};

const ADVICE: &str = "\
Programs that follow the docs of the last release have to keep working. If users gain by the change, \
write its upgrade step into CHANGELOG.md, and edit the list in the same commit.";

/// Check that the command still has the arguments and the routes of the last release.
#[derive(Debug, Default, clap::Args)]
pub(crate) struct ApiOptions {
    /// At a release: add what is new to the lists.
    #[arg(long)]
    release: bool,
}

pub(crate) fn run(options: &ApiOptions) -> Result<()> {
    let everview = test::server()?;
    for (file, offered) in [
        ("crates/xtask/api/command-line.txt", program::command_line(&everview)?),
        ("crates/xtask/api/routes.txt", program::routes(&everview)?),
    ] {
        let listed = project::read(file)?;
        let gone: Vec<_> = listed.lines().filter(|line| !offered.contains(*line)).collect();
        ensure!(
            gone.is_empty(),
            "these lines of {file} are gone:\n  {}\n{ADVICE}",
            gone.join("\n  ")
        );
        if options.release {
            fs::write(project::path(file), Vec::from_iter(offered).join("\n") + "\n")?;
        }
    }
    Ok(())
}
