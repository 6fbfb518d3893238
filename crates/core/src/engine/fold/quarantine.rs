//! Events that views refused, and those that wait behind them.

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use crate::collections::sort;
use crate::engine::snapshot::blob::{BlobReader, BlobWriter};
use crate::engine::{Engine, RestoreError, ViewSet};
use crate::{Position, ProjectError};

/// An event that a view set aside. The view stays as it was before the event; other keys and other
/// views go on.
///
/// The first refused event of a key has its error. The later ones of the same key wait behind it
/// ([`ProjectError::Waiting`]), because they were written on top of it. An event whose key cannot
/// be computed is set aside alone. An erased event that a view cannot fold is skipped instead.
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
pub(crate) struct Quarantine {
    kept: Vec<Quarantined>,
    /// The number of refused events in `kept`, and of waiting ones. Each has its own limit, so that
    /// the events that wait for one key do not hide other refusals.
    counts: [usize; 2],
    /// The positions of all events that were set aside.
    all: Vec<Position>,
}

impl Quarantine {
    /// Sets an event aside. Its error is kept if there are fewer than `limit` of its sort.
    pub(crate) fn add(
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

    pub(crate) fn positions(&self) -> &[Position] {
        &self.all
    }

    /// Returns true if the event at a position was set aside.
    pub(crate) fn has(&self, position: Position) -> bool {
        self.all.binary_search(&position).is_ok()
    }

    /// Returns the events that were refused themselves. Once `limit` errors are kept, any later one
    /// may be such an event.
    pub(crate) fn refused(&self, limit: usize) -> Vec<Position> {
        let refused = self.kept.iter().filter(|kept| kept.behind().is_none());
        let mut refused: Vec<_> = refused.map(|kept| kept.position).collect();
        if limit <= refused.len() {
            let last = refused.last().copied();
            refused.extend(self.all.iter().filter(|position| last < Some(**position)));
        }
        refused
    }

    pub(crate) fn kept(&self) -> &[Quarantined] {
        &self.kept
    }

    /// Writes the events for a snapshot or a table dump.
    pub(crate) fn write(&self, out: &mut BlobWriter) {
        out.list(self.all.iter(), |out, position| out.number(position.get()));
        out.list(self.kept.iter(), |out, refused| {
            out.number(refused.position.get());
            out.option(refused.behind().map(Position::get));
            out.text(&refused.error.to_string());
        });
    }

    /// Reads the events of a view, in a log that ends at `head`.
    pub(crate) fn read(
        blob: &mut BlobReader<'_, RestoreError>,
        view: &str,
        head: Position,
    ) -> Result<Self, RestoreError> {
        let position = |blob: &mut BlobReader<'_, RestoreError>| match Position::new(blob.number()?)
        {
            position if position <= head => Ok(position),
            _ => Err(blob.damaged("a position beyond the head")),
        };
        let all = blob.list(position)?;
        let mut counts = [0; 2];
        let kept = blob.list(|blob| {
            let position = position(blob)?;
            let first = blob.option()?.map(Position::new);
            let text = blob.text()?.to_string();
            let error =
                first.map_or(ProjectError::Refused(text), |first| ProjectError::Waiting { first });
            counts[usize::from(first.is_some())] += 1;
            Ok(Quarantined { position, view: view.into(), error })
        })?;
        Ok(Self { kept, counts, all })
    }

    pub(crate) fn truncate(&mut self, last: Position) {
        self.all.truncate(self.all.partition_point(|position| *position <= last));
        let kept = self.kept.partition_point(|refused| refused.position <= last);
        for refused in self.kept.drain(kept..) {
            self.counts[usize::from(refused.behind().is_some())] -= 1;
        }
    }
}

impl ViewSet {
    /// Returns the events whose errors are kept, in order.
    pub(crate) fn quarantine(&self) -> Vec<&Quarantined> {
        let mut all: Vec<&Quarantined> =
            self.all.iter().flat_map(|view| view.quarantine.kept()).collect();
        sort::sort(&mut all, |a, b| a.position.cmp(&b.position));
        all
    }
}

impl Engine {
    /// Returns a view that has quarantined an event after a position. Events that wait behind one up
    /// to `confirmed` do not count.
    pub(crate) fn refusing_after(&self, position: Position, confirmed: Position) -> Option<&str> {
        let mut later = self.views.all.iter().flat_map(|view| {
            view.quarantine.kept().iter().rev().take_while(move |it| position < it.position)
        });
        later
            .find(|it| it.behind().is_none_or(|first| confirmed < first))
            .map(|it| it.view.as_str())
    }

    /// Returns the events up to the playhead that views set aside, in order. Each view keeps up to
    /// [`Limits::kept`](crate::Limits::kept) refused events and as many waiting ones.
    pub fn quarantine(&self) -> impl Iterator<Item = &Quarantined> {
        let position = self.timeline.position;
        self.views.quarantine().into_iter().take_while(move |refused| refused.position <= position)
    }

    /// Returns the positions after `after` at which views set events aside, wherever the playhead
    /// is: in order, and at most `max_count` of them.
    ///
    /// ```
    /// # use everview_core::{Engine, Limits, Position};
    /// let engine = Engine::new(Limits::default());
    /// assert!(engine.set_aside(Position::START, 100).is_empty());
    /// ```
    #[doc(hidden)]
    pub fn set_aside(&self, after: Position, max_count: usize) -> Vec<Position> {
        let mut all = Vec::new();
        for view in &self.views.all {
            let positions = view.quarantine.positions();
            let first = positions.partition_point(|position| *position <= after);
            all.extend(positions.iter().skip(first).take(max_count));
        }
        sort::sort(&mut all, Position::cmp);
        all.dedup();
        all.truncate(max_count);
        all
    }

    /// Returns the number of events up to the playhead that a view set aside.
    pub fn quarantined(&self, view: &str) -> usize {
        let Some(index) = self.views.index(view) else { return 0 };
        let positions = self.views.all[index].quarantine.positions();
        positions.partition_point(|position| *position <= self.timeline.position)
    }
}
