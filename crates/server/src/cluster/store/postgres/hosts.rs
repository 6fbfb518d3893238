//! Connects to the newest primary among the hosts of an address.
//!
//! An old primary that comes back after a promotion takes writes too, so all hosts are asked.

use std::future::poll_fn;
use std::sync::Arc;
use std::time::Duration;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{Instant, sleep, timeout, timeout_at};
use tokio_postgres::config::{Host, LoadBalanceHosts, SslMode, TargetSessionAttrs};
use tokio_postgres::tls::MakeTlsConnect;
use tokio_postgres::{AsyncMessage, Config, NoTls, Socket};
use tokio_postgres_rustls::MakeRustlsConnect;

use super::Postgres;
use crate::cluster::store::{
    CONNECT_TIMEOUT, Hear, Store as _, StoreAddress, Timeline, unavailable,
};
use crate::log::LogError;

/// A backend goes on waiting when its node has hung up, so the server has to end the wait, and
/// before the node tries a new connection. A commit that waits for a standby is not ended: it would
/// be visible without being replicated. It keeps one backend, and all later writes wait for a lock.
const SESSION: &str = "SET lock_timeout = '800ms'; SET client_min_messages = warning";

/// The function of the server that warns when somebody cancels the wait for a standby.
const STANDBY_WAIT: &str = "SyncRepWaitForLSN";

const TIMELINE: &str = "
    SELECT system_identifier, ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int
    FROM pg_control_system()";

/// How often the other hosts are asked whether one of them was promoted.
const WATCH_PAUSE: Duration = Duration::from_secs(5);

/// One host of an address.
#[derive(Clone)]
struct Candidate {
    config: Config,
    tls: Option<MakeRustlsConnect>,
    hear: Hear,
}

/// A connection to a host that takes writes, and the means to end it.
type Primary = (Postgres, AbortHandle);

