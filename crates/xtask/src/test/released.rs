//! Checks that a program reads what the first release stored.
//!
//! The program is outside the project, so that no change of the project can change it too.

use anyhow::{Result, bail};

use super::gate::Gate;
use super::step::Skipped;
use crate::{project, shell};

const CHECK: &str = "../shared/released/check";

pub(super) fn run(_: &mut Gate) -> Result<()> {
    if !project::path(CHECK).exists() {
        bail!(Skipped(format!("there is no {CHECK}. The step `test` reads the project's copies.")));
    }
    let mut check = shell::command(CHECK);
    // The program is built in a new folder each time, so it should leave little behind.
    check.env("CARGO_TARGET_DIR", project::target("released"));
    shell::run(check.envs([("CARGO_INCREMENTAL", "0"), ("CARGO_PROFILE_DEV_DEBUG", "0")]))
}
