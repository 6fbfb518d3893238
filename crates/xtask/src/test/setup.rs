//! The first message of a run: what it will fetch and skip, and the one question about `sudo`.

use std::collections::BTreeSet;

use anyhow::{Result, ensure};

use super::gate::Gate;
use super::step::Step;
use crate::last_release;
use crate::packages::system;
use crate::programs::{Origin, Program};

/// A program that the machine lacks.
struct Need {
    program: Program,
    /// The steps that run it.
    steps: Vec<&'static str>,
    /// None if it cannot be fetched.
    origin: Option<Origin>,
}

/// Prints the message, and returns the missing programs. What needs `sudo` is installed at once,
/// so that the prompt for a password comes before the build.
pub(super) fn begin(steps: &[&Step], gate: &Gate) -> Result<Vec<Program>> {
    let needs = needs(steps, gate.is_full);
    eprint!("{}", message(&needs));
    if gate.is_full && !last_release::is_available() {
        eprintln!("The tests that mix releases are skipped: {}", last_release::MISSING);
    }
    ensure!(
        !gate.requires_programs || needs.iter().all(|need| need.origin.is_some()),
        "--require-programs allows no test to be skipped for a missing program"
    );
    let origins = needs.iter().filter_map(|need| need.origin);
    let packages: BTreeSet<_> = origins.flat_map(Origin::system_packages).collect();
    if !packages.is_empty() && !system::is_root() {
        eprintln!("If you decline, the tests that need an installation are skipped.");
        match system::install(&Vec::from_iter(packages)) {
            Err(error) if !gate.requires_programs => eprintln!("{error:#}"),
            other => other?,
        }
    }
    Ok(needs.iter().map(|need| need.program).collect())
}

fn needs(steps: &[&Step], is_full: bool) -> Vec<Need> {
    let mut needs: Vec<Need> = Vec::new();
    for step in steps {
        for &program in step.programs.iter().chain(step.full_programs.iter().filter(|_| is_full)) {
            if let Some(known) = needs.iter_mut().find(|it| it.program.name == program.name) {
                known.steps.push(step.name);
            } else if program.find().is_none() {
                let origin = program.usable_origins().next();
                needs.push(Need { program, steps: vec![step.name], origin });
            }
        }
    }
    needs
}

fn message(needs: &[Need]) -> String {
    let mut fetched = Vec::new();
    let mut skipped = Vec::new();
    for Need { program, steps, origin } in needs {
        let subject = format!("{} (for {})", program.name, steps.join(", "));
        match origin {
            Some(origin) => fetched.push(format!("  {subject}: {}\n", origin.description())),
            None => skipped.push(format!("  {subject}: {}\n", program.hint())),
        }
    }
    let sections = [
        ("Besides the libraries and tools of the build, this run fetches:", fetched),
        ("This run skips the tests that need these programs:", skipped),
    ];
    let shown = sections.iter().filter(|(_, lines)| !lines.is_empty());
    shown.map(|(heading, lines)| [heading, "\n", &lines.concat()].concat()).collect()
}

#[cfg(test)]
mod tests {
    use super::{Gate, Program, Step, begin, message, needs};
    use crate::test::step::step;

    const ABSENT: Program = Program::new("absent-program", &[]);
    const FIRST: Step = step("first", "", |_| Ok(())).needs(&[Program::new("cargo", &[]), ABSENT]);
    const SECOND: Step = step("second", "", |_| Ok(())).needs_if_full(&[ABSENT]);

    #[test]
    fn a_missing_program_is_listed_once_with_its_steps() {
        assert_eq!(
            message(&needs(&[&FIRST, &SECOND], true)),
            "This run skips the tests that need these programs:\n  \
             absent-program (for first, second): put absent-program on the PATH\n"
        );
        assert_eq!(message(&needs(&[&SECOND], false)), "");
    }

    #[test]
    fn a_required_program_that_cannot_be_fetched_fails_before_any_step() {
        let mut gate = Gate::new(false);
        assert_eq!(begin(&[&FIRST], &gate).unwrap().len(), 1);

        gate.requires_programs = true;
        assert!(begin(&[&FIRST], &gate).unwrap_err().to_string().contains("--require-programs"));
    }
}
