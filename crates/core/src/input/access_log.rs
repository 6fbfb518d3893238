//! Turns the lines of a web server's access log into JSON objects.
//!
//! The Common Log Format ends with the size of the response, and the Combined one goes on:
//!
//! ```text
//! 192.0.2.1 - ada [02/Mar/2026:10:05:01 +0000] "GET /a?b=1 HTTP/1.1" 200 511 "referer" "user agent"
//! ```
//!
//! A virtual host may stand before the client, and proxies after it, as `X-Forwarded-For` lists them.
//! Whatever a server adds at the end is kept as `extra`.

use alloc::borrow::Cow;
use alloc::string::String;
use alloc::vec::Vec;

use super::detect::first_text_line;
use super::{Mapping, RefuseReason};
use crate::Timestamp;
use crate::encoding::json::quote;

/// The number of brackets in a line that are tried as the beginning of its time.
const MAX_BRACKETS: usize = 8;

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
        is_first_line(first_text_line(start)).then(|| Self {
            event_type: Some("method".into()),
            subject: Some("client".into()),
            time: Some("time".into()),
            ..Self::default()
        })
    }

    /// Returns it with the fields of [`Mapping::of_access_log`] that it leaves out, if the input is one.
    #[must_use]
    pub fn or_of_access_log(self, start: &[u8]) -> Self {
        let Some(usual) = Self::of_access_log(start) else { return self };
        Self {
            event_type: self.event_type.or(usual.event_type),
            subject: self.subject.or(usual.subject),
            time: self.time.or(usual.time),
            ..self
        }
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
    // nginx writes the name of a user as it is, also with spaces and brackets.
    let (before, time, rest) = line.match_indices('[').take(MAX_BRACKETS).find_map(|(at, _)| {
        let (time, rest) = line[at + 1..].split_once(']')?;
        time.parse::<Timestamp>().is_ok().then_some((&line[..at], time, rest))
    })?;
    let (request, rest) = quoted(rest)?;
    let (status, rest) = word(rest);
    let (bytes, mut rest) = word(rest);
    let (before, proxies) = without_proxies(before);
    let words: Vec<&str> = before.split_ascii_whitespace().collect();
    let (host, client, ident, user) = match &words[..] {
        [host, client, "-", user @ ..] if !user.is_empty() => (*host, *client, "-", user.join(" ")),
        [client, "-", user @ ..] if !user.is_empty() => ("", *client, "-", user.join(" ")),
        [client, ident, user] => ("", *client, *ident, (*user).into()),
        [host, client, ident, user] => (*host, *client, *ident, (*user).into()),
        _ => return None,
    };
    let user = unescaped(&user);
    // A table may have such a line in one of its columns.
    if before.contains('\t') || [host, client, ident].iter().any(|it| it.contains([',', ';', '|']))
    {
        return None;
    }
    // Servers also log what is no HTTP, such as `-` or a TLS handshake. Its method is `-`.
    let is_method =
        |method: &str| method.bytes().all(|byte| byte.is_ascii_uppercase() || byte == b'-');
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
    for (name, text) in [("time", time), ("client", client), ("user", &user)] {
        put_text(name, text, &mut out);
    }
    for name in ["referer", "user_agent"] {
        if let Some((text, after)) = quoted(rest) {
            put_text(name, &text, &mut out);
            rest = after;
        }
    }
    let extra = rest.trim_ascii();
    for (name, text) in [("host", host), ("ident", ident), ("proxies", proxies), ("extra", extra)] {
        if !matches!(text, "" | "-") {
            put_text(name, text, &mut out);
        }
    }
    out.push('}');
    Some(out)
}

/// Cuts the addresses after the first one out of a list with which a text begins, and returns them too.
fn without_proxies(text: &str) -> (Cow<'_, str>, &str) {
    let is_address = |text: &str| {
        let is_part = |it: char| it.is_ascii_hexdigit() || it == '.' || it == ':';
        text == "unknown" || 2 <= text.matches(['.', ':']).count() && text.chars().all(is_part)
    };
    let split = || {
        let (client, rest) = text.split_once(',')?;
        let (proxies, rest) = rest.split_once(" - ")?;
        let is_list = proxies.split(',').chain([client]).all(|it| is_address(it.trim_ascii()));
        is_list.then(|| ([client, " - ", rest].concat().into(), proxies.trim_ascii()))
    };
    split().unwrap_or((text.into(), ""))
}

/// Splits off the first word.
fn word(text: &str) -> (&str, &str) {
    let text = text.trim_ascii_start();
    text.split_once(' ').unwrap_or((text, ""))
}

/// Splits off a text in quotes.
fn quoted(text: &str) -> Option<(String, &str)> {
    let text = text.trim_ascii_start().strip_prefix('"')?;
    let mut is_escaped = false;
    let end = text.bytes().position(|byte| {
        let is_end = byte == b'"' && !is_escaped;
        is_escaped = byte == b'\\' && !is_escaped;
        is_end
    })?;
    Some((unescaped(&text[..end]), &text[end + 1..]))
}

/// Decodes Apache's `\"` and `\\`, and nginx's `\xHH`. Bytes that are no printable text stay as they are written.
fn unescaped(text: &str) -> String {
    let mut bytes = Vec::with_capacity(text.len());
    let mut rest = text.as_bytes();
    while let [first, others @ ..] = rest {
        let hex = || u8::from_str_radix(core::str::from_utf8(others.get(1..3)?).ok()?, 16).ok();
        let (byte, length) = match rest {
            [b'\\', escaped @ (b'"' | b'\\'), ..] => (*escaped, 2),
            [b'\\', b'x', ..] => {
                hex().filter(|it| !it.is_ascii_control()).map_or((*first, 1), |it| (it, 4))
            }
            _ => (*first, 1),
        };
        bytes.push(byte);
        rest = &rest[length..];
    }
    String::from_utf8(bytes).unwrap_or_else(|_| text.into())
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
