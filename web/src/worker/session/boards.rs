//! The boards of the open log, and the reader that computes their tiles.

use everview_protocol::board::{BoardReply, BoardRequest, TileAnswer, TileQuestion, TileReader};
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

    pub(super) fn board(&mut self, request: BoardRequest) -> Reply {
        Reply::Board(match request {
            BoardRequest::Ask(_) => return Reply::Impossible("expected a TileQuestion".into()),
            BoardRequest::Kept => BoardReply::Kept(self.boards.text.clone()),
            BoardRequest::Keep(text) => {
                self.boards.text = text;
                self.keep_boards();
                return Reply::Done;
            }
        })
    }

    /// Keeps the boards, also if the events are being written right now.
    fn keep_boards(&mut self) {
        use everview_protocol::session::Keeping::{Kept, Writing};
        if matches!(self.keeping, Kept | Writing) && self.unsaved == super::UnsavedPart::Nothing {
            self.keeping = Writing;
            self.unsaved = super::UnsavedPart::About;
        }
    }
}
