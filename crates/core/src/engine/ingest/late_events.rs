//! Inserts events at earlier positions of the log.
//!
//! The events are first appended, so that the whole log decides whether they are accepted. Then the
//! log is rearranged from the earliest of their positions on, and the views are rewound to it and
//! replayed. The time depends on the number of events after that position, not on the length of the
//! log.

use alloc::vec::Vec;

use crate::collections::sort;
use crate::engine::Engine;
use crate::log::EventRun;
use crate::spill::ColdError;
use crate::{AppendError, Epoch, NewEvent, Position, Reader};

/// The outcome of inserting events.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Inserted {
    /// The number of events that were inserted.
    pub accepted: u64,
    /// The number of events that were dropped, because the log already had them or because they
    /// came twice.
    pub duplicates: u64,
}

/// The reason why no event was inserted. Nothing was changed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum InsertError {
    /// The log does not hold the position.
    #[error("expected a place after {first} to {last}, found one after {found}")]
    Place {
        /// The first position after which events can be inserted.
        first: Position,
        /// The last such position, which is the head.
        last: Position,
        /// The position that was given.
        found: Position,
    },
    /// The next event has an earlier epoch, and epochs never decrease.
    #[error("expected an epoch of {expected} or earlier before {position}, found {found}")]
    Epoch {
        /// The position of the next event.
        position: Position,
        /// The epoch of the next event.
        expected: Epoch,
        /// The epoch of the events to insert.
        found: Epoch,
    },
    /// The log does not accept one of the events.
    #[error("event {number} of those to insert: {error}")]
    Append {
        /// The number of the event, counted from 1.
        number: usize,
        /// The reason.
        error: AppendError,
    },
    /// The sequence numbers of a source would go back.
    #[error("the events do not belong there: {0}")]
    Order(AppendError),
    /// A part of the spilled data cannot be read back. The rows stay those of the playhead, and the
    /// engine stops: see [`Engine::failure`].
    #[error(transparent)]
    Cold(#[from] ColdError),
}

impl InsertError {
    fn of_splice(error: AppendError) -> Self {
        match error {
            AppendError::Cold(error) => Self::Cold(error),
            error => Self::Order(error),
        }
    }
}

/// A change at one place of the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct LogSplice {
    pub(crate) after: Position,
    /// The number of following events that are removed.
    pub(crate) dropped: u64,
    /// The number of events that are inserted.
    pub(crate) inserted: u64,
    /// The epoch of the inserted events.
    pub(crate) epoch: Epoch,
}

impl LogSplice {
    const fn is_something(&self) -> bool {
        self.dropped > 0 || self.inserted > 0
    }
}

impl Engine {
    /// Inserts events after a position, as if they had been accepted there. Events that the log
    /// already has are dropped and counted. The events after the position keep their bytes, times
    /// and epochs. Their positions and versions increase.
    ///
    /// The views are as if the log had always had this order. A playhead at the head stays at the
    /// head. A playhead before the inserted events does not move. A playhead after them stays at
    /// its event, which has a new position.
    ///
    /// The caller decides the order in which logs are merged.
    /// [`Log::partition_point`](crate::Log::partition_point) finds the position of an event in that
    /// order.
    ///
    /// ```
    /// use everview::engine::{Engine, Epoch};
    /// use everview::{NewEvent, Position};
    ///
    /// let event = |id: &str| NewEvent {
    ///     id: id.into(),
    ///     source: "/shop".into(),
    ///     event_type: "OrderPlaced".into(),
    ///     subject: "order-1".into(),
    ///     time: None,
    ///     data: "{}".into(),
    ///     attributes: Vec::new(),
    /// };
    /// let mut engine = Engine::default();
    /// for id in ["a", "c"] {
    ///     engine.append(Epoch::new(1), &event(id))?;
    /// }
    /// let late = [event("b"), event("c")];
    /// let inserted = engine.insert(Position::new(1), Epoch::new(1), &late)?;
    /// assert_eq!((inserted.accepted, inserted.duplicates), (1, 1));
    /// let ids: Vec<_> = engine.log().after(Position::START).map(|event| event.id).collect();
    /// assert_eq!(ids, ["a", "b", "c"]);
    /// assert_eq!(engine.position(), Position::new(3));
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    ///
    /// Returns an error if the log does not hold the position, if the epoch does not fit there, or
    /// if the log does not accept one of the events. Nothing is changed then.
    #[doc(hidden)]
    pub fn insert(
        &mut self,
        after: Position,
        epoch: Epoch,
        events: &[NewEvent],
    ) -> Result<Inserted, InsertError> {
        self.check_place(after)?;
        let before = self.log.epoch_at(after);
        let position = after.next();
        if epoch < before {
            let error = AppendError::Fenced { expected: before, found: epoch };
            return Err(InsertError::Append { number: 1, error });
        }
        let expected = self.epoch_behind(after);
        if after < self.log.head() && expected < epoch {
            return Err(InsertError::Epoch { position, expected, found: epoch });
        }
        self.insert_all((1..).zip(events).map(|(number, event)| (after, epoch, number, event)))
    }

