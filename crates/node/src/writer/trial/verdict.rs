//! The part of a trial that runs on the thread of the views.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use everview_core::command::DispatchError;
use everview_core::{Definitions, Engine, NewEvent, Position, Trial};
use everview_sync::definitions::slices::{EVERYONE, MEMBERS, READERS, STREAMS};

use super::BrokenView;
use crate::platform::logging;
use crate::slices::closing::{StalePermission, pair_of};
use crate::slices::{Slice, is_personal};
use crate::writer::{DispatchRequest, WriteError};

/// The relations that bring a stream into the slices of a group.
const PLACES: [&str; 3] = [STREAMS, READERS, EVERYONE];

/// The commands of a group, which follows the event at `after`.
pub(super) struct TrialCase {
    pub(super) after: Position,
    pub(super) views: BTreeSet<String>,
    /// The definitions with whose rules they were decided.
    pub(super) definitions: Arc<Definitions>,
    pub(super) commands: Vec<TriedCommand>,
}

pub(super) struct TriedCommand {
    pub(super) dispatch: Arc<DispatchRequest>,
    /// Its events, each with its version.
    pub(super) events: Vec<(NewEvent, u64)>,
    pub(super) tenant: Option<TenantSlice>,
}

/// The slice of a user who may put streams only into their own groups.
pub(super) struct TenantSlice(pub(super) Slice);

pub(super) struct TrialVerdict {
    /// The errors of commands, by their indexes.
    pub(super) refusals: BTreeMap<usize, WriteError>,
    /// The types of their events that no view could refuse.
    pub(super) unread_types: Vec<String>,
}

impl TrialCase {
    /// Returns none if the views cannot tell yet.
    pub(super) fn judge(&self, engine: &mut Engine) -> Option<TrialVerdict> {
        if engine.head() != self.after {
            return None;
        }
        let is_current = *engine.definitions() == *self.definitions;
        let views: Vec<_> = self.views.iter().map(String::as_str).collect();
        let unknown = views.iter().find(|view| engine.view(view).is_none());
        if let Some(view) = unknown.filter(|_| is_current) {
            logging::warn!("the rules list `{view}` as critical, and there is no such view");
        }
        let events = self.commands.iter().flat_map(|command| &command.events);
        let mut types: BTreeSet<_> = events.map(|(event, _)| &event.event_type).collect();
        types.retain(|name| is_current && unknown.is_none() && !engine.may_refuse(name, &views));
        let unread_types = types.into_iter().cloned().collect();
        let mut refusals = self.refusals(&mut engine.trial(&views)?);
        // In a cluster, new rules decide before every node has built their views. The old ones may refuse
        // too much, and cannot tell the group that a stream will have.
        if !is_current {
            let is_same = self.has_same_views(engine, &views);
            for error in refusals.values_mut() {
                let is_certain = match error {
                    WriteError::BreaksView(broken) => self.has_same_views(engine, &[&broken.view]),
                    _ => true,
                };
                if !(is_same && is_certain) {
                    *error = WriteError::ViewsLate;
                }
            }
            let of_tenant = self.commands.iter().position(|it| !is_same && it.tenant.is_some());
            refusals.extend(of_tenant.map(|index| (index, WriteError::ViewsLate)));
        }
        Some(TrialVerdict { refusals, unread_types })
    }

    /// Returns true if an engine with other definitions has the same views of these names, with the same inputs.
    fn has_same_views(&self, engine: &Engine, views: &[&str]) -> bool {
        let known = engine.definitions();
        let basis = engine.basis(views);
        let mut names = basis.names().chain(views.iter().copied());
        let mut unique =
            known.indexes.iter().filter(|it| it.is_unique && views.contains(&&*it.view));
        known.upcasters == self.definitions.upcasters
            && names.all(|name| known.view(name) == self.definitions.view(name))
            && unique.all(|index| self.definitions.indexes.contains(index))
    }

