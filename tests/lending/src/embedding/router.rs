//! The routes of a node in the router of a program.

use std::io::{Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::path::PathBuf;

use axum::Router;
use everview::Selection;
use everview::prelude::*;
use everview::server::{Running, ServeError};
use jsonwebtoken::{EncodingKey, Header};
use seats::Seat;
use serde_json::json;
use tempfile::TempDir;
use tokio::net::TcpListener;
use tokio::task::spawn_blocking;
use tokio::time::timeout;
use ureq::http::Request;

use super::{TIMEOUT, book, send, server};

const SECRET: &str = "a secret of these tests, with enough bytes";

pub(super) fn access_file(folder: &TempDir) -> PathBuf {
    let file = folder.path().join("access.toml");
    let tokens = "[tokens]\nissuer = 'tests'\naudience = 'seats'\nalgorithm = 'HS256'\nkeys = 'secret'\n\
         roles = { user = 'user', viewer = 'viewer', writer = 'writer', operator = 'operator', admin = 'admin' }";
    std::fs::write(folder.path().join("secret"), SECRET).unwrap();
    std::fs::write(&file, tokens).unwrap();
    file
}

fn token(role: &str) -> String {
    let claims = json!({ "sub": "ann", "role": role, "iss": "tests", "aud": "seats", "exp": 4_000_000_000_u64 });
    let key = EncodingKey::from_secret(SECRET.as_bytes()).unwrap();
    jsonwebtoken::encode(&Header::default(), &claims, &key).unwrap()
}

/// Serves a node at the root and under `/{city}/theatre`. Its handlers must not get that parameter.
async fn mount(node: &Running) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let service = node.service(address).unwrap();
    let router = Router::new().nest_service("/{city}/theatre", service.clone());
    tokio::spawn(axum::serve(listener, router.fallback_service(service)).into_future());
    address
}

#[tokio::test(flavor = "multi_thread")]
async fn a_mounted_node_responds_and_refuses_as_at_its_own_port() {
    let folder = TempDir::new().unwrap();
    let node = server(&folder).access(access_file(&folder)).start().unwrap();
    node.everview().dispatch(book("A1")).unwrap();
    let address = mount(&node).await;
    let viewer = format!("Bearer {}", token("viewer"));
    let viewer = ("authorization", &*viewer);

    for (method, path, (name, value), status) in [
        ("GET", "/streams/A1/events", viewer, 200),
        ("HEAD", "/definitions", viewer, 200),
        ("GET", "/views/unknown", viewer, 404),
        ("GET", "/reactions", viewer, 403),
        ("POST", "/commands/Book?stream=A2", viewer, 403),
        ("GET", "/views/seats", ("accept", "*/*"), 401),
        ("GET", "/", ("accept", "text/html"), 200),
        ("GET", "/healthz", ("origin", "https://other.example"), 403),
        ("GET", "/healthz", ("host", "other.example"), 421),
    ] {
        let at = |base: String| {
            let request = Request::builder().method(method).uri(format!("http://{base}{path}"));
            let (head, mut body) = send(request.header(name, value), "").into_parts();
            let length = head.headers.get("content-length").cloned();
            (head.status.as_u16(), length, body.read_to_string().unwrap())
        };
        let own = at(node.address().to_string());
        assert_eq!(own.0, status, "{path}");
        assert_eq!(at(format!("{address}/oslo/theatre")), own);
        assert_eq!(at(address.to_string()), own);
    }
    let page =
        Request::get(format!("http://{address}/oslo/theatre?a=1")).header("accept", "text/html");
    assert_eq!(send(page, "").headers()["location"], "./theatre/?a=1");
}

#[tokio::test]
async fn a_follower_sends_and_receives_through_a_prefix() {
    let folder = TempDir::new().unwrap();
    let node = server(&folder).without_port().access(access_file(&folder)).start().unwrap();
    assert_eq!(node.address().port(), 0);
    let url = format!("http://{}/oslo/theatre", mount(&node).await);
    let ann = Everview::follow(url).token(token("admin")).domain(seats::domain()).start().unwrap();
    ann.ready().await.unwrap();
    let mut seats = ann.live::<Seat>(Selection::new("seats"));

    timeout(TIMEOUT, ann.dispatch(book("A1"))).await.unwrap().unwrap();
    node.everview().dispatch_async(book("A2")).await.unwrap();

    timeout(TIMEOUT, seats.wait_for(|it| it.rows.len() == 2)).await.unwrap().unwrap();
}

/// The executor cannot drop its responses while dropping the node blocks it.
#[tokio::test]
async fn a_stop_ends_event_streams_and_a_drop_cuts_them_off_and_both_close_the_log() {
    let folder = TempDir::new().unwrap();
    for is_stopped in [false, true, false] {
        let node = server(&folder).without_port().start().unwrap();
        let url = format!("http://{}/oslo/theatre/events", mount(&node).await);
        let request = Request::get(&url).header("accept", "text/event-stream");
        let mut stream = spawn_blocking(|| send(request, "")).await.unwrap().into_body();

        if is_stopped {
            node.stop_async().await;
        } else {
            drop(node);
        }

        let rest = move || {
            (stream.read_to_string().is_ok(), send(Request::get(url), "").status().as_u16())
        };
        assert_eq!(spawn_blocking(rest).await.unwrap(), (is_stopped, 503));
    }
}

/// Sends the head of a request, and returns the socket with the beginning of the first response.
fn begin_post(address: SocketAddr, length: usize) -> (TcpStream, [u8; 12]) {
    let mut socket = TcpStream::connect(address).unwrap();
    socket.set_read_timeout(Some(TIMEOUT)).unwrap();
    let head = format!(
        "POST /commands/Book?stream=A1 HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\
         expect: 100-continue\r\ncontent-type: application/json\r\ncontent-length: {length}\r\n\r\n"
    );
    socket.write_all(head.as_bytes()).unwrap();
    let mut status = [0; 12];
    socket.read_exact(&mut status).unwrap();
    (socket, status)
}

#[tokio::test(flavor = "multi_thread")]
async fn bodies_are_limited_and_a_stop_waits_for_one_that_is_under_way() {
    let folder = TempDir::new().unwrap();
    let node = server(&folder).without_port().start().unwrap();
    let address = mount(&node).await;
    assert_eq!(&begin_post(address, 1 << 30).1, b"HTTP/1.1 413");
    let body = br#"{"guest":"ann"}"#;
    let (mut socket, status) = begin_post(address, body.len());
    assert_eq!(&status, b"HTTP/1.1 100");

    let stopping = tokio::spawn(node.stop_async());
    super::eventually(|| {
        send(Request::get(format!("http://{address}/readyz")), "").status() == 503
    });
    socket.write_all(body).unwrap();

    let response = std::io::read_to_string(socket).unwrap();
    assert!(response.contains(r#""positions":[1]"#), "{response}");
    stopping.await.unwrap();
}

/// Nothing listens at this address: `service` only looks at it.
#[test]
fn beyond_loopback_a_service_needs_an_access_file_or_to_be_unguarded() {
    let folder = TempDir::new().unwrap();
    let exposed = |server: Server| server.start().unwrap().service(([0, 0, 0, 0], 0).into());

    assert!(matches!(exposed(server(&folder)), Err(ServeError::ServiceExposed { .. })));
    exposed(server(&folder).unguarded()).unwrap();
    exposed(server(&folder).access(access_file(&folder))).unwrap();
}
