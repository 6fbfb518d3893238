//! Rules that are written as methods of a stream's state.

use alloc::borrow::Cow;
use alloc::string::String;
use alloc::vec::Vec;
use core::marker::PhantomData;

use super::decider::read_event;
use super::typed_rules::TypedRules;
use super::{
    AnyDecider, Context, DeciderEvents, DecisionAcross, DispatchError, Draft, FoldedState, Message,
    StreamDraft,
};
use crate::Event;
use crate::encoding::json::Json;
#[cfg(feature = "serde")]
use crate::log::message::derived;
#[cfg(feature = "serde")]
use crate::log::message::derived::{DatumReader, SerdeError};
use crate::projection::StreamPatterns;

/// The state of a stream, which decides the stream's commands. Its default is that of a stream
/// without events.
///
/// This is the short form of a [`Decider`](super::Decider) that needs no settings of its own.
///
/// A panic in a decider fails only that command, with `command-undecided`. A panic in a projector or upcaster counts as
/// an error of the affected view.
///
/// This recovery needs the `node` or `follow` feature, and unwinding, so do not build your server with
/// `panic = "abort"`. In a browser, a panic closes the connection.
///
/// Two aggregates that write an event of one name need [`STREAMS`](Self::STREAMS). An upcaster converts its type in all
/// streams, so keep a variant for each old version of such an event instead.
///
#[cfg_attr(not(doctest), doc = include_str!("../../docs/aggregate.md"))]
pub trait Aggregate: Default {
    /// The events of its stream.
    type Event: Message;
    /// The commands it decides.
    type Command: Message;

    /// The `source` of its events.
    const SOURCE: &'static str = SOURCE;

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
    fn evolve(&mut self, event: Self::Event);

    /// Returns the events that a command causes; none if there is nothing to do.
    ///
    /// # Errors
    ///
    /// Returns the reason if the rules do not allow the command.
    fn decide(&self, command: Self::Command, context: &Context<'_>) -> Decided<Self::Event>;

    /// Returns the stream of a decided event, or none for that of its command. The events of all
    /// streams are written together or not at all.
    fn stream_of(_event: &Self::Event) -> Option<String> {
        None
    }

    /// Returns the decider to register.
    fn decider() -> impl AnyDecider + Send + 'static
    where
        Self: 'static,
    {
        AggregateDecider::<Self>(PhantomData)
    }

    /// Returns [`Aggregate::decider`]. A bus caches the states of every decider.
    #[doc(hidden)]
    fn cached_decider() -> impl AnyDecider + Send + 'static
    where
        Self: 'static,
    {
        Self::decider()
    }
}

/// The events that a command causes, or the reason for its refusal.
pub type Decided<E> = Result<Vec<E>, String>;

/// The `source` of events whose rules name none.
pub(crate) const SOURCE: &str = "/commands";

struct AggregateDecider<A>(PhantomData<fn() -> A>);

impl<A: Aggregate + 'static> TypedRules for AggregateDecider<A> {
    type State = A;
    type Command = A::Command;
    type Event = A::Event;
    const STREAM_PATTERNS: StreamPatterns = StreamPatterns(A::STREAMS);

    fn fold(
        &self,
        state: &mut A,
        events: &[Event<'_>],
        context: &Context<'_>,
    ) -> Result<(), DispatchError> {
        for event in events {
            if let Some(event) = read_event(event, context)? {
                state.evolve(event);
            }
        }
        Ok(())
    }

    fn decide_from(&self, state: &A, command: A::Command, context: &Context<'_>) -> DecisionAcross {
        let draft = |event: &A::Event| StreamDraft::new(A::stream_of(event), Draft::of(event));
        state.decide(command, context).map(|events| events.iter().map(draft).collect())
    }
}

impl<A: Aggregate + 'static> AnyDecider for AggregateDecider<A> {
    fn command_types(&self) -> Vec<Cow<'static, str>> {
        A::Command::TYPES.iter().copied().map(Cow::Borrowed).collect()
    }

    fn source(&self) -> &str {
        A::SOURCE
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
        A::CRITICAL_VIEWS.into()
    }

    fn crosses_groups(&self, command_type: &str) -> bool {
        A::CROSSES_GROUPS.contains(&command_type)
    }

    fn is_also_from_users(&self, command_type: &str) -> bool {
        A::ALSO_FROM_USERS.contains(&command_type)
    }

    fn events(&self) -> Option<DeciderEvents> {
        Some(DeciderEvents::of::<A::Event>(Self::STREAM_PATTERNS))
    }

    #[cfg(feature = "serde")]
    fn try_command_data(
        &self,
        command_type: &str,
        data: DatumReader<'_>,
    ) -> Option<Result<(), SerdeError>> {
        derived::try_data::<A::Command>(command_type, data)
    }

    #[cfg(feature = "serde")]
    fn type_notices(&self) -> Vec<String> {
        derived::unsupported_types::<A::Command>()
            .chain(derived::unsupported_types::<A::Event>())
            .collect()
    }
}