    /// Inserts events, each after its own position in the current log. This merges another log into
    /// this one in a single pass. Events for the same position keep their given order. Each event
    /// gets the epoch of the event that it precedes. Everything else is as with [`Engine::insert`].
    ///
    /// ```
    /// use everview::engine::{Engine, Epoch};
    /// use everview::{NewEvent, Position};
    ///
    /// let event = |id: u32| NewEvent {
    ///     id: format!("{id}"),
    ///     source: "/shop".into(),
    ///     event_type: "OrderPlaced".into(),
    ///     subject: "order-1".into(),
    ///     time: None,
    ///     data: format!(r#"{{"clock":{id}}}"#),
    ///     attributes: Vec::new(),
    /// };
    /// let mut engine = Engine::default();
    /// for id in [10, 20, 30] {
    ///     engine.append(Epoch::new(1), &event(id))?;
    /// }
    /// // The agreed order is that of the ids here.
    /// let order = |id: &str| id.parse::<u32>().unwrap_or(0);
    /// let late: Vec<_> = [25, 5, 26]
    ///     .map(|id| (engine.log().partition_point(|other| order(&other.id) <= id), event(id)))
    ///     .into();
    /// engine.merge(&late)?;
    /// let ids: Vec<_> = engine.log().after(Position::START).map(|event| event.id).collect();
    /// assert_eq!(ids, ["5", "10", "20", "25", "26", "30"]);
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    ///
    /// Returns the errors of [`Engine::insert`].
    #[doc(hidden)]
    pub fn merge(&mut self, late: &[(Position, NewEvent)]) -> Result<Inserted, InsertError> {
        let mut placed = Vec::with_capacity(late.len());
        for (number, (after, event)) in (1..).zip(late) {
            self.check_place(*after)?;
            placed.push((*after, self.epoch_behind(*after), number, event));
        }
        sort::sort(&mut placed, |(a, ..), (b, ..)| a.cmp(b));
        self.insert_all(placed)
    }

    /// Reads a whole input, and inserts its events after a position. They get the epoch of the
    /// event that they precede. [`Engine::intake`] reports refused records, as for any input.
    /// Records are stored unchanged, with all extensions.
    ///
    /// # Errors
    ///
    /// Returns an error if the log does not hold the position, or if the sequence numbers of a
    /// source would go back. Nothing is changed then.
    #[doc(hidden)]
    pub fn insert_read(
        &mut self,
        after: Position,
        reader: &mut Reader,
        bytes: &[u8],
    ) -> Result<Inserted, InsertError> {
        self.check_place(after)?;
        let head = self.log.head();
        let epoch = self.epoch_behind(after);
        let before = self.intake.clone();
        reader.prepare(bytes, true);
        reader.feed(bytes, &mut self.intake_of(reader));
        reader.finish(&mut self.intake_of(reader));
        let inserted = self.log.head().get() - head.get();
        let splice = LogSplice { after, dropped: 0, inserted, epoch };
        if let Err(error) = self.splice(head, &[splice]) {
            self.intake = before;
            return Err(InsertError::of_splice(error));
        }
        Ok(Inserted { accepted: inserted, duplicates: self.intake.duplicates - before.duplicates })
    }

    /// Inserts events that are sorted by position. Each has its epoch there, and its number among
    /// the given events.
    fn insert_all<'a>(
        &mut self,
        late: impl IntoIterator<Item = (Position, Epoch, usize, &'a NewEvent)>,
    ) -> Result<Inserted, InsertError> {
        let head = self.log.head();
        let mut splices: Vec<LogSplice> = Vec::new();
        let mut done = Inserted::default();
        for (after, epoch, number, event) in late {
            match self.log.append(self.log.epoch(), event) {
                Ok(_) => done.accepted += 1,
                Err(AppendError::Duplicate { .. }) => {
                    done.duplicates += 1;
                    continue;
                }
                Err(error) => {
                    self.log.truncate(head);
                    return Err(InsertError::Append { number, error });
                }
            }
            match splices.last_mut().filter(|last| last.after == after) {
                Some(last) => last.inserted += 1,
                None => splices.push(LogSplice { after, dropped: 0, inserted: 1, epoch }),
            }
        }
        self.splice(head, &splices).map_err(InsertError::of_splice)?;
        self.intake.accepted += done.accepted;
        self.intake.duplicates += done.duplicates;
        Ok(done)
    }

