//! Events that views refused, and those that wait behind them.

use alloc::string::String;
use alloc::vec::Vec;

use super::{Engine, Views};
use crate::order;
use crate::{Position, ProjectError};

/// An event that a view set aside. The view stays as it was before the event; other keys and other
/// views go on.
///
/// The first refused event of a key has its error. The later ones of the same key wait behind it
/// ([`ProjectError::Waiting`]), because they were written on top of it. An event whose key cannot
/// be computed is set aside alone.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Quarantined {
    /// The position of the event.
    pub position: Position,
    /// The view.
    pub view: String,
    /// The reason.
    pub error: ProjectError,
}

impl Quarantined {
    /// Returns the refused event of the same key that this one waits behind, if it waits.
    pub const fn behind(&self) -> Option<Position> {
        self.error.behind()
    }
}

/// The events that a view set aside: the positions of all, and the errors of the first.
#[derive(Debug, Clone, Default)]
pub(super) struct Quarantine {
    kept: Vec<Quarantined>,
    /// The number of refused events in `kept`, and of waiting ones. Each has its own limit, so that
    /// the events that wait for one key do not hide other refusals.
    counts: [usize; 2],
    /// The positions of all events that were set aside.
    all: Vec<Position>,
}

impl Quarantine {
    /// Sets an event aside. Its error is kept if there are fewer than `limit` of its sort.
    pub(super) fn add(
        &mut self,
        position: Position,
        name: &str,
        error: ProjectError,
        limit: usize,
    ) {
        self.all.push(position);
        let count = &mut self.counts[usize::from(error.behind().is_some())];
        if *count < limit {
            *count += 1;
            self.kept.push(Quarantined { position, view: name.into(), error });
        }
    }

    pub(super) fn positions(&self) -> &[Position] {
        &self.all
    }

    /// Returns true if the event at a position was set aside.
    pub(super) fn has(&self, position: Position) -> bool {
        self.all.binary_search(&position).is_ok()
    }

    pub(super) fn kept(&self) -> &[Quarantined] {
        &self.kept
    }

    /// Takes over the events of a snapshot.
    pub(super) fn restore(&mut self, all: Vec<Position>, kept: Vec<Quarantined>) {
        for refused in &kept {
            self.counts[usize::from(refused.behind().is_some())] += 1;
        }
        (self.all, self.kept) = (all, kept);
    }

    pub(super) fn truncate(&mut self, last: Position) {
        self.all.truncate(self.all.partition_point(|position| *position <= last));
        let kept = self.kept.partition_point(|refused| refused.position <= last);
        for refused in self.kept.drain(kept..) {
            self.counts[usize::from(refused.behind().is_some())] -= 1;
        }
    }
}

impl Views {
    /// Returns the events whose errors are kept, in order.
    pub(super) fn quarantine(&self) -> Vec<&Quarantined> {
        let mut all: Vec<&Quarantined> =
            self.all.iter().flat_map(|view| view.quarantine.kept()).collect();
        order::sort(&mut all, |a, b| a.position.cmp(&b.position));
        all
    }
}

impl Engine {
    /// Returns the events up to the playhead that views set aside, in order. Each view keeps up to
    /// [`Limits::kept`](crate::Limits::kept) refused events and as many waiting ones.
    pub fn quarantine(&self) -> impl Iterator<Item = &Quarantined> {
        let position = self.timeline.position;
        self.views.quarantine().into_iter().take_while(move |refused| refused.position <= position)
    }

    /// Returns the positions after `after` at which views set events aside, wherever the playhead
    /// is: in order, and at most `most` of them.
    ///
    /// ```
    /// # use everview_core::{Engine, Limits, Position};
    /// let engine = Engine::new(Limits::default());
    /// assert!(engine.set_aside(Position::START, 100).is_empty());
    /// ```
    pub fn set_aside(&self, after: Position, most: usize) -> Vec<Position> {
        let mut all = Vec::new();
        for view in &self.views.all {
            let positions = view.quarantine.positions();
            let first = positions.partition_point(|position| *position <= after);
            all.extend(positions.iter().skip(first).take(most));
        }
        order::sort(&mut all, Position::cmp);
        all.dedup();
        all.truncate(most);
        all
    }

    /// Returns the number of events up to the playhead that a view set aside.
    pub fn quarantined(&self, view: &str) -> usize {
        let Some(index) = self.views.index(view) else { return 0 };
        let positions = self.views.all[index].quarantine.positions();
        positions.partition_point(|position| *position <= self.timeline.position)
    }
}
