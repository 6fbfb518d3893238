//! The conditional headers of a request (RFC 9110, 13). One that cannot be checked is refused,
//! since its sender relies on it.

use axum::extract::{MatchedPath, Request};
use axum::http::{HeaderMap, Method};
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};

use crate::http::Problem;
use crate::writer::{Precondition, VersionSet};

const IF_MATCH: &str = "If-Match";
const IF_NONE_MATCH: &str = "If-None-Match";

/// The routes that compare these two with the version of a stream.
const VERSIONED: [&str; 2] = ["/streams/{stream}/events", "/commands/{type}"];

/// The conditional headers, each with whether it only spares a reader the whole response.
const HEADERS: [(&str, bool); 6] = [
    (IF_MATCH, false),
    (IF_NONE_MATCH, true),
    ("If-Unmodified-Since", false),
    ("If-Modified-Since", true),
    ("If-Range", true),
    ("If", false),
];

/// Refuses a request with a condition that its route does not check.
pub(crate) async fn check(route: Option<MatchedPath>, request: Request, next: Next) -> Response {
    let is_read = matches!(*request.method(), Method::GET | Method::HEAD);
    let is_versioned = route.is_some_and(|route| VERSIONED.contains(&route.as_str()));
    // Only definitions and modules are put.
    let is_put = request.method() == Method::PUT;
    let unchecked = HEADERS.into_iter().find(|&(name, spares)| {
        let is_met = is_read && spares
            || is_put && name == IF_MATCH
            || is_versioned && [IF_MATCH, IF_NONE_MATCH].contains(&name);
        !is_met && request.headers().contains_key(name)
    });
    let Some((name, _)) = unchecked else { return next.run(request).await };
    let detail = format!(
        "expected no {name} here: the only conditions are {IF_MATCH} and {IF_NONE_MATCH} with the \
         version of a stream, at /streams/STREAM/events and for commands, and {IF_MATCH} with \
         the version of the definitions when they are replaced"
    );
    Problem::bad_request("version-unexpected", detail).into_response()
}

/// Returns what headers such as `If-Match: "3"` and `If-None-Match: *` expect of a stream.
pub(crate) fn precondition(headers: &HeaderMap) -> Result<Precondition, Problem> {
    let one_of = versions(headers, IF_MATCH)?;
    let none_of = versions(headers, IF_NONE_MATCH)?;
    Ok(Precondition { one_of, none_of })
}

fn versions(headers: &HeaderMap, name: &str) -> Result<Option<VersionSet>, Problem> {
    let lines = headers.get_all(name).iter().map(|line| line.to_str().unwrap_or_default());
    let tags: Vec<&str> = lines.flat_map(|line| line.split(',')).map(str::trim).collect();
    let version = |tag: &str| {
        // A proxy that compresses makes tags weak. They never fulfil `If-Match`.
        let tag = tag.strip_prefix("W/").filter(|_| name == IF_NONE_MATCH).unwrap_or(tag);
        let quoted = tag.strip_prefix('"').and_then(|tag| tag.strip_suffix('"'));
        quoted.unwrap_or(tag).parse().map_err(|_| {
            let detail =
                format!("expected `*` or versions such as \"3\" in {name}, found something else");
            Problem::bad_request("version-invalid", detail)
        })
    };
    Ok(match tags[..] {
        [] => None,
        ["*"] => Some(VersionSet::Any),
        _ => Some(VersionSet::Listed(tags.into_iter().map(version).collect::<Result<_, _>>()?)),
    })
}
