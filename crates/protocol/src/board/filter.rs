//! Carries a reader's filters and range to the rows of a tile.
//!
//! A [`RowRestriction`] applies to the first view that has its column, from the tile downwards. If a derived view lacks
//! the column, its `SELECT` is run anew with a further condition on the view that it reads. So "top customers" of one
//! region are ranked among that region's orders, although the ranking has no region.
//!
//! Invariant: a restriction either becomes a condition or stays in [`FilterPushdown::pending`], which the tile reports.

mod select;

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use everview_core::{
    Engine, Rollup, RollupKind, SelectClauses, Value, View, ViewDefinition, ViewSource,
    sql_literal, sql_name,
};
use serde::{Deserialize, Serialize};

use super::calendar::{Calendar, TimeSpan, moment};
use super::outline::is_added;
use super::plan::{definition, enclosed, is_exact_time, rollup};
use super::times::time_columns;
use crate::inquiry::rows::text;

/// The maximum number of filters of a board.
pub const MAX_FILTERS: usize = 16;

/// The maximum number of `SELECT`s inside each other that are run anew. The engine nests seven, and
/// tiles need some themselves.
const MAX_DEPTH: usize = 4;

/// Keeps the rows with a value in a column. Of several filters on one column, a row has to meet one.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct BoardFilter {
    /// The name of the column, in whichever view.
    pub column: String,
    /// The value as tiles return it: `north`, `42`, `true`, or `–` for NULL.
    pub value: String,
}

impl BoardFilter {
    /// Creates the filter for a group or a cell of a tile.
    pub fn new(column: &str, value: &str) -> Self {
        Self { column: column.into(), value: value.into() }
    }
}

/// A demand on the rows of a tile.
#[derive(Debug, Clone)]
pub(super) enum RowRestriction<'a> {
    /// A column has one of these values.
    Values { column: &'a str, values: Vec<&'a str> },
    /// The time of the row is within a span.
    Range(&'a Calendar, TimeSpan),
}

/// The search for the views to which restrictions apply.
pub(super) struct FilterPushdown<'a> {
    engine: &'a Engine,
    /// The restrictions that no view has taken so far.
    pub(super) pending: Vec<RowRestriction<'a>>,
    /// The column that has taken the range.
    pub(super) time_column: Option<String>,
}

impl<'a> FilterPushdown<'a> {
    pub(super) fn new(engine: &'a Engine, filters: &'a [BoardFilter]) -> Self {
        let mut by_column = BTreeMap::<&str, Vec<&str>>::new();
        for filter in filters {
            by_column.entry(&filter.column).or_default().push(&filter.value);
        }
        let pending =
            by_column.into_iter().map(|(column, values)| RowRestriction::Values { column, values });
        Self { engine, pending: pending.collect(), time_column: None }
    }

