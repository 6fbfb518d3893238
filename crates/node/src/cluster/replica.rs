//! A node's copy of the shared log, and its way of appending to that log.
//!
//! An entry goes to the store first, and is then applied to the copy like that of any other node.
//! `Replica::keep_up` does the periodic work: copying, heartbeats and taking over an expired lease.
//!
//! An append without a response may still arrive. The node settles that by appending a new term:
//! the entry is then either before the term, or can never be written.

mod apply;
mod compaction;
mod connection;
mod erasure;
mod failover;
mod import;
mod secrets;
mod secrets_file;
mod start;
mod write_failure;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};
use std::{fs, io, thread};

use bytes::Bytes;
use everview_core::Epoch;
use everview_sync::wire::MemberRole;
use tokio::sync::watch;

use super::entry::{EntryChange, EntryCodec, EntryHash, SharedLogEntry, hash, read_or_skip};
use super::members::{ClusterMembers, Gossip, timing};
use super::store::{AppendOutcome, BlockedWrites, StoreAddress};
use super::{Cluster, SharedLog, check_has_no_own_log};
use crate::feed::{CommitPublisher, TransactionHold};
use crate::log::{
    COPY, Draft, ErasedStreams, EventLog, IdempotencyRecord, LogError, LogKeys, SECRETS, SqliteLog,
    new_term,
};
use crate::platform::tls::Certificate;
use crate::platform::traces::Spans;
use crate::platform::{clock, logging};
use apply::ReplicationMark;
use connection::StoreConnection;
pub(crate) use start::CopyProgress;
use start::StartTimeout;
use write_failure::WriteFailures;

/// The backoff before an unavailable store is tried again.
const RETRY_BACKOFF: Duration = Duration::from_millis(50);

/// How often in a row a write may fail while the term after it arrives. A slow store needs that many
/// until its timeout has grown. More would only add terms, each of which ends all followers.
const MAX_FAILURES: u8 = 4;

/// A copy of the shared log. All calls block.
#[expect(missing_debug_implementations, reason = "it is public only for the command")]
pub struct Replica {
    pub cluster: Arc<Cluster>,
    pub copy: SqliteLog,
    /// Called with each change of the copy.
    pub(crate) publisher: CommitPublisher,
    pub(crate) write_failures: WriteFailures,
    /// The latest definitions in the copy. The writer marks those that it decides with as seen.
    pub(crate) definitions: watch::Receiver<Option<String>>,
    folder: PathBuf,
    store: StoreConnection,
    mark: ReplicationMark,
    /// The numbers of unreadable entries that have no effect.
    skipped: Vec<u64>,
    erased_streams: ErasedStreams,
    /// The number of secrets that the file beside the copy is known to have.
    stored_secrets: usize,
    /// The slots in which the store has the secrets of a compacted log that is being imported.
    inherited_slots: BTreeSet<u32>,
    /// The number of the entry that says that a compacted log has replaced this one.
    fence: Option<u64>,
    /// The number of writes in a row that a term has shown not to have arrived.
    failures: u8,
    /// False while a node that has started from its copy has not reached the store.
    is_set_up: bool,
    /// False until the copy is known to be a beginning of the log that this connection leads to.
    is_verified: bool,
    /// True until a term has begun on this connection. It may lead to a promoted replica, whose
    /// next events must not get the lineage of those that were lost.
    needs_term: bool,
    /// The highest epoch that this node has had. Followers refuse a lower one.
    highest: Epoch,
    /// Since when the store has had fewer entries than the copy.
    ahead_since: Option<Instant>,
    sent: SentEntry,
    /// The number of the entry since which this node has been waiting for its turn.
    waiting_since: Option<u64>,
    next_heartbeat: Instant,
    /// The time at which this node found the lease expired, until it knows whether it has taken over.
    claimed_ms: Option<u64>,
    /// Reports the progress of the copy, until it is up to date for the first time.
    starting: Option<watch::Sender<CopyProgress>>,
}

/// The entry that a node has sent last.
#[derive(Default)]
struct SentEntry {
    hash: EntryHash,
    /// The spans of its requests.
    spans: Spans,
    is_copied: bool,
}

impl AsMut<dyn EventLog> for Replica {
    fn as_mut(&mut self) -> &mut (dyn EventLog + 'static) {
        &mut self.copy
    }
}

