//! Refuses requests that the access file does not allow.

use std::convert::Infallible;
use std::future::ready;
use std::sync::Arc;

use axum::body::{Body, HttpBody as _};
use axum::extract::{FromRequestParts, MatchedPath, Request, State};
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderName, HeaderValue, StatusCode, header};
use axum::middleware::Next;
use axum::response::{Html, IntoResponse, Response};
use axum::{Extension, Form};
use everview_core::command::Command;
use everview_sync::client::check_token;
use everview_sync::wire::{
    EXPIRY_HEADER, NO_TAG, RIGHTS_HEADER, ROLE_HEADER, SLICE_HEADER, USER_HEADER,
};
use futures_util::StreamExt as _;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Deserialize;

use crate::auth::{
    AccessControl, AccessRefusal, BucketOutcome, Expiry, Identity, RequestTarget,
    RequiredPermission,
};
use crate::http::problem::DiscreetBody;
use crate::http::routes::{application, slice};
use crate::http::{Problem, event_stream};
use crate::node::{Node, RefusedRequest};
use crate::platform::file_watch::CHECK_INTERVAL;
use crate::slices::{AccessScope, Slice};

/// The cookie with the API key of a browser. Scripts cannot read it.
const COOKIE: &str = "everview";

/// How long a browser keeps it: 30 days.
const COOKIE_SECONDS: u32 = 30 * 86_400;

const LOGIN_PAGE: &str = include_str!("../login.html");

/// The text of the login page is all its own, so its style may be part of it. The hash is that of
/// its one script, which adds the part of the link after `#` to the form's URL: a node never
/// sees that part, and a browser keeps it across the redirect.
const LOGIN_POLICY: &str = "default-src 'none'; style-src 'unsafe-inline'; form-action 'self'; \
                            script-src 'sha256-s54FuBrH9nw5NRfjoWAtkBSXHDqqb4xDv8GB3Jm8j4Y='; \
                            frame-ancestors 'none'";

/// The rules for all requests.
#[derive(Debug, Clone)]
pub(crate) struct AccessGuard {
    /// None if there is no access file.
    pub(crate) access: Option<Arc<AccessControl>>,
    /// True if connections use TLS.
    pub(crate) is_encrypted: bool,
    /// The maximum number of the node's connections.
    pub(crate) max_connections: usize,
}

/// Marks a request that is allowed only because its view is public. Its handler has to see to it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct OnlyPublic;

/// The reason why a request did not reach its handler.
#[derive(Debug, Clone)]
struct GuardRefusal(String);

/// The name of the key or token of a request, if the node asks for one.
#[derive(Debug, Clone, Default)]
pub(crate) struct CallerName(pub(crate) Option<String>);

impl<S: Sync> FromRequestParts<S> for CallerName {
    type Rejection = Infallible;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Infallible> {
        Ok(parts.extensions.remove().unwrap_or_default())
    }
}

/// The owner of a request's key or token, if the node asks for one.
#[derive(Debug, Clone, Default)]
pub(crate) struct RequestSender(pub(crate) Option<Arc<Identity>>);

impl<S: Sync> FromRequestParts<S> for RequestSender {
    type Rejection = Infallible;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Infallible> {
        Ok(parts.extensions.remove().unwrap_or_default())
    }
}

impl RequestSender {
    /// Returns a command with the metadata `identity`, `role` and `claims`, as far as there are any.
    pub(crate) fn with_metadata(&self, command: Command) -> Command {
        let Some(sender) = &self.0 else { return command };
        let command =
            command.metadata("identity", &sender.name).metadata("role", sender.role_name());
        match sender.claims.as_deref() {
            Some(claims) => command.metadata("claims", claims),
            None => command,
        }
    }
}

/// True if the node asks for keys, and that of a request is missing or opens only some streams and
/// views.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct IsLimited(pub(crate) bool);

impl<S: Sync> FromRequestParts<S> for IsLimited {
    type Rejection = Infallible;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Infallible> {
        Ok(parts.extensions.remove().unwrap_or_default())
    }
}

/// True if the node asks for keys, and that of a request is not an operator's.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct NoOperator(pub(crate) bool);

impl<S: Sync> FromRequestParts<S> for NoOperator {
    type Rejection = Infallible;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Infallible> {
        Ok(parts.extensions.remove().unwrap_or_default())
    }
}

/// The sources of a slice, if a request is allowed only within that. Its handler has to see to it.
#[derive(Debug, Clone, Default)]
pub(crate) struct WithinScope(pub(crate) Option<AccessScope>);

impl<S: Sync> FromRequestParts<S> for WithinScope {
    type Rejection = Infallible;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Infallible> {
        Ok(parts.extensions.remove().unwrap_or_default())
    }
}

