//! The positions of the views in the log.

use crate::Position;
use crate::engine::{FoldStrategy, ViewState};

/// The playhead, and how far events were folded.
#[derive(Debug, Clone, Default)]
pub(crate) struct Timeline {
    /// The position before the first event of the log.
    base: Position,
    /// The playhead: the position that the views show.
    pub(crate) position: Position,
    /// The last event that was folded.
    pub(crate) folded: Position,
}

impl Timeline {
    pub(crate) fn new(base: Position) -> Self {
        Self { base, position: base, folded: base }
    }

    /// Returns the number of an event in the histories. A log has fewer than 2^32 events.
    pub(crate) fn event(&self, position: Position) -> u32 {
        u32::try_from(position.get() - self.base.get()).unwrap_or(u32::MAX)
    }

    /// Returns the position of the event with this number in the histories.
    pub(crate) fn position_of(&self, event: u32) -> Position {
        Position::new(self.base.get() + u64::from(event))
    }

    /// Moves the table views to a position among the folded events. Returns false and moves none if
    /// one of them cannot read back the history that it needs.
    pub(crate) fn seek_folded(&self, position: Position, views: &mut [ViewState]) -> bool {
        let event = self.event(position.min(self.folded));
        let is_table = |view: &&mut ViewState| !matches!(view.fold, FoldStrategy::Query { .. });
        if !views.iter_mut().filter(is_table).all(|view| view.table.history.fetch(event)) {
            return false;
        }
        for view in views.iter_mut().filter(is_table) {
            view.table.seek(event);
        }
        true
    }
}
