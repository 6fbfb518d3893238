//! Checkpoints: the views as they were at positions some way apart. A seek starts from the nearest
//! one and goes through the changes from there on only.
//!
//! A checkpoint shares all that is unchanged with the views and with the other checkpoints. It is
//! made whenever the views pass its place and there is none, so a dropped one is made again.

use alloc::vec::Vec;

use crate::Position;
use crate::collections::vec_map::VecMap;
use crate::dataflow::DataflowState;
use crate::engine::{Engine, FoldStrategy, SecondaryIndex, Timeline, ViewSet, ViewState};
use crate::table::TableState;
use crate::value::cell::Dictionary;

/// The maximum number of checkpoints that are kept. Beyond it, every other one is dropped.
const MAX_CHECKPOINTS: usize = 96;

/// The checkpoints of some views, by the number of the last event that they include.
#[derive(Debug, Clone, Default)]
pub(crate) struct Checkpoints {
    all: VecMap<u32, Vec<ViewCheckpoint>>,
    /// The number of events between two checkpoints.
    interval: u32,
}

#[derive(Debug, Clone)]
pub(crate) struct ViewCheckpoint {
    table: TableState,
    query: Option<DataflowState>,
}

impl Checkpoints {
    pub(crate) fn new(interval: u32) -> Self {
        Self { all: VecMap::default(), interval: interval.max(1) }
    }

    pub(crate) fn clear(&mut self) {
        self.all.clear();
    }

    /// Returns the checkpoints, and keeps only their distance.
    pub(crate) fn take(&mut self) -> Self {
        core::mem::replace(self, Self::new(self.interval))
    }

    /// Adds later checkpoints, whose histories lacked so many earlier changes of each view.
    pub(crate) fn append(&mut self, later: Self, earlier_changes: &[usize]) {
        for (event, mut views) in later.all.into_entries() {
            for (view, changes) in views.iter_mut().zip(earlier_changes) {
                view.table.applied += changes;
            }
            self.add(event, views);
        }
    }

    /// Shares equal data with the checkpoints of `others` after the same events.
    fn share(&mut self, others: &Self) {
        for (place, views) in self.all.iter_mut() {
            let others = others.all.get(place).into_iter().flatten();
            views.iter_mut().zip(others).for_each(|(view, other)| view.share(other));
        }
    }

    pub(crate) fn add(&mut self, event: u32, views: Vec<ViewCheckpoint>) {
        self.all.insert(event, views);
        if self.all.len() > MAX_CHECKPOINTS {
            self.interval = self.interval.saturating_mul(2);
            let interval = self.interval;
            let head = event;
            self.retain(&|place| place.is_multiple_of(interval) || place == head);
        }
    }

    /// Computes the digests that are missing, so that reading after a seek is quick. They wait for the
    /// first seek, since many programs never go back.
    pub(crate) fn complete(&mut self, dictionary: &Dictionary) {
        let mut before: &[ViewCheckpoint] = &[];
        for (_, views) in self.all.iter_mut() {
            for (index, view) in views.iter_mut().enumerate() {
                view.table.complete(before.get(index).map(|view| &view.table), dictionary);
            }
            before = views;
        }
    }

    /// Returns the nearest checkpoints before and after an event, or twice the one at the event.
    fn around(&self, event: u32) -> impl Iterator<Item = u32> {
        let before = self.all.floor(&event);
        let after = self.all.ceiling(&event);
        before.into_iter().chain(after).map(|(place, _)| *place)
    }

    /// Returns the checkpoint nearest to an event, if it is clearly nearer than `here`.
    pub(super) fn nearest(&self, event: u32, here: u32) -> Option<u32> {
        let farthest = here.abs_diff(event).checked_sub(self.interval / 32 + 1)?;
        let closest = self.around(event).min_by_key(|place| place.abs_diff(event));
        closest.filter(|nearest| nearest.abs_diff(event) <= farthest)
    }

    /// Returns the first place on the way between two events that should have a checkpoint and has
    /// none.
    pub(crate) fn missing(&self, from: u32, to: u32) -> Option<u32> {
        let first = from.min(to) / self.interval;
        let last = from.max(to) / self.interval;
        let on_the_way = |place: &u32| {
            let between = if from < to { from < *place } else { *place < from };
            between && (from.min(to)..=from.max(to)).contains(place)
        };
        let mut places = (first..=last).map(|number| number * self.interval);
        let is_missing = |place: &u32| on_the_way(place) && !self.all.contains_key(place);
        if from < to { places.find(is_missing) } else { places.rev().find(is_missing) }
    }

    pub(crate) fn truncate(&mut self, event: u32) {
        self.retain(&|place| place <= event);
    }

    pub(crate) fn forget_before(&mut self, event: u32) {
        self.retain(&|place| event <= place);
    }

    /// Checkpoints are few, so all callers share this one copy of the code.
    #[inline(never)]
    fn retain(&mut self, is_kept: &dyn Fn(u32) -> bool) {
        self.all.retain(|place| is_kept(*place));
    }

    /// Drops every other checkpoint, and doubles the distance between new ones. Returns true if any
    /// was dropped.
    pub(crate) fn thin(&mut self) -> bool {
        let before = self.all.len();
        while self.all.len() == before && self.interval < u32::MAX {
            self.interval = self.interval.saturating_mul(2);
            let interval = self.interval;
            self.retain(&|place| place.is_multiple_of(interval));
        }
        self.all.len() < before
    }

    pub(crate) fn len(&self) -> usize {
        self.all.len()
    }

