//! Table views written in Rust.

use alloc::rc::Rc;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::fmt;

use super::{ProjectError, ProjectorInput, StreamPatterns};
use crate::encoding::json::Json;
use crate::log::message::Message;
use crate::sql::JsonNesting;
use crate::table::ChangeRecorder;
use crate::unwind::catch_panic;
use crate::upcast::version_among;
use crate::value::cell::{Cell, Dictionary};
use crate::{Event, Row, Value};

/// A pure function from typed events to the rows of a view.
///
/// A projector reads nothing but its arguments, so the same events give the same rows. Rewinding,
/// replaying and digests depend on that.
///
/// ```
/// use everview_core::command::{Fields, Message, MessageError, ObjectWriter};
/// use everview_core::json::Json;
/// use everview_core::{Engine, Epoch, Event, NewEvent, ProjectError, Projector, Rows, Value};
///
/// /// Something was counted.
/// struct Counted {
///     by: i64,
/// }
///
/// impl Message for Counted {
///     const TYPES: &'static [&'static str] = &["Counted"];
///
///     fn type_name(&self) -> &'static str {
///         "Counted"
///     }
///
///     fn data(&self) -> String {
///         ObjectWriter::new().integer("by", self.by).finish()
///     }
///
///     fn read(_: &str, data: Json<'_>) -> Result<Self, MessageError> {
///         Ok(Self { by: Fields::of(data).integer("by")? })
///     }
/// }
///
/// #[derive(Debug)]
/// struct Totals;
///
/// impl Projector for Totals {
///     type Event = Counted;
///
///     const KEY: &'static [&'static str] = &["counter"];
///     const COLUMNS: &'static [&'static str] = &["total"];
///
///     fn project(
///         &self,
///         counted: Counted,
///         event: &Event<'_>,
///         rows: &mut Rows<'_>,
///     ) -> Result<(), ProjectError> {
///         let key = [Value::text(event.subject)];
///         let total = match rows.get(&key).as_deref() {
///             Some([_, Value::Int(total)]) => *total,
///             _ => 0,
///         };
///         rows.put(&key, &[Value::Int(total + counted.by)])
///     }
/// }
///
/// let mut engine = Engine::default();
/// engine.register("totals", Totals)?;
/// engine.append(
///     Epoch::new(1),
///     &NewEvent {
///         id: "1".into(),
///         source: "/docs".into(),
///         event_type: "Counted".into(),
///         subject: "visits".into(),
///         time: None,
///         data: Counted { by: 3 }.data(),
///     },
/// )?;
/// let totals = engine.view("totals").unwrap();
/// assert_eq!(totals.get(&["visits".into()]).unwrap()[1], Value::Int(3));
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
pub trait Projector: fmt::Debug {
    /// The events that it folds. Other versions of them are quarantined, and other types are ignored.
    type Event: Message;

    /// The columns of the key, which come first.
    const KEY: &'static [&'static str];

    /// The other columns.
    const COLUMNS: &'static [&'static str];

    /// Folds one event into the rows.
    ///
    /// # Errors
    ///
    /// Returns an error if it refuses the event. What it did to the rows is then undone, and later
    /// events of the same stream wait behind this one.
    fn project(
        &self,
        event: Self::Event,
        recorded: &Event<'_>,
        rows: &mut Rows<'_>,
    ) -> Result<(), ProjectError>;
}

/// The rows of a view, as a projector sees them while it folds one event.
#[derive(Debug)]
pub struct Rows<'a> {
    pub(crate) dictionary: &'a mut Dictionary,
    pub(crate) recorder: ChangeRecorder<'a>,
}

impl Rows<'_> {
    /// Returns a row with all its columns, those of the key first.
    pub fn get(&self, key: &[Value]) -> Option<Row> {
        let slot = self.recorder.table.find_values(key, self.dictionary)?;
        Some(self.dictionary.values(self.recorder.table.row(slot)?))
    }

    /// Writes the row with this key. `values` are those of the other columns.
    ///
    /// # Errors
    ///
    /// Returns an error if the key or the values do not have as many values as columns.
    pub fn put(&mut self, key: &[Value], values: &[Value]) -> Result<(), ProjectError> {
        let expected = self.recorder.table.columns.len();
        let found = key.len() + values.len();
        if key.len() != self.recorder.table.key_width() || found != expected {
            return Err(ProjectError::Width { expected, found });
        }
        let mut row: Vec<Cell> =
            key.iter().map(|value| self.dictionary.cell(&value.canonical())).collect();
        let slot = self.recorder.table.slot(&row);
        row.extend(values.iter().map(|value| self.dictionary.cell(value)));
        self.recorder.put(slot, Some(&row));
        Ok(())
    }

    /// Removes a row, if it is there.
    pub fn remove(&mut self, key: &[Value]) {
        if let Some(slot) = self.recorder.table.find_values(key, self.dictionary) {
            self.recorder.put(slot, None);
        }
    }
}

