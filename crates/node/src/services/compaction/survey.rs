//! Reads from the views which streams and events are still in use.

use std::collections::{BTreeSet, HashSet};

use everview_core::{Engine, Position, View, ViewDefinition};
use everview_sync::definitions::slices::{EVERYONE, READERS, STREAMS};

use super::keep::KeepQuery;
use super::{CompactionError, CompactionRules, GroupFilter};
use crate::slices::closing::pair_of;
use crate::slices::{ALL_USERS, matches, name_of};
use crate::views::is_local;

/// The state of the old log's views at one position.
#[derive(Debug)]
pub(super) struct ViewSurvey {
    pub(super) head: Position,
    pub(super) keep: Option<KeepQuery>,
    /// True if `keep` has rows, so that one of them has to name a stream of the log.
    pub(super) has_kept_rows: bool,
    /// The views that need Rust code which this program lacks.
    pub(super) absent: Vec<String>,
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
    ) -> Result<Self, CompactionError> {
        let keep = rules.keep.as_ref().map(|query| KeepQuery::open(engine, query)).transpose()?;
        let selected = keep.as_ref().map(|keep| keep.poll(engine)).transpose()?;
        let has_kept_rows = selected.as_ref().is_some_and(|it| it.has_rows);
        let selected = selected.map(|it| it.names);
        let absent = engine.absent_views().to_vec();
        let names: Vec<&str> = engine.views().map(View::name).collect();
        if let Some(unknown) = rules
            .may_change
            .iter()
            .find(|name| !names.contains(&name.as_str()) && !absent.contains(name))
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
            keep,
            has_kept_rows,
            absent,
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

/// Returns the streams that match `drop`, and that some other views would keep.
pub(super) fn streams_in_use(engine: &mut Engine, rules: &CompactionRules) -> HashSet<String> {
    let kept = rules.keep.as_ref().map(|query| KeepQuery::open(engine, query)?.poll(engine));
    match kept {
        Some(Ok(kept)) => kept.names.into_iter().filter(|it| matches(&rules.drop, it)).collect(),
        // The query may have been written for later views. Any row then counts.
        None | Some(Err(_)) => streams_with_rows(engine, &rules.drop),
    }
}

/// Returns the streams that match a pattern, and have a row in a local view.
fn streams_with_rows(engine: &Engine, patterns: &[String]) -> HashSet<String> {
    let mut streams = HashSet::new();
    for (name, definition) in &engine.definitions().views {
        if let ViewDefinition::Table(table) = definition
            && is_local(engine, name)
            && let Some(part) = table.key.iter().position(|part| part.trim() == "subject")
            && let Some(view) = engine.view(name).filter(|_| !patterns.is_empty())
        {
            // A column that is called `subject` may have been set to anything.
            let names = view.keyed(0, usize::MAX).filter_map(|(key, _)| name_of(key.get(part)?));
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
