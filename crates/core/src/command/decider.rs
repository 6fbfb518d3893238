//! Deciding commands from the events of one stream.

use alloc::borrow::Cow;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;
use core::fmt::Display;

use super::context::unreadable;
use super::typed_rules::TypedRules;
use super::{Context, DeciderEvents, DispatchError, FoldedState, Message};
use crate::Event;
use crate::encoding::json::Json;
#[cfg(feature = "serde")]
use crate::log::message::derived;
#[cfg(feature = "serde")]
use crate::log::message::derived::{DatumReader, SerdeError};
use crate::projection::StreamPatterns;
use crate::upcast::version_among;

/// Decides commands. A decider is pure: the same events and the same command give the same
/// decision.
///
/// The state holds only what decisions need. It is folded from the stream, and never stored. A bus caches the states
/// of up to 10,000 long streams, so a command costs no more there than in a short one.
///
/// Typed rejections need `type Rejection = String`.
pub trait Decider {
    /// The state that decisions depend on. Its default is that of a stream without events.
    type State: Default;
    /// The events of its streams.
    type Event: Message;
    /// The commands it decides.
    type Command: Message;
    /// The reason for a refusal, written for the person who asked.
    type Rejection: Display;

    /// The `source` of its events, such as `/shop`.
    const SOURCE: &'static str;

    /// The streams that it decides commands for: names, or beginnings of names before a `*`, such as `order-*`.
    /// Commands for other streams are rejected. By default it takes any stream.
    const STREAMS: &'static [&'static str] = &[];

    /// The derived views in which no command may cause an error, such as those whose rows it reads. Table views
    /// need no entry, since a command that one of them cannot take is always refused.
    const CRITICAL_VIEWS: &'static [&'static str] = &[];

    /// The types of the commands with which a user may write into groups that they lack.
    const CROSSES_GROUPS: &'static [&'static str] = &[];

    /// The types of the commands that users may send although a reaction sends them. A node refuses
    /// them the other commands of reactions.
    const ALSO_FROM_USERS: &'static [&'static str] = &[];

    /// Folds one event into the state.
    fn evolve(&self, state: &mut Self::State, event: &Self::Event);

    /// Returns the events that a command causes; none if there is nothing to do.
    ///
    /// # Errors
    ///
    /// Returns the reason if the rules do not allow the command.
    fn decide(
        &self,
        state: &Self::State,
        command: Self::Command,
    ) -> Result<Vec<Self::Event>, Self::Rejection>;

    /// Decides like [`Decider::decide`], and also gets the time, stream and metadata of the command.
    /// A bus calls this one.
    ///
    /// # Errors
    ///
    /// Returns the reason if the rules do not allow the command.
    fn decide_with(
        &self,
        state: &Self::State,
        command: Self::Command,
        _context: &Context<'_>,
    ) -> Result<Vec<Self::Event>, Self::Rejection> {
        self.decide(state, command)
    }

    /// Returns the stream of a decided event, or none for that of its command. The events of all
    /// streams are written together or not at all.
    fn stream_of(&self, _event: &Self::Event) -> Option<String> {
        None
    }

    /// Returns this decider. A bus caches the states of every decider.
    #[doc(hidden)]
    fn cached(self) -> impl AnyDecider + Send + 'static
    where
        Self: Sized + Send + 'static,
    {
        self
    }
}

/// The events that a command causes, or the reason for its refusal.
pub type Decision = Result<Vec<Draft>, String>;

/// An event that was decided on and has no id yet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Draft {
    /// The event type.
    pub event_type: Cow<'static, str>,
    /// The data, as JSON text.
    pub data: String,
}

impl Draft {
    /// Returns the draft of a typed event.
    pub fn of(event: &impl Message) -> Self {
        Self { event_type: Cow::Borrowed(event.type_name()), data: event.data() }
    }
}

/// A [`Decision`] whose events may belong to several streams.
pub type DecisionAcross = Result<Vec<StreamDraft>, String>;

/// A decided event with its stream.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct StreamDraft {
    /// The stream, or none for that of the command.
    pub stream: Option<String>,
    /// The event.
    pub draft: Draft,
}

impl StreamDraft {
    /// Creates an event for a stream, or for that of its command.
    pub const fn new(stream: Option<String>, draft: Draft) -> Self {
        Self { stream, draft }
    }

