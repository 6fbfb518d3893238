//! Turns the lines of a web server's access log into JSON objects.
//!
//! The Common Log Format ends with the size of the response, and the Combined one goes on:
//!
//! ```text
//! 192.0.2.1 - ada [02/Mar/2026:10:05:01 +0000] "GET /a?b=1 HTTP/1.1" 200 511 "referer" "user agent"
//! ```
//!
//! A virtual host may stand before the client. Whatever a server adds at the end is kept as `extra`.

use alloc::string::String;
use alloc::vec::Vec;

use super::detect::first_text_line;
use super::{Mapping, RefuseReason};
use crate::Timestamp;
use crate::encoding::json::quote;

impl Mapping {
    /// Returns the mapping for an input that begins with these bytes, if it is the access log of a
    /// web server: the method is the type, and the client is the stream.
    ///
    /// ```
    /// use everview_core::Mapping;
    ///
    /// let line = br#"192.0.2.1 - - [02/Mar/2026:10:05:01 +0000] "GET / HTTP/1.1" 200 511"#;
    /// assert_eq!(Mapping::of_access_log(line).unwrap().subject.as_deref(), Some("client"));
    /// assert_eq!(Mapping::of_access_log(b"client,method,time\n"), None);
    /// ```
    pub fn of_access_log(start: &[u8]) -> Option<Self> {
        is_first_line(&first_text_line(start)).then(|| Self {
            event_type: Some("method".into()),
            subject: Some("client".into()),
            time: Some("time".into()),
            ..Self::default()
        })
    }
}

/// Returns true if an input with this first line is an access log. If the line ends with JSON, that
/// is the record instead.
pub(super) fn is_first_line(line: &[u8]) -> bool {
    let is_json = line.starts_with(b"{") || line.ends_with(b"}");
    !is_json && parse(&String::from_utf8_lossy(line)).is_some()
}

/// Returns a line as a JSON object.
pub(super) fn object(line: &str) -> Result<String, RefuseReason> {
    parse(line.trim_ascii()).ok_or(RefuseReason::NoRequest)
}

#[inline(never)]
fn parse(line: &str) -> Option<String> {
    let (before, rest) = line.split_once('[')?;
    let (time, rest) = rest.split_once(']')?;
    let (request, rest) = quoted(rest)?;
    let (status, rest) = word(rest);
    let (bytes, mut rest) = word(rest);
    let words: Vec<&str> = before.split_ascii_whitespace().collect();
    let (host, client, ident, user) = match words[..] {
        [client, ident, user] => ("", client, ident, user),
        [host, client, ident, user] => (host, client, ident, user),
        _ => return None,
    };
    // A table may have such a line in one of its columns.
    if before.contains([',', ';', '|', '\t']) || time.parse::<Timestamp>().is_err() {
        return None;
    }
    // Servers also log what is no HTTP, such as `-` or a TLS handshake. Its method is `-`.
    let is_method = |method: &str| method.bytes().all(|byte| byte.is_ascii_uppercase());
    let (method, target) = match word(&request) {
        (method, target) if is_method(method) && !target.is_empty() => (method, target),
        _ => ("-", &*request),
    };
    let protocol = target.rsplit_once(' ').filter(|(_, last)| last.starts_with("HTTP/"));
    let (target, protocol) = protocol.unwrap_or((target, ""));
    let (path, query) = target.split_once('?').unwrap_or((target, ""));

    let mut out = String::from("{\"method\":");
    quote(method, &mut out);
    for (name, text) in [("path", path), ("query", query), ("protocol", protocol)] {
        put_text(name, text, &mut out);
    }
    put_number("status", status, &mut out)?;
    put_number("bytes", bytes, &mut out)?;
    for (name, text) in [("time", time), ("client", client), ("user", user)] {
        put_text(name, text, &mut out);
    }
    for name in ["referer", "user_agent"] {
        if let Some((text, after)) = quoted(rest) {
            put_text(name, &text, &mut out);
            rest = after;
        }
    }
    for (name, text) in [("host", host), ("ident", ident), ("extra", rest.trim_ascii())] {
        if !matches!(text, "" | "-") {
            put_text(name, text, &mut out);
        }
    }
    out.push('}');
    Some(out)
}

/// Splits off the first word.
fn word(text: &str) -> (&str, &str) {
    let text = text.trim_ascii_start();
    text.split_once(' ').unwrap_or((text, ""))
}

/// Splits off a text in quotes, in which Apache writes a quote as `\"` and a backslash as `\\`.
fn quoted(text: &str) -> Option<(String, &str)> {
    let mut letters = text.trim_ascii_start().strip_prefix('"')?.chars();
    let mut inner = String::new();
    loop {
        inner.push(match letters.next()? {
            '"' => return Some((inner, letters.as_str())),
            '\\' if letters.as_str().starts_with(['"', '\\']) => letters.next()?,
            letter => letter,
        });
    }
}

fn put_name(name: &str, out: &mut String) {
    out.push(',');
    quote(name, out);
    out.push(':');
}

fn put_text(name: &str, text: &str, out: &mut String) {
    put_name(name, out);
    if matches!(text, "" | "-") { out.push_str("null") } else { quote(text, out) }
}

/// Returns none if the text is neither a number nor `-`.
fn put_number(name: &str, text: &str, out: &mut String) -> Option<()> {
    put_name(name, out);
    out.push_str(match text.trim_start_matches('0') {
        "-" => "null",
        "" if !text.is_empty() => "0",
        digits if !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit()) => digits,
        _ => return None,
    });
    Some(())
}
