//! Folds events into some views and takes them back, to find out what they would do.
//!
//! The other views, the indexes and the subscriptions notice nothing, because in the end nothing has
//! changed.

use alloc::collections::BTreeSet;
use alloc::string::String;
use alloc::vec::Vec;

use super::retention::RetentionSweep;
use crate::engine::Engine;
use crate::{AppendError, EvaluateError, Key, NewEvent, Position, ProjectError, Row, StaleRow};

/// Events on trial in an engine. They are taken back when this is dropped.
#[derive(Debug)]
pub struct Trial<'a> {
    engine: &'a mut Engine,
    is_in: Vec<bool>,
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
    /// The index of the event that a table view would quarantine. None if a derived view could not
    /// compute a row.
    pub event: Option<usize>,
    /// The reason.
    pub error: ProjectError,
}

impl Engine {
    /// Begins a trial in the views with these names, and in all that they read. Returns none unless
    /// the playhead is at the head.
    pub fn trial(&mut self, views: &[&str]) -> Option<Trial<'_>> {
        if !self.follows() || self.failure().is_some() {
            return None;
        }
        let is_in = self.views.dependencies_of(views);
        self.views.is_outside_trial = is_in.iter().map(|is_in| !is_in).collect();
        // The reason is needed however many events are in quarantine.
        self.views.kept = usize::MAX;
        let start = TrialSavepoint::of(self);
        Some(Trial { engine: self, is_in, last: start.clone(), start })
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
        views.settle_among(|view| self.is_in[view]);
        Ok(self.refused_event().or_else(|| self.refused_later(events, user)).or_else(|| {
            let (view, _, error) =
                self.errors().find(|(view, key, _)| !known.contains(&(*view, Key::clone(key))))?;
            let view = self.engine.views.all[view].definition().into();
            let error = ProjectError::Evaluate { place: "sql".into(), error: error.clone() };
            Some(Breakage { view, event: None, error })
        }))
    }

    /// Returns the rows that the last fold has added to a view, each with 1, and removed, with -1.
    pub fn changes(&self, view: &str) -> impl Iterator<Item = (Row, i64)> + use<'_> {
        let views = &self.engine.views;
        let view = views.index(view).filter(|view| self.is_in[*view]);
        let changes = view.into_iter().flat_map(|view| views.all[view].table.changes());
        let rows = changes.flat_map(|(_, before, after)| [(before, -1), (after, 1)]);
        rows.filter_map(|(row, sign)| Some((views.dictionary.values(row?), sign)))
    }

    /// Returns the [stale rows](Engine::stale_rows) of a view with the events so far.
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
        views.settle_among(|view| self.is_in[view]);
    }

    fn refused_event(&self) -> Option<Breakage> {
        let views = self.engine.views.all.iter().zip(&self.is_in).filter(|(_, is_in)| **is_in);
        let new = views.flat_map(|(view, _)| {
            view.quarantine.kept().iter().rev().take_while(|it| self.last.head < it.position)
        });
        let first = new.filter(|it| it.behind().is_none()).min_by_key(|it| it.position)?;
        let event = usize::try_from(first.position.get() - self.last.head.get() - 1).ok();
        Some(Breakage { view: first.view.clone(), event, error: first.error.clone() })
    }

    /// Returns the error of an event that waits behind a quarantined one, if it fails without that too.
    fn refused_later(&self, events: &[(NewEvent, u64)], user: Option<&str>) -> Option<Breakage> {
        let views = self.engine.views.all.iter();
        let holding = views.filter(|it| Some(&self.last.head) < it.quarantine.positions().last());
        let names: Vec<_> = holding.map(|view| &*view.name).collect();
        let mut alone = names.first().and_then(|_| self.engine.emptied().ok())?;
        let breakage = alone.trial(&names)?.fold(events, user).ok()??;
        is_bad_value(&breakage.error).then_some(breakage)
    }

    fn errors(&self) -> impl Iterator<Item = (usize, &Key, &EvaluateError)> {
        let views = self.engine.views.all.iter().enumerate().filter(|(view, _)| self.is_in[*view]);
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
        self.engine.views.is_outside_trial.clear();
        self.engine.views.kept = self.engine.limits.kept;
        // Settling discards the changes made by the undo, before any subscription sees them.
        self.engine.settle();
    }
}
