//! Builds new views while the current ones stay in use.
//!
//! New definitions are folded in steps, from the first event on. Events that are appended
//! meanwhile, and rewinds, reach both sets of views. When the new views have caught up, they
//! replace the current ones.
//!
//! A view whose definition did not change is not folded again. Its table moves to the new views,
//! which is possible because all tables share one dictionary. Derived views are computed from the
//! rows of their sources at the end ([`Backfill`]).

use alloc::boxed::Box;
use alloc::rc::Rc;
use alloc::string::String;
use alloc::vec::Vec;
use core::mem::swap;

use super::backfill::Backfill;
use crate::engine::{
    Engine, EventBatch, EventTypes, FoldStrategy, INTERPRETER, Quarantined, RustCode, Timeline,
    ViewSet, ViewState,
};
use crate::{DefineError, DefineProblem, Definitions, OverBudget, Position, Upcaster};

/// The work on derived views that takes about as long as folding one event, in compared pairs of
/// rows.
const EVENT_WORK: u64 = 64;

/// The progress of views that are being built.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Progress {
    /// The number of events folded.
    pub done: u64,
    /// The number of events to fold. After the last one, the new views replace the current ones.
    pub total: u64,
}

/// The effect that other definitions would have on refused events. Nothing was changed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Rehearsal {
    /// The events that are refused now and would be accepted, in order. Only events that are kept
    /// are listed.
    pub mended: Vec<Quarantined>,
    /// The events that would be refused, in order, up to the number that would be kept.
    pub refused: Vec<Quarantined>,
    /// The total number of events that would be refused.
    pub refused_count: u64,
}

/// A set of views that is not in use, with its progress.
#[derive(Debug, Clone)]
pub(crate) struct ViewBuild {
    pub(crate) definitions: Definitions,
    pub(crate) views: ViewSet,
    pub(crate) timeline: Timeline,
    /// True if these views were in use before.
    is_previous: bool,
    backfill: Backfill,
}

impl Engine {
    /// Begins to build new views while the current ones stay in use. Only views that are new or
    /// changed are folded. Views that were already being built are dropped.
    ///
    /// # Errors
    ///
    /// Returns an error if a definition is invalid. Nothing is changed then.
    #[doc(hidden)]
    pub fn begin_define(&mut self, definitions: &Definitions) -> Result<(), DefineError> {
        self.rust_code.interpreter = Some(&INTERPRETER);
        let build = self.prepare(definitions, &self.rust_code.clone())?;
        self.cancel_define();
        self.building = Some(build);
        self.build_error = None;
        Ok(())
    }

    /// Compiles the views and prepares their timeline.
    fn prepare(
        &mut self,
        definitions: &Definitions,
        rust_code: &RustCode,
    ) -> Result<Box<ViewBuild>, DefineError> {
        let mut build = self.compile(definitions, rust_code)?;
        let base = self.log.base();
        let is_folded = |view: &&ViewState| !view.is_elsewhere && !view.is_derived();
        match build.views.all.iter().find(is_folded) {
            // There is nothing to fold, so the new views start at the position of the current ones.
            None => build.go_on(&self.timeline, &self.views),
            Some(view) if base > Position::START => {
                let view = view.name.clone();
                let place = "history".into();
                let problem = DefineProblem::HistoryMissing { base };
                return Err(DefineError { view, place, problem });
            }
            Some(_) => {}
        }
        Ok(build)
    }

    fn compile(
        &mut self,
        definitions: &Definitions,
        rust_code: &RustCode,
    ) -> Result<Box<ViewBuild>, DefineError> {
        let mut build = ViewBuild {
            definitions: definitions.clone(),
            views: ViewSet::new(self.limits),
            timeline: Timeline::new(self.log.base()),
            is_previous: false,
            backfill: Backfill::default(),
        };
        build.views.budget = self.views.budget;
        // Definitions that were accepted once stay valid whatever events there are.
        if *definitions != self.definitions {
            build.views.paths.known_attributes = Some(self.log.attributes());
        }
        self.views.lend_to(&mut build.views, |views| views.compile(definitions, rust_code))?;
        self.find_unchanged(&mut build, rust_code);
        Ok(Box::new(build))
    }

