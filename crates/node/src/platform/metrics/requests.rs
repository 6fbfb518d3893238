//! Counts requests, and logs those that fail or are slow.
//!
//! A line has the pattern of the address and the code of the error. The address itself and the
//! error's sentence may have names of streams and values of events.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use axum::http::{Method, StatusCode};
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::registry::Registry;

use crate::platform::logging::{self, LogRateLimiter};

/// A request is slow if its response takes longer to begin.
const SLOW: Duration = Duration::from_secs(1);

/// The lines about one kind of failure that are written at once.
const BURST: u32 = 3;

/// The statuses that are counted from zero. Prometheus misses the first step of a new series.
const STATUSES: [u16; 14] = [400, 401, 403, 404, 409, 412, 413, 421, 422, 429, 500, 503, 504, 507];

/// A request whose response has begun.
#[derive(Debug)]
pub(crate) struct ServedRequest<'a> {
    pub(crate) method: &'a Method,
    pub(crate) route: &'a str,
    pub(crate) status: StatusCode,
    /// The code of its error.
    pub(crate) code: Option<&'static str>,
    pub(crate) took: Duration,
}

/// The status and the code of an error.
type FailureKind = (u16, Option<&'static str>);

#[derive(Debug, Default)]
pub(crate) struct RequestMetrics {
    all: Counter,
    slow: Counter,
    stale: Counter,
    failed: Family<[(&'static str, u16); 1], Counter>,
    /// Each kind has its own, so that a flood of one hides no other.
    limiters: Mutex<BTreeMap<FailureKind, LogRateLimiter>>,
}

impl RequestMetrics {
    pub(crate) fn record(
        &self,
        &ServedRequest { method, route, status, code, took }: &ServedRequest<'_>,
    ) {
        let status = status.as_u16();
        let ms = u64::try_from(took.as_millis()).unwrap_or(u64::MAX);
        // A client may make up a method.
        let method =
            if method.as_str().len() <= "OPTIONS".len() { method.as_str() } else { "OTHER" };
        tracing::debug!(method, route, status, code, ms, "a request was answered");
        self.all.inc();
        if SLOW <= took {
            self.slow.inc();
            logging::warn!(method, route, status, ms, "a request was slow");
        }
        // A probe that learns that the node is not ready has not failed.
        if status < 400 || matches!(route, "/readyz" | "/trafficz") {
            return;
        }
        self.failed.get_or_create(&[("status", status)]).inc();
        self.stale.inc_by((code == Some("row-stale")).into());
        // Conflicts and rejections are responses like any other, and browsers ask for all sorts of
        // files.
        if status == 412 || code == Some("command-rejected") || (status, method) == (404, "GET") {
            return;
        }
        let mut limiters = self.limiters();
        let limiter = limiters.entry((status, code)).or_insert(LogRateLimiter::new(BURST));
        let Some(left_out) = limiter.admit(Instant::now()) else { return };
        drop(limiters);
        let left_out = (0 < left_out).then_some(left_out);
        let summary = match (status, method, route) {
            (500.., ..) => "a request has failed",
            (_, "POST", "/events" | "/streams/{stream}/events") => "events were refused",
            (_, "POST", "/commands/{type}") => "a command was refused",
            _ => "a request was refused",
        };
        logging::unpaced!(WARN, method, route, status, code, left_out, "{summary}");
    }

    /// Logs the numbers of failures that have had no line, as at the end of a flood.
    pub(crate) fn log_suppressed(&self) {
        let now = Instant::now();
        let take_suppressed = |(kind, limiter): (&FailureKind, &mut LogRateLimiter)| {
            Some((*kind, limiter.take_suppressed(now)?))
        };
        let suppressed: Vec<_> = self.limiters().iter_mut().filter_map(take_suppressed).collect();
        for ((status, code), left_out) in suppressed {
            logging::unpaced!(WARN, status, code, left_out, "more requests got this answer");
        }
    }

    fn limiters(&self) -> MutexGuard<'_, BTreeMap<FailureKind, LogRateLimiter>> {
        self.limiters.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn register(&self, registry: &mut Registry) {
        for status in STATUSES {
            drop(self.failed.get_or_create(&[("status", status)]));
        }
        registry.register("requests", "Requests that were answered", self.all.clone());
        registry.register("slow_requests", "Answers that took over a second", self.slow.clone());
        registry.register("stale_commands", "Commands that met a stale row", self.stale.clone());
        registry.register("failed_requests", "Answers with an error", self.failed.clone());
    }
}
