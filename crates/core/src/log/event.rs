//! Events: before they are added to a log, and as a log returns them.

use alloc::borrow::Cow;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt::Write as _;

use super::message::Message;
use crate::encoding::json::{Json, may_hold_json, quote};
use crate::{ColumnType, Epoch, Position, Timestamp};

/// The `CloudEvents` attribute with the name of the key or token whose request caused an event.
pub const USER_ATTRIBUTE: &str = "everviewuser";

/// The type of events whose mapping has no type field.
pub(crate) const DEFAULT_TYPE: &str = "record";

/// The members of CloudEvents JSON that every event has a field for, or that are the same in all.
const ENVELOPE: [&str; 7] = ["specversion", "id", "source", "type", "subject", "time", "data"];

/// An event that is not in a log yet.
///
/// `source` and `id` together identify it. A log adds it only once.
///
/// To load a file, pass each line of CloudEvents to [`NewEvent::from_json`]; without a `subject`, the stream is the
/// source. It keeps all attributes, and so do an event's `to_json` and `to_new`, so a restored log has its senders. An
/// event with a known source and id is skipped. If its content or named sender differs, `append` fails and stores none
/// of its events.
///
#[cfg_attr(not(doctest), doc = include_str!("../../docs/new-event.md"))]
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NewEvent {
    /// The event's id, unique within the source.
    pub id: String,
    /// The event's source, such as `/shop`.
    pub source: String,
    /// The event's type, such as `OrderPlaced`.
    pub event_type: String,
    /// The stream that it belongs to.
    pub subject: String,
    /// When it happened, if that is known.
    pub time: Option<Timestamp>,
    /// The event's data as JSON text.
    pub data: String,
    /// The names of its other attributes, such as its [sender](NewEvent::by), with their values as JSON text.
    pub attributes: Vec<(String, String)>,
}

impl NewEvent {
    /// Creates an event of a stream, without a time.
    pub fn new(
        source: impl Into<String>,
        id: impl Into<String>,
        subject: impl Into<String>,
        event: &impl Message,
    ) -> Self {
        let id = id.into();
        let source = source.into();
        let subject = subject.into();
        Self {
            id,
            source,
            event_type: event.type_name().into(),
            subject,
            time: None,
            data: event.data(),
            attributes: Vec::new(),
        }
    }

    /// Returns the same event with a time.
    #[must_use]
    pub fn at(self, time: Timestamp) -> Self {
        Self { time: Some(time), ..self }
    }

    /// Returns the same event with a sender, whom views read as `caused_by`.
    ///
    /// ```
    /// use everview::NewEvent;
    ///
    /// let event = NewEvent::from_json(r#"{"id":"1","source":"/shop","type":"Paid"}"#)?.by("ada");
    /// assert!(event.to_json().ends_with(r#""everviewuser":"ada"}"#));
    /// # Ok::<(), everview_core::RefuseReason>(())
    /// ```
    #[must_use]
    pub fn by(mut self, user: &str) -> Self {
        let mut quoted = String::new();
        quote(user, &mut quoted);
        self.attributes.retain(|(name, _)| name != USER_ATTRIBUTE);
        self.attributes.push((USER_ATTRIBUTE.into(), quoted));
        self
    }

