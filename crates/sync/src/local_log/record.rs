//! A record: a line of JSON, followed by its events as NDJSON. `docs/internals/formats.md` describes it.

use alloc::borrow::Cow;
use alloc::format;
use alloc::string::String;
use core::fmt::Write as _;

use everview_core::json::{Json, quote};

/// The version of the records, and of the head of their cache.
pub(super) const FORMAT: u32 = 1;

/// The version of those that a reader of the first would misread: seals, steps outside undo, and the redo of several.
pub(super) const LATER_FORMAT: u32 = 2;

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
    /// Brings back the events of so many undone records.
    Redo(StepEvents<'a>, u32),
    /// Ends all writes while an account adopts the log, or with false lets them go on.
    Seal(bool),
}

/// The part that a write has in undo.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Undoing {
    #[default]
    Alone,
    /// It is undone with the step before it.
    Joined,
    Never,
}

impl Undoing {
    pub(super) const fn name(self) -> Option<&'static str> {
        match self {
            Self::Alone => None,
            Self::Joined => Some("joined"),
            Self::Never => Some("never"),
        }
    }

    pub(super) fn named(name: Option<Json<'_>>) -> Self {
        let name = name.and_then(Json::as_str);
        [Self::Joined, Self::Never]
            .into_iter()
            .find(|it| it.name() == name.as_deref())
            .unwrap_or_default()
    }
}

#[derive(Debug, Clone, Copy)]
pub(super) struct StepEvents<'a> {
    /// Each line ends with a line feed.
    pub(super) lines: &'a str,
    pub(super) count: u32,
    /// The release that has written them.
    pub(super) release: Option<u32>,
    pub(super) undoing: Undoing,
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
        if !matches!(number_at(header, "format"), Some(FORMAT | LATER_FORMAT)) {
            return Err(DamageCause::NewerFormat);
        }
        Self::from_parts(header, lines).ok_or(DamageCause::Damaged)
    }

    fn from_parts(header: Json<'a>, lines: &'a str) -> Option<Self> {
        let release = number_at(header, "release");
        let undoing = Undoing::named(header.get("undo"));
        let events =
            number_at(header, "count").map(|count| StepEvents { lines, count, release, undoing });
        let change = match &*header.get("kind")?.as_str()? {
            "step" => Change::Step(events?),
            "redo" => Change::Redo(events?, number_at(header, "steps").unwrap_or(1)),
            "seal" => Change::Seal(header.get("isSealed")?.as_bool()?),
            "undo" => Change::Undo { undoes: number_at(header, "undoes")? },
            _ => return None,
        };
        Some(Self { id: header.get("id")?.as_str()?, change })
    }

    pub(super) fn to_text(&self) -> String {
        let (kind, events, is_later) = match self.change {
            Change::Step(it) => {
                (format!(r#""step","count":{}"#, it.count), Some(it), it.undoing == Undoing::Never)
            }
            Change::Redo(it, 1) => (format!(r#""redo","count":{}"#, it.count), Some(it), false),
            Change::Redo(it, steps) => {
                (format!(r#""redo","count":{},"steps":{steps}"#, it.count), Some(it), true)
            }
            Change::Undo { undoes } => (format!(r#""undo","undoes":{undoes}"#), None, false),
            Change::Seal(is_sealed) => (format!(r#""seal","isSealed":{is_sealed}"#), None, true),
        };
        let mut text =
            format!(r#"{{"format":{},"id":"#, if is_later { LATER_FORMAT } else { FORMAT });
        quote(&self.id, &mut text);
        text.extend([r#","kind":"#, &kind]);
        if let Some(release) = events.and_then(|events| events.release) {
            // Writing to a String cannot fail.
            let _ = write!(text, r#","release":{release}"#);
        }
        if let Some(name) = events.and_then(|events| events.undoing.name()) {
            text.extend([r#","undo":""#, name, "\""]);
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
