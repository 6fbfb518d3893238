//! Table views whose events are folded a batch at a time.

use alloc::borrow::Cow;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;

use super::projector::OTHER_VERSION;
use super::{DirectProjector, ProjectError};
use crate::table::{CellChange, ChangeRecorder, Table};
use crate::unwind::catch_panic;
use crate::upcast::{UpcastEvent, unversioned};
use crate::value::cell::{Cell, Dictionary};
use crate::{Event, Row, Value};

/// A pure function from events to the rows of a view that takes many events at once. It suits code
/// that is costly to call, such as that of another language.
///
/// The same events must give the same rows. This must not depend on
/// how the events are divided into batches: each event sees the rows as the events before it left
/// them, within a batch too.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a view that `project` takes",
    note = "for one row per stream, write `Projection::new().on_event(function)`",
    note = "a `TableView` has its name already: add it with `.table(view)`"
)]
pub trait BatchProjector: fmt::Debug {
    /// Returns the columns of the key, which come first.
    fn key(&self) -> Vec<String>;

    /// Returns the other columns.
    fn columns(&self) -> Vec<String>;

    /// Returns true if it folds events of this type. Other versions of such a type are quarantined,
    /// and other types are ignored.
    fn reads(&self, event_type: &str) -> bool;

    /// Returns true to ignore other versions too, as projectors in JavaScript always have.
    #[doc(hidden)]
    fn ignores_other_versions(&self) -> bool {
        false
    }

    /// Returns true if keys with the same [`Value::common`] name one row. The projector must then
    /// treat them so within a batch.
    #[doc(hidden)]
    fn merges_equal_keys(&self) -> bool {
        false
    }

    /// Returns true if it also gets the [row events](crate::rows) that name its view.
    #[doc(hidden)]
    fn takes_rows(&self) -> bool {
        false
    }

    /// Folds events in their order, and returns the changes of each.
    ///
    /// `row` returns a row with all columns, as it was before the first of these events. When an
    /// event is refused, later events of the same subject wait behind it. They must be skipped and
    /// must not affect other events; their results are ignored. If there are fewer results than
    /// events, the function is called again for the rest.
    fn project(
        &self,
        events: &[Event<'_>],
        row: &dyn Fn(&[Value]) -> Option<Row>,
    ) -> Vec<Result<Vec<RowChange>, ProjectError>>;

    /// Returns a form that needs no batches. Only `Projection` has one.
    #[doc(hidden)]
    fn into_direct(self) -> Result<DirectProjector, Self>
    where
        Self: Sized + 'static,
    {
        Err(self)
    }
}

/// The change of one row by an event.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RowChange {
    /// The row's key: a value for each of its columns.
    pub key: Vec<Value>,
    /// The values of the other columns; none removes the row.
    pub values: Option<Vec<Value>>,
}

/// An event to fold into a view.
#[derive(Debug)]
pub(crate) struct PendingEvent<'a> {
    /// The event as the log has it.
    pub(crate) event: Event<'a>,
    /// The event's type and data after upcasting, if an upcaster applied.
    pub(crate) converted: Option<UpcastEvent>,
    /// The result of [`BatchedProjection::type_index`] for its type.
    pub(crate) type_index: usize,
    /// The number of its stream in the log.
    pub(crate) stream: u32,
    /// Its number in the histories.
    pub(crate) number: u32,
}

impl PendingEvent<'_> {
    /// Returns the event as the view sees it.
    fn seen(&self) -> Event<'_> {
        let Event { position, epoch, version, source, subject, time, .. } = self.event;
        let (event_type, data) = match &self.converted {
            Some(converted) => (&*converted.event_type, &*converted.data),
            None => (self.event.event_type, &*self.event.data),
        };
        let [id, data, raw] = [&*self.event.id, data, &*self.event.raw].map(Cow::Borrowed);
        Event { position, epoch, version, id, source, event_type, subject, time, data, raw }
    }
}

/// A batch projector, and the table that it writes to.
#[derive(Debug)]
pub(crate) struct BatchedProjection<'a> {
    pub(crate) projector: &'a dyn BatchProjector,
    pub(crate) table: &'a mut Table,
    pub(crate) dictionary: &'a mut Dictionary,
    /// A buffer for the changes of one event.
    pub(crate) changes: &'a mut Vec<CellChange>,
}

/// A batch projector does not list its types, so it is asked about each version up to this one.
const MAX_ASKED_VERSION: u32 = 32;

/// Returns a version of an event type that a projector reads.
fn known_version(projector: &dyn BatchProjector, event_type: &str) -> Option<String> {
    let name = unversioned(event_type);
    let numbered = (0..=MAX_ASKED_VERSION).map(|number| format!("{name}.v{number}"));
    [name.into()].into_iter().chain(numbered).find(|version| projector.reads(version))
}

/// The changes of an event, or the reason why it is refused.
type EventChanges = Result<Vec<RowChange>, ProjectError>;

