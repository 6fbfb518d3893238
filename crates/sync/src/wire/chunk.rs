//! Many events in one message, for a follower that is behind.
//!
//! ```text
//! event: piece
//! data: LINEAGE.HEAD DIGEST
//! data: POSITION JSON
//! data: POSITION JSON
//! ```
//!
//! `HEAD` is the last position of the node's log. `DIGEST` is that of the JSON of all events, each
//! with a line end. If it fits, the follower gives them to its engine without looking at each.
//! Otherwise, as when the connection ends within a chunk, it takes the lines one by one.

use alloc::string::String;
use alloc::vec::Vec;
use core::fmt::Write as _;
use core::mem::take;

use everview_cluster::Lineage;
use everview_core::{Digest, Position, StoredBlock};

use super::decode::{bits, cursor};
use super::write_line;

/// The `Accept` header of a follower that reads chunks. Pages of other origins need no preflight for it.
pub const ACCEPT_PIECES: &str = "text/event-stream; pieces=1";

/// The bytes that the lines of most chunks fit in. Growing to them would copy them several times.
const USUAL_BYTES: usize = 512 << 10;

/// The position and the JSON of an event.
type ChunkEvent<'a> = (Position, &'a str);

/// Events of one lineage, in order.
#[derive(Debug, Default)]
pub(super) struct EventChunk {
    pub(super) lineage: Lineage,
    /// The last position of the node's log.
    pub(super) head: Position,
    pub(super) positions: Vec<Position>,
    /// The JSON of the events, each with a line end.
    pub(super) lines: String,
    /// The digest that the node has reported for all lines of the message.
    digest: Digest,
}

impl EventChunk {
    /// Reads the first line of a chunk.
    pub(super) fn begin(line: &str) -> Option<Self> {
        let (place, digest) = line.split_once(' ')?;
        let (lineage, head) = cursor(place)?;
        let digest = Digest::from_u128(bits(digest)?);
        let lines = String::with_capacity(USUAL_BYTES);
        Some(Self { lineage, head, positions: Vec::new(), lines, digest })
    }

    /// Returns the events of a block, as a chunk that is not whole.
    pub(super) fn of_block(lineage: Lineage, head: Position, block: &StoredBlock) -> Self {
        let lines = super::block::json_lines(block) + "\n";
        Self { lineage, head, positions: block.positions().into(), lines, ..Self::default() }
    }

    /// Reads a further line.
    pub(super) fn read(&mut self, line: &str) -> Option<()> {
        let space = line.bytes().position(|byte| byte == b' ')?;
        self.positions.push(Position::new(line.get(..space)?.parse().ok()?));
        self.lines.push_str(line.get(space + 1..)?);
        self.lines.push('\n');
        Some(())
    }

    /// Takes out the events that were read so far.
    pub(super) fn take_part(&mut self) -> Self {
        Self { positions: take(&mut self.positions), lines: take(&mut self.lines), ..*self }
    }

    /// Returns true if it has the events that the node sent.
    pub(super) fn is_whole(&self) -> bool {
        Digest::of(self.lines.as_bytes()) == self.digest
    }

    /// Returns the first event, the lines between, and the last event, if there are three or more.
    pub(super) fn split(&self) -> Option<(ChunkEvent<'_>, &str, ChunkEvent<'_>)> {
        let (first, rest) = self.lines.strip_suffix('\n')?.split_once('\n')?;
        let (between, last) = rest.rsplit_once('\n')?;
        Some(((*self.positions.first()?, first), between, (*self.positions.last()?, last)))
    }

    /// Returns its events.
    pub(super) fn events(&self) -> impl Iterator<Item = ChunkEvent<'_>> {
        self.positions.iter().copied().zip(lines(&self.lines))
    }
}

/// Returns the lines of a text that ends with a line end. It is several times as fast as
/// [`str::lines`].
fn lines(text: &str) -> impl Iterator<Item = &str> {
    let mut start = 0;
    memchr::memchr_iter(b'\n', text.as_bytes())
        .map(move |end| &text[core::mem::replace(&mut start, end + 1)..end])
}

/// Writes events as chunks, for a follower that has sent [`ACCEPT_PIECES`].
#[derive(Debug)]
pub struct PieceWriter {
    chunk: EventChunk,
    text: String,
}

impl PieceWriter {
    /// Creates a writer for a log that ends at `head`.
    pub fn new(head: Position) -> Self {
        Self { chunk: EventChunk { head, ..EventChunk::default() }, text: String::new() }
    }

    /// Adds the next event. One of another lineage begins another chunk.
    pub fn add(&mut self, lineage: Lineage, position: Position, json: &str) {
        if lineage != self.chunk.lineage {
            self.end_chunk();
            self.chunk.lineage = lineage;
        }
        self.chunk.positions.push(position);
        write_line(json, &mut self.chunk.lines);
    }

    /// Returns the chunks in the format of server-sent events; nothing if there is no event.
    pub fn finish(mut self) -> String {
        self.end_chunk();
        self.text
    }

    fn end_chunk(&mut self) {
        let chunk = self.chunk.take_part();
        let out = &mut self.text;
        if chunk.positions.is_empty() {
            return;
        }
        out.reserve(chunk.lines.len() + 20 * chunk.positions.len() + 128);
        let head = chunk.head.get();
        let digest = Digest::of(chunk.lines.as_bytes());
        // Writing to a String cannot fail, here and below.
        let _ = writeln!(out, "event: piece\ndata: {}.{head} {digest}", chunk.lineage);
        for (position, json) in chunk.events() {
            let _ = writeln!(out, "data: {} {json}", position.get());
        }
        out.push('\n');
    }
}
