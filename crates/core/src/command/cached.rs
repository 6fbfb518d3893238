//! Deciders in Rust that cache the states of their streams.
//!
//! A plain decider folds its whole stream for each command. A [`CachedDecider`] reports to the bus how far
//! it has folded a stream ([`AnyDecider::folded`]), and a node then reads only the later events. The
//! owner of the log reports events that are lost or changed ([`AnyDecider::forget_after`]).
//!
//! A log that can change its past without such a report, as an engine can, always passes the whole
//! stream. The cached state is not used then.

use alloc::borrow::Cow;
use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;
use core::cell::RefCell;
use core::mem;

use super::decider::read_command;
use super::{
    AnyDecider, Context, DeciderEvents, DecisionAcross, DispatchError, Draft, Message, StreamDraft,
};
use crate::encoding::json::Json;
#[cfg(feature = "serde")]
use crate::log::message::derived::{DatumReader, SerdeError};
use crate::projection::StreamPatterns;
use crate::{Event, Position};

/// The maximum number of states of one generation of the cache, which has two.
const MAX_GENERATION_STATES: usize = 5_000;

/// The length from which the state of a stream is cached. Shorter streams would crowd out those that gain.
const MIN_CACHED_EVENTS: u64 = 8;

/// The two steps of a typed decider: folding a state, and deciding from it.
pub(super) trait TypedRules {
    type State: Default;
    type Command: Message;
    type Event: Message;
    const STREAM_PATTERNS: StreamPatterns;

    /// Returns the reason for rejecting a command, if its stream is not among those of these rules.
    fn foreign_stream(context: &Context<'_>) -> Option<String> {
        let patterns = Self::STREAM_PATTERNS;
        (!patterns.has(context.stream)).then(|| {
            format!(
                "expected the stream `{}`, found `{}`",
                patterns.0.join("` or `"),
                context.stream
            )
        })
    }

    fn fold(
        &self,
        state: &mut Self::State,
        events: &[Event<'_>],
        context: &Context<'_>,
    ) -> Result<(), DispatchError>;

    fn decide_from(
        &self,
        state: &Self::State,
        command: Self::Command,
        context: &Context<'_>,
    ) -> DecisionAcross;

    /// Folds all events of a context, and decides.
    fn fold_and_decide(
        &self,
        context: &Context<'_>,
        command_type: &str,
        data: Json<'_>,
    ) -> Result<DecisionAcross, DispatchError> {
        let command = read_command(command_type, data, context)?;
        if let Some(reason) = Self::foreign_stream(context) {
            return Ok(Err(reason));
        }
        let mut state = Self::State::default();
        self.fold(&mut state, context.events, context)?;
        check_readable::<Self::Event>(self.decide_from(&state, command, context), command_type)
    }
}

/// Returns a decision if its events can be read back. One that cannot, as with NaN in it, would end all later
/// commands of its stream.
fn check_readable<E: Message>(
    decision: DecisionAcross,
    command_type: &str,
) -> Result<DecisionAcross, DispatchError> {
    for StreamDraft { draft: Draft { event_type, data }, .. } in decision.iter().flatten() {
        let problem = match Json::parse(data) {
            Ok(json)
                if E::TYPES.contains(&&**event_type)
                    && let Err(error) = E::read(event_type, json) =>
            {
                error.to_string()
            }
            // This is how a derived message says why it has no JSON.
            Err(_) if data.starts_with('<') => data.trim_matches(['<', '>']).into(),
            _ => continue,
        };
        let problem = format!("its event `{event_type}` could not be read back: {problem}");
        return Err(DispatchError::Undecided { command_type: command_type.into(), problem });
    }
    Ok(decision)
}

/// A decider with the states of the streams that it has lately decided for.
pub(super) struct CachedDecider<R, S> {
    rules: R,
    cache: RefCell<StateCache<S>>,
}

struct CachedState<S> {
    state: S,
    /// The version and the position of the last event that it has folded.
    version: u64,
    position: Position,
}

struct StateCache<S> {
    /// A state is young until a generation of others has been used.
    young: BTreeMap<String, CachedState<S>>,
    old: BTreeMap<String, CachedState<S>>,
    /// No state has folded a later event.
    latest: Position,
}

impl<S> StateCache<S> {
    fn take(&mut self, stream: &str) -> Option<CachedState<S>> {
        self.young.remove(stream).or_else(|| self.old.remove(stream))
    }

