//! Tries the commands of a group in the views, before the group is written.
//!
//! One trial for all of them costs a single wait for the thread of the views. If one is refused, the
//! group ends before it. The later ones are decided again, since they may rest on its events.

mod broken;
mod verdict;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use everview_core::Definitions;
use everview_core::command::CommandBus;
use everview_sync::definitions::ParsedDefinitions;
use tokio::sync::watch;

use super::commit_batch::{CommitBatch, Savepoint};
use super::{DispatchRequest, WriteError, WriterJob, WriterThread};
use crate::log::EventLog;
use crate::log::program::CodeOutline;
use crate::views::{AdmissionTicket, Reliant, relied_views};
pub use broken::BrokenView;
use verdict::{TenantSlice, TrialCase, TrialVerdict, TriedCommand};

/// How long a trial that has begun may take: in a cluster, whose lease lasts 1.5 s, and alone.
pub(super) const SHARED_TRIAL_TIME: Duration = Duration::from_millis(500);
pub(super) const OWN_TRIAL_TIME: Duration = Duration::from_secs(5);

/// The views that no command may break: all table views, and the derived ones that something relies on.
pub(super) struct CriticalViews {
    definitions: Arc<Definitions>,
    rust_code: watch::Receiver<CodeOutline>,
    /// The view of each reaction.
    pub(super) of_reactions: Arc<[String]>,
    /// The views that slices and reactions read.
    of_definitions: Vec<String>,
    /// These, and those that deciders list.
    names: BTreeSet<String>,
    /// The types of events that none of them reads. Their commands never wait for the views.
    unread_types: BTreeSet<String>,
}

/// A request in a group that was not tried yet.
pub(super) struct UntriedWrite {
    /// Its number in the group.
    pub(super) request: usize,
    pub(super) start: Savepoint,
    /// None for an append.
    pub(super) dispatch: Option<Arc<DispatchRequest>>,
    /// None if the sender is not limited.
    pub(super) ticket: Option<Arc<AdmissionTicket>>,
}

impl CriticalViews {
    pub(super) fn new(rust_code: watch::Receiver<CodeOutline>) -> Self {
        Self {
            definitions: Arc::default(),
            rust_code,
            of_reactions: Arc::default(),
            of_definitions: Vec::new(),
            names: BTreeSet::new(),
            unread_types: BTreeSet::new(),
        }
    }

    pub(super) fn define(&mut self, parsed: &ParsedDefinitions) {
        self.of_reactions = parsed.reactions.iter().map(|it| it.view.clone()).collect();
        // An error in a derived view that others only read must not refuse commands.
        let critical = relied_views(parsed).filter(|(reliant, _)| match reliant {
            Reliant::Permissions | Reliant::Reaction(_) => true,
            Reliant::Groups | Reliant::Visitors => false,
        });
        self.of_definitions = critical.map(|(_, view)| view.into()).collect();
        self.definitions = parsed.views.clone().into();
        self.unread_types.clear();
    }

    /// Returns true if there are any.
    pub(super) fn exist(&self) -> bool {
        !self.definitions.views.is_empty() || self.rust_code.borrow().has_views()
    }

    fn update(&mut self, bus: &CommandBus) {
        if self.rust_code.borrow_and_update().has_changed() {
            self.unread_types.clear();
        }
        let names = self.of_definitions.iter().map(String::as_str).chain(bus.critical_views());
        let names: BTreeSet<_> = names.collect();
        if !self.names.iter().eq(&names) {
            self.names = names.into_iter().map(String::from).collect();
            self.unread_types.clear();
        }
    }
}

