//! Suggests a mapping for an input from the names of its fields and from their values.

use alloc::borrow::Cow;
use alloc::vec::Vec;

use super::Mapping;
use super::mapping::{is_scalar, quote_field};
use super::times::is_time;
use crate::TimeFormat;
use crate::closest::is_alike;
use crate::json::Json;

impl Mapping {
    /// Suggests a mapping for a record, or none if no field looks like the event's type. Show it to
    /// the user before it is used.
    pub fn guess(record: &str) -> Option<Self> {
        Self::suggest(&[record])
    }

    /// Suggests a mapping for the first records of an input, or none if no field looks like the
    /// event's type. Show it to the user before it is used. An id field whose values repeat becomes
    /// the stream instead.
    ///
    /// ```
    /// use everview_core::Mapping;
    ///
    /// let records = [r#"{"id":7,"event":"opened"}"#, r#"{"id":7,"event":"closed"}"#];
    /// let mapping = Mapping::suggest(&records).unwrap();
    /// assert_eq!((mapping.id, mapping.subject.as_deref()), (None, Some("id")));
    /// ```
    pub fn suggest(records: &[impl AsRef<str>]) -> Option<Self> {
        let records: Vec<Json<'_>> =
            records.iter().filter_map(|record| Json::parse(record.as_ref()).ok()).collect();
        if records.iter().any(|record| is_cloud_events(*record)) {
            return Some(Self::cloud_events());
        }
        records.iter().find_map(|record| by_names(*record, &records))
    }
}

fn by_names(record: Json<'_>, records: &[Json<'_>]) -> Option<Mapping> {
    let first = |candidates: &[&str]| {
        let found = candidates.iter().find_map(|candidate| {
            record.members().find(|(name, value)| is_alike(name, candidate) && is_scalar(*value))
        });
        found.map(|(name, _)| name)
    };
    let event_type = quote_field(&first(&TYPES)?);
    let repeats = |name: &str| {
        let mut values: Vec<&str> =
            records.iter().filter_map(|record| record.get(name)).map(Json::text).collect();
        let count = values.len();
        crate::order::sort(&mut values, Ord::cmp);
        values.dedup();
        values.len() < count
    };
    let (id, repeated) = match first(&IDS) {
        Some(name) if repeats(&name) => (None, Some(name)),
        id => (id, None),
    };
    let data = record
        .members()
        .find(|(name, value)| DATA.contains(&&**name) && value.text().starts_with('{'))
        .map(|(name, _)| quote_field(&name));
    Some(Mapping {
        id: id.map(|name| quote_field(&name)),
        source: first(&["source"]).map(|name| quote_field(&name)),
        event_type: Some(event_type),
        subject: first(&SUBJECTS).or(repeated).map(|name| quote_field(&name)),
        time: first(&TIMES)
            .filter(|name| record.get(name).is_some_and(is_time))
            .or_else(|| written_time(record))
            .map(|name| quote_field(&name)),
        sequence: None,
        data,
    })
}

/// Returns the first string field that holds a time and whose name says so, such as `Start Time` or
/// `dd/MM/yyyy`.
fn written_time(record: Json<'_>) -> Option<Cow<'_, str>> {
    let names_time = |name: &str| {
        let lower = name.to_lowercase();
        lower.contains("time") || lower.contains("date") || name.parse::<TimeFormat>().is_ok()
    };
    let mut fields = record.members().filter(|(_, value)| value.as_str().is_some());
    fields.find(|(name, value)| names_time(name) && is_time(*value)).map(|(name, _)| name)
}

/// Returns true if a record is CloudEvents JSON: it has a `specversion`, or it has the required
/// attributes and no other field that the standard mapping would lose.
fn is_cloud_events(record: Json<'_>) -> bool {
    let has = |field: &str| record.get(field).is_some_and(|value| !value.is_null());
    if !(has("id") && has("source") && has("type")) {
        return false;
    }
    let is_lost = |name: &str| {
        let is_one_of = |names: &[&str]| names.iter().any(|known| is_alike(name, known));
        !ATTRIBUTES.contains(&name)
            && (!has("data")
                || !has("time") && is_one_of(&TIMES)
                || !has("subject") && is_one_of(&SUBJECTS))
    };
    has("specversion") || !record.members().any(|(name, _)| is_lost(&name))
}

/// The attributes of CloudEvents, without extensions, and those that Everview adds.
const ATTRIBUTES: [&str; 12] = [
    "specversion",
    "id",
    "source",
    "type",
    "subject",
    "time",
    "sequence",
    "epoch",
    "datacontenttype",
    "dataschema",
    "data",
    "data_base64",
];

/// Usual names of the fields, the likeliest first. Letter case and the characters between words do
/// not matter.
const IDS: [&str; 3] = ["id", "event_id", "uuid"];
const TYPES: [&str; 9] = [
    "type",
    "event_type",
    "event",
    "event_name",
    "concept:name",
    "activity",
    "action",
    "kind",
    "name",
];
const SUBJECTS: [&str; 10] = [
    "subject",
    "stream",
    "stream_id",
    "aggregate_id",
    "case:concept:name",
    "case",
    "case_id",
    "entity_id",
    "order_id",
    "key",
];
const TIMES: [&str; 12] = [
    "time",
    "timestamp",
    "time:timestamp",
    "occurred_at",
    "created_at",
    "datetime",
    "date",
    "ts",
    "at",
    "created",
    "event_time",
    "ts_ms",
];
const DATA: [&str; 3] = ["data", "payload", "body"];
