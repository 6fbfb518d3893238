//! The result of a backend's `pull`.

use alloc::string::String;
use alloc::vec::Vec;

use everview_core::command::KEY_ATTRIBUTE;
use everview_core::json::{Json, JsonError, quote};
use everview_core::{MappingError, NewEvent, RefuseReason};

use super::page_format::{MappedField, PageFormat};
use crate::client::pending_request::text_at;

/// The number of characters that an error quotes of what it has found.
const EXCERPT_CHARS: usize = 120;

/// Consecutive events of a backend, the oldest first.
///
/// ```
/// # use everview_sync::client::EventPage;
/// let page = EventPage::from_json(r#"{
///     "events": [{ "id": "e-1", "cursor": "1", "type": "Paid", "subject": "order-7", "data": {} }],
///     "hasMore": false
/// }"#)?;
/// assert_eq!(page.events.len(), 1);
/// # Ok::<(), everview_sync::client::PageError>(())
/// ```
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct EventPage {
    /// The events.
    pub events: Vec<PulledEvent>,
    /// True if the backend has later events.
    pub has_more: bool,
    /// A text that changes whenever earlier events do, as after an erasure or a change of permissions.
    pub generation: Option<String>,
    /// The cursor for the next pull as JSON, if the page has one of its own. Its events then need none.
    pub(super) cursor: Option<String>,
    /// True if the backend no longer has the events after the cursor that it was given.
    pub(super) is_expired: bool,
    /// True if a backend in JavaScript has returned a `bigint` in the content of an event.
    pub(super) has_bigints: bool,
    /// The fields of a mapping that none of its events has.
    pub(super) unfound: Vec<MappedField>,
}

/// An event with its place in the order of its backend.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PulledEvent {
    /// A JSON object, which is checked when the page is read.
    pub(super) json: String,
    /// A string or a number, as JSON.
    pub(super) cursor: String,
    /// True if its attributes are known to be valid, so that it need not be parsed for the check.
    pub(super) is_plain: bool,
}

/// The reason why the result of a pull cannot be used.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(transparent)]
pub struct PageError(#[from] PageProblem);

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(super) enum PageProblem {
    #[error("expected events or rows in JSON, found `{found}`: {error}")]
    Json { error: JsonError, found: String },
    #[error("expected a response in UTF-8, found another byte at {offset}")]
    NotUtf8 { offset: usize },
    #[error("in `mapping`, {0}")]
    Mapping(#[from] MappingError),
    #[error("expected a page with the list `{field}`, found `{found}`")]
    NoEvents { field: String, found: String },
    #[error(
        "expected the oldest event first, found cursors that fall from {first} to {last}: \
         sort them in ascending order"
    )]
    NewestFirst { first: i128, last: i128 },
    #[error("expected {expected}, found `{found}`")]
    Shape { expected: String, found: String },
    #[error("the event at the cursor `{cursor}` cannot be read: {reason}")]
    Event { cursor: String, reason: RefuseReason },
    #[error(
        "expected an ISO time or milliseconds since 1970 in the event at the cursor `{cursor}`, \
         found `{found}`: convert it in `pull`"
    )]
    Time { cursor: String, found: String },
    #[error(
        "expected to advance beyond the cursor `{cursor}`, found it again: \
         return only the events after `after`, each with a cursor of its own"
    )]
    RepeatedCursor { cursor: String },
    #[error(
        "expected to advance, found `hasMore` and no new event: a page needs room for two \
         events, and `hasMore` must be false if it ends with the last one"
    )]
    NoProgress,
    #[error(
        "the event with the id `{id}` repeats an earlier id, or exceeds 16 MiB: \
         if it is stored twice, let `pull` always leave out the copy with the later cursor"
    )]
    NotLogged { id: String },
    #[error("its events have expired, and it has no `start` that returns a state in their place")]
    Expired,
    #[error("the events after the cursor of `start` have expired already")]
    ExpiredAtOnce,
    #[error("expected {{ cursor, rows: {{ VIEW: […] }} }} or only {{ cursor }}, found `{found}`")]
    NoState { found: String },
    #[error("expected a list of all rows, or {{ rows, cursor, hasMore }}, found `{found}`")]
    NoRows { found: String },
    #[error("expected a new `cursor` with `hasMore`, from which the other rows can be listed")]
    CutShort,
    #[error("expected a view of this name that takes rows, found none")]
    NoView,
    #[error(
        "expected a view of `table(…)` or `TableView::of_rows`, since any other also gets the events of `pull`"
    )]
    TwoSources,
    #[error("expected the key `{fields}` in each {place}, found `{found}`")]
    NoKey { fields: String, place: &'static str, found: String },
    #[error("expected each `{fields}` once, found `{found}` again")]
    RepeatedKey { fields: String, found: String },
    #[error("the row `{row}` does not fit: {error}")]
    UnfitRow { row: String, error: String },
}

