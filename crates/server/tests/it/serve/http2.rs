//! HTTP/2, with a certificate of the client and a key in a cookie.

use std::fs;
use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::body::Body;
use everview_client::Running;
use everview_server::Server;
use http_body_util::BodyExt as _;
use hyper::body::Incoming;
use hyper::client::conn::http2::{SendRequest, handshake};
use hyper::{Request, Response};
use hyper_util::rt::{TokioExecutor, TokioIo};
use tempfile::TempDir;
use tokio::net::TcpStream;
use tokio::runtime::Runtime;
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::pki_types::pem::PemObject as _;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};

use super::event;
use super::guard::{everview, trusting};

/// A node, and one connection to it.
struct Connected {
    running: Running,
    runtime: Runtime,
    sender: SendRequest<Body>,
    key: String,
    folder: TempDir,
}

impl Connected {
    fn start() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let file = |name: &str| folder.path().join(name);
        for name in ["node.crt", "client.crt"] {
            everview(folder.path(), &["certificate", "--out", name]);
        }
        let key = everview(folder.path(), &["key", "ann", "--role", "writer"]);
        let server = Server::new(file("data")).listen(([127, 0, 0, 1], 0).into());
        let server = server.mutual_tls(file("node.crt"), file("node.key"), file("client.crt"));
        let running = server.access(file("access.toml")).start().unwrap();

        let own = vec![CertificateDer::from_pem_file(file("client.crt")).unwrap()];
        let secret = PrivateKeyDer::from_pem_file(file("client.key")).unwrap();
        let mut config = trusting(&file("node.crt")).with_client_auth_cert(own, secret).unwrap();
        config.alpn_protocols = vec![b"h2".into(), b"http/1.1".into()];
        let runtime = Runtime::new().unwrap();
        let sender = runtime.block_on(async {
            let stream = TcpStream::connect(running.address()).await.unwrap();
            let tls = TlsConnector::from(Arc::new(config));
            let stream = tls.connect("localhost".try_into().unwrap(), stream).await.unwrap();
            let shaken = handshake(TokioExecutor::new(), TokioIo::new(stream));
            let (sender, connection) = shaken.await.unwrap();
            tokio::spawn(connection);
            sender
        });
        Self { running, runtime, sender, key, folder }
    }

    fn wait<T>(&self, future: impl Future<Output = T>) -> T {
        let limited = async { tokio::time::timeout(Duration::from_secs(30), future).await };
        self.runtime.block_on(limited).unwrap()
    }

    /// Posts to `/events` of a host, or follows it if there is no body.
    fn ask(&self, host: &str, body: Option<String>) -> Response<Incoming> {
        let request = Request::builder()
            .method(if body.is_some() { "POST" } else { "GET" })
            .uri(format!("https://{host}/events"))
            .header("accept", "text/event-stream")
            .header("content-type", "application/json")
            .header("cookie", "other=1")
            .header("cookie", format!("everview={}", self.key));
        let request = request.body(body.unwrap_or_default().into()).unwrap();
        self.wait(self.sender.clone().send_request(request)).unwrap()
    }
}

#[test]
fn one_connection_follows_many_addresses_and_writes_until_the_node_stops() {
    let node = Connected::start();
    let followed: Vec<_> = (0..20).map(|_| node.ask("localhost", None).into_body()).collect();

    assert_eq!(node.ask("localhost", Some(event("later", "Noted", "{}"))).status(), 201);
    assert_eq!(node.ask("foreign.example", None).status(), 421);
    assert_eq!(node.ask("localhost", Some(" ".repeat((16 << 20) + 1))).status(), 413);

    let open = followed.into_iter().map(|mut body| {
        let mut text = String::new();
        while !text.contains("later") {
            let piece = node.wait(body.frame()).unwrap().unwrap().into_data().unwrap();
            text.push_str(str::from_utf8(&piece).unwrap());
        }
        body
    });
    let open = open.collect::<Vec<_>>();
    let start = Instant::now();
    node.running.stop();
    assert!(start.elapsed() < Duration::from_secs(9), "it has waited for the connection");
    assert!(open.into_iter().all(|body| node.runtime.block_on(body.collect()).is_ok()));
}

#[test]
fn a_withdrawn_certificate_or_key_ends_what_it_follows() {
    for file in ["client.crt", "access.toml"] {
        let node = Connected::start();
        let followed = node.ask("localhost", None);
        assert_eq!(followed.status(), 200);

        fs::write(node.folder.path().join(file), "").unwrap();

        let is_cut = node.wait(followed.collect()).is_err();
        assert_eq!(is_cut, file == "client.crt", "only the certificate belongs to the connection");
        node.running.stop();
    }
}
