//! Gives table views access to the parts of an event.

use super::batch::{BatchEvent, BatchValues};
use super::field::{PathTree, cell as cell_of, number_error};
use crate::Log;
use crate::collections::hash_index::TOUCHED_TOGETHER;
use crate::collections::paged::PagedList;
use crate::encoding::json::Json;
use crate::log::event::{EventField, whole};
use crate::log::{EnvelopeRole, EventText};
use crate::sql::{EvaluateError, PathStep, QualifiedName};
use crate::value::cell::{Cell, Dictionary};

/// An event of a batch with its values.
#[derive(Debug)]
pub(crate) struct EventScope<'a> {
    pub(crate) event: &'a BatchEvent,
    pub(crate) values: BatchValues<'a>,
    pub(crate) paths: &'a PathTree,
    pub(crate) log: &'a Log,
    pub(crate) dictionary: &'a mut Dictionary,
}

impl<'a> EventScope<'a> {
    /// Returns the value in a slot.
    #[inline]
    pub(super) fn data(&mut self, slot: usize) -> Result<Cell, EvaluateError> {
        match self.values.cell(self.event, slot, self.dictionary) {
            Cell::UNREADABLE => {
                Err(number_error(self.json(slot).unwrap_or(Json::NULL), self.paths.name(slot)))
            }
            cell => Ok(cell),
        }
    }

    /// Returns the JSON in a slot that is read as JSON.
    pub(super) fn json(&self, slot: usize) -> Option<Json<'a>> {
        self.values.json(self.event, slot)
    }

    /// Returns a field of the event that is not in its data.
    #[inline]
    pub(super) fn field(&mut self, field: EventField) -> Cell {
        let BatchEvent { names, position, time, .. } = self.event;
        let count = match field {
            EventField::Subject => return names.subject,
            EventField::Type => return names.event_type,
            EventField::Source => return self.name(EnvelopeRole::Source),
            EventField::Time => return time.map_or(Cell::NULL, Dictionary::moment),
            EventField::Id => return self.name(EnvelopeRole::Id),
            EventField::Position => position.get(),
            EventField::Epoch => self.log.epoch_at(*position).get(),
            EventField::StreamVersion => self.log.version_at(*position),
        };
        self.dictionary.integer(whole(count))
    }

    /// Returns an attribute that not all events have, such as an extension of `CloudEvents`. Few
    /// views use any, so they are searched in the text.
    pub(super) fn attribute(&mut self, number: usize) -> Result<Cell, EvaluateError> {
        let name = self.paths.attribute_name(number);
        let mut text = EventText::default();
        let event = self.log.read(self.event.position, &mut text);
        let found = event.as_ref().and_then(|event| Json::from_checked(&event.raw).get(name));
        let Some(json) = found else { return Ok(Cell::NULL) };
        let steps = [PathStep::Field(name.into())].into();
        cell_of(json, &QualifiedName { steps, offset: 0 }, self.dictionary)
    }

    /// Returns the id or the source of the event.
    fn name(&mut self, role: EnvelopeRole) -> Cell {
        let name = self.values.block.event(self.event.index).name(role).name();
        match role {
            EnvelopeRole::Id => self.dictionary.text(&name),
            _ => self.dictionary.uncounted(|dictionary| dictionary.text(&name)),
        }
    }
}

/// The cells of the names that many events share.
#[derive(Debug, Clone, Copy)]
pub(crate) struct EventNames {
    pub(super) event_type: Cell,
    pub(crate) subject: Cell,
}

/// The cells of the names of a log's streams, by their codes.
#[derive(Debug, Clone, Default)]
pub(crate) struct StreamCells(PagedList<Cell>);

impl StreamCells {
    #[inline]
    pub(super) fn cell(&mut self, code: u32, log: &Log, dictionary: &mut Dictionary) -> Cell {
        let known = self.0.get(code as usize).filter(|cell| !cell.is_null());
        known.unwrap_or_else(|| self.add(code, log, dictionary))
    }

    #[inline(never)]
    fn add(&mut self, code: u32, log: &Log, dictionary: &mut Dictionary) -> Cell {
        // New streams come in the order of their codes.
        if (code as usize).is_multiple_of(TOUCHED_TOGETHER) {
            dictionary.expect(log.subject_names(code));
        }
        let cell = dictionary.text(log.subject_name(code));
        *self.0.covered(code as usize) = cell;
        cell
    }
}