    /// Returns the memory of the rows that only the checkpoints of these views still have, in
    /// bytes.
    pub(crate) fn memory(&self, views: &[ViewState]) -> usize {
        let mut later: Option<&Vec<ViewCheckpoint>> = None;
        let mut bytes = 0;
        for kept in self.all.values().rev() {
            let beside = |(index, view): (usize, &ViewState)| {
                let later = later.map(|later| &later[index].table);
                view.table.memory_beside(&kept[index].table, later)
            };
            bytes += views.iter().enumerate().map(beside).sum::<usize>();
            later = Some(kept);
        }
        bytes
    }

    /// Drops the checkpoint at the head when events are added behind it, unless it is at a regular
    /// place.
    fn drop_irregular_head(&mut self) {
        if let Some(&(last, _)) = self.all.floor(&u32::MAX)
            && !last.is_multiple_of(self.interval)
        {
            self.all.remove(&last);
        }
    }
}

impl Engine {
    /// Moves the views to a position. Makes the checkpoints that are missing on the way.
    pub(crate) fn seek_unsettled(&mut self, position: Position) {
        let position = self.within_log(position);
        self.require_past(position);
        if self.failure().is_some() {
            return;
        }
        self.seek_checkpoint(position);
        let target = self.timeline.event(position);
        let here = |timeline: &Timeline| timeline.event(timeline.position);
        if position > self.timeline.folded {
            self.views.checkpoints.drop_irregular_head();
        }
        while let Some(place) = self.views.checkpoints.missing(here(&self.timeline), target) {
            if !self.seek_tables(self.timeline.position_of(place)) {
                return;
            }
            self.settle();
            self.views.keep_checkpoint(place);
        }
        self.seek_tables(position);
    }

    /// Moves the views to the checkpoint nearest to a position, if that is nearer than the
    /// playhead.
    pub(crate) fn seek_checkpoint(&mut self, position: Position) {
        let here = self.timeline.event(self.timeline.position);
        let wanted = self.timeline.event(position.min(self.timeline.folded));
        let Some(nearest) = self.views.checkpoints.nearest(wanted, here) else { return };
        if self.timeline.position == self.timeline.folded {
            self.settle();
            self.views.keep_checkpoint(here);
        }
        let Self { views, timeline, subscriptions, .. } = self;
        views.restore_checkpoint(nearest, |view| subscriptions.needs_changes(view));
        timeline.position = timeline.position_of(nearest);
        subscriptions.follow(views);
    }
}

impl ViewCheckpoint {
    pub(crate) fn share(&mut self, other: &Self) {
        self.table.share(&other.table);
        if let (Some(query), Some(other)) = (&mut self.query, &other.query) {
            query.share(other);
        }
    }
}

impl ViewSet {
    /// Shares equal data with `others`, which are the same views in another engine.
    pub(crate) fn share(&mut self, others: &Self) {
        for (view, other) in self.all.iter_mut().zip(&others.all) {
            let mut kept = view.checkpoint(&self.dictionary);
            kept.share(&other.checkpoint(&others.dictionary));
            view.restore(&kept, false);
            view.table.share(&other.table);
        }
        self.checkpoints.share(&others.checkpoints);
    }

    /// Returns all views as they are now. They must be settled.
    pub(crate) fn checkpoint(&self) -> Vec<ViewCheckpoint> {
        self.all.iter().map(|view| view.checkpoint(&self.dictionary)).collect()
    }

    /// Makes a checkpoint after an event.
    fn keep_checkpoint(&mut self, event: u32) {
        self.checkpoints.add(event, self.checkpoint());
    }

    /// Takes the views to a checkpoint, and settles them.
    fn restore_checkpoint(&mut self, event: u32, is_followed: impl Fn(usize) -> bool) {
        self.checkpoints.complete(&self.dictionary);
        let Some(checkpoint) = self.checkpoints.all.get(&event) else { return };
        for (index, (view, kept)) in self.all.iter_mut().zip(checkpoint).enumerate() {
            let is_followed =
                is_followed(index) || view.indexes.iter().any(SecondaryIndex::is_built);
            view.restore(kept, is_followed);
            if is_followed {
                view.table.settle(&self.dictionary);
                view.follow_with_indexes(&self.dictionary);
            }
        }
    }

    /// Takes one view of a scoped seek to a checkpoint. It is not settled if its changes are
    /// needed.
    pub(super) fn restore_alone(&mut self, view: usize, event: u32, is_followed: bool) {
        self.checkpoints.complete(&self.dictionary);
        if let Some(checkpoint) = self.checkpoints.all.get(&event) {
            self.all[view].restore(&checkpoint[view], is_followed);
        }
    }
}

impl ViewState {
    /// Returns the view as its last settling left it.
    pub(crate) fn checkpoint(&self, dictionary: &Dictionary) -> ViewCheckpoint {
        let query = match &self.fold {
            FoldStrategy::Query { query, code, .. } => Some((code.checkpoint)(query)),
            FoldStrategy::Declared(_)
            | FoldStrategy::Projector(_)
            | FoldStrategy::Batched(_)
            | FoldStrategy::Copied(_) => None,
        };
        ViewCheckpoint { table: self.table.checkpoint(dictionary), query }
    }

    /// Takes the view back to an earlier state.
    pub(crate) fn restore(&mut self, kept: &ViewCheckpoint, is_followed: bool) {
        self.table.restore(&kept.table, is_followed);
        if let (FoldStrategy::Query { query, code, .. }, Some(kept)) = (&mut self.fold, &kept.query)
        {
            (code.restore)(query, kept);
        }
    }
}
