//! Forks: copies of an engine in which some events are different.

use alloc::collections::BTreeSet;
use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use crate::collections::sort;
use crate::engine::ingest::late_events::LogSplice;
use crate::engine::query::Subscriptions;
use crate::engine::{Checkpoints, Diff, Engine, SecondaryIndex};
use crate::spill::ColdError;
use crate::{AppendError, NewEvent, Position, ReadError};

/// A change at one place of a log. Positions are those before the change.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Edit {
    /// The position before the place.
    pub after: Position,
    /// The number of following events that are removed.
    pub dropped: u64,
    /// The events to insert. They get the epoch of the event that they precede or replace.
    pub events: Vec<NewEvent>,
}

impl Edit {
    /// Returns an edit that removes an event.
    pub const fn drop(position: Position) -> Self {
        Self { after: position.previous(), dropped: 1, events: Vec::new() }
    }

    /// Returns an edit that replaces an event. The new event may have the same source and id.
    pub fn change(position: Position, event: NewEvent) -> Self {
        Self { after: position.previous(), dropped: 1, events: vec![event] }
    }

    /// Returns an edit that inserts events after a position.
    pub const fn add(after: Position, events: Vec<NewEvent>) -> Self {
        Self { after, dropped: 0, events }
    }
}

/// An error in the edits of a fork. No fork was made, and nothing was changed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ForkError {
    /// An edit refers to events that the log does not hold.
    #[error(
        "edit {number}: expected events from after {first} to {last}, found {after} and the {dropped} after it"
    )]
    Place {
        /// The number of the edit, counted from 1.
        number: usize,
        /// The first position after which events can be edited.
        first: Position,
        /// The position of the last event.
        last: Position,
        /// The position after which the edit begins.
        after: Position,
        /// The number of events that it removes.
        dropped: u64,
    },
    /// An edit begins before the previous one ends. Edits must be in the order of their positions,
    /// with only one for each place.
    #[error("edit {number}: expected a place after {expected} or later, found {found}")]
    Order {
        /// The number of the edit, counted from 1.
        number: usize,
        /// The end of the previous edit.
        expected: Position,
        /// The position after which the edit begins.
        found: Position,
    },
    /// The log does not accept an event.
    #[error("edit {number}: {error}")]
    Append {
        /// The number of the edit, counted from 1.
        number: usize,
        /// The reason.
        error: AppendError,
    },
    /// The log is shorter than the one from which the fork was made.
    #[error("expected a log up to {expected}, found one up to {found}")]
    Head {
        /// The head of the log at that time.
        expected: Position,
        /// The head of the log now.
        found: Position,
    },
    /// A part of the log cannot be read back from where it was spilled to.
    #[error(transparent)]
    Cold(#[from] ColdError),
    /// There is no fork with this number.
    #[error("no fork {number}")]
    Unknown {
        /// The number.
        number: u64,
    },
}

