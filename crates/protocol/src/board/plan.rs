//! Turns the choices of a tile into the parts of its `SELECT`s.
//!
//! A view that only groups another one has neither times nor the rows behind its averages. So where those are
//! needed, a tile reads that other view, with the same conditions and aggregates.

mod time_basis;

use alloc::collections::BTreeSet;
use alloc::string::String;
use alloc::vec::Vec;
use alloc::{format, vec};

use everview_core::{
    Clause, Engine, Rollup, RollupKind, TableDefinition, Value, View, ViewDefinition, sql_enclosed,
    sql_literal, sql_name,
};

use super::calendar::{TimeSpan, moment};
use super::error::TileError;
use super::filter::FilterPushdown;
use super::{BoardFilter, Divisor, TileSpec, TileTime};
use time_basis::TimeBasis;
pub(super) use time_basis::is_exact_time;

/// Words in the names of columns whose values cannot be added up.
const RATIOS: [&str; 5] = ["average", "avg", "mean", "median", "ratio"];

/// The parts of the `SELECT`s of a tile.
#[derive(Debug, Clone)]
pub(super) struct TilePlan {
    /// The view that is read, and the name that qualifies its columns.
    pub(super) view: String,
    alias: String,
    /// The view's `SELECT` over the rows that the board's filters keep, if that is read in its place.
    recomputed: Option<String>,
    /// The columns of the board's filters that do not reach it.
    pub(super) ignored_filters: Vec<String>,
    pub(super) conditions: Vec<String>,
    pub(super) formula: MeasureFormula,
    /// The name of the column with the result.
    pub(super) value_name: String,
    pub(super) group: Option<NamedExpression>,
    pub(super) time_basis: Option<TimeBasis>,
}

/// An expression with its name.
#[derive(Debug, Clone)]
pub(super) struct NamedExpression {
    pub(super) sql: String,
    pub(super) name: String,
}

/// The way in which rows become a number.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum MeasureFormula {
    /// The sum of an expression. That of `1` counts rows.
    Sum(String),
    /// The sum of one expression, divided by that of another.
    Ratio(String, String),
    /// Any other expression with aggregates.
    Other(String),
}

pub(super) fn view<'a>(engine: &'a Engine, name: &str) -> Result<View<'a>, TileError> {
    engine.view(name).ok_or_else(|| TileError::View(name.into()))
}

/// Returns a column of a view as SQL.
pub(super) fn column(view: View<'_>, name: &str) -> Result<String, TileError> {
    let missing = || TileError::Column { view: view.name().into(), column: name.into() };
    view.columns().iter().find(|known| *known == name).map(|it| sql_name(it)).ok_or_else(missing)
}

pub(super) fn definition<'a>(engine: &'a Engine, view: &str) -> Option<&'a ViewDefinition> {
    let mut all = engine.definitions().views.iter();
    all.find(|(name, _)| name == view).map(|(_, definition)| definition)
}

pub(super) fn table<'a>(engine: &'a Engine, view: &str) -> Option<&'a TableDefinition> {
    if let ViewDefinition::Table(table) = definition(engine, view)? { Some(table) } else { None }
}

pub(super) fn rollup(engine: &Engine, view: &str) -> Option<Rollup> {
    if let ViewDefinition::Query(sql) = definition(engine, view)? { Rollup::of(sql) } else { None }
}

/// Returns the columns by which a view groups; none if it has a row for each stream or event.
pub(super) fn row_groups(engine: &Engine, name: &str) -> Vec<String> {
    if let Some(rollup) = rollup(engine, name) {
        let groups = rollup.columns.into_iter().filter(|it| it.kind == RollupKind::Group);
        return groups.map(|column| column.name).collect();
    }
    let is_single = |part: &String| ["subject", "id", "position"].contains(&part.as_str());
    let is_grouped = table(engine, name).is_some_and(|it| !it.key.iter().any(is_single));
    let view = engine.view(name).filter(|_| is_grouped);
    view.map_or_default(|view| view.columns()[..view.key_columns()].into())
}

/// Returns the expressions with which one part of a view's clauses, such as `add`, changes a column.
pub(super) fn writes<'a>(
    table: &'a TableDefinition,
    column: &'a str,
    part: fn(&Clause) -> &Vec<(String, String)>,
) -> impl Iterator<Item = &'a str> {
    let all = table.on.iter().flat_map(move |(_, clause)| part(clause));
    all.filter(move |(name, _)| name == column).map(|(_, sql)| sql.as_str())
}

/// Returns an expression so that it can be a part of another.
pub(super) fn enclosed(sql: &str) -> String {
    let is_word = sql.chars().all(|sign| sign.is_alphanumeric() || sign == '_');
    let after_comment = if sql.contains("--") { "\n" } else { "" };
    if is_word { sql.into() } else { format!("({sql}{after_comment})") }
}

impl NamedExpression {
    fn item(&self) -> String {
        let name = sql_name(&self.name);
        if self.sql == name { name } else { format!("{} AS {name}", self.sql) }
    }
}

