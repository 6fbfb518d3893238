//! The backend of the shared log, `JetStream` or `PostgreSQL`. Entries are numbered and opaque.
//!
//! A `SharedLogStore` reads entries, appends one if the head is the expected one, holds the secrets
//! of subjects, and broadcasts gossip. It is a single connection, made from a `StoreAddress`. It
//! never reconnects by itself, since the next server might have another history.

#![cfg_attr(
    not(all(feature = "jetstream", feature = "postgres")),
    allow(unused, clippy::unused_async, reason = "this file has what the two backends share")
)]

#[cfg(feature = "jetstream")]
mod jetstream;
mod known_replicas;
#[cfg(feature = "postgres")]
pub(crate) mod postgres;

use std::error::Error;
use std::net::IpAddr;
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use everview_sync::wire::{ServerState, StoreStatus};
use serde::{Deserialize, Serialize};
use tokio_rustls::rustls::ClientConfig;

use super::entry::{EntryCodec, read_or_skip};
use super::{Mode, SharedLog};
use crate::log::{LogError, LogKeys};
use crate::platform::tls::{self, Certificate, CertificateCheck, CertificateError, TrustStore};
use known_replicas::KnownReplicas;

/// The maximum number of entries that are read at once. They end with the one that exceeds the bytes.
const PAGE_ENTRIES: u32 = 256;
const PAGE_BYTES: u32 = 4 << 20;

/// How long a server may take to accept a connection, before the next one is tried.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);

const NATS_SCHEMES: [&str; 2] = ["nats://", "tls://"];

const TLS_OPTIONS: [&str; 2] = ["--log-trust", "--log-certificate"];

/// How long a check waits for the store.
const CHECK_TIMEOUT: Duration = Duration::from_secs(10);

/// The only reachable `PostgreSQL` primary has been replaced by a failover.
#[derive(Debug, thiserror::Error)]
#[error(
    "expected timeline {} of PostgreSQL, found only an old primary with timeline {}. To go back to \
     that one, name no other host in --log",
    .known.number,
    .found.number
)]
pub(super) struct StalePrimary {
    known: PostgresTimeline,
    found: PostgresTimeline,
}

/// One connection to the store. It never reconnects by itself, since it might find another history.
#[async_trait]
pub(super) trait SharedLogStore: Send + Sync {
    /// Checks the store's version and settings, and the permissions of the node. Changes nothing unless
    /// it `may_create` what is missing.
    async fn examine(&self, may_create: bool) -> Result<StoreReport, LogError>;

    /// Returns the maximum number of bytes of an entry.
    fn max_entry_bytes(&self) -> usize;

    /// Returns for how long a deposed server of the store may answer with an earlier head.
    fn staleness(&self) -> Duration;

    /// Returns the timeline of the server, if it has one. Returns the reason not to follow it if it
    /// was replaced by that of `known`, and the address has another host.
    fn timeline(
        &self,
        _known: Option<PostgresTimeline>,
    ) -> Result<Option<PostgresTimeline>, StalePrimary> {
        Ok(None)
    }

    /// Returns what the server knows of the promotion by which it began its timeline.
    fn promotion(&self) -> PromotedServer {
        PromotedServer::default()
    }

    /// Returns its servers as they are now, as far as it reports them.
    async fn observe(&self) -> Result<StoreObservation, LogError>;

    /// Returns how the store holds up the writes of all nodes, if it does so and reports that.
    async fn blocked_writes(&self) -> Result<Option<BlockedWrites>, LogError> {
        Ok(None)
    }

    /// Returns the number of the last entry.
    async fn head(&self) -> Result<u64, LogError>;

    /// Returns the next entries with their numbers. The latest ones may still be missing.
    async fn read(&self, after: u64) -> Result<Vec<(u64, Bytes)>, LogError>;

    /// Appends an entry if the head is `after`.
    async fn append(&self, after: u64, entry: Bytes) -> Result<AppendOutcome, LogError>;

    /// Returns the revision and the content of a block of secrets.
    async fn secrets(&self, block: u32) -> Result<Option<(u64, Bytes)>, LogError>;

    /// Replaces a block of secrets if it has this revision, which is 0 for a new one.
    async fn set_secrets(&self, block: u32, revision: u64, bytes: Bytes) -> Result<(), LogError>;

    /// Deletes all entries and secrets.
    async fn clear(&self) -> Result<(), LogError>;

    /// Sends bytes to all nodes that are connected now.
    async fn announce(&self, notice: Bytes) -> Result<(), LogError>;
}

/// The result of examining a store.
#[derive(Debug)]
pub(crate) struct StoreReport {
    /// The name and the version of the store.
    pub(crate) name: String,
    /// The promises that do not hold with it, a sentence each.
    pub(crate) caveats: Vec<String>,
    /// Further ones, which each [`StoreObservation`] replaces.
    pub(crate) changing_caveats: Vec<String>,
    /// False if the first node has yet to create the log.
    pub(crate) has_log: bool,
}

impl StoreReport {
    pub(crate) fn all_caveats(&self) -> impl Iterator<Item = &String> {
        self.changing_caveats.iter().chain(&self.caveats)
    }
}

