//! Many events in the engine's own binary form, for a follower that is far behind.
//!
//! ```text
//! event: block
//! data: LINEAGE.HEAD BLOCK
//! ```
//!
//! `BLOCK` is a [`StoredBlock`] as one line of text. It has a third of the bytes of the events' JSON, and the
//! follower's engine takes it over without parsing. A block is of no use until all of it has arrived. So a follower
//! asks for chunks instead, once a connection has failed within its first block.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use everview_cluster::Lineage;
use everview_core::{Engine, Epoch, Limits, Position, StoredBlock};

use super::{EventStamp, Merger};

/// The `Accept` header of a follower that reads blocks and chunks.
pub const ACCEPT_BLOCKS: &str = "text/event-stream; pieces=1; blocks=1";

/// Returns events, each with its position, as the text of a block. Returns none if they have to be sent as JSON,
/// such as those of two regions, which a follower sorts by their stamps.
pub fn encode<J: AsRef<str>>(events: impl Iterator<Item = (Position, J)>) -> Option<String> {
    let mut lines = String::new();
    let mut positions = Vec::new();
    for (here, (position, json)) in (1..).zip(events) {
        if EventStamp::of(json.as_ref()).is_some() {
            return None;
        }
        super::write_line(json.as_ref(), &mut lines);
        positions.push((Position::new(here), position));
    }
    // An engine of its own knows no other events, so the block cannot tell anything of them.
    let mut engine = Engine::new(Limits { duplicate_window: 1, ..Limits::default() });
    Merger::new(engine.limits()).receive(&mut engine, Epoch::default(), &lines);
    if engine.head().get() != positions.len() as u64 {
        return None;
    }
    Some(StoredBlock::to_text(&engine.log().store_block(&positions)?))
}

/// Returns the message with the text of a block, whose events are of one lineage, for a log that ends at `head`.
pub fn message(lineage: Lineage, head: Position, block: &str) -> String {
    [&format!("event: block\ndata: {lineage}.{} ", head.get()), block, "\n\n"].concat()
}

/// Returns the JSON of the events of a block, with a line end between any two.
pub(super) fn json_lines(block: &StoredBlock) -> String {
    let mut lines = String::new();
    for index in 0..block.positions().len() {
        super::write_line(&block.json(index), &mut lines);
    }
    lines.pop();
    lines
}
