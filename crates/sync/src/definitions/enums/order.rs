//! How a client takes over the order that its node has given the enums.

use everview_core::{Definitions, Engine, TableDefinition, ViewDefinition};

use crate::definitions::sources;

/// Returns the definitions of an engine with the order that a node has given the enums of their tables, unless
/// they have it already.
pub(crate) fn with_order_of(engine: &Engine, theirs: &Definitions) -> Option<Definitions> {
    let mut ordered = None;
    for (index, (name, own)) in engine.definitions().views.iter().enumerate() {
        if let (ViewDefinition::Table(own), Some(ViewDefinition::Table(other))) =
            (own, theirs.view(name))
            && own != other
            && sources::is_table_view(engine, name)
            && unordered(own) == unordered(other)
        {
            let definitions = ordered.get_or_insert_with(|| engine.definitions().clone());
            definitions.views[index].1 = ViewDefinition::Table(other.clone());
        }
    }
    ordered
}

fn unordered(table: &TableDefinition) -> TableDefinition {
    let mut table = table.clone();
    let written = table.on.iter_mut().flat_map(|(_, clause)| &mut clause.set).map(|(_, it)| it);
    for value in table.key.iter_mut().chain(written) {
        if let Some((column, _)) = value.strip_prefix("enum(").and_then(|it| it.split_once(", '")) {
            *value = column.into();
        }
    }
    table
}
