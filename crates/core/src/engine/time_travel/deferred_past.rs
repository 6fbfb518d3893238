//! Long loads: the rows come first, and the way back to earlier positions is built afterwards.
//!
//! To go back, an engine needs the history of each table and checkpoints of all views. Writing them, and updating
//! the derived views at each checkpoint, is a third of the work of folding. Many programs never go back, and the
//! others want to show rows first. So a long load folds only the tables, and leaves a [`DeferredPast`].
//!
//! ```text
//!  ── has its history ──┬── no history yet ──────────┬── recent history ──┐
//!                       └► the second fold           end                head
//! ```
//!
//! The last events of a load get their history as usual, because a follower rewinds these and a page shows what
//! they changed. The others are folded a second time, in [steps](Engine::build_past) or when something needs them.
//! A step works in the views themselves: it takes them to where the last step ended, folds on, and puts them back,
//! like a [scoped seek](super::scoped_seek). Rows therefore keep their slots, and subscriptions
//! notice nothing.
//!
//! Invariant: the second fold must see the same events and definitions as the first. Whatever reads a history
//! before `end`, changes these events or replaces the views calls [`Engine::require_past`] first.

use alloc::boxed::Box;
use alloc::vec::Vec;
use core::mem::{replace, swap};

use super::checkpoint::ViewCheckpoint;
use crate::engine::{
    Checkpoints, Engine, FoldStrategy, Quarantine, RetentionSweep, Timeline, ViewSet, ViewState,
};
use crate::table::{TableJournal, UndoHistory};
use crate::{Log, Position};

/// The recent events of a load are this share of [`Limits::checkpoint_events`](crate::Limits::checkpoint_events).
const RECENT_SHARE: u32 = 8;

/// The events of a long load that have no history yet, and the state of their second fold.
#[derive(Debug, Clone)]
pub(crate) struct DeferredPast {
    /// The last of these events.
    end: Position,
    timeline: Timeline,
    /// The rows of each view where the second fold has got to.
    rows: Vec<ViewCheckpoint>,
    /// Everything else that folding writes, as it was there. During a step, the views have it.
    journals: Vec<(TableJournal, Quarantine)>,
    retention_sweep: RetentionSweep,
    pub(crate) checkpoints: Checkpoints,
    /// It is [`ViewSet::build_past`]. A program that loads nothing does not link that.
    build: fn(&mut ViewSet, &Log, u64),
}

impl Engine {
    /// Builds the way back to earlier positions for up to this many events of a long load. Returns true if none
    /// are left.
    ///
    /// When [`Engine::read`] or [`Engine::read_stored`] bring more than 8,192 events at once, they fold all but the
    /// last 4,096 without their history. The first call that needs it, such as [`Engine::seek`] or [`Engine::why`],
    /// folds these events again. Results are the same either way. A program that is idle can spare its user that wait:
    ///
    /// ```
    /// # let mut engine = everview_core::Engine::default();
    /// while !engine.build_past(10_000) {
    ///     // Other work goes here, also with the engine.
    /// }
    /// ```
    ///
    /// It also returns true if spilled data cannot be read back, see [`Engine::failure`].
    #[doc(hidden)]
    pub fn build_past(&mut self, events: usize) -> bool {
        if let Some(build) = self.views.deferred.as_ref().map(|deferred| deferred.build)
            && 0 < events
        {
            self.settle();
            build(&mut self.views, &self.log, events as u64);
        }
        self.views.deferred.is_none() || self.failure().is_some()
    }

    /// Makes sure that the views can go back to a position.
    pub(crate) fn require_past(&mut self, earliest: Position) {
        if self.views.deferred.as_ref().is_some_and(|deferred| earliest < deferred.end) {
            self.build_past(usize::MAX);
        }
    }

    /// Folds events that were [received](Engine::receive) into the tables as part of a long load, if enough of
    /// them wait. Returns true if it did. No view may then be read before the next [`Engine::seek`].
    #[doc(hidden)]
    pub fn fold_ahead(&mut self) -> bool {
        let Self { views, log, timeline, limits, .. } = self;
        let recent = u64::from(limits.checkpoint_events.div_ceil(RECENT_SHARE));
        let is_long = timeline.folded.get() + 2 * recent < log.head().get();
        if !is_long || timeline.position < timeline.folded || !views.may_defer(log) {
            return false;
        }
        let deferred = views.deferred.take();
        let mut deferred = deferred.unwrap_or_else(|| views.begin_deferring(timeline));
        // The recent history of an earlier load would now lie between two gaps. The second fold writes it again.
        views.checkpoints.clear();
        views.replace_histories(&UndoHistory::off());
        views.seek_tables(Position::new(log.head().get() - recent), log, timeline);
        views.replace_histories(&UndoHistory::default());
        deferred.end = timeline.folded;
        views.deferred = Some(deferred);
        true
    }
}