    /// Returns the event's sender, if it has one.
    pub fn caused_by(&self) -> Option<Cow<'_, str>> {
        let (_, user) = self.attributes.iter().rfind(|(name, _)| name == USER_ATTRIBUTE)?;
        Json::parse(user).ok()?.as_str()
    }

    /// Returns the event as CloudEvents 1.0 JSON, in one line if its data and attributes are.
    ///
    /// A text as data that a [`Reader`](crate::Reader) might decode as JSON gets the `datacontenttype`
    /// `text/plain`, unless the event has one.
    pub fn to_json(&self) -> String {
        self.to_json_by(None).0
    }

    /// Returns the JSON with this sender, if there is one, and the offset at which the data ends.
    pub(super) fn to_json_by(&self, user: Option<&str>) -> (String, usize) {
        let mut out = String::with_capacity(160 + self.data.len());
        out.push_str("{\"specversion\":\"1.0\"");
        let attributes = [
            ("id", &self.id),
            ("source", &self.source),
            ("type", &self.event_type),
            ("subject", &self.subject),
        ];
        for (name, value) in attributes {
            // Writing to a String cannot fail, here and below.
            let _ = write!(out, ",\"{name}\":");
            quote(value, &mut out);
        }
        if let Some(time) = self.time {
            let _ = write!(out, ",\"time\":\"{time}\"");
        }
        out.extend([",\"data\":", self.data.trim_ascii()]);
        let data_end = out.len();
        if self.needs_text_type() {
            out.push_str(",\"datacontenttype\":\"text/plain\"");
        }
        for (name, value) in self.attributes.iter().filter(|(name, _)| !ENVELOPE.contains(&&**name))
        {
            out.push(',');
            quote(name, &mut out);
            out.extend([":", value]);
        }
        if let Some(user) = user {
            out.extend([",\"", USER_ATTRIBUTE, "\":"]);
            quote(user, &mut out);
        }
        out.push('}');
        (out, data_end)
    }

    fn needs_text_type(&self) -> bool {
        matches!(self.data.trim_ascii().as_bytes(), [b'"', text @ ..] if may_hold_json(text))
            && self.attributes.iter().all(|(name, _)| name != "datacontenttype")
    }
}

/// Returns the members of a record for [`NewEvent::attributes`].
pub(crate) fn attributes_of(record: Json<'_>) -> Vec<(String, String)> {
    let others = record.members().filter(|(name, _)| !ENVELOPE.contains(&&**name));
    others.map(|(name, value)| (name.into(), value.text().into())).collect()
}

/// An event in a log.
///
/// The log keeps events packed. Some texts are borrowed from it, and the others are put together
/// when the event is read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Event<'a> {
    /// The event's position in the log.
    pub position: Position,
    /// The leader's epoch in which the event was accepted.
    pub epoch: Epoch,
    /// The event's number in its stream, from 1.
    pub version: u64,
    /// The event's id, unique within the source.
    pub id: Cow<'a, str>,
    /// The event's source.
    pub source: &'a str,
    /// The event's type.
    pub event_type: &'a str,
    /// The stream that it belongs to.
    pub subject: &'a str,
    /// When it happened, if that is known.
    pub time: Option<Timestamp>,
    /// The event's data as valid JSON text.
    pub data: Cow<'a, str>,
    /// The whole original record as valid JSON text.
    pub raw: Cow<'a, str>,
}