    /// Reads an event as rules in TypeScript give it: a list of type, data and maybe stream.
    #[doc(hidden)]
    pub fn from_json(event: Json<'_>) -> Option<Self> {
        let mut parts = event.elements();
        let event_type = parts.next()?.as_str()?.into_owned().into();
        let draft = Draft { event_type, data: parts.next()?.text().into() };
        Some(Self::new(parts.next().and_then(Json::as_str).map(Into::into), draft))
    }

    pub(super) fn is_outside(&self, own: &str) -> bool {
        self.stream.as_ref().is_some_and(|stream| stream != own)
    }
}

impl From<Draft> for StreamDraft {
    fn from(draft: Draft) -> Self {
        Self::new(None, draft)
    }
}

/// A decider whose messages are type names and JSON text, such as one in another language. Every
/// [`Decider`] is one.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a decider",
    note = "for an `Aggregate` such as `Account`, write `Account::decider()`; otherwise implement `Decider`"
)]
pub trait AnyDecider {
    /// Returns the types of the commands that it decides.
    fn command_types(&self) -> Vec<Cow<'static, str>>;

    /// Returns the `source` of its events, such as `/shop`.
    fn source(&self) -> &str;

    /// Decides a command from its context, which has the events of its stream, and the JSON of its data.
    ///
    /// # Errors
    ///
    /// Returns an error if there is no decision, such as [`DispatchError::Undecided`].
    fn decide(
        &self,
        context: &Context<'_>,
        command_type: &str,
        data: Json<'_>,
    ) -> Result<DecisionAcross, DispatchError>;

    /// Returns the derived views that no command may break, as [`Decider::CRITICAL_VIEWS`].
    fn critical_views(&self) -> Vec<&str> {
        Vec::new()
    }

    /// Returns true if a user may write into groups that they lack with commands of a type.
    fn crosses_groups(&self, _command_type: &str) -> bool {
        false
    }

    /// Returns true if users may send commands of a type although a reaction sends them.
    fn is_also_from_users(&self, _command_type: &str) -> bool {
        false
    }

    /// Decides like [`AnyDecider::decide`], from the state that it has left for this stream if that still holds.
    ///
    /// # Errors
    ///
    /// Returns the errors of [`AnyDecider::decide`].
    #[doc(hidden)]
    fn decide_cached(
        &self,
        context: &Context<'_>,
        command_type: &str,
        data: Json<'_>,
        _cached: &mut Option<FoldedState>,
    ) -> Result<DecisionAcross, DispatchError> {
        self.decide(context, command_type, data)
    }

    /// Reads a command without deciding it, to find its schema. Returns none unless serde reads it.
    #[cfg(feature = "serde")]
    #[doc(hidden)]
    fn try_command_data(&self, _: &str, _: DatumReader<'_>) -> Option<Result<(), SerdeError>> {
        None
    }

    /// Returns the events that it writes and reads, if its types say that.
    #[doc(hidden)]
    fn events(&self) -> Option<DeciderEvents> {
        None
    }

    /// Returns its part of [`CommandBus::notices`](super::CommandBus::notices).
    #[doc(hidden)]
    fn type_notices(&self) -> Vec<String> {
        Vec::new()
    }
}

impl<D: Decider + 'static> TypedRules for D {
    type State = <D as Decider>::State;
    type Command = <D as Decider>::Command;
    type Event = <D as Decider>::Event;
    const STREAM_PATTERNS: StreamPatterns = StreamPatterns(D::STREAMS);

    fn fold(
        &self,
        state: &mut Self::State,
        events: &[Event<'_>],
        context: &Context<'_>,
    ) -> Result<(), DispatchError> {
        for event in events {
            if let Some(event) = read_event::<D::Event>(event, context)? {
                self.evolve(state, &event);
            }
        }
        Ok(())
    }

    fn decide_from(
        &self,
        state: &Self::State,
        command: Self::Command,
        context: &Context<'_>,
    ) -> DecisionAcross {
        let decided =
            self.decide_with(state, command, context).map_err(|reason| reason.to_string());
        let draft = |event: &D::Event| StreamDraft::new(self.stream_of(event), Draft::of(event));
        decided.map(|events| events.iter().map(draft).collect())
    }
}