impl ViewSet {
    /// Returns true if there is a history to defer. Views of a host are never folded twice, since their handlers take
    /// far longer than the history and may count their calls.
    fn may_defer(&self, log: &Log) -> bool {
        let is_folded_once = |view: &ViewState| {
            matches!(view.fold, FoldStrategy::Batched(_)) || view.table.history.is_off
        };
        let has_history = !self.all.is_empty() && !self.all.iter().any(is_folded_once);
        has_history && !self.is_spilling && log.failure().is_none()
    }

    #[inline(never)]
    fn begin_deferring(&mut self, timeline: &Timeline) -> Box<DeferredPast> {
        let journal = |view: &ViewState| (view.table.journal(), view.quarantine.clone());
        Box::new(DeferredPast {
            end: timeline.folded,
            timeline: timeline.clone(),
            rows: self.checkpoint(),
            journals: self.all.iter().map(journal).collect(),
            retention_sweep: self.retention_sweep.clone(),
            checkpoints: self.checkpoints.take(),
            build: Self::build_past,
        })
    }

    fn replace_histories(&mut self, history: &UndoHistory) {
        for view in &mut self.all {
            view.table.history.clone_from(history);
        }
    }

    /// Takes the second fold so many events further. The views must be settled.
    pub(crate) fn build_past(&mut self, log: &Log, events: u64) {
        let Some(mut deferred) = self.deferred.take() else { return };
        let last = Position::new(deferred.timeline.folded.get().saturating_add(events));
        let last = last.min(deferred.end);
        while deferred.timeline.folded < last && log.failure().is_none() {
            self.fold_again(&mut deferred, log, last);
        }
        if deferred.timeline.folded == deferred.end {
            self.join_histories(*deferred);
        } else {
            self.deferred = Some(deferred);
        }
    }

    /// Takes the second fold to `last`, or to the next checkpoint if that comes first.
    fn fold_again(&mut self, deferred: &mut DeferredPast, log: &Log, last: Position) {
        let timeline = &deferred.timeline;
        let place =
            deferred.checkpoints.missing(timeline.event(timeline.folded), timeline.event(last));
        let last = place.map_or(last, |place| timeline.position_of(place));
        let failed = self.failed_count();
        let present = self.leave_playhead(&|_| true);
        self.exchange(deferred);
        for (view, rows) in self.all.iter_mut().zip(&deferred.rows) {
            if view.failure.is_none() {
                view.restore(rows, false);
            }
        }
        let has_arrived = self.seek_tables(last, log, &mut deferred.timeline);
        self.settle_among(|_| true);
        deferred.rows = self.checkpoint();
        // Rows that no later event changes would otherwise be in memory twice.
        for (rows, present) in deferred.rows.iter_mut().zip(&present) {
            rows.share(&present.rows);
        }
        self.exchange(deferred);
        self.return_to_playhead(present);
        if failed < self.failed_count() {
            self.checkpoints.clear();
        } else if let (Some(place), true) = (place, has_arrived) {
            deferred.checkpoints.add(place, deferred.rows.clone());
        }
    }

    fn failed_count(&self) -> usize {
        self.all.iter().filter(|view| view.failure.is_some()).count()
    }

    fn exchange(&mut self, deferred: &mut DeferredPast) {
        for (view, (journal, quarantine)) in self.all.iter_mut().zip(&mut deferred.journals) {
            if view.failure.is_none() {
                view.table.exchange_journal(journal);
                swap(&mut view.quarantine, quarantine);
            }
        }
        swap(&mut self.retention_sweep, &mut deferred.retention_sweep);
        swap(&mut self.checkpoints, &mut deferred.checkpoints);
    }

    /// Puts the histories and checkpoints of the second fold before the recent ones.
    fn join_histories(&mut self, deferred: DeferredPast) {
        let mut earlier_changes = Vec::new();
        for (view, (journal, _)) in self.all.iter_mut().zip(deferred.journals) {
            let earlier =
                if view.failure.is_none() { journal.history } else { UndoHistory::default() };
            earlier_changes.push(earlier.applied());
            let recent = replace(&mut view.table.history, earlier);
            view.table.history.append(&recent);
        }
        let recent = replace(&mut self.checkpoints, deferred.checkpoints);
        self.checkpoints.append(recent, &earlier_changes);
    }
}

impl DeferredPast {
    /// Returns the histories that the second fold has written so far.
    pub(crate) fn histories(&self) -> impl Iterator<Item = &UndoHistory> {
        self.journals.iter().map(|(journal, _)| &journal.history)
    }
}

#[cfg(test)]
mod tests;
