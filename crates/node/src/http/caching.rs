//! The headers by which browsers and CDNs choose their copy of a response, and ask whether it is still current.

use axum::http::{HeaderMap, HeaderName, HeaderValue, header};

/// Marks a response that a shared cache may give to anybody who asks for its URL, whatever their origin.
#[derive(Debug, Clone, Copy)]
pub(super) struct PubliclyCached;

/// Returns the tag of exactly the bytes with this hash. A download may resume by it.
pub(super) fn strong_tag(hash: &blake3::Hash) -> String {
    format!("\"{}\"", &hash.to_hex()[..32])
}

/// Returns the tag of some content in every encoding.
pub(super) fn weak_tag(content: &[u8]) -> String {
    format!("W/{}", strong_tag(&blake3::hash(content)))
}

/// Returns true if the sender of a request has the content with this tag.
pub(super) fn is_cached(request: &HeaderMap, tag: &str) -> bool {
    listed(request, header::IF_NONE_MATCH)
        .any(|known| known == "*" || known.trim_start_matches("W/") == tag.trim_start_matches("W/"))
}

/// Adds the name of a request header to `Vary`. All names share one line, since nginx 1.22 obeys only the last.
pub(super) fn add_vary(response: &mut HeaderMap, name: &str) {
    let others = listed(response, header::VARY).filter(|other| *other != name);
    let line = others.chain([name]).collect::<Vec<_>>().join(", ");
    if let Ok(line) = HeaderValue::try_from(line) {
        response.insert(header::VARY, line);
    }
}

/// Returns the members of a header that is a list, from all its lines.
pub(super) fn listed(headers: &HeaderMap, name: HeaderName) -> impl Iterator<Item = &str> {
    let lines = headers.get_all(name).into_iter().filter_map(|line| line.to_str().ok());
    lines.flat_map(|line| line.split(',')).map(str::trim)
}