/// Connects to the primary with the latest timeline, or else with the longest log.
pub(in crate::cluster) async fn connect(
    address: &StoreAddress,
    hear: Hear,
) -> Result<Postgres, LogError> {
    let mut candidates = candidates(address, &hear)?;
    let (index, (mut primary, end)) = newest(&candidates).await?;
    primary.client.batch_execute("LISTEN everview").await.map_err(unavailable)?;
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

fn candidates(address: &StoreAddress, hear: &Hear) -> Result<Vec<Candidate>, LogError> {
    let unsuitable = || {
        LogError::Unsuitable("expected postgres://USER:PASSWORD@HOST:PORT,HOST:PORT/NAME".into())
    };
    let all: Config = address.url.parse().map_err(|_| unsuitable())?;
    for host in all.get_hosts() {
        if let Host::Tcp(host) = host {
            address.check_guarded(host)?;
        }
    }
    all.get_hostaddrs().iter().try_for_each(|ip| address.check_guarded(&ip.to_string()))?;
    let tls = address.tls.clone().map(MakeRustlsConnect::new);
    let candidate = |index| {
        let mut config = one_host(&all, index);
        // A name may have several addresses. In a fixed order, a frozen one would hide the others.
        config.load_balance_hosts(LoadBalanceHosts::Random).connect_timeout(CONNECT_TIMEOUT);
        config.target_session_attrs(TargetSessionAttrs::ReadWrite).application_name("everview");
        config.ssl_mode(if tls.is_some() { SslMode::Require } else { all.get_ssl_mode() });
        Candidate { config, tls: tls.clone(), hear: Arc::clone(hear) }
    };
    match all.get_hosts().len().max(all.get_hostaddrs().len()) {
        0 => Err(unsuitable()),
        count => Ok((0..count).map(candidate).collect()),
    }
}

/// Returns the settings with only one of their hosts. The library cannot remove the others.
fn one_host(all: &Config, index: usize) -> Config {
    let mut one = Config::new();
    all.get_hosts().get(index).map(|host| match host {
        Host::Tcp(name) => one.host(name),
        #[cfg(unix)]
        Host::Unix(path) => one.host_path(path),
    });
    all.get_hostaddrs().get(index).map(|ip| one.hostaddr(*ip));
    all.get_ports().get(index).or(all.get_ports().first()).map(|port| one.port(*port));
    all.get_user().map(|user| one.user(user));
    all.get_password().map(|password| one.password(password));
    all.get_dbname().map(|name| one.dbname(name));
    all.get_options().map(|options| one.options(options));
    all.get_tcp_user_timeout().map(|time| one.tcp_user_timeout(*time));
    all.get_keepalives_interval().map(|time| one.keepalives_interval(time));
    all.get_keepalives_retries().map(|count| one.keepalives_retries(count));
    one.keepalives(all.get_keepalives()).keepalives_idle(all.get_keepalives_idle());
    one.ssl_negotiation(all.get_ssl_negotiation()).channel_binding(all.get_channel_binding());
    one
}

/// Returns the newest primary with its index. Once there is one, silent hosts are given up soon.
async fn newest(candidates: &[Candidate]) -> Result<(usize, Primary), LogError> {
    let mut asked = FuturesUnordered::new();
    for (index, candidate) in candidates.iter().enumerate() {
        asked.push(async move {
            let primary = candidate.open().await?;
            // A new database has no log yet.
            let head = primary.0.head().await.unwrap_or(0);
            let rank = (primary.0.timeline.map(|timeline| timeline.number), head);
            Ok((rank, index, primary))
        });
    }
    let deadline = Instant::now() + CONNECT_TIMEOUT;
    let (mut found, mut reasons) = (Vec::new(), Vec::new());
    loop {
        let next = if found.is_empty() {
            asked.next().await
        } else {
            timeout_at(deadline, asked.next()).await.unwrap_or_default()
        };
        match next {
            Some(Ok(primary)) => found.push(primary),
            Some(Err(LogError::Unavailable(reason))) => reasons.push(reason),
            Some(Err(other)) => return Err(other),
            None => break,
        }
    }
    reasons.sort();
    reasons.dedup();
    let best = found.into_iter().max_by_key(|(rank, ..)| *rank);
    let (_, index, primary) = best.ok_or_else(|| LogError::Unavailable(reasons.join("; ")))?;
    Ok((index, primary))
}

/// Returns when one of the hosts is a primary that has replaced the one with this timeline.
async fn wait_for_promotion(others: &[Candidate], own: Timeline) {
    loop {
        sleep(WATCH_PAUSE).await;
        for other in others {
            if let Ok(Ok((other, _))) = timeout(WATCH_PAUSE, other.open()).await
                && other.timeline.is_some_and(|other| own.is_replaced_by(other))
            {
                return;
            }
        }
    }
}

impl Candidate {
    async fn open(&self) -> Result<Primary, LogError> {
        match self.tls.clone() {
            Some(tls) => self.open_with(tls).await,
            None => self.open_with(NoTls).await,
        }
    }

    async fn open_with(
        &self,
        tls: impl MakeTlsConnect<Socket, Stream: Send + 'static>,
    ) -> Result<Primary, LogError> {
        let (client, mut connection) = self.config.connect(tls).await.map_err(unavailable)?;
        let (mut tasks, hear) = (JoinSet::new(), Arc::clone(&self.hear));
        let end = tasks.spawn(async move {
            while let Some(Ok(message)) = poll_fn(|context| connection.poll_message(context)).await
            {
                match message {
                    AsyncMessage::Notification(notice) => {
                        hear(&BASE64_STANDARD.decode(notice.payload()).unwrap_or_default());
                    }
                    // The answer after it would confirm a write that no standby has.
                    AsyncMessage::Notice(notice) if notice.routine() == Some(STANDBY_WAIT) => break,
                    _ => {}
                }
            }
        });
        client.batch_execute(SESSION).await.map_err(unavailable)?;
        let timeline = match client.query_typed(TIMELINE, &[]).await {
            Ok(rows) => rows.first().and_then(|row| {
                Some(Timeline { system: row.try_get(0).ok()?, number: row.try_get(1).ok()? })
            }),
            // Hosted services may lack these functions.
            Err(error) if error.as_db_error().is_some() => None,
            Err(error) => return Err(unavailable(error)),
        };
        Ok((Postgres { client, timeline, has_other_hosts: false, tasks }, end))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_host_keeps_the_other_settings_of_the_address() {
        let parse = |hosts: &str| -> Config {
            let settings = "options=-cx%3D1&channel_binding=require&keepalives_idle=7&\
                            keepalives_interval=8&keepalives_retries=9&tcp_user_timeout=3";
            format!("postgres://ann:secret@{hosts}/shop?{settings}").parse().unwrap()
        };

        assert_eq!(one_host(&parse("a:1,b:2,c"), 1), parse("b:2"));
        assert_eq!(one_host(&parse("a:1,b:2,c"), 2), parse("c"));
    }
}
