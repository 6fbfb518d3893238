//! Connects to the newest primary among the hosts of an address, and keeps probing the others.
//!
//! An old primary that comes back after a promotion takes writes too, so all hosts are asked.

use std::env;
use std::future::poll_fn;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use everview_sync::wire::ServerState;
use futures_util::StreamExt as _;
use futures_util::future::join4;
use futures_util::stream::FuturesUnordered;
use tokio::sync::watch;
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{Instant, sleep, timeout, timeout_at};
use tokio_postgres::AsyncMessage;
use tokio_postgres::config::TargetSessionAttrs;

use super::connection_string::{ConnectionParameters, PostgresHost};
use super::login::HostLogin;
use super::servers::{ProbedHost, ServerList};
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
///
/// With `synchronous_commit = off`, a crash would lose acknowledged writes. Any other value is pinned
/// too, so that a reload of the server's settings cannot turn it off.
const SESSION: &str = "
    SET lock_timeout = '800ms'; SET client_min_messages = warning;
    SET default_transaction_isolation = 'read committed';
    SELECT set_config('synchronous_commit',
        coalesce(nullif(current_setting('synchronous_commit'), 'off'), 'on'), false)";

/// The function of the server that warns when somebody cancels the wait for a standby.
const STANDBY_WAIT: &str = "SyncRepWaitForLSN";

const TIMELINE: &str = "
    SELECT system_identifier, ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int
    FROM pg_control_system()";

const LAST_REPLAY: &str =
    "SELECT (extract(epoch FROM pg_last_xact_replay_timestamp()) * 1000)::bigint";

/// Whether a server is a replica, receives the log, and keeps up. Each heartbeat of a node is a commit.
const PROBE: &str = "
    SELECT pg_is_in_recovery(), EXISTS (SELECT FROM pg_stat_wal_receiver),
        coalesce(now() - pg_last_xact_replay_timestamp() < interval '4 seconds', false)";

/// The time between two probes of another host, and for each of them.
const PROBE_INTERVAL: Duration = Duration::from_secs(3);

const USUAL_PORT: u16 = 5432;

/// One host of an address.
#[derive(Clone)]
struct CandidateHost {
    /// Its name in the status.
    name: String,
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
    primary.servers.primary = candidates.remove(index).name;
    primary.servers.known_replicas = Arc::clone(&address.known_replicas);
    for other in candidates {
        let (states, state) = watch::channel(None);
        primary.servers.others.push(ProbedHost { name: other.name.clone(), state });
        let timeline = primary.timeline;
        let end = end.clone();
        primary.tasks.spawn(async move {
            other.probe_until_promoted(timeline, &states).await;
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
    let candidate = |host: &PostgresHost| {
        let name = match host.port {
            USUAL_PORT => host.name.clone(),
            port => format!("{}:{port}", host.name),
        };
        let login = HostLogin::new(address, &parameters, host)?;
        let schema = parameters.get("schema");
        let schema = schema.map(String::from);
        let writes = address.writes();
        Ok(CandidateHost { name, login, schema, writes, on_gossip: Arc::clone(on_gossip) })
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

impl CandidateHost {
    /// Reports the state of this host, until it has replaced the primary with this timeline.
    async fn probe_until_promoted(
        &self,
        primary: Option<PostgresTimeline>,
        states: &watch::Sender<Option<ServerState>>,
    ) {
        loop {
            let is_first = states.borrow().is_none();
            let probed = timeout(PROBE_INTERVAL, self.probe(primary, is_first)).await;
            let state = probed.ok().flatten().unwrap_or(ServerState::Down);
            states.send_replace(Some(state));
            if state == ServerState::Leads {
                return;
            }
            sleep(PROBE_INTERVAL).await;
        }
    }

    /// Returns the state of this host beside the primary with this timeline, or none if it is down.
    async fn probe(
        &self,
        primary: Option<PostgresTimeline>,
        is_first: bool,
    ) -> Option<ServerState> {
        let mut login = self.login.clone();
        login.config.target_session_attrs(TargetSessionAttrs::Any);
        let (client, connection) = login.connect().await.ok()?;
        // The connection ends in order when its client is dropped.
        let asked = async move { client.query_typed_one(PROBE, &[]).await };
        let found = tokio::join!(asked, connection).0.and_then(|row| {
            Ok::<[bool; 3], _>([row.try_get(0)?, row.try_get(1)?, row.try_get(2)?])
        });
        let state = match found {
            Ok([true, true, true]) => ServerState::Current,
            // There may have been no heartbeats before this connection.
            Ok([true, true, false]) if is_first => ServerState::Connected,
            Ok([true, ..]) => ServerState::Behind,
            // Hosted services may lack these functions.
            Ok([false, ..]) | Err(_) => {
                let own = self.open().await.ok().and_then(|(store, _)| store.timeline);
                match primary.zip(own) {
                    Some((primary, own)) if primary.is_replaced_by(own) => ServerState::Leads,
                    Some((primary, own)) if own.is_replaced_by(primary) => ServerState::Deposed,
                    _ => ServerState::Connected,
                }
            }
        };
        Some(state)
    }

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
        let (session, schema, timeline, last_replay) = join4(
            client.batch_execute(SESSION),
            StoreSchema::find(&client, self.schema.as_deref()),
            client.query_typed(TIMELINE, &[]),
            client.query_typed_one(LAST_REPLAY, &[]),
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
        let replayed_ms = last_replay.and_then(|row| row.try_get(0)).ok().map(i64::unsigned_abs);
        let servers = ServerList::default();
        let hides_sessions = AtomicBool::new(false);
        let store = PostgresStore {
            client,
            schema,
            writes,
            timeline,
            replayed_ms,
            servers,
            hides_sessions,
            tasks,
        };
        Ok((store, end))
    }
}
