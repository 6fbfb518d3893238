//! Checks that a program written for the first release reads what that release stored.
//!
//! The program is outside the project, so that no change of the project can change it too.

use anyhow::Result;

use super::count::Count;
use crate::{project, shell};

const CHECK: &str = "../shared/released/check";

pub(super) fn run(_: &mut Count) -> Result<()> {
    if !project::path(CHECK).exists() {
        println!("skipped: there is no {CHECK}. The step `test` reads the project's own copies.");
        return Ok(());
    }
    let mut check = shell::command(CHECK);
    // The program is built in a new folder each time, so it should leave little behind.
    check.env("CARGO_TARGET_DIR", project::target("released"));
    shell::run(check.envs([("CARGO_INCREMENTAL", "0"), ("CARGO_PROFILE_DEV_DEBUG", "0")]))
}
