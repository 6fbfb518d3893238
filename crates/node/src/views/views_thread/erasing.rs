//! The work of the thread for an erasure: prepares it between tasks, checks it, and swaps the engines.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;
use std::thread;

use everview_core::Position;
use tokio::sync::{oneshot, watch};

use super::ViewsThread;
use crate::log::erased_name;
use crate::platform::logging;
use crate::slices::closing::{RELATIONS, has_permissions};
use crate::views::archive::remove_folder;
use crate::views::engine_memory::SecondEngine;
use crate::views::erasure::erased_views::{ErasedLog, ErasedViews, PrepareError, STEP_EVENTS};
use crate::views::erasure::revival::RevivalGuard;
use crate::views::erasure::{ErasureObjection, ErasurePlan, ErasureStep};
use crate::views::{ErasureEffect, MAX_WAITING_EVENTS, ViewsMessage};

/// An erasure that is being prepared.
pub(super) struct PreparedErasure {
    plan: Arc<ErasurePlan>,
    views: Result<ErasedViews, PrepareError>,
    /// The position up to which the commits have been paid for with steps.
    paced: u64,
    files: ErasureFiles,
    /// Gets the effects when these views take over.
    effects: oneshot::Sender<Vec<ErasureEffect>>,
}

/// The folder of an erasure. Large files take long to remove, so another thread does that.
struct ErasureFiles {
    folder: Option<PathBuf>,
    /// Closed when the folder is gone.
    is_ready: watch::Sender<bool>,
}

impl Drop for ErasureFiles {
    fn drop(&mut self) {
        self.is_ready.send_replace(false);
        let Some(folder) = self.folder.take() else { return };
        let is_ready = self.is_ready.clone();
        let own = folder.clone();
        let remove = move || {
            remove_folder(&own);
            drop(is_ready);
        };
        if thread::Builder::new().name("erasure".into()).spawn(remove).is_err() {
            remove_folder(&folder);
        }
    }
}

impl ViewsThread {
    pub(super) fn handle_erasure(&mut self, plan: Arc<ErasurePlan>, step: ErasureStep) {
        match step {
            ErasureStep::Prepare { log, is_ready, effects } => {
                self.erasures += 1;
                let log = Box::new(ErasedLog { log, plan: Arc::clone(&plan) });
                let archive = self.archive.for_erasure(log, self.erasures);
                let files = ErasureFiles { folder: archive.folder(), is_ready };
                let cursor = self.cursor.map(|(position, _)| position);
                let engine = &mut self.current.folded.engine;
                let views = ErasedViews::new(engine, &self.archive, archive, &plan, cursor);
                let paced = self.current.engine().head().get();
                self.erasing = Some(PreparedErasure { plan, views, paced, files, effects });
            }
            // The client may have hung up.
            ErasureStep::Preview(sender) => drop(sender.send(self.preview_erasure(&plan))),
            // The writer may have given up.
            ErasureStep::Check { head, reply } => {
                drop(reply.send(self.check_erasure(&plan, head)));
            }
            ErasureStep::Abandon => drop(self.erasing.take_if(|it| Arc::ptr_eq(&it.plan, &plan))),
        }
    }

    pub(super) fn erased_views(&self) -> Option<&ErasedViews> {
        self.erasing.as_ref()?.views.as_ref().ok()
    }

    /// Drops the work for an erasure if the views are others now.
    pub(super) fn drop_outdated_erasure(&mut self) {
        let engine = self.current.engine();
        if self.erased_views().is_some_and(|it| !engine.folds_like(it.bounded.engine())) {
            self.erasing = None;
        }
    }

    pub(super) fn has_erasure_work(&self) -> bool {
        self.erasing.as_ref().is_some_and(|it| !*it.files.is_ready.borrow())
            || self.erased_views().is_some_and(|it| it.head() < self.current.engine().head())
    }

    /// Takes a step, and says whether the erasure is ready. It is also ready if it cannot be prepared.
    pub(super) fn work_on_erasure(&mut self) {
        let bytes = self.memory().grant(SecondEngine::Erasure);
        let cursor = self.cursor.map(|(position, _)| position);
        let Some(PreparedErasure { views, files, .. }) = &mut self.erasing else { return };
        let stepped = views.as_mut().map_or(Ok(true), |it| {
            let step = |bytes| it.step(self.current.engine(), &mut self.archive, bytes, cursor);
            bytes.map_or(Ok(false), step)
        });
        let is_ready = stepped.unwrap_or_else(|error| {
            logging::warn!("an erasure cannot be prepared beside other work: {error}");
            *views = Err(error);
            true
        });
        files.is_ready.send_if_modified(|known| std::mem::replace(known, is_ready) != is_ready);
    }