impl Replica {
    /// Connects to the store, and brings the copy in a data folder up to date. A node has a
    /// `progress` to report, and makes do with its copy if the store is away.
    pub fn open(
        settings: SharedLog,
        folder: &Path,
        keys: Option<Arc<LogKeys>>,
        own: Option<Arc<Certificate>>,
        is_unguarded: bool,
        progress: Option<watch::Sender<CopyProgress>>,
    ) -> Result<Self, LogError> {
        check_has_no_own_log(folder)?;
        let address = StoreAddress::new(&settings, own, is_unguarded);
        let mut members = ClusterMembers::new(settings.mode, Instant::now());
        members.own.node = settings.name.unwrap_or_default();
        members.own.address = settings.advertise.as_deref().and_then(super::advertised_url::parse);
        members.own.zone = settings.zone.filter(|zone| !zone.is_empty());
        members.own.is_ephemeral = settings.ephemeral;
        members.facts.faults = settings.faults;
        members.started = (clock::now().millis(), getrandom::u32().unwrap_or_default());
        let definitions = watch::Sender::new(None);
        let cluster = Arc::new(Cluster {
            members: members.into(),
            definitions,
            writer: OnceLock::new(),
            has_sent_heartbeat: watch::Sender::new(false),
            has_left: false.into(),
        });
        let mut store = StoreConnection::new(address, EntryCodec(keys.clone()), &cluster)?;
        let has_copy = SqliteLog::is_in(&folder.join(COPY))
            && (keys.is_none() || folder.join(COPY).join(SECRETS).exists());
        let is_node = progress.is_some();
        let start_timeout =
            if has_copy && is_node { StartTimeout::ToServeCopy } else { StartTimeout::ToStart };
        let reached = start_timeout.run(|| {
            set_up(&mut store, &cluster, &settings.skipped)?;
            store.load_secrets(0)
        });
        let is_set_up = match reached {
            Err(LogError::Unavailable(_)) if start_timeout == StartTimeout::ToServeCopy => {
                keys.iter().try_for_each(|keys| secrets_file::load_secrets(folder, keys))?;
                false
            }
            result => result.map(|()| true)?,
        };
        let mut copy = open_copy(folder, keys)?;
        if !is_set_up {
            secrets_file::forget_erased(&mut copy)?;
        }
        let mut replica = Self {
            highest: copy.history().epoch(),
            definitions: cluster.definitions.subscribe(),
            cluster,
            copy,
            publisher: CommitPublisher::new(TransactionHold::default(), drop),
            write_failures: WriteFailures::default(),
            folder: folder.into(),
            store,
            mark: ReplicationMark::default(),
            skipped: settings.skipped,
            erased_streams: ErasedStreams::default(),
            stored_secrets: 0,
            inherited_slots: BTreeSet::new(),
            fence: None,
            failures: 0,
            is_set_up,
            is_verified: false,
            needs_term: true,
            ahead_since: None,
            sent: SentEntry::default(),
            waiting_since: None,
            next_heartbeat: Instant::now(),
            claimed_ms: None,
            starting: Some(progress.unwrap_or_default()),
        };
        replica.read_notes()?;
        replica.begin(start_timeout)?;
        // Commands may still read a log that is replaced.
        if is_node {
            replica.check_unfenced()?;
        }
        Ok(replica)
    }

    pub(crate) const fn is_set_up(&self) -> bool {
        self.is_set_up
    }

    /// Copies every entry that the store has now.
    pub(crate) fn catch_up(&mut self) -> Result<(), LogError> {
        if self.store.connect()? {
            self.is_verified = false;
            self.needs_term = true;
            let mut members = self.cluster.members();
            members.announced = 0;
            members.listening = Instant::now();
        }
        if !self.is_set_up {
            set_up(&mut self.store, &self.cluster, &self.skipped)?;
            self.is_set_up = true;
        }
        let head = self.store.call(async |store| store.head().await)?;
        if !self.is_verified || head < self.mark.number || self.copy.is_damaged() {
            self.verify(head)?;
        }
        self.compare_after_gap()?;
        self.read_to(head)?;
        // From the touch on, a late node counts as down.
        self.look_for_blockage()?;
        self.cluster.members().touch(Instant::now());
        Ok(())
    }