impl TilePlan {
    /// Plans the measure of a tile. [`TilePlan::date`] adds the time.
    pub(super) fn of(engine: &Engine, tile: &TileSpec) -> Result<Self, TileError> {
        Self::filtered(engine, tile, &[])
    }

    /// Does the same for the rows that the filters of a board keep.
    pub(super) fn filtered(
        engine: &Engine,
        tile: &TileSpec,
        filters: &[BoardFilter],
    ) -> Result<Self, TileError> {
        let mut pushdown = FilterPushdown::new(engine, filters);
        let measure = &tile.measure;
        let view = view(engine, &measure.view)?;
        let group = tile
            .split_by()
            .map(|by| column(view, by).map(|sql| NamedExpression { sql, name: by.into() }));
        let value_name = measure.column.as_deref().unwrap_or("count");
        let is_taken = Some(value_name) == tile.split_by();
        let mut plan = Self {
            view: measure.view.clone(),
            alias: measure.view.clone(),
            recomputed: None,
            ignored_filters: Vec::new(),
            conditions: Vec::new(),
            formula: MeasureFormula::Sum("1".into()),
            value_name: format!("{}{value_name}", if is_taken { "all_" } else { "" }),
            group: group.transpose()?,
            time_basis: None,
        };
        let mut filter = String::from(tile.filter.trim());
        if let Some(rollup) = rollup(engine, &measure.view)
            && let Some(formula) = formula_below(&rollup, tile)
            && (tile.needs_time()
                || matches!(formula, MeasureFormula::Other(_))
                || !filters.is_empty() && rollup.condition(&filter).is_ok())
        {
            filter = rollup
                .condition(&filter)
                .map_err(|it| TileError::FilterOfGroups(it.name.clone()))?;
            if let Some(group) = &mut plan.group
                && let Some(column) = rollup.column(&group.name)
            {
                group.sql.clone_from(&column.sql);
            }
            plan.conditions.extend(rollup.filter.as_deref().map(enclosed));
            plan.conditions.extend(pushdown.take_for_groups(&rollup));
            plan = Self { view: rollup.view, alias: rollup.alias, formula, ..plan };
        } else if let Some(name) = &measure.column {
            let sql = column(view, name)?;
            plan.formula = match &measure.per {
                _ if tile.is_median => MeasureFormula::Other(format!("median({sql})")),
                Divisor::Rows => MeasureFormula::Other(format!("AVG({sql})")),
                Divisor::Column(other) => MeasureFormula::Ratio(sql, column(view, other)?),
                Divisor::One => total(engine, tile, name)?,
            };
        } else if let Divisor::Column(other) = &measure.per {
            plan.formula = MeasureFormula::Ratio("1".into(), column(view, other)?);
        }
        if !filter.is_empty() {
            plan.conditions.push(sql_enclosed(&filter).ok_or(TileError::Parenthesis)?);
        }
        plan.conditions.extend(pushdown.take_for_view(&plan.view, None));
        plan.recomputed = pushdown.rewrite_view(&plan.view, 1);
        plan.ignored_filters = pushdown.ignored_filters();
        Ok(plan)
    }

    pub(super) const fn is_sum(&self) -> bool {
        matches!(self.formula, MeasureFormula::Sum(_))
    }

    pub(super) fn reads_changes(&self) -> bool {
        self.time_basis.as_ref().is_some_and(|time_basis| time_basis.time == TileTime::Events)
    }

    /// Returns the expression of its number.
    pub(super) fn value(&self) -> String {
        let sum = |sql: &str| match (sql, self.reads_changes()) {
            ("1", false) => "COUNT(*)".into(),
            ("1", true) => "SUM(change_sign)".into(),
            (_, false) => format!("SUM({sql})"),
            (_, true) => format!("SUM(change_sign * {})", enclosed(sql)),
        };
        match &self.formula {
            MeasureFormula::Sum(sql) => sum(sql),
            MeasureFormula::Ratio(sql, by) => {
                format!("{} * 1.0 / NULLIF({}, 0)", sum(sql), sum(by))
            }
            MeasureFormula::Other(sql) => sql.clone(),
        }
    }

    /// Returns the plan for the rows that also meet a condition.
    pub(super) fn and(&self, condition: Option<String>) -> Self {
        let mut plan = self.clone();
        plan.conditions.extend(condition);
        plan
    }

    /// Returns the plan for the rows whose time compares in some way with a bound, such as `< :to`.
    pub(super) fn bounded(&self, comparison: &str, bound: &str) -> Self {
        self.and(self.time_basis.as_ref().map(|time| format!("{} {comparison} {bound}", time.sql)))
    }

    pub(super) fn before(&self, time: i64) -> Self {
        self.bounded("<", &sql_literal(&moment(time)))
    }

    pub(super) fn within(&self, span: TimeSpan) -> Self {
        self.bounded(">=", &sql_literal(&moment(span.from))).before(span.to)
    }

    /// Returns the plan for the rows of some groups.
    pub(super) fn of_groups(&self, groups: &[Value]) -> Self {
        self.and(self.group.as_ref().map(|group| {
            let is_it = |value: &Value| match value {
                Value::Null => format!("{} IS NULL", enclosed(&group.sql)),
                value => format!("{} = {}", enclosed(&group.sql), sql_literal(value)),
            };
            enclosed(&groups.iter().map(is_it).collect::<Vec<_>>().join(" OR "))
        }))
    }