    fn check_place(&self, after: Position) -> Result<(), InsertError> {
        let first = self.log.base();
        let last = self.log.head();
        if (first..=last).contains(&after) {
            return Ok(());
        }
        Err(InsertError::Place { first, last, found: after })
    }

    /// Returns the epoch of the event after a position or, at the head, that of the log.
    pub(crate) fn epoch_behind(&self, after: Position) -> Epoch {
        let is_head = after == self.log.head();
        if is_head { self.log.epoch() } else { self.log.epoch_at(after.next()) }
    }

    /// Applies changes to the log and the views. The events to insert are those of the log after
    /// `head`.
    fn splice(&mut self, head: Position, splices: &[LogSplice]) -> Result<(), AppendError> {
        let Some(first) = first_of(splices) else { return Ok(()) };
        let playhead = self.timeline.position;
        if self.log.storage().is_some() && first < playhead {
            // The views must not keep rows of the old order if the way back cannot be read.
            self.seek(first);
        }
        if let Err(error) = self.splice_log(head, splices) {
            self.seek(playhead);
            return Err(error);
        }
        self.replay(head, playhead, splices);
        Ok(self.log.check()?)
    }

    /// Applies changes to the log only.
    ///
    /// # Errors
    ///
    /// Returns an error if the sequence numbers of a source would go back, or if a part of the log
    /// cannot be read back. The events to insert are then removed, and the rest is unchanged.
    pub(crate) fn splice_log(
        &mut self,
        head: Position,
        splices: &[LogSplice],
    ) -> Result<(), AppendError> {
        let Some(first) = first_of(splices) else { return Ok(()) };
        let order = Self::order(head, first, splices);
        self.require_past(first);
        let arranged = self.log.check().map_err(AppendError::Cold);
        let arranged = arranged.and_then(|()| self.log.arrange(first, &order));
        if arranged.is_err() {
            self.log.truncate(head);
        }
        arranged
    }

    /// Updates the views after changes to the log. The playhead stays at its event.
    pub(crate) fn replay(&mut self, head: Position, playhead: Position, splices: &[LogSplice]) {
        let Some(first) = first_of(splices) else { return };
        for gap in &mut self.intake.gaps {
            gap.position = moved(gap.position, head, splices);
        }
        let playhead = match playhead {
            position if position == head => self.log.head(),
            position => moved(position, head, splices),
        };
        if self.rewind_views(first) {
            self.seek(playhead);
        }
    }

    /// Returns the new order of the events after the first change.
    fn order(head: Position, first: Position, splices: &[LogSplice]) -> Vec<EventRun> {
        let stay = |after: Position, last: Position| {
            let count = last.get() - after.get();
            EventRun { after, count, epoch: None }
        };
        let mut order = Vec::new();
        let mut new = head;
        let mut at = first;
        let splices = splices.iter().copied().filter(LogSplice::is_something);
        for LogSplice { after, dropped, inserted, epoch } in splices {
            order.push(stay(at, after));
            order.push(EventRun { after: new, count: inserted, epoch: Some(epoch) });
            new = Position::new(new.get() + inserted);
            at = Position::new(after.get() + dropped);
        }
        order.push(stay(at, head));
        order
    }
}

/// Returns the position of the first change.
fn first_of(splices: &[LogSplice]) -> Option<Position> {
    splices.iter().find(|splice| splice.is_something()).map(|splice| splice.after)
}

/// Returns the new position of an event. For a removed event, that is the position of its
/// replacement or, without one, of the event before it.
fn moved(position: Position, head: Position, splices: &[LogSplice]) -> Position {
    let is_new = position > head;
    let mut number = if is_new { position.get() - head.get() } else { position.get() };
    let mut came = 0;
    let mut went = 0;
    for LogSplice { after, dropped, inserted, .. } in splices {
        let here = after.get() + came - went;
        if is_new {
            if number <= *inserted {
                return Position::new(here + number);
            }
            number -= inserted;
        } else if number <= after.get() {
            break;
        } else if number <= after.get() + dropped {
            return Position::new(here + (number - after.get()).min(*inserted));
        }
        came += inserted;
        went += dropped;
    }
    Position::new(number + came - went)
}
