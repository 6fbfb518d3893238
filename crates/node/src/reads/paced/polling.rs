//! Follows a paced query by running it again. Equal queries of public rows run once for all their followers.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::Duration;

use everview_core::{Digest, Found, ListUpdate, Selection};
use tokio::sync::watch;
use tokio::task::AbortHandle;
use tokio::time::sleep;

use super::search::SourceVersion;
use super::{PacedError, PacedQueries, ReadPermissions, ResultMemory};
use crate::reads::hidden_keys::encode;
use crate::views::ViewsState;

/// The shortest time between two runs of a query.
const MIN_INTERVAL: Duration = Duration::from_millis(100);

/// The queries that all readers may share.
#[derive(Debug, Default)]
pub(super) struct PolledQueries(Mutex<HashMap<Selection, Weak<PolledQuery>>>);

/// A result, as it is sent.
#[derive(Debug)]
pub(crate) struct PolledRows {
    /// The result without its rows.
    pub(crate) summary: ListUpdate,
    /// The JSON of each row, with its digest.
    pub(crate) rows: Vec<(String, Digest)>,
    _memory: ResultMemory,
}

type PollResult = Result<Arc<PolledRows>, PacedError>;

/// A query with followers. It ends with the last one.
struct PolledQuery {
    queries: Arc<PacedQueries>,
    selection: Selection,
    permissions: ReadPermissions,
    /// The version of the latest result. It is locked during a run.
    version: tokio::sync::Mutex<Option<SourceVersion>>,
    results: watch::Sender<PollResult>,
    polling: AbortHandle,
}

/// A connection that follows a paced query.
pub(crate) struct PolledFollower {
    _query: Arc<PolledQuery>,
    results: watch::Receiver<PollResult>,
}

impl PacedQueries {
    /// Begins to follow a selection. The follower's first result has all that the views have now.
    pub(crate) async fn follow(
        self: &Arc<Self>,
        selection: Selection,
        permissions: ReadPermissions,
    ) -> Result<PolledFollower, PacedError> {
        let query = self.polled_query(selection, permissions);
        let ran = tokio::time::timeout(super::QUERY_TIMEOUT, query.run()).await;
        ran.map_err(|_| PacedError::Busy)?;
        Ok(PolledFollower { results: query.results.subscribe(), _query: query })
    }

    fn polled_query(
        self: &Arc<Self>,
        selection: Selection,
        permissions: ReadPermissions,
    ) -> Arc<PolledQuery> {
        let is_shared = matches!(permissions, ReadPermissions::Public);
        let mut all = self.polled.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(query) = all.get(&selection).filter(|_| is_shared).and_then(Weak::upgrade) {
            return query;
        }
        let query = Arc::new_cyclic(|query| PolledQuery {
            queries: Arc::clone(self),
            selection: selection.clone(),
            permissions,
            version: tokio::sync::Mutex::default(),
            results: watch::Sender::new(Err(PacedError::Busy)),
            polling: tokio::spawn(poll(Weak::clone(query), self.views.states())).abort_handle(),
        });
        if is_shared {
            all.insert(selection, Arc::downgrade(&query));
        }
        query
    }
}

async fn poll(query: Weak<PolledQuery>, mut states: watch::Receiver<ViewsState>) {
    while states.changed().await.is_ok() {
        // A query that is still being created gets its first run from its follower.
        if let Some(query) = query.upgrade() {
            query.run().await;
        }
        sleep(MIN_INTERVAL).await;
    }
}

impl PolledQuery {
    /// Runs the query, and sends its result to the followers if that is news.
    async fn run(&self) {
        let mut version = self.version.lock().await;
        let running = self.queries.find_if_changed(
            self.selection.clone(),
            self.permissions.clone(),
            version.clone(),
        );
        let Some(found) = running.await.transpose() else { return };
        *version = None;
        let result = found.and_then(|(found, next)| {
            let rows = self.encode(found)?;
            *version = Some(next);
            Ok(rows)
        });
        let bytes = result.as_ref().map_or(0, |rows| rows.bytes());
        self.results.send_if_modified(|last| {
            let is_same = matches!((&*last, &result), (Ok(last), Ok(next)) if last.equals(next));
            *last = result;
            !is_same
        });
        self.queries.pace_sending(bytes).await;
    }

    fn encode(&self, mut found: Found) -> PollResult {
        let rows = std::mem::take(&mut found.rows).into_iter();
        let rows: Vec<_> = rows.map(|row| encode(&found.columns, &row)).collect();
        let memory =
            self.queries.reserve(rows.iter().map(|row| size_of_val(row) + row.0.len()).sum())?;
        Ok(Arc::new(PolledRows { summary: found.into(), rows, _memory: memory }))
    }
}

impl Drop for PolledQuery {
    fn drop(&mut self) {
        self.polling.abort();
        let mut all = self.queries.polled.0.lock().unwrap_or_else(PoisonError::into_inner);
        // A new query may have taken its place already.
        if all.get(&self.selection).is_some_and(|query| query.strong_count() == 0) {
            all.remove(&self.selection);
        }
    }
}

impl PolledRows {
    fn bytes(&self) -> usize {
        self.rows.iter().map(|(json, _)| json.len()).sum()
    }

    /// Returns true if two results differ at most in their positions.
    fn equals(&self, other: &Self) -> bool {
        let mut summary = self.summary.clone();
        summary.position = other.summary.position;
        summary == other.summary && self.rows == other.rows
    }
}

impl PolledFollower {
    /// Waits for a new result. Nothing is lost if this is cancelled.
    pub(crate) async fn wait(&mut self) {
        // The follower keeps the sender alive.
        let _ = self.results.changed().await;
    }

    pub(crate) fn latest(&mut self) -> PollResult {
        self.results.borrow_and_update().clone()
    }
}
