//! The mode of `npx everview dev`, in which a node logs why commands are not accepted, and may know
//! the developer's key. The reasons may have event data, so this is off in every other node.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

use everview_core::command::Command;

use super::console::shortened;
use crate::platform::logging;

/// It belongs to the process, as the level of the log does.
static IS_ON: AtomicBool = AtomicBool::new(false);

static ADMIN_KEY: OnceLock<String> = OnceLock::new();

/// `admin_key` is an API key that counts beside those of the access file, which is the developer's own.
pub fn turn_on(admin_key: Option<String>) {
    if let Some(key) = admin_key {
        ADMIN_KEY.get_or_init(|| key);
    }
    IS_ON.store(true, Ordering::Relaxed);
}

pub(crate) fn is_on() -> bool {
    IS_ON.load(Ordering::Relaxed)
}

pub(crate) fn admin_key() -> Option<&'static str> {
    ADMIN_KEY.get().map(String::as_str)
}

/// Writes the line that `cli/dev/output.ts` of the npm package reads. `place` is a file and a line.
pub(crate) fn log(command: &Command, outcome: &str, place: Option<&str>, reason: &str) {
    logging::unpaced!(
        WARN,
        command = shortened(&command.command_type),
        stream = shortened(&command.stream),
        user = command.identity(),
        outcome,
        place,
        reason = shortened(reason),
        "a command was not accepted"
    );
}
