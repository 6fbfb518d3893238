//! Notes in an event who caused it.

use everview_core::json::{Json, quote};
use everview_core::{NewEvent, RefuseReason, USER_ATTRIBUTE};
use everview_sync::wire::transaction;

use super::{STAMP_ATTRIBUTE, as_line, check_length, command_mark};

/// The attributes that only a node sets.
const OWN: [&str; 3] = [USER_ATTRIBUTE, transaction::ATTRIBUTE, command_mark::ATTRIBUTE];

/// Returns the JSON of an event with this user or with none, whichever it named before, and without the
/// marks of another transaction or command.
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

/// Returns an event of the node's own program with its line. It keeps its sender, but not what another node has
/// noted about its place in a transaction or a region.
pub(crate) fn program_line(event: &NewEvent) -> Result<(NewEvent, String), RefuseReason> {
    let mut event = event.clone();
    let noted = [transaction::ATTRIBUTE, STAMP_ATTRIBUTE, command_mark::ATTRIBUTE];
    event.attributes.retain(|(name, _)| !noted.contains(&&**name));
    let (read, json) = as_line(&event)?;
    // Unlike the sender that a node notes, one that the program names tells the event from a known one.
    let read = match event.caused_by() {
        Some(user) => read.by(&user),
        None => read,
    };
    Ok((read, json))
}