/// The state of a store, which may change at any time.
#[derive(Debug, Default)]
pub(crate) struct StoreObservation {
    pub(crate) status: StoreStatus,
    /// True if `PostgreSQL` answers no write before a replica has it, even while none is connected.
    pub(super) is_synchronous: Option<bool>,
    pub(super) caveats: Vec<String>,
}

impl StoreObservation {
    /// Returns its caveats, with one for each server that is down.
    pub(super) fn all_caveats(&self) -> impl Iterator<Item = String> {
        let down = self.status.servers.iter().filter(|server| server.state == ServerState::Down);
        let down = down.map(|server| format!("The log's server {} is down", server.name));
        down.chain(self.caveats.iter().cloned())
    }
}

/// The state of a store that answers, and takes no entry from any node.
#[derive(Debug, Clone, Copy)]
pub(super) struct BlockedWrites {
    /// The time for which the oldest write has waited; zero if there is none yet.
    pub(super) waited: Duration,
    /// True if the store says that it waits for a synchronous replica.
    pub(super) awaits_replica: bool,
}

impl BlockedWrites {
    /// The time after which a write counts as held up. Its node is then late with a heartbeat.
    pub(super) const MIN_WAIT: Duration = Duration::from_millis(400);
}

/// A primary of `PostgreSQL` that may have been a replica before.
#[derive(Debug, Default)]
pub(super) struct PromotedServer {
    /// None if the address has one host, which may lead to any server.
    pub(super) name: Option<String>,
    /// The time of the last commit that it has replayed. A restart makes it forget that.
    pub(super) replayed_ms: Option<u64>,
}

/// Connects as a node would, and checks the store and the keys of its log without changing anything.
/// `own` is the certificate of `--tls`. The call blocks.
pub(crate) fn check(
    settings: &SharedLog,
    keys: Option<Arc<LogKeys>>,
    own: Option<Arc<Certificate>>,
    is_unguarded: bool,
) -> Result<StoreReport, LogError> {
    let address = StoreAddress::new(settings, own, is_unguarded);
    let codec = EntryCodec(keys);
    let examine = async |attempt| {
        let store = address.connect(attempt, Arc::new(|_: &[u8]| {})).await?;
        let found = store.examine(false).await?;
        for (number, bytes) in if found.has_log { store.read(0).await? } else { Vec::new() } {
            if read_or_skip(number, &bytes, &codec, &settings.skipped)?.is_some() {
                break;
            }
        }
        Ok(found)
    };
    let silent = || LogError::Unavailable(format!("no answer within {CHECK_TIMEOUT:?}"));
    let each_server = async {
        let mut attempt = 0;
        loop {
            match examine(attempt).await {
                Err(LogError::Unavailable(_)) if attempt < settings.log.matches(',').count() => {}
                result => return result,
            }
            attempt += 1;
        }
    };
    block_on(async {
        tokio::time::timeout(CHECK_TIMEOUT, each_server).await.map_err(|_| silent())?
    })
}

/// Runs a future on this thread. Its connections end with it.
pub(crate) fn block_on<T, E: From<std::io::Error>>(
    future: impl Future<Output = Result<T, E>>,
) -> Result<T, E> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let result = runtime.block_on(future);
    // A name that is still being looked up would keep the runtime from ending.
    runtime.shutdown_background();
    result
}

/// The response of the store to an entry.
#[derive(Debug, Clone, Copy)]
pub(super) enum AppendOutcome {
    Placed,
    /// Another entry has its place.
    Overtaken,
    /// Another entry is on its way there, and has been for long. A new connection does not help.
    Blocked,
}

impl AppendOutcome {
    pub(super) fn is_placed(self) -> Result<bool, LogError> {
        match self {
            Self::Placed => Ok(true),
            Self::Overtaken => Ok(false),
            Self::Blocked => Err(LogError::Unavailable(
                "a write waits for a synchronous standby, or its table is locked".into(),
            )),
        }
    }
}

/// The place of a `PostgreSQL` server in a row of promotions.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct PostgresTimeline {
    /// The number that a primary shares with its replicas.
    system: i64,
    /// Each promotion raises it.
    number: i32,
}

impl PostgresTimeline {
    pub(super) const fn number(self) -> u32 {
        self.number.cast_unsigned()
    }

    pub(super) const fn is_replaced_by(self, other: Self) -> bool {
        self.system == other.system && self.number < other.number
    }
}

/// Called with the bytes that a node announces.
pub(super) type GossipHandler = Arc<dyn Fn(&[u8]) + Send + Sync>;

