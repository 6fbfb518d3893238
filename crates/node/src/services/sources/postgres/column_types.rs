//! Writes the types of the database's columns into definitions, from which programs get their types.
//!
//! The views that a node folds declare none: they also take the events from before a column's type changed.

use everview_core::{ColumnDefinition, ColumnType, Engine, ViewDefinition};
use everview_sync::definitions;

use super::progress::{LatestRecord, SourceState};
use crate::log::metadata::SOURCE_STATES;
use crate::services::Services;

/// Returns the definitions with typed columns, or none if no types are known or a view contradicts them.
pub(crate) async fn with_column_types(services: &Services, text: &str) -> Option<String> {
    services.source.has_tables().then_some(())?;
    let state: SourceState =
        LatestRecord::read(&services.node.writer, SOURCE_STATES).await.ok()?.value;
    let mut parsed = definitions::parse(text).ok()?;
    let tables = services.source.tables.borrow().clone();
    for (name, view) in &mut parsed.views {
        let table = tables.iter().find(|it| it.name == *name && it.layout.is_none());
        let (Some(table), Some(known), ViewDefinition::Table(view)) =
            (table, state.tables.get(name), view)
        else {
            continue;
        };
        for column in table.key.iter().chain(&table.columns) {
            let mut values = view.on.iter().flat_map(|(_, clause)| &clause.set);
            let is_nested = values.any(|(it, value)| it == column && value.starts_with("json("));
            let column_type =
                known.types.get(column).filter(|_| !is_nested).and_then(|it| ColumnType::named(it));
            view.columns.push((column.clone(), ColumnDefinition { column_type, default: None }));
        }
    }
    Engine::default().define(&parsed).ok()?;
    Some(definitions::to_toml(&parsed))
}
