//! `cargo xtask lint` and `cargo xtask test`: the checks, in four tiers.

mod analysis;
mod count;
mod deploy;
mod e2e;
#[cfg(test)]
mod folding;
mod gate;
mod javascript;
mod layers;
mod manual;
mod openapi;
mod package;
mod package_layers;
mod packaged;
mod python;
mod readme;
mod released;
mod rust;
mod setup;
mod step;
mod tidy;
mod wasm;
mod windows;

use std::process::ExitCode;
use std::thread;
use std::time::{Duration, Instant};

use self::gate::Gate;
pub(crate) use self::rust::server;
use self::step::{FULL, LINT, SLOW, Skipped, Step, TEST};
use crate::shell;

/// The variable that means `--full`. Tests read it to run whole instead of as samples.
const FULL_VARIABLE: &str = "EVERVIEW_FULL";

/// Check the source without running it, and stop at the first failure.
#[derive(Debug, clap::Args)]
pub(crate) struct LintOptions {
    #[command(flatten)]
    choice: Choice,
}

/// Run the tests, and stop at the first step that fails.
#[derive(Debug, clap::Args)]
pub(crate) struct TestOptions {
    /// Also run the slow steps: clusters under faults, earlier releases, and more in the browser.
    #[arg(long)]
    slow: bool,
    /// Run the lints and every step, with release builds, and with all cases instead of samples.
    #[arg(long, env = FULL_VARIABLE, value_parser = clap::builder::FalseyValueParser::new())]
    full: bool,
    #[command(flatten)]
    choice: Choice,
}

#[derive(Debug, clap::Args)]
struct Choice {
    /// Run only these steps, of any tier.
    #[arg(long, value_name = "STEP", value_delimiter = ',')]
    only: Vec<String>,
    /// List the steps without running them.
    #[arg(long)]
    list: bool,
    /// Fail if a program cannot be installed, instead of skipping the tests that need it.
    #[arg(long)]
    require_programs: bool,
}

pub(crate) fn lint(options: &LintOptions) -> ExitCode {
    run(&[LINT], &options.choice, Gate::new(false))
}

pub(crate) fn test(options: &TestOptions) -> ExitCode {
    let tiers: &[_] = if options.full {
        &[LINT, TEST, SLOW, FULL]
    } else if options.slow {
        &[TEST, SLOW]
    } else {
        &[TEST]
    };
    run(tiers, &options.choice, Gate::new(options.full))
}