impl WithinScope {
    /// Returns the slice, if there is one.
    pub(crate) fn slice(self, node: &Node) -> Result<Option<Slice>, Problem> {
        self.0.map(|scope| slice::of(node, scope).inspect(Slice::note_login)).transpose()
    }
}

/// Returns the tag that keeps the idempotency keys of a user apart from those of all others.
pub(crate) fn tag_of(user: &str) -> String {
    blake3::hash(user.as_bytes()).to_hex()[..20].to_owned()
}

/// Returns the headers by which a client learns whose key it has, its permissions, and when it expires.
fn introduce(identity: &Identity) -> HeaderMap {
    let name = utf8_percent_encode(&identity.name, NON_ALPHANUMERIC).to_string();
    let tag = identity.scope().map(|scope| scope.user.as_deref().map_or(NO_TAG.into(), tag_of));
    let header = |(name, value): (_, Option<String>)| {
        Some((HeaderName::from_static(name), value?.try_into().ok()?))
    };
    let role = Some(identity.role_name().to_owned());
    let permissions = Some(tag_of(&format!("{:?}", identity.scope())));
    let expiry = Expiry::of(identity).map(|expiry| expiry.left().as_millis().to_string());
    [
        (USER_HEADER, Some(name)),
        (ROLE_HEADER, role),
        (SLICE_HEADER, tag),
        (RIGHTS_HEADER, permissions),
        (EXPIRY_HEADER, expiry),
    ]
    .into_iter()
    .filter_map(header)
    .collect()
}

/// Lets a request pass if there is no access file, or if it allows the request.
pub(crate) async fn check(
    State((AccessGuard { access, .. }, node)): State<(AccessGuard, Arc<Node>)>,
    route: Option<MatchedPath>,
    mut request: Request,
    next: Next,
) -> Response {
    let Some(access) = access else { return next.run(request).await };
    let has_body = !request.body().is_end_stream();
    let identity = match credential(request.headers()) {
        Some(credential) => access.authenticate(credential).await,
        None => Err(AccessRefusal::Missing),
    };
    let by = identity.as_ref().ok().map(|identity| identity.name.clone());
    let method =
        ["GET", "POST", "PUT", "DELETE"].into_iter().find(|name| request.method() == *name);
    request.extensions_mut().insert(CallerName(by.clone()));
    let is_limited = identity.as_ref().map_or(true, Identity::is_limited);
    request.extensions_mut().insert(IsLimited(is_limited));
    request.extensions_mut().insert(NoOperator(!identity.as_ref().is_ok_and(Identity::operates)));
    // Caches may keep the files of the dashboard.
    let introduction = identity.as_ref().ok().filter(|_| route.is_some()).map(introduce);
    let url = request.uri().clone();
    let mut response = check_with(access, &node, identity, route.as_ref(), request, next).await;
    response.headers_mut().extend(introduction.unwrap_or_default());
    if is_limited && let Some(DiscreetBody(body)) = response.extensions_mut().remove() {
        response.headers_mut().remove(header::CONTENT_LENGTH);
        *response.body_mut() = body.into();
    }
    let status @ (401 | 403 | 429) = response.status().as_u16() else { return response };
    let route = route.as_ref().map_or("/", MatchedPath::as_str);
    // Strangers must not push the commands of users out of the list.
    if let (Some(user), Some(GuardRefusal(reason))) = (&by, response.extensions_mut().remove())
        && route == "/commands/{type}"
    {
        application::note_refused(&node, &url, user, reason);
    }
    let route = format!("{} {route}", method.unwrap_or("OTHER"));
    node.audit.count(RefusedRequest { by, route, status });
    if has_body {
        // The body was not read, so the connection cannot be used again.
        response.headers_mut().insert(header::CONNECTION, HeaderValue::from_static("close"));
    }
    response
}

