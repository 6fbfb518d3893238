//! `OpenTelemetry` traces of requests, of writing their events and of folding them.
//!
//! Spans go to the tracer provider of the program. Without one they cost almost nothing.

use std::env;
use std::io;
use std::time::Duration;

use async_trait::async_trait;
use axum::extract::{MatchedPath, Request};
use axum::middleware::Next;
use axum::response::Response;
use opentelemetry::propagation::TextMapPropagator as _;
use opentelemetry::trace::{FutureExt as _, SpanKind, TraceContextExt as _, Tracer as _};
use opentelemetry::{Context, KeyValue, global};
use opentelemetry_http::hyper::HyperClient;
use opentelemetry_http::{Bytes, HeaderExtractor, HttpClient, HttpError};
use opentelemetry_otlp::{SpanExporter, WithHttpConfig as _};
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::propagation::TraceContextPropagator;
use opentelemetry_sdk::trace::SdkTracerProvider;
use tokio::runtime::{self, Runtime};

const TRACER: &str = "everview";

/// The environment variables that name a collector. If neither is set, nothing is sent.
const ENDPOINTS: [&str; 2] = ["OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "OTEL_EXPORTER_OTLP_ENDPOINT"];

/// How long a collector may take to answer.
const EXPORT_TIMEOUT: Duration = Duration::from_secs(10);

/// Traces a request. If it has a `traceparent`, the span joins that trace.
pub(crate) async fn request(request: Request, next: Next) -> Response {
    let path = request.extensions().get::<MatchedPath>().map_or("page", MatchedPath::as_str);
    let name = format!("{} {path}", request.method());
    let sender = TraceContextPropagator::new().extract(&HeaderExtractor(request.headers()));
    let tracer = global::tracer(TRACER);
    let span = tracer.span_builder(name).with_kind(SpanKind::Server);
    let context = sender.with_span(span.start_with_context(&tracer, &sender));
    let response = next.run(request).with_context(context.clone()).await;
    let status = i64::from(response.status().as_u16());
    context.span().set_attribute(KeyValue::new("http.response.status_code", status));
    // The events of the request may keep the context longer than the response takes.
    context.span().end();
    response
}

/// Spans that begin and end together, each in the trace of another request.
#[derive(Debug, Default)]
pub(crate) struct Spans(Vec<Context>);

impl Spans {
    /// Begins a span below `parent`, if that trace is recorded.
    pub(crate) fn begin(&mut self, name: &'static str, parent: &Context) {
        if parent.span().span_context().is_sampled() {
            let span = global::tracer(TRACER).start_with_context(name, parent);
            self.0.push(parent.with_span(span));
        }
    }

    /// Begins a span below each of these spans.
    pub(crate) fn begin_below(&self, name: &'static str) -> Self {
        let mut below = Self::default();
        self.0.iter().for_each(|parent| below.begin(name, parent));
        below
    }

    /// Ends all spans.
    pub(crate) fn end(&self) {
        self.0.iter().for_each(|context| context.span().end());
    }
}

/// Sends spans to the collector that the environment names.
#[derive(Debug)]
pub(crate) struct Export(SdkTracerProvider);

impl Export {
    /// Starts sending. Returns None if no collector is named.
    ///
    /// # Errors
    ///
    /// When the settings are invalid.
    pub(crate) fn start() -> io::Result<Option<Self>> {
        if ENDPOINTS.iter().all(|name| env::var_os(name).is_none()) {
            return Ok(None);
        }
        let exporter = SpanExporter::builder().with_http().with_http_client(Client::new()?).build();
        let exporter = exporter.map_err(io::Error::other)?;
        let mut resource = Resource::builder();
        if env::var_os("OTEL_SERVICE_NAME").is_none() {
            resource = resource.with_service_name(TRACER);
        }
        let provider = SdkTracerProvider::builder()
            .with_batch_exporter(exporter)
            .with_resource(resource.build())
            .build();
        global::set_tracer_provider(provider.clone());
        Ok(Some(Self(provider)))
    }

    /// Sends the remaining spans and stops.
    pub(crate) fn stop(self) {
        // An unreachable collector must not keep the node from stopping.
        let _ = self.0.shutdown();
    }
}

/// The HTTP client for spans. The exporter calls it on a thread without a runtime, so it has its
/// own.
#[derive(Debug)]
struct Client {
    http: HyperClient,
    runtime: Runtime,
}

impl Client {
    fn new() -> io::Result<Self> {
        let runtime =
            runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build()?;
        Ok(Self { http: HyperClient::with_default_connector(EXPORT_TIMEOUT, None), runtime })
    }
}

#[async_trait]
impl HttpClient for Client {
    async fn send_bytes(
        &self,
        request: axum::http::Request<Bytes>,
    ) -> Result<axum::http::Response<Bytes>, HttpError> {
        let http = self.http.clone();
        self.runtime.spawn(async move { http.send_bytes(request).await }).await?
    }
}
