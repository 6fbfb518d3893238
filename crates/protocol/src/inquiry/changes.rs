//! What one event did to every view: the rows that it changed, or the reason why it changed none.

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use everview_core::{ClauseOutcome, Engine, Position, ReadError, ViewDefinition};
use serde::{Deserialize, Serialize};

use super::diff::diff_page;
use super::list::row;
use crate::proposal::is_proposed;
use crate::session::{DiffPage, DiffQuery, EventRow};
use everview_sync::definitions::{ViewRole, clause_to_toml};

#[cfg(test)]
mod tests;

/// The maximum number of changed rows that are listed for a view.
const MAX_ROWS: u32 = 20;

/// The characters at which the data is cut.
const MAX_DATA_CHARS: usize = 2_000;

/// An event, and what it did to every view.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[non_exhaustive]
pub struct EventChanges {
    /// The event.
    pub event: EventRow,
    /// The start of its data, as JSON text.
    pub data: String,
    /// The views, in the order of their definitions, but with those that were proposed last.
    pub views: Vec<ViewChanges>,
}

/// What an event did to one view.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[non_exhaustive]
pub struct ViewChanges {
    /// The view's name.
    pub view: String,
    /// The first rows that changed, before and after; none if no row did.
    pub rows: Option<DiffPage>,
    /// The reason why they changed, or why none did.
    pub reason: ChangeReason,
}

/// The reason for what an event did to a view.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum ChangeReason {
    /// These clauses applied, written as in a definitions file.
    Applied(Vec<String>),
    /// The view has clauses for the event, but none of these conditions held.
    ConditionsFalse(Vec<String>),
    /// The view has clauses for the elements of this array, and the event has none.
    NoElements(String),
    /// The view has no clause for the event's type. Rows that it removed were no longer retained.
    NotRead,
    /// The view has quarantined the event, with this error if it has kept that.
    Quarantined(Option<String>),
    /// The view is derived, and these views that it reads have changed.
    Derived(Vec<String>),
    /// The view is written in a program, which reads events of this type.
    Program,
    /// The view has no rows, since it has failed with this error.
    Failed(String),
}

/// Returns what the event at a position did, or nothing if there is no such event. The playhead must
/// not be before it, and stays where it is.
pub fn changes(engine: &mut Engine, position: u64) -> Option<EventChanges> {
    let at = Position::new(position);
    let log = engine.log();
    let event = row(log, position).filter(|_| log.earliest() < at)?;
    let data = log.get(at)?.data.chars().take(MAX_DATA_CHARS).collect();
    let names = own_views_first(engine);
    let mut views: Vec<ViewChanges> = Vec::new();
    for view in names {
        let (rows, reason) = of_view(engine, &view, &event)
            .unwrap_or_else(|error| (None, ChangeReason::Failed(error.to_string())));
        views.push(ViewChanges { view, rows, reason });
    }
    // A view may be defined before those that it reads.
    let changed: Vec<String> =
        views.iter().filter(|it| it.rows.is_some()).map(|it| it.view.clone()).collect();
    for view in &mut views {
        if let ChangeReason::Derived(sources) = &mut view.reason {
            sources.retain(|source| changed.contains(source));
        }
    }
    Some(EventChanges { event, data, views })
}

/// Returns the names of the views that users see: their own, and then those that were proposed.
pub fn own_views_first(engine: &Engine) -> Vec<String> {
    let names = engine.views().map(|view| view.name().to_string());
    let (proposed, own): (Vec<_>, Vec<_>) = names
        .filter(|name| ViewRole::of(name).public_view().is_none())
        .partition(|name| is_proposed(engine.definitions(), name));
    [own, proposed].concat()
}

fn of_view(
    engine: &mut Engine,
    view: &str,
    event: &EventRow,
) -> Result<(Option<DiffPage>, ChangeReason), ReadError> {
    let at = Position::new(event.position);
    let is_derived = engine.readable_view(view)?.is_derived();
    let basis = engine.basis(&[view]);
    let is_read = basis.reads(&event.event_type);
    let reason = if is_derived {
        let mut sources: Vec<String> =
            basis.names().filter(|name| *name != view).map(String::from).collect();
        sources.sort_unstable();
        sources.dedup();
        ChangeReason::Derived(sources)
    } else if basis.quarantine().any(|(_, positions)| positions.binary_search(&at).is_ok()) {
        let kept = engine.quarantine().find(|it| it.view == view && it.position == at);
        ChangeReason::Quarantined(kept.map(|it| it.error.to_string()))
    } else if is_read {
        let outcomes = engine.clauses_at(view, at)?;
        clause_reason(engine, view, &outcomes)
    } else {
        ChangeReason::NotRead
    };
    if !is_read {
        return Ok((None, reason));
    }
    let diff = engine.diff(view, at.previous(), at)?;
    let query = DiffQuery { view: view.into(), from: None, to: 0, first: 0, count: MAX_ROWS };
    Ok((diff_page(engine, &diff, &query).filter(|page| !page.rows.is_empty()), reason))
}

fn clause_reason(engine: &Engine, view: &str, outcomes: &[ClauseOutcome]) -> ChangeReason {
    let Some(ViewDefinition::Table(table)) = engine.definitions().view(view) else {
        return ChangeReason::Program;
    };
    let clauses = |has_applied: bool| {
        let outcomes = outcomes.iter().filter(move |it| it.has_applied == has_applied);
        outcomes.filter_map(|it| table.on.get(it.index))
    };
    if clauses(true).next().is_some() {
        let texts = clauses(true).map(|(types, clause)| clause_to_toml(types, clause));
        return ChangeReason::Applied(texts.collect());
    }
    match &table.each {
        Some(each) if outcomes.is_empty() => ChangeReason::NoElements(each.clone()),
        None if outcomes.is_empty() => ChangeReason::NotRead,
        _ => ChangeReason::ConditionsFalse(
            clauses(false).filter_map(|(_, clause)| clause.when.clone()).collect(),
        ),
    }
}