    fn insert(&mut self, stream: &str, cached: CachedState<S>) {
        if MAX_GENERATION_STATES <= self.young.len() {
            self.old = mem::take(&mut self.young);
        }
        self.latest = self.latest.max(cached.position);
        self.young.insert(stream.into(), cached);
    }
}

impl<R, S> CachedDecider<R, S> {
    pub(crate) const fn new(rules: R) -> Self {
        let cache =
            StateCache { young: BTreeMap::new(), old: BTreeMap::new(), latest: Position::START };
        Self { rules, cache: RefCell::new(cache) }
    }
}

impl<R: AnyDecider + TypedRules<State = S>, S: Default> AnyDecider for CachedDecider<R, S> {
    fn command_types(&self) -> Vec<Cow<'static, str>> {
        self.rules.command_types()
    }

    fn source(&self) -> &str {
        self.rules.source()
    }

    fn decide(
        &self,
        context: &Context<'_>,
        command_type: &str,
        data: Json<'_>,
    ) -> Result<DecisionAcross, DispatchError> {
        let command = read_command(command_type, data, context)?;
        if let Some(reason) = R::foreign_stream(context) {
            return Ok(Err(reason));
        }
        // The state leaves the cache meanwhile, so that an error leaves none that is half folded.
        let cached = self.cache.borrow_mut().take(context.stream).filter(|_| 0 < context.skipped);
        let (mut state, folded) = cached.map_or_else(Default::default, |it| (it.state, it.version));
        let first = folded.checked_sub(context.skipped).and_then(|it| usize::try_from(it).ok());
        let events = first.and_then(|first| context.events.get(first..)).ok_or_else(|| {
            let problem = "the cached state of its stream does not fit the log".into();
            DispatchError::Undecided { command_type: command_type.into(), problem }
        })?;
        self.rules.fold(&mut state, events, context)?;
        let decision = self.rules.decide_from(&state, command, context);
        let version = context.version();
        if let Some(last) = context.events.last().filter(|_| MIN_CACHED_EVENTS <= version) {
            let cached = CachedState { state, version, position: last.position };
            self.cache.borrow_mut().insert(context.stream, cached);
        }
        check_readable::<R::Event>(decision, command_type)
    }

    fn critical_views(&self) -> Vec<&str> {
        self.rules.critical_views()
    }

    fn crosses_groups(&self, command_type: &str) -> bool {
        self.rules.crosses_groups(command_type)
    }

    fn is_also_from_users(&self, command_type: &str) -> bool {
        self.rules.is_also_from_users(command_type)
    }

    #[cfg(feature = "serde")]
    fn try_command_data(
        &self,
        command_type: &str,
        data: DatumReader<'_>,
    ) -> Option<Result<(), SerdeError>> {
        self.rules.try_command_data(command_type, data)
    }

    fn events(&self) -> Option<DeciderEvents> {
        self.rules.events()
    }

    fn type_notices(&self) -> Vec<String> {
        self.rules.type_notices()
    }

    fn folded(&self, stream: &str) -> u64 {
        let cache = self.cache.borrow();
        cache.young.get(stream).or_else(|| cache.old.get(stream)).map_or(0, |it| it.version)
    }

    fn forget_after(&self, position: Position) {
        let StateCache { young, old, latest } = &mut *self.cache.borrow_mut();
        if position < *latest {
            young.retain(|_, cached| cached.position <= position);
            old.retain(|_, cached| cached.position <= position);
            *latest = position;
        }
    }
}
