//! Follows the rows of a selection by their keys, without an order.

use std::sync::Arc;

use everview_core::{Batch, Columns, Digest, Engine, Selection};
use tokio::sync::watch;

use super::hidden_keys::KeyHasher;
use super::{RowsError, narrow};
use crate::slices::Slice;
use crate::views::{NodeStopped, ViewsHandle, ViewsState};

/// The net changes of some rows.
#[derive(Debug)]
pub(crate) struct KeyedChanges {
    pub(crate) batch: Batch,
    pub(crate) columns: Columns,
    /// True if these are all rows.
    pub(crate) is_reset: bool,
    pub(crate) stale: usize,
}

/// A subscription of the engine. Dropping this ends it.
pub(crate) struct KeyedFollower {
    views: ViewsHandle,
    states: watch::Receiver<ViewsState>,
    subscribed: Arc<KeyedSubscription>,
    /// The number of stale rows that the client was last sent.
    stale: usize,
}

struct KeyedSubscription {
    number: u64,
    asked: Selection,
    slice: Option<Slice>,
    /// The rows of `asked` that the slice has opened, and the columns that the client has received.
    opened: Selection,
    columns: Columns,
    /// Present if the client must not learn the keys.
    hasher: Option<KeyHasher>,
}

impl KeyedFollower {
    /// Subscribes, and also returns all rows.
    pub(crate) async fn open(
        views: &ViewsHandle,
        asked: Selection,
        slice: Option<Slice>,
    ) -> Result<(Self, KeyedChanges), RowsError> {
        let own = views.clone();
        let states = views.states();
        let opened = views.run_on_latest(move |engine| {
            let opened = narrow(engine, &asked, slice.as_ref().map(Slice::groups).as_ref())?;
            let hasher = engine.hides_key(&opened).then(KeyHasher::new);
            let hasher = hasher.transpose().map_err(RowsError::Random)?;
            let number = engine.subscribe_to(&opened)?;
            let columns = columns(engine, &asked);
            let stale = engine.count_stale(&opened);
            let subscribed =
                Arc::new(KeyedSubscription { number, asked, slice, opened, columns, hasher });
            // Created here, so that it also ends if the client has hung up meanwhile.
            let follower = Self { views: own, states, subscribed, stale };
            let rows = KeyedChanges { is_reset: true, ..follower.subscribed.poll(engine)? };
            Ok::<_, RowsError>((follower, rows))
        });
        let (follower, rows) = opened.await??;
        let rows = follower.for_client(rows);
        Ok((follower, rows))
    }

    /// Waits until the rows may have changed. Nothing is lost if this is cancelled.
    pub(crate) async fn wait(&mut self) -> Result<(), NodeStopped> {
        self.states.changed().await.map_err(|_| NodeStopped)
    }

    /// Returns the changes since the last ones, if there are any. With other columns or groups, these are
    /// all rows.
    pub(crate) async fn poll(&mut self) -> Result<Option<KeyedChanges>, RowsError> {
        let subscribed = Arc::clone(&self.subscribed);
        let sent_stale = self.stale;
        let polled = self.views.run_on_latest(move |engine| {
            let has_news = engine.has_news(subscribed.number)?
                || engine.count_stale(&subscribed.opened) != sent_stale;
            let news = has_news.then(|| subscribed.poll(engine)).transpose()?;
            Ok::<_, RowsError>(subscribed.is_current(engine)?.then_some(news))
        });
        if let Some(news) = polled.await?? {
            self.stale = news.as_ref().map_or(sent_stale, |news| news.stale);
            let news = news.filter(|it| !it.batch.deltas.is_empty() || it.stale != sent_stale);
            return Ok(news.map(|news| self.for_client(news)));
        }
        let KeyedSubscription { asked, slice, .. } = &*self.subscribed;
        let (follower, rows) = Self::open(&self.views, asked.clone(), slice.clone()).await?;
        *self = follower;
        Ok(Some(rows))
    }

    /// Hashes hidden keys, which would hold up the views thread.
    fn for_client(&self, mut changes: KeyedChanges) -> KeyedChanges {
        if let Some(hasher) = &self.subscribed.hasher {
            hasher.replace_keys(&mut changes.batch.deltas);
        }
        changes
    }
}

impl KeyedSubscription {
    fn poll(&self, engine: &mut Engine) -> Result<KeyedChanges, RowsError> {
        let mut batch = engine.poll(self.number, None)?;
        if self.slice.is_some() {
            batch.as_of.digest = Digest::default();
        }
        let stale = engine.count_stale(&self.opened);
        Ok(KeyedChanges { batch, columns: self.columns.clone(), is_reset: false, stale })
    }

    /// Returns true if the groups, the columns and the kind of keys are still those that it began with.
    fn is_current(&self, engine: &Engine) -> Result<bool, RowsError> {
        let opened = narrow(engine, &self.asked, self.slice.as_ref().map(Slice::groups).as_ref())?;
        Ok(opened == self.opened
            && columns(engine, &opened) == self.columns
            && engine.hides_key(&opened) == self.hasher.is_some())
    }
}

fn columns(engine: &Engine, selection: &Selection) -> Columns {
    engine.view(selection.view()).map_or_default(Columns::from)
}

impl Drop for KeyedFollower {
    fn drop(&mut self) {
        let number = self.subscribed.number;
        self.views.run_detached_on_latest(move |engine| {
            engine.unsubscribe(number);
        });
    }
}