    /// Takes steps for twice as many events as have come, so that the erasure reaches a moving head.
    pub(super) fn pace_erasure(&mut self) {
        let head = self.current.engine().head().get();
        let share = STEP_EVENTS as u64 / 2;
        while let Some(erasing) = self.erasing.as_mut().filter(|it| it.paced + share <= head) {
            erasing.paced += share;
            if self.has_erasure_work() {
                self.work_on_erasure();
            }
        }
    }

    fn preview_erasure(
        &mut self,
        plan: &Arc<ErasurePlan>,
    ) -> Result<Vec<ErasureEffect>, ErasureObjection> {
        self.check_erasure(plan, self.current.engine().position())?;
        let erasing = self.erasing.as_mut().ok_or(ErasureObjection::Outdated)?;
        let views =
            erasing.views.as_mut().map_err(|it| ErasureObjection::Unchecked(it.to_string()))?;
        if !*erasing.files.is_ready.borrow() {
            return Err(ErasureObjection::Late);
        }
        Ok(views.effects(self.current.engine(), plan))
    }

    fn check_erasure(
        &mut self,
        plan: &Arc<ErasurePlan>,
        head: Position,
    ) -> Result<(), ErasureObjection> {
        self.work_on_erasure();
        let erasing = self.erasing.as_ref().filter(|it| Arc::ptr_eq(&it.plan, plan));
        let erasing = erasing.ok_or(ErasureObjection::Outdated)?;
        let engine = self.current.engine();
        let guard = RevivalGuard::new(engine, &self.archive.source.in_use, plan);
        if !has_permissions(engine) && guard.is_empty() {
            return Ok(());
        }
        let unchecked = |reason: String| {
            if has_permissions(engine) {
                ErasureObjection::Unchecked(reason)
            } else {
                guard.uncompared(reason)
            }
        };
        if let Some(failure) = &self.state.borrow().failure {
            return Err(unchecked(failure.clone()));
        }
        let views = erasing.views.as_ref().map_err(|it| unchecked(it.to_string()))?;
        if !*erasing.files.is_ready.borrow() || engine.position() != head {
            return Err(ErasureObjection::Late);
        }
        let is_unknown =
            |view: &&str| engine.view(view).is_some() && views.swap_diff.deltas(view).is_none();
        if let Some(view) = RELATIONS.into_iter().find(is_unknown) {
            return Err(ErasureObjection::Unchecked(format!(
                "the view `{view}` or a source of it has outgrown its budget"
            )));
        }
        match self.relations.gained_permission(plan, &views.swap_diff, &views.closed) {
            Some(permission) => Err(ErasureObjection::Widens(permission)),
            None => guard.check(&views.swap_diff),
        }
    }

    /// Goes on without the streams that have these names now. Returns false if that was not prepared.
    pub(super) fn finish_erasure(&mut self, erased: &BTreeSet<String>, head: Position) -> bool {
        let Some(PreparedErasure { plan, views: Ok(mut views), files, effects, .. }) =
            self.erasing.take()
        else {
            return false;
        };
        let planned: BTreeSet<_> = plan.slots.values().map(|slot| erased_name(*slot)).collect();
        let engine = self.current.engine();
        if erased.is_empty() || planned != *erased || engine.head() != head || !self.goes_on() {
            return false;
        }
        // A node that the others could not reach may still have much to fold.
        let is_near = head.get() - views.head().get() <= MAX_WAITING_EVENTS;
        self.state.send_modify(|state| state.is_current = is_near);
        if views.catch_up(engine, &mut self.archive).is_err() {
            return false;
        }
        // Nobody waits for the effects if another node has erased.
        drop(effects.send(views.effects(engine, &plan)));
        self.build = None;
        self.whole = None;
        let questions = self.past.clear();
        self.current.change_over(views.bounded, views.swap_diff);
        self.archive.take_over(views.archive, &self.label);
        self.relations.erase(&plan);
        self.update_slices();
        self.publish_state();
        self.state.send_modify(|state| state.is_current = true);
        questions.for_each(|question| self.handle(ViewsMessage::RunAt(question)));
        drop(files);
        true
    }
}