    fn refusals(&self, trial: &mut Trial<'_>) -> BTreeMap<usize, WriteError> {
        let mut refusals = BTreeMap::new();
        // The commands after a refused one are tried too, each without the others. Otherwise many
        // refusals would need a group each.
        let mut unwritten_streams = BTreeSet::new();
        for (index, command) in self.commands.iter().enumerate() {
            let streams = command.events.iter().map(|(event, _)| &event.subject);
            let mut read = streams.clone().chain([&command.dispatch.command.stream]);
            if !command.events.is_empty() && !read.any(|stream| unwritten_streams.contains(stream))
            {
                refusals.extend(self.check(command, trial).err().map(|error| (index, error)));
                if !refusals.is_empty() {
                    trial.undo();
                }
            }
            if !refusals.is_empty() {
                unwritten_streams.extend(streams);
            }
        }
        refusals
    }

    fn check(&self, command: &TriedCommand, trial: &mut Trial<'_>) -> Result<(), WriteError> {
        let TriedCommand { dispatch, events, tenant } = command;
        let held = tenant.as_ref().map_or_default(|_| held_places(trial));
        let breakage =
            trial.fold(events, dispatch.command.identity()).map_err(DispatchError::from)?;
        if let Some(breakage) = breakage {
            return Err(WriteError::BreaksView(
                BrokenView::new(breakage, events, &self.definitions).into(),
            ));
        }
        tenant.as_ref().map_or(Ok(()), |tenant| tenant.check(trial, &held))
    }
}

impl TenantSlice {
    /// Returns an error if the last command has put a stream into a group that the user lacks now, or has
    /// shared it with one. `held` are the [`held_places`] before it.
    fn check(&self, trial: &Trial<'_>, held: &BTreeSet<StalePermission>) -> Result<(), WriteError> {
        let changes = PLACES.into_iter().flat_map(|it| net_changes(trial, it));
        let mut placed: Vec<_> =
            changes.filter_map(|(pair, count)| (0 < count).then_some(pair)).collect();
        for StalePermission { name, group, .. } in held_places(trial).difference(held).cloned() {
            let stream = name.unwrap_or_default();
            let Some(group) = group else { return Err(WriteError::SliceClosed(stream)) };
            placed.push((stream, group));
        }
        if placed.is_empty() {
            return Ok(());
        }
        // An earlier command of the group that could change members would have ended the group.
        let mut groups = self.0.groups();
        let scope = &self.0.scope;
        let mut memberships = net_changes(trial, MEMBERS);
        memberships
            .retain(|(user, group), _| Some(user) == scope.user.as_ref() && !is_personal(group));
        let mut left = BTreeSet::new();
        for ((_, group), count) in memberships {
            let rows = i64::try_from(self.0.member_rows(&group)).unwrap_or(i64::MAX);
            if 0 < count {
                groups.insert(group);
            } else if count < 0 && rows <= -count && !scope.groups.contains(&group) {
                groups.remove(&group);
                left.insert(group);
            }
        }
        // A refusal is for good, so a membership that is only closed makes the command wait instead.
        let mut closed = None;
        for (stream, group) in placed.into_iter().filter(|(_, group)| !groups.contains(group)) {
            if left.contains(&group) || !self.0.may_have_group(&group) {
                return Err(WriteError::ForeignGroup { stream, group });
            }
            closed = Some(WriteError::SliceClosed(stream));
        }
        closed.map_or(Ok(()), Err)
    }
}

/// Returns by how many rows the last command has changed each pair of names in a relation.
fn net_changes(trial: &Trial<'_>, relation: &str) -> BTreeMap<(String, String), i64> {
    let mut counts = BTreeMap::new();
    for (pair, sign) in
        trial.changes(relation).filter_map(|(row, sign)| Some((pair_of(&row)?, sign)))
    {
        *counts.entry(pair).or_default() += sign;
    }
    counts
}

/// Returns the groups that streams may get from events which wait behind quarantined ones.
fn held_places(trial: &Trial<'_>) -> BTreeSet<StalePermission> {
    let of_relation = |relation| {
        let missing = trial.stale_rows(relation).into_iter().filter(|row| row.is_missing);
        missing.filter_map(move |row| StalePermission::of(relation, &row))
    };
    PLACES.into_iter().flat_map(of_relation).collect()
}
