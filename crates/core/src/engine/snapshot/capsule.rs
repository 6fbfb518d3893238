//! Capsules: a session in a small file, with digests by which to check it when it is opened again.
//!
//! A capsule holds no rows. Whoever opens it replays the events, which are in the capsule or come
//! from elsewhere, and compares the digests of the views ([`Capsule::check`]).

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use super::blob::{BlobReader, BlobWriter};
use super::packed::{DecompressError, pack, unpack};
use crate::encoding::format_version::unread;
use crate::engine::{Edit, Engine, ForkPlan};
use crate::spill::ColdError;
use crate::{Digest, NewEvent, Position, Timestamp};

/// The first bytes of every capsule.
const MAGIC: &[u8; 8] = b"evcapsul";

/// The first layout, and the latest. That adds the attributes of edited events, and is written only if
/// one has any, so that older releases read all other capsules.
const FIRST_VERSION: u64 = 1;
const VERSION: u64 = 2;

/// The maximum number of digests that a capsule may have: each one takes time to compare.
const MAX_DIGESTS: u64 = 1 << 12;

/// A session to hand on: definitions, positions, forks, and maybe the events themselves.
///
/// ```
/// use everview::engine::{Capsule, Engine};
/// use everview::Position;
///
/// let mut engine = Engine::default();
/// let capsule = Capsule {
///     name: "orders.ndjson".into(),
///     events: Some(engine.store(Position::START)),
///     proof: Capsule::proof(&mut engine, 64),
///     ..Capsule::default()
/// };
/// let bytes = capsule.to_bytes();
///
/// let read = Capsule::from_bytes(&bytes, 1 << 20)?;
/// let mut other = Engine::default();
/// other.read_stored(read.events.as_deref().unwrap_or_default())?;
/// assert_eq!(read.check(&mut other), Ok(engine.digest()));
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Capsule {
    /// The name of the stream. If the events are not in the capsule, they are found by it.
    pub name: String,
    /// The events, as [`Engine::store`] returns them; none if they come from elsewhere.
    pub events: Option<Vec<u8>>,
    /// The text of a definitions file.
    pub definitions: String,
    /// The digests of all views at some positions, in order. The last one is at the head.
    pub proof: Vec<(Position, Digest)>,
    /// The position of the playhead; none if it was at the head.
    pub position: Option<Position>,
    /// The two positions that were compared.
    pub marks: [Option<Position>; 2],
    /// Bookmarks: positions and their names.
    pub bookmarks: Vec<(Position, String)>,
    /// Breakpoints: the name of a view, and a condition on its rows.
    pub breakpoints: Vec<(String, String)>,
    /// Forks, each with its number and after its parent.
    pub forks: Vec<(u64, ForkPlan)>,
}

/// A capsule that cannot be read.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum CapsuleError {
    /// The bytes are no capsule.
    #[error("this is no Everview capsule")]
    Foreign,
    /// The capsule has a layout that this release cannot read, mostly because a later one wrote it.
    #[error("the capsule is of {}", unread(*.found, VERSION))]
    Version {
        /// The version of the layout.
        found: u64,
    },
    /// Bytes are missing or changed.
    #[error("the capsule is damaged: {detail} at byte {offset}")]
    Damaged {
        /// The offset from the start, in bytes.
        offset: usize,
        /// The error at this byte.
        detail: &'static str,
    },
    /// The unpacked capsule would exceed the limit.
    #[error("expected at most {limit} bytes, the capsule unpacks to {found}")]
    TooLarge {
        /// The maximum number of bytes that are allowed.
        limit: u64,
        /// The number of bytes that the capsule announces.
        found: u64,
    },
}

impl From<DecompressError> for CapsuleError {
    fn from(cause: DecompressError) -> Self {
        match cause {
            DecompressError::Foreign => Self::Foreign,
            DecompressError::Version { found } => Self::Version { found },
            DecompressError::Damaged { offset, detail } => Self::Damaged { offset, detail },
            DecompressError::TooLarge { limit, found } => Self::TooLarge { limit, found },
        }
    }
}

/// An engine that differs from the one that a capsule was made from.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Divergence {
    /// The log has more or fewer events.
    #[error("expected a log up to {expected}, found one up to {found}")]
    Head {
        /// The head when the capsule was made.
        expected: Position,
        /// The head of the engine.
        found: Position,
    },
    /// The views differ from some event on.
    #[error("expected views with digest {expected} at {at}, found {found}")]
    Views {
        /// The last compared position at which the views were equal, or the start.
        after: Position,
        /// The first compared position at which they differ.
        at: Position,
        /// The digest there when the capsule was made.
        expected: Digest,
        /// The digest there now.
        found: Digest,
    },
    /// The views cannot be compared: a spilled part of the past cannot be read back.
    #[error(transparent)]
    Cold(#[from] ColdError),
}

