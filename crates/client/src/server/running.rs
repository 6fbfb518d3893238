//! A server that listens.

use std::net::SocketAddr;
use std::panic::resume_unwind;

use everview_node::server::RunningNode;
use everview_node::{NodeService, ServeError};
use everview_sync::wire::NodeHeartbeat;

use crate::Everview;

/// A running node. Call [`Running::stop`] to end it.
#[derive(Debug)]
#[must_use = "the node stops listening when this is dropped"]
pub struct Running {
    pub(crate) node: RunningNode,
    /// Dropped last, since it waits until no task of the node has the log.
    pub(crate) everview: Everview,
}

impl Running {
    /// Returns the address that the node listens on, or `0.0.0.0:0` if it has no port.
    pub const fn address(&self) -> SocketAddr {
        self.node.address()
    }

    /// Returns the routes of the node as a tower service. `address` is the one that the program listens
    /// on. TLS and the limits of connections are the program's task there.
    ///
    /// The service handles 15,000 requests at a time, and ends a response that goes unread for a minute. The usual
    /// limits on rates, bodies and memory apply, but your program must limit connections and headers.
    ///
    /// When the node stops, running requests get up to 10 s, and new ones get 503. The service does not hold the log
    /// open, and leaves out `static_files`.
    ///
    /// # Errors
    ///
    /// When other machines can reach the address and the node has no access file, or when it asks
    /// clients for certificates. [`Server::unguarded`](crate::Server::unguarded) allows both.
    pub fn service(&self, address: SocketAddr) -> Result<NodeService, ServeError> {
        self.node.service(address)
    }

    /// Returns a handle by which the program sends commands and reads views itself.
    pub fn everview(&self) -> Everview {
        self.everview.clone()
    }

    /// Returns the head and the epoch of the node, as its heartbeats have them.
    #[doc(hidden)]
    pub fn node_heartbeat(&self) -> NodeHeartbeat {
        self.node.node_heartbeat()
    }

    /// Reads the files of the node again, as the command does at SIGHUP: the definitions, the keys of
    /// the log, the secrets of reactions, the access file and the certificates. A file that cannot be
    /// used changes nothing. This does not wait for the changes.
    pub fn reload(&self) {
        self.node.reload();
    }

    /// Blocks until the process receives Ctrl+C or SIGTERM. On Windows, Ctrl+Break, the end of its
    /// console and a shutdown count too.
    pub fn wait_for_signal(&self) {
        self.node.wait_for_signal();
    }

    /// Waits like [`Running::wait_for_signal`], without blocking. It needs a Tokio runtime with I/O.
    pub async fn wait_for_signal_async(&self) {
        self.node.wait_for_signal_async().await;
    }

    /// Accepts no more requests, answers the current ones, and ends the node. It [drains](crate::Server::drain) first.
    pub fn stop(self) {
        self.node.stop();
    }

    /// Ends the node like [`Running::stop`], without blocking. It needs a Tokio runtime.
    pub async fn stop_async(self) {
        in_blocking_pool(|| self.stop()).await;
    }
}

/// Runs `work` in the blocking pool of the caller's runtime, and passes a panic on to the caller.
pub(crate) async fn in_blocking_pool<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> T {
    match tokio::task::spawn_blocking(work).await {
        Ok(result) => result,
        Err(error) if error.is_panic() => resume_unwind(error.into_panic()),
        // The runtime is shutting down, and drops the caller too.
        Err(_) => std::future::pending().await,
    }
}
