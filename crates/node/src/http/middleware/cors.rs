//! Decides which web pages may send requests to a node.
//!
//! A page of any site can make a browser send requests to a node on the same machine. A node
//! therefore accepts requests only for its own host names, because a foreign name may resolve to
//! its address too. Pages of other origins have to be allowed.
//!
//! A proxy may replace `Host`, so that the node's own pages look like those of another origin. Only
//! the browser can tell them apart then.

use std::net::IpAddr;
use std::sync::Arc;

use axum::body::HttpBody as _;
use axum::extract::{MatchedPath, Request, State};
use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};

use crate::cluster::Cluster;
use crate::http::caching::{self, PubliclyCached};
use crate::http::{PROBES, Problem};

/// The host names and origins that a node accepts besides its own.
#[derive(Debug, Clone, Default)]
pub struct AllowedOrigins {
    /// Host names, such as `shop.example`.
    pub hosts: Vec<String>,
    /// Origins such as `https://shop.example`.
    pub origins: Vec<String>,
}

/// The response headers that pages may read.
const READ: &str = "etag, everview-cursor, everview-digest, everview-next, everview-position, \
                    everview-count, everview-errors, everview-left-out, everview-role, everview-slice, \
                    everview-user, everview-rights, everview-expires-in, everview-start, ratelimit, \
                    ratelimit-policy, everview-source, everview-stale, retry-after, www-authenticate";

/// An allowed origin or host name that is none.
#[derive(Debug)]
pub(crate) struct InvalidAllowed {
    pub(crate) expected: &'static str,
    pub(crate) found: String,
}

impl AllowedOrigins {
    /// Returns the names and origins as browsers write them.
    pub(crate) fn checked(&self) -> Result<Self, InvalidAllowed> {
        let is_host = |host: &str| !host.is_empty() && !host.contains(['/', '*', ',', ' ']);
        let refusal = |expected, found: &String| InvalidAllowed { expected, found: found.clone() };
        let hosts = self.hosts.iter().map(|host| {
            let name = if host.parse::<IpAddr>().is_ok() { host } else { name_of(host) };
            let name = (is_host(host) && is_host(name)).then(|| name.to_owned());
            name.ok_or_else(|| refusal("a host name such as shop.example for --allow-host", host))
        });
        let origins = self.origins.iter().map(|given| {
            let origin = given.trim_end_matches('/').to_ascii_lowercase();
            let usual_port = match origin.split_once("://") {
                Some(("http", host)) if is_host(host) => ":80",
                Some(("https", host)) if is_host(host) => ":443",
                // Apps and extensions have schemes of their own, and local files have `null`.
                Some((_, host)) if is_host(host) => "",
                _ if ["null", "file://"].contains(&given.as_str()) => return Ok(given.clone()),
                _ => {
                    let expected = "an origin such as https://shop.example for --allow-origin";
                    return Err(refusal(expected, given));
                }
            };
            Ok(origin.strip_suffix(usual_port).unwrap_or(&origin).to_owned())
        });
        let hosts = hosts.collect::<Result<_, _>>()?;
        Ok(Self { hosts, origins: origins.collect::<Result<_, _>>()? })
    }

    fn has_name(&self, name: &str) -> bool {
        self.hosts.iter().any(|known| known.eq_ignore_ascii_case(name))
    }

    fn has_host(&self, host: &str) -> bool {
        let name = name_of(host);
        // An address cannot be redirected to another machine, as a name can.
        name.eq_ignore_ascii_case("localhost")
            || name.to_ascii_lowercase().ends_with(".localhost")
            || name.parse::<IpAddr>().is_ok()
            || self.has_name(name)
    }

    /// Returns true if a page of this origin may send requests to this host name.
    fn has_origin(&self, origin: &str, host: &str) -> bool {
        let own = origin.split_once("://").is_some_and(|(_, name)| name.eq_ignore_ascii_case(host));
        own || self.origins.iter().any(|known| known.eq_ignore_ascii_case(origin))
    }

    /// Returns true if a page has sent a request to its own origin, where a proxy has passed it on
    /// to this host name.
    fn is_behind_proxy(&self, request: &Request, origin: &str, host: &str) -> bool {
        // No page can set this header. Browsers send it only with TLS or to `localhost`, so never
        // for a foreign name that resolves to the proxy.
        if let Some(site) = request.headers().get("sec-fetch-site") {
            return site == "same-origin";
        }
        let Some(route) = request.extensions().get::<MatchedPath>() else {
            // The files of the dashboard are no secret.
            return request.method() == Method::GET;
        };
        let name = origin.split_once("://").map_or("", |(_, host)| name_of(host));
        // A proxy may keep the name and drop the port. With another port, the page is another one.
        let has_other_port = name_of(host).eq_ignore_ascii_case(name) && host.len() != name.len();
        // The page may still be one at another port of that name, which shares all cookies anyway.
        let is_login = route.as_str() == "/login" && request.method() == Method::POST;
        self.has_name(name) && !has_other_port && (is_login || needs_preflight(request))
    }
}

/// Returns a host without its port.
fn name_of(host: &str) -> &str {
    // An IPv6 address is in brackets and contains colons.
    match host.strip_prefix('[') {
        Some(rest) => rest.split(']').next().unwrap_or_default(),
        None => host.split(':').next().unwrap_or_default(),
    }
}

