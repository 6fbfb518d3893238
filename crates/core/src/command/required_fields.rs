//! Finds the fields that a command needs, for example to fill in a form.

use alloc::vec::Vec;

use super::{CommandBus, Context, DispatchError, MessageError, ObjectWriter};
use crate::Timestamp;
use crate::encoding::json::Json;
use crate::log::message::WHOLE_NUMBER;
use crate::unwind::catch_panic;

/// A field that a command must have.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Need {
    /// The name of the field.
    pub field: &'static str,
    /// True for an integer, and false for a text.
    pub is_number: bool,
}

impl CommandBus {
    /// Returns the command types that have a decider, sorted by name.
    pub fn command_types(&self) -> impl Iterator<Item = &str> {
        self.deciders.keys().map(AsRef::as_ref)
    }

    /// Returns the source of the events of each command type.
    pub fn sources(&self) -> impl Iterator<Item = &str> {
        self.deciders.values().map(|it| it.decider.source())
    }

    /// Returns the fields that a command of a type must have, in the order in which they are read.
    ///
    /// Fields are not declared. Instead, the decider is called with a command without fields, and
    /// then again with each field that it reports as missing. So only fields that are read through
    /// [`super::Fields`] are found.
    ///
    /// ```
    /// use everview::command::{CommandBus, Need};
    /// use everview_core::orders::Orders;
    ///
    /// let mut bus = CommandBus::new();
    /// bus.register(Orders)?;
    /// assert_eq!(bus.needs("PayOrder"), [Need { field: "method", is_number: false }]);
    /// # Ok::<(), everview_core::command::RegisterError>(())
    /// ```
    #[doc(hidden)]
    pub fn needs(&self, command_type: &str) -> Vec<Need> {
        let mut needs: Vec<Need> = Vec::new();
        let Some(decider) = self.decider(command_type) else { return needs };
        let context = Context::new("", Timestamp::default());
        loop {
            let data = needs.iter().fold(ObjectWriter::new(), |data, Need { field, is_number }| {
                if *is_number { data.integer(field, 1) } else { data.text(field, "1") }
            });
            let data = data.finish();
            let Ok(data) = Json::parse(&data) else { return needs };
            match catch_panic(|| decider.decide(&context, command_type, data)) {
                Ok(Err(DispatchError::InvalidCommand {
                    error: MessageError::Field { field, expected, .. },
                    ..
                })) if needs.iter().all(|need| need.field != field) => {
                    needs.push(Need { field, is_number: expected == WHOLE_NUMBER });
                }
                _ => return needs,
            }
        }
    }
}
