//! The columns of the views, as far as tiles can use them.

use alloc::collections::BTreeSet;
use alloc::string::String;
use alloc::vec::Vec;

use everview_core::{
    Engine, RollupKind, Row, STATE_INDEX, SelectFacts, Value, View, ViewDefinition,
};
use serde::{Deserialize, Serialize};

use super::mixed_units::MixedUnits;
use super::plan::{definition, rollup};
use super::proposal::propose;
use super::{BoardSpec, Unit};
use crate::proposal::NumberMeaning;
use everview_sync::definitions::slices::is_about_rights;

/// The rows of a view by which its columns are judged.
const SAMPLE: usize = 400;

/// The maximum number of values of a column with groups.
const MAX_GROUPS: usize = 30;

/// The views of an engine, and a first board for them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Outline {
    /// The views, in the order of their definitions.
    pub views: Vec<ViewFacts>,
    /// A board that suits them.
    pub proposed: BoardSpec,
}

/// A view, as far as tiles can use it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ViewFacts {
    /// Its name.
    pub name: String,
    /// The number of its rows at the head.
    pub rows: u64,
    /// True if it has a row for each stream.
    pub has_streams: bool,
    /// True if it has only the first rows of an order, whose sum means little.
    pub is_ranking: bool,
    /// Its columns.
    pub columns: Vec<ColumnFacts>,
}

/// A column, as far as tiles can use it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ColumnFacts {
    /// Its name.
    pub name: String,
    /// The kind of its values.
    pub kind: ColumnKind,
    /// True if its numbers are in several currencies or units, so that no total or average is proposed.
    #[serde(default)]
    pub has_mixed_units: bool,
}

/// The kind of a column's values.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case")]
pub enum ColumnKind {
    /// Numbers whose sum means something.
    Amount,
    /// Other numbers.
    Number,
    /// A few different values.
    Group,
    /// Other values.
    Text,
    /// No value was seen.
    Unknown,
}

impl Outline {
    /// Judges the views at the head.
    pub(super) fn of(engine: &mut Engine, is_live: bool, clock_ms: Option<i64>) -> Self {
        let playhead = engine.position();
        engine.seek(engine.head());
        let is_own = |view: &View<'_>| {
            view.name().starts_with(char::is_alphanumeric) && !is_about_rights(view.name())
        };
        let units = MixedUnits::new(engine);
        let views: Vec<_> =
            engine.views().filter(is_own).map(|it| facts(engine, it, &units)).collect();
        let proposed = propose(engine, &views, is_live, clock_ms);
        engine.seek(playhead);
        Self { views, proposed }
    }
}

fn facts(engine: &Engine, view: View<'_>, units: &MixedUnits<'_>) -> ViewFacts {
    let definition = definition(engine, view.name());
    let has_streams =
        matches!(definition, Some(ViewDefinition::Table(it)) if it.key == ["subject"]);
    let rollup = rollup(engine, view.name());
    let rows: Vec<Row> = view.sample(SAMPLE).collect();
    let in_rows = MixedUnits::in_rows(view, &rows.iter());
    let column = |(index, name): (usize, &String)| {
        let cells = rows.iter().filter_map(|row| row.get(index)).filter(|cell| !cell.is_null());
        let values: BTreeSet<&Value> = cells.collect();
        let is_number = |cell: &&Value| matches!(cell, Value::Int(_) | Value::Decimal(_));
        let is_date = |cell: &&Value| {
            matches!(cell, Value::Text(text) if text.as_bytes().get(4) == Some(&b'-')
                && text.bytes().take(4).all(|byte| byte.is_ascii_digit()))
        };
        let is_key = index < view.key_columns() && !view.is_derived();
        let rolled = rollup.as_ref().and_then(|it| it.column(name)).map(|it| &it.kind);
        let is_key = is_key || rolled == Some(&RollupKind::Group);
        let is_sum = matches!(rolled, Some(RollupKind::Sum(_))) || is_added(definition, name);
        // The names or titles of a few streams are no groups.
        let is_name = has_streams && values.len() == rows.len();
        let kind = match () {
            () if name == STATE_INDEX => ColumnKind::Text,
            () if values.iter().all(is_number) && is_sum => ColumnKind::Amount,
            () if values.is_empty() => ColumnKind::Unknown,
            () if values.iter().all(is_number) && !is_key => {
                let is_money =
                    Unit::of_column(name).is_money() && NumberMeaning::of(name).is_amount();
                if is_money { ColumnKind::Amount } else { ColumnKind::Number }
            }
            () if values.iter().any(is_date) || MAX_GROUPS < values.len() => ColumnKind::Text,
            () if 1 < values.len() && !is_name => ColumnKind::Group,
            () => ColumnKind::Text,
        };
        let has_mixed_units = matches!(kind, ColumnKind::Amount | ColumnKind::Number)
            && units.has(view, index, &in_rows);
        ColumnFacts { name: name.clone(), kind, has_mixed_units }
    };
    ViewFacts {
        name: view.name().into(),
        rows: view.len() as u64,
        has_streams,
        is_ranking: matches!(definition, Some(ViewDefinition::Query(sql))
            if SelectFacts::of(sql).has_limit()),
        columns: view.columns().iter().enumerate().map(column).collect(),
    }
}

/// Returns true if the definition of a view adds up or counts in a column.
pub(super) fn is_added(definition: Option<&ViewDefinition>, column: &str) -> bool {
    match definition {
        Some(ViewDefinition::Table(table)) => {
            table.on.iter().flat_map(|(_, clause)| &clause.add).any(|(name, _)| name == column)
        }
        Some(ViewDefinition::Query(sql)) => SelectFacts::of(sql).is_sum(column),
        None => false,
    }
}
