//! The connection to the store, for a thread that blocks. Any error but a refusal ends it.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use tokio::runtime::{Builder, Runtime};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};

use crate::cluster::Cluster;
use crate::cluster::entry::EntryCodec;
use crate::cluster::members::Gossip;
use crate::cluster::store::{GossipHandler, SharedLogStore, StoreAddress};
use crate::log::LogError;

/// How long the store may take to answer. A frozen server looks like a slow one, so this is short.
const TIMEOUT: Duration = Duration::from_secs(1);

/// A store that answers small requests may be too slow for a large one. Each time that a call times
/// out after a response, calls get twice the time, up to this.
const MAX_TIMEOUT: Duration = Duration::from_secs(16);

/// The number of responses in a row after which the timeout is short again.
const RECOVERED: u32 = 16;

/// A longer time between two responses is a gap. Each heartbeat brings a response, so gaps are rare.
const GAP: Duration = Duration::from_secs(1);

/// Pages of entries with their numbers, which were read ahead.
pub(super) type PrefetchedPages =
    mpsc::UnboundedReceiver<(Vec<(u64, Bytes)>, OwnedSemaphorePermit)>;

pub(super) struct StoreConnection {
    pub(super) codec: EntryCodec,
    /// The slots that this node knows to be erased, and those of them that the store still has.
    pub(super) erased: BTreeSet<u32>,
    pub(super) undestroyed: BTreeSet<u32>,
    address: StoreAddress,
    on_gossip: GossipHandler,
    store: Option<Arc<dyn SharedLogStore>>,
    attempt: usize,
    timeout: Duration,
    /// The number of responses on this connection.
    responses: u32,
    last_response: Instant,
    has_gap: bool,
    runtime: Runtime,
}

impl StoreConnection {
    pub(super) fn new(
        address: StoreAddress,
        codec: EntryCodec,
        cluster: &Arc<Cluster>,
    ) -> Result<Self, LogError> {
        let cluster = Arc::clone(cluster);
        let of_notices = codec.clone();
        let on_gossip = Arc::new(move |bytes: &[u8]| {
            // Later versions may send other notices.
            if let Ok(Ok(gossip)) =
                of_notices.open(0, bytes).map(|json| serde_json::from_slice(&json))
            {
                cluster.members().receive(gossip, Instant::now());
                cluster.wake();
            }
        });
        let runtime = Builder::new_multi_thread()
            .worker_threads(1)
            .thread_name("store")
            .enable_all()
            .build()?;
        Ok(Self {
            codec,
            erased: BTreeSet::new(),
            undestroyed: BTreeSet::new(),
            address,
            on_gossip,
            store: None,
            attempt: 0,
            timeout: TIMEOUT,
            responses: 0,
            last_response: Instant::now(),
            has_gap: false,
            runtime,
        })
    }

    pub(super) const fn is_connected(&self) -> bool {
        self.store.is_some()
    }

    /// Connects, unless there is a connection. Returns true for a new one.
    pub(super) fn connect(&mut self) -> Result<bool, LogError> {
        if self.is_connected() {
            return Ok(false);
        }
        let connecting = self.address.connect(self.attempt, Arc::clone(&self.on_gossip));
        self.attempt += 1;
        self.responses = 0;
        self.store = Some(self.within(3 * TIMEOUT, connecting)?);
        self.last_response = Instant::now();
        self.has_gap = false;
        Ok(true)
    }

    pub(super) fn current(&self) -> Result<Arc<dyn SharedLogStore>, LogError> {
        self.store.clone().ok_or_else(|| LogError::Unavailable("the connection was lost".into()))
    }

    pub(super) fn call<T>(
        &mut self,
        call: impl AsyncFnOnce(&dyn SharedLogStore) -> Result<T, LogError>,
    ) -> Result<T, LogError> {
        let store = self.current()?;
        let start = Instant::now();
        let result = self.within(self.timeout, call(&*store));
        if matches!(result, Ok(_) | Err(LogError::Refused(_) | LogError::TooLarge { .. })) {
            let now = Instant::now();
            self.has_gap |= GAP < now - std::mem::replace(&mut self.last_response, now);
            self.responses = self.responses.saturating_add(1);
            if self.responses == RECOVERED {
                self.timeout = TIMEOUT;
            }
        } else {
            self.store = None;
            if self.timeout <= start.elapsed() && (1..RECOVERED).contains(&self.responses) {
                self.timeout = MAX_TIMEOUT.min(2 * self.timeout);
            }
        }
        result
    }

    /// Reads the pages after an entry, up to another one, while the caller works on earlier ones. A
    /// page counts against `bytes` until its permit is dropped. It ends at the first failure.
    pub(super) fn read_ahead(
        &self,
        mut after: u64,
        last: u64,
        bytes: u32,
    ) -> Result<PrefetchedPages, LogError> {
        let store = self.current()?;
        let (pages, received) = mpsc::unbounded_channel();
        let room = Arc::new(Semaphore::new(bytes as usize));
        self.runtime.spawn(async move {
            while after < last
                && let Ok(Ok(page)) = tokio::time::timeout(MAX_TIMEOUT, store.read(after)).await
                && let Some(&(number, _)) = page.last()
            {
                let size: usize = page.iter().map(|(_, entry)| entry.len()).sum();
                let size = u32::try_from(size).map_or(bytes, |size| size.min(bytes));
                let Ok(permit) = Arc::clone(&room).acquire_many_owned(size).await else { return };
                if pages.send((page, permit)).is_err() {
                    return;
                }
                after = number;
            }
        });
        Ok(received)
    }

    /// Returns true if the responses have had a gap since the last time, as when this node was frozen.
    pub(super) fn take_gap(&mut self) -> bool {
        std::mem::take(&mut self.has_gap)
    }

    /// Ends the connection, and returns the error for that.
    pub(super) fn give_up(&mut self, reason: String) -> LogError {
        self.store = None;
        LogError::Unavailable(reason)
    }

    fn within<T>(
        &self,
        time: Duration,
        call: impl Future<Output = Result<T, LogError>>,
    ) -> Result<T, LogError> {
        let result = self.runtime.block_on(async { tokio::time::timeout(time, call).await });
        result.map_err(|_| LogError::Unavailable(format!("no answer within {time:?}")))?
    }

    /// Asks the store for its servers without waiting for them. After a failure, the last ones stay.
    pub(super) fn ask_for_servers(&self, cluster: &Arc<Cluster>) {
        let (Ok(store), cluster) = (self.current(), Arc::clone(cluster)) else { return };
        self.runtime.spawn(async move {
            // Each of its two questions may be queued behind a write that waits.
            if let Ok(Ok(observed)) = tokio::time::timeout(3 * TIMEOUT, store.observe()).await {
                cluster.members().store = observed;
            }
        });
    }

    /// Sends a notice without waiting for it. The next heartbeat makes up for a lost one.
    pub(super) fn announce(&self, gossip: &Gossip) {
        let bytes = self.codec.wrap(0, &serde_json::to_vec(gossip).unwrap_or_default());
        if let (Ok(store), Ok(bytes)) = (self.current(), bytes) {
            self.runtime.spawn(async move {
                tokio::time::timeout(TIMEOUT, store.announce(bytes.into())).await
            });
        }
    }
}
