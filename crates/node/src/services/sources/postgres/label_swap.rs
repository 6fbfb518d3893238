//! Finds the releases that belong to the renaming of an enum label.
//!
//! A label that the enum lacks is harmless by itself, since it may be added later. But if it takes the place of one
//! that rows still have, `state <> 'removed'` lets all of them pass. A running node refuses such a release.
//! If it comes with a restart, the table is unfit.

use std::collections::BTreeSet;
use std::sync::Arc;

use everview_sync::definitions::ParsedDefinitions;
use everview_sync::definitions::sources::SourceTable;

use super::catalog::unfit;
use super::error::SourceError;
use super::meaning::{texts_of, uses_behind};
use super::table::FollowedTable;
use super::values::CatalogColumn;
use crate::services::Services;
use crate::services::sources::SyncScope;
use crate::views::relying_on;

/// The change of the texts with which a view that something relies on compares a column.
pub(super) struct LabelSwap<'a> {
    pub(super) table: &'a SourceTable,
    column: &'a str,
    view: String,
    old: BTreeSet<String>,
    new: BTreeSet<String>,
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
                    let [old, new] = [&before, &after]
                        .map(|lineage| texts_of(&uses_behind(lineage, view, table, column)));
                    all.push(Self { table, column, view: view.into(), old, new });
                }
            }
        }
        all.retain(|swap| !swap.old.is_subset(&swap.new) && !swap.new.is_subset(&swap.old));
        all
    }

    /// Refuses it before the label is renamed. Afterwards, it waits until the source has noticed that.
    pub(super) async fn check(
        &self,
        services: &Services,
        table: &FollowedTable,
    ) -> Result<(), SourceError> {
        let Self { column, view, old, new, .. } = self;
        let Some(found) = table.columns.iter().find(|it| it.name == *column && it.is_enum()) else {
            return Ok(());
        };
        if let Some(problem) = early_swap(old, new, found) {
            return Err(unfit(self.table, format!("`{view}` {problem}")));
        }
        let is_stale =
            services.node.views.source_gaps.borrow().stale.contains_key(&self.table.place());
        if !is_stale && old.difference(new).any(|it| !found.labels.contains(it)) {
            services.sync_with_source(SyncScope::FollowedTables).await;
        }
        Ok(())
    }
}

/// Returns the end of a sentence if a view names a label that the enum lacks, in place of one that it has.
pub(super) fn early_swap(
    old: &BTreeSet<String>,
    new: &BTreeSet<String>,
    column: &CatalogColumn,
) -> Option<String> {
    let removed = old.difference(new).find(|it| column.labels.contains(it))?;
    let added = new.difference(old).find(|it| !column.labels.contains(it))?;
    Some(format!(
        "compares `{}` with '{added}', which its enum lacks, in place of '{removed}': rename or add the label first",
        column.name
    ))
}
