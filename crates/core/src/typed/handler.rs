//! Commands that a function decides.

use alloc::borrow::Cow;
use alloc::string::String;
use alloc::vec::Vec;

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::command::aggregate::SOURCE;
use crate::command::{
    AnyDecider, Command, Context, Decision, DecisionAcross, DispatchError, Draft, MessageError,
};
use crate::encoding::json::Json;
use crate::log::message::derived;
use crate::value::codec::{self, DatumReader, SerdeError};

/// Returns a decider for one type of command. The function gets the command's data as a `T`.
pub fn handler<T: DeserializeOwned>(
    command_type: &'static str,
    decide: impl Fn(&Context<'_>, T) -> Decision,
) -> impl AnyDecider {
    let try_data: TryData = |data| T::deserialize(data).map(drop);
    let decide = move |context: &Context<'_>, data: Json<'_>| -> Result<_, MessageError> {
        let is_of_reaction = context.metadata("reaction").is_some();
        let row = is_of_reaction.then(|| derived::read_row(data, codec::decode)).flatten();
        let command = row.map_or_else(|| derived::read_any(data), Ok)?;
        if !is_of_reaction {
            derived::check_declared(data, &mut |reader| try_data(reader))?;
        }
        Ok(decide(context, command))
    };
    CommandHandler { command_type, decide, try_data }
}

/// Reads the data of a command, and drops it.
type TryData = fn(DatumReader<'_>) -> Result<(), SerdeError>;

struct CommandHandler<F> {
    command_type: &'static str,
    decide: F,
    try_data: TryData,
}

impl<F: Fn(&Context<'_>, Json<'_>) -> Result<Decision, MessageError>> AnyDecider
    for CommandHandler<F>
{
    fn command_types(&self) -> Vec<Cow<'static, str>> {
        [self.command_type.into()].into()
    }

    fn source(&self) -> &str {
        SOURCE
    }

    fn decide(
        &self,
        context: &Context<'_>,
        command_type: &str,
        data: Json<'_>,
    ) -> Result<DecisionAcross, DispatchError> {
        let decision = (self.decide)(context, data).map_err(|error| {
            DispatchError::InvalidCommand { command_type: command_type.into(), error }
        })?;
        Ok(decision.map(|drafts| drafts.into_iter().map(Into::into).collect()))
    }

    fn try_command_data(&self, _: &str, data: DatumReader<'_>) -> Option<Result<(), SerdeError>> {
        Some((self.try_data)(data))
    }
}

impl Command {
    /// Creates a command for a stream from the name of its type and any data.
    pub fn named(stream: impl Into<String>, command_type: &str, data: &impl Serialize) -> Self {
        Self::from_json(stream, command_type, derived::write(data))
    }
}

impl Draft {
    /// Creates an event from the name of its type and any data.
    pub fn named(event_type: &'static str, data: &impl Serialize) -> Self {
        Self { event_type: event_type.into(), data: derived::write(data) }
    }
}
