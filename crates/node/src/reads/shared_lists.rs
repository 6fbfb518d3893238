//! One live list for all connections with equal selections and equal groups.
//!
//! The list is polled and joined on the thread of the views. So a follower gets exactly the changes
//! after its first rows. One that falls behind, or whose groups have changed, joins again.

use std::collections::{BTreeSet, HashMap};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError, Weak};

use bytes::Bytes;
use everview_core::{Engine, ListUpdate, LiveList, Selection};
use tokio::runtime::Handle;
use tokio::sync::{broadcast, watch};
use tokio::task::AbortHandle;

use super::hidden_keys::{ListDigests, withhold_error};
use super::{RowsError, narrow};
use crate::slices::Slice;
use crate::views::ViewsHandle;

/// The maximum number of changes that wait for a follower.
const MAX_WAITING: usize = 32;

/// The lists that are followed on a node.
#[derive(Debug, Clone, Default)]
pub(crate) struct SharedLists(Arc<Mutex<HashMap<ListKey, Weak<SharedList>>>>);

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct ListKey {
    selection: Selection,
    /// None for callers without a slice.
    groups: Option<BTreeSet<String>>,
}

/// A change of a list.
#[derive(Debug)]
pub(crate) struct ListChange {
    pub(crate) update: ListUpdate,
    /// The bytes that its first follower has written for it.
    pub(crate) written: OnceLock<Bytes>,
}

/// A list with followers. It ends with the last one.
#[derive(Debug)]
struct SharedList {
    feed: Arc<ListFeed>,
    polling: AbortHandle,
    lists: SharedLists,
}

#[derive(Debug)]
struct ListFeed {
    key: ListKey,
    open: Mutex<Option<OpenList>>,
    /// None tells the followers to join again.
    changes: broadcast::Sender<Option<Arc<ListChange>>>,
    /// Marked after each poll, when the permissions are those of the same position.
    polled: watch::Sender<()>,
}

/// A list of the engine.
#[derive(Debug)]
struct OpenList {
    /// The rows that the groups have opened for it.
    selection: Selection,
    list: LiveList,
    /// Present if its followers must not learn the keys.
    digests: Option<ListDigests>,
}

/// A connection that follows a list.
pub(crate) struct ListFollower {
    views: ViewsHandle,
    slice: Option<Slice>,
    list: Arc<SharedList>,
    changes: broadcast::Receiver<Option<Arc<ListChange>>>,
    polled: watch::Receiver<()>,
}

impl SharedLists {
    /// Begins to follow the rows of a selection that a slice opens, and returns all of them.
    pub(crate) async fn follow(
        &self,
        views: &ViewsHandle,
        selection: Selection,
        slice: Option<Slice>,
    ) -> Result<(ListFollower, Arc<ListChange>), RowsError> {
        let lists = self.clone();
        let own = views.clone();
        let runtime = Handle::current();
        let joined = views.run_on_latest(move |engine| {
            let key = ListKey { selection, groups: slice.as_ref().map(Slice::groups) };
            let list = lists.list(key, &own, &runtime);
            let rows = list.feed.all_rows(engine)?;
            let changes = list.feed.changes.subscribe();
            let polled = list.feed.polled.subscribe();
            Ok((ListFollower { views: own, slice, list, changes, polled }, rows))
        });
        joined.await?
    }

    fn list(&self, key: ListKey, views: &ViewsHandle, runtime: &Handle) -> Arc<SharedList> {
        let mut all = lock(&self.0);
        if let Some(list) = all.get(&key).and_then(Weak::upgrade) {
            return list;
        }
        let feed = Arc::new(ListFeed {
            key: key.clone(),
            open: Mutex::default(),
            changes: broadcast::Sender::new(MAX_WAITING),
            polled: watch::Sender::new(()),
        });
        let polling = runtime.spawn(keep_polling(Arc::clone(&feed), views.clone())).abort_handle();
        let list = Arc::new(SharedList { feed, polling, lists: self.clone() });
        all.insert(key, Arc::downgrade(&list));
        list
    }
}

/// Returns a future that polls a list after each change of the views from now on.
fn keep_polling(feed: Arc<ListFeed>, views: ViewsHandle) -> impl Future<Output = ()> {
    let mut states = views.states();
    async move {
        while states.changed().await.is_ok() {
            let feed = Arc::clone(&feed);
            // Followers learn of an error when they join again.
            if views.run_on_latest(move |engine| drop(feed.poll(engine))).await.is_err() {
                return;
            }
        }
    }
}

