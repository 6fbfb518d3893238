//! Compares the views of the old log with those of the new one.
//!
//! An operator may let a view change. But a view of permissions may then only lose rows, since a new one would bring
//! back a right. So may the view of a reaction, whose jobs would otherwise find other rows under their keys.
//! A public view may not gain rows, unless they move up under a `LIMIT` that has cut some off.
//!
//! A move of tenants is meant to take rows away, so there a view needs no permission for that alone.

use std::collections::BTreeSet;

use everview_core::{Digest, Engine, Key, Position, Value, View};
use everview_protocol::release::{ChangedRow, Comparison, ViewChange};
use everview_sync::definitions::slices::{EVERYONE, MEMBERS, READERS, STREAMS, groups_of};
use everview_sync::definitions::{ParsedDefinitions, ViewRole};

use super::{CompactionError, CompactionRules, GroupFilter};
use crate::reads::group_column;
use crate::slices::name_of;
use crate::views::{Reliant, relied_views};

/// The number of rows that the lines about a view show.
const MAX_EXAMPLES: usize = 3;

/// The rules by which two engines with the same events, apart from the dropped ones, may differ.
pub(super) struct ViewGuard<'a> {
    pub(super) rules: &'a CompactionRules,
    pub(super) definitions: &'a ParsedDefinitions,
}

/// The result of a comparison of all rows.
#[derive(Debug, Clone)]
pub(super) struct AcceptedChanges {
    pub(super) views: Vec<ViewChange>,
    pub(super) grown_public_views: Vec<String>,
    /// The positions of the old log and of the new one at which they were compared.
    at: [Position; 2],
}

impl ViewGuard<'_> {
    /// Returns the views that differ, if all of them may.
    pub(super) fn compare(
        &self,
        old: &Engine,
        new: &Engine,
    ) -> Result<AcceptedChanges, CompactionError> {
        let mut views = Comparison::new(old, new).views(old, new);
        views.retain(|view| differs(old, new, &view.name));
        views.sort_by(|one, other| one.name.cmp(&other.name));
        let those = |is_refused: &dyn Fn(&ViewChange) -> bool| -> Vec<_> {
            views.iter().filter(|view| is_refused(view)).cloned().collect()
        };
        let changed = those(&|view| !self.may_change(old, new, view));
        if !changed.is_empty() {
            return Err(CompactionError::ViewsWouldChange(changed));
        }
        let grown = those(&|view| self.gains_rows(old, new, view));
        if !grown.is_empty() {
            return Err(CompactionError::ViewsWouldGainRows(grown));
        }
        let revealing = those(&|view| {
            relied_views(self.definitions).any(|it| it == (Reliant::Visitors, &*view.name))
                && reveals_rows(old, new, view)
        });
        let grown_public_views = revealing.into_iter().map(|view| view.name).collect();
        Ok(AcceptedChanges { views, grown_public_views, at: [old.position(), new.position()] })
    }

    /// Refuses views that cannot be compared, since they need Rust code, unless they may change in any way.
    pub(super) fn check_absent(&self, absent: &[String]) -> Result<(), CompactionError> {
        let is_free = |name: &String| {
            self.rules.may_change.contains(name)
                && relied_views(self.definitions).all(|(_, view)| view != name)
        };
        let unchecked: Vec<_> = absent.iter().filter(|name| !is_free(name)).cloned().collect();
        if unchecked.is_empty() { Ok(()) } else { Err(CompactionError::ViewsInRust(unchecked)) }
    }

    /// Does what [`ViewGuard::compare`] does after further events. It compares all rows again only if these give a reason.
    pub(super) fn compare_again(
        &self,
        old: &mut Engine,
        new: &mut Engine,
        earlier: AcceptedChanges,
    ) -> Result<AcceptedChanges, CompactionError> {
        let was_changed = |name: &str| earlier.views.iter().any(|view| view.name == name);
        // In a move, any event may change a row of a view that has only lost rows so far.
        let mut is_settled = self.rules.groups.is_none()
            && old.views().map(View::name).all(|it| differs(old, new, it) == was_changed(it));
        for (_, view) in relied_views(self.definitions).filter(|(_, view)| was_changed(view)) {
            is_settled = is_settled && keeps_changed_rows(old, new, view, earlier.at) == Some(true);
        }
        if is_settled { Ok(earlier) } else { self.compare(old, new) }
    }

    /// With groups, the rows of the remaining ones have to stay as they are. A view without groups may only lose rows.
    fn may_change(&self, old: &Engine, new: &Engine, change: &ViewChange) -> bool {
        let name = &*change.name;
        self.rules.may_change.iter().any(|it| it == name || groups_of(it) == name)
            || self.rules.groups.as_ref().is_some_and(|groups| {
                let digest = |engine: &Engine| digest_of_groups(engine, engine.view(name)?, groups);
                match digest(old) {
                    Some(before) => digest(new) == Some(before),
                    // The parts of permissions count through the relations that they make up.
                    None if ViewRole::of(name) != ViewRole::Declared => true,
                    None => change.added + change.changed == 0,
                }
            })
    }

    fn gains_rows(&self, old: &Engine, new: &Engine, change: &ViewChange) -> bool {
        let name = &*change.name;
        let is_named = self.rules.may_change.contains(&change.name);
        let mut reliants = relied_views(self.definitions).filter(|(_, view)| *view == name);
        0 < change.added + change.changed
            && reliants.any(|(reliant, _)| match reliant {
                Reliant::Reaction(_) => true,
                Reliant::Permissions => is_named && has_other_values(old, new, name),
                Reliant::Visitors => {
                    self.rules.groups.is_none()
                        && reveals_rows(old, new, change)
                        && !old.lineage().is_cut(name)
                }
                Reliant::Groups => false,
            })
    }
}

