//! The work of the thread between its tasks: replay engines, snapshots and new definitions.

use std::time::Instant;

use everview_core::{DefineError, DefineProblem, Position};

use super::{IDLE_TIME, ViewsThread, give_back_memory};
use crate::platform::logging;
use crate::views::engine_memory::{EngineMemory, SecondEngine};
use crate::views::far_past::KEEP_TIME;
use crate::views::replay_engine::{ReplayEngine, ReplayPurpose, STEP_EVENTS};
use crate::views::{FoldError, PastError, snapshot};

impl ViewsThread {
    /// Drops what is no longer needed, and begins the chore that is due.
    pub(super) fn plan(&mut self) {
        let is_recent = |time: &Instant| time.elapsed() < KEEP_TIME;
        self.whole_failed = self.whole_failed.filter(is_recent);
        self.run_waiting();
        self.drop_outdated_erasure();
        self.ranges.drop_unused();
        if self.whole_needed.take_if(|time| !is_recent(time)).is_some()
            | self.cursor.take_if(|(_, time)| !is_recent(time)).is_some()
        {
            self.current.folded.unchecked = u64::MAX;
        }
        let engine = self.current.engine();
        let lacking = self.lacking();
        let whole =
            self.whole_needed.filter(|_| !engine.log().is_window()).map(|_| Position::START);
        let is_outdated = |it: &mut ReplayEngine| {
            let serves = matches!((it.purpose, lacking), (ReplayPurpose::Whole(after), Some(wanted)) if after <= wanted);
            !serves || it.definitions != *engine.definitions()
        };
        let has_dropped = self.whole.take_if(is_outdated).is_some()
            | self.build.take_if(|it| Some(&it.definitions) != engine.awaited()).is_some()
            | self.past.release_if_old();
        self.current.kept_after = whole.or(self.cursor.map(|(position, _)| position));
        if has_dropped {
            give_back_memory();
        }
        self.limit_patterns();
        if self.goes_on() {
            self.current.tend(&self.archive);
            if self.last_events.take_if(|time| IDLE_TIME <= time.elapsed()).is_some() {
                self.current.save_while_idle(&self.archive);
                give_back_memory();
            }
        }
    }

    /// Leaves to the patterns of slices only the memory that no view needs.
    pub(super) fn limit_patterns(&mut self) {
        if self.relations.has_patterns() {
            let before = self.relations.pattern_bytes();
            self.relations.limit_patterns(self.memory().for_patterns());
            if self.relations.pattern_bytes() + self.archive.budget.garbage() < before {
                give_back_memory();
            }
        }
    }

    /// Returns the position after which events are wanted, if the engine has forgotten some of them.
    fn lacking(&self) -> Option<Position> {
        let engine = self.current.engine();
        let may_try = self.whole_failed.is_none();
        let wants_all = !self.waiting.is_empty();
        let cursor = self.cursor.filter(|_| may_try).map(|(position, _)| position);
        wants_all.then_some(Position::START).or(cursor).filter(|it| *it < engine.log().base())
    }

    pub(super) fn has_work(&self) -> bool {
        self.current.has_maintenance()
            || self.has_erasure_work()
            || self.relations.is_loading()
            || self.past.has_work()
            || self.dry_runs.has_work()
            || self.lacking().is_some()
            || self.current.engine().building().is_some()
    }

    /// Advances each pending background job by one step.
    pub(super) fn work(&mut self) {
        let is_idle = self.past.has_engine() && !self.past.has_work();
        if self.has_work() && is_idle && self.memory().reclaims_idle_readers() {
            self.past.clear().for_each(drop);
            give_back_memory();
        }
        if self.current.has_maintenance() {
            self.work_on_maintenance();
        }
        if self.has_erasure_work() {
            self.work_on_erasure();
        }
        if self.relations.is_loading() {
            self.relations.load_patterns(self.current.engine().log(), &mut self.archive);
        }
        if self.past.has_work()
            && let Some(bytes) = self.memory().grant(SecondEngine::PastRead)
        {
            self.past.work(&mut self.current.folded.engine, bytes, &mut self.archive);
            if !self.past.has_work() {
                give_back_memory();
            }
        }
        if self.dry_runs.has_work()
            && let Some(bytes) = self.memory().grant(SecondEngine::DryRun)
            && self.dry_runs.work(self.current.engine(), bytes, &mut self.archive)
        {
            give_back_memory();
        }
        if let Some(position) = self.lacking()
            && let Some(bytes) = self.memory().grant(SecondEngine::FullReplay)
        {
            self.work_on_whole(position, bytes);
        }
        if self.current.engine().building().is_some() {
            if self.current.engine().awaited().is_none() {
                self.current.folded.engine.build_step(STEP_EVENTS);
            } else if let Some(bytes) = self.memory().grant(SecondEngine::Rebuild) {
                self.work_on_build(bytes);
            }
            if self.current.engine().building().is_none() {
                self.end_build();
            }
        }
    }

