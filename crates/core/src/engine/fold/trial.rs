//! Finds out whether the views can take the events of a command.
//!
//! A command must not make a table view quarantine an event, add a duplicate to a unique index, or cause an error in
//! a *critical* view: a derived view that the caller names, or an input of one.
//!
//! A [`Trial`] folds events and takes them back. Other derived views, other indexes and the subscriptions notice
//! nothing, because in the end nothing has changed. An engine that has the only copy of its log folds a command just
//! once instead, and begins a trial only if the views then show a defect: see [`Engine::check_appended`].

use alloc::collections::BTreeSet;
use alloc::string::String;
use alloc::vec::Vec;

use super::retention::RetentionSweep;
use crate::engine::{Engine, FoldStrategy, ViewSet, ViewState};
use crate::query::SecondaryIndex;
use crate::{AppendError, EvaluateError, Key, NewEvent, Position, ProjectError, Row, StaleRow};

/// Events on trial in an engine. They are taken back when this is dropped.
#[derive(Debug)]
pub struct Trial<'a> {
    engine: &'a mut Engine,
    /// True for each view that is critical.
    is_critical: Vec<bool>,
    /// True for each view whose changes are needed. Collecting them costs more than folding does.
    is_settled: Vec<bool>,
    start: TrialSavepoint,
    /// The state before the last [`Trial::fold`].
    last: TrialSavepoint,
}

#[derive(Debug, Clone)]
struct TrialSavepoint {
    head: Position,
    /// A rewind would read events to set this clock back.
    retention_sweep: RetentionSweep,
}

/// An error that events would cause in a view.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Breakage {
    /// The view.
    pub view: String,
    /// The index of the event that a table view would quarantine. None for a duplicate, and if a derived view
    /// could not compute a row.
    pub event: Option<usize>,
    /// The reason.
    pub error: ProjectError,
}

impl Engine {
    /// Begins a trial with the names of the critical views. Returns none unless the playhead is at the head.
    #[doc(hidden)]
    pub fn trial(&mut self, critical: &[&str]) -> Option<Trial<'_>> {
        if !self.follows() || self.failure().is_some() {
            return None;
        }
        let is_critical = self.views.dependencies_of(critical);
        let is_settled = self.views.dependencies_of(&self.views.with_unique(critical));
        // The reason is needed however many events are in quarantine.
        self.views.kept = usize::MAX;
        let start = TrialSavepoint::of(self);
        Some(Trial { engine: self, is_critical, is_settled, last: start.clone(), start })
    }

    /// Returns false if no event of this type can fail in a [`Trial`] with these critical views.
    #[doc(hidden)]
    pub fn may_refuse(&self, event_type: &str, critical: &[&str]) -> bool {
        self.views.reads(event_type)
            || self.basis(&self.views.with_unique(critical)).reads(event_type)
    }

    /// Checks the events after a position, which one command has appended, as a [`Trial`] would. If they cause an
    /// error, this removes them and returns it. The playhead must be at the head.
    ///
    /// # Errors
    ///
    /// Returns an error if the log does not accept the events a second time.
    #[doc(hidden)]
    pub fn check_appended(
        &mut self,
        after: Position,
        critical: &[&str],
    ) -> Result<Option<Breakage>, AppendError> {
        if after == self.head() || !self.views.has_defect(after, critical) {
            return Ok(None);
        }
        let epoch = self.log.epoch();
        let events: Vec<_> = self.log.after(after).map(|it| (it.to_new(), it.version)).collect();
        self.rewind(after);
        let breakage = self.trial(critical).map_or(Ok(None), |mut it| it.fold(&events, None))?;
        if breakage.is_none() {
            events.iter().try_for_each(|(event, _)| self.append(epoch, event).map(drop))?;
        }
        Ok(breakage)
    }
}

