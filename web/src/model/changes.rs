//! Says what an event did to the views.

use everview_protocol::inquiry::changes::{ChangeReason, EventChanges, ViewChanges};

use super::column::EMPTY;
use super::difference::{FieldDifference, differing_fields};
use super::format::counted;

#[cfg(test)]
mod tests;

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

/// Says how much an event changed. `left_out` are the source's views that were not replayed.
pub(crate) fn amount_words(changes: &EventChanges, left_out: &[String]) -> String {
    match changes.views.iter().map(changed_rows).sum() {
        0 if left_out.is_empty() => "nothing".into(),
        0 => "no replayed view".into(),
        rows => counted(rows, "row"),
    }
}

/// Says why an event changed no row at all, if that is so.
pub(crate) fn why_nothing(changes: &EventChanges, left_out: &[String]) -> Option<String> {
    if changes.views.iter().any(|view| view.rows.is_some()) {
        return None;
    }
    let any =
        |is_it: fn(&ChangeReason) -> bool| changes.views.iter().any(|view| is_it(&view.reason));
    let view = if left_out.is_empty() { "view" } else { "replayed view" };
    Some(if any(|reason| matches!(reason, ChangeReason::Quarantined(_))) {
        "It is quarantined.".into()
    } else if any(|reason| matches!(reason, ChangeReason::ConditionsFalse(_))) {
        "A condition was false.".into()
    } else if any(|reason| !matches!(reason, ChangeReason::NotRead | ChangeReason::Derived(_))) {
        format!("The {view}s that read it left their rows as they were.")
    } else if left_out.is_empty() {
        format!("No view reads events of the type {}.", changes.event.event_type)
    } else {
        "It may have changed a view that was not replayed.".into()
    })
}

/// Says that no view differs at the end of a fork.
pub(crate) const fn same_ending(left_out: &[String]) -> &'static str {
    if left_out.is_empty() {
        "Every view ends with the same rows."
    } else {
        "The replayed views do not differ. Those that were left out may."
    }
}

/// Returns the fields that have changed within a cell that holds an object or a list, such as the state of
/// a reducer. Any other cell has none.
pub(crate) fn changed_fields(before: Option<&str>, after: &str) -> Vec<FieldDifference> {
    let mut fields = before.map_or_default(|before| differing_fields(before, after));
    fields.retain(|field| !field.path.is_empty());
    fields
}

/// Returns the same fields in one line, if there are any.
pub(crate) fn fields_line(before: Option<&str>, after: &str) -> Option<String> {
    let words = |FieldDifference { path, before, after }| {
        format!("{path} {} → {}", side_text(before.as_deref()), side_text(after.as_deref()))
    };
    let fields: Vec<String> = changed_fields(before, after).into_iter().map(words).collect();
    (!fields.is_empty()).then(|| fields.join(" · "))
}

/// Returns one side of a field as it is shown.
pub(crate) fn side_text(side: Option<&str>) -> &str {
    side.unwrap_or(EMPTY)
}
