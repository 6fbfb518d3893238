//! Passes a write on to the node that takes it, if its client would not survive a redirect.
//!
//! On the way to another URL, clients drop their key and their cookies, and browsers no longer
//! name the origin of the page. Behind a proxy, they may not reach that URL at all.

use std::error::Error;
use std::io;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use axum::body::{Body, to_bytes};
use axum::extract::{Request, State};
use axum::http::request::Parts;
use axum::http::uri::Authority;
use axum::http::{HeaderName, Method, StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};
use bytes::Bytes;
use reqwest::Url;
use tokio::time::sleep;
use tokio_rustls::rustls;

use crate::cluster::{Cluster, Mode, SharedLog};
use crate::http::Problem;
use crate::http::problem::LeaderUrl;
use crate::node::Node;
use crate::platform::logging::printable;
use crate::platform::tls::client::config_for_nodes;
use crate::platform::tls::{Certificate, CertificateError};
use crate::platform::{http_client, logging};
use crate::writer::ClusterJob;

/// The headers that a redirect loses.
const LOST: [HeaderName; 3] = [header::AUTHORIZATION, header::COOKIE, header::ORIGIN];

/// The headers that proxies add.
const OF_PROXIES: [&str; 6] =
    ["forwarded", "via", "x-forwarded-for", "x-forwarded-host", "x-forwarded-proto", "x-real-ip"];

/// The beginnings of the names of the headers that belong to a write. The others are about its way
/// to this node.
const PASSED: [&str; 7] =
    ["authorization", "cookie", "content-type", "idempotency-key", "if-", "ce-", "trace"];

/// Marks a request that was passed on, so that it never goes round in a circle.
pub(crate) const FORWARDED: &str = "everview-forwarded";

/// How long it may take to connect, and to get the response. A leader gives up after about 10 s.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);

/// How long a write is tried again after a failure. The lease of a lost leader ends within it.
const TIMEOUT: Duration = Duration::from_secs(2);
const RETRY_DELAY: Duration = Duration::from_millis(50);

/// The largest response, in bytes. That to a batch has a number for each event.
const MAX_RESPONSE_BYTES: usize = 16 << 20;

/// The way from this node to the others.
#[derive(Debug)]
pub(crate) struct Forwarder {
    own: Option<Arc<Certificate>>,
    /// The file with the certificates of the other nodes, if there is one.
    trusted: Option<PathBuf>,
    /// The files of the certificate that the other nodes are shown, if it is not this node's own.
    shown: Option<Vec<PathBuf>>,
    /// The last reason that was printed why a write was not passed on.
    printed: Mutex<String>,
}

/// Why a write got no response from the other node.
enum ForwardFailure {
    /// It was not sent, because the node does not listen.
    Down(String),
    /// It was not sent, and waiting does not help.
    Unfit(String),
    /// It may have been done.
    NoResponse(String),
}

/// Answers a write with the response of the node that takes it, instead of a redirect.
pub(crate) async fn forward(
    State((forwarder, node)): State<(Arc<Forwarder>, Arc<Node>)>,
    request: Request,
    next: Next,
) -> Response {
    let redirects = |cluster: &&Cluster| {
        request.method() == Method::POST
            && !request.headers().contains_key(FORWARDED)
            && cluster.members().mode != Mode::ActiveActive
            && (LOST.iter().any(|name| request.headers().contains_key(name))
                || came_through_proxy(&request, cluster))
    };
    let Some(cluster) = node.cluster.as_deref().filter(redirects) else {
        return next.run(request).await;
    };
    let (about, body) = request.into_parts();
    // The body is in memory already.
    let body = to_bytes(body, usize::MAX).await.unwrap_or_default();
    // Events have ids, so only a command without a key could be done twice.
    let may_repeat = !about.uri.path().starts_with("/commands/")
        || about.headers.contains_key("idempotency-key");
    let mut first_failure: Option<(String, Instant)> = None;
    loop {
        let own = next.clone().run(Request::from_parts(about.clone(), body.clone().into())).await;
        let Some(LeaderUrl(leader)) = own.extensions().get::<LeaderUrl>().cloned() else {
            return own;
        };
        let sent = tokio::select! {
            sent = forwarder.send(&leader, &about, body.clone()) => sent,
            () = replaced(cluster, &leader) => Err(ForwardFailure::NoResponse("it is silent".into())),
        };
        // The wait for the store or for a new leader does not count against that one.
        first_failure.take_if(|(failed, _)| *failed != leader);
        let (_, failed_at) = first_failure.get_or_insert_with(|| (leader.clone(), Instant::now()));
        let has_time_left = failed_at.elapsed() < TIMEOUT;
        match sent {
            Ok(response) if response.status() != StatusCode::TEMPORARY_REDIRECT => {
                if response.status().is_success() {
                    // The client may read here next. The write is done even if this fails.
                    let _ = node.writer.in_cluster(ClusterJob::CatchUp).await;
                }
                return response;
            }
            Ok(_) | Err(ForwardFailure::Down(_)) if has_time_left => {}
            Err(ForwardFailure::NoResponse(_)) if has_time_left && may_repeat => {}
            Ok(_) => return own,
            Err(ForwardFailure::Down(reason) | ForwardFailure::Unfit(reason)) => {
                forwarder.print(&leader, &reason);
                return own;
            }
            Err(ForwardFailure::NoResponse(reason)) => {
                let detail = format!(
                    "{leader} got the write, and did not answer: {reason}. Send it again with the \
                     same key or ids"
                );
                return Problem::new(StatusCode::SERVICE_UNAVAILABLE, "leader-silent", detail)
                    .into_response();
            }
        }
        sleep(RETRY_DELAY).await;
    }
}

