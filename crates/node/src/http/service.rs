//! The routes of a node as a tower service, for the router of a program.
//!
//! A request is handled on the node's runtime, and its response comes back through a channel, chunk
//! by chunk. So nothing on the program's executor holds the node: it can stop and close its log
//! while the program still has the service, or a response that nobody reads.

use std::convert::Infallible;
use std::sync::{Arc, Weak};
use std::task::{Context, Poll};
use std::{fmt, io};

use axum::body::{Body, HttpBody};
use axum::extract::{OriginalUri, Request};
use axum::http::{Method, header};
use axum::middleware::{from_fn, from_fn_with_state};
use axum::response::{IntoResponse as _, Redirect, Response};
use axum::routing::any;
use axum::{BoxError, Router};
use bytes::Bytes;
use futures_util::future::BoxFuture;
use futures_util::{StreamExt as _, stream};
use tokio::runtime::Handle;
use tokio::sync::{Semaphore, mpsc, oneshot};
use tower_service::Service;

use super::listener::{STOP_TIMEOUT, WRITE_TIMEOUT};
use super::middleware::cors;
use super::{AllowedOrigins, Problem, event_stream};
use crate::views::NodeStopped;

/// The maximum number of requests at once, event streams included. Further ones wait.
const MAX_REQUESTS: u16 = 15_000;

/// The routes of a node, for `Router::nest_service` or `Router::fallback_service` of axum.
///
/// `Running::service` returns it. It does not keep the node running, and
/// responds with 503 once that has stopped.
#[derive(Clone)]
pub struct NodeService {
    routes: Weak<Router>,
    routes_after_stop: Router,
    runtime: Handle,
    permits: Arc<Semaphore>,
}

/// The node's end of its [`NodeService`], which takes requests until this is dropped.
pub(crate) struct ServiceOwner {
    routes: Arc<Router>,
    pub(crate) service: NodeService,
}

impl ServiceOwner {
    pub(crate) fn new(routes: Router, allowed: AllowedOrigins, runtime: Handle) -> Self {
        let refuse = || async { Problem::from(NodeStopped) };
        let routes_after_stop = event_stream::FOLLOWED
            .into_iter()
            .fold(Router::new(), |routes, path| routes.route(path, any(refuse)))
            .fallback(refuse)
            .layer(from_fn(event_stream::refuse_by_event))
            .layer(from_fn_with_state((Arc::new(allowed), None), cors::check));
        let routes = Arc::new(routes);
        let permits = Arc::new(Semaphore::new(MAX_REQUESTS.into()));
        let service =
            NodeService { routes: Arc::downgrade(&routes), routes_after_stop, runtime, permits };
        Self { routes, service }
    }

    /// Refuses further requests, and lets the current ones finish.
    pub(crate) async fn stop(self) {
        drop(self.routes);
        let finished = self.service.permits.acquire_many(MAX_REQUESTS.into());
        // The rest is cut off when the runtime ends.
        if tokio::time::timeout(STOP_TIMEOUT, finished).await.is_err() {
            crate::platform::logging::warn!(
                "requests were cut off, since they did not finish in time for the stop"
            );
        }
    }
}

impl fmt::Debug for NodeService {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("NodeService").finish_non_exhaustive()
    }
}

impl<B> Service<Request<B>> for NodeService
where
    B: HttpBody<Data = Bytes, Error: Into<BoxError>> + Send + 'static,
{
    type Response = Response;
    type Error = Infallible;
    type Future = BoxFuture<'static, Result<Response, Infallible>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request<B>) -> Self::Future {
        Box::pin(self.clone().respond(request.map(Body::new)))
    }
}

impl NodeService {
    async fn respond(mut self, mut request: Request) -> Result<Response, Infallible> {
        if let Some(redirect) = redirect_to_slash(&request) {
            return Ok(redirect.into_response());
        }
        // Permissions go by the matched route and its parameters, to which the program's router
        // would add its prefix.
        request.extensions_mut().clear();
        // A stop waits for all permits, and a refusal must not queue behind it.
        let is_running = 0 < self.routes.strong_count();
        let permit = if is_running { self.permits.acquire_owned().await.ok() } else { None };
        let Some(mut routes) = self.routes.upgrade().map(Arc::unwrap_or_clone) else {
            return self.routes_after_stop.call(request).await;
        };
        let (mut sender, response) = oneshot::channel();
        let task = self.runtime.spawn(async move {
            let _permit = permit;
            tokio::select! {
                Ok(response) = routes.call(request) => relay(response, sender).await,
                () = sender.closed() => {}
            }
        });
        if let Ok(response) = response.await {
            return Ok(response);
        }
        match task.await {
            // The program treats it like a panic of its own handlers.
            Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
            _ => Ok(Problem::from(NodeStopped).into_response()),
        }
    }
}

/// Sends a response, and then its body as fast as the client reads it.
async fn relay(response: Response, sender: oneshot::Sender<Response>) {
    let (head, body) = response.into_parts();
    if body.is_end_stream() {
        return drop(sender.send(Response::from_parts(head, Body::empty())));
    }
    let (chunks, mut received) = mpsc::channel(1);
    let (complete, completed) = oneshot::channel();
    // A body that was cut off must not look complete.
    let ending = stream::once(completed).filter_map(|completed| async move {
        completed
            .err()
            .map(|_| Err(axum::Error::new(io::Error::from(io::ErrorKind::UnexpectedEof))))
    });
    let relayed = stream::poll_fn(move |context| received.poll_recv(context)).chain(ending);
    // If the client is gone, this closes `chunks`.
    drop(sender.send(Response::from_parts(head, Body::from_stream(relayed))));
    let mut body = std::pin::pin!(body.into_data_stream().take_until(chunks.closed()));
    while let Some(chunk) = body.next().await {
        if chunks.send_timeout(chunk, WRITE_TIMEOUT).await.is_err() {
            return;
        }
    }
    let _ = complete.send(());
}

/// Sends a browser from `/prefix` to `/prefix/`, since the dashboard's URLs are relative.
fn redirect_to_slash(request: &Request) -> Option<Redirect> {
    let accept = request.headers().get(header::ACCEPT)?.to_str().ok()?;
    if request.method() != Method::GET
        || request.uri().path() != "/"
        || !accept.contains("text/html")
    {
        return None;
    }
    let OriginalUri(url) = request.extensions().get()?;
    let prefix = url.path().rsplit('/').next().filter(|segment| !segment.is_empty())?;
    let query = url.query().map_or_default(|query| format!("?{query}"));
    Some(Redirect::temporary(&format!("./{prefix}/{query}")))
}