    /// Returns the plan for all groups together.
    pub(super) fn ungrouped(&self) -> Self {
        Self { group: None, ..self.clone() }
    }

    /// Returns the `SELECT` whose columns are `first`, the group and the number.
    pub(super) fn select(&self, first: Option<&NamedExpression>) -> String {
        let mut items: Vec<String> =
            first.into_iter().chain(&self.group).map(NamedExpression::item).collect();
        let keys = ["1", "2"][..items.len()].join(", ");
        items.push(format!("{} AS {}", self.value(), sql_name(&self.value_name)));
        let mut from = self.recomputed.as_deref().map_or_else(|| sql_name(&self.view), enclosed);
        if self.reads_changes() {
            from = format!("changes({from})");
        }
        if self.alias != self.view || self.recomputed.is_some() {
            from = format!("{from} AS {}", sql_name(&self.alias));
        }
        let mut lines = vec![format!("SELECT {}", items.join(",\n  ")), format!("FROM {from}")];
        if !self.conditions.is_empty() {
            lines.push(format!("WHERE {}", self.conditions.join("\n  AND ")));
        }
        lines.extend((!keys.is_empty()).then(|| format!("GROUP BY {keys}")));
        lines.join("\n")
    }
}

/// Returns the formula over the rows that a rollup reads, if the tile can use them.
fn formula_below(rollup: &Rollup, tile: &TileSpec) -> Option<MeasureFormula> {
    let is_group = |name: &str| rollup.column(name).is_some_and(|it| it.kind == RollupKind::Group);
    let aggregate = |name: &str| rollup.column(name).filter(|_| !is_group(name));
    let measured = aggregate(tile.measure.column.as_deref()?)?;
    if tile.is_median || !tile.split_by().is_none_or(is_group) {
        return None;
    }
    let formula = match (&tile.measure.per, &measured.kind) {
        (Divisor::Rows, _) => return None,
        (Divisor::One, RollupKind::Sum(sql)) => MeasureFormula::Sum(sql.clone()),
        (Divisor::One, _) => MeasureFormula::Other(measured.sql.clone()),
        (Divisor::Column(other), kind) => match (kind, &aggregate(other)?.kind) {
            (RollupKind::Sum(sql), RollupKind::Sum(by)) => {
                MeasureFormula::Ratio(sql.clone(), by.clone())
            }
            _ => MeasureFormula::Other(format!(
                "{} * 1.0 / NULLIF({}, 0)",
                enclosed(&measured.sql),
                aggregate(other)?.sql
            )),
        },
    };
    Some(formula)
}

/// Returns the formula that combines a column over rows as the view combines it over events.
fn total(engine: &Engine, tile: &TileSpec, name: &str) -> Result<MeasureFormula, TileError> {
    let sql = sql_name(name);
    if let Some(table) = table(engine, &tile.measure.view) {
        if writes(table, name, |it| &it.add).next().is_some() {
            return Ok(MeasureFormula::Sum(sql));
        } else if writes(table, name, |it| &it.max).next().is_some() {
            return Ok(MeasureFormula::Other(format!("MAX({sql})")));
        } else if writes(table, name, |it| &it.min).next().is_some() {
            return Ok(MeasureFormula::Other(format!("MIN({sql})")));
        }
        // The dashboard's builder keeps an average beside its sum and its count.
        if let Some(sum) = name.strip_prefix("average_")
            && [sum, "events"].iter().all(|it| writes(table, it, |it| &it.add).next().is_some())
            && writes(table, name, |it| &it.set).all(|sql| sql.contains("events"))
        {
            return Ok(MeasureFormula::Ratio(sql_name(sum), "events".into()));
        }
    }
    let lower = name.to_lowercase();
    let is_ratio = lower.split(|sign: char| !sign.is_alphanumeric()).any(|it| RATIOS.contains(&it));
    let has_no_sum = |view| match definition(engine, view) {
        Some(ViewDefinition::Query(sql)) => {
            Rollup::columns_without_sum(sql).iter().any(|it| it == name)
        }
        _ => false,
    };
    if !is_ratio && !engine.basis(&[&tile.measure.view]).names().any(has_no_sum) {
        Ok(MeasureFormula::Sum(sql))
    } else if has_one_row_each(view(engine, &tile.measure.view)?, tile) {
        Ok(MeasureFormula::Other(format!("MAX({sql})")))
    } else {
        Err(TileError::NoSum(name.into()))
    }
}

/// Returns true if each figure of a tile is that of a single row.
fn has_one_row_each(view: View<'_>, tile: &TileSpec) -> bool {
    const MAX_ROWS: usize = 1_000;
    let by = view.columns().iter().position(|name| Some(name.as_str()) == tile.split_by());
    let groups = || view.rows().map(|row| by.map(|by| row[by].clone()));
    view.len() <= MAX_ROWS && groups().collect::<BTreeSet<_>>().len() == view.len()
}
