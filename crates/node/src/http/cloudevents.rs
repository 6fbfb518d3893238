//! Reads `CloudEvents` from the body of a request, or from its headers (binary mode).

use std::borrow::Cow;

use axum::http::{HeaderMap, StatusCode, header};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use everview_core::json::{Json, quote};
use everview_core::{EventParser, Limits, NewEvent, RefuseReason};

use super::Problem;
use crate::writer::{with_event, with_user};

/// The attributes that say which event it is, and where it belongs. The stream is the last one.
const NAMES: [&str; 4] = ["id", "source", "type", "subject"];

/// The bytes of the shortest event, which has only its id, source and type.
const MIN_EVENT_BYTES: usize = 30;

/// The bytes of a body from which its events are counted, and not estimated from its length.
const COUNTED_BYTES: usize = 4 << 10;

/// The size of a request's events, before they are read.
pub(super) struct IntakeSize {
    /// Their number, or a higher one.
    pub(super) events: usize,
    /// The bytes by which the body grows as a text in JSON, if it is only the data of an event.
    pub(super) escapes: usize,
}

pub(super) fn size(headers: &HeaderMap, body: &[u8]) -> IntakeSize {
    let (content_type, kind) = content_type(headers);
    if is_binary(headers, &kind, body) {
        let text = text_in(body, &content_type, &kind).filter(|_| !kind.ends_with("json"));
        // A text that would be longer than an event is refused before it is written.
        let escapes = text.map_or(0, escapes_in).min(Limits::default().record_bytes);
        return IntakeSize { events: 1, escapes };
    }
    let max_events = body.len() / MIN_EVENT_BYTES;
    let events = if body.len() < COUNTED_BYTES {
        max_events
    } else if kind == "application/x-ndjson" {
        memchr::memchr_iter(b'\n', body).count() + 1
    } else if body.trim_ascii_start().starts_with(b"[") {
        let json = str::from_utf8(body).ok().and_then(|text| Json::parse(text).ok());
        json.map_or(0, |json| json.elements().count())
    } else {
        1
    };
    IntakeSize { events: events.min(max_events), escapes: 0 }
}

/// Returns the bytes that [`quote`] adds within a text.
fn escapes_in(text: &str) -> usize {
    let added = |byte| match byte {
        b'"' | b'\\' | b'\n' | b'\r' | b'\t' => 1,
        ..b' ' => 5,
        _ => 0,
    };
    text.bytes().map(added).sum()
}

/// Returns the content type, and the same without its parameters in lower case.
fn content_type(headers: &HeaderMap) -> (Cow<'_, str>, String) {
    let content_type = match headers.get(header::CONTENT_TYPE) {
        Some(value) => String::from_utf8_lossy(value.as_bytes()),
        None => "application/json".into(),
    };
    let kind = content_type.split(';').next().unwrap_or_default().trim().to_ascii_lowercase();
    (content_type, kind)
}

/// Returns the events of a request, each with its JSON as one line. Events without a `subject`
/// belong to `stream`. All are caused by `user`, whatever they say.
pub(super) fn events(
    headers: &HeaderMap,
    body: &[u8],
    stream: Option<&str>,
    user: Option<&str>,
) -> Result<Vec<(NewEvent, String)>, Problem> {
    let mut events = as_sent(headers, body, stream)?;
    for (number, (_, json)) in (1..).zip(&mut events) {
        let sent = std::mem::take(json);
        *json = with_user(sent, user).map_err(|reason| Problem::event(number, &reason))?;
    }
    Ok(events)
}

