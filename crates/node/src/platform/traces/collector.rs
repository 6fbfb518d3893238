//! The connection to a collector of spans. A call of gRPC is a post with five more bytes, so the
//! node's own client serves all protocols.

use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use axum::http::{HeaderValue, Request, Response, StatusCode, header};
use http_body_util::{BodyExt as _, Limited};
use opentelemetry_http::{Bytes, HttpClient, HttpError};
use reqwest::Client;
use tokio::runtime::{Builder, Runtime};
use tokio_rustls::rustls::ClientConfig;

use crate::platform::{http_client, logging};

/// The maximum number of bytes of a response.
const MAX_RESPONSE_BYTES: usize = 4 << 20;

/// The statuses of gRPC after which the specification lets a client try again.
const PASSING: [&str; 6] = ["1", "4", "10", "11", "14", "15"];

type PostResult = Result<Response<Bytes>, HttpError>;

#[derive(Debug)]
pub(super) struct OtlpCollector {
    client: Client,
    is_grpc: bool,
    is_failing: AtomicBool,
    /// The exporter calls on a thread without one.
    runtime: Runtime,
}

impl OtlpCollector {
    pub(super) fn new(mut tls: ClientConfig, is_grpc: bool, timeout: Duration) -> io::Result<Self> {
        tls.alpn_protocols = vec![if is_grpc { "h2" } else { "http/1.1" }.into()];
        let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build()?;
        let builder = http_client::builder(tls, http_client::ProxyPolicy::Direct).timeout(timeout);
        let builder = if is_grpc { builder.http2_prior_knowledge() } else { builder };
        let client = builder.build().map_err(io::Error::other)?;
        Ok(Self { client, is_grpc, is_failing: false.into(), runtime })
    }

    async fn post(&self, request: Request<Bytes>) -> PostResult {
        let request = if self.is_grpc { as_grpc(request)? } else { request };
        let response = self.client.execute(request.try_into()?).await?;
        let (mut about, body) = Response::<reqwest::Body>::from(response).into_parts();
        let body = Limited::new(body, MAX_RESPONSE_BYTES).collect().await?;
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

fn as_grpc(request: Request<Bytes>) -> Result<Request<Bytes>, HttpError> {
    let (mut about, message) = request.into_parts();
    let encoding = about.headers.remove(header::CONTENT_ENCODING);
    let is_packed = [encoding.is_some().into()];
    let length = u32::try_from(message.len())?;
    if let Some(encoding) = encoding {
        about.headers.insert("grpc-encoding", encoding);
    }
    about.headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("application/grpc"));
    about.headers.insert(header::TE, HeaderValue::from_static("trailers"));
    let body = [&is_packed[..], &length.to_be_bytes(), &message].concat();
    Ok(Request::from_parts(about, body.into()))
}

#[async_trait]
impl HttpClient for OtlpCollector {
    async fn send_bytes(&self, request: Request<Bytes>) -> PostResult {
        // The URL may have a key, and the exporter prints its errors.
        let response: PostResult = self
            .runtime
            .block_on(self.post(request))
            .map_err(|error| http_client::reason(&*error).into());
        let problem = match &response {
            Ok(response) if response.status().is_success() => None,
            Ok(response) => Some(format!("it answers {}", response.status())),
            Err(error) => Some(error.to_string()),
        };
        match (self.is_failing.swap(problem.is_some(), Ordering::Relaxed), problem) {
            (false, Some(problem)) => logging::warn!("the collector takes no traces: {problem}"),
            (true, None) => logging::info!("the collector takes traces again"),
            _ => {}
        }
        response
    }
}