impl Capsule {
    /// Returns the digests of all views at `wanted` positions, but at most 4,096. The positions are
    /// evenly spaced and end at the head; in a short log, every event has one. The playhead stays
    /// where it is. The result is empty if spilled data cannot be read back ([`Engine::failure`]).
    pub fn proof(engine: &mut Engine, wanted: u32) -> Vec<(Position, Digest)> {
        let first = engine.log().base().get();
        let head = engine.head().get();
        let events = head - first;
        let rungs = u64::from(wanted.max(1)).min(events.max(1)).min(MAX_DIGESTS);
        // This cannot overflow: a log has far fewer than 2^60 events.
        let place = |rung| first + events * rung / rungs;
        engine.digests((1..=rungs).map(place).map(Position::new))
    }

    /// Checks that an engine with the capsule's definitions has the same views as the engine that
    /// the capsule was made from. Returns their digest at the head. The playhead stays where it is.
    ///
    /// # Errors
    ///
    /// Returns the first difference, as closely as the capsule's digests can locate it.
    pub fn check(&self, engine: &mut Engine) -> Result<Digest, Divergence> {
        let expected = self.head();
        if engine.head() != expected {
            return Err(Divergence::Head { expected, found: engine.head() });
        }
        let found = engine.digests(self.proof.iter().map(|(position, _)| *position));
        engine.log().check()?;
        let mut after = Position::START;
        for ((at, expected), (_, found)) in self.proof.iter().copied().zip(found) {
            if found != expected {
                return Err(Divergence::Views { after, at, expected, found });
            }
            after = at;
        }
        Ok(self.proof.last().map_or(Digest::default(), |(_, digest)| *digest))
    }

    /// Returns the head of the log when the capsule was made.
    pub fn head(&self) -> Position {
        self.proof.last().map_or(Position::START, |(position, _)| *position)
    }

    /// Returns true if the bytes begin like a capsule.
    pub fn is_begun(bytes: &[u8]) -> bool {
        bytes.starts_with(MAGIC)
    }

    /// Returns the capsule as bytes: compressed, with a version and a checksum.
    pub fn to_bytes(&self) -> Vec<u8> {
        let edits = self.forks.iter().flat_map(|(_, plan)| &plan.edits);
        let has_attributes = edits.flat_map(|it| &it.events).any(|it| !it.attributes.is_empty());
        let version = if has_attributes { VERSION } else { FIRST_VERSION };
        let mut out = BlobWriter::default();
        out.text(&self.name);
        out.list(self.events.iter(), |out, events| {
            out.number(events.len() as u64);
            out.bytes(events);
        });
        out.text(&self.definitions);
        out.list(self.proof.iter(), |out, (position, digest)| {
            out.number(position.get());
            out.bytes(&digest.to_u128().to_le_bytes());
        });
        for place in [self.position].iter().chain(&self.marks) {
            out.option(place.map(Position::get));
        }
        out.list(self.bookmarks.iter(), |out, (position, name)| {
            out.number(position.get());
            out.text(name);
        });
        out.list(self.breakpoints.iter(), |out, (view, condition)| {
            out.text(view);
            out.text(condition);
        });
        out.list(self.forks.iter(), |out, (number, plan)| {
            out.number(*number);
            write_plan(out, plan, version);
        });
        pack(MAGIC, version, &out.finish())
    }

