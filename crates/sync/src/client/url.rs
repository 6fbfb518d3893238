//! Parses the URLs that programs give.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

/// The reason why the URLs that a program gave cannot be followed.
#[derive(Debug, thiserror::Error)]
pub(super) enum UrlError {
    #[error("expected an address, found none")]
    Missing,
    #[error("expected an address such as http://localhost:4300, found {0}")]
    NotHttp(String),
    #[error("expected `stream` or `type` as a filter, found `{0}`")]
    UnknownFilter(String),
    #[error("expected the same filter in all addresses, found several")]
    DifferentFilters,
}

/// Returns the URL of a node, and the path of its events if the URL filters them. That path ends in
/// `?` or `&`. `is_events` says that the URL is known to be that of events.
pub(super) fn split(url: &str, is_events: bool) -> Result<(String, Option<String>), UrlError> {
    if !url.starts_with("http://") && !url.starts_with("https://") {
        return Err(UrlError::NotHttp(url.into()));
    }
    let url = url.split('#').next().unwrap_or_default();
    let (path, query) = url.split_once('?').unwrap_or((url, ""));
    let path = path.trim_end_matches('/');
    let mut filter = String::new();
    for pair in query.split('&') {
        match pair.split_once('=').unwrap_or((pair, "")) {
            ("stream" | "type", _) => filter.extend([pair, "&"]),
            // These select nothing.
            ("after", "" | "0") | ("heartbeat" | "", _) => {}
            _ => return Err(UrlError::UnknownFilter(pair.into())),
        }
    }
    let before = path.strip_suffix("/events");
    let stream = before.and_then(|before| before.rsplit_once('/')?.0.strip_suffix("/streams"));
    let (node, events) = match (stream, before) {
        (Some(node), _) if !node.ends_with('/') => (node, &path[node.len()..]),
        // Otherwise `/events` may be the prefix under which a node is reached.
        (_, Some(node)) if is_events || !filter.is_empty() => (node, "/events"),
        _ => (path, "/events"),
    };
    let is_whole = events == "/events" && filter.is_empty();
    Ok((node.into(), (!is_whole).then(|| format!("{events}?{filter}"))))
}

/// Returns the text that is percent-encoded in a header.
pub(super) fn decoded(text: &str) -> String {
    let mut parts = text.split('%');
    let mut bytes = Vec::from(parts.next().unwrap_or_default());
    for (digits, rest) in parts.filter_map(|part| part.split_at_checked(2)) {
        bytes.extend(u8::from_str_radix(digits, 16).ok());
        bytes.extend_from_slice(rest.as_bytes());
    }
    String::from_utf8_lossy(&bytes).into()
}

/// Returns a text as a part of a URL.
pub(super) fn encoded(text: &str) -> String {
    const RESERVED: &AsciiSet =
        &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'~');
    utf8_percent_encode(text, RESERVED).collect()
}
