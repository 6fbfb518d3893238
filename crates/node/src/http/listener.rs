//! Accepts connections and limits their number and their time.

mod http2;

use std::io;
use std::net::SocketAddr;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use hyper::server::conn::http1;
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite};
use tokio::net::TcpListener;
use tokio::sync::{Semaphore, watch};
use tokio_io_timeout::TimeoutStream;

use crate::platform::logging;
use crate::platform::tls::ReloadingAcceptor;

/// The maximum number of bytes in the headers of a request.
const MAX_HEADER_BYTES: u16 = 32 << 10;

/// How long it may take to receive the headers of a request, also since the last response.
const HEADER_TIMEOUT: Duration = Duration::from_secs(10);

/// How long a client may read nothing before its connection is closed.
pub(super) const WRITE_TIMEOUT: Duration = Duration::from_mins(1);

/// How long current requests may take after the node was told to stop.
pub(super) const STOP_TIMEOUT: Duration = Duration::from_secs(10);

/// How long a client may go on sending after the last response, and how long it may pause meanwhile.
const LINGER_TIMEOUT: Duration = Duration::from_secs(30);
const LINGER_IDLE_TIMEOUT: Duration = Duration::from_secs(5);

/// A socket that accepts connections.
#[derive(Debug)]
pub(crate) struct Listener {
    socket: TcpListener,
    connections: Arc<Semaphore>,
}

impl Listener {
    /// Listens on an address, with at most `most` connections at once.
    pub(crate) async fn bind(address: SocketAddr, most: usize) -> io::Result<Self> {
        let socket = TcpListener::bind(address).await?;
        Ok(Self { socket, connections: Arc::new(Semaphore::new(most)) })
    }

    /// Returns the address, with the port that the system chose.
    pub(crate) fn address(&self) -> io::Result<SocketAddr> {
        self.socket.local_addr()
    }

    /// Serves requests until `stop` is ready, then lets the current ones finish. With `tls`, every
    /// connection is encrypted, and clients may choose HTTP/2. `routes` is called for each connection.
    pub(crate) async fn serve(
        self,
        routes: impl Fn() -> Router,
        tls: Option<Arc<ReloadingAcceptor>>,
        stop: impl Future<Output = ()>,
    ) {
        let requests = Arc::new(Semaphore::new(self.connections.available_permits()));
        let limits = http2::Http2Limits { requests, idle: HEADER_TIMEOUT, blocked: WRITE_TIMEOUT };
        // Each connection has a receiver until it ends.
        let ending = watch::Sender::new(());
        let mut stop = pin!(stop);
        loop {
            // While no connection is free, new ones wait in the queue of the system.
            let place = tokio::select! {
                place = Arc::clone(&self.connections).acquire_owned() => place,
                () = &mut stop => break,
            };
            let accepted = tokio::select! {
                accepted = self.socket.accept() => accepted,
                () = &mut stop => break,
            };
            let stream = match accepted {
                Ok((stream, _)) => stream,
                Err(error) => {
                    // Usually there are too many open files, so wait for a connection to close.
                    logging::warn!("a connection was not taken: {error}");
                    tokio::time::sleep(Duration::from_millis(100)).await;
                    continue;
                }
            };
            // Otherwise a small response may wait until the client confirms the one before. An
            // error means that the client is gone.
            let _ = stream.set_nodelay(true);
            let mut stream = TimeoutStream::new(stream);
            stream.set_write_timeout(Some(WRITE_TIMEOUT));
            let routes = routes();
            let limits = limits.clone();
            let tls = tls.clone();
            let mut ending = ending.subscribe();
            tokio::spawn(async move {
                let _place = place;
                let stream = Box::pin(stream);
                let Some(tls) = tls else { return serve_http1(stream, routes, &mut ending).await };
                let shaken = tokio::time::timeout(HEADER_TIMEOUT, tls.accept(stream));
                // An error means that the client is gone, or that it speaks no TLS 1.3.
                let Ok(Ok((stream, withdrawn))) = shaken.await else { return };
                let served = async {
                    if stream.get_ref().1.alpn_protocol() == Some(b"h2") {
                        // In a box, so that other connections do not take its memory too.
                        Box::pin(http2::serve(stream, routes, limits, &mut ending)).await;
                    } else {
                        Box::pin(serve_http1(stream, routes, &mut ending)).await;
                    }
                };
                tokio::select! {
                    () = served => {}
                    () = withdrawn => {}
                }
            });
        }
        drop(self.socket);
        ending.send_replace(());
        let _ = tokio::time::timeout(STOP_TIMEOUT, ending.closed()).await;
    }
}

/// Serves the requests of a connection until it ends. When `stop` changes, the current one is the
/// last.
async fn serve_http1(
    stream: impl AsyncRead + AsyncWrite + Unpin,
    routes: Router,
    stop: &mut watch::Receiver<()>,
) {
    let mut builder = http1::Builder::new();
    builder
        .timer(TokioTimer::new())
        .header_read_timeout(HEADER_TIMEOUT)
        .max_buf_size(MAX_HEADER_BYTES.into());
    let service = TowerToHyperService::new(routes);
    let mut connection = builder.serve_connection(TokioIo::new(stream), service);
    let mut serving = Pin::new(&mut connection);
    let served = tokio::select! {
        served = serving.as_mut() => served,
        _ = stop.changed() => {
            serving.as_mut().graceful_shutdown();
            // An error means that the client is gone.
            let _ = serving.await;
            return;
        }
    };
    // After other errors there is no response that could get lost.
    if served.err().is_none_or(|error| error.is_parse()) {
        let stream = connection.into_parts().io.into_inner();
        tokio::select! {
            // In a box, so that open connections do not take its memory too.
            _ = Box::pin(tokio::time::timeout(LINGER_TIMEOUT, linger(stream))) => {}
            _ = stop.changed() => {}
        }
    }
}

/// Discards what a client still sends, such as the body of a refused request. Closing a socket with
/// unread bytes resets it, and the client would get a broken pipe in place of its response.
async fn linger(mut stream: impl AsyncRead + Unpin) {
    let mut buffer = vec![0; 16 << 10];
    while let Ok(Ok(1..)) =
        tokio::time::timeout(LINGER_IDLE_TIMEOUT, stream.read(&mut buffer)).await
    {}
}
