//! Writes accepted events so that all engines read them alike.
//!
//! The log has each event as it was received. But an engine reads a log as it reads a file, and
//! learns from the first events that it gets, which are other ones for each follower.

use std::borrow::Cow;
use std::sync::LazyLock;

use everview_core::Timestamp;
use everview_core::json::{Json, quote};
use memchr::memmem::Finder;

/// Returns an event whose id is a string, and whose time does not depend on the times of others.
pub(crate) fn uniform(json: &str) -> Cow<'_, str> {
    let Some(event) = (!is_usual(json)).then(|| Json::parse(json).ok()).flatten() else {
        return json.into();
    };
    let mut written = String::new();
    let mut copied = 0;
    for (name, value) in event.members() {
        let text = match &*name {
            "id" if value.as_str().is_none() => Some(value.text().to_owned()),
            "time" => Timestamp::from_formatted(value).map(|time| time.to_string()),
            _ => None,
        };
        let Some(text) = text else { continue };
        let start = value.text().as_ptr().addr() - json.as_ptr().addr();
        written.push_str(&json[copied..start]);
        quote(&text, &mut written);
        copied = start + value.text().len();
    }
    if copied == 0 { json.into() } else { (written + &json[copied..]).into() }
}

/// Returns true if it is plain without parsing that an event needs no change, as for nearly all.
fn is_usual(json: &str) -> bool {
    static FINDERS: LazyLock<[Finder<'static>; 4]> =
        LazyLock::new(|| ["\"id\"", "\"time\"", "\\u006", "\\u007"].map(Finder::new));
    let [id, time, escaped_letters @ ..] = &*FINDERS;
    let bytes = json.as_bytes();
    let value = |after: usize| {
        let rest = bytes[after..].trim_ascii_start();
        rest.strip_prefix(b":").unwrap_or(rest).trim_ascii_start()
    };
    let begins_with_year = |value: &[u8]| {
        value.get(1..5).is_some_and(|year| year.iter().all(u8::is_ascii_digit))
            && value.get(5) == Some(&b'-')
    };
    id.find_iter(bytes).all(|at| value(at + id.needle().len()).starts_with(b"\""))
        && time.find_iter(bytes).all(|at| begins_with_year(value(at + time.needle().len())))
        && (memchr::memchr(b'\\', bytes).is_none()
            || escaped_letters.iter().all(|escape| escape.find(bytes).is_none()))
}
