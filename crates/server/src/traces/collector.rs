//! The connection to a collector of spans. A call of gRPC is a post with five more bytes, so one
//! client serves all protocols, with the node's own TLS.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use axum::http::{HeaderValue, Request, Response, StatusCode, header};
use http_body_util::{BodyExt as _, Full, Limited};
use hyper::client::conn::{http1, http2};
use hyper_util::rt::{TokioExecutor, TokioIo};
use opentelemetry_http::{Bytes, HttpClient, HttpError};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::runtime::{Builder, Runtime};
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::ClientConfig;
use tokio_rustls::rustls::pki_types::ServerName;

use crate::logging;

/// The most bytes of an answer.
const ANSWER_BYTES: usize = 4 << 20;

/// The statuses of gRPC after which the specification lets a client try again.
const PASSING: [&str; 6] = ["1", "4", "10", "11", "14", "15"];

type Posted = Result<Response<Bytes>, HttpError>;

#[derive(Debug)]
pub(super) struct Collector {
    tls: Arc<ClientConfig>,
    is_grpc: bool,
    timeout: Duration,
    is_failing: AtomicBool,
    /// The exporter calls on a thread without one.
    runtime: Runtime,
}

impl Collector {
    pub(super) fn new(mut tls: ClientConfig, is_grpc: bool, timeout: Duration) -> io::Result<Self> {
        tls.alpn_protocols = vec![if is_grpc { "h2" } else { "http/1.1" }.into()];
        let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build()?;
        Ok(Self { tls: tls.into(), is_grpc, timeout, is_failing: false.into(), runtime })
    }

    async fn post(&self, request: Request<Bytes>) -> Posted {
        let address = request.uri();
        let host = address.host().unwrap_or_default().trim_matches(['[', ']']).to_owned();
        let is_encrypted = address.scheme_str() == Some("https");
        let port = address.port_u16().unwrap_or(if is_encrypted { 443 } else { 80 });
        let stream = TcpStream::connect((&*host, port)).await?;
        if !is_encrypted {
            return self.exchange(stream, request).await;
        }
        let tls = TlsConnector::from(Arc::clone(&self.tls));
        self.exchange(tls.connect(ServerName::try_from(host)?, stream).await?, request).await
    }

    async fn exchange(
        &self,
        stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
        request: Request<Bytes>,
    ) -> Posted {
        let stream = TokioIo::new(stream);
        // The answer has the errors of the connection too.
        let answer = if self.is_grpc {
            let (mut sender, connection) = http2::handshake(TokioExecutor::new(), stream).await?;
            tokio::spawn(connection);
            sender.send_request(as_grpc(request)?).await?
        } else {
            let (mut sender, connection) = http1::handshake(stream).await?;
            tokio::spawn(connection);
            sender.send_request(as_http1(request)?).await?
        };
        let (mut about, body) = answer.into_parts();
        let body = Limited::new(body, ANSWER_BYTES).collect().await?;
        if !self.is_grpc || !about.status.is_success() {
            return Ok(Response::from_parts(about, body.to_bytes()));
        }
        let status = body.trailers().unwrap_or(&about.headers).get("grpc-status");
        about.status = match status.and_then(|status| status.to_str().ok()) {
            Some("0") => StatusCode::OK,
            Some("7" | "16") => StatusCode::UNAUTHORIZED,
            Some(status) if PASSING.contains(&status) => StatusCode::SERVICE_UNAVAILABLE,
            _ => StatusCode::BAD_REQUEST,
        };
        Ok(Response::from_parts(about, Bytes::new()))
    }
}

fn as_http1(mut request: Request<Bytes>) -> Result<Request<Full<Bytes>>, HttpError> {
    let address = std::mem::take(request.uri_mut());
    let host = address.authority().map_or("", |host| host.as_str());
    request.headers_mut().insert(header::HOST, host.parse()?);
    *request.uri_mut() = address.path_and_query().map_or("/", |path| path.as_str()).parse()?;
    Ok(request.map(Full::new))
}

fn as_grpc(request: Request<Bytes>) -> Result<Request<Full<Bytes>>, HttpError> {
    let (mut about, message) = request.into_parts();
    let encoding = about.headers.remove(header::CONTENT_ENCODING);
    let (is_packed, length) = ([encoding.is_some().into()], u32::try_from(message.len())?);
    if let Some(encoding) = encoding {
        about.headers.insert("grpc-encoding", encoding);
    }
    about.headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("application/grpc"));
    about.headers.insert(header::TE, HeaderValue::from_static("trailers"));
    let body = [&is_packed[..], &length.to_be_bytes(), &message].concat();
    Ok(Request::from_parts(about, body.into()))
}

#[async_trait]
impl HttpClient for Collector {
    async fn send_bytes(&self, request: Request<Bytes>) -> Posted {
        let posting = async { tokio::time::timeout(self.timeout, self.post(request)).await };
        let answer = self.runtime.block_on(posting).unwrap_or_else(|late| Err(late.into()));
        let problem = match &answer {
            Ok(answer) if answer.status().is_success() => None,
            Ok(answer) => Some(format!("it answers {}", answer.status())),
            Err(error) => Some(error.to_string()),
        };
        match (self.is_failing.swap(problem.is_some(), Ordering::Relaxed), problem) {
            (false, Some(problem)) => logging::warn!("the collector takes no traces: {problem}"),
            (true, None) => logging::info!("the collector takes traces again"),
            _ => {}
        }
        answer
    }
}