async fn check_with(
    access: Arc<AccessControl>,
    node: &Node,
    identity: Result<Identity, AccessRefusal>,
    route: Option<&MatchedPath>,
    mut request: Request,
    next: Next,
) -> Response {
    let path = request.uri().path();
    let Some(route) = route else {
        // The files of the dashboard are no secret, but its start page would find nothing.
        let is_start = matches!(path, "/" | "/index.html");
        // A client asks it first for what is there, and needs the reason and the pause.
        let is_client = event_stream::is_accepted(request.headers());
        return match identity {
            Err(refusal) if is_start && is_client && refusal != AccessRefusal::Missing => {
                refuse(&refusal)
            }
            Err(refusal) if is_start => login_page(&refusal),
            _ => next.run(request).await,
        };
    };
    let (permission, target) =
        match RequiredPermission::of(request.method(), route.as_str(), request.uri()) {
            Some(RequiredPermission::Nothing) => return next.run(request).await,
            Some(RequiredPermission::Permission(permission, target)) => (permission, target),
            None => return refuse(&AccessRefusal::Closed),
        };
    let is_public = matches!(&target, RequestTarget::View(view) if node.views.state().public_views.contains(view));
    // An outdated cookie of the dashboard must not close a public page.
    if is_public && identity.is_err() && bearer(request.headers()).is_none() {
        let taken = access.take_for_visitor();
        if !taken.is_allowed {
            return too_many(taken);
        }
        request.extensions_mut().insert(OnlyPublic);
        return next.run(request).await;
    }
    let checked = identity.and_then(|identity| {
        let scope = identity.check(permission, &target);
        if is_public && !matches!(scope, Ok(None)) {
            request.extensions_mut().insert(OnlyPublic);
        } else {
            request.extensions_mut().insert(WithinScope(scope?));
        }
        Ok(identity)
    });
    let identity = match checked {
        Ok(identity) => Arc::new(identity),
        Err(refusal) => return refuse(&refusal),
    };
    let taken = access.take(&identity, permission).await;
    if let Some(taken) = taken.filter(|taken| !taken.is_allowed) {
        let reason = GuardRefusal("the sender has passed their rate limit".into());
        return (Extension(reason), with_rate(too_many(taken), taken)).into_response();
    }
    request.extensions_mut().insert(RequestSender(Some(Arc::clone(&identity))));
    let response = while_allowed(next.run(request).await, access, identity);
    match taken {
        Some(taken) => with_rate(response, taken),
        None => response,
    }
}

/// Returns true if there is an access file, and a request has no key or a limited one.
pub(crate) async fn is_limited(access: Option<&AccessControl>, headers: &HeaderMap) -> bool {
    let (Some(access), Some(credential)) = (access, credential(headers)) else {
        return access.is_some();
    };
    access.authenticate(credential).await.as_ref().map_or(true, Identity::is_limited)
}

fn header_texts(headers: &HeaderMap, name: HeaderName) -> impl Iterator<Item = &str> {
    headers.get_all(name).into_iter().filter_map(|value| value.to_str().ok())
}

fn bearer(headers: &HeaderMap) -> Option<&str> {
    let (scheme, value) = header_texts(headers, header::AUTHORIZATION).next()?.split_once(' ')?;
    scheme.eq_ignore_ascii_case("bearer").then(|| value.trim())
}

/// Returns the key or token of a request.
pub(crate) fn credential(headers: &HeaderMap) -> Option<&str> {
    // In HTTP/2, each cookie may be a header of its own.
    let cookies = header_texts(headers, header::COOKIE).flat_map(|cookies| cookies.split(';'));
    let mut cookies = cookies.filter_map(|cookie| cookie.trim().split_once('='));
    bearer(headers).or_else(|| cookies.find(|(name, _)| *name == COOKIE).map(|(_, value)| value))
}

/// Ends a stream of events when its token expires, and soon after its reader lost the right to it in
/// another way.
fn while_allowed(
    response: Response,
    access: Arc<AccessControl>,
    identity: Arc<Identity>,
) -> Response {
    let kind = response.headers().get(header::CONTENT_TYPE);
    if kind.is_none_or(|kind| kind != "text/event-stream") {
        return response;
    }
    response.map(|body| {
        let expiry = Expiry::of(&identity);
        let ended = async move {
            while access.knows(&identity) {
                let delay =
                    expiry.map_or(CHECK_INTERVAL, |expiry| expiry.left().min(CHECK_INTERVAL));
                tokio::time::sleep(delay).await;
            }
        };
        // A timer may be late, so each part also asks the clock.
        let is_in_time = move || expiry.is_none_or(|expiry| !expiry.left().is_zero());
        let parts = body.into_data_stream().take_while(move |_| ready(is_in_time()));
        Body::from_stream(parts.take_until(Box::pin(ended)))
    })
}

fn refuse(refusal: &AccessRefusal) -> Response {
    let (status, code) = match refusal {
        AccessRefusal::IssuerAway => (StatusCode::SERVICE_UNAVAILABLE, "issuer-unreachable"),
        AccessRefusal::Missing
        | AccessRefusal::UnknownKey
        | AccessRefusal::Token(_)
        | AccessRefusal::UnknownSigner => (StatusCode::UNAUTHORIZED, "identity-unknown"),
        AccessRefusal::Role { .. }
        | AccessRefusal::Elsewhere { .. }
        | AccessRefusal::EmptyLists { .. }
        | AccessRefusal::OnlySlice { .. }
        | AccessRefusal::Closed => (StatusCode::FORBIDDEN, "not-allowed"),
    };
    let mut response =
        Problem::new(status, code, refusal.to_string()).for_limited(None).into_response();
    response.extensions_mut().insert(GuardRefusal(refusal.to_string()));
    if status == StatusCode::UNAUTHORIZED {
        let scheme = HeaderValue::from_static("Bearer");
        response.headers_mut().insert(header::WWW_AUTHENTICATE, scheme);
    }
    response
}

