//! Gives table views access to the parts of an event.

use super::batch::{BatchColumns, BatchEvent};
use super::field::{Paths, cell as cell_of};
use crate::cell::{Cell, Dictionary};
use crate::event::{EventField, whole};
use crate::hashed::TOUCHED_TOGETHER;
use crate::json::Json;
use crate::log::{EventText, Glance};
use crate::pages::List;
use crate::sql::{EvaluateError, Name, PathStep};
use crate::{Event, Log};

/// An event of a batch with its values.
#[derive(Debug)]
pub(crate) struct EventScope<'a> {
    pub(crate) event: &'a BatchEvent,
    /// Its index in the columns.
    pub(crate) number: usize,
    pub(crate) columns: &'a BatchColumns,
    pub(crate) paths: &'a Paths,
    pub(crate) log: &'a Log,
    pub(crate) dictionary: &'a mut Dictionary,
}

impl<'a> EventScope<'a> {
    /// Returns the value in a slot.
    #[inline]
    pub(super) fn data(&self, slot: usize) -> Result<Cell, EvaluateError> {
        self.columns.value(self.number, slot, self.paths)
    }

    /// Returns the JSON in a slot that is read as JSON.
    pub(super) fn json(&self, slot: usize) -> Option<Json<'a>> {
        self.columns.json(self.number, slot, self.paths)
    }

    /// Returns a field of the event that is not in its data.
    #[inline]
    pub(super) fn field(&mut self, field: EventField) -> Cell {
        let BatchEvent { names, position, time, .. } = self.event;
        let count = match field {
            EventField::Subject => return names.subject,
            EventField::Type => return names.event_type,
            EventField::Source => return names.source,
            EventField::Time => return time.map_or(Cell::NULL, Dictionary::moment),
            EventField::Id => return self.id(),
            EventField::Position => position.get(),
            EventField::Epoch => self.log.epoch_at(*position).get(),
            EventField::StreamVersion => self.log.version_at(*position),
        };
        self.dictionary.integer(whole(count))
    }

    /// Returns an attribute that not all events have, such as an extension of `CloudEvents`. Few
    /// views use any, so they are not in the columns.
    pub(super) fn attribute(&mut self, number: usize) -> Result<Cell, EvaluateError> {
        let name = self.paths.attribute_name(number);
        let mut text = EventText::default();
        let event = self.log.read(self.event.position, &mut text);
        let found = event.as_ref().and_then(|event| Json::from_checked(&event.raw).get(name));
        let Some(json) = found else { return Ok(Cell::NULL) };
        let steps = [PathStep::Field(name.into())].into();
        cell_of(json, &Name { steps, offset: 0 }, self.dictionary)
    }

    /// Returns the id of the event. Few views use it, so it is not in the columns.
    fn id(&mut self) -> Cell {
        let mut text = EventText::default();
        let event = self.log.read(self.event.position, &mut text);
        event.map_or(Cell::NULL, |event| self.dictionary.text(&event.id))
    }
}

/// The cells of the names that many events share.
#[derive(Debug, Clone, Copy)]
pub(crate) struct EventNames {
    pub(super) event_type: Cell,
    pub(crate) subject: Cell,
    pub(super) source: Cell,
}

/// The cells of the names in a log, by their codes.
#[derive(Debug, Clone, Default)]
pub(crate) struct NameCells {
    types: List<Cell>,
    subjects: List<Cell>,
    sources: List<Cell>,
}

impl NameCells {
    pub(crate) fn of(
        &mut self,
        codes: Glance,
        event: &Event<'_>,
        dictionary: &mut Dictionary,
    ) -> EventNames {
        EventNames {
            event_type: cell(&mut self.types, codes.event_type, || {
                dictionary.text(event.event_type)
            }),
            subject: cell(&mut self.subjects, codes.subject, || dictionary.text(event.subject)),
            source: cell(&mut self.sources, codes.source, || dictionary.text(event.source)),
        }
    }

    /// Returns the cell of a stream's name.
    #[inline]
    pub(crate) fn subject(&mut self, code: u32, log: &Log, dictionary: &mut Dictionary) -> Cell {
        cell(&mut self.subjects, code, || new_subject(code, log, dictionary))
    }
}

#[inline(never)]
fn new_subject(code: u32, log: &Log, dictionary: &mut Dictionary) -> Cell {
    // New streams come in the order of their codes.
    if (code as usize).is_multiple_of(TOUCHED_TOGETHER) {
        dictionary.expect(log.subject_names(code));
    }
    dictionary.text(log.subject_name(code))
}

#[inline]
fn cell(cells: &mut List<Cell>, code: u32, make: impl FnOnce() -> Cell) -> Cell {
    let code = code as usize;
    let known = cells.get(code).filter(|cell| !cell.is_null());
    known.unwrap_or_else(|| {
        let cell = make();
        *cells.covered(code) = cell;
        cell
    })
}
