//! Notes in an event who caused it.

use everview_core::json::{Json, quote};
use everview_core::{RefuseReason, USER_ATTRIBUTE};
use everview_sync::wire::transaction;

use super::check_length;

/// The attributes that only a node sets.
const OWN: [&str; 2] = [USER_ATTRIBUTE, transaction::ATTRIBUTE];

/// Returns the JSON of an event with this user or with none, whichever it named before, and without the
/// mark of another transaction.
pub(crate) fn with_user(mut json: String, user: Option<&str>) -> Result<String, RefuseReason> {
    // The name of an attribute may be written with escapes.
    if OWN.iter().any(|name| json.contains(name)) || json.contains("\\u00") {
        let event = Json::parse(&json)?;
        if OWN.iter().any(|name| event.get(name).is_some()) {
            let mut members = event.members();
            let mut kept = Vec::new();
            while let Some((name, value)) = members.next_as_written() {
                if name.as_str().is_none_or(|name| !OWN.contains(&&*name)) {
                    kept.push(format!("{}:{}", name.text(), value.text()));
                }
            }
            json = format!("{{{}}}", kept.join(","));
        }
    }
    if let Some(user) = user {
        // It comes last, because the stamp of a region must be the first attribute.
        json.pop();
        json.extend([",\"", USER_ATTRIBUTE, "\":"]);
        quote(user, &mut json);
        json.push('}');
        check_length(&json)?;
    }
    Ok(json)
}
