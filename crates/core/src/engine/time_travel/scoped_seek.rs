//! Scoped seeks: some views leave the playhead for a while.
//!
//! A read of other positions needs one view and the views that it reads. Only these move, and they
//! are put back afterwards. Subscriptions notice nothing, because in the end nothing has changed.

use alloc::vec;
use alloc::vec::Vec;

use super::checkpoint::ViewCheckpoint;
use crate::collections::sorted_list::SortedList;
use crate::engine::{Engine, FoldStrategy, Timeline, ViewSet};
use crate::table::Slot;
use crate::{Log, Position};

/// A view and all that it reads, away from the playhead.
#[derive(Debug)]
pub(crate) struct ScopedSeek<'a> {
    pub(crate) views: &'a mut ViewSet,
    pub(super) log: &'a Log,
    timeline: &'a Timeline,
    view: usize,
    /// True for each view that is away.
    is_away: Vec<bool>,
    /// The number of the event that the views have gone to.
    at: u32,
}

impl Engine {
    /// Folds the events up to a position, if they are not folded yet. The playhead stays where it
    /// is.
    pub(crate) fn fold_up_to(&mut self, position: Position) {
        if self.timeline.folded < position {
            let playhead = self.timeline.position;
            self.seek(position);
            self.seek(playhead);
        }
    }

    /// Returns the nearest position that the log reaches.
    pub(crate) fn within_log(&self, position: Position) -> Position {
        position.clamp(self.log.base(), self.log.head())
    }

    /// Returns the nearest position whose rows were ever true.
    pub(crate) fn within_past(&self, position: Position) -> Position {
        position.clamp(self.log.earliest(), self.log.head())
    }
}

impl ScopedSeek<'_> {
    /// Moves the views to a position among the folded events. The view's changes are then those on
    /// the way.
    pub(crate) fn seek(&mut self, position: Position) {
        let Self { views, timeline, is_away, .. } = self;
        let event = timeline.event(position.min(timeline.folded));
        let nearest = views.checkpoints.nearest(event, self.at);
        for view in (0..is_away.len()).filter(|view| is_away[*view]) {
            if let Some(nearest) = nearest {
                views.restore_alone(view, nearest, view == self.view);
            }
            if !views.all[view].is_derived() {
                views.all[view].table.seek(event);
            }
        }
        views.settle_among(|view| is_away[view]);
        self.at = event;
    }
}

impl Engine {
    /// Runs a function that moves a view and all that it reads to positions from `earliest` on, and
    /// puts them back.
    pub(crate) fn scoped_seek<T>(
        &mut self,
        view: usize,
        earliest: Position,
        run: impl FnOnce(&mut ScopedSeek<'_>) -> T,
    ) -> T {
        self.require_past(earliest);
        let Self { views, log, timeline, .. } = self;
        let is_away = views.dependencies(view);
        let present = views.leave_playhead(&|view| is_away[view]);
        let at = timeline.event(timeline.position);
        let result = run(&mut ScopedSeek { views, log, timeline, view, is_away, at });
        views.return_to_playhead(present);
        result
    }
}

/// A view as it was at the playhead, while it is away.
pub(super) struct ViewAtPlayhead {
    view: usize,
    pub(crate) rows: ViewCheckpoint,
    order: Option<SortedList<Slot>>,
    bytes: u64,
}

impl ViewSet {
    /// Returns what some views need to come back to the playhead.
    pub(super) fn leave_playhead(
        &mut self,
        is_away: &dyn Fn(usize) -> bool,
    ) -> Vec<ViewAtPlayhead> {
        let away = self.all.iter_mut().enumerate().filter(|(view, _)| is_away(*view));
        away.map(|(view, state)| ViewAtPlayhead {
            view,
            rows: state.checkpoint(&self.dictionary),
            order: state.table.take_order(),
            bytes: state.bytes,
        })
        .collect()
    }

    pub(super) fn return_to_playhead(&mut self, present: Vec<ViewAtPlayhead>) {
        for ViewAtPlayhead { view, rows, order, bytes } in present {
            let view = &mut self.all[view];
            if view.failure.is_none() {
                view.restore(&rows, false);
                view.table.put_order(order);
                view.bytes = bytes;
            }
        }
    }

    /// Returns true for the view itself and for each view that it reads, directly or not.
    pub(crate) fn dependencies(&self, view: usize) -> Vec<bool> {
        let mut is_in = vec![false; self.all.len()];
        is_in[view] = true;
        // A derived view comes after the views that it reads.
        for &derived in self.derived.iter().rev() {
            if let FoldStrategy::Query { sources, .. } = &self.all[derived].fold
                && is_in[derived]
            {
                for source in sources {
                    is_in[*source] = true;
                }
            }
        }
        is_in
    }
}
