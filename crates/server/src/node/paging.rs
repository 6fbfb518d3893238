//! Bounds the memory of responses that send events from the log.
//!
//! A response holds one page until its client has taken it. A page ends after about a MiB, but an event
//! may have sixteen. So responses share a pool of memory for such events. One that finds too little drops
//! the event, waits for its turn, and reads the event again.

use std::sync::Arc;
use std::time::Duration;

use everview_core::Position;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot};
use tokio::time::timeout;

use super::Node;
use crate::feed::{EventFilter, LARGE_EVENT_BYTES};
use crate::log::{ERASED_STREAM, LogError, Record};
use crate::views::MemoryBudget;

/// The bytes of events after which a page ends.
const PAGE_BYTES: usize = 1 << 20;

/// The copies of an event that exist while it is written and compressed.
const COPIES: usize = 3;

/// How long a response keeps its share of the pool, so that a slow client holds up the others only briefly.
const RESERVATION_TIMEOUT: Duration = Duration::from_secs(10);

/// The memory that the responses of a node share, with a permit for each MiB.
#[derive(Debug, Clone)]
pub(super) struct ResponseMemory {
    permits: Arc<Semaphore>,
    mebibytes: u16,
}

/// Some of that memory, which is free again when this is dropped.
type ResponseReservation = oneshot::Sender<()>;

impl ResponseMemory {
    pub(super) fn new(budget: MemoryBudget) -> Self {
        let mebibytes = u16::try_from((budget.requests() >> 20) * 3 / 4).unwrap_or(u16::MAX).max(1);
        Self { permits: Arc::new(Semaphore::new(mebibytes.into())), mebibytes }
    }

    /// Returns the permits that some events need, or none if they have no large one.
    fn permits_for(&self, records: &[Record]) -> Option<u32> {
        let largest = records.iter().map(|record| record.json.len()).max()?;
        let needed = u16::try_from((COPIES * largest).div_ceil(1 << 20)).unwrap_or(u16::MAX);
        (LARGE_EVENT_BYTES < largest).then_some(needed.min(self.mebibytes).into())
    }

    fn try_reserve(&self, permits: u32) -> Option<ResponseReservation> {
        let permit = Arc::clone(&self.permits).try_acquire_many_owned(permits).ok()?;
        let (reservation, dropped) = oneshot::channel();
        tokio::spawn(hold(permit, dropped));
        Some(reservation)
    }

    /// Waits for memory in a task of its own, since a response is not polled while its client does not read.
    fn queue(&self, permits: u32) -> oneshot::Receiver<ResponseReservation> {
        let acquired = Arc::clone(&self.permits).acquire_many_owned(permits);
        let (grant, granted) = oneshot::channel();
        tokio::spawn(async move {
            let (reservation, dropped) = oneshot::channel();
            if let Ok(permit) = acquired.await
                && grant.send(reservation).is_ok()
            {
                hold(permit, dropped).await;
            }
        });
        granted
    }
}

async fn hold(_permit: OwnedSemaphorePermit, dropped: oneshot::Receiver<()>) {
    // The permit is freed in both cases: when the response is done with it, and after the timeout.
    let _ = timeout(RESERVATION_TIMEOUT, dropped).await;
}

/// Reads the pages of one response.
pub(crate) struct Pager {
    node: Arc<Node>,
    reservation: Option<ResponseReservation>,
    /// Its place in the queue for memory.
    queued: Option<oneshot::Receiver<ResponseReservation>>,
    /// The number of events like those of the previous page that fill one.
    max_events: usize,
}

impl Pager {
    pub(crate) const fn new(node: Arc<Node>) -> Self {
        Self { node, reservation: None, queued: None, max_events: usize::MAX }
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
        range: (Position, Position),
    ) -> Result<Option<(Vec<Record>, Position)>, LogError> {
        let node = &self.node;
        // The log's index has an erased stream by its earlier name, and may lack damaged events.
        let is_indexed =
            |stream: &String| !stream.starts_with(ERASED_STREAM) && node.writer.trouble().is_none();
        let stream = wanted.stream.clone().filter(is_indexed);
        let (records, last) = shortened(node.readers.page(stream, range, self.max_events).await?);
        let bytes: usize = records.iter().map(|record| record.json.len()).sum();
        self.max_events = records.len().saturating_mul(PAGE_BYTES) / bytes.max(1) + 1;
        Ok(self.reserve(&records).then_some((records, last)))
    }

    /// Returns the first of the events at some positions, as many as fill a page.
    pub(crate) async fn at(
        &mut self,
        wanted: &[(Position, Arc<str>)],
    ) -> Result<Vec<Record>, LogError> {
        loop {
            self.wait_for_memory().await;
            let records = self.node.readers.at(wanted.to_vec(), PAGE_BYTES).await?;
            if self.reserve(&records) {
                return Ok(records);
            }
        }
    }

    /// Returns true if there is memory for some events. Otherwise it joins the queue.
    fn reserve(&mut self, records: &[Record]) -> bool {
        let memory = &self.node.response_memory;
        if let (None, Some(permits)) = (&self.reservation, memory.permits_for(records)) {
            self.reservation = memory.try_reserve(permits);
            self.queued = self.reservation.is_none().then(|| memory.queue(permits));
        }
        self.queued.is_none()
    }
}

/// Ends a page with the event that fills it.
fn shortened((mut records, last): (Vec<Record>, Position)) -> (Vec<Record>, Position) {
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
