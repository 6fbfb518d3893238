//! Notes in an event who caused it.

use everview_core::json::{Json, quote};
use everview_core::{RefuseReason, USER_ATTRIBUTE};

use super::check_length;

/// Returns the JSON of an event with this user or with none, whichever it named before.
pub(crate) fn with_user(mut json: String, user: Option<&str>) -> Result<String, RefuseReason> {
    // The name of an attribute may be written with escapes.
    if json.contains(USER_ATTRIBUTE) || json.contains("\\u00") {
        let event = Json::parse(&json)?;
        if event.get(USER_ATTRIBUTE).is_some() {
            let (mut members, mut kept) = (event.members(), Vec::new());
            while let Some((name, value)) = members.next_as_written() {
                if name.as_str().as_deref() != Some(USER_ATTRIBUTE) {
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
