//! Shows the progress of a command on standard error.

use std::io::{IsTerminal as _, Read, Write as _, stderr};
use std::time::{Duration, Instant};

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};

/// A progress display. A terminal shows one line that changes often; other outputs get a new line
/// every 10 s.
pub(crate) struct ProgressDisplay {
    started: Instant,
    shown: Instant,
    every: Duration,
    is_terminal: bool,
    is_line_open: bool,
}

impl ProgressDisplay {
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

/// The progress of a task whose size is mostly known. A terminal shows a bar; other outputs get a line
/// every 10 s.
pub(crate) struct TaskBar {
    bar: ProgressBar,
    /// None if there is a terminal, or nothing is to be shown.
    lines: Option<ProgressDisplay>,
}

impl TaskBar {
    pub(crate) fn new(is_quiet: bool) -> Self {
        let target =
            if is_quiet { ProgressDrawTarget::hidden() } else { ProgressDrawTarget::stderr() };
        let lines = Some(ProgressDisplay::start()).filter(|lines| !is_quiet && !lines.is_terminal);
        Self { bar: ProgressBar::with_draw_target(None, target), lines }
    }

    /// Begins at 0, with the name of what is counted and the total.
    pub(crate) fn begin(&mut self, unit: &'static str, total: Option<u64>) {
        let template = match total {
            Some(_) => "{wide_bar} {human_pos} of {human_len} {msg}, {eta} left",
            None => "{spinner} {human_pos} {msg}",
        };
        if let Ok(style) = ProgressStyle::with_template(template) {
            self.bar.set_style(style);
        }
        match total {
            Some(total) => self.bar.set_length(total),
            None => self.bar.unset_length(),
        }
        self.bar.reset();
        self.bar.set_message(unit);
    }

    /// Shows how much is done.
    pub(crate) fn show(&mut self, done: u64) {
        self.bar.set_position(done);
        self.tick();
    }

    /// Returns a reader whose bytes count as done. [`TaskBar::tick`] has to follow.
    pub(crate) fn counting(&self, bytes: Box<dyn Read + Send>) -> Box<dyn Read + Send> {
        Box::new(self.bar.wrap_read(bytes))
    }

    /// Writes a line, if one is due.
    pub(crate) fn tick(&mut self) {
        let Self { bar, lines: Some(lines) } = self else { return };
        lines.show(|_| {
            let total = bar.length().map_or_default(|total| format!(" of {total}"));
            format!("everview: {}{total} {}", bar.position(), bar.message())
        });
    }

    /// Hides the bar while other lines are written.
    pub(crate) fn suspend<T>(&self, write: impl FnOnce() -> T) -> T {
        self.bar.suspend(write)
    }
}

/// Returns a number with the word for so many.
pub(crate) fn counted(count: u64, one: &str, several: &str) -> String {
    format!("{count} {}", if count == 1 { one } else { several })
}