/// The way to a store. Its files are read for each connection, so they may be replaced.
pub(super) struct StoreAddress {
    settings: SharedLog,
    /// The certificate of `--tls`.
    own: Option<Arc<Certificate>>,
    /// True if connections to other machines need no TLS.
    is_unguarded: bool,
    /// True once it is known to be no pooler in transaction mode. A failover does not wait for that test.
    keeps_sessions: AtomicBool,
    /// It outlasts the connections, since a failover ends those.
    known_replicas: Arc<Mutex<KnownReplicas>>,
    /// The settings that name the trusted certificates and the client's, for hints.
    tls_options: [&'static str; 2],
}

/// The TLS that an address asks for. The options of the node go before its files.
#[derive(Default)]
struct TlsRequirements {
    /// Without a file, the roots of the system are trusted.
    trusted: Option<PathBuf>,
    check: CertificateCheck,
    /// The files of a client certificate and its key.
    certificate: Option<[PathBuf; 2]>,
    needs_1_3: bool,
}

impl StoreAddress {
    pub(super) fn new(
        settings: &SharedLog,
        own: Option<Arc<Certificate>>,
        is_unguarded: bool,
    ) -> Self {
        Self {
            settings: settings.clone(),
            own,
            is_unguarded,
            keeps_sessions: AtomicBool::new(false),
            known_replicas: Arc::default(),
            tls_options: TLS_OPTIONS,
        }
    }

    /// Connects. Each `attempt` begins with another server.
    pub(super) async fn connect(
        &self,
        attempt: usize,
        on_gossip: GossipHandler,
    ) -> Result<Arc<dyn SharedLogStore>, LogError> {
        let address = &self.settings.log;
        let is_pair = |(name, _): (&str, _)| !name.contains([':', '/']);
        if is_of_nats(address) {
            #[cfg(feature = "jetstream")]
            return Ok(Arc::new(jetstream::connect(self, attempt, on_gossip).await?));
            #[cfg(not(feature = "jetstream"))]
            Err(LogError::Unsuitable(crate::platform::missing_feature("jetstream")))
        } else if !matches!(address.split_once("://"), Some(("postgres" | "postgresql", _)))
            && !address.split_once('=').is_some_and(is_pair)
        {
            Err(LogError::Unsuitable(
                "expected an address that begins with nats://, tls:// or postgres://".into(),
            ))
        } else if self.settings.log_credentials.is_some() {
            Err(LogError::Unsuitable(
                "--log-credentials is for NATS: name a file with passwords in PGPASSFILE".into(),
            ))
        } else {
            #[cfg(feature = "postgres")]
            return Ok(Arc::new(postgres::connect(self, on_gossip).await?));
            #[cfg(not(feature = "postgres"))]
            Err(LogError::Unsuitable(crate::platform::missing_feature("postgres")))
        }
    }

    fn writes(&self) -> bool {
        self.settings.mode != Mode::ReadOnly
    }

    const fn has_trust(&self) -> bool {
        self.settings.log_trust.is_some()
    }

    /// Returns the settings of TLS in the order in which they are tried. The certificate of `--tls` is
    /// the last resort: a store that does not need one may refuse it.
    fn tls(&self, wanted: &TlsRequirements) -> Result<Vec<ClientConfig>, LogError> {
        let configs = || -> Result<_, CertificateError> {
            let trust = match self.settings.log_trust.as_ref().or(wanted.trusted.as_ref()) {
                _ if wanted.check == CertificateCheck::Nothing => TrustStore::anybody(),
                Some(file) => TrustStore::read(file)?.checking(wanted.check),
                None => TrustStore::system()?,
            };
            let files = self.settings.log_certificate.as_deref();
            let mut shown =
                vec![Certificate::of(files.or(wanted.certificate.as_ref().map(|it| &it[..])))?];
            if shown[0].is_none() && wanted.check != CertificateCheck::Nothing {
                shown.extend(self.own.clone().map(Some));
            }
            let trust = Arc::new(trust);
            let needs_1_3 = wanted.needs_1_3 || self.has_trust();
            shown
                .into_iter()
                .map(|own| tls::client::with_trust(Arc::clone(&trust), own, needs_1_3))
                .collect()
        };
        configs().map_err(|error| LogError::Unsuitable(error.to_string()))
    }

    /// Returns an error unless a host may be reached without TLS.
    fn check_guarded(&self, host: &str) -> Result<(), LogError> {
        let is_local = host == "localhost" || host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback());
        if is_local || self.is_unguarded {
            return Ok(());
        }
        let [trust, _] = self.tls_options;
        Err(LogError::Unsuitable(format!(
            "events would go to {host} without TLS: add {trust}, or --unguarded if the network \
             is safe. With a public certificate, tls:// or ?sslmode=verify-full is enough"
        )))
    }
}

/// Returns the text of an error of a client library, some of which give the reason only in its source.
pub(crate) fn reason(error: &impl Error) -> String {
    let text = error.to_string();
    let source = error.source().map(ToString::to_string).filter(|source| !text.contains(source));
    source.map_or_else(|| text.clone(), |source| format!("{text}: {source}"))
}

fn is_of_nats(address: &str) -> bool {
    NATS_SCHEMES.iter().any(|scheme| address.starts_with(scheme))
}

fn unavailable(error: impl Error) -> LogError {
    LogError::Unavailable(reason(&error))
}

/// Returns the error for the failures of all ways to a server.
fn not_connected(mut reasons: Vec<String>, tls_options: [&str; 2]) -> LogError {
    reasons.dedup();
    LogError::Unavailable(tls::with_hint(reasons.join("; "), tls_options))
}
