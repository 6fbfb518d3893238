//! Recognises a pooler that lends out the server's sessions by the transaction.
//!
//! Behind it, nodes do not receive each other's gossip, and their settings stay in the sessions of
//! other clients. So the test sets nothing: it only asks which sessions two connections have.

use std::time::Duration;

use futures_util::future::{join, select_ok, try_join_all};
use tokio::time::{Instant, timeout};
use tokio_postgres::Client;

use super::connection_string::unsuitable;
use super::login::HostLogin;
use crate::cluster::store::unavailable;
use crate::log::LogError;

/// The servers behind one name may have the same numbers for their processes.
const SESSION_ID: &str = "SELECT pg_backend_pid() || ' ' || pg_postmaster_start_time()";

/// The order in which the connections ask. A pool that lends its latest session gives both the same
/// one, and a pool that goes round gives the second one two. Further rounds are for busy pools.
const ROUND: [usize; 3] = [0, 1, 1];
const MAX_ROUNDS: usize = 5;

/// The time for further rounds, and the least wait for the second connection. A pool in session mode
/// may have none left.
const TIMEOUT: Duration = Duration::from_millis(500);

/// Returns an error unless each connection to a host keeps a session of its own.
pub(super) async fn check(login: &HostLogin) -> Result<(), LogError> {
    let hint = "Nodes would miss each other's notifications: use the direct address of PostgreSQL, \
                or a pool in session mode";
    refuse_pooler(login, hint).await
}

/// Makes that test, with a hint for another use of the host.
pub(crate) async fn refuse_pooler(login: &HostLogin, hint: &str) -> Result<(), LogError> {
    let start = Instant::now();
    let (first, others) = select_ok([login.connect(), login.connect()].map(Box::pin)).await?;
    let second = timeout(TIMEOUT + start.elapsed(), try_join_all(others)).await;
    let second = second.ok().and_then(Result::ok).unwrap_or_default();
    let (clients, connections): (Vec<_>, Vec<_>) = [first].into_iter().chain(second).unzip();
    // The connections end when their clients are dropped.
    if join(keep_sessions(clients), try_join_all(connections)).await.0? {
        return Ok(());
    }
    Err(unsuitable(format!(
        "expected a session of its own for each connection, found a pooler in transaction mode, \
         such as PgBouncer with pool_mode = transaction or statement. {hint}"
    )))
}

/// Returns false if a client changes its session, or gets that of another one.
async fn keep_sessions(clients: Vec<Client>) -> Result<bool, LogError> {
    let start = Instant::now();
    let mut seen: Vec<(usize, String)> = Vec::new();
    for _ in 0..MAX_ROUNDS {
        for client in ROUND.map(|client| client % clients.len()) {
            let row = clients[client].query_typed_one(SESSION_ID, &[]).await;
            let session: String = row.and_then(|row| row.try_get(0)).map_err(unavailable)?;
            if seen.iter().any(|(other, known)| (*other == client) != (*known == session)) {
                return Ok(false);
            }
            seen.push((client, session));
        }
        if TIMEOUT < start.elapsed() {
            break;
        }
    }
    Ok(true)
}
