//! Reads `CloudEvents` from the body of a request, or from its headers (binary mode).

use axum::http::{HeaderMap, header};
use everview_core::json::{Json, quote};
use everview_core::{NewEvent, RefuseReason};

use super::Problem;
use crate::writer::with_event;

/// Returns the events of a request, each with its JSON as one line. Events without a `subject`
/// belong to `stream`.
pub(super) fn events(
    headers: &HeaderMap,
    body: &[u8],
    stream: Option<&str>,
) -> Result<Vec<(NewEvent, String)>, Problem> {
    let kind = headers.get(header::CONTENT_TYPE).and_then(|kind| kind.to_str().ok());
    let kind = kind.unwrap_or("application/json").split(';').next().unwrap_or_default().trim();
    if headers.contains_key("ce-id") || headers.contains_key("ce-type") {
        let json = binary(headers, kind, body)?;
        return Ok(vec![event(1, record(1, &json)?, stream)?]);
    }
    let text = core::str::from_utf8(body).map_err(|error| {
        let detail =
            format!("expected UTF-8, found something else at byte {}", error.valid_up_to());
        Problem::bad_request("json-invalid", detail)
    })?;
    if kind == "application/x-ndjson" {
        let lines = text.lines().filter(|line| !line.trim().is_empty());
        let read = |(number, line)| event(number, record(number, line)?, stream);
        return (1..).zip(lines).map(read).collect();
    }
    let is_json = kind.ends_with("json");
    if !is_json {
        let detail = format!(
            "expected application/cloudevents+json, application/cloudevents-batch+json, \
             application/x-ndjson, or an event in `ce-` headers, found {kind}"
        );
        return Err(Problem::new(
            axum::http::StatusCode::UNSUPPORTED_MEDIA_TYPE,
            "media-type-unknown",
            detail,
        ));
    }
    let json = Json::parse(text)
        .map_err(|error| Problem::bad_request("json-invalid", format!("not JSON: {error}")))?;
    if json.text().starts_with('[') {
        let elements = (1..).zip(json.elements());
        return elements.map(|(number, one)| event(number, one, stream)).collect();
    }
    Ok(vec![event(1, json, stream)?])
}

fn record(number: usize, text: &str) -> Result<Json<'_>, Problem> {
    Json::parse(text.trim()).map_err(|error| Problem::event(number, &RefuseReason::from(error)))
}

fn event(
    number: usize,
    record: Json<'_>,
    stream: Option<&str>,
) -> Result<(NewEvent, String), Problem> {
    // Outside of strings, JSON may have a space for a line end.
    let mut line = record.text().replace(['\n', '\r'], " ");
    let subject = record.get("subject").filter(|subject| !subject.is_null());
    match (subject.and_then(Json::as_str), stream) {
        // `NewEvent::from_json` reports JSON that is not an object.
        _ if !line.starts_with('{') => {}
        (Some(subject), Some(stream)) if subject != stream => {
            let detail = format!(
                "expected an event of the stream `{stream}`, found one whose subject is `{subject}`"
            );
            return Err(Problem::bad_request("stream-differs", detail).with("event", number));
        }
        (None, None) => {
            let detail = "expected a `subject`, which is the event's stream, found none: add it, or \
                          send the event to /streams/STREAM/events";
            return Err(Problem::bad_request("stream-missing", detail).with("event", number));
        }
        (None, Some(stream)) if line.ends_with('}') => {
            let has_more = record.members().next().is_some();
            line.pop();
            line.push_str(if has_more { ",\"subject\":" } else { "\"subject\":" });
            quote(stream, &mut line);
            line.push('}');
        }
        _ => {}
    }
    with_event(line).map_err(|reason| Problem::event(number, &reason))
}

/// Returns an event as JSON. Its attributes are in the headers, and its data is the body.
fn binary(headers: &HeaderMap, kind: &str, body: &[u8]) -> Result<String, Problem> {
    let mut json = String::from("{");
    for (name, value) in headers {
        let Some(attribute) = name.as_str().strip_prefix("ce-") else { continue };
        quote(attribute, &mut json);
        json.push(':');
        quote(&attribute_text(value.as_bytes()), &mut json);
        json.push(',');
    }
    json.push_str("\"datacontenttype\":");
    quote(kind, &mut json);
    match core::str::from_utf8(body) {
        Ok("") => {}
        Ok(text) if kind.ends_with("json") => {
            let data = Json::parse(text).map_err(|error| {
                Problem::bad_request("json-invalid", format!("the data is not JSON: {error}"))
            })?;
            json.push_str(",\"data\":");
            json.push_str(data.text());
        }
        Ok(text) => {
            json.push_str(",\"data\":");
            quote(text, &mut json);
        }
        Err(_) => {
            let detail = "expected data that is JSON or text, found bytes that are neither: send them \
                          as `data_base64` of a structured event";
            return Err(Problem::bad_request("data-invalid", detail));
        }
    }
    json.push('}');
    Ok(json)
}

/// Returns the text of a header. `CloudEvents` encode characters outside of ASCII as `%XX`. Some
/// libraries send them unencoded instead, in UTF-8 or, as Node.js does, in Latin-1.
fn attribute_text(value: &[u8]) -> String {
    let bytes: Vec<u8> = percent_encoding::percent_decode(value).collect();
    String::from_utf8(bytes).unwrap_or_else(|_| value.iter().copied().map(char::from).collect())
}