    /// Marks the new views that are the same as a current one.
    fn find_unchanged(&self, build: &mut ViewBuild, rust_code: &RustCode) {
        let changed_types = self.types_with_changed_upcasters(build, rust_code);
        let ViewBuild { definitions, views, .. } = build;
        let is_table = |index: &usize| !views.all[*index].is_derived();
        let tables: Vec<usize> = (0..views.all.len()).filter(is_table).collect();
        for &index in tables.iter().chain(&views.derived) {
            let view = &views.all[index];
            let Some(known) = self.views.find(&view.name) else { continue };
            let is_defined_so =
                || self.definitions.view(view.definition()) == definitions.view(view.definition());
            let has_same_upcasters =
                || !changed_types.iter().any(|name| view.clauses(name).is_some());
            let is_unchanged = match (&known.fold, &view.fold) {
                (FoldStrategy::Declared(_), FoldStrategy::Declared(_)) => {
                    is_defined_so() && has_same_upcasters()
                }
                (FoldStrategy::Projector(a), FoldStrategy::Projector(b)) => {
                    Rc::ptr_eq(a, b) && has_same_upcasters()
                }
                (FoldStrategy::Batched(a), FoldStrategy::Batched(b)) => {
                    Rc::ptr_eq(a, b) && has_same_upcasters()
                }
                (FoldStrategy::Query { .. }, FoldStrategy::Query { sources, .. }) => {
                    is_defined_so() && sources.iter().all(|source| views.all[*source].is_elsewhere)
                }
                _ => false,
            };
            views.all[index].is_elsewhere = is_unchanged && known.failure.is_none();
        }
    }

    /// Returns the event types whose upcasters differ between the current and the new views.
    fn types_with_changed_upcasters(&self, build: &ViewBuild, rust_code: &RustCode) -> Vec<String> {
        let now = &self.definitions.upcasters;
        let then = &build.definitions.upcasters;
        let changed = |these: &[(String, Upcaster)], those: &[(String, Upcaster)]| -> Vec<String> {
            let changed = these.iter().filter(|upcaster| !those.contains(upcaster));
            changed.map(|(from, _)| from.clone()).collect()
        };
        let new = rust_code.upcasters.iter().skip(self.rust_code.upcasters.len());
        let mut types = changed(now, then);
        types.extend(changed(then, now));
        types.extend(new.map(|coded| coded.from.clone()));
        let upcasters = [&self.views.upcasters, &build.views.upcasters];
        types.iter().flat_map(|from| upcasters.map(|these| these.around(from))).flatten().collect()
    }

    /// Folds up to this many further events into the views that are being built. After the last
    /// event, the new views replace the current ones at the same playhead. The last call also
    /// computes the new derived views.
    ///
    /// If no views are being built, nothing is left to do. Data that cannot be read back stops the
    /// build for good: see [`Engine::failure`]. A view that outgrows its budget ends it: see
    /// [`Engine::build_error`].
    #[doc(hidden)]
    pub fn build(&mut self, events: usize) -> Progress {
        self.build_with(events, u64::MAX)
    }

    /// Builds like [`Engine::build`], but computes the new derived views in steps too, each about as
    /// long as folding this many events. It is done when [`Engine::building`] returns `None`.
    #[doc(hidden)]
    pub fn build_step(&mut self, events: usize) -> Progress {
        self.build_with(events, (events.max(1) as u64).saturating_mul(EVENT_WORK))
    }

    /// Returns the error if the last build was given up, because a view outgrew its budget. The
    /// views are then those from before.
    ///
    /// A build goes on if there is nothing to keep: if the engine has no views, or the same
    /// definitions. The view then fails alone.
    #[doc(hidden)]
    pub const fn build_error(&self) -> Option<&DefineError> {
        self.build_error.as_ref()
    }