impl ListFeed {
    /// Sends the latest change to the followers, and returns it.
    fn poll(&self, engine: &mut Engine) -> Result<Option<Arc<ListChange>>, RowsError> {
        let change = self.update(engine).map(|update| update.map(shared));
        // Sending fails only if nobody follows.
        match &change {
            Ok(None) => {}
            Ok(Some(change)) => drop(self.changes.send(Some(Arc::clone(change)))),
            Err(_) => drop(self.changes.send(None)),
        }
        self.polled.send_replace(());
        change
    }

    fn update(&self, engine: &mut Engine) -> Result<Option<ListUpdate>, RowsError> {
        let mut open = lock(&self.open);
        let known = open.take();
        // New definitions may name another column of groups.
        let selection = narrow(engine, &self.key.selection, self.key.groups.as_ref())?;
        let hides_key = engine.hides_key(&selection);
        let mut current = match known {
            Some(it) if it.selection == selection && it.digests.is_some() == hides_key => it,
            _ => OpenList {
                list: engine.open_list(&selection)?,
                digests: hides_key.then(ListDigests::default),
                selection,
            },
        };
        let mut update = engine.poll_list(&current.list)?;
        if let (Some(digests), Some(update)) = (&mut current.digests, &mut update) {
            digests.restate(update);
        }
        *open = Some(current);
        Ok(update)
    }

    fn all_rows(&self, engine: &mut Engine) -> Result<Arc<ListChange>, RowsError> {
        if let Some(change) = self.poll(engine)?.filter(|change| change.update.is_reset) {
            return Ok(change);
        }
        let open = lock(&self.open);
        let OpenList { list, .. } = open.as_ref().ok_or(RowsError::Closed)?;
        let mut rows = engine.read_list(list, 0..usize::MAX)?;
        if rows.hides_key {
            withhold_error(&mut rows.left_out);
        }
        Ok(shared(rows.into()))
    }
}

impl ListFollower {
    /// Waits for the next change. Returns none if the follower has to [join again](Self::join_again).
    /// Nothing is lost if this is cancelled.
    pub(crate) async fn wait(&mut self) -> Option<Arc<ListChange>> {
        loop {
            let change = tokio::select! {
                change = self.changes.recv() => Some(change.ok()??),
                _ = self.polled.changed(), if self.slice.is_some() => None,
            };
            // The permissions are at least as new as the change, so no row goes to a former member.
            if self.slice.as_ref().map(Slice::groups) != self.list.feed.key.groups {
                return None;
            }
            if change.is_some() {
                return change;
            }
        }
    }

    /// Returns all rows, which later changes then refer to.
    pub(crate) async fn join_again(&mut self) -> Result<Arc<ListChange>, RowsError> {
        let selection = self.list.feed.key.selection.clone();
        let (follower, rows) =
            self.list.lists.follow(&self.views, selection, self.slice.clone()).await?;
        *self = follower;
        Ok(rows)
    }
}

impl Drop for SharedList {
    fn drop(&mut self) {
        self.polling.abort();
        let mut all = lock(&self.lists.0);
        // A new list may have taken its place already.
        if all.get(&self.feed.key).is_some_and(|list| list.strong_count() == 0) {
            all.remove(&self.feed.key);
        }
    }
}

fn shared(update: ListUpdate) -> Arc<ListChange> {
    Arc::new(ListChange { update, written: OnceLock::new() })
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use everview_core::Rng;

    use super::*;
    use crate::views::tests::rig::Rig;

    #[tokio::test]
    async fn twenty_equal_followers_share_one_list_which_ends_with_the_last() {
        let views = "[views.all]\nkey = 'id'\non.'*'.set.at = 'position'\n";
        let mut rig = Rig::new(views, 1 << 20, false);
        let lists = SharedLists::default();
        let newest = |limit| Selection::new("all").order("at DESC").limit(limit);
        let mut followers = Vec::new();
        for selection in vec![newest(50); 20].into_iter().chain([newest(5)]) {
            followers.push(lists.follow(&rig.views, selection, None).await.unwrap().0);
        }

        rig.append(&mut Rng::new(1), 1).await;

        let mut changes = Vec::new();
        for follower in &mut followers {
            changes.push(follower.wait().await.unwrap());
        }
        let shared = changes.iter().filter(|change| Arc::ptr_eq(change, &changes[0]));
        assert_eq!((shared.count(), lock(&lists.0).len()), (20, 2));
        followers.truncate(1);
        assert_eq!(lock(&lists.0).len(), 1);
        followers.clear();
        assert!(lock(&lists.0).is_empty());
    }
}
