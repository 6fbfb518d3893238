//! The boards of the open log, and the reader that computes their tiles.

use everview_protocol::board::{TileAnswer, TileQuestion, TileReader};
use everview_protocol::session::Reply;

use super::Session;

/// The state of the session for boards.
#[derive(Debug, Default)]
pub(super) struct SessionBoards {
    /// The boards as JSON, which only the page reads; empty if there are none.
    pub(super) text: String,
    reader: TileReader,
}

impl Session {
    pub(in crate::worker) fn tiles(
        &mut self,
        question: &TileQuestion,
        is_due: &mut dyn FnMut() -> bool,
    ) -> TileAnswer {
        // The page has asked before it learned that the engine has only a part of the log.
        if self.mode.remote().is_some() {
            return TileAnswer::Later;
        }
        self.boards.reader.answer(self.fork_set.engine_mut(), question, is_due)
    }

    /// Keeps the boards, also if the events are being written right now.
    pub(super) fn keep_boards(&mut self, text: String) -> Reply {
        use everview_protocol::session::Keeping::{Kept, Writing};
        self.boards.text = text;
        if matches!(self.keeping, Kept | Writing) && self.unsaved == super::UnsavedPart::Nothing {
            self.keeping = Writing;
            self.unsaved = super::UnsavedPart::About;
        }
        Reply::Done
    }
}
