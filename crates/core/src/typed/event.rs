//! Gives the functions of a view their events.

use alloc::string::String;
use core::fmt;

use serde::de::DeserializeOwned;

use super::field_buffer::FieldBuffer;
use crate::command::{Message, MessageError};
use crate::encoding::json::Json;
use crate::log::message::derived;
use crate::log::{FieldValue, json, text};
use crate::projection::ProjectorInput;
use crate::value::codec::{self, Datum, DatumReader};
use crate::{Event, ProjectError, Timestamp};

/// The facts about an event that a [`TableView`](super::TableView) gets beside its data.
pub struct EventContext<'a> {
    /// The name of the event's stream.
    pub stream: &'a str,
    /// The time of the event. The events of commands always have one.
    pub time: Option<Timestamp>,
    input: &'a ProjectorInput<'a>,
}

impl<'a> EventContext<'a> {
    pub(crate) fn new(input: &'a ProjectorInput<'a>) -> Self {
        Self { stream: input.log.subject_name(input.event.stream), time: input.event.time, input }
    }

    /// Returns the event's number in its stream, from 1.
    pub fn version(&self) -> u64 {
        self.input.with_event(|event| event.version).unwrap_or_default()
    }

    /// Returns the user or key whose request caused the event, if it had one.
    pub fn sender(&self) -> Option<String> {
        self.input.with_event(|event| event.caused_by().map(String::from))?
    }
}

impl fmt::Debug for EventContext<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("EventContext")
            .field("stream", &self.stream)
            .field("time", &self.time)
            .finish_non_exhaustive()
    }
}

/// The data of an event, to be read as a type.
#[derive(Clone, Copy)]
pub(super) enum EventData<'a> {
    InLog(&'a ProjectorInput<'a>),
    Assembled(&'a Event<'a>),
}

impl EventData<'_> {
    /// Reads the event as a message, among whose types it has this index.
    #[inline]
    pub(crate) fn message<E: Message>(self, type_index: usize) -> Result<E, ProjectError> {
        self.read_in_place(|reader| E::decode_by_serde(type_index, reader)?.ok())
            .map_or_else(|| self.read_text(E::read), Ok)
    }

    pub(crate) fn any<T: DeserializeOwned>(self) -> Result<T, ProjectError> {
        self.read_in_place(|reader| codec::decode(reader).ok())
            .map_or_else(|| self.read_text(|_, data| derived::read_any(data)), Ok)
    }

    /// Reads the values where the log has them. Returns none if the event needs its text: it is upcast, has an
    /// object in its data, or does not fit the type at the first attempt.
    #[inline]
    fn read_in_place<T>(self, decode: impl FnOnce(DatumReader<'_>) -> Option<T>) -> Option<T> {
        let Self::InLog(ProjectorInput { log, block, event, .. }) = self else { return None };
        let in_block = (!event.may_be_upcast).then(|| block.event(event.index))?;
        let mut buffer = FieldBuffer::default();
        let fields = buffer.take(in_block.data_width());
        for (field, (name, value)) in fields.iter_mut().zip(in_block.flat_data(log.automaton())?) {
            let datum = match value {
                FieldValue::Integer(number) => Datum::Int(number),
                FieldValue::Text(bytes) => Datum::Text(text(bytes)),
                FieldValue::Json(bytes) => json(bytes).into(),
                FieldValue::Uuid(_) | FieldValue::Moment(_) => return None,
            };
            *field = (name, datum);
        }
        decode(Datum::Fields(fields).into())
    }

    #[cold]
    fn read_text<T>(
        self,
        read: fn(&str, Json<'_>) -> Result<T, MessageError>,
    ) -> Result<T, ProjectError> {
        let read = |event: &Event<'_>| Ok(read(event.event_type, Json::from_checked(&event.data))?);
        match self {
            Self::Assembled(event) => read(event),
            Self::InLog(input) => {
                input.with_event(read).ok_or("the log cannot read the event back")?
            }
        }
    }
}
