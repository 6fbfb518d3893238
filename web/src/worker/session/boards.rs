//! The boards of the open log, and the reader that computes their tiles.

use everview_protocol::board::{BoardReader, BoardReply, BoardRequest, Effort};
use everview_protocol::session::Reply;

use super::Session;

/// The state of the session for boards.
#[derive(Debug, Default)]
pub(super) struct SessionBoards {
    /// The boards as JSON, which only the page reads; empty if there are none.
    pub(super) text: String,
    reader: BoardReader,
    /// The generation, the rewinds and the base of the log that the reader belongs to.
    read: (u32, u32, u64),
}

impl Session {
    pub(super) fn board(&mut self, request: BoardRequest) -> Reply {
        Reply::Board(match request {
            BoardRequest::Ask(question) => {
                self.renew_reader();
                let engine = self.futures.engine_mut();
                BoardReply::Answer(self.boards.reader.answer(engine, &question, Effort::Unbounded))
            }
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
        if matches!(self.keeping, Kept | Writing) && self.unkept == super::Unkept::Nothing {
            (self.keeping, self.unkept) = (Writing, super::Unkept::About);
        }
    }

    /// Computes the points of curves until `is_due` returns true. Returns true if some are left.
    pub(super) fn draw_curves(&mut self, is_due: &mut dyn FnMut() -> bool) -> bool {
        self.renew_reader();
        let (reader, engine) = (&mut self.boards.reader, self.futures.engine_mut());
        reader.work(engine, is_due) || reader.work_ahead(engine, is_due)
    }

    fn renew_reader(&mut self) {
        let log = (self.generation, self.rewinds, self.futures.engine().log().base().get());
        if std::mem::replace(&mut self.boards.read, log) != log {
            self.boards.reader = BoardReader::default();
        }
    }
}