impl PageError {
    /// Returns true if the backend has returned events. Anything else may be the response of an outage.
    pub(super) const fn has_events(&self) -> bool {
        !matches!(
            self.0,
            PageProblem::NotUtf8 { .. }
                | PageProblem::Json { .. }
                | PageProblem::NoEvents { .. }
                | PageProblem::NoRows { .. }
                | PageProblem::NoState { .. }
        )
    }
}

impl PageProblem {
    pub(super) fn of_event(cursor: String, reason: RefuseReason) -> Self {
        match reason {
            // Its own hint names the options of files, which a backend does not have.
            RefuseReason::UnclearTime { found, .. } | RefuseReason::UnlikelyTime { found, .. } => {
                Self::Time { cursor, found }
            }
            reason => Self::Event { cursor, reason },
        }
    }
}

impl EventPage {
    /// Creates a page without a generation.
    pub const fn new(events: Vec<PulledEvent>, has_more: bool) -> Self {
        Self {
            events,
            has_more,
            generation: None,
            cursor: None,
            is_expired: false,
            has_bigints: false,
            unfound: Vec::new(),
        }
    }

    /// Creates the result of a pull whose cursor is too old. The follower then calls `start` again.
    pub fn expired() -> Self {
        Self { is_expired: true, ..Self::new(Vec::new(), false) }
    }

    /// Gives the page a cursor of its own, which the next `pull` gets in place of those of its events.
    pub fn cursor(self, cursor: &str) -> Self {
        let mut quoted = String::new();
        quote(cursor, &mut quoted);
        Self { cursor: Some(quoted), ..self }
    }

    /// Sets the generation. When it changes, a follower loads all events anew.
    pub fn generation(self, generation: impl Into<String>) -> Self {
        Self { generation: Some(generation.into()), ..self }
    }

    /// Reads an object with `events`, `hasMore` and maybe `generation`. Each event has an `id`, a
    /// `cursor` and a `type`, and may have `subject`, `data`, `commandKey` and further attributes.
    ///
    /// # Errors
    ///
    /// Returns [`PageError`] if the text has another shape.
    pub fn from_json(text: &str) -> Result<Self, PageError> {
        Ok(PageFormat::default().read(text)?)
    }

    /// Makes a page with more to come the last of a part. The events of its last command may go on in the next
    /// page, so they are left to that. Returns false if nothing would remain, or only the overlap of a first page.
    pub(super) fn end_between_commands(&mut self, is_first: bool) -> bool {
        // Its cursor stands for all of its events.
        if self.cursor.is_some() {
            return core::mem::take(&mut self.has_more);
        }
        let [_, .., last] = &self.events[..] else { return false };
        let key = last.key();
        let is_other = |event: &PulledEvent| key.is_none() || event.key() != key;
        let end = self.events.iter().rposition(is_other);
        let Some(end) = end.filter(|end| self.has_more && (*end > 0 || !is_first)) else {
            return false;
        };
        self.events.truncate(end + 1);
        self.has_more = false;
        true
    }
}

impl PulledEvent {
    /// Gives an event its cursor, which `pull` gets back as `after`.
    pub fn new(event: &NewEvent, cursor: impl Into<String>) -> Self {
        let mut quoted = String::new();
        quote(&cursor.into(), &mut quoted);
        Self { json: event.to_json(), cursor: quoted, is_plain: false }
    }

    /// Sets the idempotency key of the command that has caused the event.
    pub fn command_key(self, key: &str) -> Self {
        self.with_attribute(KEY_ATTRIBUTE, key)
    }

    fn key(&self) -> Option<String> {
        text_at(Json::parse(&self.json).ok()?, KEY_ATTRIBUTE).filter(|key| !key.is_empty())
    }

    /// Appends an attribute. Of two with the same name, the last one counts.
    fn with_attribute(mut self, name: &str, value: &str) -> Self {
        self.json.pop();
        self.json.extend([",\"", name, "\":"]);
        quote(value, &mut self.json);
        self.json.push('}');
        self
    }
}

pub(super) fn response_text(bytes: &[u8]) -> Result<&str, PageProblem> {
    let text = str::from_utf8(bytes)
        .map_err(|error| PageProblem::NotUtf8 { offset: error.valid_up_to() })?;
    Ok(text.trim_start_matches('\u{feff}'))
}

/// Returns the JSON of a cursor. Null is none.
pub(super) fn cursor_in(value: Option<Json<'_>>) -> Result<Option<String>, PageProblem> {
    match value.filter(|it| !it.is_null()) {
        Some(it) if matches!(it.text().as_bytes(), [b'"' | b'0'..=b'9' | b'-', ..]) => {
            Ok(Some(it.text().into()))
        }
        Some(other) => Err(unexpected("a string or a number as `cursor`", other)),
        None => Ok(None),
    }
}

pub(super) fn unexpected(expected: &'static str, found: Json<'_>) -> PageProblem {
    PageProblem::Shape { expected: expected.into(), found: excerpt(found.text()) }
}

pub(super) fn excerpt(text: &str) -> String {
    text.chars().take(EXCERPT_CHARS).collect()
}