impl BatchedProjection<'_> {
    /// Returns 0 if a projector reads a type, [`OTHER_VERSION`] if it reads only another version, and
    /// none if such events do not concern it.
    pub(crate) fn type_index(projector: &dyn BatchProjector, event_type: &str) -> Option<usize> {
        if projector.reads(event_type) {
            Some(0)
        } else if projector.ignores_other_versions() {
            None
        } else {
            known_version(projector, event_type).map(|_| OTHER_VERSION)
        }
    }

    /// Folds events. Calls `refuse` for each event that is quarantined.
    pub(crate) fn fold(
        &mut self,
        mut events: Vec<PendingEvent<'_>>,
        refuse: &mut dyn FnMut(&Event<'_>, ProjectError),
    ) {
        loop {
            events
                .retain(|PendingEvent { event, stream, .. }| self.is_free(event, *stream, refuse));
            if events.is_empty() {
                break;
            }
            let mut results = self.project(&events);
            if results.is_empty() {
                results.push(Err(ProjectError::Refused(
                    "the projector returned no result for it".into(),
                )));
            }
            let taken = self.take(&events, results, refuse);
            events.drain(..taken);
        }
    }

    /// Returns the results of the first of some events.
    fn project(&self, events: &[PendingEvent<'_>]) -> Vec<EventChanges> {
        let readable = events.iter().take_while(|event| event.type_index != OTHER_VERSION);
        let mut asked: Vec<Event<'_>> = readable.map(PendingEvent::seen).collect();
        if asked.is_empty() {
            let found = String::from(events[0].seen().event_type);
            let expected = known_version(self.projector, &found).unwrap_or_default();
            return [Err(ProjectError::OtherVersion { expected, found })].into();
        }
        let row = |key: &[Value]| {
            let slot = if self.projector.merges_equal_keys() {
                self.table.find_row(key, self.dictionary)
            } else {
                self.table.find_values(key, self.dictionary)
            }?;
            Some(self.dictionary.values(self.table.row(slot)?))
        };
        loop {
            match catch_panic(|| self.projector.project(&asked, &row)) {
                Ok(results) => return results.into_iter().take(asked.len()).collect(),
                Err(panic) if asked.len() == 1 => return [Err(panic.into())].into(),
                // A panic does not say which event has caused it.
                Err(_) => asked.truncate(asked.len() / 2),
            }
        }
    }

    /// Returns true if an event waits behind no other. Otherwise calls `refuse`.
    fn is_free(
        &self,
        event: &Event<'_>,
        stream: u32,
        refuse: &mut dyn FnMut(&Event<'_>, ProjectError),
    ) -> bool {
        let first = self.table.blocked.behind(stream);
        if let Some(first) = first {
            refuse(event, ProjectError::Waiting { first });
        }
        first.is_none()
    }

    /// Applies the results of events. Returns how many are done.
    fn take(
        &mut self,
        events: &[PendingEvent<'_>],
        results: Vec<EventChanges>,
        refuse: &mut dyn FnMut(&Event<'_>, ProjectError),
    ) -> usize {
        let mut taken = 0;
        for (PendingEvent { event, stream, number, .. }, result) in events.iter().zip(results) {
            taken += 1;
            if !self.is_free(event, *stream, refuse) {
                continue;
            }
            let is_accepted_by_projector = result.is_ok();
            match result.and_then(|changes| self.put(&changes)) {
                Ok(()) => self.table.history.push(*number, self.changes),
                Err(error) => {
                    self.table.blocked.add(*stream, event.position);
                    refuse(event, error);
                    if is_accepted_by_projector {
                        // The results of later events may depend on it.
                        break;
                    }
                }
            }
        }
        taken
    }

    /// Applies all changes of an event, or none.
    fn put(&mut self, changes: &[RowChange]) -> Result<(), ProjectError> {
        self.changes.clear();
        let expected = self.table.columns.len();
        let key_width = self.table.key_width();
        for RowChange { key, values } in changes {
            let width = values.as_ref().map_or(expected - key_width, Vec::len);
            let found = key.len() + width;
            if key.len() != key_width || found != expected {
                return Err(ProjectError::Width { expected, found });
            }
        }
        for RowChange { key, values } in changes {
            let mut row: Vec<Cell> =
                key.iter().map(|value| self.dictionary.cell(&value.canonical())).collect();
            let mut slot = self.table.slot(&row);
            if self.table.row(slot).is_none()
                && self.projector.merges_equal_keys()
                && self.table.has_spellings(self.dictionary)
            {
                slot = self.table.find_row(key, self.dictionary).unwrap_or(slot);
                row.copy_from_slice(self.table.key(slot));
            }
            let mut recorder = ChangeRecorder { table: self.table, changes: self.changes };
            let Some(values) = values else {
                recorder.put(slot, None);
                continue;
            };
            row.extend(values.iter().map(|value| self.dictionary.cell(value)));
            recorder.put(slot, Some(&row));
        }
        Ok(())
    }
}