impl Event<'_> {
    /// Returns the name of the key or token whose request caused the event, if a node has noted it.
    pub fn caused_by(&self) -> Option<Cow<'_, str>> {
        Json::from_checked(&self.raw).get(USER_ATTRIBUTE)?.as_str()
    }

    /// Returns the original record, without checking its JSON again.
    #[doc(hidden)]
    pub fn record(&self) -> Json<'_> {
        Json::from_checked(&self.raw)
    }

    /// Returns the event without its position, to be appended to another log.
    pub fn to_new(&self) -> NewEvent {
        // A record that is the data, such as a row of CSV, has no other attributes.
        if self.raw == self.data {
            return self.with_sender_only();
        }
        self.with_attributes(attributes_of(self.record()))
    }

    fn with_sender_only(&self) -> NewEvent {
        let event = self.with_attributes(Vec::new());
        match self.caused_by() {
            Some(user) => event.by(&user),
            None => event,
        }
    }

    /// Returns the event without its position, and with these attributes in place of its own.
    #[doc(hidden)]
    pub fn with_attributes(&self, attributes: Vec<(String, String)>) -> NewEvent {
        NewEvent {
            id: (*self.id).into(),
            source: self.source.into(),
            event_type: self.event_type.into(),
            subject: self.subject.into(),
            time: self.time,
            data: (*self.data).into(),
            attributes,
        }
    }

    /// Returns the event as CloudEvents 1.0 JSON, with its position as `sequence` and with its
    /// `epoch`. It is in one line if the event's data is. An event that came in as CloudEvents JSON
    /// keeps all its attributes, including its own `sequence` and `epoch`.
    pub fn to_json(&self) -> String {
        // The other fields of a mapped record need not be valid as attributes.
        let mut out =
            self.original_cloud_event().unwrap_or_else(|| self.with_sender_only().to_json());
        let has = |name: &str| Json::from_checked(&out).get(name).is_some();
        let has_sequence = has("sequence");
        let has_epoch = has("epoch");
        out.pop();
        // Writing to a String cannot fail.
        if !has_sequence {
            let _ = write!(out, ",\"sequence\":\"{}\"", self.position.get());
        }
        if !has_epoch {
            let _ = write!(out, ",\"epoch\":{}", self.epoch.get());
        }
        out.push('}');
        out
    }

    /// Returns the original record in one line, if it is CloudEvents JSON with the same content as
    /// this event.
    fn original_cloud_event(&self) -> Option<String> {
        let mut found = [None; ENVELOPE.len()];
        // Of several members with one name, the last one counts.
        for (name, value) in Json::from_checked(&self.raw).members() {
            if let Some(index) = ENVELOPE.iter().position(|known| *known == name) {
                found[index] = Some(value);
            }
        }
        let [version, id, source, event_type, subject, time, data] = found;
        version?;
        let is = |found: Option<Json<'_>>, value: &str| {
            found.and_then(Json::as_str).is_some_and(|found| found == value)
        };
        let is_time = match time.filter(|time| !time.is_null()) {
            Some(time) => time.as_str().and_then(|time| time.parse().ok()) == self.time,
            None => self.time.is_none(),
        };
        let has_subject = subject.is_some_and(|subject| !subject.is_null());
        let is_same = is(id, &self.id)
            && is(source, self.source)
            && is(event_type, self.event_type)
            && (is(subject, self.subject) || !has_subject && self.subject == self.source)
            && is_time
            && data.unwrap_or(Json::NULL).text() == &*self.data;
        // In valid JSON, line feeds are only between values.
        is_same.then(|| self.raw.trim_ascii().replace(['\n', '\r'], " "))
    }
}

/// The parts of an event that expressions can name, besides its data.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum EventField {
    Id,
    Source,
    Subject,
    Type,
    Time,
    Position,
    Epoch,
    StreamVersion,
}

impl EventField {
    /// All fields with their names.
    pub(crate) const ALL: [(&'static str, Self); 8] = [
        ("id", Self::Id),
        ("source", Self::Source),
        ("subject", Self::Subject),
        ("type", Self::Type),
        ("time", Self::Time),
        ("position", Self::Position),
        ("epoch", Self::Epoch),
        ("stream_version", Self::StreamVersion),
    ];

    pub(crate) fn find(name: &str) -> Option<Self> {
        let found = Self::ALL.iter().find(|(known, _)| name.eq_ignore_ascii_case(known));
        found.map(|(_, field)| *field)
    }

    pub(crate) const fn column_type(self) -> ColumnType {
        match self {
            Self::Id | Self::Source | Self::Subject | Self::Type => ColumnType::Text,
            Self::Time => ColumnType::Time,
            Self::Position | Self::Epoch | Self::StreamVersion => ColumnType::Integer,
        }
    }

    /// Returns all names that an expression over an event can use.
    pub(crate) fn names() -> Vec<String> {
        Self::ALL.iter().map(|(name, _)| *name).chain(["data.…"]).map(String::from).collect()
    }
}

/// Returns a count as an integer for expressions. Counts are far below 2^63.
pub(crate) fn whole(count: u64) -> i64 {
    i64::try_from(count).unwrap_or(i64::MAX)
}
