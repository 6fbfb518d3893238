//! The boards of the open log, and the reader that computes their tiles.

use everview_protocol::board::{TileAnswer, TileQuestion, TileReader};
use everview_protocol::session::Reply;

use super::Session;

/// The state of the session for boards.
#[derive(Debug, Default)]
pub(super) struct SessionBoards {
    /// The JSON of a server's boards, for capsules. The server stores them, so no workspace does.
    pub(super) of_server: String,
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

    /// Returns the boards as JSON; empty if there are none.
    pub(super) fn boards_text(&self) -> &str {
        if self.mode.server().is_some() { &self.boards.of_server } else { &self.workspace().boards }
    }

    pub(super) fn keep_boards(&mut self, before: &str, after: String) -> Reply {
        if self.mode.server().is_some() {
            self.boards.of_server = after;
        } else {
            self.change_boards(before, &after);
        }
        Reply::Done
    }
}
