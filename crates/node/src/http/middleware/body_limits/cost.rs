//! Estimates the memory that a request takes while it is handled, from its route and its body.
//!
//! The bytes alone do not tell: a batch of tiny events takes several times as much as one event of the
//! same size. The figures are peaks of a node's resident memory, rounded up.

use axum::extract::MatchedPath;
use axum::http::request::Parts;

use crate::http::cloudevents;
use crate::http::middleware::authorization::{CallerName, IsLimited};

/// The copies of a body's bytes on their way through the writer, the log and the views.
const COPIES: usize = 8;

/// The bytes of an event beside its text.
const EVENT_BYTES: usize = 800;

/// The bytes of an element of a parsed list or map.
const ELEMENT_BYTES: usize = 150;

/// The bytes of a value in a command, when rules have parsed it. An object or a list counts as an
/// element too.
const VALUE_BYTES: usize = 40;

/// The bytes of a token of definitions, which several parts of a node parse and compile.
const TOKEN_BYTES: usize = 700;

/// Returns the estimate in bytes. It includes the body itself.
pub(super) fn estimate(request: &Parts, body: &[u8]) -> usize {
    let count = |is_counted: fn(&u8) -> bool| body.iter().copied().filter(is_counted).count();
    let parts = match request.extensions.get::<MatchedPath>().map_or("", MatchedPath::as_str) {
        route @ ("/events" | "/streams/{stream}/events") => {
            // The node writes the stream of the URL and the sender's name into each event.
            let stream = request.uri.path().len().saturating_sub(route.len());
            let caller = request.extensions.get::<CallerName>().and_then(|it| it.0.as_ref());
            let added = COPIES * (stream + caller.map_or(0, String::len));
            let size = cloudevents::size(&request.headers, body);
            let parts = size
                .events
                .saturating_mul(EVENT_BYTES + added)
                .saturating_add(COPIES * size.escapes);
            // Admission holds further copies of the events of a limited key.
            let is_limited = request.extensions.get::<IsLimited>().is_some_and(|it| it.0);
            parts.saturating_add(if is_limited { parts.midpoint(COPIES * body.len()) } else { 0 })
        }
        "/definitions" => TOKEN_BYTES.saturating_mul(count(u8::is_ascii_punctuation)),
        "/slice" | "/slice/check" | "/erasures" => ELEMENT_BYTES * count(|byte| *byte == b','),
        "/commands" | "/commands/{type}" => {
            VALUE_BYTES * count(|byte| *byte == b',')
                + ELEMENT_BYTES * count(|byte| matches!(byte, b'{' | b'['))
        }
        _ => 0,
    };
    parts.saturating_add(COPIES * body.len())
}
