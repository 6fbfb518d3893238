//! Several nodes over one log, which NATS `JetStream` or `PostgreSQL` replicates.
//!
//! Nodes run no consensus protocol. The shared log is a sequence of numbered entries, and the
//! `store` appends an entry only at the number that its writer expected. Safety rests on this
//! compare-and-set alone: a node that has missed something, be it an event or its own deposition,
//! is refused, reads on, and decides again. Clocks and heartbeats decide only who tries.
//!
//! Each node copies the entries into a SQLite log (`Replica`), from which it serves.
//! `ClusterMembers` is its picture of the other nodes, made from gossip that the store broadcasts
//! and may lose. [`SharedLog`] has the settings.
//!
//! # Failover
//!
//! In active-active [`Mode`], every node writes, so none has to take over. In active-passive mode,
//! the latest term entry names the leader and is its lease:
//!
//! 1. The leader renews the lease with a heartbeat every 250 ms. It falls silent when it dies,
//!    freezes or loses the store.
//! 2. After at most 1.5 s of silence, a standby finds the lease expired
//!    (`members/failover_timeout.rs`). Only the time in which the standby could itself receive
//!    heartbeats counts.
//! 3. The standby, having copied all entries, appends a term with its name, a higher epoch and a
//!    new lineage, which identifies its continuation of the log (`replica/failover.rs`). If several
//!    try, the store accepts one.
//! 4. That entry fences the old leader, whose next append expects a number that is taken. It reads
//!    the term and becomes a standby.
//! 5. Each node applies the term (`replica/apply.rs`), sends writes to the new leader, and ends the
//!    connections of its followers, which resume from their cursors.
//!
//! The failover of a node loses no acknowledged event, since the store has them all. A failover of
//! the store itself can lose entries, so a node verifies its copy on each new connection. If the
//! store lacks the end of the copy, the node saves a backup and copies the log anew.
//!
//! # Status
//!
//! Nodes send each other their status in a message of its own (`StatusGossip`), once a second.
//! Heartbeats renew the lease and so stay small. With each status message, a node also asks the store for its servers.
//!
//! Heartbeats queue behind a write that the store holds up. So before a node takes a late one for lost, it asks the
//! store whether writes wait. If they do, it allows all nodes and the lease more time (`members/blockage.rs`).

mod advertised_url;
mod entry;
mod erasures;
mod members;
mod replica;
mod status_gossip;
pub(crate) mod store;

use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};
use std::thread::{self, Thread};
use std::time::Instant;

use tokio::sync::watch;

use crate::log::{COPY, LogError, SqliteLog};
use crate::platform::logging;
use crate::platform::logging::printable;
use crate::platform::tls::{Certificate, CertificateError, TrustStore};
pub(crate) use entry::EntryChange;
pub(crate) use erasures::ErasureTicket;
pub(crate) use members::{ClusterMembers, PeerState, Roster};
pub(crate) use replica::CopyProgress;
pub use replica::Replica;
pub(crate) use status_gossip::StatusGossip;

/// Which nodes take writes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[cfg_attr(feature = "clap", derive(clap::ValueEnum))]
#[non_exhaustive]
pub enum Mode {
    /// Every node takes writes
    #[default]
    ActiveActive,
    /// One node leads; the others send writers to it, and take over when it is lost
    ActivePassive,
    /// This node takes no writes and never leads: for heavy queries
    ReadOnly,
}

