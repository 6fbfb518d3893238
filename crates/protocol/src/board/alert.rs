//! Alerts: a view with a row for each period and group beyond a limit, and a reaction that calls a webhook for it.
//!
//! This module only generates TOML to add to the definitions. An alert is then an ordinary view
//! with an ordinary reaction, and has no other record.

mod lookup;
mod message;

use alloc::string::String;
use alloc::vec::Vec;
use alloc::{format, vec};

use everview_core::json::quote;
use everview_core::{
    Clause, Decimal, Definitions, Engine, Retain, TableDefinition, ViewDefinition, sql_enclosed,
    sql_literal, sql_name,
};

use super::calendar::{TimeGrain, moment};
use super::error::TileError;
use super::plan::{MeasureFormula, TilePlan, table, view, writes};
use super::reader::ReadPass;
use super::{Kind, Measure, Reach, Threshold, TileAnswer, TileSpec};
use everview_sync::definitions::to_toml;
pub(super) use lookup::alerts_of;
use message::AlertMessage;

const fn side(is_above: bool) -> &'static str {
    if is_above { "above" } else { "below" }
}

fn name_stem(measure: &Measure, is_above: bool) -> String {
    let stem =
        format!("alert_{}_{}", measure.column.as_ref().unwrap_or(&measure.view), side(is_above));
    stem.replace(|sign: char| !sign.is_ascii_alphanumeric(), "_")
}

fn free_name(stem: &str, is_taken: &dyn Fn(&str) -> bool) -> String {
    let numbered = (2..=u16::MAX).map(|number| format!("{stem}_{number}"));
    [String::from(stem)]
        .into_iter()
        .chain(numbered)
        .find(|name| !is_taken(name))
        .unwrap_or_default()
}

/// Returns a view and its reaction in TOML.
fn reaction(name: &str, sql: &str, url: &str) -> String {
    let mut text = format!("[views.{name}]\nsql = ");
    quote(sql, &mut text);
    let mut text = format!("{text}\n\n[reactions.{name}]\nview = \"{name}\"\nold = true\npost = ");
    quote(url, &mut text);
    text + "\n"
}

/// Returns the plan of the figures that an alert on a tile watches. A reader's filters are no part of it.
fn watched_plan(pass: &ReadPass<'_>, tile: &TileSpec) -> Result<TilePlan, TileError> {
    let mut tile = tile.clone();
    if tile.reach == Reach::Total {
        // A running total ends at the total.
        tile.kind = if tile.split_by().is_some() { Kind::Bars } else { Kind::Number };
    }
    let mut plan = TilePlan::of(pass.engine, &tile)?.date(pass.engine, &tile, &pass.calendar)?;
    plan.value_name = "alert_value".into();
    if plan.time_basis.is_none() && plan.is_sum() {
        plan.formula = MeasureFormula::Other(format!("COALESCE({}, 0)", plan.value()));
    }
    Ok(plan)
}