fn too_many(taken: BucketOutcome) -> Response {
    let detail = format!(
        "expected at most {} requests a second, found more: try again in {} s",
        taken.rate, taken.wait
    );
    let problem = Problem::new(StatusCode::TOO_MANY_REQUESTS, "too-many-requests", detail);
    let mut response = problem.into_response();
    response.headers_mut().insert(header::RETRY_AFTER, HeaderValue::from(taken.wait));
    response
}

/// Adds the fields by which a client can slow down in time.
fn with_rate(mut response: Response, taken: BucketOutcome) -> Response {
    let BucketOutcome { rate, left, wait, .. } = taken;
    let fields = [
        ("ratelimit-policy", format!("\"requests\";q={rate};w=1")),
        ("ratelimit", format!("\"requests\";r={left};t={wait}")),
    ];
    for (name, value) in fields {
        if let Ok(value) = HeaderValue::from_str(&value) {
            response.headers_mut().insert(name, value);
        }
    }
    response
}

fn login_page(refusal: &AccessRefusal) -> Response {
    let (status, problem) = match refusal {
        AccessRefusal::Missing => (StatusCode::OK, ""),
        AccessRefusal::UnknownKey => (StatusCode::UNAUTHORIZED, "This node does not know the key."),
        AccessRefusal::IssuerAway => {
            (StatusCode::SERVICE_UNAVAILABLE, "The login service is away.")
        }
        _ => (StatusCode::UNAUTHORIZED, "The token is not valid, or has expired."),
    };
    login_form(status, problem)
}

/// Returns the login page. `problem` becomes HTML, so it must not repeat any input.
fn login_form(status: StatusCode, problem: &str) -> Response {
    let about = [
        (header::CONTENT_SECURITY_POLICY, LOGIN_POLICY),
        (header::CACHE_CONTROL, "no-store"),
        // With `no-referrer`, the form would not say which page it comes from, and be refused.
        (header::REFERRER_POLICY, "same-origin"),
    ];
    (status, about, Html(LOGIN_PAGE.replace("PROBLEM", problem))).into_response()
}

/// The form of the login page.
#[derive(Deserialize)]
pub(crate) struct LoginForm {
    key: String,
}

/// Stores the key in a cookie, so that the dashboard can send it.
pub(crate) async fn login(
    Extension(AccessGuard { access, is_encrypted, .. }): Extension<AccessGuard>,
    headers: HeaderMap,
    Form(LoginForm { key }): Form<LoginForm>,
) -> Response {
    let Some(access) = access else {
        return Problem::not_found("this node needs no login").into_response();
    };
    let key = key.trim();
    if let Err(error) = check_token(key) {
        return login_form(StatusCode::UNAUTHORIZED, &format!("This is no key: {error}."));
    }
    if let Err(refusal) = access.authenticate(key).await {
        return login_page(&refusal);
    }
    let secure = if is_encrypted || came_by_tls(&headers) { "; Secure" } else { "" };
    // `Strict`: pages of other sites cannot use the cookie. Without a `Path`, it holds for the path
    // under which a proxy has the node, and for no other application there.
    let cookie =
        format!("{COOKIE}={key}; HttpOnly; SameSite=Strict; Max-Age={COOKIE_SECONDS}{secure}");
    match HeaderValue::from_str(&cookie) {
        Ok(cookie) => {
            let start = HeaderValue::from_static("./");
            let headers = [(header::SET_COOKIE, cookie), (header::LOCATION, start)];
            (StatusCode::SEE_OTHER, headers).into_response()
        }
        Err(_) => login_page(&AccessRefusal::UnknownKey),
    }
}

/// Deletes the cookie. The key itself stays valid.
pub(crate) async fn logout() -> Response {
    let cookie = format!("{COOKIE}=; HttpOnly; SameSite=Strict; Max-Age=0");
    (StatusCode::NO_CONTENT, [(header::SET_COOKIE, cookie)]).into_response()
}

/// Returns true if the browser or a proxy says that the request began with TLS. Whoever says so
/// falsely only loses their own cookie.
fn came_by_tls(headers: &HeaderMap) -> bool {
    let signs =
        [("origin", "https://"), ("x-forwarded-proto", "https"), ("forwarded", "proto=https")];
    signs.into_iter().any(|(name, sign)| {
        let mut values = headers.get_all(name).iter().filter_map(|value| value.to_str().ok());
        values.any(|value| value.replace('"', "").to_ascii_lowercase().contains(sign))
    })
}