    /// Reads a capsule that unpacks to at most `limit` bytes. What it says about events and views
    /// must still be compared with them ([`Capsule::check`]).
    ///
    /// # Errors
    ///
    /// Returns an error if the bytes are no intact capsule, or if they exceed the limit.
    pub fn from_bytes(bytes: &[u8], limit: u64) -> Result<Self, CapsuleError> {
        let (version, content) = unpack(bytes, MAGIC, FIRST_VERSION..=VERSION, limit)?;
        let mut blob = BlobReader::<CapsuleError>::new(&content);
        let name = blob.text()?.to_string();
        let mut events = blob.list(|blob| Ok(blob.sized()?.to_vec()))?;
        let definitions = blob.text()?.to_string();
        let proof = blob.list(|blob| {
            let position = Position::new(blob.number()?);
            Ok((position, Digest::from_u128(u128::from_le_bytes(blob.array()?))))
        })?;
        if MAX_DIGESTS < proof.len() as u64 {
            return Err(blob.damaged("more digests than are made"));
        }
        if !proof.is_sorted_by(|(before, _), (after, _)| before < after) {
            return Err(blob.damaged("digests out of order"));
        }
        let mut place = || Ok::<_, CapsuleError>(blob.option()?.map(Position::new));
        let position = place()?;
        let marks = [place()?, place()?];
        let bookmarks =
            blob.list(|blob| Ok((Position::new(blob.number()?), blob.text()?.to_string())))?;
        let breakpoints = blob.list(read_pair)?;
        let forks = blob.list(|blob| Ok((blob.number()?, read_plan(blob, version)?)))?;
        blob.end()?;
        let events = events.pop();
        Ok(Self {
            name,
            events,
            definitions,
            proof,
            position,
            marks,
            bookmarks,
            breakpoints,
            forks,
        })
    }
}

fn write_plan(out: &mut BlobWriter, plan: &ForkPlan, version: u64) {
    out.text(&plan.name);
    out.option(plan.parent);
    out.number(plan.head.get());
    out.list(plan.edits.iter(), |out, edit| {
        out.number(edit.after.get());
        out.number(edit.dropped);
        out.list(edit.events.iter(), |out, event| {
            for text in [&event.id, &event.source, &event.event_type, &event.subject, &event.data] {
                out.text(text);
            }
            out.option(event.time.map(|time| time.micros().cast_unsigned()));
            if FIRST_VERSION < version {
                out.list(event.attributes.iter(), |out, (name, value)| {
                    out.text(name);
                    out.text(value);
                });
            }
        });
    });
}

fn read_plan(
    blob: &mut BlobReader<'_, CapsuleError>,
    version: u64,
) -> Result<ForkPlan, CapsuleError> {
    let name = blob.text()?.to_string();
    let parent = blob.option()?;
    let head = Position::new(blob.number()?);
    let edits = blob.list(|blob| {
        let after = Position::new(blob.number()?);
        let dropped = blob.number()?;
        let events = blob.list(|blob| read_event(blob, version))?;
        Ok(Edit { after, dropped, events })
    })?;
    Ok(ForkPlan { name, parent, head, edits })
}

fn read_event(
    blob: &mut BlobReader<'_, CapsuleError>,
    version: u64,
) -> Result<NewEvent, CapsuleError> {
    let mut text = || Ok::<_, CapsuleError>(blob.text()?.to_string());
    let id = text()?;
    let source = text()?;
    let event_type = text()?;
    let subject = text()?;
    let data = text()?;
    let time = blob.option()?.map(|micros| Timestamp::from_micros(micros.cast_signed()));
    let attributes = if FIRST_VERSION < version { blob.list(read_pair)? } else { Vec::new() };
    Ok(NewEvent { id, source, event_type, subject, time, data, attributes })
}

fn read_pair(blob: &mut BlobReader<'_, CapsuleError>) -> Result<(String, String), CapsuleError> {
    Ok((blob.text()?.to_string(), blob.text()?.to_string()))
}

impl Engine {
    /// Returns the digest of all views at each position, and then moves the playhead back.
    fn digests(&mut self, positions: impl Iterator<Item = Position>) -> Vec<(Position, Digest)> {
        let playhead = self.position();
        let digest = |position| {
            self.seek(position);
            (position, self.digest())
        };
        let digests = positions.map(digest).collect();
        self.seek(playhead);
        if self.failure().is_some() {
            return Vec::new();
        }
        digests
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_edited_event_keeps_its_sender() {
        let paid = NewEvent::from_json(r#"{"id":"1","source":"/shop","type":"Paid"}"#).unwrap();
        for (event, version) in [(paid.clone(), FIRST_VERSION), (paid.by("ada"), VERSION)] {
            let head = Position::new(1);
            let edits = [Edit::change(head, event)].into();
            let plan = ForkPlan { name: "edited".into(), parent: None, head, edits };
            let capsule = Capsule { forks: [(1, plan)].into(), ..Capsule::default() };

            let bytes = capsule.to_bytes();

            assert!(bytes[MAGIC.len()..].starts_with(&version.to_le_bytes()));
            assert_eq!(Capsule::from_bytes(&bytes, 1 << 20), Ok(capsule));
        }
    }
}
