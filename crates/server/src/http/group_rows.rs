//! The rows of a view that belong to the groups of an end user.

use axum::http::StatusCode;
use everview_core::{Answer, Engine, Read};
use everview_protocol::definitions::slices::groups_of;

use super::Problem;
use crate::slices::{Slice, name_of};

/// Returns the column with the groups of a view's rows, if it names one.
pub(super) fn column<'e>(engine: &'e Engine, view: &str) -> Option<&'e String> {
    engine.view(&groups_of(view))?.columns().first()
}

/// Returns a read of only the rows that a slice opens. Without a slice, all rows are open.
pub(super) fn narrow(
    engine: &mut Engine,
    read: &Read,
    slice: Option<&Slice>,
) -> Result<Read, Problem> {
    let Some(slice) = slice else { return Ok(read.clone()) };
    let column = column(engine, &read.view).ok_or_else(|| {
        let detail = "users may read only views that name their column of groups, or are granted";
        Problem::new(StatusCode::FORBIDDEN, "not-allowed", detail)
    })?;
    let mut filter = slice.condition(column);
    if let Some(own) = &read.filter {
        // A condition that is whole by itself cannot close the bracket around it.
        let number = engine.subscribe(&Read::new(&read.view).filter(own))?;
        engine.unsubscribe(number);
        filter = format!("{filter} AND ({own}\n)");
    }
    Ok(read.clone().filter(filter))
}

/// Removes all from an answer that tells of the rows of other groups.
pub(super) fn conceal(engine: &Engine, view: &str, slice: &Slice, answer: &mut Answer) {
    answer.conceal_digest();
    let groups = slice.groups();
    let at = answer.columns.iter().position(|name| Some(name) == column(engine, view));
    answer.errors.retain(|(key, _)| {
        let group = || name_of(engine.view(view)?.get(key)?.get(at?)?);
        group().is_some_and(|group| groups.contains(&group))
    });
}
