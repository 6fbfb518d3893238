//! Sorts the tables into those that can be followed, and those that are isolated until they fit again.

use std::slice;
use std::sync::Arc;
use std::time::{Duration, Instant};

use everview_sync::definitions::sources::SourceTable;

use super::catalog::unfit;
use super::error::SourceError;
use super::label_swap::early_swap;
use super::meaning;
use super::progress::TableState;
use super::row_filter::{FormerFilter, RowFilter};
use super::session::SourceSession;
use super::table::FollowedTable;
use super::text_types;
use super::values::CatalogColumn;
use crate::views::relying_on;
use crate::writer::WriteError;

/// How often an unfit table is looked at. The guard cannot watch one that does not exist.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The lag up to which no migration is likely to lie between the cursor and a snapshot.
const MAX_BACKFILL_LAG: Duration = Duration::from_secs(2);

impl SourceSession {
    /// Returns a table as it is now. See [`SourceError::is_unfit_table`] for its errors.
    async fn examine(&mut self, definition: &SourceTable) -> Result<FollowedTable, SourceError> {
        let state = &self.batch.state;
        state.tables.get(&definition.name).map(|known| known.check_key(definition)).transpose()?;
        let table = self.database.table(definition, &state.bindings_of(definition)).await?;
        self.check_relied_columns(&table).inspect_err(|_| self.note_relabeled(&table))?;
        table.check_grants()?;
        // Before the publications exist, one error has the statements for all tables.
        if !table.is_published && !self.batch.state.publications.is_empty() {
            self.database.publishing_sql(slice::from_ref(&table)).await?;
        }
        Ok(table)
    }

    /// Notes the columns in which the log keeps old labels. A corrected condition would let these pass.
    fn note_relabeled(&mut self, table: &FollowedTable) {
        for column in table.columns.iter().filter(|it| it.is_enum()) {
            if self.check_relied_column(table, column).is_err()
                && let Some(state) = self.batch.state.tables.get_mut(table.name())
            {
                state.relabeled_columns.insert(column.name.clone());
            }
        }
    }

    /// Notes the labels of the tables that fit, and those that the definitions in use compare them with.
    fn note_labels(&mut self) {
        let (parsed, lineage) = &self.in_use;
        for table in &self.tables {
            let state = self.batch.state_of(table);
            state.column_labels.clear();
            state.compared_labels.clear();
            for CatalogColumn { name, labels, .. } in table.columns.iter().filter(|it| it.is_enum())
            {
                let views = relying_on(parsed, lineage, &table.definition, Some(name));
                let compared = views.map(|(_, view)| {
                    let uses = meaning::uses_behind(lineage, view, &table.definition, name);
                    (view.into(), meaning::texts_of(&uses))
                });
                state.compared_labels.insert(name.clone(), compared.collect());
                state.column_labels.insert(name.clone(), labels.clone());
            }
        }
    }

    /// Takes the definitions that are in use now.
    pub(super) async fn take_release(&mut self) -> Result<(), SourceError> {
        let parsed = Arc::clone(&self.releases.borrow_and_update());
        let lineage = self.batch.services.node.views.lineage_of(&parsed).await;
        self.in_use = (parsed, lineage.ok_or(WriteError::Stopped)?);
        Ok(())
    }

    /// Refuses a dropped column or a renamed label that something relies on. The new value may grant what
    /// the old one denied, or start a job.
    fn check_relied_columns(&self, table: &FollowedTable) -> Result<(), SourceError> {
        let mut columns =
            table.columns.iter().filter(|it| it.is_dropped() || !it.labels.is_empty());
        columns.try_for_each(|column| self.check_relied_column(table, column))
    }