fn reveals_rows(old: &Engine, new: &Engine, change: &ViewChange) -> bool {
    0 < change.added && has_other_values(old, new, &change.name)
}

/// Compares rows without their keys. These may be positions, which say nothing about what a row grants.
fn has_other_values(old: &Engine, new: &Engine, name: &str) -> bool {
    let rows = |engine: &Engine| -> BTreeSet<_> {
        let rows = engine.view(name).into_iter().flat_map(|view| view.sample(usize::MAX));
        rows.map(|row| digest_of(&row).to_u128()).collect()
    };
    !rows(new).is_subset(&rows(old))
}

/// Returns true if a view has other rows, or another number of quarantined events.
fn differs(old: &Engine, new: &Engine, name: &str) -> bool {
    let state = |engine: &Engine| {
        let basis = engine.basis(&[name]);
        let own = basis.quarantine().filter(|(view, _)| *view == name);
        let quarantined: usize =
            own.map(|(_, all)| all.partition_point(|at| *at <= engine.position())).sum();
        (engine.view(name).map(View::digest), quarantined)
    };
    state(old) != state(new)
}

/// Returns true if the old engine also has each row of the new one that either has changed since some positions.
/// Returns none if they have forgotten these changes.
fn keeps_changed_rows(
    old: &mut Engine,
    new: &mut Engine,
    view: &str,
    since: [Position; 2],
) -> Option<bool> {
    let mut keys: Vec<Key> = Vec::new();
    for (engine, since) in [&mut *old, &mut *new].into_iter().zip(since) {
        (engine.log().base() <= since).then_some(())?;
        let diff = engine.diff(view, since, engine.position()).ok()?;
        keys.extend(diff.deltas.into_iter().map(|delta| delta.key));
    }
    let (old, new) = old.view(view).zip(new.view(view))?;
    Some(keys.iter().all(|key| new.get(key).is_none_or(|row| old.get(key) == Some(row))))
}

/// Returns lines about a view for an operator: the numbers of its rows that differ, and the first of them.
pub fn describe_change(view: &ViewChange) -> Vec<String> {
    let ViewChange { name, rows_before, removed, changed, added, rows, .. } = view;
    let counts = format!(
        "`{name}`: of {rows_before} rows, {removed} go and {changed} change; {added} are new"
    );
    let example = |row: &ChangedRow| {
        let text = |cell: &Option<String>| cell.clone().unwrap_or_else(|| "NULL".into());
        let cells = row.cells.iter().map(|cell| match (row.is_added, row.is_removed) {
            (true, _) => format!("{} {}", cell.column, text(&cell.after)),
            (_, true) => format!("{} {}", cell.column, text(&cell.before)),
            _ => format!("{} {} → {}", cell.column, text(&cell.before), text(&cell.after)),
        });
        let fate = if row.is_added {
            "is new"
        } else if row.is_removed {
            "goes"
        } else {
            "changes"
        };
        [format!("  {} {fate}", row.key)].into_iter().chain(cells).collect::<Vec<_>>().join(", ")
    };
    // A row that changes or comes is the surprise, since a compaction is meant to remove rows.
    let mut examples: Vec<_> = rows.iter().collect();
    examples.sort_by_key(|row| row.is_removed);
    [counts].into_iter().chain(examples.into_iter().take(MAX_EXAMPLES).map(example)).collect()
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