    /// Does what is due: copies announced entries, sends a heartbeat, takes over from a lost
    /// leader. A node that cannot do this falls silent, and so loses its lease.
    pub(crate) fn keep_up(&mut self) -> Result<(), LogError> {
        let is_due = self.next_heartbeat <= Instant::now();
        if is_due || !self.is_verified || !self.store.is_connected() {
            self.catch_up()?;
        }
        let announced = std::mem::take(&mut self.cluster.members().announced);
        self.read_to(announced)?;
        self.check_unfenced()?;
        let cluster = Arc::clone(&self.cluster);
        let mut members = cluster.members();
        let now = Instant::now();
        if is_due {
            self.next_heartbeat = now + timing(|of| of.heartbeat_ms);
        }
        // Until it listens, the node must neither be named to clients nor lead.
        if members.own.lineage.is_empty() {
            return Ok(());
        }
        members.check_name(now)?;
        if is_due || !*cluster.has_sent_heartbeat.borrow() {
            members.own.role = members.role();
            let report = members.own.clone();
            let started = members.started;
            let erasure = members.erasures.own;
            self.store.announce(&Gossip::Heartbeat { report, started, erasure });
            cluster.has_sent_heartbeat.send_replace(true);
        }
        if let Some(gossip) = members.unsent.take() {
            self.store.announce(&Gossip::Bulletin(gossip.into()));
            self.store.ask_for_servers(&cluster);
        }
        let is_standby = members.role() == MemberRole::Standby;
        drop(members);
        if is_standby {
            self.ask_for_lease()?;
        }
        if self.copy.history().epoch() < self.highest {
            self.begin_term(self.mark.leader.clone())?;
        }
        Ok(())
    }

    /// Waits for this node's turn. Returns false if another node was faster all the same.
    pub(crate) fn wait_for_write_turn(&mut self) -> Result<bool, LogError> {
        let since = self.waiting_since.unwrap_or(self.mark.number);
        while !self.cluster.members().is_own_turn(since, Instant::now()) {
            if self.waiting_since.is_none() {
                self.ask_for_turn();
            }
            thread::park_timeout(RETRY_BACKOFF);
            self.keep_up()?;
        }
        // The notice that gave this node its turn may have announced an entry.
        self.keep_up()?;
        Ok(!self.needs_term || self.begin_term(self.mark.leader.clone())?)
    }

    fn ask_for_turn(&mut self) {
        let since = *self.waiting_since.get_or_insert(self.mark.number);
        self.store.announce(&Gossip::Waiting(self.name(), since));
    }

    fn name(&self) -> String {
        self.cluster.members().own.node.clone()
    }

    /// Lets [`Replica::keep_up`] begin a term above an epoch, unless the log has reached it.
    pub(crate) fn raise_epoch(&mut self, epoch: Epoch) {
        self.highest = self.highest.max(epoch);
    }

    /// Begins a term with this leader. Returns false if another entry came first.
    pub(crate) fn begin_term(&mut self, leader: Option<String>) -> Result<bool, LogError> {
        let term = new_term(self.highest, self.copy.head())?;
        let change =
            EntryChange::Term { lineage: term.lineage.get(), epoch: term.epoch.get(), leader };
        let is_begun = self.send(&self.entry(change)?)?;
        self.needs_term &= !is_begun;
        Ok(is_begun)
    }

    /// Returns a group that follows the head of the copy as a change.
    pub(crate) fn group(
        &mut self,
        drafts: &[Draft],
        receipts: &[IdempotencyRecord],
    ) -> Result<EntryChange, LogError> {
        let mut next = self.mark.slots;
        self.copy
            .prepare(drafts, receipts, &mut |keys| self.store.allocate_slot(keys, &mut next))
            .map(EntryChange::Group)
    }

    /// Appends a change right after the entries of the copy. Returns false if another entry came
    /// first. Without a response of the store, this tries to find out until the deadline.
    pub(crate) fn append(
        &mut self,
        change: EntryChange,
        spans: Spans,
        deadline: Instant,
    ) -> Result<bool, LogError> {
        let entry = self.entry(change)?;
        self.sent = SentEntry { hash: hash(&entry), spans, is_copied: false };
        let mut result = self.send(&entry).map(drop);
        let first_failure = match &result {
            Err(LogError::Refused(_) | LogError::TooLarge { .. }) => return result.map(|()| false),
            Err(LogError::Unavailable(reason)) => Some(reason.clone()),
            _ => None,
        };
        while let Err(error) = result {
            if deadline <= Instant::now() || !matches!(error, LogError::Unavailable(_)) {
                let reason = match error {
                    LogError::Unavailable(reason) => reason,
                    other => other.to_string(),
                };
                return Err(LogError::Unavailable(format!(
                    "{reason}. The write may have arrived: repeat it with the same key or ids"
                )));
            }
            thread::sleep(RETRY_BACKOFF);
            // A new term settles it: the entry cannot arrive after that, and if it is in the log, it is
            // on as many replicas as the term.
            self.needs_term = true;
            result = self.catch_up().and_then(|()| {
                while !self.wait_for_write_turn()? {}
                Ok(())
            });
        }
        if self.sent.is_copied {
            self.failures = 0;
        } else if let Some(reason) = first_failure {
            self.failures = (self.failures + 1) % MAX_FAILURES;
            if self.failures == 0 {
                return Err(LogError::Unavailable(format!("this write fails each time: {reason}")));
            }
        }
        Ok(self.sent.is_copied)
    }