    fn check_relied_column(
        &self,
        table: &FollowedTable,
        column: &CatalogColumn,
    ) -> Result<(), SourceError> {
        let (parsed, lineage) = &self.in_use;
        let state = self.batch.state.tables.get(table.name());
        let was_label = |text: &&str| state.is_some_and(|state| state.labels.contains(*text));
        for (reliant, view) in relying_on(parsed, lineage, &table.definition, Some(&column.name)) {
            let uses = meaning::uses_behind(lineage, view, &table.definition, &column.name);
            let problem = if column.is_dropped() {
                format!(
                    "{} has no column `{}`, which {reliant} may need in `{view}`: restore it, or \
                     remove it from the definitions",
                    table.sql_name, column.name
                )
            } else if let Some(label) = meaning::unknown_labels(&uses, column).find(was_label) {
                let problem = meaning::describe_label(label, column);
                format!("{reliant} may need `{view}`, which {problem}")
            } else if let Some(old) =
                state.and_then(|it| it.compared_labels.get(&column.name)?.get(view))
                && let Some(problem) = early_swap(old, &meaning::texts_of(&uses), column)
            {
                format!("{reliant} may need `{view}`, which {problem}")
            } else if let Some(label) = state.and_then(|it| it.lost_label(column))
                && uses.iter().any(meaning::hides_labels)
            {
                format!(
                    "{reliant} may need `{view}`, which compares `{}` by a function or a pattern, and its enum \
                     has lost '{label}': compare the column itself with its labels, or rename the label back",
                    column.name
                )
            } else {
                continue;
            };
            return Err(unfit(&table.definition, problem));
        }
        Ok(())
    }

    /// Returns true if the stream has all changes of a table as it was defined before, and has sent them lately.
    /// Its new columns then need no snapshot at a known LSN, which would wait for open transactions. Another
    /// `where` does need one, to tell its old rows from those that are inserted meanwhile.
    async fn can_backfill(&self, table: &FollowedTable) -> Result<bool, SourceError> {
        let Some(TableState {
            shape: Some(known),
            form: Some(form),
            bindings,
            is_copied: true,
            ..
        }) = self.batch.state.tables.get(table.name())
        else {
            return Ok(false);
        };
        let status = self.batch.services.source.own_status().unwrap_or_default();
        let is_recent = 0 < status.lsn && Duration::from_millis(status.lag_ms) < MAX_BACKFILL_LAG;
        if !is_recent || 0 < self.batch.cursor.changes || table.shape.continues(known) {
            return Ok(false);
        }
        if form.condition != table.definition.condition {
            return Ok(false);
        }
        let mut earlier = table.definition.clone();
        earlier.columns.clone_from(&form.columns);
        match self.database.table(&earlier, bindings).await {
            Ok(earlier) => Ok(earlier.shape == *known),
            Err(error) if error.is_unfit_table() => Ok(false),
            Err(error) => Err(error),
        }
    }

    /// Notes up to where the stream has changes from the time of another `where`.
    async fn note_former_filter(&mut self, table: &FollowedTable) -> Result<(), SourceError> {
        let Some(state) = self.batch.state.tables.get_mut(table.name()) else { return Ok(()) };
        let form = state.form.as_ref().filter(|it| it.condition != table.definition.condition);
        let Some(condition) = form.and_then(|it| it.condition.as_ref()) else {
            state.condition_lsn = None;
            return Ok(());
        };
        let until = *state.condition_lsn.get_or_insert(self.database.wal_end().await?);
        let former = FormerFilter::new(table, condition, until);
        self.batch.former_filters.insert(table.name().into(), former);
        Ok(())
    }

