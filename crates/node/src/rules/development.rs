//! Logs why commands are not accepted, for `npx everview dev`. The reasons may have event data, so
//! this is off in every other node.

use std::sync::atomic::{AtomicBool, Ordering};

use everview_core::command::Envelope;

use super::console::shortened;
use crate::platform::logging;

/// It belongs to the process, as the level of the log does.
static IS_ON: AtomicBool = AtomicBool::new(false);

pub fn turn_on() {
    IS_ON.store(true, Ordering::Relaxed);
}

pub(crate) fn is_on() -> bool {
    IS_ON.load(Ordering::Relaxed)
}

/// Writes the line that `cli/dev/output.ts` of the npm package reads. `place` is a file and a line.
pub(crate) fn log(envelope: &Envelope, outcome: &str, place: Option<&str>, reason: &str) {
    logging::unpaced!(
        WARN,
        command = shortened(&envelope.command.command_type),
        stream = shortened(&envelope.command.stream),
        user = envelope.identity(),
        outcome,
        place,
        reason = shortened(reason),
        "a command was not accepted"
    );
}
