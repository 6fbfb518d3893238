//! Decides which web pages may send requests to a node.
//!
//! A page of any site can make a browser send requests to a node on the same machine. A node
//! therefore accepts requests only for its own host names, because a foreign name may resolve to
//! its address too. Pages of other origins have to be allowed.

use std::sync::Arc;

use axum::extract::{Request, State};
use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};

use super::Problem;
use crate::cluster::Cluster;

/// The host names and origins that a node accepts besides its own.
#[derive(Debug, Clone, Default)]
pub(crate) struct Allowed {
    /// Host names, such as `shop.example`.
    pub(crate) hosts: Vec<String>,
    /// Origins such as `https://shop.example`.
    pub(crate) origins: Vec<String>,
}

/// The request headers that pages may send, and the response headers that they may read.
const SENT: &str =
    "authorization, content-type, idempotency-key, if-match, if-none-match, last-event-id, accept";
const READ: &str = "etag, everview-cursor, everview-digest, everview-next, everview-position, \
                    everview-errors, everview-left-out, ratelimit, ratelimit-policy, retry-after";

impl Allowed {
    fn has_host(&self, host: &str) -> bool {
        // An IPv6 address is in brackets and contains colons.
        let name = match host.strip_prefix('[') {
            Some(rest) => rest.split(']').next().unwrap_or_default(),
            None => host.split(':').next().unwrap_or_default(),
        };
        // An address cannot be redirected to another machine, as a name can.
        name.eq_ignore_ascii_case("localhost")
            || name.to_ascii_lowercase().ends_with(".localhost")
            || name.parse::<std::net::IpAddr>().is_ok()
            || self.hosts.iter().any(|known| known.eq_ignore_ascii_case(name))
    }

    /// Returns true if a page of this origin may send requests to this host name.
    fn has_origin(&self, origin: &str, host: &str) -> bool {
        let own = origin.split_once("://").is_some_and(|(_, name)| name.eq_ignore_ascii_case(host));
        own || self.origins.iter().any(|known| known == origin)
    }
}

/// Refuses requests for foreign host names and from foreign pages. Tells browsers what is allowed.
pub(super) async fn check(
    State((allowed, cluster)): State<(Arc<Allowed>, Option<Arc<Cluster>>)>,
    request: Request,
    next: Next,
) -> Response {
    // A request line may have the whole address, instead of the header `Host`.
    let authority = request.uri().authority().map(ToString::to_string);
    let host = text(request.headers(), &header::HOST).or(authority).unwrap_or_default();
    let origin = text(request.headers(), &header::ORIGIN);
    let is_question = request.method() == Method::OPTIONS;
    if !allowed.has_host(&host) {
        let detail = format!(
            "the node does not accept requests for the host `{host}`: allow it with --allow-host"
        );
        return Problem::new(StatusCode::MISDIRECTED_REQUEST, "host-unknown", detail)
            .into_response();
    }
    let Some(origin) = origin else { return guarded(next.run(request).await) };
    // The dashboard of a lost node goes on with the others.
    let is_member = || cluster.is_some_and(|cluster| cluster.members().has_address(&origin));
    if !allowed.has_origin(&origin, &host) && !is_member() {
        let detail = format!(
            "pages of {origin} may not send requests to this node: allow them with --allow-origin"
        );
        return Problem::new(StatusCode::FORBIDDEN, "origin-refused", detail).into_response();
    }
    let mut response =
        if is_question { StatusCode::NO_CONTENT.into_response() } else { next.run(request).await };
    allow(response.headers_mut(), &origin);
    guarded(response)
}

/// Keeps browsers from guessing that the text of an event is a page.
fn guarded(mut response: Response) -> Response {
    let header = HeaderValue::from_static("nosniff");
    response.headers_mut().insert(header::X_CONTENT_TYPE_OPTIONS, header);
    response
}

/// Returns a header as text, or `?` if it is not text, which no allowed name equals.
fn text(headers: &HeaderMap, name: &HeaderName) -> Option<String> {
    headers.get(name).map(|value| value.to_str().unwrap_or("?").to_owned())
}

fn allow(headers: &mut HeaderMap, origin: &str) {
    let Ok(origin) = HeaderValue::from_str(origin) else { return };
    headers.insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, origin);
    headers.append(header::VARY, HeaderValue::from_static("origin"));
    for (name, value) in [
        (header::ACCESS_CONTROL_ALLOW_METHODS, "GET, POST, PUT, DELETE"),
        (header::ACCESS_CONTROL_ALLOW_HEADERS, SENT),
        (header::ACCESS_CONTROL_EXPOSE_HEADERS, READ),
        (header::ACCESS_CONTROL_MAX_AGE, "600"),
    ] {
        headers.insert(name, HeaderValue::from_static(value));
    }
}
