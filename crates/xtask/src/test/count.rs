//! Counts tests from the output of their runners.

use std::fmt;

/// The numbers of passed, failed and skipped tests.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub(super) struct Count {
    pub(super) passed: u64,
    pub(super) failed: u64,
    pub(super) skipped: u64,
}

/// The runner of the tests, which determines how it prints their numbers.
#[derive(Debug, Clone, Copy)]
pub(super) enum Runner {
    /// `test result: ok. 3 passed; 0 failed; …`, once for each binary.
    Cargo,
    /// `Summary [ 1.2s] 4 tests run: 3 passed (1 slow), 1 failed, 2 skipped`.
    Nextest,
    /// `# pass 3` and `# fail 0`, or with `ℹ` for `#`.
    Node,
    /// `  3 passed (2.1s)` and `  1 failed`.
    Playwright,
}

impl Count {
    /// Adds the numbers in a line of a runner's output.
    pub(super) fn note(&mut self, runner: Runner, line: &str) {
        let words: Vec<&str> =
            line.split([' ', ',', ';']).filter(|word| !word.is_empty()).collect();
        match (runner, words.as_slice()) {
            (Runner::Cargo, ["test", "result:", rest @ ..])
            | (Runner::Nextest, ["Summary", rest @ ..]) => {
                // The tests that a filter leaves out belong to another step.
                let counts = rest.windows(2).filter(|pair| pair[1] != "skipped");
                counts.for_each(|pair| self.add(pair[0], pair[1]));
            }
            (Runner::Node, ["#" | "ℹ", outcome, number])
            | (Runner::Playwright, [number, outcome @ ("failed" | "skipped")]) => {
                self.add(number, outcome);
            }
            (Runner::Playwright, [number, "passed", time]) if time.starts_with('(') => {
                self.add(number, "passed");
            }
            _ => {}
        }
    }

    fn add(&mut self, number: &str, outcome: &str) {
        let sum = match outcome {
            "passed" | "pass" => &mut self.passed,
            "failed" | "fail" => &mut self.failed,
            "skipped" | "ignored" => &mut self.skipped,
            _ => return,
        };
        *sum += number.parse().unwrap_or(0);
    }
}

impl fmt::Display for Count {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} passed, {} failed, {} skipped", self.passed, self.failed, self.skipped)
    }
}

#[cfg(test)]
mod tests {
    use super::{Count, Runner};

    fn counted(runner: Runner, output: &str) -> String {
        let mut count = Count::default();
        output.lines().for_each(|line| count.note(runner, line));
        count.to_string()
    }

    #[test]
    fn the_results_of_cargos_test_binaries_are_summed() {
        let output = "\
            test a ... ok\n\
            test result: ok. 12 passed; 0 failed; 1 ignored; 0 measured; 0 filtered out\n\
            test result: FAILED. 3 passed; 2 failed; 0 ignored; 0 measured; 0 filtered out\n";

        assert_eq!(counted(Runner::Cargo, output), "15 passed, 2 failed, 1 skipped");
    }

    #[test]
    fn nextests_summary_is_read() {
        let output = "  PASS [ 0.1s] a\n  Summary [  61.2s] 4 tests run: 3 passed (1 slow), 1 failed, 2 skipped";

        assert_eq!(counted(Runner::Nextest, output), "3 passed, 1 failed, 0 skipped");
    }

    #[test]
    fn nodes_summary_is_read_in_both_of_its_forms() {
        assert_eq!(counted(Runner::Node, "# pass 3\n# fail 1"), "3 passed, 1 failed, 0 skipped");
        assert_eq!(counted(Runner::Node, "ℹ pass 4\nℹ skipped 2"), "4 passed, 0 failed, 2 skipped");
    }

    #[test]
    fn playwrights_summary_is_read_and_not_what_a_test_prints() {
        let output = "  1 failed\n    [chromium] › a.spec.ts\n  7 passed (4.2s)\n99 passed here";

        assert_eq!(counted(Runner::Playwright, output), "7 passed, 1 failed, 0 skipped");
    }
}
