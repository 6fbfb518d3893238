//! Passes a write on to the node that takes it, if its client would not survive a redirect.
//!
//! On the way to another address, clients drop their key and their cookies, and browsers no longer
//! name the origin of the page.

use std::error::Error;
use std::io;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use axum::body::{Body, to_bytes};
use axum::extract::{Request, State};
use axum::http::request::Parts;
use axum::http::{HeaderName, Method, StatusCode, Uri, header};
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};
use bytes::Bytes;
use http_body_util::Full;
use hyper::client::conn::http1;
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::{self, pki_types::ServerName};

use super::Problem;
use super::problem::Leader;
use crate::cluster::{Cluster, Mode, SharedLog};
use crate::logging;
use crate::logging::printable;
use crate::node::Node;
use crate::tls::{Certificate, CertificateError, client};
use crate::writer::ClusterJob;

/// The headers that a redirect loses.
const LOST: [HeaderName; 3] = [header::AUTHORIZATION, header::COOKIE, header::ORIGIN];

/// The beginnings of the names of the headers that belong to a write. The others are about its way
/// to this node.
const PASSED: [&str; 7] =
    ["authorization", "cookie", "content-type", "idempotency-key", "if-", "ce-", "trace"];

/// Marks a request that was passed on, so that it never goes round in a circle.
pub(super) const FORWARDED: &str = "everview-forwarded";

/// How long it may take to connect, and to get the answer. A leader gives up after about 10 s.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
const ANSWER_TIMEOUT: Duration = Duration::from_secs(30);

/// How long a write is tried again after a failure. The lease of a lost leader ends within it.
const PATIENCE: Duration = Duration::from_secs(2);
const PAUSE: Duration = Duration::from_millis(50);

/// The largest answer, in bytes. That to a batch has a number for each event.
const MAX_ANSWER_BYTES: usize = 16 << 20;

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

/// Why a write got no answer from the other node.
enum Failure {
    /// It was not sent, because the node does not listen.
    Down(String),
    /// It was not sent, and waiting does not help.
    Unfit(String),
    /// It may have been done.
    Unanswered(String),
}