/// The reason why the views of two engines cannot be compared.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum CompareError {
    /// There is no such view.
    #[error(transparent)]
    View(#[from] ReadError),
    /// There is no such fork.
    #[error(transparent)]
    Fork(#[from] ForkError),
    /// The engines are not forks of each other or of the same engine.
    #[error("the two logs have nothing in common")]
    Unrelated,
    /// The engines have different views.
    #[error("the views are not defined alike")]
    Definitions,
}

impl Engine {
    /// Returns a copy of the engine whose log has these edits, at the same playhead. Both continue
    /// independently, and the fork has no subscriptions.
    ///
    /// They share stored events, rows, histories, checkpoints and texts as far as these are the
    /// same, before the edits and after them. The keys of repeated events are computed when an
    /// event is appended to the fork.
    ///
    /// ```
    /// use everview::engine::{Clause, Definitions, Edit, Engine, Epoch, TableDefinition, ViewDefinition};
    /// use everview::values::Value;
    /// use everview::{NewEvent, Position};
    ///
    /// let set = Clause { set: vec![("total".into(), "data.cents".into())], ..Clause::default() };
    /// let mut engine = Engine::default();
    /// engine.define(&Definitions {
    ///     views: vec![(
    ///         "orders".into(),
    ///         ViewDefinition::Table(TableDefinition {
    ///             key: vec!["subject".into()],
    ///             on: vec![("Priced".into(), set)],
    ///             ..TableDefinition::default()
    ///         }),
    ///     )],
    ///     ..Definitions::default()
    /// })?;
    /// let priced = |id: &str, cents: u32| NewEvent {
    ///     id: id.into(),
    ///     source: "/shop".into(),
    ///     event_type: "Priced".into(),
    ///     subject: format!("order-{id}"),
    ///     time: None,
    ///     data: format!(r#"{{"cents":{cents}}}"#),
    ///     attributes: Vec::new(),
    /// };
    /// for (id, cents) in [("1", 500), ("2", 700), ("3", 250)] {
    ///     engine.append(Epoch::new(1), &priced(id, cents))?;
    /// }
    /// let edits = [Edit::drop(Position::new(1)), Edit::change(Position::new(2), priced("2", 900))];
    /// let mut fork = engine.fork(&edits)?;
    /// let diff = engine.diff_with("orders", engine.head(), (&mut fork, Position::new(2)))?;
    /// assert_eq!((diff.removed(), diff.changed(), diff.added()), (1, 1, 0));
    /// assert_eq!(diff.deltas[1].after.as_ref().unwrap()[1], Value::Int(900));
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    ///
    /// Returns an error if an edit does not fit the log.
    pub fn fork(&mut self, edits: &[Edit]) -> Result<Self, ForkError> {
        self.fork_until(self.head(), edits)
    }

    /// Returns a fork like [`Engine::fork`], but without the events after `last`.
    pub(super) fn fork_until(&mut self, last: Position, edits: &[Edit]) -> Result<Self, ForkError> {
        // Otherwise the fork and the engine would each build the deferred history, and share none
        // of it.
        self.require_past(Position::START);
        let checked = self.check_edits(last, edits);
        self.log.check()?;
        checked?;
        if last < self.head() {
            // Otherwise each fork would compute the missing digests itself.
            self.views.checkpoints.complete(&self.views.dictionary);
        }
        let mut fork = self.shared_copy();
        if last < self.head() {
            fork.rewind(last);
        }
        let edited = fork.edit(edits);
        fork.log.check()?;
        edited?;
        // Most of what was folded again is the same as before.
        fork.log.share(&self.log);
        fork.views.share(&self.views);
        Ok(fork)
    }

    /// Returns a fork for trying further events. It is cheaper, since it has no checkpoints and indexes.
    #[doc(hidden)]
    #[must_use]
    pub fn forward_fork(&mut self) -> Self {
        let checkpoints =
            core::mem::replace(&mut self.views.checkpoints, Checkpoints::new(u32::MAX));
        let mut fork = self.shared_copy();
        self.views.checkpoints = checkpoints;
        fork.views
            .all
            .iter_mut()
            .flat_map(|view| &mut view.indexes)
            .for_each(SecondaryIndex::forget);
        fork
    }

    fn shared_copy(&mut self) -> Self {
        self.views.dictionary.share();
        Self {
            log: self.log.fork(),
            limits: self.limits,
            intake: self.intake.clone(),
            notices: self.notices.clone(),
            definitions: self.definitions.clone(),
            rust_code: self.rust_code.clone(),
            views: self.views.clone(),
            timeline: self.timeline.clone(),
            building: None,
            awaited: None,
            build_error: None,
            previous: None,
            indexes: self.indexes.clone(),
            subscriptions: Subscriptions::default(),
        }
    }

    fn check_edits(&mut self, last: Position, edits: &[Edit]) -> Result<(), ForkError> {
        let first = self.log.base();
        if self.log.head() < last {
            return Err(ForkError::Head { expected: last, found: self.log.head() });
        }
        let mut expected = first;
        for (number, Edit { after, dropped, .. }) in (1..).zip(edits) {
            let after = *after;
            let dropped = *dropped;
            if after < first || last < after || last.get() - after.get() < dropped {
                return Err(ForkError::Place { number, first, last, after, dropped });
            }
            if after < expected {
                return Err(ForkError::Order { number, expected, found: after });
            }
            expected = Position::new(after.get() + dropped);
        }
        let is_left_out = |position: Position| {
            let is_in = |edit: &Edit| {
                edit.after < position && position.get() <= edit.after.get() + edit.dropped
            };
            last < position || edits.iter().any(is_in)
        };
        let mut added = BTreeSet::new();
        for (number, edit) in (1..).zip(edits) {
            for NewEvent { source, id, .. } in &edit.events {
                let position = self.log.recognised(source, id);
                let is_there = position.is_some_and(|position| !is_left_out(position));
                if is_there || !added.insert((source, id)) {
                    let source_name = source.clone();
                    let id = id.clone();
                    let error = AppendError::Duplicate { source_name, id };
                    return Err(ForkError::Append { number, error });
                }
            }
        }
        Ok(())
    }

    /// Applies edits to the log. Events are removed before others are added, because a new event
    /// may have the id of a removed one.
    fn edit(&mut self, edits: &[Edit]) -> Result<(), ForkError> {
        let head = self.log.head();
        let splice = |edit: &Edit| LogSplice {
            after: edit.after,
            dropped: edit.dropped,
            inserted: edit.events.len() as u64,
            epoch: self.epoch_behind(edit.after),
        };
        let splices: Vec<LogSplice> = edits.iter().map(splice).collect();
        let refused = |number| move |error| ForkError::Append { number, error };
        let drops: Vec<_> =
            splices.iter().map(|splice| LogSplice { inserted: 0, ..*splice }).collect();
        self.splice_log(head, &drops).map_err(refused(1))?;
        let kept = self.log.head();
        for (number, edit) in (1..).zip(edits) {
            for event in &edit.events {
                self.log.append(self.log.epoch(), event).map_err(refused(number))?;
            }
        }
        let mut dropped = 0;
        let add = |splice: &LogSplice| {
            let after = Position::new(splice.after.get() - dropped);
            dropped += splice.dropped;
            LogSplice { after, dropped: 0, ..*splice }
        };
        let adds: Vec<LogSplice> = splices.iter().map(add).collect();
        self.splice_log(kept, &adds).map_err(refused(edits.len()))?;
        self.replay(head, self.timeline.position, &splices);
        Ok(())
    }

    /// Returns the differences between a view at a position here and at a position of another
    /// engine. One engine must be a fork of the other, or both must be forks of a third one. The
    /// playheads stay where they are.
    ///
    /// The views go back to the last common event, and forward from there. The time depends on the
    /// rows that either side changed since then, not on the size of the logs or views.
    ///
    /// # Errors
    ///
    /// Returns an error if there is no such view, or if the engines cannot be compared.
    pub fn diff_with(
        &mut self,
        view: &str,
        position: Position,
        (other, other_position): (&mut Self, Position),
    ) -> Result<Diff, CompareError> {
        self.views.number(view)?;
        other.views.number(view)?;
        if !self.has_same_views(other) {
            return Err(CompareError::Definitions);
        }
        let from = self.within_past(position);
        let to = other.within_past(other_position);
        let parting = self.log.parting(&other.log).ok_or(CompareError::Unrelated)?;
        let parting = parting.min(from).min(to);
        let here = self.diff(view, parting, from)?;
        let there = other.diff(view, parting, to)?;
        // The way from here to there undoes this side's changes, and then makes those of the other.
        let mut deltas = here.deltas;
        for delta in &mut deltas {
            core::mem::swap(&mut delta.before, &mut delta.after);
        }
        deltas.extend(there.deltas);
        sort::sort(&mut deltas, |a, b| a.key.cmp(&b.key));
        deltas.dedup_by(|made, undone| {
            let is_same_row = made.key == undone.key;
            if is_same_row {
                undone.after = made.after.take();
            }
            is_same_row
        });
        deltas.retain(|delta| delta.columns().next().is_some());
        Ok(Diff { from, to, columns: here.columns, deltas })
    }

    fn has_same_views(&self, other: &Self) -> bool {
        let names = |engine: &Self| -> Vec<String> {
            engine.views().map(|view| view.name().into()).collect()
        };
        self.definitions == other.definitions && names(self) == names(other)
    }
}