impl ViewSet {
    /// Returns some names, and those of the views with a unique index.
    fn with_unique<'a>(&'a self, names: &[&'a str]) -> Vec<&'a str> {
        let has_unique = |view: &&ViewState| view.indexes.iter().any(SecondaryIndex::is_unique);
        let unique = self.all.iter().filter(has_unique).map(|view| &*view.name);
        names.iter().copied().chain(unique).collect()
    }

    /// Returns true if the events after a position may have caused what a trial refuses.
    fn has_defect(&mut self, after: Position, critical: &[&str]) -> bool {
        let is_critical = self.dependencies_of(critical);
        let has_error = self.all.iter().zip(is_critical).any(|(view, is_critical)| {
            Some(&after) < view.quarantine.positions().last()
                || is_critical && view.fold.query().is_some_and(|it| it.errors().next().is_some())
        });
        has_error || self.interpreter.is_some_and(|it| (it.has_duplicates)(self))
    }

    pub(super) fn has_duplicates(&mut self) -> bool {
        let Self { all, dictionary, .. } = self;
        all.iter_mut().any(|ViewState { table, indexes, .. }| {
            indexes.iter_mut().any(|index| index.has_duplicates(table, dictionary))
        })
    }

    pub(super) fn new_duplicate(&mut self) -> Option<Breakage> {
        let Self { all, dictionary, .. } = self;
        all.iter_mut().find_map(|ViewState { name, table, indexes, .. }| {
            indexes.iter_mut().find_map(|index| {
                let values = index.new_duplicate(table, dictionary)?;
                let error = ProjectError::Duplicate { columns: index.name.clone(), values };
                Some(Breakage { view: name.clone(), event: None, error })
            })
        })
    }

    pub(super) fn follow_unique(&mut self) {
        let Self { all, dictionary, .. } = self;
        for ViewState { table, indexes, .. } in all {
            for index in indexes.iter_mut().filter(|index| index.is_unique()) {
                index.follow(table, dictionary);
            }
        }
    }
}

impl TrialSavepoint {
    fn of(engine: &Engine) -> Self {
        Self { head: engine.head(), retention_sweep: engine.views.retention_sweep.clone() }
    }
}

impl Trial<'_> {
    /// Folds the events of a user, each with its version in its stream. Returns the first error that
    /// they cause. An event that only waits behind an earlier one causes none.
    ///
    /// # Errors
    ///
    /// Returns an error if the log does not accept an event.
    pub fn fold(
        &mut self,
        events: &[(NewEvent, u64)],
        user: Option<&str>,
    ) -> Result<Option<Breakage>, AppendError> {
        self.last = TrialSavepoint::of(self.engine);
        // `collect` would add a sort to every page's download.
        let mut known = BTreeSet::<(_, Key)>::new();
        known.extend(self.errors().map(|(view, key, _)| (view, Key::clone(key))));
        let Engine { log, views, timeline, .. } = &mut *self.engine;
        for (event, _) in events {
            log.append_by(log.epoch(), event, user)?;
        }
        log.set_versions(self.last.head, events.iter().map(|(_, version)| *version));
        views.seek_tables(log.head(), log, timeline);
        self.settle();
        let refused = self.refused_event().or_else(|| self.refused_later(events, user));
        let error = refused.or_else(|| self.new_error(&known));
        let views = &mut self.engine.views;
        Ok(error.or_else(|| (views.interpreter?.new_duplicate)(views)))
    }

