//! Finds stored events in which a backend's integers may be texts.
//!
//! Stores whose head does not say otherwise have each `bigint` of a backend as a text of digits. Such a text may
//! also have been one from the start, like a postcode. So only long ones cause a download at once, and short
//! ones when the backend turns out to return `bigint`s.

use everview_core::json::Json;
use everview_core::{Log, Position};

/// The number of digits from which an integer may not fit a number of JavaScript.
const LONG_DIGITS: usize = 16;

/// The members of a pulled event that are texts in any case.
const ENVELOPE: [&str; 8] =
    ["id", "cursor", "source", "specversion", "type", "subject", "time", "commandKey"];

/// The form of the integers in a client's events, from the best to the worst.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum IntegerForm {
    #[default]
    Exact,
    ShortTexts,
    LongTexts,
    /// The stored events have not been searched yet.
    Unknown,
}

impl IntegerForm {
    pub(super) fn of_log(log: &Log) -> Self {
        let of_event = |record: Json<'_>| {
            let own = record.members().filter(|(name, _)| !ENVELOPE.contains(&&**name));
            own.map(|(_, value)| Self::of_value(value)).max()
        };
        let all = log.after(Position::START).filter_map(|event| of_event(event.record()));
        all.max().unwrap_or_default()
    }

    fn of_value(value: Json<'_>) -> Self {
        let Some(text) = value.as_str() else {
            let parts = value.members().map(|(_, it)| it).chain(value.elements());
            return parts.map(Self::of_value).max().unwrap_or_default();
        };
        let digits = text.strip_prefix('-').unwrap_or(&text);
        if digits.is_empty() || !digits.bytes().all(|byte| byte.is_ascii_digit()) {
            Self::Exact
        } else if digits.len() < LONG_DIGITS {
            Self::ShortTexts
        } else {
            Self::LongTexts
        }
    }

    /// Returns its name in a stored head.
    pub(super) const fn name(self) -> Option<&'static str> {
        match self {
            Self::Exact => Some("exact"),
            Self::ShortTexts => Some("short-texts"),
            Self::LongTexts | Self::Unknown => None,
        }
    }

    pub(super) fn named(name: Option<&str>) -> Self {
        let known = [Self::Exact, Self::ShortTexts];
        known.into_iter().find(|form| form.name() == name).unwrap_or(Self::Unknown)
    }
}
