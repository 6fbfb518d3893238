//! Adds conditions to a `SELECT`, and lets it read other `SELECT`s in place of views.

use alloc::format;
use alloc::string::String;

use everview_core::{SelectClauses, sql_name};

/// Returns the text with further conditions. Each source that has a replacement reads that instead.
pub(super) fn edited(
    sql: &str,
    clauses: &SelectClauses,
    conditions: &[String],
    replacements: &[Option<String>],
) -> String {
    let mut edited = String::from(&sql[..clauses.end]);
    let added = conditions.join("\n  AND ");
    match clauses.condition.clone() {
        _ if conditions.is_empty() => {}
        Some(place) => {
            let own = sql[place.clone()].trim_start();
            edited.replace_range(place, &format!(" ({own})\n  AND {added} "));
        }
        None => edited.insert_str(clauses.sources_end, &format!("\nWHERE {added} ")),
    }
    for (source, replacement) in clauses.sources.iter().zip(replacements).rev() {
        if let Some(select) = replacement {
            let nested = format!("({select}) AS {}", sql_name(&source.alias));
            edited.replace_range(source.place.clone(), &nested);
        }
    }
    edited
}
