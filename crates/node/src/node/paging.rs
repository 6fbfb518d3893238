//! Bounds the memory of responses that send events from the log.
//!
//! A response holds one page until its client has taken it. A page ends after about a MiB, but an event
//! may have sixteen. So responses share a pool of memory for such events. One that finds too little drops
//! the event, waits for its turn, and reads the event again.
//!
//! A response that sends blocks reads its next page while it encodes one. It holds that page only if no event is large.

use std::sync::Arc;
use std::time::Duration;

use everview_core::Position;
use tokio::sync::oneshot;
use tokio::time::timeout;

use super::{MemoryPool, MemoryReservation, Node};
use crate::feed::{EventFilter, LARGE_EVENT_BYTES};
use crate::log::{ERASED_STREAM, LogError, Record};
use crate::views::MemoryBudget;

/// The bytes of events after which a page ends.
pub(crate) const PAGE_BYTES: usize = 1 << 20;

/// The copies of an event that exist while it is written and compressed.
const COPIES: usize = 3;

/// How long a response keeps its share of the pool, so that a slow client holds up the others only briefly.
const RESERVATION_TIMEOUT: Duration = Duration::from_secs(10);

/// The pool that the responses of a node share. Its reservations expire.
#[derive(Debug, Clone)]
pub(crate) struct ResponseMemory(MemoryPool);

/// Some of that memory, which is free again when this is dropped.
pub(crate) type ResponseReservation = oneshot::Sender<()>;

impl ResponseMemory {
    pub(super) fn new(budget: MemoryBudget) -> Self {
        Self(MemoryPool::new(budget.requests() / 4 * 3))
    }

    pub(crate) async fn reserve(&self, bytes: u64) -> ResponseReservation {
        with_timeout(self.0.reserve(bytes.try_into().unwrap_or(usize::MAX)).await)
    }

    fn try_reserve(&self, bytes: usize) -> Option<ResponseReservation> {
        self.0.try_reserve(bytes).map(with_timeout)
    }

    /// Waits for memory in a task of its own, since a response is not polled while its client does not read.
    fn queue(&self, bytes: usize) -> oneshot::Receiver<ResponseReservation> {
        let pool = self.0.clone();
        let (grant, granted) = oneshot::channel();
        // If the client has hung up, the reservation is dropped here.
        tokio::spawn(async move { drop(grant.send(with_timeout(pool.reserve(bytes).await))) });
        granted
    }
}

fn with_timeout(memory: MemoryReservation) -> ResponseReservation {
    let (reservation, dropped) = oneshot::channel();
    tokio::spawn(async move {
        // The memory is freed in both cases: when the response is done with it, and after the timeout.
        let _ = timeout(RESERVATION_TIMEOUT, dropped).await;
        drop(memory);
    });
    reservation
}

/// Returns the memory that some events need, or none if they have no large one.
fn needed_bytes(records: &[Record]) -> Option<usize> {
    let largest = records.iter().map(|record| record.json.len()).max()?;
    (LARGE_EVENT_BYTES < largest).then_some(COPIES * largest)
}

/// Reads the pages of one response.
pub(crate) struct Pager {
    node: Arc<Node>,
    reservation: Option<ResponseReservation>,
    /// Its place in the queue for memory.
    queued: Option<oneshot::Receiver<ResponseReservation>>,
    /// The number of events like those of the previous page that fill one.
    max_events: usize,
    /// The events that were read ahead for the next page.
    prefetched: Vec<Record>,
}

impl Pager {
    pub(crate) const fn new(node: Arc<Node>) -> Self {
        Self {
            node,
            reservation: None,
            queued: None,
            max_events: usize::MAX,
            prefetched: Vec::new(),
        }
    }

    /// Frees the memory of the previous page. Call it when the connection asks for more.
    pub(crate) fn release(&mut self) {
        self.reservation = None;
    }

    /// Frees that memory, and waits if the next page has lacked some. A cancelled call keeps its place.
    pub(crate) async fn wait_for_memory(&mut self) {
        self.release();
        if let Some(granted) = &mut self.queued {
            self.reservation = granted.await.ok();
            self.queued = None;
        }
    }