    fn entry(&self, change: EntryChange) -> Result<Bytes, LogError> {
        self.check_unfenced()?;
        let nonce = getrandom::u64().map_err(|error| LogError::Other(error.into()))?;
        let entry = SharedLogEntry { previous: self.mark.last, nonce, change };
        let bytes = entry.write(self.mark.number + 1, &self.store.codec)?;
        let most = self.store.current()?.max_entry_bytes();
        let found = bytes.len();
        if most < found { Err(LogError::TooLarge { most, found }) } else { Ok(bytes.into()) }
    }

    fn send(&mut self, entry: &Bytes) -> Result<bool, LogError> {
        let after = self.mark.number;
        let sent = Instant::now();
        let append_outcome =
            self.store.call(async |store| store.append(after, entry.clone()).await);
        if matches!(append_outcome, Ok(AppendOutcome::Blocked)) {
            let blocked = BlockedWrites { waited: sent.elapsed(), awaits_replica: false };
            self.cluster.members().blockage.report(Some(blocked), Instant::now());
        }
        let is_placed = append_outcome.and_then(AppendOutcome::is_placed);
        self.write_failures.record_append(entry.len(), &is_placed);
        if !is_placed? {
            self.ask_for_turn();
            return self.read_to(after + 1).map(|()| false);
        }
        self.waiting_since = None;
        // The node may have been frozen right before it sent the entry.
        self.compare_after_gap()?;
        self.store.announce(&Gossip::Appended(self.name(), after + 1));
        self.apply(after + 1, entry).map(|()| true)
    }
}

/// Opens the copy in a data folder. One that cannot be read is put aside.
fn open_copy(folder: &Path, keys: Option<Arc<LogKeys>>) -> Result<SqliteLog, LogError> {
    let copy = folder.join(COPY);
    match SqliteLog::open_copy(&copy, keys.clone()) {
        // The keys fit the store, and the secrets come from there.
        Err(LogError::Keys { .. }) => Err(of_other_log(folder)),
        Err(LogError::Corrupt { .. } | LogError::Foreign { .. }) => {
            let old_copy = folder.join(format!("unreadable-{}", clock::now().millis()));
            fs::rename(&copy, &old_copy)?;
            // No erasure would reach them there. A log that is not encrypted has none.
            let secrets = old_copy.join(SECRETS);
            if let Err(error) = fs::remove_file(&secrets)
                && error.kind() != io::ErrorKind::NotFound
            {
                let file = secrets.display();
                logging::error!(
                    "cannot delete {file}: {error}; delete it, since erasures do not reach it"
                );
            }
            logging::error!("the log is copied anew; the old copy is in {}", old_copy.display());
            SqliteLog::open_copy(&copy, keys)
        }
        opened => opened,
    }
}

/// Returns the error for a copy that is not replaced, since it may be all that is left of its log.
fn of_other_log(folder: &Path) -> LogError {
    LogError::Unsuitable(format!(
        "{} is a copy of another log: check --log, or choose an empty folder with --data",
        folder.display()
    ))
}

/// Connects, creates what is missing in the store, and logs the guarantees that the store lacks.
fn set_up(store: &mut StoreConnection, cluster: &Cluster, skipped: &[u64]) -> Result<(), LogError> {
    store.connect()?;
    let report = store.call(async |store| store.examine(true).await)?;
    // Wrong keys must be noticed here, or the copy would be taken for that of another log.
    for (number, bytes) in store.call(async |store| store.read(0).await)? {
        if read_or_skip(number, &bytes, &store.codec, skipped)?.is_some() {
            break;
        }
    }
    for caveat in report.all_caveats() {
        logging::warn!("{caveat}");
    }
    let mut members = cluster.members();
    members.facts.store = Some(report.name);
    members.facts.caveats = report.caveats;
    members.store.caveats = report.changing_caveats;
    Ok(())
}
