//! Flattens OpenTelemetry's JSON encoding (OTLP) into a record for each log record or span.
//!
//! A batch nests them by resource and scope, and writes attributes as lists of keys and typed values,
//! which no path can name. Here each record gets its resource and scope, and attributes become objects.

use alloc::string::String;
use alloc::vec::Vec;

use super::RefuseReason;
use crate::encoding::json::{Json, quote};

/// The names of the three nested lists, for each signal.
const SIGNALS: [[&str; 3]; 2] =
    [["resourceLogs", "scopeLogs", "logRecords"], ["resourceSpans", "scopeSpans", "spans"]];

/// Each record repeats its resource, so together they may have this many times the bytes of one record.
const MAX_EXPANSION: usize = 8;

/// Returns the records of a batch, or none if the object is no batch.
pub(super) fn records(
    batch: Json<'_>,
    record_bytes: usize,
) -> Option<Result<Vec<String>, RefuseReason>> {
    let (first, resources) = batch.members().next()?;
    let [_, scopes, entries] = SIGNALS.into_iter().find(|names| names[0] == first)?;
    let mut records = Vec::new();
    let mut bytes = 0;
    for resource in resources.elements() {
        let resource_member = member(resource, "resource");
        for scope in list(resource, scopes) {
            let scope_member = member(scope, "scope");
            for entry in list(scope, entries) {
                let mut record = ["{", &resource_member, &scope_member].concat();
                write_members(entry, &mut record);
                bytes += record.len();
                if record_bytes < bytes / MAX_EXPANSION {
                    return Some(Err(RefuseReason::TooLong { limit: record_bytes }));
                }
                records.push(record);
            }
        }
    }
    resources.text().starts_with('[').then_some(Ok(records))
}

/// The encoding leaves out empty lists.
fn list<'a>(object: Json<'a>, name: &str) -> impl Iterator<Item = Json<'a>> + use<'a> {
    object.get(name).unwrap_or(Json::NULL).elements()
}

/// Returns the resource or the scope as a member of a record, with a comma after it.
fn member(parent: Json<'_>, name: &str) -> String {
    let mut out = ["\"", name, "\":{"].concat();
    write_members(parent.get(name).unwrap_or(Json::NULL), &mut out);
    out + ","
}

/// Writes the members of an object, and its closing brace.
fn write_members(object: Json<'_>, out: &mut String) {
    for (name, value) in object.members() {
        quote(&name, out);
        out.push(':');
        match &*name {
            "attributes" => write_attributes(value, out),
            "body" => write_value(value, out),
            // Zero stands for an unknown time.
            "timeUnixNano" if value.text().trim_matches('"') == "0" => out.push_str("null"),
            _ => value.write_compact(out),
        }
        out.push(',');
    }
    close('}', out);
}

fn write_attributes(attributes: Json<'_>, out: &mut String) {
    out.push('{');
    for attribute in attributes.elements() {
        quote(&attribute.get("key").and_then(Json::as_str).unwrap_or_default(), out);
        out.push(':');
        write_value(attribute.get("value").unwrap_or(Json::NULL), out);
        out.push(',');
    }
    close('}', out);
}

/// Writes an `AnyValue` without the object that names its type.
fn write_value(typed: Json<'_>, out: &mut String) {
    let Some((kind, value)) = typed.members().next() else {
        return out.push_str(if typed.text().starts_with('{') { "null" } else { typed.text() });
    };
    match &*kind {
        "kvlistValue" => write_attributes(value.get("values").unwrap_or(Json::NULL), out),
        "arrayValue" => {
            out.push('[');
            for element in list(value, "values") {
                write_value(element, out);
                out.push(',');
            }
            close(']', out);
        }
        // Integers of 64 bits stand in strings.
        "intValue" => {
            Json::parse(value.text().trim_matches('"')).unwrap_or(value).write_compact(out);
        }
        "stringValue" | "boolValue" | "doubleValue" | "bytesValue" => value.write_compact(out),
        _ => typed.write_compact(out),
    }
}

fn close(bracket: char, out: &mut String) {
    if out.ends_with(',') {
        out.pop();
    }
    out.push(bracket);
}
