//! Defining the views of the open log anew.

use everview_protocol::release::Mistake;
use everview_protocol::session::Reply;
use everview_sync::definitions;

use super::{FOLD_STEP_EVENTS, Session};

/// A build that lacks at most so many events is done at once, and shows no progress.
const SHORT_BUILD_EVENTS: usize = 5_000;

impl Session {
    /// Returns the text of the definitions: of those that are being built, if there are any.
    pub(super) fn definitions(&self) -> &str {
        self.building.as_ref().unwrap_or(&self.definitions)
    }

    pub(super) fn define(&mut self, text: String) -> Reply {
        let parsed = match definitions::parse(&text) {
            Ok(parsed) => parsed,
            Err(error) => return Reply::Invalid(error.to_string()),
        };
        if let Err(error) = self.fork_set.root_mut().begin_define(&parsed) {
            let log = Some(self.fork_set.root().log());
            return Reply::Invalid(Mistake::of_defining(&text, &error, log).message);
        }
        self.begin_build(text)
    }

    fn begin_build(&mut self, text: String) -> Reply {
        self.end_build(Reply::Done);
        self.building = Some(text);
        let progress = self.fork_set.root().building();
        let is_short = progress.is_none_or(|it| it.total <= it.done + SHORT_BUILD_EVENTS as u64);
        self.build(if is_short { SHORT_BUILD_EVENTS } else { FOLD_STEP_EVENTS });
        self.outcome()
    }

    fn outcome(&self) -> Reply {
        let error = self.fork_set.root().build_error();
        error.map_or(Reply::Done, |error| Reply::Invalid(error.to_string()))
    }

    /// Replies to a request for other views, but not before it is known that they can be built.
    pub(super) fn reply_when_built(&mut self, id: u32, reply: Reply) {
        if reply == Reply::Done && self.building.is_some() {
            self.builder = Some(id);
            self.send_updates();
        } else {
            self.reply(id, reply);
        }
    }

    /// Replies to the request that waits for a build, if one does.
    pub(super) fn end_build(&mut self, reply: Reply) {
        if let Some(id) = self.builder.take() {
            self.reply(id, reply);
        }
    }

    pub(super) fn cancel_define(&mut self) -> Reply {
        self.fork_set.root_mut().cancel_define();
        self.building = None;
        self.end_build(Reply::Done);
        Reply::Done
    }

    pub(super) fn undo_define(&mut self) -> Reply {
        let engine = self.fork_set.root_mut();
        let Some(text) = self.previous.clone().filter(|_| engine.undo_define()) else {
            return Reply::Impossible("the views were never defined otherwise".into());
        };
        self.begin_build(text)
    }

    pub(super) fn is_building(&self) -> bool {
        self.building.is_some() && self.fork_set.root().failure().is_none()
    }

    /// Folds events into the views that are being built. Once all are folded, these replace the
    /// current views, unless one has outgrown its budget.
    pub(super) fn build(&mut self, events: usize) {
        let engine = self.fork_set.root_mut();
        engine.build_step(events);
        if engine.building().is_some() {
            return;
        }
        let Some(text) = self.building.take() else { return };
        if self.fork_set.root().build_error().is_none() {
            self.show_built(text);
        }
        self.end_build(self.outcome());
    }

    fn show_built(&mut self, text: String) {
        self.previous = Some(std::mem::replace(&mut self.definitions, text));
        self.note_built_definitions();
        // A fork that is made again begins at the playhead of the log itself.
        let position = self.fork_set.engine().position();
        self.fork_set.make_again();
        if self.fork_set.current().is_some() {
            self.fork_set.engine_mut().seek(position);
        }
        self.keep_budget();
        self.generation += 1;
        self.diff.clear();
        if let Some(cluster) = self.mode.cluster_mut() {
            cluster.define(self.fork_set.root().definitions());
            cluster.compare(self.fork_set.root());
        }
    }
}
