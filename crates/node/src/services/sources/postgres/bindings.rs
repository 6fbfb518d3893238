//! Finds the columns that the definitions mean, after a migration has renamed or dropped some.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// The columns of a table that were read last, by their names in the definitions.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct ColumnBindings {
    /// The system, timeline, database and table within which the numbers of columns are unique.
    origin: String,
    /// The number and the name of each column; none once it is dropped.
    columns: BTreeMap<String, Option<(i16, String)>>,
}

impl ColumnBindings {
    /// Binds names to a table's present columns. A column with the very name comes first, since
    /// migrations replace a column by a new one of that name. Any other has to be the one read before.
    pub(super) fn next(&self, origin: String, names: &[String], present: &[(i16, String)]) -> Self {
        let by_name = |name: &str| present.iter().find(|(_, it)| it == name);
        let bind = |name: &String| {
            if let Some(column) = by_name(name) {
                return Some(Some(column));
            }
            Some(self.columns.get(name)?.as_ref().and_then(|(number, last_name)| {
                if self.origin == origin {
                    present.iter().find(|(it, _)| it == number)
                } else {
                    by_name(last_name)
                }
            }))
        };
        let columns =
            names.iter().filter_map(|it| Some((it.clone(), bind(it)?.cloned()))).collect();
        Self { origin, columns }
    }

    /// Returns the names that now mean another column of the same table than in earlier bindings.
    pub(super) fn replaced_since<'a>(&'a self, earlier: &'a Self) -> impl Iterator<Item = String> {
        let is_replaced = |(name, column): &(&String, &Option<(i16, String)>)| {
            let before = earlier.columns.get(*name).and_then(Option::as_ref);
            self.origin == earlier.origin
                && column.as_ref().zip(before).is_some_and(|(now, then)| now.0 != then.0)
        };
        self.columns.iter().filter(is_replaced).map(|(name, _)| name.clone())
    }

    /// Returns the name that a column of the definitions has in the database.
    pub(super) fn name_of<'a>(&'a self, name: &'a str) -> &'a str {
        self.columns.get(name).and_then(Option::as_ref).map_or(name, |(_, present)| present)
    }

    /// Returns false if a column was not among those that were read last.
    pub(super) fn may_have_read(&self, name: &str) -> bool {
        self.columns.is_empty() || self.columns.contains_key(name)
    }

    pub(super) fn is_dropped(&self, name: &str) -> bool {
        self.columns.get(name) == Some(&None)
    }

    pub(super) fn notices(&self) -> impl Iterator<Item = String> {
        self.columns.iter().filter_map(|(name, column)| match column {
            None => Some(format!("`{name}` was dropped, and is NULL: remove it from `columns`")),
            Some((_, present)) => (present != name)
                .then(|| format!("`{name}` is read from the renamed column `{present}`")),
        })
    }
}
