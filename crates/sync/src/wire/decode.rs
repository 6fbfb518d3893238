//! Reads frames from the bytes that a server sends.

use alloc::boxed::Box;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use everview_cluster::{History, Lineage, Role, Term};
use everview_core::json::Json;
use everview_core::{Digest, Epoch, Position, StoredBlock};

use super::chunk::EventChunk;
use super::digests::ViewDigests;
use super::{Frame, NodeHeartbeat, SliceSum};

/// The longest line that is accepted. A record of a log has at most 16 MiB.
const MAX_LINE: usize = 17 << 20;

/// The error for bytes that are not a frame. The connection cannot be used any more.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum FrameError {
    /// A line is too long.
    #[error("expected lines of at most {MAX_LINE} bytes, found a longer one")]
    LongLine,
    /// A line is not UTF-8.
    #[error("expected UTF-8, found something else")]
    Utf8,
    /// A frame has missing or wrong content.
    #[error("expected {expected} in a `{event}` frame, found `{found}`")]
    Content {
        /// The name of the frame.
        event: String,
        /// The part that is missing or wrong.
        expected: &'static str,
        /// The beginning of the frame.
        found: String,
    },
}

/// A message of a node.
#[derive(Debug)]
pub(super) enum NodeMessage {
    Frame(Frame),
    /// Events of a chunk: all of them, or those that have arrived.
    Chunk(EventChunk),
    /// Events of a lineage, from a log that ends at `head`.
    Block {
        lineage: Lineage,
        head: Position,
        block: Box<StoredBlock>,
    },
    /// These streams have left the slice.
    Left(Vec<String>),
    /// The follower of a slice has to list its streams.
    Compare,
    /// The messages [`BEGIN`](super::transaction::BEGIN) and [`END`](super::transaction::END).
    Begin,
    End,
}

/// Reads server-sent events from chunks of any size.
///
/// ```
/// use everview_sync::wire::{Decoder, Frame};
///
/// let mut frames = Vec::new();
/// let mut decoder = Decoder::default();
/// let bytes = b"id: 00000000000000000000000000000001.7\ndata: {\"id\":\"a\"}\n\n";
/// for chunk in bytes.chunks(10) {
///     decoder.feed(chunk, &mut |frame| frames.push(frame))?;
/// }
/// assert!(matches!(&frames[..], [Frame::Event { json, .. }] if json == "{\"id\":\"a\"}"));
/// # Ok::<(), everview_sync::wire::FrameError>(())
/// ```
#[derive(Debug, Default)]
pub struct Decoder {
    /// The beginning of a line that is not complete yet.
    line: Vec<u8>,
    event: String,
    id: String,
    data: String,
    /// The cursor of the last event, from which the next one may give only its distance.
    last: Option<(Lineage, Position)>,
    /// The chunk whose end has not come yet.
    chunk: Option<EventChunk>,
    has_read_block: bool,
    /// The latest heartbeat.
    pub(crate) heartbeat: Option<NodeHeartbeat>,
    /// Its digests of single views, which only a node with views in Rust sends.
    pub(crate) digests: Option<ViewDigests>,
    /// The reason that the node gave for ending the connection.
    pub(crate) problem: Option<String>,
    /// True once a message was ignored that no node sends.
    pub(crate) has_ignored: bool,
}

impl Decoder {
    /// Reads bytes and passes each complete frame to `take`. Comments and unknown events are
    /// ignored, since later servers may send more.
    ///
    /// # Errors
    ///
    /// Returns [`FrameError`] if a server does not send such bytes.
    pub fn feed(&mut self, bytes: &[u8], take: &mut impl FnMut(Frame)) -> Result<(), FrameError> {
        self.decode(bytes, &mut |message| {
            let chunk = match message {
                NodeMessage::Frame(frame) => return take(frame),
                NodeMessage::Chunk(chunk) => chunk,
                NodeMessage::Block { lineage, head, block } => {
                    EventChunk::of_block(lineage, head, &block)
                }
                NodeMessage::Left(_)
                | NodeMessage::Compare
                | NodeMessage::Begin
                | NodeMessage::End => return,
            };
            for (position, json) in chunk.events() {
                take(Frame::Event { lineage: chunk.lineage, position, json: json.into() });
            }
        })
    }

    /// Returns true if the first block has begun, and has not ended or was damaged.
    pub(super) fn is_in_first_block(&self) -> bool {
        self.event == "block" && !self.has_read_block
    }

    /// Returns true if events wait for the end of their chunk.
    pub(super) fn has_part(&self) -> bool {
        self.chunk.as_ref().is_some_and(|chunk| !chunk.positions.is_empty())
    }

