//! Sends spans to a collector, as the `OTEL_` variables say. The SDK reads those that are not here.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use std::{env, io};

use axum::http::{HeaderMap, Uri};
use opentelemetry::propagation::TextMapPropagator as _;
use opentelemetry::{Context, KeyValue, global};
use opentelemetry_otlp::{Protocol, SpanExporter, WithExportConfig as _, WithHttpConfig as _};
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::trace::SdkTracerProvider;
use percent_encoding::percent_decode_str;

use super::TRACER;
use super::collector::OtlpCollector;
use crate::platform::logging;
use crate::platform::tls::{Certificate, TrustStore, client};

/// How long a collector may take to answer, unless a variable says otherwise.
const TIMEOUT: Duration = Duration::from_secs(10);

/// The path to which gRPC sends spans.
const GRPC_PATH: &str = "/opentelemetry.proto.collector.trace.v1.TraceService/Export";

/// The export of spans. Dropping this sends the remaining ones.
#[derive(Debug)]
pub struct TraceExport(SdkTracerProvider);

impl TraceExport {
    /// Starts sending. Returns none if the variables name no collector, or turn traces off.
    ///
    /// # Errors
    ///
    /// When the address of the collector or a certificate cannot be used.
    pub fn start() -> io::Result<Option<Self>> {
        if !is_wanted() {
            return Ok(None);
        }
        if let Some(names) = choices("OTEL_PROPAGATORS", &["tracecontext", "baggage", "none"]) {
            IS_CONTINUED.store(names.contains(&"tracecontext"), Ordering::Relaxed);
        }
        let protocols = ["http/protobuf", "http/json", "grpc"];
        let chosen = |name: String| choices(&name, &protocols)?.first().copied();
        let protocol = of_exporter("PROTOCOL").into_iter().find_map(chosen);
        let is_grpc = protocol == Some("grpc");
        let address = address(is_grpc)?;
        let timeout = match setting("TIMEOUT").map(|text| text.parse::<u32>()) {
            // No limit, by the specification.
            Some(Ok(0)) => Duration::from_hours(24),
            Some(Ok(millis)) => Duration::from_millis(millis.into()),
            Some(Err(_)) => {
                logging::warn!("OTEL_EXPORTER_OTLP_TIMEOUT is ignored: expected milliseconds");
                TIMEOUT
            }
            None => TIMEOUT,
        };
        let own = setting("CLIENT_CERTIFICATE").zip(setting("CLIENT_KEY"));
        let own = own.map(|(file, key)| Certificate::open(PathBuf::from(file), PathBuf::from(key)));
        let tls = own.transpose().and_then(|own| {
            let file = setting("CERTIFICATE");
            let trust = file.map_or_else(
                || Ok(TrustStore::system_and_public()),
                |file| TrustStore::read(Path::new(&file)),
            )?;
            client::with_trust(trust.into(), own, false)
        });
        let collector = OtlpCollector::new(tls.map_err(io::Error::other)?, is_grpc, timeout)?;
        let encoding =
            if protocol == Some("http/json") { Protocol::HttpJson } else { Protocol::HttpBinary };
        let exporter = SpanExporter::builder().with_http().with_http_client(collector);
        let exporter =
            exporter.with_protocol(encoding).with_endpoint(address).with_timeout(timeout);
        let provider = SdkTracerProvider::builder()
            .with_batch_exporter(exporter.build().map_err(io::Error::other)?)
            .with_resource(resource())
            .build();
        global::set_tracer_provider(provider.clone());
        Ok(Some(Self(provider)))
    }
}

impl Drop for TraceExport {
    fn drop(&mut self) {
        // An unreachable collector must not keep the node from stopping.
        let _ = self.0.shutdown();
    }
}

/// Returns the value of a variable. An empty one counts as not set.
fn variable(name: &str) -> Option<String> {
    env::var(name).ok().map(|value| value.trim().to_owned()).filter(|value| !value.is_empty())
}