/// A projector that folds one event at a time, whatever its type of events.
pub(crate) trait AnyProjector: fmt::Debug {
    fn columns(&self) -> Vec<String>;
    fn key_columns(&self) -> usize;
    fn event_types(&self) -> &[&'static str];

    /// Returns for each column whether it holds JSON, or nothing if none does.
    fn nesting(&self) -> &[JsonNesting] {
        &[]
    }

    /// Returns those of its types that only events of earlier programs have.
    fn aliases(&self) -> &[&'static str];

    /// Returns the streams whose events it folds.
    fn streams(&self) -> StreamPatterns {
        StreamPatterns::default()
    }

    /// Returns true if an event may change the rows of other streams, even if the key is `subject`.
    fn writes_any_row(&self) -> bool {
        false
    }

    /// Returns sentences about values that its rows cannot hold.
    fn notices(&self) -> Vec<String> {
        Vec::new()
    }

    /// Folds an event whose type has this index in [`AnyProjector::event_types`].
    fn fold(
        &self,
        type_index: usize,
        input: &ProjectorInput<'_>,
        rows: Rows<'_>,
    ) -> Result<(), ProjectError>;
}

/// Returns the recorded types of a message that it does not write.
pub(crate) fn aliases_of<E: Message>() -> &'static [&'static str] {
    E::RECORDED_TYPES.get(E::TYPES.len()..).unwrap_or_default()
}

/// A batch projector of this crate, in the form in which it works on the cells of an engine.
#[derive(Debug)]
pub struct DirectProjector(pub(crate) Rc<dyn AnyProjector>);

/// Stands for the index of a type if the projector reads only other versions of that type.
pub(super) const OTHER_VERSION: usize = usize::MAX;

impl dyn AnyProjector {
    /// Returns the index of an event type, or none if such events do not concern the projector.
    pub(crate) fn type_index(&self, event_type: &str) -> Option<usize> {
        let types = self.event_types();
        let index = types.iter().position(|known| *known == event_type);
        index.or_else(|| version_among(event_type, types).map(|_| OTHER_VERSION))
    }

    /// Folds an event. After an error or a panic, the rows are as before, and the event's stream waits.
    #[inline]
    pub(crate) fn fold_or_block(
        &self,
        type_index: usize,
        input: &ProjectorInput<'_>,
        dictionary: &mut Dictionary,
        recorder: &mut ChangeRecorder<'_>,
    ) -> Result<(), ProjectError> {
        let streams = self.streams();
        if !streams.is_all() && !streams.has(input.log.subject_name(input.event.stream)) {
            return Ok(());
        }
        if let Some(first) = recorder.table.blocked.behind(input.event.stream) {
            return Err(ProjectError::Waiting { first });
        }
        let error = if type_index == OTHER_VERSION {
            let found = dictionary.value(input.event.names.event_type).to_string();
            let expected = version_among(&found, self.event_types()).unwrap_or_default().into();
            ProjectError::OtherVersion { expected, found }
        } else {
            let rows = Rows { dictionary, recorder: recorder.reborrow() };
            match catch_panic(|| self.fold(type_index, input, rows)) {
                Ok(Ok(())) => return Ok(()),
                Ok(Err(error)) => error,
                Err(panic) => panic.into(),
            }
        };
        recorder.take_back();
        recorder.table.blocked.add(input.event.stream, input.event.position);
        Err(error)
    }
}

impl<P: Projector> AnyProjector for P {
    fn columns(&self) -> Vec<String> {
        P::KEY.iter().chain(P::COLUMNS).map(ToString::to_string).collect()
    }

    fn key_columns(&self) -> usize {
        P::KEY.len()
    }

    fn event_types(&self) -> &[&'static str] {
        P::Event::RECORDED_TYPES
    }

    fn aliases(&self) -> &[&'static str] {
        aliases_of::<P::Event>()
    }

    fn fold(
        &self,
        _: usize,
        input: &ProjectorInput<'_>,
        mut rows: Rows<'_>,
    ) -> Result<(), ProjectError> {
        let folded = input.with_event(|event| {
            let message = P::Event::read(event.event_type, Json::from_checked(&event.data))?;
            self.project(message, event, &mut rows)
        });
        folded.unwrap_or(Ok(()))
    }
}