    /// Takes out the events that wait for the end of their chunk.
    pub(super) fn take_part(&mut self) -> Option<EventChunk> {
        self.chunk.as_mut().filter(|chunk| !chunk.positions.is_empty()).map(EventChunk::take_part)
    }

    /// Reads bytes like [`Decoder::feed`], and also passes on the messages about a slice.
    pub(super) fn decode(
        &mut self,
        bytes: &[u8],
        take: &mut dyn FnMut(NodeMessage),
    ) -> Result<(), FrameError> {
        let mut rest = bytes;
        while let Some(end) = memchr::memchr(b'\n', rest) {
            let line = &rest[..end];
            let behind = &rest[end + 1..];
            rest = behind;
            if self.line.is_empty() {
                self.take_line(line, take)?;
            } else {
                let mut whole = core::mem::take(&mut self.line);
                whole.extend_from_slice(line);
                self.take_line(&whole, take)?;
                whole.clear();
                self.line = whole;
            }
        }
        if self.line.len() + rest.len() > MAX_LINE {
            return Err(FrameError::LongLine);
        }
        self.line.extend_from_slice(rest);
        Ok(())
    }

    fn take_line(
        &mut self,
        line: &[u8],
        take: &mut dyn FnMut(NodeMessage),
    ) -> Result<(), FrameError> {
        let line = line.strip_suffix(b"\r").unwrap_or(line);
        // A block has a checksum. Checking its UTF-8 too would take as long as reading it.
        if let Some(data) = line.strip_prefix(b"data: ").filter(|_| self.event == "block") {
            take(block_message(data)?);
            self.has_read_block = true;
            return Ok(());
        }
        let line = core::str::from_utf8(line).map_err(|_| FrameError::Utf8)?;
        if let Some(chunk) = &mut self.chunk
            && let Some(event) = line.strip_prefix("data: ")
        {
            chunk.read(event).ok_or_else(|| wrong("piece", "a position", event))?;
            if chunk.lines.len() > MAX_LINE {
                take(NodeMessage::Chunk(chunk.take_part()));
            }
            return Ok(());
        }
        // Proxies may add comments.
        if let Some(chunk) = self.chunk.take_if(|_| !line.starts_with(':')) {
            take(NodeMessage::Chunk(chunk));
        }
        if line.is_empty() {
            let message = match self.event.as_str() {
                "left" => {
                    Some(NodeMessage::Left(names(&self.data).ok_or_else(|| self.wrong("names"))?))
                }
                "compare" => Some(NodeMessage::Compare),
                "begin" if self.data.is_empty() => Some(NodeMessage::Begin),
                "end" if self.data.is_empty() => Some(NodeMessage::End),
                _ => self.frame()?.map(NodeMessage::Frame),
            };
            // No node begins with a message about a slice.
            self.has_ignored |=
                matches!(message, Some(NodeMessage::Left(_) | NodeMessage::Compare));
            self.event.clear();
            self.data.clear();
            if let Some(message) = message {
                take(message);
            }
            return Ok(());
        }
        let (field, value) = line.split_once(':').unwrap_or((line, ""));
        let value = value.strip_prefix(' ').unwrap_or(value);
        match field {
            "event" => self.event = value.into(),
            "id" => self.id = value.into(),
            "data" if self.event == "piece" => {
                let chunk = EventChunk::begin(value);
                self.chunk = Some(chunk.ok_or_else(|| wrong("piece", "a digest", value))?);
            }
            "data" => {
                if !self.data.is_empty() {
                    self.data.push('\n');
                }
                if self.data.len() + value.len() > MAX_LINE {
                    return Err(FrameError::LongLine);
                }
                self.data.push_str(value);
            }
            _ => {}
        }
        Ok(())
    }

    /// Returns the frame that ends here, unless its name is unknown.
    fn frame(&mut self) -> Result<Option<Frame>, FrameError> {
        if self.data.is_empty() {
            return Ok(None);
        }
        if self.event.is_empty() {
            self.last = cursor(&self.id).or_else(|| later(self.last?, &self.id));
            let (lineage, position) = self.last.ok_or_else(|| self.wrong("a cursor"))?;
            let json = core::mem::take(&mut self.data);
            return Ok(Some(Frame::Event { lineage, position, json }));
        }
        if !["continue", "rewind", "heartbeat"].contains(&self.event.as_str()) {
            let data = Json::parse(&self.data).ok().filter(|_| self.event == "problem");
            self.problem = data.and_then(|data| data.get("detail")?.as_str()).map(Into::into);
            self.has_ignored |= self.problem.is_none();
            return Ok(None);
        }
        let data = Json::parse(&self.data).map_err(|_| self.wrong("JSON"))?;
        if self.event == "heartbeat" {
            let heartbeat = pulse(data).ok_or_else(|| self.wrong("the state of a node"))?;
            self.digests = data.get("digests").map(ViewDigests::from_json);
            self.heartbeat = Some(heartbeat.clone());
            return Ok(Some(Frame::Heartbeat(heartbeat)));
        }
        let needed = |found: Option<u64>, expected| found.ok_or_else(|| self.wrong(expected));
        let epoch = || needed(number(data, "epoch"), "an epoch").map(Epoch::new);
        let history = || history(data).ok_or_else(|| self.wrong("a history"));
        Ok(Some(if self.event == "continue" {
            let event_id = data.get("event_id").and_then(Json::as_str).map(Into::into);
            Frame::Continue { epoch: epoch()?, history: history()?, event_id }
        } else {
            Frame::Rewind {
                epoch: epoch()?,
                history: history()?,
                position: Position::new(needed(number(data, "position"), "a position")?),
            }
        }))
    }

