//! Finds the releases that belong to the renaming of an enum label.
//!
//! A label that the enum lacks is harmless by itself, since it may be added later. But if it takes the place of one
//! that rows still have, `state <> 'removed'` lets all of them pass.

use std::collections::BTreeSet;
use std::sync::Arc;

use everview_protocol::definitions::ParsedDefinitions;
use everview_protocol::definitions::sources::SourceTable;

use super::catalog::unfit;
use super::error::SourceError;
use super::meaning::{texts, uses_behind};
use super::table::FollowedTable;
use crate::services::Services;
use crate::services::sources::SyncScope;
use crate::views::relying_on;

/// The change of the texts with which a view that something relies on compares a column.
pub(super) struct LabelSwap<'a> {
    pub(super) table: &'a SourceTable,
    column: &'a str,
    view: String,
    removed: BTreeSet<String>,
    added: BTreeSet<String>,
}

impl<'a> LabelSwap<'a> {
    /// Returns those that a draft makes. Only the database knows which of their columns are enums.
    pub(super) async fn all_in(
        services: &Services,
        draft: &'a Arc<ParsedDefinitions>,
    ) -> Vec<Self> {
        let in_use = Arc::clone(&services.source.definitions.borrow());
        let before = services.node.views.lineage_of(&in_use).await.unwrap_or_default();
        let after = services.node.views.lineage_of(draft).await.unwrap_or_default();
        let mut all = Vec::new();
        for table in &draft.tables {
            for column in &table.columns {
                for (_, view) in relying_on(draft, &after, table, Some(column)) {
                    let [old, new] = [&before, &after].map(|lineage| {
                        let uses = uses_behind(lineage, view, table, column);
                        uses.iter().flat_map(texts).map(String::from).collect::<BTreeSet<_>>()
                    });
                    let removed = &old - &new;
                    let added = &new - &old;
                    all.push(Self { table, column, view: view.into(), removed, added });
                }
            }
        }
        all.retain(|swap| !swap.removed.is_empty() && !swap.added.is_empty());
        all
    }

    /// Refuses it before the label is renamed. Afterwards, it waits until the source has noticed that.
    pub(super) async fn check(
        &self,
        services: &Services,
        table: &FollowedTable,
    ) -> Result<(), SourceError> {
        let Self { column, view, removed, added, .. } = self;
        let Some(found) = table.columns.iter().find(|it| it.name == *column && it.is_enum()) else {
            return Ok(());
        };
        if let Some(old) = removed.iter().find(|it| found.labels.contains(it))
            && let Some(new) = added.iter().find(|it| !found.labels.contains(it))
        {
            let problem = format!(
                "`{view}` would compare `{column}` with '{new}', which its enum lacks, in place of '{old}': \
                 rename or add the label first"
            );
            return Err(unfit(self.table, problem));
        }
        let is_stale =
            services.node.views.source_gaps.borrow().stale.contains_key(&self.table.place());
        if !is_stale && removed.iter().any(|it| !found.labels.contains(it)) {
            services.sync_with_source(SyncScope::FollowedTables).await;
        }
        Ok(())
    }
}
