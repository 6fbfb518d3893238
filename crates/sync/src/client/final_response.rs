//! Decides which responses end a command. Proxies and captive portals respond too, with any status
//! and body, so only the forms that nodes write count.

use alloc::format;
use alloc::string::String;

use everview_core::command::RejectionReason;
use everview_core::json::Json;
use everview_core::{Outcome, Position};

use super::pending_request::{RequestFailure, text_at};

/// The beginning of the `type` in every error of a node.
pub(super) const PROBLEM_TYPE: &str = "urn:everview:problem:";

/// The codes of a node for a request that a proxy has cut off or misdirected.
const UNDELIVERED: [&str; 4] = ["body-broken", "host-unknown", "method-unknown", "not-found"];

/// Returns true if a response is an error of a node.
pub(super) fn is_problem(response: Json<'_>) -> bool {
    text_at(response, "type").is_some_and(|kind| kind.starts_with(PROBLEM_TYPE))
}

/// Returns true if a node has refused a command, and would do so again.
pub(super) fn is_refusal(response: Json<'_>, failure: &RequestFailure) -> bool {
    let code = failure.error.code.as_str();
    // A decider that fails would do so again, and keep all later commands waiting.
    let is_final = failure.is_final() || code == "command-undecided";
    is_final && is_problem(response) && !UNDELIVERED.contains(&code)
}

/// Returns a JSON object with the issues of a refused command, or with the view that it would break.
pub(super) fn breakage_in(response: Json<'_>) -> Option<String> {
    if let Some(issues) = response.get("issues") {
        return Some(format!(r#"{{"issues":{}}}"#, issues.text()));
    }
    let view = response.get("view")?.text();
    let [column, value] = ["column", "value"].map(|it| response.get(it).map_or("null", Json::text));
    Some(format!(r#"{{"view":{view},"column":{column},"value":{value}}}"#))
}

/// Returns the outcome in the response of a node.
pub(super) fn outcome_in(status: u16, response: Json<'_>) -> Option<Outcome> {
    let count = |json: Json<'_>| u64::try_from(json.as_i64()?).ok();
    match (status, &*text_at(response, "outcome")?) {
        (200, "accepted") => {
            let positions = response.get("positions")?.elements().filter_map(count);
            let version = count(response.get("version")?)?;
            Some(Outcome::Accepted { positions: positions.map(Position::new).collect(), version })
        }
        (422, "rejected") if is_problem(response) => {
            let reason =
                RejectionReason::join(&text_at(response, "reason")?, response.get("rejection"));
            Some(Outcome::Rejected(reason))
        }
        _ => None,
    }
}
