//! Describes a value that is computed from rows, such as `Sum of 972 rows`.

use everview_protocol::session::WhyPage;

use super::format::counted;

#[cfg(test)]
mod tests;

/// The aggregate functions, with the words for their results.
const AGGREGATES: [(&str, &str); 5] = [
    ("sum", "Sum of"),
    ("count", "Count of"),
    ("avg", "Average of"),
    ("min", "Minimum of"),
    ("max", "Maximum of"),
];

/// Says how a value follows from its rows: `Sum of 972 rows.` `sql` is a text with its `SELECT`.
pub(crate) fn computation(why: &WhyPage, sql: &str) -> String {
    let rows = counted(why.contributions.len() as u64 + why.rest, "row");
    format!("{} {rows}.", aggregate(sql, &why.column).unwrap_or("Computed from"))
}

/// Returns the words for a column that is one call of an aggregate function and nothing more.
fn aggregate(sql: &str, column: &str) -> Option<&'static str> {
    let sql = sql.to_lowercase().replace(['"', '\\'], "");
    let sql = sql.split_whitespace().collect::<Vec<_>>().join(" ");
    let [_, select] = sql.split("select ").collect::<Vec<_>>()[..] else { return None };
    let alias = format!(") as {}", column.to_lowercase());
    let mut items = select.split(" from ").next()?.split(',');
    let (function, argument) =
        items.find_map(|item| item.trim().strip_suffix(&alias))?.split_once('(')?;
    let is_plain = !argument.contains(['(', ')']) && !argument.starts_with("distinct ");
    AGGREGATES.into_iter().find(|(name, _)| is_plain && *name == function).map(|(_, words)| words)
}

/// Returns true if the events are all that are behind a computed value. Rows that are computed in
/// their turn are traced only through their largest sources.
pub(crate) fn has_all_events(why: &WhyPage) -> bool {
    let mut rows = why.contributions.iter().flat_map(|contribution| &contribution.rows);
    let is_table = |view: &str| why.causes.iter().any(|cause| cause.row.view == view);
    why.rest == 0 && why.since == 0 && rows.all(|row| is_table(&row.view))
}
