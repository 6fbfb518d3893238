//! Views with a function for each type of event.

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::{NamedRow, message};
use crate::command::{Message, MessageError};
use crate::json::Json;
use crate::{BatchProjector, Event, ProjectError, Row, RowChange, Value};

type EventHandler<R> = Box<dyn Fn(&mut R, &str, Json<'_>) -> Result<(), MessageError> + Send>;

/// A view with a row for each stream. Its key is `subject`, and its other columns are the fields of
/// the struct `R`, whose default is the row before the first event.
pub struct Projection<R> {
    columns: Arc<[String]>,
    /// The functions, each with its types of events.
    handlers: Vec<(Vec<&'static str>, EventHandler<R>)>,
}

impl<R: Default + Serialize + DeserializeOwned> Projection<R> {
    /// Creates a view that reads no events yet.
    pub fn new() -> Self {
        let row = message::write(&R::default());
        let fields = Json::parse(&row).into_iter().flat_map(Json::members);
        Self { columns: fields.map(|(name, _)| name.into_owned()).collect(), handlers: Vec::new() }
    }

    /// Adds a pure function that changes the row for each event of a type. An event whose data is
    /// no `T` is quarantined.
    pub fn on<T: DeserializeOwned>(
        mut self,
        event_type: &'static str,
        change: impl Fn(&mut R, T) + Send + 'static,
    ) -> Self {
        let handler = move |row: &mut R, _: &str, data: Json<'_>| {
            message::read(None, &[], data).map(|data| change(row, data))
        };
        self.handlers.push(([event_type].into(), Box::new(handler)));
        self
    }

    /// Adds such a function for all types of a message, such as the enum of a decider's events.
    pub fn on_event<E: Message>(mut self, change: impl Fn(&mut R, E) + Send + 'static) -> Self {
        let handler = move |row: &mut R, event_type: &str, data: Json<'_>| {
            E::read(event_type, data).map(|event| change(row, event))
        };
        self.handlers.push((E::TYPES.into(), Box::new(handler)));
        self
    }

    fn fold(&self, event: &Event<'_>, cells: Option<Row>) -> Result<Vec<Value>, ProjectError> {
        let row = cells.map(|cells| NamedRow::new(Arc::clone(&self.columns), cells).to());
        let row = row.transpose().map_err(|error| ProjectError::Refused(error.to_string()))?;
        let mut row: R = row.unwrap_or_default();
        for (_, handler) in
            self.handlers.iter().filter(|(types, _)| types.contains(&event.event_type))
        {
            handler(&mut row, event.event_type, Json::from_checked(&event.data))?;
        }
        let row = message::write(&row);
        let object = Json::parse(&row).ok().filter(|json| {
            row.starts_with('{')
                && json.members().map(|(name, _)| name).eq(self.columns.iter().map(String::as_str))
        });
        let cells = object
            .and_then(|json| json.members().map(|(_, cell)| Value::from_json(cell)).collect());
        cells.ok_or_else(|| {
            ProjectError::Refused(format!(
                "expected a struct with the fields of its default, found {row}"
            ))
        })
    }
}

impl<R: Default + Serialize + DeserializeOwned> Default for Projection<R> {
    fn default() -> Self {
        Self::new()
    }
}

impl<R: Default + Serialize + DeserializeOwned> BatchProjector for Projection<R> {
    fn key(&self) -> Vec<String> {
        ["subject".into()].into()
    }

    fn columns(&self) -> Vec<String> {
        self.columns.to_vec()
    }

    fn reads(&self, event_type: &str) -> bool {
        self.handlers.iter().any(|(types, _)| types.contains(&event_type))
    }

    fn project(
        &self,
        events: &[Event<'_>],
        row: &dyn Fn(&[Value]) -> Option<Row>,
    ) -> Vec<Result<Vec<RowChange>, ProjectError>> {
        // Cells instead of structs, so that an event sees the same row in any batch.
        let mut changed: BTreeMap<&str, Row> = BTreeMap::new();
        let results = events.iter().map(|event| {
            let key = [Value::text(event.subject)];
            let cells = changed.remove(event.subject).or_else(|| Some(row(&key)?.get(1..)?.into()));
            let cells = self.fold(event, cells)?;
            changed.insert(event.subject, cells.as_slice().into());
            Ok([RowChange { key: key.into(), values: Some(cells) }].into())
        });
        results.collect()
    }
}

impl<R> fmt::Debug for Projection<R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Projection").field("columns", &self.columns).finish_non_exhaustive()
    }
}
