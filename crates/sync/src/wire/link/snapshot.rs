//! A link that goes on from a snapshot, of which it knows only the cursor.

use everview_cluster::{Cursor, History, Lineage, Term};
use everview_core::{Epoch, Log, Position};

use super::Link;

impl Link {
    /// Lets a new link begin after a snapshot, from which an engine has this log.
    pub(crate) fn start_after(&mut self, lineage: Lineage, position: Position, log: &Log) {
        if let Some(filtered) = &mut self.filtered {
            filtered.start_after(position, log);
        }
        // This term only gives the first request its cursor. No node has it, so the follower forgets
        // the snapshot unless it is confirmed.
        let term = Term { lineage, epoch: Epoch::default(), first: Position::START.next() };
        let history = History::default().followed_by(term);
        self.follower.resume_from(Cursor { history, position, event_id: None, base: position });
        self.is_unconfirmed = true;
    }

    /// Takes over the history of a node that goes on from the snapshot.
    pub(super) fn confirm_snapshot(&mut self, history: &History) {
        if !self.is_unconfirmed {
            return;
        }
        let cursor = self.follower.cursor();
        let term = history.terms().iter().rfind(|term| term.first <= cursor.position);
        if term.is_some_and(|term| term.lineage == cursor.lineage()) {
            self.follower.resume_from(Cursor { history: history.until(cursor.position), ..cursor });
            self.is_unconfirmed = false;
        }
    }
}