    fn build_with(&mut self, events: usize, work: u64) -> Progress {
        let target = self.timeline.folded;
        let total = target.get();
        // The tables take their histories along, which only the present definitions can write.
        if let Some(done) = self.building.as_ref().map(|build| build.timeline.folded.get())
            && total <= done.saturating_add(events as u64)
            && !self.build_past(if work == u64::MAX { usize::MAX } else { events.max(1) })
        {
            return Progress { done: done.min(total.saturating_sub(1)), total };
        }
        let Some(build) = &mut self.building else { return Progress { done: total, total } };
        let events = u64::try_from(events).unwrap_or(u64::MAX);
        let done = build.timeline.folded.get().saturating_add(events).min(total);
        let log = &self.log;
        let ViewBuild { views, timeline, .. } = &mut **build;
        let is_last = done == total;
        let playhead = self.timeline.position;
        let go = |views: &mut ViewSet| {
            (is_last && timeline.folded == target
                || views.seek_tables(Position::new(done), log, timeline))
                && (!is_last || views.seek_tables(playhead, log, timeline))
        };
        if log.failure().is_some() || !self.views.lend_to(views, go) {
            return Progress { done: timeline.folded.get().min(total.saturating_sub(1)), total };
        }
        let may_fail = self.views.all.is_empty() || build.definitions == self.definitions;
        let mut is_done = false;
        if is_last && (may_fail || build.views.error().is_none()) {
            swap(&mut self.views.dictionary, &mut build.views.dictionary);
            is_done = build.views.dataflow.is_none_or(|it| {
                (it.derive)(&mut build.backfill, &mut build.views, &self.views.all, work)
            });
            swap(&mut self.views.dictionary, &mut build.views.dictionary);
        }
        if !may_fail && let Some(error) = build.views.error() {
            self.building = None;
            self.build_error = Some(error);
        } else if !is_done {
            return Progress { done: done.min(total.saturating_sub(1)), total };
        } else if let Some(build) = self.building.take() {
            self.swap(*build);
        }
        Progress { done: total, total }
    }

    /// Replaces the current views, at the same playhead.
    fn swap(&mut self, mut build: ViewBuild) {
        let stays = |name: &str| build.views.find(name).is_some_and(|view| view.is_elsewhere);
        self.subscriptions.detach(&mut self.views, stays);
        build.views.take_over(&mut self.views, |view| view.is_elsewhere);
        swap(&mut build.views.dictionary, &mut self.views.dictionary);
        swap(&mut build.views, &mut self.views);
        swap(&mut build.timeline, &mut self.timeline);
        swap(&mut build.definitions, &mut self.definitions);
        self.views.settle();
        self.add_indexes();
        self.subscriptions.attach(&mut self.views);
        self.keep_for_undo(build);
    }

    /// Keeps the replaced views, so that the definition can be undone. Their derived views would be
    /// computed again.
    fn keep_for_undo(&mut self, mut before: ViewBuild) {
        let rust_code = self.rust_code.clone();
        self.previous = self.compile(&before.definitions, &rust_code).ok().map(|mut build| {
            let is_own = |view: &ViewState| !view.is_elsewhere && !view.is_derived();
            build.views.take_over(&mut before.views, is_own);
            build.go_on(&before.timeline, &before.views);
            build.is_previous = true;
            build
        });
    }

    /// Rebuilds the views after something was registered.
    pub(super) fn rebuild(&mut self, rust_code: RustCode) -> Result<(), DefineError> {
        let build = self.prepare(&self.definitions.clone(), &rust_code)?;
        self.rust_code = rust_code;
        let beside = [self.building.replace(build), self.previous.take()];
        self.build(usize::MAX);
        self.check_defined()?;
        // The other sets of views lack the new registration, so they start again.
        let [building, previous] = beside.map(|build| self.begin_again(&*build?));
        self.building = building;
        self.previous = previous;
        Ok(())
    }

    /// Starts a build again. Returns `None` if its views conflict with the registered ones.
    fn begin_again(&mut self, build: &ViewBuild) -> Option<Box<ViewBuild>> {
        let mut again = self.prepare(&build.definitions, &self.rust_code.clone()).ok()?;
        again.is_previous = build.is_previous;
        Some(again)
    }

    /// Returns the progress of the views that are being built, if there are any.
    #[doc(hidden)]
    pub fn building(&self) -> Option<Progress> {
        let total = self.timeline.folded.get();
        let own =
            self.building.as_ref().map(|it| Progress { done: it.timeline.folded.get(), total });
        own.or_else(|| Some(self.awaited.as_ref()?.progress(total)))
    }

    /// Drops the views that are being built.
    #[doc(hidden)]
    pub fn cancel_define(&mut self) {
        self.awaited = None;
        // Views that were in use before are kept for another undo.
        let given_up = self.building.take().filter(|build| build.is_previous);
        self.previous = given_up.or_else(|| self.previous.take());
    }

    /// Begins to build the views of the previous definition. Returns false if there is none, or if
    /// it conflicts with views or upcasters that were registered since.
    ///
    /// The previous tables were kept, so only later events are folded.
    ///
    /// For this, replaced table views stay in memory until the next definition, and their strings stay longer. `memory`
    /// includes them.
    #[doc(hidden)]
    pub fn undo_define(&mut self) -> bool {
        let Some(previous) = self.previous.take() else { return false };
        self.building = Some(previous);
        self.build_error = None;
        true
    }

