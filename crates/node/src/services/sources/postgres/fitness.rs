//! Sorts the tables into those that can be followed, and those that are isolated until they fit again.

use std::slice;
use std::time::{Duration, Instant};

use everview_protocol::definitions::sources::SourceTable;

use super::catalog::unfit;
use super::error::SourceError;
use super::meaning;
use super::progress::TableState;
use super::row_filter::RowFilter;
use super::session::SourceSession;
use super::table::FollowedTable;
use super::view_texts::ViewTexts;

/// How often an unfit table is looked at. The guard cannot watch one that does not exist.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

impl SourceSession {
    /// Returns a table as it is now. See [`SourceError::is_unfit_table`] for its errors.
    async fn examine(&self, definition: &SourceTable) -> Result<FollowedTable, SourceError> {
        let state = &self.batch.state;
        state.tables.get(&definition.name).map(|known| known.check_key(definition)).transpose()?;
        let table = self.database.table(definition, &state.bindings_of(definition)).await?;
        self.check_permissions(&table)?;
        table.check_grants()?;
        // Before the publications exist, one error has the statements for all tables.
        if !table.is_published && !state.publications.is_empty() {
            self.database.publishing_sql(slice::from_ref(&table)).await?;
        }
        Ok(table)
    }

    /// Refuses a dropped column or a renamed label that permissions read. The new value may grant what
    /// the old one denied.
    fn check_permissions(&self, table: &FollowedTable) -> Result<(), SourceError> {
        let state = self.batch.state.tables.get(table.name());
        let was_label = |text: &&str| state.is_some_and(|state| state.labels.contains(*text));
        for column in table.columns.iter().filter(|it| it.is_dropped() || !it.labels.is_empty()) {
            for view in self.views.permissions_reading(&table.definition, &column.name) {
                let renamed =
                    meaning::unknown_labels(&view.tokens, column).into_iter().find(was_label);
                let problem = if column.is_dropped() {
                    format!(
                        "{} has no column `{}`, which permissions may need in `{}`: restore it, or \
                         remove it from the definitions",
                        table.sql_name, column.name, view.name
                    )
                } else if let Some(label) = renamed {
                    format!(
                        "permissions need `{}`, which {}",
                        view.name,
                        meaning::describe_label(label, column)
                    )
                } else {
                    continue;
                };
                return Err(unfit(&table.definition, problem));
            }
        }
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
        self.batch.services.source.warn("meanings", meaning::notices(&self.views, &self.tables));
    }

    fn adopt(&mut self, mut table: FollowedTable) {
        let FollowedTable { definition, shape, columns, bindings, .. } = &mut table;
        let new = || TableState { key: definition.key.clone(), ..TableState::default() };
        let state = self.batch.state.tables.entry(definition.name.clone()).or_insert_with(new);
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
        if self.definitions_text.has_changed().unwrap_or(false) {
            self.views = ViewTexts::of(&self.definitions_text.borrow_and_update());
            self.report_meanings();
            if self.tables.iter().any(|table| self.check_permissions(table).is_err()) {
                return Err(SourceError::Changed);
            }
        }
        if self.fitness_checked.elapsed() < POLL_INTERVAL {
            return Ok(());
        }
        for (definition, reason) in &self.unfit {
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
