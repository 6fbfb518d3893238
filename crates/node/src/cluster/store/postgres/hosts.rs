//! Connects to the newest primary among the hosts of an address.
//!
//! An old primary that comes back after a promotion takes writes too, so all hosts are asked.

use std::env;
use std::future::poll_fn;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use futures_util::StreamExt as _;
use futures_util::future::join3;
use futures_util::stream::FuturesUnordered;
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{Instant, sleep, timeout, timeout_at};
use tokio_postgres::AsyncMessage;

use super::connection_string::ConnectionParameters;
use super::login::HostLogin;
use super::tables::StoreSchema;
use super::{PostgresStore, pooler};
use crate::cluster::store::{
    CONNECT_TIMEOUT, GossipHandler, PostgresTimeline, SharedLogStore as _, StoreAddress,
    unavailable,
};
use crate::log::LogError;

/// A backend goes on waiting when its node has hung up, so the server has to end the wait, and
/// before the node tries a new connection. A commit that waits for a standby is not ended: it would
/// be visible without being replicated. It keeps one backend, and all later writes wait for a lock.
/// With a stricter isolation, losing the race for an entry would be an error.
const SESSION: &str = "
    SET lock_timeout = '800ms'; SET client_min_messages = warning;
    SET default_transaction_isolation = 'read committed'";

/// The function of the server that warns when somebody cancels the wait for a standby.
const STANDBY_WAIT: &str = "SyncRepWaitForLSN";

const TIMELINE: &str = "
    SELECT system_identifier, ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int
    FROM pg_control_system()";

/// How often the other hosts are asked whether one of them was promoted.
const WATCH_INTERVAL: Duration = Duration::from_secs(5);

/// One host of an address.
#[derive(Clone)]
struct CandidateHost {
    login: HostLogin,
    schema: Option<String>,
    writes: bool,
    on_gossip: GossipHandler,
}

/// A connection to a host that takes writes, and the means to end it.
type PrimaryConnection = (PostgresStore, AbortHandle);

/// Connects to the primary with the latest timeline, or else with the longest log.
pub(in crate::cluster) async fn connect(
    address: &StoreAddress,
    on_gossip: GossipHandler,
) -> Result<PostgresStore, LogError> {
    let mut candidates = candidates(address, &on_gossip)?;
    if !address.keeps_sessions.load(Ordering::Relaxed) {
        responses(candidates.iter().map(|host| pooler::check(&host.login)).collect()).await?;
        address.keeps_sessions.store(true, Ordering::Relaxed);
    }
    let (index, (mut primary, end)) = newest(&candidates).await?;
    let listen = format!("LISTEN {}", primary.schema.channel);
    // A name cannot be a parameter. This one is a constant and hexadecimal digits.
    // ast-grep-ignore: sql-from-text
    primary.client.batch_execute(&listen).await.map_err(unavailable)?;
    candidates.remove(index);
    primary.has_other_hosts = !candidates.is_empty();
    if let Some(timeline) = primary.timeline.filter(|_| primary.has_other_hosts) {
        primary.tasks.spawn(async move {
            wait_for_promotion(&candidates, timeline).await;
            end.abort();
        });
    }
    Ok(primary)
}

fn candidates(
    address: &StoreAddress,
    on_gossip: &GossipHandler,
) -> Result<Vec<CandidateHost>, LogError> {
    let parameters = ConnectionParameters::read(&address.settings.log, |name| env::var(name).ok())?;
    let candidate = |host| {
        let login = HostLogin::new(address, &parameters, host)?;
        let schema = parameters.get("schema");
        let schema = schema.map(String::from);
        let writes = address.writes();
        Ok(CandidateHost { login, schema, writes, on_gossip: Arc::clone(on_gossip) })
    };
    parameters.hosts()?.iter().map(candidate).collect()
}

/// Returns the newest primary with its index.
async fn newest(candidates: &[CandidateHost]) -> Result<(usize, PrimaryConnection), LogError> {
    let asked = FuturesUnordered::new();
    for (index, candidate) in candidates.iter().enumerate() {
        asked.push(async move {
            let primary = candidate.open().await?;
            // A new database has no log yet.
            let head = primary.0.head().await.unwrap_or(0);
            let rank = (primary.0.timeline.map(|timeline| timeline.number), head);
            Ok((rank, index, primary))
        });
    }
    let best = responses(asked).await?.into_iter().max_by_key(|(rank, ..)| *rank);
    let (_, index, primary) = best.ok_or_else(|| LogError::Unavailable("it has no host".into()))?;
    Ok((index, primary))
}

/// Returns the responses of the hosts, at least one. Once there is one, silent hosts are given up soon.
async fn responses<T>(
    mut asked: FuturesUnordered<impl Future<Output = Result<T, LogError>>>,
) -> Result<Vec<T>, LogError> {
    let deadline = Instant::now() + CONNECT_TIMEOUT;
    let mut found = Vec::new();
    let mut reasons = Vec::new();
    loop {
        let next = if found.is_empty() {
            asked.next().await
        } else {
            timeout_at(deadline, asked.next()).await.unwrap_or_default()
        };
        match next {
            Some(Ok(response)) => found.push(response),
            Some(Err(LogError::Unavailable(reason))) => reasons.push(reason),
            Some(Err(other)) => return Err(other),
            None => break,
        }
    }
    reasons.sort();
    reasons.dedup();
    if found.is_empty() { Err(LogError::Unavailable(reasons.join("; "))) } else { Ok(found) }
}

/// Returns when one of the hosts is a primary that has replaced the one with this timeline.
async fn wait_for_promotion(others: &[CandidateHost], own: PostgresTimeline) {
    loop {
        sleep(WATCH_INTERVAL).await;
        for other in others {
            if let Ok(Ok((other, _))) = timeout(WATCH_INTERVAL, other.open()).await
                && other.timeline.is_some_and(|other| own.is_replaced_by(other))
            {
                return;
            }
        }
    }
}

impl CandidateHost {
    async fn open(&self) -> Result<PrimaryConnection, LogError> {
        let (client, mut connection) = self.login.connect().await?;
        let mut tasks = JoinSet::new();
        let on_gossip = Arc::clone(&self.on_gossip);
        let end = tasks.spawn(async move {
            while let Some(Ok(message)) = poll_fn(|context| connection.poll_message(context)).await
            {
                match message {
                    AsyncMessage::Notification(notice) => {
                        on_gossip(&BASE64_STANDARD.decode(notice.payload()).unwrap_or_default());
                    }
                    // The response after it would confirm a write that no standby has.
                    AsyncMessage::Notice(notice) if notice.routine() == Some(STANDBY_WAIT) => break,
                    _ => {}
                }
            }
        });
        let (session, schema, timeline) = join3(
            client.batch_execute(SESSION),
            StoreSchema::find(&client, self.schema.as_deref()),
            client.query_typed(TIMELINE, &[]),
        )
        .await;
        session.map_err(unavailable)?;
        let timeline = match timeline {
            Ok(rows) => rows.first().and_then(|row| {
                Some(PostgresTimeline {
                    system: row.try_get(0).ok()?,
                    number: row.try_get(1).ok()?,
                })
            }),
            // Hosted services may lack these functions.
            Err(error) if error.as_db_error().is_some() => None,
            Err(error) => return Err(unavailable(error)),
        };
        let schema = schema?;
        let writes = self.writes;
        Ok((PostgresStore { client, schema, writes, timeline, has_other_hosts: false, tasks }, end))
    }
}
