//! Says what an event did to the views.

use everview_protocol::inquiry::changes::{ChangeReason, EventChanges, ViewChanges};

/// Returns the number of rows that an event added, changed or removed.
pub(crate) fn changed_rows(changes: &ViewChanges) -> u64 {
    changes.rows.as_ref().map_or(0, |page| page.added + page.changed + page.removed)
}

/// Returns true if a view has changed, or if it reads the event and has a reason to stay as it is.
pub(crate) fn is_notable(changes: &ViewChanges) -> bool {
    changes.rows.is_some()
        || !matches!(
            changes.reason,
            ChangeReason::NotRead | ChangeReason::Derived(_) | ChangeReason::Program
        )
}

/// Returns the words beside the name of a view.
pub(crate) fn reason_words(changes: &ViewChanges) -> String {
    match (&changes.reason, changes.rows.is_some()) {
        (ChangeReason::Derived(sources), _) => format!("from {}", sources.join(", ")),
        (ChangeReason::Program, _) => "a function of the application".into(),
        (ChangeReason::Quarantined(_), _) => "has quarantined this event".into(),
        (ChangeReason::Failed(_), _) => "has failed".into(),
        (ChangeReason::Applied(_), true) => String::new(),
        (_, true) => "retains these rows no longer".into(),
        (ChangeReason::Applied(_), false) => "unchanged: its rule left the row as it was".into(),
        (ChangeReason::ConditionsFalse(_), false) => "unchanged: the condition was false".into(),
        (ChangeReason::NoElements(array), false) => format!("unchanged: {array} has no elements"),
        _ => "unchanged".into(),
    }
}

/// Says why an event changed no row at all, if that is so.
pub(crate) fn why_nothing(changes: &EventChanges) -> Option<String> {
    if changes.views.iter().any(|view| view.rows.is_some()) {
        return None;
    }
    let any =
        |is_it: fn(&ChangeReason) -> bool| changes.views.iter().any(|view| is_it(&view.reason));
    Some(if any(|reason| matches!(reason, ChangeReason::Quarantined(_))) {
        "It is quarantined.".into()
    } else if any(|reason| matches!(reason, ChangeReason::ConditionsFalse(_))) {
        "A condition was false.".into()
    } else if any(|reason| !matches!(reason, ChangeReason::NotRead | ChangeReason::Derived(_))) {
        "The views that read it left their rows as they were.".into()
    } else {
        format!("No view reads events of the type {}.", changes.event.event_type)
    })
}
