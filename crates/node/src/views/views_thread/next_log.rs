//! The views of a compacted log. They are folded beside the serving ones, and replace them at the switch.
//!
//! Projectors in Rust cannot leave the views thread. So the compaction sends it one short step after the other, and
//! other tasks run in between.

use std::path::Path;
use std::sync::mpsc;

use everview_cluster::History;
use everview_core::{Engine, Position};

use super::{ViewsThread, give_back_memory};
use crate::log::{EventLog, LogError};
use crate::views::bounded_engine::BoundedEngine;
use crate::views::replay_engine::{CATCHING_UP, STEP_EVENTS, has_more_failures, no_room};
use crate::views::{FoldError, ViewArchive, ViewsHandle, ViewsMessage};

/// A handle to these views, which end when it is dropped. Its methods block. They return none if the node has
/// stopped, or has other views by now.
#[derive(Debug)]
pub(crate) struct NextViews(ViewsHandle);

/// The views thread, while it waits for the outcome of a switch. Dropping this lets it go on with the old log.
#[derive(Debug)]
pub(crate) struct PausedViews(mpsc::Sender<(History, Position)>);

impl NextViews {
    /// Begins empty views for a log. They store their snapshots in `folder`.
    pub(crate) fn begin(
        views: &ViewsHandle,
        log: &dyn EventLog,
        folder: &Path,
    ) -> Result<Self, LogError> {
        let reader = log.reader()?;
        let history = log.history().clone();
        let folder = folder.to_owned();
        let next = Self(views.clone());
        next.send(move |thread| {
            let ViewArchive { snapshots, budget, .. } = &thread.archive;
            let keys = snapshots.keys.as_ref();
            let archive =
                ViewArchive::new(reader, &history, Position::START, Some(&folder), keys, *budget);
            let blank = thread.current.engine().blank().ok();
            thread.next =
                blank.map(|blank| (BoundedEngine::new(blank, Some(CATCHING_UP)), archive));
        });
        Ok(next)
    }

    /// Takes a step towards a position. Returns the position so far, or an inner none when all is done.
    pub(crate) fn fold_step(&self, head: Position) -> Option<Result<Option<Position>, FoldError>> {
        self.ask(move |thread| {
            let (mut next, mut archive) = thread.take_next()?;
            next.folded.engine.set_memory_budget(thread.room(0));
            let progress = fold_step(&mut next, &mut archive, head);
            if has_more_failures(next.engine(), thread.current.engine()) {
                return Some(Err(no_room(&archive)));
            }
            next.folded.engine.warm_up_like(thread.current.engine());
            thread.next = Some((next, archive));
            Some(progress)
        })
    }

    pub(crate) fn read<T: Send + 'static>(
        &self,
        task: impl FnOnce(&Engine) -> T + Send + 'static,
    ) -> Option<T> {
        self.ask(|thread| thread.next.as_ref().map(|(next, _)| task(next.engine())))
    }

    /// Waits until the thread has folded all commits, and keeps it from reading the log.
    pub(crate) fn pause(&self) -> Option<PausedViews> {
        let (paused, has_paused) = mpsc::channel();
        self.send(move |thread| {
            let Some((next, archive)) = thread.take_next() else { return };
            let (resume, resumed) = mpsc::channel();
            drop(paused.send(PausedViews(resume)));
            if let Ok((history, head)) = resumed.recv() {
                thread.archive.set_history(history);
                thread.switch_to(next, archive, head);
            }
        });
        has_paused.recv().ok()
    }

    fn send(&self, step: impl FnOnce(&mut ViewsThread) + Send + 'static) {
        // If the thread has ended, the node is stopping.
        let _ = self.0.messages.send(ViewsMessage::NextLog(Box::new(step)));
    }

    fn ask<T: Send + 'static>(
        &self,
        step: impl FnOnce(&mut ViewsThread) -> Option<T> + Send + 'static,
    ) -> Option<T> {
        let (reply, replied) = mpsc::channel();
        self.send(move |thread| drop(reply.send(step(thread))));
        replied.recv().ok()?
    }
}

impl Drop for NextViews {
    fn drop(&mut self) {
        self.send(|thread| {
            thread.next = None;
            give_back_memory();
        });
    }
}

impl PausedViews {
    /// Lets the next views serve. The node's log has this history and this head now.
    pub(crate) fn switch(self, history: History, head: Position) {
        // If the thread has ended, the node is stopping.
        let _ = self.0.send((history, head));
    }
}

fn fold_step(
    next: &mut BoundedEngine,
    archive: &mut ViewArchive,
    head: Position,
) -> Result<Option<Position>, FoldError> {
    if next.has_maintenance() {
        next.work(archive);
        next.retired = None;
    } else if next.engine().head() < head {
        next.folded.read_up_to(&mut *archive.log, head, STEP_EVENTS)?;
        archive.follow(next.engine().log())?;
        next.tend(archive);
    } else {
        next.save_while_idle(archive);
        return Ok(next.has_maintenance().then_some(head));
    }
    Ok(Some(next.engine().head()))
}

impl ViewsThread {
    /// Returns the next views, unless the serving ones have changed or failed since they began.
    fn take_next(&mut self) -> Option<(BoundedEngine, ViewArchive)> {
        let next = self.next.take();
        let current = self.current.engine();
        next.filter(|(next, _)| {
            self.goes_on() && current.building().is_none() && current.folds_like(next.engine())
        })
    }

    fn switch_to(&mut self, next: BoundedEngine, archive: ViewArchive, head: Position) {
        self.relations.forget(&mut self.current.folded.engine);
        self.dry_runs.give_up();
        self.whole = None;
        self.erasing = None;
        self.cursor = None;
        let questions = self.past.clear();
        // Reactions go on at a position that these views may have yet to fold.
        self.current.kept_after = Some(next.engine().head());
        self.current.hand_over(next);
        self.archive.take_over(archive, &self.label);
        self.catch_up(head);
        self.state.send_modify(|_| {});
        questions.for_each(|question| self.handle(ViewsMessage::RunAt(question)));
    }
}
