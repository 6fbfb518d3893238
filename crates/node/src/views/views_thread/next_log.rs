//! The views of a compacted log. They are folded beside the serving ones, and replace them at the switch.
//!
//! Projectors in Rust cannot leave the views thread. So the compaction sends it one short step after the other, and
//! other tasks run in between.

use std::path::{Path, PathBuf};
use std::sync::mpsc;

use everview_cluster::History;
use everview_core::{Definitions, Engine, Position};

use super::start::restore;
use super::{ViewsThread, give_back_memory};
use crate::log::{EventLog, LogError, LogReader};
use crate::views::bounded_engine::BoundedEngine;
use crate::views::engine_memory::SecondEngine;
use crate::views::replay_engine::{CATCHING_UP, STEP_EVENTS, has_more_failures, no_room};
use crate::views::{FoldError, ViewArchive, ViewsHandle, ViewsMessage};

/// A handle to these views, which end when it is dropped. Its methods block. They return none if the node has
/// stopped, or has other views by now.
#[derive(Debug)]
pub(crate) struct NextViews {
    views: ViewsHandle,
    /// False if they have other definitions, and are only read.
    is_successor: bool,
}

/// The views thread, while it waits for the outcome of a switch. Dropping this lets it go on with the old log.
#[derive(Debug)]
pub(crate) struct PausedViews(mpsc::Sender<(History, Position)>);

impl NextViews {
    /// Begins views for a log, which store their snapshots in `folder`. They start from one of an earlier run,
    /// if there is one up to the position `resume_at`.
    pub(crate) fn begin(
        views: &ViewsHandle,
        log: &dyn EventLog,
        folder: &Path,
        resume_at: Position,
    ) -> Result<Self, LogError> {
        let next = Self { views: views.clone(), is_successor: true };
        next.open(log.reader()?, log.history().clone(), folder.into(), resume_at, None);
        Ok(next)
    }

    /// Begins empty views that have other definitions. They have no engine if these are invalid.
    pub(crate) fn with_definitions(
        views: &ViewsHandle,
        (reader, history): (Box<dyn LogReader>, History),
        folder: &Path,
        definitions: Definitions,
    ) -> Self {
        let next = Self { views: views.clone(), is_successor: false };
        next.open(reader, history, folder.into(), Position::START, Some(definitions));
        next
    }

    fn open(
        &self,
        reader: Box<dyn LogReader>,
        history: History,
        folder: PathBuf,
        resume_at: Position,
        definitions: Option<Definitions>,
    ) {
        self.send(move |thread| {
            let ViewArchive { snapshots, budget, .. } = &thread.archive;
            let keys = snapshots.keys.as_ref();
            let mut archive =
                ViewArchive::new(reader, &history, resume_at, Some(&folder), keys, *budget);
            thread.next = thread.current.engine().blank().ok().and_then(|mut engine| {
                definitions.map_or(Ok(()), |definitions| engine.define(&definitions)).ok()?;
                if Position::START < resume_at {
                    restore(&mut engine, &mut archive);
                    archive.begin_at(engine.head());
                }
                Some((BoundedEngine::new(engine, Some(CATCHING_UP)), archive))
            });
        });
    }

    /// Takes a step towards a position. Returns the position so far, or an inner none when all is done.
    pub(crate) fn fold_step(&self, head: Position) -> Option<Result<Option<Position>, FoldError>> {
        let is_successor = self.is_successor;
        self.ask(move |thread| {
            let bytes = thread.memory().grant(SecondEngine::Compaction);
            let (mut next, mut archive) = thread.take_next(is_successor)?;
            let progress = if let Some(bytes) = bytes {
                next.folded.engine.set_memory_budget(bytes);
                fold_step(&mut next, &mut archive, head)
            } else {
                thread.work_on_maintenance();
                Ok(Some(next.engine().head()))
            };
            if has_more_failures(next.engine(), thread.current.engine()) {
                return Some(Err(no_room(&archive)));
            }
            if is_successor {
                next.folded.engine.warm_up_like(thread.current.engine());
            }
            thread.next = Some((next, archive));
            Some(progress)
        })
    }

    /// Runs a closure on the serving engine and on that of these views. It must leave both at their heads.
    pub(crate) fn read<T: Send + 'static>(
        &self,
        task: impl FnOnce(&mut Engine, &mut Engine) -> T + Send + 'static,
    ) -> Option<T> {
        self.ask(|thread| {
            thread.update_slices();
            let (next, _) = thread.next.as_mut()?;
            Some(task(&mut thread.current.folded.engine, &mut next.folded.engine))
        })
    }

    /// Waits until the thread has folded all commits, and keeps it from reading the log.
    pub(crate) fn pause(&self) -> Option<PausedViews> {
        let (paused, has_paused) = mpsc::channel();
        self.send(move |thread| {
            let Some((next, archive)) = thread.take_next(true) else { return };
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
        let _ = self.views.messages.send(ViewsMessage::NextLog(Box::new(step)));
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
    fn take_next(&mut self, is_successor: bool) -> Option<(BoundedEngine, ViewArchive)> {
        let next = self.next.take();
        let current = self.current.engine();
        next.filter(|(next, _)| {
            self.goes_on()
                && current.building().is_none()
                && (!is_successor || current.folds_like(next.engine()))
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
