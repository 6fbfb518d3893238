//! Shows the progress of a command on standard error.

use std::io::{IsTerminal as _, Write as _, stderr};
use std::time::{Duration, Instant};

/// A progress display. A terminal shows one line that changes often; other outputs get a new line
/// every 10 s.
pub(crate) struct Progress {
    started: Instant,
    shown: Instant,
    every: Duration,
    is_terminal: bool,
    is_line_open: bool,
}

impl Progress {
    /// Starts the clock. Nothing is shown yet.
    pub(crate) fn start() -> Self {
        let now = Instant::now();
        let is_terminal = stderr().is_terminal();
        let every = if is_terminal { Duration::from_millis(200) } else { Duration::from_secs(10) };
        Self { started: now, shown: now, every, is_terminal, is_line_open: false }
    }

    /// Shows the progress, unless it was shown a moment ago.
    pub(crate) fn show(&mut self, line: impl FnOnce(&Self) -> String) {
        if self.shown.elapsed() < self.every {
            return;
        }
        self.shown = Instant::now();
        let line = line(self);
        if self.is_terminal {
            self.is_line_open = true;
            let _ = write!(stderr(), "\r\x1b[K{line}");
        } else {
            super::eprint_line(&line);
        }
    }

    /// Clears the line on the terminal, so that other lines can be written.
    pub(crate) fn clear(&mut self) {
        if std::mem::take(&mut self.is_line_open) {
            let _ = write!(stderr(), "\r\x1b[K");
        }
    }

    /// Returns a count with the time that it took, and the rate.
    pub(crate) fn described(&self, count: u64, what: &str) -> String {
        let elapsed = self.started.elapsed();
        let millis = elapsed.as_millis().max(1);
        let rate = u128::from(count) * 1_000 / millis;
        format!("{count} {what} in {:.1} s ({rate} a second)", elapsed.as_secs_f64())
    }
}
