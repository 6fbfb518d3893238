//! Queries that must not slow other work: those of public views, and those with a subquery.
//!
//! Such a query leaves nothing in the engine, so writes do not pay for it. It runs in short steps, and a
//! `Pacer` pauses between the steps of all queries of one kind of reader. Visitors have one `PacedQueries`,
//! and readers with a key or token have another.
//!
//! To follow a query, `PolledQuery` runs it again when the digests of its views have changed.
//!
//! # Invariants
//!
//! - **Each step asks the engine for the permissions**, so no row leaves a view that has closed.
//! - **A result holds its memory until its last reader has been sent it.**

mod pacer;
mod permissions;
mod polling;
mod search;

use std::sync::Arc;
use std::time::Duration;

use everview_core::{Found, Selection};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::timeout;

use super::RowsError;
use crate::views::{MemoryBudget, NodeStopped, SteppedScan, ViewsHandle};
use pacer::Pacer;
pub(crate) use permissions::ReadPermissions;
pub(crate) use polling::PolledFollower;
use polling::PolledQueries;
use search::{RowSearch, SearchOutcome, SourceVersion};

/// The maximum number of rows of a result, and their maximum size.
pub(crate) const MAX_ROWS: usize = 1_000;
const MAX_BYTES: u64 = 4 << 20;

/// The time of the views thread after which a query is given up.
const MAX_WORK: Duration = Duration::from_secs(2);

/// How long a query may take with all its pauses.
const QUERY_TIMEOUT: Duration = Duration::from_secs(10);

/// The maximum number of queries that take steps in turns. Those with a subquery copy their views.
const MAX_SCANS: usize = 16;
const MAX_SUBQUERIES: usize = 2;

/// The maximum number of subqueries, views and lists in the condition of a limited reader. With more, a
/// single step of a join could take long.
const MAX_SOURCES: usize = 4;

/// The maximum number of functions and searches in the condition of a visitor.
const MAX_OPERATIONS: usize = 16;

/// A short condition can make megabytes of each row with these.
const GROWING_FUNCTIONS: [&str; 6] = ["concat", "concat_ws", "lpad", "repeat", "replace", "rpad"];

/// The reason why a paced query has no rows.
#[derive(Debug, Clone, thiserror::Error)]
pub(crate) enum PacedError {
    #[error(transparent)]
    Rows(#[from] RowsError),
    #[error("expected at most {MAX_ROWS} rows of {} MiB together, found more: set a lower `limit`", MAX_BYTES >> 20)]
    TooLarge,
    #[error("expected a query of at most {} s, found a longer one: add an index, or define a view for it", MAX_WORK.as_secs())]
    TooLong,
    #[error(
        "expected at most {MAX_SOURCES} subqueries and views of them together in `where`, found {0}: define a view for it"
    )]
    TooManySources(usize),
    #[error(
        "expected at most {MAX_OPERATIONS} functions and searches in a visitor's `where`, found {0}: define a view for it"
    )]
    TooManyOperations(usize),
    #[error("a visitor's `where` cannot use `{0}`: compute that as a column of the view")]
    GrowingFunction(String),
    #[error("the node has too many such queries: try again")]
    Busy,
}

impl From<NodeStopped> for PacedError {
    fn from(stopped: NodeStopped) -> Self {
        Self::Rows(stopped.into())
    }
}

/// Memory of a result, which is free again when this is dropped.
pub(crate) type ResultMemory = OwnedSemaphorePermit;

/// The limits that the queries of one kind of reader share.
#[derive(Debug)]
pub(crate) struct PacedQueries {
    views: ViewsHandle,
    pacer: Pacer,
    scans: Semaphore,
    subqueries: Semaphore,
    /// The maximum number of bytes of one subquery, and of all results together.
    max_memory: u64,
    /// A permit for each KiB of results.
    result_memory: Arc<Semaphore>,
    polled: PolledQueries,
}

impl PacedQueries {
    /// Creates limits that allow one of so many parts of the views thread's time.
    pub(crate) fn new(views: ViewsHandle, parts: u32, memory: MemoryBudget) -> Arc<Self> {
        let max_memory = (memory.bytes / 32).clamp(4 * MAX_BYTES, 16 * MAX_BYTES);
        Arc::new(Self {
            views,
            pacer: Pacer::new(parts),
            scans: Semaphore::new(MAX_SCANS),
            subqueries: Semaphore::new(MAX_SUBQUERIES),
            max_memory,
            result_memory: Arc::new(Semaphore::new((max_memory >> 10).try_into().unwrap_or(0))),
            polled: PolledQueries::default(),
        })
    }

    /// Returns the latest rows of a selection.
    pub(crate) async fn find(
        &self,
        selection: Selection,
        permissions: ReadPermissions,
    ) -> Result<Found, PacedError> {
        let found = self.find_if_changed(selection, permissions, None).await?;
        found.map(|(found, _)| found).ok_or(PacedError::Busy)
    }

    /// Reserves the memory of a result. Waiting for it would let slow readers hold up all others.
    pub(crate) fn reserve(&self, bytes: usize) -> Result<ResultMemory, PacedError> {
        let kibibytes = bytes.div_ceil(1 << 10).try_into().unwrap_or(u32::MAX);
        let reserved = Arc::clone(&self.result_memory).try_acquire_many_owned(kibibytes);
        reserved.map_err(|_| PacedError::Busy)
    }

    /// Waits until so many bytes may be sent, since writing and compressing them is work too.
    pub(crate) async fn pace_sending(&self, bytes: usize) {
        self.pacer.turn().await.charge_bytes(bytes);
    }

    /// Returns the rows with the version of their sources, unless that is the known one.
    async fn find_if_changed(
        &self,
        selection: Selection,
        permissions: ReadPermissions,
        known: Option<SourceVersion>,
    ) -> Result<Option<(Found, SourceVersion)>, PacedError> {
        let places = if selection.has_subquery() { &self.subqueries } else { &self.scans };
        let selection = selection.max_bytes(MAX_BYTES).budget(self.max_memory);
        let mut search =
            RowSearch::new(selection, permissions, known, self.views.state().redefinitions)?;
        let searching = async {
            let _place = places.acquire().await;
            let scan = SteppedScan::new(self.views.clone());
            while search.work < MAX_WORK {
                // The step charges its own time, so a reader who hangs up meanwhile saves nothing.
                let turn = self.pacer.turn().await;
                let step = scan.step(move |engine, scan| (search.step(engine, scan, turn), search));
                let outcome;
                (outcome, search) = step.await?;
                match outcome? {
                    SearchOutcome::Partly => {}
                    SearchOutcome::Unchanged => return Ok(None),
                    SearchOutcome::Found(found, version) => return Ok(Some((*found, *version))),
                }
            }
            Err(PacedError::TooLong)
        };
        timeout(QUERY_TIMEOUT, Box::pin(searching)).await.map_err(|_| PacedError::Busy)?
    }
}

/// Refuses a condition with which a single row could take long.
pub(crate) fn check_for_visitor(selection: &Selection) -> Result<(), PacedError> {
    let operations = selection.condition_outline().operations;
    if MAX_OPERATIONS < operations.len() {
        return Err(PacedError::TooManyOperations(operations.len()));
    }
    let growing = operations.into_iter().find(|name| GROWING_FUNCTIONS.contains(&&**name));
    growing.map_or(Ok(()), |name| Err(PacedError::GrowingFunction(name)))
}
