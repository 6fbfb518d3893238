//! The dashboard's side of the playhead that it shares with a page.
//!
//! The page owns the position, as [`everview_sync::devtools`] describes. A move in the dashboard shows
//! at once, and is a request to the page. One request is under way at a time, so that those of a drag
//! do not pile up. Any move of the page's own overrides them.

use crate::model::inspected::PagePosition;

/// The side that has moved last.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum Leader {
    #[default]
    Page,
    /// The dashboard, to this position; none is live.
    Dashboard(Option<u64>),
}

#[derive(Debug, Default)]
pub(super) struct SharedPlayhead {
    leader: Leader,
    /// The playhead in the page's last state.
    reported: Option<PagePosition>,
    /// The request to which the page has yet to respond.
    asked: Option<PagePosition>,
}

impl SharedPlayhead {
    /// Returns the playhead for a page that has started again. A past position of the dashboard's
    /// stays, so that a developer sees the same moment with the new code.
    pub(super) fn restarted(&self) -> Self {
        match self.leader {
            leader @ Leader::Dashboard(Some(_)) => Self { leader, ..Self::default() },
            _ => Self::default(),
        }
    }

    /// Returns the position that the dashboard shows of the page's log; none for live.
    pub(super) fn position(&self) -> Option<u64> {
        match self.leader {
            Leader::Page => self.reported?.position,
            Leader::Dashboard(position) => position,
        }
    }

    /// Notes a move in the dashboard. One that goes nowhere leaves a page's own past to the page.
    pub(super) fn choose(&mut self, position: Option<u64>) {
        if position != self.position() {
            self.leader = Leader::Dashboard(position);
        }
    }

    /// Notes the playhead in a state of the page.
    pub(super) fn receive(&mut self, now: PagePosition) {
        let before = self.reported.replace(now);
        let is_own_move = match self.asked {
            // The page has sent this before it got the request.
            Some(asked) if asked.moves.is_some() && asked.moves == now.moves => return,
            Some(asked) => asked.position != now.position,
            None => before.is_some_and(|before| before != now),
        };
        self.asked = None;
        if is_own_move {
            self.leader = Leader::Page;
        }
    }

    /// Returns the request that is due. A page cannot show a what-if, so it is not held during one.
    pub(super) fn take_seek(&mut self, fork: Option<u64>) -> Option<PagePosition> {
        let Leader::Dashboard(chosen) = self.leader else { return None };
        let position = chosen.filter(|_| fork.is_none());
        let reported =
            self.reported.filter(|it| self.asked.is_none() && it.position != position)?;
        self.asked = Some(PagePosition { position, ..reported });
        self.asked
    }
}