/// Answers a write with the answer of the node that takes it, instead of a redirect.
pub(super) async fn forward(
    State((forwarder, node)): State<(Arc<Forwarder>, Arc<Node>)>,
    request: Request,
    next: Next,
) -> Response {
    let redirects = |cluster: &&Cluster| {
        request.method() == Method::POST
            && LOST.iter().any(|name| request.headers().contains_key(name))
            && !request.headers().contains_key(FORWARDED)
            && cluster.members().mode != Mode::ActiveActive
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
    let mut first_failure = None;
    loop {
        let own = next.clone().run(Request::from_parts(about.clone(), body.clone().into())).await;
        let Some(Leader(leader)) = own.extensions().get::<Leader>().cloned() else { return own };
        let sent = tokio::select! {
            sent = forwarder.send(&leader, &about, body.clone()) => sent,
            () = replaced(cluster, &leader) => Err(Failure::Unanswered("it is silent".into())),
        };
        let is_patient = first_failure.get_or_insert_with(Instant::now).elapsed() < PATIENCE;
        match sent {
            Ok(answer) if answer.status() != StatusCode::TEMPORARY_REDIRECT => {
                if answer.status().is_success() {
                    // The client may read here next. The write is done even if this fails.
                    let _ = node.writer.in_cluster(ClusterJob::CatchUp).await;
                }
                return answer;
            }
            Ok(_) | Err(Failure::Down(_)) if is_patient => {}
            Err(Failure::Unanswered(_)) if is_patient && may_repeat => {}
            Ok(_) => return own,
            Err(Failure::Down(reason) | Failure::Unfit(reason)) => {
                forwarder.print(&leader, &reason);
                return own;
            }
            Err(Failure::Unanswered(reason)) => {
                let detail = format!(
                    "{leader} got the write, and did not answer: {reason}. Send it again with the \
                     same key or ids"
                );
                return Problem::new(StatusCode::SERVICE_UNAVAILABLE, "leader-silent", detail)
                    .into_response();
            }
        }
        sleep(PAUSE).await;
    }
}

/// Waits until the node at an address has fallen silent, and another one takes the writes.
async fn replaced(cluster: &Cluster, address: &str) {
    while !cluster.members().is_replaced(address, Instant::now()) {
        sleep(PAUSE).await;
    }
}

impl Forwarder {
    /// Creates the way for a node with this certificate, if it has one.
    pub(crate) fn new(
        own: Option<Arc<Certificate>>,
        settings: Option<&SharedLog>,
    ) -> Result<Self, CertificateError> {
        let (trusted, shown) = settings.map(SharedLog::files_for_nodes).unwrap_or_default();
        // They are read again for each write, which would be too late to find a mistake.
        client::config_for_nodes(trusted.as_deref(), None, shown.as_deref())?;
        Ok(Self { own, trusted, shown, printed: Mutex::default() })
    }

    /// Sends a request to a node. Each has a new connection, since the failure of an old one would
    /// leave open whether the request has arrived.
    async fn send(&self, node: &str, about: &Parts, body: Bytes) -> Result<Response, Failure> {
        let unfit = |error: &dyn Error| Failure::Unfit(error.to_string());
        let path = about.uri.path_and_query().map_or("/", |path| path.as_str());
        let address: Uri = format!("{node}{path}").parse().map_err(|error| unfit(&error))?;
        let is_encrypted = address.scheme_str() == Some("https");
        if self.own.is_some() && !is_encrypted {
            return Err(Failure::Unfit("keys would travel without TLS".into()));
        }
        let mut request = Request::post(address.path_and_query().map_or("/", |path| path.as_str()))
            .header(header::HOST, address.authority().map_or("", |host| host.as_str()))
            .header(header::CONNECTION, "close")
            .header(FORWARDED, "1");
        for (name, value) in &about.headers {
            if PASSED.iter().any(|passed| name.as_str().starts_with(passed)) {
                request = request.header(name, value);
            }
        }
        let request = request.body(Full::new(body)).map_err(|error| unfit(&error))?;

        let host = address.host().unwrap_or_default().trim_matches(['[', ']']);
        let port = address.port_u16().unwrap_or(if is_encrypted { 443 } else { 80 });
        let stream = connected(TcpStream::connect((host, port))).await?;
        // An error means that the node is gone, which the request will show.
        let _ = stream.set_nodelay(true);
        if !is_encrypted {
            return exchange(stream, request).await;
        }
        let config = client::config_for_nodes(
            self.trusted.as_deref(),
            self.own.clone(),
            self.shown.as_deref(),
        );
        let tls = TlsConnector::from(Arc::new(config.map_err(|error| unfit(&error))?));
        let name = ServerName::try_from(host.to_owned()).map_err(|error| unfit(&error))?;
        exchange(connected(tls.connect(name, stream)).await?, request).await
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

async fn connected<S>(connecting: impl Future<Output = io::Result<S>>) -> Result<S, Failure> {
    match timeout(CONNECT_TIMEOUT, connecting).await {
        Ok(Ok(stream)) => Ok(stream),
        Ok(Err(error)) => Err(tls_refusal(&error).unwrap_or(Failure::Down(error.to_string()))),
        Err(_) => Err(Failure::Down(format!("no connection within {CONNECT_TIMEOUT:?}"))),
    }
}

/// Returns a failure if an error says that one of the nodes does not accept the other's certificate.
fn tls_refusal(error: &(dyn Error + 'static)) -> Option<Failure> {
    let mut causes = std::iter::successors(Some(error), |&error| error.source());
    let error =
        causes.find_map(|error| error.downcast_ref::<io::Error>()?.get_ref()?.downcast_ref())?;
    matches!(error, rustls::Error::InvalidCertificate(_) | rustls::Error::AlertReceived(_))
        .then(|| Failure::Unfit(error.to_string()))
}

/// Sends a request, and returns its whole answer.
async fn exchange(
    stream: impl AsyncRead + AsyncWrite + Unpin,
    request: Request<Full<Bytes>>,
) -> Result<Response, Failure> {
    let exchange = async {
        let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await?;
        let answer = async {
            let (mut about, body) = sender.send_request(request).await?.into_parts();
            about.headers.remove(header::CONNECTION);
            let body = to_bytes(Body::new(body), MAX_ANSWER_BYTES).await?;
            Ok::<_, Box<dyn Error + Send + Sync>>((about.status, about.headers, body))
        };
        // The answer has the errors of the connection too.
        tokio::join!(answer, connection).0
    };
    match timeout(ANSWER_TIMEOUT, exchange).await {
        Ok(Ok(answer)) => Ok(answer.into_response()),
        // In TLS 1.3, a client learns only after its request that its certificate is refused.
        Ok(Err(error)) => {
            Err(tls_refusal(&*error).unwrap_or(Failure::Unanswered(error.to_string())))
        }
        Err(_) => Err(Failure::Unanswered(format!("{ANSWER_TIMEOUT:?} have passed"))),
    }
}