/// Runs the steps. The last line printed has the numbers of passed, failed and skipped tests.
fn run(tiers: &[&'static [Step]], choice: &Choice, mut gate: Gate) -> ExitCode {
    let Choice { only, list, require_programs } = choice;
    gate.requires_programs = *require_programs;
    let all = || [LINT, TEST, SLOW, FULL].into_iter().flatten();
    if let Some(unknown) = only.iter().find(|only| all().all(|step| step.name != **only)) {
        eprintln!("error: there is no step `{unknown}`; cargo xtask test --full --list shows them");
        return ExitCode::FAILURE;
    }
    let steps: Vec<&Step> = if only.is_empty() {
        tiers.iter().copied().flatten().collect()
    } else {
        all().filter(|step| only.contains(&step.name.into())).collect()
    };
    if *list {
        for step in steps {
            println!("{:14} {}", step.name, step.about);
        }
        return ExitCode::SUCCESS;
    }
    match setup::begin(&steps, &gate) {
        Ok(programs) => gate.missing_programs = programs,
        Err(error) => {
            eprintln!("error: {error:#}");
            return ExitCode::FAILURE;
        }
    }
    let none_failed = run_all(&steps, &mut gate);
    println!("{}", gate.count);
    if none_failed { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

/// Runs the steps until one fails, and says which were skipped.
fn run_all(steps: &[&Step], gate: &mut Gate) -> bool {
    let start = Instant::now();
    run_in_lanes(steps, gate);
    if !gate.failures.is_empty() {
        println!("\n{}", gate.failures.join("\n"));
        return false;
    }
    let time = shown(start.elapsed());
    match gate.skipped.join("\n  ").as_str() {
        "" => println!("\nEvery step passed, in {time}."),
        skipped => println!("\nSkipped:\n  {skipped}\nThe other steps passed, in {time}."),
    }
    true
}

/// Runs the steps until one fails, with those for the background on a thread of their own.
fn run_in_lanes(steps: &[&Step], gate: &mut Gate) {
    let run_lane = |indexes: Vec<usize>, gate: &mut Gate| {
        for index in indexes {
            if gate.failures.is_empty() {
                run_one(steps[index], &format!("{}/{}", index + 1, steps.len()), gate);
            }
        }
    };
    let fork = steps.iter().rposition(|step| step.is_beside).map_or(0, |last| last + 1);
    let (background, first) = (0..fork).partition(|index| steps[*index].is_beside);
    run_lane(first, gate);
    if fork == steps.len() || !gate.failures.is_empty() {
        return run_lane(background, gate);
    }
    let mut beside = Gate::beside(gate);
    thread::scope(|scope| {
        scope.spawn(|| {
            shell::IS_BACKGROUND.set(true);
            run_lane(background, &mut beside);
        });
        run_lane((fork..steps.len()).collect(), gate);
    });
    gate.add(beside);
}

/// Runs a step. One without tests of its own counts as one test.
fn run_one(Step { name, about, run, .. }: &Step, place: &str, gate: &mut Gate) {
    println!("\n== {place} {name}: {about}");
    let start = Instant::now();
    let passed = gate.count.passed;
    let result = run(gate);
    match gate.available(name, result) {
        Ok(None) => {}
        Ok(Some(())) => {
            gate.count.passed = gate.count.passed.max(passed + 1);
            println!("-- {name} passed, in {}", shown(start.elapsed()));
        }
        Err(error) if error.is::<Skipped>() => gate.skip(name, &error),
        Err(error) => {
            gate.count.failed = gate.count.failed.max(1);
            let full = if gate.is_full { " --full" } else { "" };
            let again = format!("Again, alone: cargo xtask test{full} --only {name}");
            gate.failures.push(format!("FAILED at {place} {name}: {error:#}\n{again}"));
        }
    }
}

fn shown(duration: Duration) -> String {
    match duration.as_secs() {
        whole @ 0..60 => format!("{whole}.{} s", duration.subsec_millis() / 100),
        whole => format!("{} min {} s", whole / 60, whole % 60),
    }
}

#[cfg(test)]
mod tests {
    use anyhow::{Context as _, bail};

    use super::step::step;
    use super::{Gate, Skipped, Step, run_all};
    use crate::packages::MissingProgram;

    fn counted(steps: &[&Step]) -> (bool, String) {
        let mut gate = Gate::new(false);
        (run_all(steps, &mut gate), gate.count.to_string())
    }

    const PASSES: Step = step("passes", "", |_| Ok(()));
    const FAILS: Step = step("fails", "", |_| bail!("wrong"));

    #[test]
    fn a_skipped_step_is_not_counted_as_passed() {
        let skips = step("skips", "", |_| bail!(Skipped("there is no tool".into())));

        assert_eq!(counted(&[&skips, &PASSES]), (true, "1 passed, 0 failed, 1 skipped".into()));
    }

    #[test]
    fn a_missing_program_skips_its_step_unless_programs_are_required() {
        let lacks = step("lacks", "", |_| None.context(MissingProgram("install it".into())));
        assert_eq!(counted(&[&lacks, &PASSES]), (true, "1 passed, 0 failed, 1 skipped".into()));

        let mut gate = Gate::new(false);
        gate.requires_programs = true;
        assert!(!run_all(&[&lacks, &PASSES], &mut gate));
    }

    #[test]
    fn a_failed_step_fails_the_run_also_beside_others() {
        assert_eq!(counted(&[&FAILS, &PASSES]), (false, "0 passed, 1 failed, 0 skipped".into()));
        let beside = FAILS.beside();
        assert_eq!(counted(&[&beside, &PASSES]), (false, "1 passed, 1 failed, 0 skipped".into()));
        let steps = [&PASSES.beside(), &PASSES, &beside, &PASSES];
        assert_eq!(counted(&steps), (false, "3 passed, 1 failed, 0 skipped".into()));
    }
}
