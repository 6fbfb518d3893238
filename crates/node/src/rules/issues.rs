//! The problems that a schema finds in the data of a command.

use everview_core::json::Json;
use serde::Serialize;

use super::console::shortened;

/// The most text in the issues of one command. Their messages may quote its data. The host limits their number.
const MAX_BYTES: usize = 16 << 10;

#[derive(Debug, Serialize)]
pub(crate) struct FieldIssue {
    field: String,
    reason: String,
}

/// Returns the first issues in a reply of the host.
pub(super) fn issues_in(reply: Json<'_>) -> Vec<FieldIssue> {
    let mut free_bytes = MAX_BYTES;
    let read = |issue: Json<'_>| {
        let text = |name| Some(shortened(&issue.get(name)?.as_str()?).to_owned());
        let issue = FieldIssue { field: text("field")?, reason: text("reason")? };
        free_bytes = free_bytes.checked_sub(issue.field.len() + issue.reason.len())?;
        Some(issue)
    };
    reply.get("issues").into_iter().flat_map(Json::elements).map_while(read).collect()
}