    /// Returns the next events after the first position and up to the second, among them all that a
    /// filter wants, and the position to go on after. Returns none if they have to
    /// [wait for memory](Pager::wait_for_memory).
    pub(crate) async fn page(
        &mut self,
        wanted: &EventFilter,
        after: Position,
        until: Position,
    ) -> Result<Option<(Vec<Record>, Position)>, LogError> {
        let node = &self.node;
        // The log's index has an erased stream by its earlier name, and may lack damaged events.
        let is_indexed =
            |stream: &String| !stream.starts_with(ERASED_STREAM) && node.writer.failure().is_none();
        let stream = wanted.stream.clone().filter(is_indexed);
        let prefetched =
            take_first(&mut self.prefetched, (after.get() + 1..=until.get()).map(Position::new));
        let (records, last) = match prefetched.last().map(|record| record.position) {
            Some(last) => (prefetched, last),
            None => node.readers.page(stream, after, until, self.max_events).await?,
        };
        let (records, last) = shortened(records, last);
        let bytes: usize = records.iter().map(|record| record.json.len()).sum();
        self.max_events = records.len().saturating_mul(PAGE_BYTES) / bytes.max(1) + 1;
        Ok(self.reserve(&records).then_some((records, last)))
    }

    /// Returns the first of the events at some positions, as many as fill a page.
    pub(crate) async fn at(
        &mut self,
        wanted: &[(Position, Arc<str>)],
    ) -> Result<Vec<Record>, LogError> {
        let prefetched =
            take_first(&mut self.prefetched, wanted.iter().map(|(position, _)| *position));
        if !prefetched.is_empty() {
            return Ok(prefetched);
        }
        loop {
            self.wait_for_memory().await;
            let records = self.node.readers.at(wanted.to_vec(), PAGE_BYTES).await?;
            if self.reserve(&records) {
                return Ok(records);
            }
        }
    }

    /// Reads the events for a later call of [`Pager::page`], which also reports any error.
    pub(crate) async fn prefetch_page(&mut self, after: Position, until: Position) {
        if let Ok((records, last)) =
            self.node.readers.page(None, after, until, self.max_events).await
        {
            self.hold(shortened(records, last).0);
        }
    }

    /// Does the same for [`Pager::at`].
    pub(crate) async fn prefetch_at(&mut self, wanted: Vec<(Position, Arc<str>)>) {
        if let Ok(records) = self.node.readers.at(wanted, PAGE_BYTES).await {
            self.hold(records);
        }
    }

    pub(crate) fn drop_prefetched(&mut self) {
        self.prefetched = Vec::new();
    }

    fn hold(&mut self, records: Vec<Record>) {
        if needed_bytes(&records).is_none() {
            self.prefetched = records;
        }
    }

    /// Returns true if there is memory for some events. Otherwise it joins the queue.
    fn reserve(&mut self, records: &[Record]) -> bool {
        let memory = &self.node.response_memory;
        if let (None, Some(bytes)) = (&self.reservation, needed_bytes(records)) {
            self.reservation = memory.try_reserve(bytes);
            self.queued = self.reservation.is_none().then(|| memory.queue(bytes));
        }
        self.queued.is_none()
    }
}

/// Takes the first records as far as they have the wanted positions, and drops the others.
fn take_first(records: &mut Vec<Record>, wanted: impl Iterator<Item = Position>) -> Vec<Record> {
    let pairs = std::mem::take(records).into_iter().zip(wanted);
    pairs.map_while(|(record, position)| (record.position == position).then_some(record)).collect()
}

/// Ends a page with the event that fills it.
fn shortened(mut records: Vec<Record>, last: Position) -> (Vec<Record>, Position) {
    let mut bytes = 0;
    let filling = records.iter().position(|record| {
        bytes += record.json.len();
        PAGE_BYTES <= bytes
    });
    match filling.filter(|at| at + 1 < records.len()) {
        Some(at) => {
            let last = records[at].position;
            records.truncate(at + 1);
            (records, last)
        }
        None => (records, last),
    }
}
