//! A running page that the dashboard inspects: what the worker reports of it, and the words for that.

use everview_sync::devtools::{PageCommand, PageQuery, PageState, PageStatus};
use serde::{Deserialize, Serialize};

use super::format::{counted, rough};

#[cfg(test)]
mod tests;

/// The state of the worker's copy of a page.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum PageReport {
    /// The page sends its log from the start, and so many events have come.
    Loading(u64),
    /// The copy has the page's log.
    Current(PageState),
    /// The copy does not follow the page, for this reason.
    Stopped(String),
}

/// The playhead of a page, as its state has it or as the dashboard asks for it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PagePosition {
    /// The position; none for live.
    pub(crate) position: Option<u64>,
    /// The page's last known count of moves.
    pub(crate) moves: Option<u64>,
}

/// Returns the waiting command for which a page predicts the event at a position.
pub(crate) fn command_behind(state: &PageState, position: u64) -> Option<&PageCommand> {
    state.pending.iter().find(|command| {
        let index = command.position.and_then(|first| position.checked_sub(first));
        index.is_some_and(|index| index < command.shown_as.len() as u64)
    })
}

/// Returns the title of a column. In a page's `projection`, the states take the place of their indexes.
pub(crate) fn column_title(name: &str) -> &str {
    if name == "(state index)" { "state" } else { name }
}

/// Returns the connection of a page and its waiting commands in words; empty if it has neither.
pub(crate) fn connection_summary(state: &PageState, now_ms: i64) -> String {
    let connection = state.connection.as_ref().map(|connection| {
        let since = connection.since_ms.map(|since| format!(" for {}", age(since, now_ms)));
        let since = since.unwrap_or_default();
        match connection.status {
            PageStatus::Live => "Connected".to_owned(),
            PageStatus::Stale => format!("No response{since}"),
            PageStatus::Reconnecting if connection.problem.is_none() => "Connecting".to_owned(),
            PageStatus::Reconnecting => format!("Offline{since}"),
            _ => "Disconnected".to_owned(),
        }
    });
    let waiting = match state.pending.len() {
        0 => None,
        1 => Some("1 command waits".to_owned()),
        count => Some(format!("{} wait", counted(count as u64, "command"))),
    };
    connection.into_iter().chain(waiting).collect::<Vec<_>>().join(", and ")
}

/// Returns the time since a moment, in whole seconds at least.
pub(crate) fn age(since_ms: i64, now_ms: i64) -> String {
    match u64::try_from(now_ms.saturating_sub(since_ms)) {
        Ok(milliseconds @ 1_000..) => rough(milliseconds),
        _ => "0 s".into(),
    }
}

/// Returns how the page shows a pending command, and why it waits. `problem` is the connection's.
pub(crate) fn pending_details(command: &PageCommand, problem: Option<&str>) -> String {
    let shown = match (&command.reason, &command.shown_as[..]) {
        (Some(reason), _) => Some(format!("The page’s own rules reject it: {reason}")),
        (None, []) => None,
        (None, types) => Some(format!("Shown as {}", types.join(", "))),
    };
    let wait = match (command.attempts.filter(|attempts| 0 < *attempts), problem) {
        (Some(attempts), Some(problem)) => Some(format!("Attempt {attempts}: {problem}")),
        (Some(attempts), None) => Some(format!("Attempt {attempts}")),
        (None, problem) => problem.map(|problem| format!("Connection: {problem}")),
    };
    let sentences = shown.into_iter().chain(wait).map(|words| sentence(&words));
    sentences.collect::<Vec<_>>().join(" ")
}

/// Ends words with one full stop. Those of a page may have their own.
pub(crate) fn sentence(words: &str) -> String {
    format!("{}.", words.trim_end_matches('.'))
}

/// Returns a query as SQL, without the name of its view.
pub(crate) fn query_text(query: &PageQuery) -> String {
    let clauses = [
        query.sql.clone(),
        query.condition.as_ref().map(|condition| format!("WHERE {condition}")),
        query.order_by.as_ref().map(|order| format!("ORDER BY {order}")),
        query.limit.map(|limit| format!("LIMIT {limit}")),
        query.offset.filter(|offset| 0 < *offset).map(|offset| format!("OFFSET {offset}")),
    ];
    clauses.into_iter().flatten().collect::<Vec<_>>().join(" ")
}