/// The settings of a node in a cluster, for `Server::shared_log`.
///
/// ```
/// use everview::server::{Mode, SharedLog};
///
/// let log = SharedLog::new("nats://localhost:4222").name("A").mode(Mode::ActivePassive);
/// ```
#[derive(Clone, Default)]
#[cfg_attr(feature = "clap", derive(clap::Args))]
#[cfg_attr(feature = "clap", command(next_help_heading = "Cluster"))]
pub struct SharedLog {
    /// Share the log with other nodes: `nats://HOST,HOST/NAME` or `postgres://HOST/NAME`
    ///
    /// While a new node copies the log, all routes except `/healthz` return 503, with the progress in `copied`, `total`
    /// and `events`. With `--access`, only keys that are not limited see these. In Rust, `Server::start` returns when
    /// the copy is complete.
    ///
    /// Writes get 503 within about 10 s if the store lacks its leader, majority or synchronous standby. While a standby
    /// is down, one waiting commit holds an extra connection. If the store is full or forbids writes, they get 507, and
    /// the node is unready meanwhile. A write above `max_payload` or `max_msg_size` gets 413. If the store is empty or
    /// holds another cluster's log, writes fail and nodes keep their copies.
    ///
    /// If the store loses an erasure, every node that saw it keeps the stream unreadable and erases it again, even
    /// after a restart. Until such a node runs, other nodes can read the stream.
    ///
    /// With PostgreSQL, a node uses the writable host in `--log` with the highest timeline, and notices a promotion
    /// within 3 s. It never returns to an older timeline, unless you start it with only that host.
    ///
    /// For PostgreSQL, missing parameters come from the service file (`~/.pg_service.conf`, `PGSERVICEFILE` or
    /// `PGSYSCONFDIR`), and then from environment variables. Nodes also read `~/.pgpass` and `~/.postgresql/root.crt`.
    /// The default host is the socket in `/var/run/postgresql`, or else `/tmp`.
    ///
    /// With NATS, the stream of secrets gets an additional quarter of `max_bytes`, and at least 1 MiB.
    ///
    /// Without `?schema=NAME`, a node uses a schema that already has a readable `everview_log`, searching `search_path`
    /// and then `public`. A new log goes into the first schema of `search_path`: by default the role's name, or else
    /// `public`. A node always connects to the newest primary, with a timeout of 1 s per host.
    ///
    /// Hosts of NATS without credentials of their own use the first credentials in the list.
    ///
    /// If the store is away at the start, a node without a copy of the log exits after 15 s.
    #[cfg_attr(
        feature = "clap",
        arg(
            long,
            value_name = "URL",
            env = "EVERVIEW_LOG",
            hide_env_values = true,
            required = false
        )
    )]
    pub(crate) log: String,

    /// Which nodes take writes
    ///
    /// A standby or read-only node redirects a write with 307. It forwards the write instead if that has an
    /// `Authorization`, `Cookie` or `Origin` header, or came through a proxy, as shown by a header such as
    /// `X-Forwarded-For` or another `Host` than the advertised one. It then responds once its own copy has the events,
    /// and the write counts against both nodes' rate limits.
    ///
    /// If the leader fails meanwhile, a forwarded write goes to the next leader, and a redirected client must retry. A
    /// command that has no `Idempotency-Key` and may already have arrived gets 503 `leader-silent` instead.
    ///
    /// The node falls back to 307 if the target is unreachable for 2 s, if either certificate is untrusted, or if only
    /// the forwarding node uses TLS.
    ///
    /// A mode that differs from that of the other nodes, or a missing --region, only logs a warning.
    #[cfg_attr(feature = "clap", arg(long, value_enum, default_value_t, requires = "log"))]
    mode: Mode,

    /// The name of this node; without it, its address
    ///
    /// A node does not start if its name is in use. If the duplicate is discovered later, the younger node rejects
    /// writes and is not ready while it receives the older node's heartbeats.
    #[cfg_attr(feature = "clap", arg(long, requires = "log"))]
    name: Option<String>,

    /// The address at which clients reach this node, if it is not that of --listen
    ///
    /// An IPv6 address before a port needs no brackets.
    #[cfg_attr(feature = "clap", arg(long, value_name = "URL", requires = "log"))]
    advertise: Option<String>,

    /// The zone of this node, such as a data centre. The dashboard groups nodes by it
    #[cfg_attr(
        feature = "clap",
        arg(long, value_name = "NAME", requires = "log", value_parser = zone_name)
    )]
    zone: Option<String>,

    /// Leave the cluster when stopped: for a node without a lasting name or disk
    #[cfg_attr(feature = "clap", arg(long, requires = "log"))]
    ephemeral: bool,

    /// Connect to the log with TLS 1.3, and trust the certificates in this PEM file
    ///
    /// Without a file, a node uses the system roots, or `SSL_CERT_FILE` and `SSL_CERT_DIR`. If there are none, it uses
    /// a built-in list of public authorities. Certificate, password and credential files are reread for each
    /// connection.
    ///
    /// For an X.509 version 1 certificate, or one with its host only in the common name, the file must contain the
    /// certificate or its direct issuer.
    #[cfg_attr(feature = "clap", arg(long, value_name = "FILE", requires = "log"))]
    log_trust: Option<PathBuf>,

    /// Show the log this client certificate; a certificate and its private key, in PEM
    ///
    /// Without this option, the node connects without one, and retries with its `--tls` certificate if the store
    /// rejects the connection.
    #[cfg_attr(feature = "clap", arg(long, num_args = 2, value_names = ["CERTIFICATE", "KEY"], requires = "log"))]
    log_certificate: Option<Vec<PathBuf>>,

    /// Log in to NATS with this .creds file, or this seed of an nkey
    #[cfg_attr(feature = "clap", arg(long, value_name = "FILE", requires = "log"))]
    log_credentials: Option<PathBuf>,

    /// Show other nodes this client certificate instead of that of --tls
    #[cfg_attr(feature = "clap", arg(long, num_args = 2, value_names = ["CERTIFICATE", "KEY"], requires = "log"))]
    node_certificate: Option<Vec<PathBuf>>,

    /// Trust the certificates in this PEM file when a write is passed on to another node; by default those of --tls,
    /// and the public authorities
    #[cfg_attr(feature = "clap", arg(long, value_name = "FILE", requires = "log"))]
    node_trust: Option<PathBuf>,

    /// Pass over this entry of the log if it cannot be read; may be repeated
    ///
    /// If another program writes to `NAME.log` or `everview_log`, nodes skip the entry and log its number. But if the
    /// bytes begin like an Everview entry, nodes stop there, as at a damaged one. If you are sure that no node wrote
    /// it, start every current and future node with `--skip-entry NUMBER`.
    #[cfg_attr(
        feature = "clap",
        arg(long = "skip-entry", value_name = "NUMBER", requires = "log")
    )]
    skipped: Vec<u64>,

    /// The address at which the program that started the nodes takes faults
    #[cfg_attr(feature = "clap", arg(long, hide = true, requires = "log"))]
    faults: Option<String>,
}

