//! The instructions that views with typed rows take, beside the same view declared.

use std::fs;

use anyhow::{Context as _, Result, ensure};

use super::report::Report;
use super::{Size, native};
use crate::{packages, project, shell};

/// Counts the instructions of the whole program with Valgrind, and checks that all forms give one digest.
pub(super) fn run(size: Size, report: &mut Report) -> Result<()> {
    packages::require("valgrind", "valgrind")?;
    let batches = native::batches(size.events)?;
    let counts = project::target("bench/cachegrind.out");
    let mut first_digest = None;
    for form in ["declared", "projection", "table-view"] {
        let program = native::command("typed");
        let mut valgrind = shell::command("valgrind");
        valgrind.args(["--quiet", "--tool=cachegrind", "--cache-sim=no"]);
        valgrind.arg(format!("--cachegrind-out-file={}", counts.display()));
        valgrind.arg(program.get_program()).args(program.get_args()).arg(form).arg(&batches);
        let digest = shell::output(&mut valgrind)?;
        ensure!(
            *first_digest.get_or_insert_with(|| digest.clone()) == digest,
            "{form} gives other rows"
        );
        let counted = fs::read_to_string(&counts)?;
        let total = counted.lines().find_map(|line| line.strip_prefix("summary: "));
        let total: u64 = total.context("Valgrind has written no summary")?.trim().parse()?;
        let each = u32::try_from(total / size.events)?;
        report.add(
            &format!("typed-{form}"),
            "everview-native",
            each.into(),
            "instructions an event",
        );
    }
    Ok(())
}