    pub(super) fn memory(&self) -> EngineMemory {
        let engines = [
            (SecondEngine::Rebuild, self.build.as_ref().map_or(0, ReplayEngine::bytes)),
            (SecondEngine::FullReplay, self.whole.as_ref().map_or(0, ReplayEngine::bytes)),
            (SecondEngine::Erasure, self.erased_views().map_or(0, |it| it.bounded.bytes())),
            (SecondEngine::Compaction, self.next.as_ref().map_or(0, |(next, _)| next.bytes())),
            (SecondEngine::PastRead, self.past.bytes()),
        ];
        EngineMemory {
            budget: self.archive.budget,
            serving: self.current.bytes(),
            is_collecting: self.current.is_collecting() && self.current.has_maintenance(),
            engines,
            patterns: self.relations.pattern_bytes(),
        }
    }

    pub(super) fn work_on_maintenance(&mut self) {
        self.current.work(&mut self.archive);
        if let Some(retired) = self.current.retired.take() {
            if self.memory().free() < retired.views_bytes() {
                drop(retired);
            } else {
                self.past.keep(retired);
            }
            give_back_memory();
        }
    }

    /// Runs the tasks that need all events, if the engine has them.
    pub(super) fn run_waiting(&mut self) {
        if self.waiting.is_empty() || self.current.engine().log().is_window() {
            return;
        }
        self.update_slices();
        for task in std::mem::take(&mut self.waiting) {
            task(Ok(&mut self.current.folded.engine));
        }
        self.whole_needed = Some(Instant::now());
        // A task may have added a view that is written in Rust.
        self.current.cancel_collection();
        self.note_definitions();
        self.relations.mark_stale();
        for question in self.past.clear() {
            self.past.ask(question, &mut self.current.folded.engine, &mut self.archive);
        }
    }

    /// Takes a step with an engine that is to replace the current one. Returns it, and true if it is at the head.
    fn advance(
        &mut self,
        replay: Option<ReplayEngine>,
        purpose: ReplayPurpose,
        bytes: u64,
    ) -> Result<(ReplayEngine, bool), FoldError> {
        let engine = self.current.engine();
        let awaited = engine.awaited().filter(|_| purpose == ReplayPurpose::Build);
        let definitions = awaited.unwrap_or(engine.definitions());
        let first =
            if let ReplayPurpose::Whole(position) = purpose { position } else { Position::START };
        let begin = || ReplayEngine::new(engine, definitions, purpose, first, bytes, &self.archive);
        let mut replay = replay.map_or_else(begin, Ok)?;
        replay.limit(bytes);
        let has_arrived = replay.step(engine, engine.head(), &mut self.archive)?;
        Ok((replay, has_arrived))
    }

    fn work_on_whole(&mut self, position: Position, bytes: u64) {
        let whole = self.whole.take();
        match self.advance(whole, ReplayPurpose::Whole(position), bytes) {
            Ok((whole, false)) => self.whole = Some(whole),
            Ok((whole, true)) => {
                self.go_on_as(whole);
                self.current.kept_after = Some(position);
                self.run_waiting();
            }
            Err(problem) => {
                logging::error!("the past cannot be folded: {problem}");
                self.whole_failed = Some(Instant::now());
                for task in self.waiting.drain(..) {
                    task(Err(PastError::Unreachable(problem.to_string())));
                }
            }
        }
    }

    fn work_on_build(&mut self, bytes: u64) {
        let build = self.build.take();
        let advanced = self.advance(build, ReplayPurpose::Build, bytes);
        let engine = &mut self.current.folded.engine;
        let (mut build, has_arrived) = match advanced {
            Ok(advanced) => advanced,
            Err(problem) => {
                logging::error!("the new views cannot be built: {problem}");
                let problem = DefineProblem::HistoryMissing { base: engine.log().base() };
                let error = DefineError { view: String::new(), place: "log".into(), problem };
                return engine.note_awaited(Err(error));
            }
        };
        // As in one engine, a view fails alone if there is nothing to keep.
        let may_fail =
            engine.views().next().is_none() || build.definitions == *engine.definitions();
        match build.engine().and_then(|it| it.failed_definition()).filter(|_| !may_fail) {
            Some(error) => engine.note_awaited(Err(error)),
            None if has_arrived => {
                engine.cancel_define();
                self.label = snapshot::label(engine, &build.definitions);
                self.go_on_as(build);
            }
            None => {
                engine.note_awaited(Ok(build.range().1.get()));
                self.build = Some(build);
            }
        }
    }

    fn go_on_as(&mut self, replay: ReplayEngine) {
        if let Some(next) = replay.into_bounded() {
            self.current.hand_over(next);
        }
        give_back_memory();
        self.relations.mark_stale();
        // There may be new notices now.
        self.state.send_modify(|_| {});
    }

    /// Removes the snapshots of the definitions that were replaced or refused.
    fn end_build(&mut self) {
        self.note_definitions();
        self.archive.snapshots.retain(&[&self.label], self.current.engine().head());
        self.current.note_other_views();
        give_back_memory();
    }

    fn note_definitions(&mut self) {
        self.archive.source.cached = None;
        let label = snapshot::label(self.current.engine(), self.current.engine().definitions());
        if std::mem::replace(&mut self.label, label) != self.label {
            self.current.lose_snapshots();
        }
    }
}