/// A name of a zone that could not be told from others in a sentence.
#[cfg(feature = "clap")]
#[derive(Debug, thiserror::Error)]
#[error("expected 1 to 63 characters in one line, without a space at either end")]
struct InvalidZone;

#[cfg(feature = "clap")]
fn zone_name(text: &str) -> Result<String, InvalidZone> {
    let is_plain = text.trim() == text && !text.contains(char::is_control);
    let is_valid = is_plain && (1..=63).contains(&text.chars().count());
    is_valid.then(|| text.into()).ok_or(InvalidZone)
}

impl fmt::Debug for SharedLog {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // The address of the log may contain a password.
        f.debug_struct("SharedLog").field("mode", &self.mode).finish_non_exhaustive()
    }
}

impl SharedLog {
    /// Creates the settings for the log at `nats://…` or `postgres://…`.
    pub fn new(url: impl Into<String>) -> Self {
        Self { log: url.into(), ..Self::default() }
    }

    /// Returns the settings for another log that has the same certificates and credentials.
    #[doc(hidden)]
    pub fn for_log(self, url: impl Into<String>) -> Self {
        Self { log: url.into(), skipped: Vec::new(), ..self }
    }

    /// Sets which nodes take writes.
    pub fn mode(self, mode: Mode) -> Self {
        Self { mode, ..self }
    }

    /// Sets the name of this node. Without one, it is called by its address.
    pub fn name(self, name: impl Into<String>) -> Self {
        Self { name: Some(name.into()), ..self }
    }

    /// Sets the address at which clients reach this node, such as `https://a.shop.example`.
    pub fn advertise(self, url: impl Into<String>) -> Self {
        Self { advertise: Some(url.into()), ..self }
    }

    /// Names the zone of this node, such as a data centre. The status and the incidents group nodes by it.
    pub fn zone(self, name: impl Into<String>) -> Self {
        Self { zone: Some(name.into()), ..self }
    }

    /// Lets this node leave the cluster when it is stopped, since it will not come back under its name.
    pub fn ephemeral(self) -> Self {
        Self { ephemeral: true, ..self }
    }

    /// Connects with TLS 1.3, and trusts the certificates in a PEM file. If the store lets nobody
    /// in without a certificate, the node shows its own.
    pub fn trust(self, file: impl Into<PathBuf>) -> Self {
        Self { log_trust: Some(file.into()), ..self }
    }

    /// Shows the store a client certificate. Both files are PEM.
    pub fn certificate(self, certificate: impl Into<PathBuf>, key: impl Into<PathBuf>) -> Self {
        Self { log_certificate: Some(vec![certificate.into(), key.into()]), ..self }
    }

    /// Logs in to NATS with a `.creds` file, or with a file that has the seed of an nkey.
    pub fn credentials(self, file: impl Into<PathBuf>) -> Self {
        Self { log_credentials: Some(file.into()), ..self }
    }

    /// Shows other nodes this client certificate instead of the node's own. Both files are PEM.
    pub fn node_certificate(
        self,
        certificate: impl Into<PathBuf>,
        key: impl Into<PathBuf>,
    ) -> Self {
        Self { node_certificate: Some(vec![certificate.into(), key.into()]), ..self }
    }

    /// Trusts the certificates in a PEM file when a write is passed on to another node, instead of
    /// this node's own and the public authorities.
    pub fn node_trust(self, file: impl Into<PathBuf>) -> Self {
        Self { node_trust: Some(file.into()), ..self }
    }