impl<L: AsMut<dyn EventLog>> WriterThread<L> {
    /// Puts the commands among some new requests first, and then the limited appends, so that each kind
    /// needs one trial.
    pub(super) fn sort_for_trial<T>(&self, requests: &mut [T], job_of: impl Fn(&T) -> &WriterJob) {
        let is_limited = |request: &T| match job_of(request) {
            WriterJob::Command(command, _) => command.dispatch.ticket.is_some(),
            other => matches!(other, WriterJob::LimitedAppend(..)),
        };
        if 1 < requests.len() && (self.critical.exist() || requests.iter().any(is_limited)) {
            requests.sort_by_key(|request| match job_of(request) {
                WriterJob::Command(..) => 0,
                WriterJob::LimitedAppend(..) => 1,
                _ => 2,
            });
        }
    }

    /// Tries the last requests of a group, before anything else is added to it. Returns the errors of those
    /// that were taken out of it, by their numbers.
    pub(super) fn try_writes(
        &mut self,
        group: &mut CommitBatch,
        time: Duration,
    ) -> BTreeMap<usize, WriteError> {
        let writes = std::mem::take(&mut group.untried);
        let start = Instant::now();
        let mut refusals = BTreeMap::new();
        let mut admitted = &writes[..];
        // Admission comes first, since commands are tried in the engine that serves reads.
        if let Some((index, error)) = self.first_unadmitted(group, &writes, time) {
            group.roll_back(writes[index].start);
            refusals.insert(index, error);
            admitted = &writes[..index];
        }
        if admitted.iter().any(|write| write.dispatch.is_some()) && self.critical.exist() {
            let broken = self.refusals(group, admitted, time.saturating_sub(start.elapsed()));
            // Without those commands, the views may have room for the write that was not admitted.
            if !broken.is_empty() {
                refusals = broken;
            }
        }
        let Some(&first) = refusals.keys().next() else { return BTreeMap::new() };
        group.roll_back(writes[first].start);
        self.rules.forget_unwritten(&self.bus);
        let mut errors = BTreeMap::new();
        for (index, write) in writes.iter().enumerate().skip(first) {
            let error = refusals.remove(&index).unwrap_or(WriteError::ViewsLate);
            if let (WriteError::ForeignGroup { .. }, Some(dispatch)) = (&error, &write.dispatch) {
                super::permissions::remember_refusal(group, &dispatch.command);
            }
            errors.insert(write.request, error);
        }
        errors
    }

    /// Returns the errors of commands, by their indexes.
    fn refusals(
        &mut self,
        group: &CommitBatch,
        commands: &[UntriedWrite],
        time: Duration,
    ) -> BTreeMap<usize, WriteError> {
        self.critical.update(&self.bus);
        let events_of = |index: usize| {
            group.between(commands[index].start, commands.get(index + 1).map(|it| it.start))
        };
        let is_read = |index: &usize| {
            events_of(*index)
                .iter()
                .any(|it| !self.critical.unread_types.contains(&it.event.event_type))
        };
        let Some(first_read) = (0..commands.len()).find(is_read) else { return BTreeMap::new() };
        let tried = commands.iter().enumerate().filter_map(|(index, write)| {
            let dispatch = write.dispatch.as_ref()?;
            Some(TriedCommand {
                events: events_of(index).iter().map(|it| (it.event.clone(), it.version)).collect(),
                tenant: self.tenant_of(dispatch),
                dispatch: Arc::clone(dispatch),
            })
        });
        let case = TrialCase {
            after: group.after,
            views: self.critical.names.clone(),
            definitions: Arc::clone(&self.critical.definitions),
            commands: tried.collect(),
        };
        let verdict = self.views.ask(time, move |engine, _| case.judge(engine)).ok().flatten();
        let Some(TrialVerdict { refusals, unread_types }) = verdict else {
            return [(first_read, WriteError::ViewsLate)].into();
        };
        self.critical.unread_types.extend(unread_types);
        refusals
    }

    /// Returns the sender of a command that may put streams only into their own groups.
    fn tenant_of(
        &self,
        DispatchRequest { command, slice, .. }: &DispatchRequest,
    ) -> Option<TenantSlice> {
        slice.clone().filter(|_| !self.bus.crosses_groups(&command.command_type)).map(TenantSlice)
    }
}
