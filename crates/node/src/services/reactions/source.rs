//! Keeps reactions from acting on a row whose removal the node has not read from the source yet.

use std::convert::Infallible;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::time::sleep;

use crate::platform::clock;
use crate::services::Services;
use crate::services::sources::SyncScope;

const SYNC_INTERVAL: Duration = Duration::from_millis(500);

impl Services {
    /// Returns the time up to which the views have all changes, in milliseconds since 1970. Work with a
    /// later time waits.
    pub(super) fn synced_until(&self) -> i64 {
        if self.source.has_tables() {
            self.reactions.synced_until.load(Ordering::Relaxed)
        } else {
            i64::MAX
        }
    }

    /// Syncs with the source while this node does the work, and wakes the worker after each time.
    pub(super) async fn keep_reactions_synced(&self) -> Infallible {
        loop {
            let start = clock::now().millis();
            let is_needed = self.source.has_tables() && self.reactions.summary().is_working;
            if is_needed
                && self.sync_with_source(SyncScope::FollowedTables).await
                && self.node.views.catch_up().await
            {
                self.reactions.synced_until.store(start, Ordering::Relaxed);
                self.reactions.changed.notify_one();
            }
            sleep(SYNC_INTERVAL).await;
        }
    }
}