    /// Returns the rows that the last fold has added to a critical view, each with 1, and removed, with -1.
    pub fn changes(&self, view: &str) -> impl Iterator<Item = (Row, i64)> + use<'_> {
        let views = &self.engine.views;
        let view = views.index(view).filter(|view| self.is_critical[*view]);
        let changes = view.into_iter().flat_map(|view| views.all[view].table.changes());
        let rows = changes.flat_map(|(_, before, after)| [(before, -1), (after, 1)]);
        rows.filter_map(|(row, sign)| Some((views.dictionary.values(row?), sign)))
    }

    /// Returns the [stale rows](Engine::stale_rows) of a critical view with the events so far.
    pub fn stale_rows(&self, view: &str) -> Vec<StaleRow> {
        self.engine.stale_rows(view)
    }

    /// Takes the last fold back.
    pub fn undo(&mut self) {
        let Engine { log, views, timeline, .. } = &mut *self.engine;
        views.retention_sweep = RetentionSweep::default();
        views.rewind(self.last.head, log, timeline);
        views.retention_sweep = self.last.retention_sweep.clone();
        log.truncate(self.last.head);
        self.settle();
    }

    fn settle(&mut self) {
        let views = &mut self.engine.views;
        views.settle_among(|view| self.is_settled[view]);
        if let Some(interpreter) = views.interpreter {
            (interpreter.follow_unique)(views);
        }
    }

    fn refused_event(&self) -> Option<Breakage> {
        let new = self.engine.views.all.iter().flat_map(|view| {
            view.quarantine.kept().iter().rev().take_while(|it| self.last.head < it.position)
        });
        let first = new.filter(|it| it.behind().is_none()).min_by_key(|it| it.position)?;
        let event = usize::try_from(first.position.get() - self.last.head.get() - 1).ok();
        Some(Breakage { view: first.view.clone(), event, error: first.error.clone() })
    }

    /// Returns the error of an event that waits behind a quarantined one, if it fails without that too.
    fn refused_later(&self, events: &[(NewEvent, u64)], user: Option<&str>) -> Option<Breakage> {
        // A function may fail for any reason without its earlier rows, so only clauses are tried.
        let is_holding = |view: &ViewState| {
            matches!(view.fold, FoldStrategy::Declared(_))
                && Some(&self.last.head) < view.quarantine.positions().last()
        };
        let all = &self.engine.views.all;
        let mut alone = all.iter().any(is_holding).then(|| self.engine.emptied().ok())??;
        let is_tried = |name: &str| all.iter().any(|view| view.name == name && is_holding(view));
        alone.views.is_outside_trial =
            alone.views.all.iter().map(|it| !is_tried(&it.name)).collect();
        let breakage = alone.trial(&[])?.fold(events, user).ok()??;
        is_bad_value(&breakage.error).then_some(breakage)
    }

    /// Returns an error of a critical view that is not among the known ones.
    fn new_error(&self, known: &BTreeSet<(usize, Key)>) -> Option<Breakage> {
        let (view, _, error) =
            self.errors().find(|(view, key, _)| !known.contains(&(*view, Key::clone(key))))?;
        let view = self.engine.views.all[view].definition().into();
        let error = ProjectError::Evaluate { place: "sql".into(), error: error.clone() };
        Some(Breakage { view, event: None, error })
    }

    fn errors(&self) -> impl Iterator<Item = (usize, &Key, &EvaluateError)> {
        let views = self.engine.views.all.iter().enumerate();
        let views = views.filter(|(view, _)| self.is_critical[*view]);
        let queries = views.filter_map(|(view, state)| Some((view, state.fold.query()?)));
        queries.flat_map(|(view, query)| query.errors().map(move |(key, error)| (view, key, error)))
    }
}

/// Returns true for an error that the lack of earlier events cannot explain.
fn is_bad_value(error: &ProjectError) -> bool {
    match error {
        ProjectError::Element { error, .. } => is_bad_value(error),
        ProjectError::Evaluate { error, .. } => {
            !matches!(error, EvaluateError::DivisionByZero { .. })
        }
        _ => false,
    }
}

impl Drop for Trial<'_> {
    fn drop(&mut self) {
        core::mem::swap(&mut self.last, &mut self.start);
        self.undo();
        self.engine.views.kept = self.engine.limits.kept;
        // Settling discards the changes made by the undo, before any subscription sees them.
        self.engine.settle();
    }
}
