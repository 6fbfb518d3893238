//! Unpacks data that is JSON inside a string or in base64.

use alloc::string::String;
use core::ops::Range;

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD_NO_PAD, URL_SAFE_NO_PAD};

use crate::encoding::json::{Json, may_hold_json};

/// Returns the record with its data replaced by the JSON that a string, base64 or the `data_base64`
/// of CloudEvents holds. `data` is the range of the data in the record, and empty if there is none.
pub(super) fn unpacked(record: &str, data: &Range<usize>, is_cloud_events: bool) -> Option<String> {
    if data.is_empty() {
        return if is_cloud_events { with_data(record) } else { None };
    }
    let data_text = record[data.clone()].strip_prefix('"')?;
    if !may_hold_json(data_text.as_bytes()) {
        return None;
    }
    let text = Json::from_checked(&record[data.clone()]).as_str()?;
    if is_cloud_events && !is_json_type(Json::from_checked(record)) {
        return None;
    }
    let json = structure(text.trim_ascii()).or_else(|| structure(decoded(&text)?.trim_ascii()))?;
    Some([&record[..data.start], &json, &record[data.end..]].concat())
}

/// Returns a text if it is a JSON object or array.
fn structure(text: &str) -> Option<String> {
    let json = if text.starts_with(['{', '[']) { Json::parse(text).ok() } else { None };
    json.map(|json| json.text().into())
}

/// Returns true if the content type of an event is JSON or missing.
#[inline(never)]
fn is_json_type(event: Json<'_>) -> bool {
    let content_type = event.get("datacontenttype").and_then(Json::as_str);
    content_type.is_none_or(|name| name.to_ascii_lowercase().contains("json"))
}

/// Returns an event with its `data_base64` replaced by `data`, if it holds JSON.
#[inline(never)]
fn with_data(record: &str) -> Option<String> {
    let event = Json::from_checked(record);
    let mut members = event.members();
    let (name, value) = core::iter::from_fn(|| members.next_as_written())
        .find(|(name, _)| name.text() == "\"data_base64\"")?;
    let base64 = value.as_str().filter(|base64| may_hold_json(base64.as_bytes()))?;
    let json = decoded(&base64)?;
    let json = json.trim_ascii();
    structure(json)?;
    let place = |part: &str| part.as_ptr().addr() - record.as_ptr().addr();
    let start = place(name.text());
    let end = place(value.text()) + value.text().len();
    Some([&record[..start], "\"data\":", json, &record[end..]].concat())
}

/// Decodes a text from base64, in the usual or the URL-safe alphabet.
#[inline(never)]
fn decoded(base64: &str) -> Option<String> {
    let digits = base64.trim_ascii().trim_end_matches('=');
    let engine = if digits.contains(['-', '_']) { &URL_SAFE_NO_PAD } else { &STANDARD_NO_PAD };
    String::from_utf8(engine.decode(digits).ok()?).ok()
}

#[cfg(test)]
mod tests {
    use super::unpacked;

    fn data_of(record: &str, data: &str, is_cloud_events: bool) -> Option<alloc::string::String> {
        let start = if data.is_empty() { 0 } else { record.find(data).unwrap() };
        unpacked(record, &(start..start + data.len()), is_cloud_events)
    }

    #[test]
    fn json_in_a_string_becomes_the_data() {
        let record = r#"{"key":"o","payload":" {\"a\":[1,\"ö\"]} ","x":1}"#;
        let found = data_of(record, r#"" {\"a\":[1,\"ö\"]} ""#, false);
        assert_eq!(found.as_deref(), Some(r#"{"key":"o","payload":{"a":[1,"ö"]},"x":1}"#));
        assert_eq!(data_of(r#"{"p":"{not json}"}"#, r#""{not json}""#, false), None);
        assert_eq!(
            data_of(r#"{"p":"7"}"#, r#""7""#, false),
            None,
            "a string may look like a number"
        );
    }

    #[test]
    fn json_in_base64_becomes_the_data() {
        let found = data_of(r#"{"data":"eyJhIjoxfQ=="}"#, r#""eyJhIjoxfQ==""#, false);
        assert_eq!(found.as_deref(), Some(r#"{"data":{"a":1}}"#));
        let event = r#"{"id":"1", "data_base64": "eyJ0b3RhbCI6IDEwfQ==", "source":"/s"}"#;
        let found = data_of(event, "", true);
        assert_eq!(found.as_deref(), Some(r#"{"id":"1", "data":{"total": 10}, "source":"/s"}"#));
        assert_eq!(data_of(r#"{"data_base64":"/9j/4A=="}"#, "", true), None, "an image");
    }

    #[test]
    fn data_with_a_text_content_type_stays_a_string() {
        let event = r#"{"datacontenttype":"text/plain","data":"{}"}"#;
        assert_eq!(data_of(event, r#""{}""#, true), None);
        let event = r#"{"datacontenttype":"application/vnd.a+json","data":"{}"}"#;
        assert!(data_of(event, r#""{}""#, true).is_some());
    }
}
