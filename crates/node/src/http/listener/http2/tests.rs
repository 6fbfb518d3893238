use axum::extract::Request;
use axum::routing::get;
use futures_util::{StreamExt as _, stream};
use http_body_util::BodyExt as _;
use hyper::body::Incoming;
use hyper::client::conn::http2::{self, SendRequest};
use hyper::{Response, StatusCode};
use hyper_util::rt::TokioExecutor;
use tokio::io::{AsyncWriteExt as _, DuplexStream, duplex};
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep};

use super::*;

const IDLE: Duration = Duration::from_millis(500);
const BLOCKED: Duration = Duration::from_secs(2);
const TIMEOUT: Duration = Duration::from_secs(20);
const LARGE_BYTES: usize = 1 << 20;

/// Returns the client's end of a connection, and the task that serves it.
fn listen(requests: &Arc<Semaphore>) -> (DuplexStream, JoinHandle<()>) {
    let endless = || stream::iter([Ok::<_, Infallible>("first")]).chain(stream::pending());
    let routes = Router::new()
        .route("/short", get(async || "ok"))
        .route("/large", get(async || vec![7; LARGE_BYTES]))
        .route("/endless", get(async move || Body::from_stream(endless())));
    let (near, far) = duplex(64 << 10);
    let limits = Http2Limits { requests: Arc::clone(requests), idle: IDLE, blocked: BLOCKED };
    let serving = tokio::spawn(async move {
        let (_running, mut stop) = watch::channel(());
        serve(far, routes, limits, &mut stop).await;
    });
    (near, serving)
}

fn places(count: usize) -> Arc<Semaphore> {
    Arc::new(Semaphore::new(count))
}

struct Client(SendRequest<Body>);

impl Client {
    async fn connect(stream: DuplexStream) -> Self {
        let mut builder = http2::Builder::new(TokioExecutor::new());
        let shaken = builder.initial_stream_window_size(64 << 10).handshake(TokioIo::new(stream));
        let (sender, connection) = shaken.await.unwrap();
        tokio::spawn(connection);
        Self(sender)
    }

    async fn get_with(&self, path: &str, header: &str) -> hyper::Result<Response<Incoming>> {
        let request = Request::get(format!("https://localhost{path}")).header("more", header);
        self.0.clone().send_request(request.body(Body::empty()).unwrap()).await
    }

    async fn get(&self, path: &str) -> Incoming {
        self.get_with(path, "").await.unwrap().into_body()
    }
}

#[tokio::test]
async fn a_connection_without_a_whole_request_ends() {
    let preface = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0";
    let half_headers = [&preface[..], b"\0\0\x09\x01\x04\0\0\0\x01\x82"].concat();
    for sent in [&b""[..], preface, &half_headers] {
        let (mut stream, serving) = listen(&places(0));
        let start = Instant::now();
        stream.write_all(sent).await.unwrap();

        timeout(TIMEOUT, serving).await.unwrap().unwrap();
        assert!(IDLE <= start.elapsed());
    }
}

#[tokio::test]
async fn a_connection_ends_when_it_is_idle_but_not_while_it_is_followed() {
    let (stream, mut serving) = listen(&places(9));
    let client = Client::connect(stream).await;
    let followed = client.get("/endless").await;
    assert!(timeout(BLOCKED + 2 * IDLE, &mut serving).await.is_err());
    assert_eq!(client.get("/short").await.collect().await.unwrap().to_bytes(), "ok");

    drop(followed);

    timeout(TIMEOUT, serving).await.unwrap().unwrap();
}

#[tokio::test]
async fn an_answer_ends_if_its_client_takes_nothing_and_a_slow_one_goes_on() {
    let client = Client::connect(listen(&places(9)).0).await;
    let unread = client.get("/large").await;
    let mut slow = client.get("/large").await;

    let mut bytes = 0;
    while let Some(frame) = slow.frame().await {
        bytes += frame.unwrap().into_data().unwrap().len();
        sleep(BLOCKED / 40).await;
    }

    assert_eq!(bytes, LARGE_BYTES);
    assert!(unread.collect().await.is_err());
}

#[tokio::test]
async fn further_requests_wait_but_not_the_first_of_a_connection() {
    let requests = places(1);
    let busy = Client::connect(listen(&requests).0).await;
    let _first = busy.get("/endless").await;
    let second = busy.get("/endless").await;
    assert!(timeout(IDLE, busy.get("/short")).await.is_err());

    let other = Client::connect(listen(&requests).0).await;
    assert!(timeout(TIMEOUT, other.get("/short")).await.is_ok());
    drop(second);
    assert!(timeout(TIMEOUT, busy.get("/short")).await.is_ok());
}

#[tokio::test]
async fn headers_are_limited() {
    let client = Client::connect(listen(&places(9)).0).await;
    let status =
        async |bytes| client.get_with("/short", &"a".repeat(bytes)).await.unwrap().status();

    assert_eq!(status(31 << 10).await, StatusCode::OK);
    assert_eq!(status(33 << 10).await, StatusCode::REQUEST_HEADER_FIELDS_TOO_LARGE);
}
