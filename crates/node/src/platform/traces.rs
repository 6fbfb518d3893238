//! `OpenTelemetry` traces of requests, of writing their events and of folding them.
//!
//! Spans go to the tracer provider of the program. Without one they cost almost nothing.

#[cfg(feature = "otlp")]
mod collector;
#[cfg(feature = "otlp")]
mod export;

use axum::extract::Request;
use axum::middleware::Next;
use axum::response::Response;
use opentelemetry::trace::{FutureExt as _, SpanKind, Status, TraceContextExt as _, Tracer as _};
use opentelemetry::{Context, KeyValue, global};

#[cfg(feature = "otlp")]
pub use export::TraceExport;

const TRACER: &str = "everview";

/// Traces a request. If it has a `traceparent`, the span joins that trace.
pub(crate) async fn request(
    scheme: &'static str,
    route: &str,
    request: Request,
    next: Next,
) -> Response {
    let name = format!("{} {route}", request.method());
    #[cfg(feature = "otlp")]
    let sender = export::context_of_sender(request.headers());
    #[cfg(not(feature = "otlp"))]
    let sender = Context::new();
    let tracer = global::tracer(TRACER);
    let span = tracer.span_builder(name).with_kind(SpanKind::Server);
    let context = sender.with_span(span.start_with_context(&tracer, &sender));
    if context.span().is_recording() {
        context.span().set_attributes([
            KeyValue::new("http.request.method", request.method().to_string()),
            KeyValue::new("http.route", route.to_owned()),
            // The real path has names of streams, which no erasure could take out of a collector.
            KeyValue::new("url.path", route.to_owned()),
            KeyValue::new("url.scheme", scheme),
        ]);
    }
    let response = next.run(request).with_context(context.clone()).await;
    let status = i64::from(response.status().as_u16());
    context.span().set_attribute(KeyValue::new("http.response.status_code", status));
    if response.status().is_server_error() {
        context.span().set_status(Status::error(""));
    }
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