    /// Returns the effect that other definitions would have on refused events, without changing the
    /// views. It is a dry run of [`Engine::define`].
    ///
    /// # Errors
    ///
    /// Returns an error if a definition is invalid.
    pub fn rehearse(&mut self, definitions: &Definitions) -> Result<Rehearsal, DefineError> {
        let mark = self.views.dictionary.mark();
        self.rust_code.interpreter = Some(&INTERPRETER);
        let rehearsal = self.prepare(definitions, &self.rust_code.clone()).map(|mut build| {
            let ViewBuild { views, timeline, .. } = &mut *build;
            let log = &self.log;
            let last = self.timeline.folded;
            self.views.lend_to(views, |views| views.seek_tables(last, log, timeline));
            for view in views.all.iter_mut().filter(|view| view.is_elsewhere) {
                if let Some(known) = self.views.find(&view.name) {
                    view.quarantine = known.quarantine.clone();
                }
            }
            let is_accepted = |refused: &&Quarantined| {
                let view = views.find(&refused.view);
                view.is_some_and(|view| !view.quarantine.has(refused.position))
            };
            let count = |view: &ViewState| view.quarantine.positions().len() as u64;
            Rehearsal {
                mended: self.views.quarantine().into_iter().filter(is_accepted).cloned().collect(),
                refused: views.quarantine().into_iter().cloned().collect(),
                refused_count: views.all.iter().map(count).sum(),
            }
        });
        self.views.dictionary.forget_since(mark);
        self.check_defined()?;
        rehearsal
    }
}

impl ViewBuild {
    /// Starts at the position of other views that have the same tables.
    fn go_on(&mut self, timeline: &Timeline, views: &ViewSet) {
        self.timeline = timeline.clone();
        self.views.retention_sweep.go_on(&views.retention_sweep);
    }
}

impl ViewSet {
    /// Returns the error for a view that has failed, if there is one.
    pub(crate) fn error(&self) -> Option<DefineError> {
        let failed = self.all.iter().filter_map(|view| Some((view, view.failure?)));
        let (view, reason) = failed.min_by_key(|(_, reason)| *reason == OverBudget::Source)?;
        let place = if view.is_derived() { "sql" } else { "on" };
        Some(DefineError {
            view: view.definition().into(),
            place: place.into(),
            problem: reason.into(),
        })
    }

    /// Runs `work` while other views have the dictionary, which all tables share.
    pub(crate) fn lend_to<T>(&mut self, others: &mut Self, work: impl FnOnce(&mut Self) -> T) -> T {
        swap(&mut self.dictionary, &mut others.dictionary);
        let result = work(others);
        swap(&mut self.dictionary, &mut others.dictionary);
        result
    }

    /// Takes over the tables of other views with the same names.
    fn take_over(&mut self, others: &mut Self, is_taken: impl Fn(&ViewState) -> bool) {
        for view in self.all.iter_mut().filter(|view| is_taken(view)) {
            view.is_elsewhere = false;
            if let Some(other) = others.all.iter_mut().find(|other| other.name == view.name) {
                view.exchange(other);
            }
        }
        // These caches belong to views that were folded elsewhere.
        self.kinds = EventTypes::default();
        self.checkpoints.clear();
        self.batch = EventBatch::default();
    }

    pub(crate) fn find(&self, name: &str) -> Option<&ViewState> {
        self.all.iter().find(|view| view.name == name)
    }
}

impl ViewState {
    pub(crate) fn is_derived(&self) -> bool {
        matches!(self.fold, FoldStrategy::Query { .. })
    }

    /// Exchanges the folded data with a view of the same definition.
    fn exchange(&mut self, other: &mut Self) {
        swap(&mut self.table, &mut other.table);
        swap(&mut self.quarantine, &mut other.quarantine);
        self.bytes = other.bytes;
        self.failure = other.failure;
        self.is_outdated = other.is_outdated;
        if let (FoldStrategy::Query { query, .. }, FoldStrategy::Query { query: others, .. }) =
            (&mut self.fold, &mut other.fold)
        {
            swap(query, others);
        }
        for index in &mut self.indexes {
            if let Some(other) = other.indexes.iter_mut().find(|other| other.is_same(index)) {
                swap(index, other);
            }
        }
    }
}
