//! Prints what rules log, without making anybody wait.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{SyncSender, sync_channel};
use std::thread;
use std::time::Duration;

use crate::platform::logging;
use crate::platform::logging::printable;

/// The maximum number of lines that wait, and the delay after each. Further ones are only counted.
const MAX_QUEUED_LINES: usize = 100;
const LINE_INTERVAL: Duration = Duration::from_millis(10);

/// The maximum number of bytes of a line, or of an error's message.
const MAX_LINE_BYTES: usize = 2_000;

static LEFT_OUT: AtomicU64 = AtomicU64::new(0);

/// Returns the beginning of a long text.
pub(super) fn shortened(text: &str) -> &str {
    &text[..text.floor_char_boundary(MAX_LINE_BYTES)]
}

/// Prints a line of text.
pub(super) fn print(text: &str) {
    static LINES: OnceLock<SyncSender<String>> = OnceLock::new();
    let lines = LINES.get_or_init(|| {
        let (lines, waiting) = sync_channel::<String>(MAX_QUEUED_LINES);
        // Without a thread, all lines are left out.
        let _ = thread::Builder::new().name("console".into()).spawn(move || {
            for line in waiting {
                logging::unpaced!(INFO, "rules: {}", printable(&line));
                if let count @ 1.. = LEFT_OUT.swap(0, Ordering::Relaxed) {
                    logging::warn!("rules: {count} lines are left out");
                }
                thread::sleep(LINE_INTERVAL);
            }
        });
        lines
    });
    if lines.try_send(shortened(text).into()).is_err() {
        LEFT_OUT.fetch_add(1, Ordering::Relaxed);
    }
}