    /// Passes over the entry with this number if it cannot be read. This is for bytes of another
    /// program that begin like an entry, and every node needs it.
    pub fn skip_entry(mut self, number: u64) -> Self {
        self.skipped.push(number);
        self
    }

    pub(crate) const fn is_advertised(&self) -> bool {
        self.advertise.is_some()
    }

    /// Returns the advertised URL, if it is none at which a node could be reached.
    pub(crate) fn invalid_advertised_url(&self) -> Option<&str> {
        self.advertise.as_deref().filter(|url| advertised_url::parse(url).is_none())
    }

    /// Returns an error if the files for TLS to the store cannot be used.
    pub(crate) fn check_certificates(&self) -> Result<(), CertificateError> {
        self.log_trust.as_deref().map(TrustStore::read).transpose()?;
        Certificate::of(self.log_certificate.as_deref()).map(drop)
    }

    /// Returns the files with which the node proves who it is.
    #[cfg(feature = "static-files")]
    pub(crate) fn secret_files(&self) -> impl Iterator<Item = &PathBuf> {
        let certificates = self.log_certificate.iter().chain(&self.node_certificate);
        certificates.flatten().chain(&self.log_credentials)
    }

    /// Returns the file with the certificates of the other nodes, and those of the one to show them.
    pub(crate) fn files_for_nodes(&self) -> (Option<PathBuf>, Option<Vec<PathBuf>>) {
        (self.node_trust.clone(), self.node_certificate.clone())
    }
}

/// The part of a node's knowledge about its cluster that all of its threads share.
#[derive(Debug)]
pub struct Cluster {
    members: Mutex<ClusterMembers>,
    /// The latest definitions in the shared log.
    pub definitions: watch::Sender<Option<String>>,
    /// The thread that writes, which parks while it has nothing to do.
    pub(crate) writer: OnceLock<Thread>,
    /// True once this node has sent its first heartbeat.
    pub(crate) has_sent_heartbeat: watch::Sender<bool>,
    /// True once a part of the node has ended. The writer then ends too, and with it the heartbeats and the lease.
    pub(crate) has_left: AtomicBool,
}

impl Cluster {
    pub(crate) fn members(&self) -> MutexGuard<'_, ClusterMembers> {
        self.members.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits until every other node has had the time for a heartbeat.
    fn listen(&self) {
        let end = self.members().listening + members::timing(|of| of.heartbeat_ms * 6 / 5);
        thread::sleep(end.saturating_duration_since(Instant::now()));
    }

    /// Listens for a heartbeat of every other node, and returns an error if one has this node's name.
    pub(crate) fn meet_others(&self) -> Result<(), LogError> {
        self.listen();
        let mut members = self.members();
        let now = Instant::now();
        members.check_name(now)?;
        if let Some(other) = members.in_other_mode(now) {
            logging::warn!(
                "{} has another --mode, so a leader is not the only one to write",
                printable(&other.node)
            );
        }
        Ok(())
    }

    /// Wakes the thread that writes.
    pub(crate) fn wake(&self) {
        self.writer.get().into_iter().for_each(Thread::unpark);
    }
}

/// Returns an error if a data folder has events that a cluster would lack.
pub(crate) fn check_has_no_own_log(folder: &Path) -> Result<(), LogError> {
    if !SqliteLog::is_in(folder) {
        return Ok(());
    }
    Err(LogError::Unsuitable(format!(
        "{0} has a log of its own, whose events the cluster lacks: move {0}/log away, or choose \
         another folder with --data",
        folder.display()
    )))
}

/// Returns the number of backups in a data folder with events that the store has lost.
pub(crate) fn count_lost_files(folder: &Path) -> usize {
    let is_lost =
        |name: &str| name.strip_suffix(".sqlite").is_some_and(|it| it.starts_with("lost-"));
    let entries = std::fs::read_dir(folder).into_iter().flatten().flatten();
    entries.filter(|entry| entry.file_name().to_str().is_some_and(is_lost)).count()
}

/// Returns an error if a log in this data folder would take the place of a cluster's, as when
/// `--log` was forgotten.
pub fn check_not_in_cluster(folder: &Path) -> Result<(), LogError> {
    if !SqliteLog::is_in(&folder.join(COPY)) {
        return Ok(());
    }
    let name = folder.display().to_string();
    if !SqliteLog::is_in(folder) {
        return Err(LogError::InCluster { folder: name });
    }
    // The first release made such a log, and it may have events.
    logging::warn!("{name} also has the copy of a shared log. No cluster gets these events");
    Ok(())
}
