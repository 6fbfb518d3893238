//! Cancels the statement of a connection that the node gives up.
//!
//! A backend that sorts or waits does not notice a closed socket. It would keep its locks, and a
//! migration would go on waiting for them.

use std::sync::atomic::{AtomicUsize, Ordering};

use tokio::time::timeout;
use tokio_postgres::CancelToken;
use tokio_postgres_rustls::MakeRustlsConnect;

use super::database::login_timeout;
use super::error::SourceError;
use super::login::send_cancel;
use crate::cluster::store::block_on;
use crate::cluster::store::postgres::SourceHost;

/// The secret by which a server knows a connection.
#[derive(Clone)]
pub(super) enum CancelKey {
    Sql(CancelToken),
    Replication { pid: i32, secret: i32 },
}

/// Sends a cancel request if it is dropped while a statement of its connection has not ended.
pub(super) struct CancelOnDrop {
    host: SourceHost,
    key: CancelKey,
    unfinished: AtomicUsize,
}

impl CancelOnDrop {
    pub(super) fn new(host: &SourceHost, key: CancelKey) -> Self {
        Self { host: host.clone(), key, unfinished: AtomicUsize::new(0) }
    }

    /// Runs a statement. It stays unfinished if this future is dropped.
    pub(super) async fn during<T>(&self, statement: impl Future<Output = T>) -> T {
        self.unfinished.fetch_add(1, Ordering::Relaxed);
        let result = statement.await;
        self.unfinished.fetch_sub(1, Ordering::Relaxed);
        result
    }
}

impl Drop for CancelOnDrop {
    fn drop(&mut self) {
        if *self.unfinished.get_mut() == 0 {
            return;
        }
        let host = self.host.clone();
        let key = self.key.clone();
        // The runtime of a session ends with it, so the request needs its own.
        let thread = std::thread::Builder::new().spawn(move || {
            let sending = async { timeout(login_timeout(&host), key.send(&host)).await? };
            if let Err(error) = block_on(Box::pin(sending)) {
                tracing::debug!("a statement was not cancelled: {error}");
            }
        });
        if let Err(error) = thread {
            tracing::debug!("a statement was not cancelled: {error}");
        }
    }
}

impl CancelKey {
    async fn send(&self, SourceHost { login, .. }: &SourceHost) -> Result<(), SourceError> {
        let mut result = Ok(());
        for (mode, tls) in &login.ways {
            result = match self {
                Self::Sql(token) => token
                    .cancel_query(MakeRustlsConnect::new(tls.clone()))
                    .await
                    .map_err(Into::into),
                Self::Replication { pid, secret } => {
                    send_cancel(&login.config, *mode, tls, *pid, *secret).await.map_err(Into::into)
                }
            };
            if result.is_ok() {
                break;
            }
        }
        result
    }
}