    /// Returns the columns of the filters that no view has taken.
    pub(super) fn ignored_filters(&self) -> Vec<String> {
        let column = |restriction: &RowRestriction<'_>| match restriction {
            RowRestriction::Values { column, .. } => Some(String::from(*column)),
            RowRestriction::Range(..) => None,
        };
        self.pending.iter().filter_map(column).collect()
    }

    /// Takes the filters on the groups of a rollup. Returns them as conditions on the rows that it reads.
    pub(super) fn take_for_groups(&mut self, rollup: &Rollup) -> Vec<String> {
        take(&mut self.pending, |restriction| {
            let RowRestriction::Values { column, values } = restriction else { return None };
            let group = rollup.column(column).filter(|it| it.kind == RollupKind::Group)?;
            Some(one_of(&enclosed(&group.sql), values))
        })
    }

    /// Takes the restrictions for which a view has a column. Returns their conditions.
    pub(super) fn take_for_view(&mut self, name: &str, alias: Option<&str>) -> Vec<String> {
        let Some(view) = self.engine.view(name) else { return Vec::new() };
        let prefix = alias.map_or_default(|alias| sql_name(alias) + ".");
        let qualified = |column: &str| format!("{prefix}{}", sql_name(column));
        take(&mut self.pending, |restriction| match restriction {
            RowRestriction::Values { column, values } => {
                is_attribute(self.engine, view, column).then(|| one_of(&qualified(column), values))
            }
            // The times of a derived view may be rounded, or be the extremes of groups.
            RowRestriction::Range(..) if view.is_derived() => None,
            RowRestriction::Range(calendar, span) => {
                let mut columns = time_columns(view, None).into_iter();
                let column = columns.find(|it| is_exact_time(self.engine, view, &it.name))?;
                let time = calendar.moment_sql(&qualified(&column.name), column.form);
                self.time_column = Some(column.name);
                let [from, to] = [span.from, span.to].map(|bound| sql_literal(&moment(bound)));
                Some(format!("{time} >= {from} AND {time} < {to}"))
            }
        })
    }

    /// Returns the `SELECT` of a derived view over fewer rows, if the views below it take a restriction.
    pub(super) fn rewrite_view(&mut self, name: &str, depth: usize) -> Option<String> {
        let ViewDefinition::Query(sql) = definition(self.engine, name)? else { return None };
        self.rewrite_select(sql, depth)
    }

    /// Does the same for any `SELECT`, which is nested in `depth` others.
    pub(super) fn rewrite_select(&mut self, sql: &str, depth: usize) -> Option<String> {
        let pending = self.pending.len();
        if pending == 0 || MAX_DEPTH <= depth {
            return None;
        }
        let select = SelectClauses::of(sql)?;
        let mut conditions = Vec::new();
        for source in &select.sources {
            conditions.extend(self.take_for_view(&source.view, Some(&source.alias)));
        }
        // Fewer rows on the optional side of an outer join would not make the result any smaller.
        let replace = |source: &ViewSource| {
            (!source.is_optional).then(|| self.rewrite_view(&source.view, depth + 1))?
        };
        let replacements: Vec<_> = select.sources.iter().map(replace).collect();
        (self.pending.len() < pending)
            .then(|| select::edited(sql, &select, &conditions, &replacements))
    }
}

/// Removes the restrictions that have a condition, and returns those conditions.
fn take(
    pending: &mut Vec<RowRestriction<'_>>,
    mut condition: impl FnMut(&RowRestriction<'_>) -> Option<String>,
) -> Vec<String> {
    let mut conditions = Vec::new();
    pending.retain(|restriction| condition(restriction).map(|it| conditions.push(it)).is_none());
    conditions
}

/// Returns true if a view has a column that describes its rows. `SUM(items) AS items` only shares a name with one.
fn is_attribute(engine: &Engine, view: View<'_>, column: &str) -> bool {
    if let Some(rollup) = rollup(engine, view.name()) {
        return rollup.column(column).is_some_and(|it| it.kind == RollupKind::Group);
    }
    let definition = definition(engine, view.name());
    let is_aggregate = match definition {
        Some(ViewDefinition::Table(table)) if table.key == ["subject"] => false,
        Some(ViewDefinition::Query(sql))
            if Rollup::columns_without_sum(sql).iter().any(|it| it == column) =>
        {
            true
        }
        _ => is_added(definition, column),
    };
    !is_aggregate && view.columns().iter().any(|name| name == column)
}

/// Returns the condition that tiles show an expression as one of some texts. A number equals its text anyway.
fn one_of(sql: &str, values: &[&str]) -> String {
    let mut tests = Vec::new();
    for value in values {
        if *value == text(&Value::Null) {
            tests.push(format!("{sql} IS NULL"));
        } else if let Ok(truth) = value.parse::<bool>() {
            tests.push(format!("{sql} = {truth}"));
        }
        tests.push(format!("{sql} = {}", sql_literal(&Value::text(value))));
    }
    format!("({})", tests.join(" OR "))
}
