//! Finds the alerts of a tile among the views.
//!
//! The definitions are the only record of an alert, so a tile cannot show one that a release has removed. An alert
//! belongs to each tile that would generate the same `SELECT`, whatever the limit, the period and the time zone.

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use everview_core::{Decimal, TableDefinition, ViewDefinition, sql_name};

use super::{name_stem, sums_by_period, watched_plan};
use crate::board::calendar::TimeGrain;
use crate::board::plan::{NamedExpression, TilePlan, table};
use crate::board::reader::ReadPass;
use crate::board::{Kind, TileAlert, TileSpec, TileTime};

pub(in crate::board) fn alerts_of(pass: &ReadPass<'_>, tile: &TileSpec) -> Vec<TileAlert> {
    if matches!(tile.kind, Kind::Table | Kind::Query) {
        return Vec::new();
    }
    let stems = [true, false].map(|is_above| (is_above, name_stem(&tile.measure, is_above)));
    let views = pass.engine.definitions().views.iter();
    let alerts = views.filter_map(|(name, definition)| {
        let ViewDefinition::Query(sql) = definition else { return None };
        let (is_above, _) = stems.iter().find(|(_, stem)| name.starts_with(stem))?;
        let plan = watched_plan(pass, tile).ok().filter(|plan| watches(pass, plan, name, sql))?;
        let (_, limit) = sql.rsplit_once(if *is_above { " > " } else { " < " })?;
        let period =
            plan.time_basis.and_then(|_| sql.rsplit_once("date_trunc('")?.1.split('\'').next());
        Some(TileAlert {
            name: name.clone(),
            is_above: *is_above,
            limit: limit.trim_end_matches(')').parse::<Decimal>().ok()?.to_string(),
            period: period.map(String::from),
        })
    });
    alerts.collect()
}

/// Returns true if the view with a name and a text computes the figures of a plan.
fn watches(pass: &ReadPass<'_>, plan: &TilePlan, name: &str, sql: &str) -> bool {
    match plan.time_basis.as_ref().map(|time_basis| &time_basis.time) {
        None => sql.contains(&format!("{}\nHAVING ", plan.select(None))),
        Some(TileTime::Column(time)) => {
            let any_period = NamedExpression { sql: String::new(), name: "period_start".into() };
            let select = plan.select(Some(&any_period)) + ")";
            let found = sql.split_once(select.trim_start_matches("SELECT "));
            let truncated = found
                .and_then(|(before, _)| before.rsplit_once("date_trunc('")?.1.split_once("', "));
            let after_time = truncated
                .and_then(|(_, it)| it.trim_start_matches('(').strip_prefix(&sql_name(time)));
            after_time.is_some_and(|it| it.starts_with([',', ')', ' ', ':']))
        }
        Some(TileTime::Events) => {
            let defined = table(pass.engine, &format!("{name}_periods")).cloned();
            let expected = sums_by_period(pass, plan, TimeGrain::Second);
            defined.is_some() && defined.map(without_period) == expected.map(without_period)
        }
    }
}

fn without_period(mut sums: TableDefinition) -> TableDefinition {
    sums.key.iter_mut().take(1).for_each(String::clear);
    for (_, clause) in &mut sums.on {
        clause.set.clear();
    }
    sums
}
