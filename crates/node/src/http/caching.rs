//! Entity tags, by which browsers and CDNs ask whether their copy of a response is still current.

use axum::http::{HeaderMap, header};

/// Returns the tag of some content. It is weak, since it holds for every encoding.
pub(super) fn entity_tag(content: &[u8]) -> String {
    format!("W/\"{}\"", &blake3::hash(content).to_hex()[..32])
}

/// Returns true if the sender of a request has the content with this tag.
pub(super) fn is_cached(request: &HeaderMap, tag: &str) -> bool {
    let lines = request.get_all(header::IF_NONE_MATCH).iter().filter_map(|line| line.to_str().ok());
    let mut known = lines.flat_map(|line| line.split(',')).map(str::trim);
    known.any(|known| known.trim_start_matches("W/") == tag.trim_start_matches("W/"))
}