#[diagnostic::do_not_recommend]
impl<D: Decider + 'static> AnyDecider for D {
    fn command_types(&self) -> Vec<Cow<'static, str>> {
        D::Command::TYPES.iter().copied().map(Cow::Borrowed).collect()
    }

    fn source(&self) -> &str {
        D::SOURCE
    }

    fn decide(
        &self,
        context: &Context<'_>,
        command_type: &str,
        data: Json<'_>,
    ) -> Result<DecisionAcross, DispatchError> {
        self.fold_and_decide(context, command_type, data, &mut None)
    }

    fn decide_cached(
        &self,
        context: &Context<'_>,
        command_type: &str,
        data: Json<'_>,
        cached: &mut Option<FoldedState>,
    ) -> Result<DecisionAcross, DispatchError> {
        self.fold_and_decide(context, command_type, data, cached)
    }

    fn critical_views(&self) -> Vec<&str> {
        D::CRITICAL_VIEWS.into()
    }

    fn crosses_groups(&self, command_type: &str) -> bool {
        D::CROSSES_GROUPS.contains(&command_type)
    }

    fn is_also_from_users(&self, command_type: &str) -> bool {
        D::ALSO_FROM_USERS.contains(&command_type)
    }

    fn events(&self) -> Option<DeciderEvents> {
        Some(DeciderEvents::of::<D::Event>(StreamPatterns(D::STREAMS)))
    }

    #[cfg(feature = "serde")]
    fn try_command_data(
        &self,
        command_type: &str,
        data: DatumReader<'_>,
    ) -> Option<Result<(), SerdeError>> {
        derived::try_data::<D::Command>(command_type, data)
    }

    #[cfg(feature = "serde")]
    fn type_notices(&self) -> Vec<String> {
        derived::unsupported_types::<D::Command>()
            .chain(derived::unsupported_types::<D::Event>())
            .collect()
    }
}

pub(super) fn read_command<C: Message>(
    command_type: &str,
    data: Json<'_>,
    context: &Context<'_>,
) -> Result<C, DispatchError> {
    let invalid =
        |error| DispatchError::InvalidCommand { command_type: command_type.into(), error };
    // The row of a reaction may have more columns than its command needs.
    if context.metadata("reaction").is_some() {
        #[cfg(feature = "serde")]
        if let Some(index) = C::TYPES.iter().position(|known| *known == command_type)
            && let Some(command) =
                derived::read_row(data, |row| derived::decode_message(index, row))
        {
            return Ok(command);
        }
        return C::read(command_type, data).map_err(invalid);
    }
    let command = C::read(command_type, data).map_err(invalid)?;
    #[cfg(feature = "serde")]
    derived::check_declared(data, &mut |reader| {
        derived::try_data::<C>(command_type, reader).unwrap_or(Ok(()))
    })
    .map_err(invalid)?;
    Ok(command)
}

/// Reads a typed event. The event is upcast, unless the decider has a variant of its own for the
/// recorded version. Returns none if the decider knows no version of the event, since others may write
/// to the stream too.
pub(super) fn read_event<E: Message>(
    event: &Event<'_>,
    context: &Context<'_>,
) -> Result<Option<E>, DispatchError> {
    let read = |event_type: &str, data: &str| {
        let data = Json::parse(data).map_err(|error| unreadable(event, &error))?;
        E::read(event_type, data).map(Some).map_err(|error| unreadable(event, &error))
    };
    if E::RECORDED_TYPES.contains(&event.event_type) {
        let recorded = || read(event.event_type, &event.data);
        // An upcaster with a `version` converts events that have the latest type already.
        return match context.run_upcasters(event) {
            // A decider that knows only the old fields keeps getting those.
            Ok(Some(Draft { event_type, data })) if event_type == event.event_type => {
                read(&event_type, &data).or_else(|error| recorded().map_err(|_| error))
            }
            Err(error) if context.may_upcast_to(event, &[event.event_type]) => {
                Err(unreadable(event, &error))
            }
            _ => recorded(),
        };
    }
    match context.run_upcasters(event) {
        Ok(Some(Draft { event_type, data })) if E::RECORDED_TYPES.contains(&&*event_type) => {
            read(&event_type, &data)
        }
        Err(error)
            if E::RECORDED_TYPES.contains(&&*error.to)
                || context.may_upcast_to(event, E::RECORDED_TYPES) =>
        {
            Err(unreadable(event, &error))
        }
        // Skipping another version of a known event would decide from a wrong state.
        _ => version_among(event.event_type, E::RECORDED_TYPES).map_or(Ok(None), |known| {
            let hint = "keep a variant for each version in the log";
            Err(unreadable(event, &format_args!("the rules know `{known}`: {hint}")))
        }),
    }
}