/// Returns true if a browser sends this request to another origin only after the node has agreed.
/// `Authorization` proves nothing, since browsers and proxies may add it by themselves.
fn needs_preflight(request: &Request) -> bool {
    let kind = text(request.headers(), &header::CONTENT_TYPE).unwrap_or_default();
    let is_json = kind.split(';').next().is_some_and(|kind| kind.trim().ends_with("json"));
    match *request.method() {
        Method::PUT | Method::DELETE => true,
        Method::POST => is_json || request.headers().contains_key("idempotency-key"),
        _ => false,
    }
}

/// Refuses requests for foreign host names and from foreign pages. Tells browsers what is allowed.
pub(crate) async fn check(
    State((allowed, cluster)): State<(Arc<AllowedOrigins>, Option<Arc<Cluster>>)>,
    request: Request,
    next: Next,
) -> Response {
    // HTTP/2 has the host in the address instead of a header, and a request line may have so too.
    let authority = request.uri().authority().map(ToString::to_string);
    let host = text(request.headers(), &header::HOST).or(authority).unwrap_or_default();
    let origin = text(request.headers(), &header::ORIGIN);
    // Balancers probe in HTTP/1.0. A browser always names the host.
    let is_bare_probe = host.is_empty() && PROBES.contains(&request.uri().path());
    if !allowed.has_host(&host) && !is_bare_probe {
        let detail = format!(
            "the node does not accept requests for the host `{host}`: allow it with --allow-host"
        );
        return refuse(
            &request,
            Problem::new(StatusCode::MISDIRECTED_REQUEST, "host-unknown", detail),
        );
    }
    if request.method() == Method::OPTIONS
        && request.headers().contains_key("webhook-request-origin")
    {
        let detail = "the node does not take part in the handshake of CloudEvents webhooks: let a \
                      proxy answer it, and add the key as `Authorization`";
        let problem = Problem::new(StatusCode::METHOD_NOT_ALLOWED, "handshake-unknown", detail);
        return ([(header::ALLOW, "GET, POST")], refuse(&request, problem)).into_response();
    }
    let has_other_origins = !allowed.origins.is_empty() || cluster.is_some();
    let finish = |mut response: Response, origin: Option<&str>| {
        let is_cached = response.extensions().get::<PubliclyCached>().is_some();
        // A cache gives one copy to the pages of all origins, also if no page has asked for it.
        let origin = if is_cached { has_other_origins.then_some("*") } else { origin };
        if let Some(origin) = origin {
            allow(response.headers_mut(), origin);
        }
        guarded(response)
    };
    let Some(origin) = origin else { return finish(next.run(request).await, None) };
    // The dashboard of a lost node goes on with the others.
    let is_member = || cluster.is_some_and(|cluster| cluster.members().has_origin(&origin));
    if !allowed.has_origin(&origin, &host) && !is_member() {
        if allowed.is_behind_proxy(&request, &origin, &host) {
            // A page needs no permission to read a response of its own origin, so it gets none.
            return finish(next.run(request).await, None);
        }
        let detail = format!(
            "pages of {origin} may not send requests to this node: allow them with --allow-origin"
        );
        return refuse(&request, Problem::new(StatusCode::FORBIDDEN, "origin-refused", detail));
    }
    let response = if request.method() == Method::OPTIONS {
        preflight(request.headers())
    } else {
        next.run(request).await
    };
    finish(response, Some(&origin))
}

/// Returns a refusal. A body is not read, so the client is told not to use the connection again.
fn refuse(request: &Request, problem: Problem) -> Response {
    let close = (!request.body().is_end_stream()).then_some([(header::CONNECTION, "close")]);
    (close, problem).into_response()
}

/// Keeps browsers from guessing that the text of an event is a page, and caches from giving an
/// answer to others, or later.
fn guarded(mut response: Response) -> Response {
    let headers = response.headers_mut();
    headers.insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    headers.entry(header::CACHE_CONTROL).or_insert(HeaderValue::from_static("no-store"));
    response
}

/// Returns a header as text, or `?` if it is not text, which no allowed name equals.
fn text(headers: &HeaderMap, name: &HeaderName) -> Option<String> {
    headers.get(name).map(|value| value.to_str().unwrap_or("?").to_owned())
}

/// Returns the response to a browser that asks what an allowed page may send.
fn preflight(headers: &HeaderMap) -> Response {
    // No list could have them all: each attribute of an event may be a header.
    let sent = text(headers, &header::ACCESS_CONTROL_REQUEST_HEADERS).unwrap_or_default();
    let allowed = [
        (header::ACCESS_CONTROL_ALLOW_METHODS, "GET, POST, PUT, DELETE".into()),
        (header::ACCESS_CONTROL_ALLOW_HEADERS, sent),
        (header::ACCESS_CONTROL_MAX_AGE, "600".into()),
    ];
    (StatusCode::NO_CONTENT, allowed).into_response()
}

fn allow(headers: &mut HeaderMap, origin: &str) {
    let Ok(origin) = HeaderValue::from_str(origin) else { return };
    if origin != "*" {
        caching::add_vary(headers, "origin");
    }
    headers.insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, origin);
    headers.insert(header::ACCESS_CONTROL_EXPOSE_HEADERS, HeaderValue::from_static(READ));
}
