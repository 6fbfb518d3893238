//! Reads from the views which streams and events are still in use.

use std::collections::{BTreeSet, HashSet};

use everview_core::{Engine, Position, Selection, Value, View, ViewDefinition};
use everview_protocol::definitions::slices::{EVERYONE, READERS, STREAMS};

use super::guard::GuardedViews;
use super::{CompactionError, CompactionRules, GroupFilter};
use crate::platform::clock;
use crate::slices::closing::pair_of;
use crate::slices::{ALL_USERS, matches, name_of};
use crate::views::is_local;

/// The state of the old log's views at one position.
#[derive(Debug)]
pub(super) struct ViewSurvey {
    pub(super) head: Position,
    pub(super) guarded: GuardedViews,
    pub(super) quarantined: BTreeSet<u64>,
    /// The streams that stay although they match `drop`.
    pub(super) in_use: HashSet<String>,
    /// The streams that `GroupFilter::Only` keeps, or that `GroupFilter::Without` leaves out.
    pub(super) of_groups: HashSet<String>,
    /// With `GroupFilter::Only`, the streams that no other group reads.
    pub(super) exclusive: HashSet<String>,
}

impl ViewSurvey {
    pub(super) fn of(
        engine: &mut Engine,
        rules: &CompactionRules,
        reaction_views: &[String],
    ) -> Result<Self, CompactionError> {
        let selected =
            rules.keep.as_ref().map(|query| selected_streams(engine, query)).transpose()?;
        let names: Vec<&str> = engine.views().map(View::name).collect();
        if let Some(unknown) = rules.may_change.iter().find(|name| !names.contains(&name.as_str()))
        {
            let known = names.join("`, `");
            return Err(CompactionError::Options(format!(
                "there is no view `{unknown}`, there are `{known}`"
            )));
        }
        let basis = engine.basis(&names);
        if let Some(view) = basis.failed() {
            return Err(CompactionError::ViewsUnknown(format!("`{view}` has outgrown its budget")));
        }
        let of_groups = match &rules.groups {
            Some(groups) => {
                streams_of_groups(engine, groups, selected.clone().unwrap_or_default())?
            }
            None => HashSet::new(),
        };
        let exclusive = match rules.groups.clone() {
            Some(GroupFilter::Only(names)) => {
                streams_of_groups(engine, &GroupFilter::Without(names), HashSet::new())?
            }
            _ => HashSet::new(),
        };
        Ok(Self {
            head: engine.head(),
            guarded: GuardedViews::of(engine, rules, reaction_views),
            quarantined: basis
                .quarantine()
                .flat_map(|(_, events)| events)
                .map(|it| it.get())
                .collect(),
            in_use: selected.unwrap_or_else(|| streams_with_rows(engine, &rules.drop)),
            of_groups,
            exclusive,
        })
    }
}

/// Returns the streams that a query selects. It is refused if it may have missed one.
fn selected_streams(engine: &mut Engine, query: &str) -> Result<HashSet<String>, CompactionError> {
    let found = engine.find(&Selection::select(query), Some(clock::now()))?;
    let refused = |problem| CompactionError::Options(format!("the query of `keep`: {problem}"));
    if found.columns.names().len() != 1 {
        return Err(refused(format!(
            "expected one column with streams, found {}",
            found.columns.names().len()
        )));
    }
    if !found.errors.is_empty() || found.left_out.is_some() {
        return Err(refused("some of its rows cannot be computed".into()));
    }
    let cells =
        found.rows.iter().flat_map(|row| row.iter()).filter(|cell| !matches!(cell, Value::Null));
    let stream = |cell| {
        name_of(cell)
            .ok_or_else(|| refused(format!("expected the name of a stream, found `{cell}`")))
    };
    cells.map(stream).collect()
}

/// Returns the streams that match a pattern, and have a row in a local view.
fn streams_with_rows(engine: &Engine, patterns: &[String]) -> HashSet<String> {
    let mut streams = HashSet::new();
    for (name, definition) in &engine.definitions().views {
        if let ViewDefinition::Table(table) = definition
            && is_local(engine, name)
            && let Some(column) = table.key.iter().position(|part| part.trim() == "subject")
            && let Some(view) = engine.view(name).filter(|_| !patterns.is_empty())
        {
            let names = view.sample(usize::MAX).filter_map(|row| name_of(row.get(column)?));
            streams.extend(names.filter(|name| matches(patterns, name)));
        }
    }
    streams
}

/// Returns [`ViewSurvey::of_groups`]. A stream that both sides read stays on both, as do those that are `wanted`.
fn streams_of_groups(
    engine: &Engine,
    groups: &GroupFilter,
    mut wanted: HashSet<String>,
) -> Result<HashSet<String>, CompactionError> {
    let pairs = |relation| {
        let rows = engine.view(relation).into_iter().flat_map(|view| view.sample(usize::MAX));
        rows.filter_map(|row| pair_of(&row))
    };
    if let Some(name) =
        groups.names().iter().find(|name| pairs(STREAMS).all(|(_, group)| group != **name))
    {
        return Err(CompactionError::Options(format!(
            "`{STREAMS}` has no stream of the group `{name}`"
        )));
    }
    for (stream, group) in [STREAMS, READERS, EVERYONE].into_iter().flat_map(pairs) {
        if group == ALL_USERS || groups.keeps(&group) {
            wanted.insert(stream);
        }
    }
    Ok(match groups {
        GroupFilter::Only(_) => wanted,
        GroupFilter::Without(_) => {
            pairs(STREAMS).map(|(stream, _)| stream).filter(|it| !wanted.contains(it)).collect()
        }
    })
}
