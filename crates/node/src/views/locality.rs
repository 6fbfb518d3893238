//! Finds the table views in which each row depends on the events of one stream alone.

use everview_core::{Clause, ColumnType, Engine, Retain, TableDefinition, ViewDefinition};

use crate::log::OWN_SOURCE;

/// Returns true if a view is *local*: it is declared, has no `retain`, and either has `subject` in its
/// key or shows a plain table. Changing or removing a stream then changes only that stream's rows.
pub(crate) fn is_local(engine: &Engine, view: &str) -> bool {
    let Some(ViewDefinition::Table(table)) = engine.definitions().view(view) else { return false };
    table.retain == Retain::default()
        && (is_keyed_by_subject(table) || is_plain_table(engine, view, table))
}

fn is_keyed_by_subject(table: &TableDefinition) -> bool {
    // The names of two streams may be the same time in different zones.
    let mut times = table.columns.iter().filter(|(_, it)| it.column_type == Some(ColumnType::Time));
    table.key.iter().any(|part| part.trim() == "subject")
        && times.all(|(name, _)| name != "subject")
}

/// The key of a plain table is in the data, and only its source is known to give each key a stream.
fn is_plain_table(engine: &Engine, name: &str, table: &TableDefinition) -> bool {
    let types = ["inserted", "updated", "deleted"].map(|action| format!("{name}.{action}"));
    let [(written, _), (deleted, Clause { delete: true, .. })] = &table.on[..] else {
        return false;
    };
    let own = source_of(name);
    let has_other_source = |event_type: &String| {
        engine.log().has_event_with(event_type, |source, _| source != own && source != OWN_SOURCE)
    };
    *written == types[..2].join(", ")
        && *deleted == types[2]
        && table.key.iter().all(|part| part.starts_with("data.\""))
        && !types.iter().any(has_other_source)
}

/// Returns the attribute `source` of the events of a database's table.
pub(crate) fn source_of(table: &str) -> String {
    ["postgres/", table].concat()
}
