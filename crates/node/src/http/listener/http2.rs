//! Serves a connection in HTTP/2, with the limits that HTTP/1.1 has by its nature.
//!
//! One connection carries many requests. So the library neither ends an idle connection, nor sees a
//! client that reads nothing of one response, nor limits the requests of all connections.

use std::convert::Infallible;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use axum::Router;
use axum::body::{Body, HttpBody};
use bytes::Bytes;
use hyper::body::{Frame, SizeHint};
use hyper::rt::Executor;
use hyper::server::conn::http2::Builder;
use hyper::service::{Service as _, service_fn};
use hyper_util::rt::TokioIo;
use hyper_util::service::TowerToHyperService;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, watch};
use tokio::time::timeout;

use super::MAX_HEADER_BYTES;

/// The maximum number of requests at once in a connection. Browsers open no more.
const MAX_STREAMS: u32 = 256;

/// The maximum number of bytes of one request, and of all in a connection, that may arrive before
/// they are read. Bodies that wait for memory then leave room for those that have it.
const STREAM_WINDOW: u32 = 256 << 10;
const CONNECTION_WINDOW: u32 = 8 << 20;

/// The maximum number of bytes of a response that are handed on at a time, so that a slow client
/// shows progress.
const CHUNK_BYTES: usize = 32 << 10;

tokio::task_local! {
    /// Whether the response of this task waits until its client takes a chunk.
    static IS_BLOCKED: watch::Sender<bool>;
}

/// The limits that all connections share.
#[derive(Debug, Clone)]
pub(super) struct Http2Limits {
    /// One permit for each request beside the first of its connection. Further ones wait.
    pub(super) requests: Arc<Semaphore>,
    /// How long a connection may have no request.
    pub(super) idle: Duration,
    /// How long a client may take nothing of a response.
    pub(super) blocked: Duration,
}

/// Serves the requests of a connection until it ends, is idle, or `stop` changes.
pub(super) async fn serve(
    stream: impl AsyncRead + AsyncWrite + Unpin,
    routes: Router,
    Http2Limits { requests, idle, blocked }: Http2Limits,
    stop: &mut watch::Receiver<()>,
) {
    let routes = TowerToHyperService::new(routes);
    let first = Arc::new(Semaphore::new(1));
    let service = service_fn(move |request| {
        let response = routes.call(request);
        let first = first.clone();
        let others = requests.clone();
        async move {
            let place = tokio::select! {
                biased;
                place = first.acquire_owned() => place.ok(),
                place = others.acquire_owned() => place.ok(),
            };
            let chunked = |body| ChunkedBody { body, rest: Bytes::new(), _place: place };
            Ok::<_, Infallible>(response.await?.map(chunked))
        }
    });
    let (running, mut counts) = watch::channel(None);
    let mut builder = Builder::new(StreamExecutor { running, blocked });
    builder
        .max_header_list_size(MAX_HEADER_BYTES.into())
        .max_concurrent_streams(MAX_STREAMS)
        .initial_stream_window_size(STREAM_WINDOW)
        .initial_connection_window_size(CONNECTION_WINDOW)
        .max_send_buf_size(2 * CHUNK_BYTES);
    let mut connection = pin!(builder.serve_connection(TokioIo::new(stream), service));
    let is_unused = |count: &Option<usize>| count.unwrap_or(0) == 0;
    tokio::select! {
        // An error means that the client is gone.
        _ = connection.as_mut() => return,
        () = lasts(&mut counts, is_unused, idle) => {}
        _ = stop.changed() => {}
    }
    connection.as_mut().graceful_shutdown();
    // The end of the last response may still be on its way.
    let rest = if counts.borrow().is_some() { blocked } else { Duration::ZERO };
    let _ = timeout(rest, connection).await;
}

/// Waits until a value has met a condition for some time, without a change.
async fn lasts<T>(values: &mut watch::Receiver<T>, is_met: impl Fn(&T) -> bool, time: Duration) {
    while values.wait_for(&is_met).await.is_ok() && timeout(time, values.changed()).await.is_ok() {}
}

/// Runs each request of a connection as a task, and ends those whose client takes nothing.
#[derive(Clone)]
struct StreamExecutor {
    /// The number of tasks. None before the first.
    running: watch::Sender<Option<usize>>,
    blocked: Duration,
}

impl<F: Future<Output = ()> + Send + 'static> Executor<F> for StreamExecutor {
    fn execute(&self, stream: F) {
        let Self { running, blocked } = self.clone();
        running.send_modify(|count| *count = Some(count.unwrap_or(0) + 1));
        tokio::spawn(async move {
            let (is_blocked, mut states) = watch::channel(false);
            // Dropping a stream resets it.
            tokio::select! {
                biased;
                () = IS_BLOCKED.scope(is_blocked, stream) => {}
                () = lasts(&mut states, |is_blocked| *is_blocked, blocked) => {}
            }
            running.send_modify(|count| *count = count.map(|count| count - 1));
        });
    }
}

/// The body of a response. The library asks for a chunk when it has room for the one before.
struct ChunkedBody {
    body: Body,
    rest: Bytes,
    _place: Option<OwnedSemaphorePermit>,
}

impl ChunkedBody {
    fn poll_chunk(
        &mut self,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Bytes, axum::Error>>> {
        while self.rest.is_empty() {
            let Some(frame) = ready!(Pin::new(&mut self.body).poll_frame(context)?) else {
                return Poll::Ready(None);
            };
            // No response has trailers.
            self.rest = frame.into_data().unwrap_or_default();
        }
        Poll::Ready(Some(Ok(self.rest.split_to(self.rest.len().min(CHUNK_BYTES)))))
    }
}

impl HttpBody for ChunkedBody {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        let chunk = self.poll_chunk(context);
        // Only `StreamExecutor` runs this, so the value is there.
        let _ = IS_BLOCKED.try_with(|is_blocked| {
            is_blocked.send_if_modified(|was| std::mem::replace(was, chunk.is_ready()) || *was)
        });
        chunk.map_ok(Frame::data)
    }

    fn is_end_stream(&self) -> bool {
        self.rest.is_empty() && self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        let exact = self.body.size_hint().exact();
        exact.map_or_else(SizeHint::new, |size| SizeHint::with_exact(size + self.rest.len() as u64))
    }
}

#[cfg(test)]
mod tests;
