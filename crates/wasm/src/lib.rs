//! The WebAssembly module of the npm package `everview`: the engine for JavaScript.
//!
//! Each function converts its arguments, calls core and converts the result; the logic stays in
//! core. The types for this are in `everview_sync::javascript`. The methods of the class `Engine`
//! are divided among the files by topic.
//!
//! Calls between JavaScript and WebAssembly are costly, so data crosses in bulk:
//!
//! - An object arrives as one JSON text (`argument`).
//! - A result leaves as one text and a tape of numbers (`values`).
//! - A projector in JavaScript gets a batch of events in one call (`projector`).
//!
//! To follow a server, the package's `Connection` provides the network and the clock, and `follower`
//! connects it with the client of `everview-sync` and with the engine.
//!
//! At most four files of JavaScript belong to the module. A page requests them all at once, and the
//! server of wasm-bindgen's test runner may leave a fifth request without a response.

mod argument;
mod building;
mod commands;
mod decider;
mod domain;
mod engine;
mod error;
mod follower;
mod fork;
mod header;
mod later_events;
mod lists;
mod live;
mod local_log;
mod mapping;
mod memory;
mod noticed;
mod projector;
mod reader;
mod reading;
mod timeline;
mod values;

use std::cell::RefCell;

pub use commands::{require_data, require_expected_rows};
pub use decider::DeciderDefinition;
#[doc(hidden)]
pub use domain::set_domain;
pub use engine::{Engine, definitions_text, earliest_position, require_first_rows};
pub use follower::Follower;
pub use header::{require_key, token_refusal};
pub use later_events::{event_samples, later_versions, names_type, set_later_events, stream_at};
pub use lists::{close_list, find_rows, poll_list, spelling_advice};
pub use live::{
    forget_user, note_posted, predicted_rejections, rule_exceptions, set_user, show_posted,
};
pub use local_log::{LocalSteps, event_lines};
pub use mapping::guess_mapping;
pub use memory::FileDefinition;
pub use noticed::{app_notices, quarantine_notices};
pub use projector::Definition;
pub use reader::{
    Reader, end_input, hold_part, order_input, plain_reader, read_part, set_id_prefix,
};
use wasm_bindgen::prelude::wasm_bindgen;

thread_local! {
    static LAST_PANIC: RefCell<Option<String>> = const { RefCell::new(None) };
}

/// Returns the message of the module's last panic. The exception that follows one says only `unreachable`.
///
/// @internal
#[wasm_bindgen(js_name = lastPanic)]
pub fn last_panic() -> Option<String> {
    LAST_PANIC.with_borrow(Clone::clone)
}

/// Runs once when the module is loaded, and makes panics readable on the console and in connections.
#[wasm_bindgen(start)]
pub fn start() {
    std::panic::set_hook(Box::new(|panic| {
        console_error_panic_hook::hook(panic);
        LAST_PANIC.set(Some(panic.to_string()));
    }));
}