/// Returns the definitions that watch the figures of a tile.
pub(super) fn of_tile(
    pass: &mut ReadPass<'_>,
    tile: &TileSpec,
    threshold: &Threshold,
) -> Result<TileAnswer, TileError> {
    let Threshold { is_above, limit, url, title } = threshold;
    let limit: Decimal = limit.parse().ok().ok_or_else(|| TileError::NotNumber(limit.clone()))?;
    let beyond = format!("{} {limit}", if *is_above { '>' } else { '<' });
    let mut stem = name_stem(&tile.measure, *is_above);
    let mut message = None;
    if !title.is_empty() {
        message = Some(AlertMessage::new(pass, threshold, limit, tile.shown_unit())?);
        // With the name of an alert that was ended, the reaction would inherit its finished work and stay silent.
        stem = format!("{stem}_{}", pass.times().map_or(0, |times| times.now.unsigned_abs()));
    }
    let name = free_name(&stem, &|name| pass.engine.view(name).is_some());
    let posting = |sql: &str, columns: &str| {
        let with_message = message.as_ref().map(|it| it.add_to(sql, columns));
        reaction(&name, with_message.as_deref().unwrap_or(sql), url)
    };
    let plan = watched_plan(pass, tile)?;
    let group = plan.group.as_ref().map_or_default(|it| sql_name(&it.name) + ", ");
    if plan.time_basis.is_none() {
        let sql = format!("{}\nHAVING {} {beyond}", plan.select(None), plan.value());
        return Ok(TileAnswer::Alert { toml: posting(&sql, &group), name });
    }
    let grain = pass.grain(tile);
    let mut toml = String::new();
    let mut periods = plan.select(Some(&plan.period(&pass.calendar, grain)?));
    if plan.reads_changes() {
        let no_alert = || TileError::NoAlert(plan.view.clone());
        let sums = sums_by_period(pass, &plan, grain).ok_or_else(no_alert)?;
        let views = vec![(format!("{name}_periods"), ViewDefinition::Table(sums))];
        let definitions = Definitions { views, ..Definitions::default() };
        // It is refused if an expression reads a column of the original.
        Engine::default().define(&definitions).ok().ok_or_else(no_alert)?;
        toml = to_toml(&definitions) + "\n";
        periods = format!("SELECT period_start, {group}alert_value FROM {name}_periods");
    }
    let first = sql_literal(&moment(pass.calendar.start(grain, pass.times()?.now)));
    let later = format!("period_start + INTERVAL '{} seconds'", grain.stride_ms() / 1_000);
    let next = pass.calendar.start_sql(grain, &later);
    let mut rows = vec![String::from("SELECT * FROM alert_periods")];
    if plan.is_sum() && !is_above {
        // A period without rows is below the limit too. No clock reaches a view, so the one before it adds its row.
        rows.push(format!("SELECT {next}, {group}0 FROM alert_periods"));
        rows.extend(group.is_empty().then(|| format!("SELECT {first}, 0")));
    }
    let sql = format!(
        "WITH alert_periods AS ({periods})\nSELECT period_start, {next} AS period_end, {group}SUM(alert_value) AS alert_value\n\
         FROM ({})\nWHERE period_start >= {first}\nGROUP BY ALL HAVING SUM(alert_value) {beyond}",
        rows.join(" UNION ALL "),
    );
    toml += &posting(&sql, &format!("period_start, period_end, {group}"));
    if !is_above {
        // Every period begins below the limit.
        toml += "at = \"period_end\"\n";
    }
    Ok(TileAnswer::Alert { name, toml })
}

/// Returns a table view that adds up by period what a plan reads from `changes`, which views cannot read.
/// There is one if events only add to the column, and do so without regard to the row.
fn sums_by_period(
    pass: &ReadPass<'_>,
    plan: &TilePlan,
    grain: TimeGrain,
) -> Option<TableDefinition> {
    let view = view(pass.engine, &plan.view).ok()?;
    let original = table(pass.engine, &plan.view)?;
    let column =
        view.columns().iter().find(|it| plan.formula == MeasureFormula::Sum(sql_name(it)))?;
    let others =
        writes(original, column, |it| &it.set).chain(writes(original, column, |it| &it.max));
    let is_only_added = others.chain(writes(original, column, |it| &it.min)).next().is_none()
        && original.on.iter().all(|(_, clause)| !clause.delete)
        && original
            .columns
            .iter()
            .all(|(name, it)| name != column || it.default.as_deref().is_none_or(|it| it == "0"))
        && original.retain == Retain::default();
    if !is_only_added || !plan.conditions.is_empty() || view.key_columns() != original.key.len() {
        return None;
    }
    let start = pass.calendar.start_sql(grain, "time");
    let mut key = vec![format!("COALESCE({start}, '')")];
    let mut set = vec![("period_start".into(), start)];
    if let Some(group) = &plan.group {
        let part =
            original.key.get(view.columns().iter().position(|it| sql_name(it) == group.sql)?)?;
        key.push(part.clone());
        set.push((group.name.clone(), part.clone()));
    }
    let on = original.on.iter().filter_map(|(types, clause)| {
        let (_, amount) = clause.add.iter().find(|(name, _)| name == column)?;
        let add = vec![(plan.value_name.clone(), amount.clone())];
        // The original refuses an event without a key.
        let has_key = original.key.iter().map(|part| format!("({part}) IS NOT NULL"));
        let all: Vec<_> =
            clause.when.iter().filter_map(|it| sql_enclosed(it)).chain(has_key).collect();
        Some((
            types.clone(),
            Clause {
                when: (!all.is_empty()).then(|| all.join(" AND ")),
                set: set.clone(),
                add,
                ..Clause::default()
            },
        ))
    });
    Some(TableDefinition {
        key,
        each: original.each.clone(),
        on: on.collect(),
        ..TableDefinition::default()
    })
}
