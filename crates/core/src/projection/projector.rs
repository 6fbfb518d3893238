//! Table views written in Rust.

use alloc::rc::Rc;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::fmt;

use super::{ProjectError, ProjectorInput, StreamPatterns};
use crate::encoding::json::Json;
use crate::log::rows::ROW_STREAM;
use crate::sql::{JsonNesting, NumberType};
use crate::table::ChangeRecorder;
use crate::unwind::catch_panic;
use crate::upcast::version_among;
use crate::value::cell::Dictionary;

/// The rows of a view, as a projector sees them while it folds one event.
#[derive(Debug)]
#[cfg_attr(
    not(any(test, feature = "serde")),
    expect(dead_code, reason = "only typed views read it")
)]
pub(crate) struct Rows<'a> {
    pub(crate) dictionary: &'a mut Dictionary,
    pub(crate) recorder: ChangeRecorder<'a>,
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

    /// Returns the type of the numbers in each column.
    fn numbers(&self) -> &[NumberType] {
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

    /// Returns true if it also folds the [row events](crate::rows) of its view, with [`ROW_EVENT`] as their index.
    fn takes_rows(&self) -> bool {
        false
    }

    /// Checks that it can take a row.
    fn check_row(&self, _row: Json<'_>) -> Result<(), ProjectError> {
        Ok(())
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
#[cfg(feature = "serde")]
pub(crate) fn aliases_of<E: crate::log::message::Message>() -> &'static [&'static str] {
    E::RECORDED_TYPES.get(E::TYPES.len()..).unwrap_or_default()
}

/// A batch projector of this crate, in the form in which it works on the cells of an engine.
#[derive(Debug)]
pub struct DirectProjector(pub(crate) Rc<dyn AnyProjector>);

/// Stands for the index of a type if the projector reads only other versions of that type.
pub(super) const OTHER_VERSION: usize = usize::MAX;

/// Stands for the index of the type of a view's row events.
pub(crate) const ROW_EVENT: usize = usize::MAX - 1;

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
        let stream = || input.log.subject_name(input.event.stream);
        let is_read = match type_index {
            ROW_EVENT => stream() == ROW_STREAM,
            _ => streams.is_all() || streams.has(stream()),
        };
        if !is_read {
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
