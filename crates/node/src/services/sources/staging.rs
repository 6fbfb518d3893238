//! Copies the new columns and tables of a release while the old definitions still serve.
//!
//! The old views ignore further columns and tables, so the source reads them early. They would not ignore further
//! rows, so another `where` is copied only after the release, and its table is stale until then.

use std::sync::Arc;
use std::time::Duration;

use everview_sync::definitions::ParsedDefinitions;
use everview_sync::definitions::sources::SourceTable;
use everview_sync::wire::{SourcePhase, SourceStatus};
use tokio::time::timeout;

use super::{BEING_COMPARED, SYNC_POLL_INTERVAL, SourceWatch, SyncScope};
use crate::feed::{BLOCKED_REASON, LogGaps};
use crate::services::Services;

/// How long a release waits for the rows of another `where`, which it has already put to use.
const ROWS_TIMEOUT: Duration = Duration::from_secs(2);

/// Returns the tables in use, with the columns and tables that only the next definitions have.
pub(super) fn tables_for_both(in_use: &[SourceTable], next: &[SourceTable]) -> Vec<SourceTable> {
    let widened = |table: &SourceTable| {
        let Some(current) = in_use.iter().find(|it| it.name == table.name) else {
            return table.clone();
        };
        let is_plain =
            current.layout.is_none() && table.layout.is_none() && current.table == table.table;
        let mut both = current.clone();
        if is_plain && table.columns.iter().any(|column| !current.columns.contains(column)) {
            // In this order, the release needs no second copy unless it also removes columns.
            both.columns.retain(|column| !table.columns.contains(column));
            both.columns.splice(..0, table.columns.iter().cloned());
        }
        both
    };
    let removed = in_use.iter().filter(|table| next.iter().all(|it| it.name != table.name));
    next.iter().map(widened).chain(removed.cloned()).collect()
}

impl SourceWatch {
    /// Reads the further columns and tables of a release from now on. Returns the one that was staged before.
    pub(crate) fn stage(
        &self,
        release: Option<&Arc<ParsedDefinitions>>,
    ) -> Option<Arc<ParsedDefinitions>> {
        let before = self.staged.send_replace(release.cloned());
        self.choose_tables();
        before
    }
}

impl Services {
    /// Returns true if this node reads the source, and a release reads more of it.
    pub(crate) fn needs_copy_for(&self, release: &ParsedDefinitions) -> bool {
        let in_use = Arc::clone(&self.source.definitions.borrow());
        let both = tables_for_both(&in_use.tables, &release.tables);
        !in_use.tables.is_empty()
            && both.iter().any(|table| !in_use.tables.contains(table))
            && self.source.own.borrow().as_ref().is_some_and(can_copy)
    }

    /// Waits until the log has the staged columns and tables. It gives up if the source cannot copy them, since
    /// the release may be the repair. Their rows are then stale until it can.
    pub(crate) async fn wait_for_copy(&self, release: &ParsedDefinitions) {
        let tables = Arc::clone(&self.source.tables.borrow());
        let wanted: Vec<_> = tables
            .iter()
            .filter(|table| release.tables.iter().any(|it| it.name == table.name))
            .collect();
        if self.wait_for_tables(&wanted).await {
            // The changes that have waited for the copy come first, unless the source is far behind.
            self.sync_with_source(SyncScope::FollowedTables).await;
        }
    }

    /// Waits a moment for the tables whose `where` a release has changed, so that its sender finds them current.
    pub(crate) async fn wait_for_rows(&self, release: &ParsedDefinitions) {
        let gaps = self.node.views.source_gaps.borrow().clone();
        let lacking: Vec<_> =
            release.tables.iter().filter(|it| gaps.shown.lacks_rows(it)).collect();
        if !lacking.is_empty() {
            // Afterwards, the status says that they are stale.
            let _ = timeout(ROWS_TIMEOUT, self.wait_for_tables(&lacking)).await;
        }
    }

    /// Returns true once the log has some tables as they are defined, or false once that cannot happen.
    async fn wait_for_tables(&self, tables: &[&SourceTable]) -> bool {
        let mut changes = self.node.views.source_gaps.subscribe();
        loop {
            let LogGaps { stale, shown, .. } = changes.borrow_and_update().clone();
            let has_all =
                |it: &&SourceTable| !shown.lacks_rows(it) && shown.lacking_columns(it).count() == 0;
            let is_unfit = |table: &&SourceTable| {
                stale
                    .get(&table.place())
                    .is_some_and(|it| it != BEING_COMPARED && it != BLOCKED_REASON)
            };
            let lacking: Vec<_> = tables.iter().filter(|table| !has_all(table)).collect();
            if lacking.is_empty() {
                return true;
            }
            if lacking.into_iter().any(is_unfit)
                || !self.source.own.borrow().as_ref().is_some_and(can_copy)
            {
                return false;
            }
            // A problem of the source changes no gap.
            let _ = timeout(SYNC_POLL_INTERVAL, changes.changed()).await;
        }
    }
}

/// Returns false if the source has stopped, or does not reach its database.
fn can_copy(status: &SourceStatus) -> bool {
    status.problem.is_none()
        || !matches!(status.phase, SourcePhase::Connecting | SourcePhase::Stopped)
}
