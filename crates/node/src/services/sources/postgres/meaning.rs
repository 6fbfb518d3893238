//! Finds where a view's SQL means something else than in `PostgreSQL`, because of a column's type.
//!
//! Views have most values as texts. A type counts as different unless it is known to behave like its text.

use std::collections::BTreeSet;

use everview_core::{FieldUse, Lineage, UseKind, Value};
use everview_sync::definitions::sources::SourceTable;

use super::table::FollowedTable;
use super::text_types::LooseText;
use super::values::{CatalogColumn, TextCollation};
use crate::views::event_types_of;

/// The way in which a type differs from its values in a view.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum TypeDifference {
    /// A constant has several spellings, and only that of `PostgreSQL`'s output is equal to a value.
    Spelling,
    Order,
    /// Its order differs too.
    Equality,
}

impl TypeDifference {
    /// `declared` has the labels that the SQL knows for the column.
    fn of(column: &CatalogColumn, declared: &[String]) -> Option<Self> {
        let rank = |label| declared.iter().position(|it| it == label).unwrap_or(usize::MAX);
        match &*column.type_name {
            _ if column.is_dropped() => None,
            _ if column.is_nested() || column.collation == Some(TextCollation::Loose) => {
                Some(Self::Equality)
            }
            _ if !column.labels.is_empty() => {
                (!column.labels.iter().is_sorted_by_key(|it| (rank(it), it))).then_some(Self::Order)
            }
            // Deployments are refused until they compare these as texts.
            _ if LooseText::of(column).is_some() => column.collation.map(|_| Self::Order),
            "text" | "character varying" | "name" => column.collation.map(|_| Self::Order),
            "boolean"
            | "smallint"
            | "integer"
            | "bigint"
            | "oid"
            | "numeric"
            | "double precision"
            | "date"
            | "timestamp with time zone"
            | "timestamp without time zone" => None,
            "uuid" => Some(Self::Spelling),
            _ => Some(Self::Equality),
        }
    }

    /// Returns true if it may change the result of an operation.
    fn matters_in(self, operation: &FieldUse) -> bool {
        match self {
            Self::Spelling => texts(operation).any(is_odd_uuid),
            Self::Order => operation.kind == UseKind::Ordered,
            Self::Equality => operation.kind != UseKind::Measured,
        }
    }

    fn describe(self, column: &CatalogColumn) -> String {
        let CatalogColumn { name, type_name, labels, .. } = column;
        let hint = match self {
            Self::Spelling => "write constants in lower case, with hyphens".into(),
            Self::Order if labels.is_empty() => {
                "texts are ordered as with COLLATE \"C\", not by the column's collation. COLLATE unicode comes closer".into()
            }
            Self::Order => format!("a clause that reads its events needs enum(…) with {}", labels.join(", ")),
            Self::Equality => {
                "values are compared as they are written. Compare a part of them, or a \
                               column of a plain type"
                    .into()
            }
        };
        let list = if column.is_array() { "[]" } else { "" };
        format!("compares `{name}` ({type_name}{list}) otherwise than PostgreSQL: {hint}")
    }
}

fn declared_labels<'a>(table: &'a SourceTable, column: &CatalogColumn) -> &'a [String] {
    table.labels(&column.name).unwrap_or_default()
}

/// Returns the texts with which some operations compare a column.
pub(super) fn texts_of(uses: &[FieldUse]) -> BTreeSet<String> {
    uses.iter().flat_map(texts).map(String::from).collect()
}

fn texts(operation: &FieldUse) -> impl Iterator<Item = &str> {
    operation
        .constants
        .iter()
        .filter_map(|it| if let Value::Text(text) = it { Some(&**text) } else { None })
}

fn is_odd_uuid(text: &str) -> bool {
    text.chars().filter(char::is_ascii_hexdigit).count() == 32
        && (text.contains(char::is_uppercase) || text.split('-').map(str::len).ne([8, 4, 4, 4, 12]))
}

