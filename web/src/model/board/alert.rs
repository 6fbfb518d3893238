//! The words for an alert, and its removal from the definitions.

use everview_protocol::board::{TileAlert, Unit};

use crate::model::unit::cell;

/// Returns the limit of an alert in words: `above €20.00 per day`.
pub(crate) fn limit_text(alert: &TileAlert, unit: Unit) -> String {
    let period = alert
        .period
        .as_ref()
        .map_or_else(|| ", all time".to_owned(), |period| format!(" per {period}"));
    format!(
        "{} {}{period}",
        if alert.is_above { "above" } else { "below" },
        cell(&alert.limit, unit)
    )
}

/// Returns definitions in TOML without the tables of an alert, or none if they have no such header.
/// All other lines stay as they were written, and so do comments.
pub(crate) fn without_alert(definitions: &str, name: &str) -> Option<String> {
    let tables =
        [format!("views.{name}"), format!("views.{name}_periods"), format!("reactions.{name}")];
    let mut is_alert = false;
    let mut rest = String::new();
    for line in definitions.split_inclusive('\n') {
        let text = line.trim_start();
        if text.starts_with('[') {
            let path = text.trim_start_matches(['[', ' ']);
            is_alert = tables
                .iter()
                .filter_map(|table| path.strip_prefix(table))
                .any(|after| after.starts_with([']', '.', ' ']));
        }
        if !is_alert || text.starts_with('#') {
            rest.push_str(line);
        }
    }
    (rest != definitions).then(|| format!("{}\n", rest.trim_end()))
}
