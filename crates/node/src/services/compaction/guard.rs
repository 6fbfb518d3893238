//! Compares the views of the old log with those of the new one.
//!
//! An operator may let a view change. But a view of permissions may then only lose rows, since a new one would bring
//! back a right. So may the view of a reaction, whose jobs would otherwise find other rows under their keys.

use std::collections::{BTreeMap, BTreeSet};

use everview_core::{Digest, Engine, Value, View};
use everview_protocol::definitions::slices::{EVERYONE, MEMBERS, READERS, STREAMS};

use super::{CompactionError, CompactionRules, GroupFilter};
use crate::reads::group_column;
use crate::slices::closing::RELATIONS;
use crate::slices::name_of;

#[derive(Debug)]
pub(super) struct GuardedViews {
    /// For each view that is compared, the digest of its rows and the number of its quarantined events.
    states: BTreeMap<String, (Digest, usize)>,
    /// For each view that may only lose rows, the digest of each row.
    rows: BTreeMap<String, BTreeSet<u128>>,
}

impl GuardedViews {
    /// With groups, only what the users of the remaining ones can read has to stay.
    pub(super) fn of(engine: &Engine, rules: &CompactionRules, reaction_views: &[String]) -> Self {
        let mut guarded = Self { states: BTreeMap::new(), rows: BTreeMap::new() };
        for view in engine.views() {
            let name = view.name().to_owned();
            let state = match &rules.groups {
                Some(groups) => digest_of_groups(engine, view, groups).map(|digest| (digest, 0)),
                None => Some((view.digest(), engine.quarantined(&name))),
            };
            guarded.states.extend(state.map(|state| (name.clone(), state)));
            let may_change = rules.may_change.contains(&name);
            if reaction_views.contains(&name) && (may_change || rules.groups.is_some()) {
                let rows =
                    view.keyed(0, usize::MAX).map(|(key, row)| digest_of(&[key, row].concat()));
                guarded.rows.insert(name, rows.map(Digest::to_u128).collect());
            } else if RELATIONS.contains(&view.name()) && may_change {
                let rows = view.sample(usize::MAX).map(|row| digest_of(&row).to_u128());
                guarded.rows.insert(name, rows.collect());
            }
        }
        guarded
    }

    /// Returns the names of the views that differ, if all of them may.
    pub(super) fn compare(
        &self,
        new: &Self,
        may_change: &[String],
    ) -> Result<Vec<String>, CompactionError> {
        let changed = self.states.iter().filter(|(name, old)| new.states.get(*name) != Some(old));
        let (allowed, refused): (Vec<_>, Vec<_>) =
            changed.map(|(name, _)| name.clone()).partition(|name| may_change.contains(name));
        if !refused.is_empty() {
            return Err(CompactionError::ViewsWouldChange(refused));
        }
        let grown = new
            .rows
            .iter()
            .filter(|(name, new)| self.rows.get(*name).is_none_or(|old| !new.is_subset(old)));
        let grown: Vec<_> = grown.map(|(name, _)| name.clone()).collect();
        if grown.is_empty() { Ok(allowed) } else { Err(CompactionError::ViewsWouldGainRows(grown)) }
    }
}

fn digest_of(cells: &[Value]) -> Digest {
    let mut text = String::new();
    for cell in cells {
        cell.write_json(false, &mut text);
        text.push(',');
    }
    Digest::of(text.as_bytes())
}

/// Returns a digest of the rows of the remaining groups, or none if the rows of the view have no groups.
fn digest_of_groups(engine: &Engine, view: View<'_>, groups: &GroupFilter) -> Option<Digest> {
    let column = match view.name() {
        EVERYONE => return Some(view.digest()),
        STREAMS | MEMBERS | READERS => 1,
        name => {
            view.columns().iter().position(|column| Some(column) == group_column(engine, name))?
        }
    };
    let is_kept =
        |row: &[Value]| row.get(column).and_then(name_of).is_some_and(|group| groups.keeps(&group));
    let rows = view.sample(usize::MAX).filter(|row| is_kept(row));
    Some(rows.map(|row| digest_of(&row)).fold(Digest::default(), Digest::with))
}