/// Returns true if a request has the header of a proxy, or names another host than the URL of this node. A
/// balancer of TCP adds no header.
fn came_through_proxy(request: &Request, cluster: &Cluster) -> bool {
    let headers = request.headers();
    let host = headers.get(header::HOST).and_then(|host| host.to_str().ok());
    let host = host.or_else(|| request.uri().authority().map(Authority::as_str));
    let own = cluster.members().own.address.as_deref().and_then(|url| Url::parse(url).ok());
    OF_PROXIES.iter().any(|name| headers.contains_key(*name))
        || matches!((host, own), (Some(host), Some(own)) if !host.eq_ignore_ascii_case(own.authority()))
}

/// Waits until the node at a URL has fallen silent, and another one takes the writes.
async fn replaced(cluster: &Cluster, address: &str) {
    while !cluster.members().is_replaced(address, Instant::now()) {
        sleep(RETRY_DELAY).await;
    }
}

impl Forwarder {
    /// Creates the way for a node with this certificate, if it has one.
    pub(crate) fn new(
        own: Option<Arc<Certificate>>,
        settings: Option<&SharedLog>,
    ) -> Result<Self, CertificateError> {
        let (trusted, shown) = settings.map_or_default(SharedLog::files_for_nodes);
        // They are read again for each write, which would be too late to find a mistake.
        config_for_nodes(trusted.as_deref(), None, shown.as_deref())?;
        Ok(Self { own, trusted, shown, printed: Mutex::default() })
    }

    /// Repeats a request without a body at another node, and returns the body of a successful response.
    pub(crate) async fn repeat(&self, node: &str, about: &Parts) -> Option<Bytes> {
        let sent =
            tokio::time::timeout(CONNECT_TIMEOUT, self.send(node, about, Bytes::new())).await;
        let response = sent.ok()?.ok().filter(|response| response.status().is_success())?;
        to_bytes(response.into_body(), MAX_RESPONSE_BYTES).await.ok()
    }

    /// Sends a request to a node. Each has a new connection, since the failure of an old one would
    /// leave open whether the request has arrived.
    async fn send(
        &self,
        node: &str,
        about: &Parts,
        body: Bytes,
    ) -> Result<Response, ForwardFailure> {
        let unfit = |error: &dyn Error| ForwardFailure::Unfit(error.to_string());
        let path = about.uri.path_and_query().map_or("/", |path| path.as_str());
        let url = Url::parse(&format!("{node}{path}")).map_err(|error| unfit(&error))?;
        if self.own.is_some() && url.scheme() != "https" {
            return Err(ForwardFailure::Unfit("keys would travel without TLS".into()));
        }
        // A stream named `..` would make it another route.
        if url.path().split('/').count() < about.uri.path().split('/').count() {
            return Err(ForwardFailure::Unfit("a URL cannot have its path".into()));
        }
        let tls =
            config_for_nodes(self.trusted.as_deref(), self.own.clone(), self.shown.as_deref());
        let builder = http_client::builder(
            tls.map_err(|error| unfit(&error))?,
            http_client::ProxyPolicy::Direct,
        );
        let client = builder.connect_timeout(CONNECT_TIMEOUT).timeout(RESPONSE_TIMEOUT).build();
        let mut request = client
            .map_err(|error| unfit(&error))?
            .request(about.method.clone(), url)
            .header(header::CONNECTION, "close")
            .header(FORWARDED, "1");
        for (name, value) in &about.headers {
            if PASSED.iter().any(|passed| name.as_str().starts_with(passed)) {
                request = request.header(name, value);
            }
        }
        let response = request.body(body).send().await.map_err(|error| failure(&error))?;
        let (mut about, body) = Response::<reqwest::Body>::from(response).into_parts();
        about.headers.remove(header::CONNECTION);
        let body = to_bytes(Body::new(body), MAX_RESPONSE_BYTES).await;
        let body = body.map_err(|error| ForwardFailure::NoResponse(http_client::reason(&error)))?;
        Ok((about.status, about.headers, body).into_response())
    }

    fn print(&self, node: &str, reason: &str) {
        let line = format!(
            "writes are redirected instead of passed on to {node}: {reason}. Check its \
             --advertise, and --node-trust here"
        );
        let mut printed = self.printed.lock().unwrap_or_else(PoisonError::into_inner);
        if *printed != line {
            logging::warn!("{}", printable(&line));
            *printed = line;
        }
    }
}

fn failure(error: &reqwest::Error) -> ForwardFailure {
    // In TLS 1.3, a client learns only after its request that its certificate is refused.
    match tls_refusal(error) {
        Some(refusal) => ForwardFailure::Unfit(refusal.to_string()),
        None if error.is_connect() => ForwardFailure::Down(http_client::reason(error)),
        None => ForwardFailure::NoResponse(http_client::reason(error)),
    }
}

/// Returns the cause of an error if one of the nodes does not accept the other's certificate.
fn tls_refusal<'e>(error: &'e (dyn Error + 'static)) -> Option<&'e rustls::Error> {
    // The source of an `io::Error` is not the error inside it, but that one's source.
    let cause = |&error: &&'e (dyn Error + 'static)| match error.downcast_ref::<io::Error>() {
        Some(error) => error.get_ref().map(|inner| inner as &dyn Error),
        None => error.source(),
    };
    let error = std::iter::successors(Some(error), cause).find_map(|error| error.downcast_ref())?;
    matches!(error, rustls::Error::InvalidCertificate(_) | rustls::Error::AlertReceived(_))
        .then_some(error)
}