/// Returns the two variables for a setting of the exporter, of which the first takes precedence.
fn of_exporter(name: &str) -> [String; 2] {
    [format!("OTEL_EXPORTER_OTLP_TRACES_{name}"), format!("OTEL_EXPORTER_OTLP_{name}")]
}

fn setting(name: &str) -> Option<String> {
    of_exporter(name).iter().find_map(|name| variable(name))
}

/// Returns the known words in a variable, and warns of others. Returns none if it has no known one.
fn choices(name: &str, known: &[&'static str]) -> Option<Vec<&'static str>> {
    let choose = |word: &str| {
        let found = known.iter().copied().find(|known| known.eq_ignore_ascii_case(word.trim()));
        if found.is_none() {
            logging::warn!("`{word}` in {name} is ignored: expected {}", known.join(" or "));
        }
        found
    };
    let found: Vec<_> = variable(name)?.split(',').filter_map(choose).collect();
    Some(found).filter(|found| !found.is_empty())
}

fn is_wanted() -> bool {
    if choices("OTEL_SDK_DISABLED", &["true", "false"]).is_some_and(|it| it == ["true"]) {
        return false;
    }
    // Metrics are at /metrics, and lines on standard error.
    choices("OTEL_METRICS_EXPORTER", &["none", "prometheus"]);
    choices("OTEL_LOGS_EXPORTER", &["none", "console"]);
    match choices("OTEL_TRACES_EXPORTER", &["otlp", "none"]) {
        Some(exporters) => exporters.contains(&"otlp"),
        None => setting("ENDPOINT").is_some(),
    }
}

/// Returns the address to which spans are posted.
fn address(is_grpc: bool) -> io::Result<String> {
    let [own, general] = of_exporter("ENDPOINT").map(|name| variable(&name));
    let address = if is_grpc {
        let mut address = own.or(general).unwrap_or_else(|| "http://localhost:4317".into());
        if !address.contains("://") {
            let is_insecure = setting("INSECURE").is_some_and(|it| it.eq_ignore_ascii_case("true"));
            address.insert_str(0, if is_insecure { "http://" } else { "https://" });
        }
        [address.trim_end_matches('/'), GRPC_PATH].concat()
    } else {
        let general = general.as_deref().unwrap_or("http://localhost:4318");
        own.unwrap_or_else(|| [general.trim_end_matches('/'), "/v1/traces"].concat())
    };
    let is_usable = |uri: Uri| {
        matches!(uri.scheme_str(), Some("http" | "https"))
            && uri.authority().is_some_and(|it| !it.as_str().contains('@'))
    };
    if address.parse().is_ok_and(is_usable) {
        return Ok(address);
    }
    Err(io::Error::other(
        "expected a URL of HTTP or HTTPS in OTEL_EXPORTER_OTLP_ENDPOINT; a password belongs in \
         OTEL_EXPORTER_OTLP_HEADERS",
    ))
}

/// Returns the attributes of all spans. The SDK would not decode their values.
fn resource() -> Resource {
    let decoded = |text: &str| percent_decode_str(text.trim()).decode_utf8_lossy().into_owned();
    let given = variable("OTEL_RESOURCE_ATTRIBUTES").unwrap_or_default();
    let given = given.split(',').filter_map(|pair| pair.split_once('='));
    let given = given.map(|(name, value)| KeyValue::new(decoded(name), decoded(value)));
    let named = variable("OTEL_SERVICE_NAME").map(|name| KeyValue::new("service.name", name));
    let own = Resource::builder().with_service_name(TRACER);
    own.with_attributes(given).with_attributes(named).build()
}

/// False if `OTEL_PROPAGATORS` says that `traceparent` is ignored.
static IS_CONTINUED: AtomicBool = AtomicBool::new(true);

/// Returns the trace that a request names, or an empty one.
pub(super) fn context_of_sender(headers: &HeaderMap) -> Context {
    if IS_CONTINUED.load(Ordering::Relaxed) {
        let headers = opentelemetry_http::HeaderExtractor(headers);
        return opentelemetry_sdk::propagation::TraceContextPropagator::new().extract(&headers);
    }
    Context::new()
}