fn as_sent(
    headers: &HeaderMap,
    body: &[u8],
    stream: Option<&str>,
) -> Result<Vec<(NewEvent, String)>, Problem> {
    let (content_type, kind) = content_type(headers);
    let mut parser = EventParser::default();
    let mut event = |number, record: Json<'_>| event(number, record, stream, &mut parser);
    if is_binary(headers, &kind, body) {
        let json = binary(headers, &content_type, &kind, body)?;
        return Ok(vec![event(1, record(1, &json)?)?]);
    }
    if !kind.ends_with("json") {
        let detail = format!(
            "expected application/cloudevents+json, application/cloudevents-batch+json, \
             application/x-ndjson, or an event in `ce-` headers, found {kind}"
        );
        return Err(Problem::new(StatusCode::UNSUPPORTED_MEDIA_TYPE, "media-type-unknown", detail));
    }
    let text = utf8(body)?;
    if kind == "application/x-ndjson" {
        if text.trim().is_empty() {
            return Err(Problem::bad_request("events-missing", "expected an event, found none"));
        }
        let lines = text.lines().filter(|line| !line.trim().is_empty());
        let read = |(number, line)| event(number, record(number, line)?);
        return (1..).zip(lines).map(read).collect();
    }
    let json = Json::parse(text)
        .map_err(|error| Problem::bad_request("json-invalid", format!("not JSON: {error}")))?;
    if json.text().starts_with('[') {
        let elements = (1..).zip(json.elements());
        return elements.map(|(number, one)| event(number, one)).collect();
    }
    Ok(vec![event(1, json)?])
}

/// Returns true if the body is only the data of an event. A whole event may have copies of its
/// attributes in the headers, so the type of the body decides.
fn is_binary(headers: &HeaderMap, kind: &str, body: &[u8]) -> bool {
    let has_attributes = headers.contains_key("ce-id") || headers.contains_key("ce-type");
    // Whole events are also accepted as plain JSON.
    let is_the_event = || {
        let json = Json::parse(str::from_utf8(body).ok()?).ok()?;
        json.get("specversion")?;
        let is_copy = |name: &str| {
            let copy = attribute_text(headers.get(format!("ce-{name}"))?.as_bytes())?;
            (text_of(json.get(name)?)? == copy).then_some(())
        };
        is_copy("id").and(is_copy("source"))
    };
    has_attributes
        && !kind.starts_with("application/cloudevents")
        && !(kind.ends_with("json") && is_the_event().is_some())
}

fn utf8(body: &[u8]) -> Result<&str, Problem> {
    str::from_utf8(body).map_err(|error| {
        let detail =
            format!("expected UTF-8, found something else at byte {}", error.valid_up_to());
        Problem::bad_request("json-invalid", detail)
    })
}

fn record(number: usize, text: &str) -> Result<Json<'_>, Problem> {
    Json::parse(text.trim()).map_err(|error| Problem::event(number, &RefuseReason::from(error)))
}