    /// Takes the tables as they are now. Those whose rows may have changed without a message are stale.
    pub(super) async fn adopt_tables(&mut self) -> Result<(), SourceError> {
        self.tables.clear();
        self.unfit.clear();
        for definition in &*self.batch.definitions.clone() {
            match self.examine(definition).await {
                Ok(table) => {
                    self.batch
                        .filters
                        .extend(RowFilter::of(&table)?.map(|it| (table.name().into(), it)));
                    if self.can_backfill(&table).await? {
                        self.to_backfill.insert(table.name().into());
                    }
                    self.note_former_filter(&table).await?;
                    self.adopt(table);
                }
                Err(error) if error.is_unfit_table() => {
                    self.batch.isolate(definition, &error.reason());
                    self.unfit.push((definition.clone(), error.reason()));
                }
                Err(error) => return Err(error),
            }
        }
        self.report_meanings();
        self.note_labels();
        // Only the slot has the deleted rows of an outbox, so the stream must not pass them.
        let is_needed = |definition: &SourceTable| {
            self.tables.is_empty()
                || definition.layout.as_ref().is_some_and(|layout| layout.is_outbox)
                    && self.batch.state.tables.get(&definition.name).is_some_and(|it| it.is_copied)
        };
        let Some((definition, reason)) = self.unfit.iter().find(|(it, _)| is_needed(it)) else {
            return Ok(());
        };
        let error = unfit(definition, reason);
        self.batch.write_isolated().await?;
        Err(error)
    }

    fn report_meanings(&self) {
        let lineage = &self.in_use.1;
        let mut notices = meaning::notices(lineage, &self.tables);
        // Stored definitions may have what a deployment refuses, also after a migration.
        for table in self.tables.iter().filter(|table| !table.has_events()) {
            let FollowedTable { definition, columns, .. } = table;
            let problems =
                columns.iter().flat_map(|it| text_types::problems(lineage, definition, it));
            notices.extend(problems.map(|problem| format!("{}: {problem}", definition.place())));
        }
        self.batch.services.source.warn("meanings", notices);
    }

    fn adopt(&mut self, mut table: FollowedTable) {
        let new = || TableState { key: table.definition.key.clone(), ..TableState::default() };
        let state = self.batch.state.tables.entry(table.name().into()).or_insert_with(new);
        table.change = state.take_form(&table);
        let (parsed, lineage) = &self.in_use;
        let is_relied =
            |it: Option<&str>| relying_on(parsed, lineage, &table.definition, it).next().is_some();
        state.review_unknown(&table, is_relied);
        state.replaced_columns.extend(table.bindings.replaced_since(&state.bindings));
        let replaced = state.replaced_columns.iter().filter(|it| is_relied(Some(it)));
        table.replaced_columns = replaced.cloned().collect();
        let FollowedTable { definition, shape, columns, bindings, .. } = &mut table;
        state.shape.take_if(|known| !shape.continues(known));
        state.bindings.clone_from(bindings);
        let types =
            columns.iter().filter_map(|it| Some((it.name.clone(), it.view_type()?.name().into())));
        state.types = types.collect();
        for column in columns {
            state.labels.extend(column.labels.iter().cloned());
            column.fixed_place = state.shape.as_ref().and_then(|it| column.shape.place_since(it));
        }
        if let Some(reason) = self.batch.state.isolated.get_mut(&definition.place()) {
            *reason = crate::services::sources::BEING_COMPARED.into();
        }
        self.tables.push(table);
    }

    /// Returns [`SourceError::Changed`] if a table has another fault than before, or none.
    pub(super) async fn check_fitness(&mut self) -> Result<(), SourceError> {
        if self.releases.has_changed().unwrap_or(false) {
            self.take_release().await?;
            self.report_meanings();
            // The release may have ended the reliance on a replaced column.
            let is_affected = |table: &FollowedTable| {
                self.check_relied_columns(table).is_err() || !table.replaced_columns.is_empty()
            };
            if self.tables.iter().any(is_affected) {
                return Err(SourceError::Changed);
            }
            self.note_labels();
        }
        self.report_unknown();
        if self.fitness_checked.elapsed() < POLL_INTERVAL {
            return Ok(());
        }
        for (definition, reason) in &self.unfit.clone() {
            match self.examine(definition).await {
                Err(error) if !error.is_unfit_table() => return Err(error),
                Err(error) if error.reason() == *reason => {}
                _ => return Err(SourceError::Changed),
            }
        }
        self.fitness_checked = Instant::now();
        Ok(())
    }
}
