//! A record: a line of JSON, followed by its events as NDJSON. `docs/internals/formats.md` describes it.

use alloc::borrow::Cow;
use alloc::string::String;
use core::fmt::Write as _;

use everview_core::json::{Json, quote};

/// The version of the records, and of the head of their cache.
pub(super) const FORMAT: u32 = 1;

#[derive(Debug)]
pub(super) struct Record<'a> {
    /// Lets a tab recognise its own.
    pub(super) id: Cow<'a, str>,
    pub(super) change: Change<'a>,
}

#[derive(Debug, Clone, Copy)]
pub(super) enum Change<'a> {
    Step(StepEvents<'a>),
    /// Removes the events of a record.
    Undo {
        undoes: u32,
    },
    Redo(StepEvents<'a>),
}

#[derive(Debug, Clone, Copy)]
pub(super) struct StepEvents<'a> {
    /// Each line ends with a line feed.
    pub(super) lines: &'a str,
    pub(super) count: u32,
    /// The release that has written them.
    pub(super) release: Option<u32>,
}

/// A record cannot be read.
///
/// The log drafts nothing more, since a decider would lack events.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error(
    "record {record} of the local log {cause}, so nothing more is written: `export` returns what is readable"
)]
pub struct Damage {
    /// Its number.
    pub record: u32,
    /// The reason for which it cannot be read.
    pub cause: DamageCause,
}

/// The reason for which a record cannot be read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum DamageCause {
    /// The storage does not have it.
    #[error("is missing")]
    Missing,
    /// It cannot be decrypted, or is no record.
    #[error("is damaged")]
    Damaged,
    /// It has another format.
    #[error("needs a newer release of everview")]
    NewerFormat,
    /// The log has not taken all its events.
    #[error("has events that cannot be read")]
    UnreadableEvents,
}

impl<'a> Record<'a> {
    pub(super) fn parse(text: Option<&'a str>) -> Result<Self, DamageCause> {
        let text = text.ok_or(DamageCause::Damaged)?;
        let (header, lines) = text.split_once('\n').unwrap_or((text, ""));
        let header = Json::parse(header).ok().ok_or(DamageCause::Damaged)?;
        if number_at(header, "format") != Some(FORMAT) {
            return Err(DamageCause::NewerFormat);
        }
        Self::from_parts(header, lines).ok_or(DamageCause::Damaged)
    }

    fn from_parts(header: Json<'a>, lines: &'a str) -> Option<Self> {
        let release = number_at(header, "release");
        let events = number_at(header, "count").map(|count| StepEvents { lines, count, release });
        let change = match &*header.get("kind")?.as_str()? {
            "step" => Change::Step(events?),
            "redo" => Change::Redo(events?),
            "undo" => Change::Undo { undoes: number_at(header, "undoes")? },
            _ => return None,
        };
        Some(Self { id: header.get("id")?.as_str()?, change })
    }

    pub(super) fn to_text(&self) -> String {
        let (kind, number, events) = match self.change {
            Change::Step(events) => (r#""step","count""#, events.count, Some(events)),
            Change::Redo(events) => (r#""redo","count""#, events.count, Some(events)),
            Change::Undo { undoes } => (r#""undo","undoes""#, undoes, None),
        };
        let mut text = alloc::format!(r#"{{"format":{FORMAT},"id":"#);
        quote(&self.id, &mut text);
        // Writing to a String cannot fail.
        let _ = write!(text, r#","kind":{kind}:{number}"#);
        if let Some(release) = events.and_then(|events| events.release) {
            let _ = write!(text, r#","release":{release}"#);
        }
        text + "}\n" + events.map_or("", |events| events.lines)
    }
}

pub(super) fn number(json: Json<'_>) -> Option<u32> {
    json.as_i64()?.try_into().ok()
}

pub(super) fn number_at(object: Json<'_>, field: &str) -> Option<u32> {
    number(object.get(field)?)
}