/// Returns an attribute as engines read it: a number is its digits, and `null` is none.
fn text_of(value: Json<'_>) -> Option<Cow<'_, str>> {
    value.as_str().or_else(|| (!value.is_null()).then(|| value.text().into()))
}

fn event(
    number: usize,
    record: Json<'_>,
    stream: Option<&str>,
    parser: &mut EventParser,
) -> Result<(NewEvent, String), Problem> {
    let refuse = |field: &str, expected, found: &str| {
        let field = field.into();
        let found = found.into();
        Problem::event(number, &RefuseReason::Field { field, expected, found })
    };
    let mut values = [None; NAMES.len()];
    for (name, value) in record.members() {
        // Other programs that read the log may take the first one, and so another stream.
        if let Some(index) = NAMES.iter().position(|known| *known == name)
            && values[index].replace(value).is_some_and(|first| first != value && !first.is_null())
        {
            return Err(refuse(&name, "one value", "two"));
        }
    }
    let mut line = record.text().to_owned();
    // Outside of strings, JSON may have a space for a line end.
    if memchr::memchr2(b'\n', b'\r', line.as_bytes()).is_some() {
        line = line.replace(['\n', '\r'], " ");
    }
    let [.., subject] = values;
    match (subject.and_then(text_of), stream) {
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
    let (event, line) =
        with_event(line, parser).map_err(|reason| Problem::event(number, &reason))?;
    let texts = [&event.id, &event.source, &event.event_type, &event.subject];
    match texts.iter().position(|text| text.is_empty()) {
        Some(index) => Err(refuse(NAMES[index], "a text", "an empty one")),
        None => Ok((event, line)),
    }
}

/// Returns an event as JSON. Its attributes are in the headers, and its data is the body. `kind` is
/// the content type without its parameters, in lower case.
fn binary(
    headers: &HeaderMap,
    content_type: &str,
    kind: &str,
    body: &[u8],
) -> Result<String, Problem> {
    let mut json = String::from("{");
    for (name, value) in headers {
        let Some(attribute) = name.as_str().strip_prefix("ce-") else { continue };
        let text = attribute_text(value.as_bytes()).ok_or_else(|| {
            let detail = format!("expected UTF-8 in the `%XX` of {name}, found other bytes");
            Problem::bad_request("header-invalid", detail)
        })?;
        quote(attribute, &mut json);
        json.push(':');
        quote(&text, &mut json);
        json.push(',');
    }
    json.push_str("\"datacontenttype\":");
    if body.is_empty() {
        quote(kind, &mut json);
    } else if kind.ends_with("json") {
        let data = Json::parse(utf8(body)?).map_err(|error| {
            Problem::bad_request("json-invalid", format!("the data is not JSON: {error}"))
        })?;
        quote(kind, &mut json);
        json.push_str(",\"data\":");
        json.push_str(data.text());
    } else if let Some(text) = text_in(body, content_type, kind) {
        let limit = Limits::default().record_bytes;
        if limit < text.len() + escapes_in(text) {
            return Err(Problem::event(1, &RefuseReason::TooLong { limit }));
        }
        quote(kind, &mut json);
        json.push_str(",\"data\":");
        quote(text, &mut json);
    } else {
        // Readers of the bytes need the parameters, such as the character set.
        quote(content_type, &mut json);
        json.push_str(",\"data_base64\":");
        quote(&STANDARD.encode(body), &mut json);
    }
    json.push('}');
    Ok(json)
}

/// Returns a body if its type says that it is text, and it reads the same in UTF-8.
fn text_in<'a>(body: &'a [u8], content_type: &str, kind: &str) -> Option<&'a str> {
    let mut parameters = content_type.split(';').filter_map(|part| part.split_once('='));
    let charset = parameters.find(|(name, _)| name.trim().eq_ignore_ascii_case("charset"));
    let is_text = match charset.map(|(_, name)| name.trim().trim_matches('"')) {
        Some(name) if name.eq_ignore_ascii_case("utf-8") => true,
        Some(_) => body.is_ascii() && !body.contains(&0),
        None => {
            let endings = ["xml", "yaml", "toml", "javascript", "urlencoded"];
            kind.starts_with("text/") || endings.iter().any(|ending| kind.ends_with(ending))
        }
    };
    str::from_utf8(body).ok().filter(|_| is_text)
}

/// Returns the text of a header, which may be in quotes. `CloudEvents` encode characters outside of
/// ASCII as `%XX`. Some libraries send them unencoded instead, in UTF-8 or, as Node.js does, in
/// Latin-1. Returns none if the encoded ones are not UTF-8.
fn attribute_text(value: &[u8]) -> Option<String> {
    let latin = |_| value.iter().copied().map(char::from).collect();
    let mut text = str::from_utf8(value).map_or_else(latin, str::to_owned);
    if let Some(quoted) = text.strip_prefix('"').and_then(|text| text.strip_suffix('"')) {
        let mut signs = quoted.chars();
        let unescaped =
            || signs.next().and_then(|sign| if sign == '\\' { signs.next() } else { Some(sign) });
        text = std::iter::from_fn(unescaped).collect();
    }
    percent_encoding::percent_decode_str(&text).decode_utf8().ok().map(Cow::into_owned)
}
