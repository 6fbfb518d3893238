//! Defining the views of the open log anew.

use everview_protocol::release::Mistake;
use everview_protocol::session::Reply;
use everview_sync::definitions;

use super::{FOLD_STEP_EVENTS, Session};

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
        // A build that fits into one time slice shows no progress.
        self.build(&mut (self.begin_slice)());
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

    /// Folds events into the views that are being built, until `is_due` returns true.
    pub(super) fn build(&mut self, is_due: &mut dyn FnMut() -> bool) {
        while self.is_building() && !is_due() {
            self.build_step();
        }
    }

    /// Folds some events. Once all are folded, the new views replace the current ones, unless one
    /// has outgrown its budget.
    fn build_step(&mut self) {
        let engine = self.fork_set.root_mut();
        engine.build_step(FOLD_STEP_EVENTS);
        if engine.building().is_some() {
            return;
        }
        let Some(text) = self.building.take() else { return };
        match self.fork_set.root().build_error().map(ToString::to_string) {
            None => self.show_built(text),
            Some(problem) => self.note_failed_build(&text, &problem),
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