/// Returns the operations of a view on a column of a table.
pub(super) fn uses_in(
    lineage: &Lineage,
    view: &str,
    table: &SourceTable,
    column: &str,
) -> Vec<FieldUse> {
    let types = event_types_of(table);
    types.iter().flat_map(|event_type| lineage.uses(view, event_type, column)).cloned().collect()
}

/// Returns those of a view and of all that it reads.
pub(super) fn uses_behind(
    lineage: &Lineage,
    view: &str,
    table: &SourceTable,
    column: &str,
) -> Vec<FieldUse> {
    lineage.basis(view).flat_map(|it| uses_in(lineage, it, table, column)).collect()
}

/// Returns true if nobody can tell which labels a comparison means, as with `lower(state)` or `LIKE`.
pub(super) fn hides_labels(operation: &FieldUse) -> bool {
    operation.is_computed && operation.kind == UseKind::Compared
}

/// Returns the constants with which an enum column is compared, although they are not its labels.
pub(super) fn unknown_labels<'a>(
    uses: &'a [FieldUse],
    column: &'a CatalogColumn,
) -> impl Iterator<Item = &'a str> {
    uses.iter()
        .flat_map(texts)
        .filter(|text| column.is_enum() && column.labels.iter().all(|it| it != text))
}

/// Returns the end of a sentence about one of the [`unknown_labels`].
pub(super) fn describe_label(label: &str, column: &CatalogColumn) -> String {
    let CatalogColumn { name, labels, .. } = column;
    format!(
        "compares `{name}` with '{label}', which its enum lacks: write one of {}",
        labels.join(", ")
    )
}

/// Returns how some operations treat a column otherwise than `PostgreSQL`, if they may.
pub(super) fn difference_in(
    uses: &[FieldUse],
    table: &SourceTable,
    column: &CatalogColumn,
) -> Option<String> {
    if let Some(label) = unknown_labels(uses, column).next() {
        return Some(describe_label(label, column));
    }
    // A stored `where` must stay valid, also with `length`.
    let mut comparisons = uses.iter().filter(|it| it.kind != UseKind::Measured);
    if let Some(loose) = LooseText::of(column)
        && comparisons.any(|it| loose.differs_in(it))
    {
        return Some(loose.describe(column));
    }
    let difference = TypeDifference::of(column, declared_labels(table, column))?;
    uses.iter().any(|it| difference.matters_in(it)).then(|| difference.describe(column))
}

/// Returns a sentence for each view and column with which `PostgreSQL` may give other rows.
pub(super) fn notices(lineage: &Lineage, tables: &[FollowedTable]) -> Vec<String> {
    let mut all = Vec::new();
    for table in tables {
        all.extend(table.closed_flags.iter().map(|flag| {
            let place = table.definition.place();
            format!("{place}: rows with `{flag}` count as events, until the role is granted SELECT on that column")
        }));
    }
    for table in tables.iter().filter(|table| !table.has_events()) {
        let place = table.definition.place();
        for column in &table.columns {
            let declared = declared_labels(&table.definition, column);
            for view in lineage.views().filter(|view| *view != table.name()) {
                let uses = uses_in(lineage, view, &table.definition, &column.name);
                let label =
                    unknown_labels(&uses, column).next().map(|it| describe_label(it, column));
                // Events have only the labels, so the views that read them may not know the order.
                let matters =
                    |it: &TypeDifference| uses.iter().any(|by| !by.is_enum && it.matters_in(by));
                let reads_rows = lineage.basis(view).any(|it| it == table.name());
                let known = if reads_rows { declared } else { &[] };
                let difference = TypeDifference::of(column, known).filter(matters);
                let problems = label.into_iter().chain(difference.map(|it| it.describe(column)));
                all.extend(problems.map(|problem| format!("{place}: the view `{view}` {problem}")));
            }
        }
    }
    all
}