    fn wrong(&self, expected: &'static str) -> FrameError {
        if self.event.is_empty() {
            wrong("message", expected, &self.id)
        } else {
            wrong(&self.event, expected, &self.data)
        }
    }
}

fn wrong(event: &str, expected: &'static str, found: &str) -> FrameError {
    FrameError::Content { event: event.into(), expected, found: found.chars().take(80).collect() }
}

fn block_message(data: &[u8]) -> Result<NodeMessage, FrameError> {
    let (place, text) = data.split_at(memchr::memchr(b' ', data).unwrap_or(0));
    let place = String::from_utf8_lossy(place);
    let (lineage, head) = cursor(&place).ok_or_else(|| wrong("block", "a cursor", &place))?;
    let block = StoredBlock::read_text(&text[1..]);
    let block = block.map_err(|error| wrong("block", "intact events", &error.to_string()))?;
    Ok(NodeMessage::Block { lineage, head, block })
}

fn names(list: &str) -> Option<Vec<String>> {
    Json::parse(list).ok()?.elements().map(|name| name.as_str().map(Into::into)).collect()
}

/// Reads `LINEAGE.POSITION`.
pub(crate) fn cursor(text: &str) -> Option<(Lineage, Position)> {
    let (lineage, position) = text.split_once('.')?;
    Some((Lineage::new(bits(lineage)?), Position::new(position.parse().ok()?)))
}

/// Returns the cursor at a distance such as `+5` from another one.
fn later((lineage, last): (Lineage, Position), text: &str) -> Option<(Lineage, Position)> {
    let distance = text.strip_prefix('+')?.parse().ok()?;
    Some((lineage, Position::new(last.get().checked_add(distance)?)))
}

/// Returns the number that 32 hexadecimal digits represent.
pub(crate) fn bits(text: &str) -> Option<u128> {
    let is_hex = text.len() == 32 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    is_hex.then(|| u128::from_str_radix(text, 16).ok()).flatten()
}

pub(super) fn number(json: Json<'_>, field: &str) -> Option<u64> {
    json.get(field)?.as_i64()?.try_into().ok()
}

fn lineage(json: Json<'_>) -> Option<Lineage> {
    bits(&json.get("lineage")?.as_str()?).map(Lineage::new)
}

pub(super) fn history(json: Json<'_>) -> Option<History> {
    let term = |term: Json<'_>| {
        Some(Term {
            lineage: lineage(term)?,
            epoch: Epoch::new(number(term, "epoch")?),
            first: Position::new(number(term, "first")?),
        })
    };
    json.get("history")?.elements().map(term).collect()
}

fn pulse(json: Json<'_>) -> Option<NodeHeartbeat> {
    let role = json.get("role")?.as_str()?;
    let views = json.get("views")?;
    let differing = json.get("differing").into_iter().flat_map(Json::elements);
    Some(NodeHeartbeat {
        node: json.get("node")?.as_str()?.into(),
        role: [Role::Leader, Role::Candidate, Role::Standby]
            .into_iter()
            .find(|known| known.to_string() == role)?,
        epoch: Epoch::new(number(json, "epoch")?),
        lineage: lineage(json)?,
        head: Position::new(number(json, "head")?),
        position: Position::new(number(views, "position")?),
        digest: Digest::from_u128(bits(&views.get("digest")?.as_str()?)?),
        definitions: json
            .get("definitions")
            .and_then(|it| bits(&it.as_str()?))
            .map(Digest::from_u128),
        followers: number(json, "followers"),
        sent: number(json, "sent").map(Position::new),
        sum: json.get("sum").and_then(|text| SliceSum::parse(&text.as_str()?)),
        is_source_current: json.get("source").and_then(Json::as_bool),
        is_closed: json.get("closed").and_then(Json::as_bool) == Some(true),
        differing: differing.filter_map(Json::as_str).map(String::from).collect(),
    })
}
