//! Saving events as a file.

use alloc::string::String;

use everview_core::{Log, Position};

use crate::session::Exported;

/// The size at which a part of the file is sent, so that other requests are handled in between.
const CHUNK_BYTES: usize = 1 << 20;

/// Returns events as lines of CloudEvents, and the position at which the next part begins.
pub fn export(log: &Log, from: u64, to: u64) -> Exported {
    let to = to.min(log.head().get());
    let mut exported = Exported { text: String::new(), events: 0, next: None };
    for position in from.max(log.base().next().get())..=to {
        if CHUNK_BYTES <= exported.text.len() {
            exported.next = Some(position);
            break;
        }
        let Some(event) = log.get(Position::new(position)) else { continue };
        exported.text.push_str(&event.to_json());
        exported.text.push('\n');
        exported.events += 1;
    }
    exported
}
