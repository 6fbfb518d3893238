//! Dispatches one command: recognises a retry, checks the version, decides and appends.
//!
//! An idempotency key belongs to one command. Its receipt says to which. If there is no receipt,
//! because only the events were copied to this log, the events identify the command: deciding is
//! pure, so the right command causes the same events again on the stream as it was before them.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::ops::ControlFlow;

use super::fingerprint::fingerprint;
use super::row_reads::RowReads;
use super::store::{EventStore, StoreError};
use super::stream_events::{StoredStream, check_whole};
use super::{
    AnyDecider, Command, Context, DeciderRegistry, DecisionAcross, DispatchError, FoldedState,
    MAX_KEY, Outcome, Receipt, RegisteredDecider, RejectionReason, StreamDraft, StreamEvents,
    is_event_of,
};
use crate::encoding::json::Json;
use crate::log::receipt::{ReceiptCache, identity};
use crate::unwind::catch_panic;
use crate::{AppendError, Epoch, Event, NewEvent, Position, Timestamp, Value};

/// The length from which the state of a stream is cached, and its keys are looked up. A shorter stream is read as a
/// whole, and would crowd out the states that gain.
const LONG_STREAM: u64 = 8;

/// Everything that is needed to decide one command.
pub(super) struct Dispatcher<'a> {
    pub(super) log: &'a mut dyn EventStore,
    pub(crate) epoch: Epoch,
    pub(super) now: Timestamp,
    pub(super) metadata: &'a [(String, String)],
    /// The receipts that the log does not keep. None if the command is decided ahead of the server,
    /// which leaves no receipt.
    pub(crate) receipts: Option<&'a mut ReceiptCache>,
}

/// The known use of an idempotency key.
enum KeyUse {
    Nothing,
    /// The same command had the key.
    Receipt(Receipt),
    /// Events are named after the key, in this stream or another.
    Events,
}

/// A decision, before its events are appended.
struct Verdict {
    decision: DecisionAcross,
    /// The version of the stream for which it holds.
    version: u64,
    /// The last event of the stream, if the receipt has no event of the command to refer to.
    last: Option<(Position, Epoch)>,
}

impl Dispatcher<'_> {
    pub(super) fn dispatch(
        &mut self,
        deciders: &DeciderRegistry,
        command: &Command,
    ) -> Result<Outcome, DispatchError> {
        let key = command.idempotency_key.as_deref();
        let known = key.map_or(Ok(KeyUse::Nothing), |key| self.known(deciders, key, command));
        let (decider, known) = match (decider_of(deciders, command), known) {
            // Later rules may lack a command that was done.
            (Err(_), Ok(KeyUse::Receipt(receipt))) => return Ok(receipt.outcome),
            (decider, known) => (decider?, known?),
        };
        if let KeyUse::Receipt(receipt) = &known
            && self.log.has_fixed_order()
        {
            return Ok(receipt.outcome.clone());
        }
        let Verdict { decision, version, mut last } = match self.decide(decider, command, known)? {
            ControlFlow::Continue(verdict) => verdict,
            ControlFlow::Break(first_outcome) => return Ok(first_outcome),
        };
        let outcome = match decision {
            Err(reason) => Outcome::Rejected(RejectionReason::unseal(&reason)),
            Ok(drafts) => {
                let own = drafts.iter().filter(|it| !it.is_outside(&command.stream)).count();
                let positions = self.append(decider.decider.source(), command, version, drafts)?;
                last = positions.last().map(|last| (*last, self.epoch)).or(last);
                Outcome::Accepted { positions, version: version + own as u64 }
            }
        };
        if let (Some(key), Some(receipts)) = (key, &mut self.receipts) {
            let receipt = Receipt::new(key, fingerprint(command), outcome.clone(), last);
            if let Some(receipt) = self.log.keep_receipt(receipt) {
                receipts.insert(receipt);
            }
        }
        Ok(outcome)
    }

    /// Asks the decider, or breaks with the first outcome of a repeated command.
    fn decide(
        &self,
        RegisteredDecider { decider, states }: &RegisteredDecider,
        command: &Command,
        known: KeyUse,
    ) -> Result<ControlFlow<Outcome, Verdict>, DispatchError> {
        let stream = StoredStream::new(&*self.log, &command.stream);
        let row_reads = RowReads::default();
        let context = Context {
            stream: &command.stream,
            time: self.now,
            events: &stream.events(),
            metadata: self.metadata,
            log: Some(&*self.log),
            row_reads: Some(&row_reads),
        };
        if let Some(key) = &command.idempotency_key
            && let Some(outcome) =
                first_outcome(&*self.log, &**decider, key, command, &context, known)?
        {
            return Ok(ControlFlow::Break(outcome));
        }
        let version = context.version();
        stream.check_read()?;
        check_version(command, version)?;
        let is_long = LONG_STREAM <= version;
        let mut state = is_long.then(|| states.borrow_mut().take(&context)).flatten();
        let decision = decide(&**decider, &context, command, &mut state);
        stream.check_read()?;
        if let Some(state) = state.filter(|_| is_long) {
            states.borrow_mut().insert(&context, state);
        }
        if let Some(problem) = row_reads.failure() {
            let command_type = command.command_type.clone();
            return Err(DispatchError::Undecided { command_type, problem });
        }
        let decision = decision?;
        let has_events = decision.as_ref().is_ok_and(|drafts| !drafts.is_empty());
        let needs_last = !has_events && self.receipts.is_some();
        let last = needs_last.then(|| context.events.after(version.saturating_sub(1)));
        let last = last.and_then(<[_]>::last).map(identity);
        Ok(ControlFlow::Continue(Verdict { decision, version, last }))
    }

    /// Decides a command that was already sent. Events that are named after its key belong to it,
    /// whatever the server decided.
    pub(super) fn follow(
        &mut self,
        deciders: &DeciderRegistry,
        command: &Command,
    ) -> Result<Outcome, DispatchError> {
        let decider = &*decider_of(deciders, command)?.decider;
        let known = command.idempotency_key.as_deref().and_then(|key| {
            let named = self.log.events_named(&command.stream, decider.source(), key);
            outcome_of(decider, key, &named.unwrap_or_else(|| self.log.stream(&command.stream)))
        });
        known.map_or_else(|| self.dispatch(deciders, command), Ok)
    }

    /// Looks up the receipt of a key or, without one, any event that is named after the key.
    fn known(
        &mut self,
        deciders: &DeciderRegistry,
        key: &str,
        command: &Command,
    ) -> Result<KeyUse, DispatchError> {
        check_length(key)?;
        let in_log = self.log.receipt(key);
        let is_in_log = in_log.is_some();
        let in_bus = || self.receipts.as_ref()?.get(key).cloned();
        let Some(receipt) = in_log.or_else(in_bus) else {
            let id = keyed_id(key, 1);
            let has_event =
                deciders.values().any(|it| self.log.has_event(it.decider.source(), &id));
            return Ok(if has_event { KeyUse::Events } else { KeyUse::Nothing });
        };
        if !receipt.is_of(command) {
            return Err(DispatchError::KeyReused { key: key.into() });
        }
        // A log drops receipts that no longer hold. The bus does not know that events are gone.
        let is_true = is_in_log || receipt.is_true_of(&self.log.stream(&command.stream));
        Ok(if is_true { KeyUse::Receipt(receipt) } else { KeyUse::Nothing })
    }

    fn append(
        &mut self,
        source: &str,
        command: &Command,
        version: u64,
        drafts: Vec<StreamDraft>,
    ) -> Result<Vec<Position>, DispatchError> {
        let undecided = |problem: &str| DispatchError::Undecided {
            command_type: command.command_type.clone(),
            problem: problem.into(),
        };
        let mut events = Vec::with_capacity(drafts.len());
        let mut own_version = version;
        let mut other_versions = BTreeMap::new();
        let mut expected = None;
        for (number, StreamDraft { stream, draft }) in (1..).zip(drafts) {
            let subject = stream.unwrap_or_else(|| command.stream.clone());
            let version = if subject == command.stream {
                &mut own_version
            } else if subject.is_empty() {
                return Err(undecided("expected the name of a stream for an event, found none"));
            } else if self.log.takes_several_streams() {
                other_versions.entry(subject.clone()).or_insert_with(|| self.log.version(&subject))
            } else {
                return Err(undecided("this log takes the events of only one stream at a time"));
            };
            expected.get_or_insert(*version);
            *version += 1;
            // Two commands never share an id, and a command has the same ids on every node.
            let id = match &command.idempotency_key {
                Some(key) => keyed_id(key, number),
                None => format!("stream/{subject}/{version}"),
            };
            events.push(NewEvent {
                id,
                source: source.into(),
                event_type: draft.event_type.into_owned(),
                subject,
                time: Some(self.now),
                data: draft.data,
                attributes: Vec::new(),
            });
        }
        self.log.append_all(self.epoch, expected.unwrap_or(version), &events).map_err(|error| {
            match error {
                StoreError::Append(error) => {
                    append_error(error, command.idempotency_key.as_deref())
                }
                StoreError::Breaks(breakage) => (*breakage).into(),
                StoreError::Version { expected, found } => {
                    DispatchError::Conflict { stream: command.stream.clone(), expected, found }
                }
            }
        })
    }
}

/// Returns the first outcome of a command with this key, if there was one.
fn first_outcome(
    log: &dyn EventStore,
    decider: &dyn AnyDecider,
    key: &str,
    command: &Command,
    context: &Context<'_>,
    known: KeyUse,
) -> Result<Option<Outcome>, DispatchError> {
    let is_long = LONG_STREAM <= context.version();
    let named = is_long.then(|| log.events_named(context.stream, decider.source(), key)).flatten();
    let outcome = outcome_of(decider, key, named.as_deref().unwrap_or_else(|| context.events));
    let is_its = match (outcome, known) {
        // Only the receipt has the events of other streams.
        (Some(outcome), KeyUse::Receipt(receipt)) => {
            return Ok(Some(core::cmp::max_by_key(receipt.outcome, outcome, event_count)));
        }
        (None, KeyUse::Receipt(receipt)) => return Ok(Some(receipt.outcome)),
        (None, KeyUse::Nothing) => return Ok(None),
        (Some(outcome), KeyUse::Events | KeyUse::Nothing)
            if let Some(named) = &named
                && let Some(at) = named.iter().position(|event| is_named(event, decider, key))
                && let Some(events) =
                    &context.events.until(named[at].version.saturating_sub(1)) =>
        {
            let then = Context { events, ..*context };
            is_cause(decider, key, command, &then, &named[at..])?.then_some(outcome)
        }
        (Some(outcome), KeyUse::Events | KeyUse::Nothing) => {
            let first = context.events.iter().position(|event| is_named(event, decider, key));
            let (before, after) = context.events.split_at(first.unwrap_or_default());
            // The log reports that it could not be read.
            let Some(first) = after.first() else { return Ok(None) };
            let is_cause_after = |events: &[Event<'_>]| {
                let events = &StreamEvents::new(events);
                is_cause(decider, key, command, &Context { events, ..*context }, after)
            };
            let is_its = if let Some(seen) = log.stream_seen_by(first) {
                // An event that its region had seen may since be replaced by the other region's equal one.
                is_cause_after(&seen)? || is_cause_after(before)?
            } else {
                check_whole(&command.stream, before.len(), first.version.saturating_sub(1))?;
                is_cause_after(before)?
            };
            is_its.then_some(outcome)
        }
        (None, KeyUse::Events) => {
            // The key's events may be among those of the stream that the log lacks.
            check_whole(&command.stream, context.events.len(), context.version())?;
            None
        }
    };
    is_its.map(Some).ok_or_else(|| DispatchError::KeyReused { key: key.into() })
}

const fn event_count(outcome: &Outcome) -> usize {
    if let Outcome::Accepted { positions, .. } = outcome { positions.len() } else { 0 }
}

/// Returns why a command's events were not appended. If an id that is derived from the command's
/// key is taken, the key was used before.
fn append_error(error: AppendError, key: Option<&str>) -> DispatchError {
    match (error, key) {
        (AppendError::Duplicate { id, .. }, Some(key)) if is_event_of(key, &id) => {
            DispatchError::KeyReused { key: key.into() }
        }
        (error, _) => error.into(),
    }
}

fn decider_of<'a>(
    deciders: &'a DeciderRegistry,
    command: &Command,
) -> Result<&'a RegisteredDecider, DispatchError> {
    let decider = deciders.get(command.command_type.as_str()).map(|decider| &**decider);
    decider.ok_or_else(|| DispatchError::NoDecider { command_type: command.command_type.clone() })
}

const fn check_length(key: &str) -> Result<(), DispatchError> {
    match key.len() {
        1..=MAX_KEY => Ok(()),
        found => Err(DispatchError::KeyLength { found }),
    }
}

/// Calls a decider. Its panic leaves the command undecided.
fn decide(
    decider: &dyn AnyDecider,
    context: &Context<'_>,
    Command { command_type, data, .. }: &Command,
    state: &mut Option<FoldedState>,
) -> Result<DecisionAcross, DispatchError> {
    let data = Json::parse(data).map_err(|error| DispatchError::InvalidJson {
        command_type: command_type.clone(),
        error,
    })?;
    catch_panic(|| decider.decide_cached(context, command_type, data, state)).map_err(|panic| {
        let problem = format!("its decider {panic}");
        DispatchError::Undecided { command_type: command_type.clone(), problem }
    })?
}

/// Returns true if an event of the decider is named after a key.
fn is_named(event: &Event<'_>, decider: &dyn AnyDecider, key: &str) -> bool {
    event.source == decider.source() && is_event_of(key, &event.id)
}

/// Returns the outcome that the events named after a key stand for.
fn outcome_of(decider: &dyn AnyDecider, key: &str, events: &[Event<'_>]) -> Option<Outcome> {
    let named = || events.iter().filter(|event| is_named(event, decider, key));
    let version = named().next_back()?.version;
    Some(Outcome::Accepted { positions: named().map(|event| event.position).collect(), version })
}

/// Returns true if the command would, in a context, cause the key's events, with the first of which
/// `after` begins. Fields that only one side has are ignored, because rules gain fields over time.
fn is_cause(
    decider: &dyn AnyDecider,
    key: &str,
    command: &Command,
    context: &Context<'_>,
    after: &[Event<'_>],
) -> Result<bool, DispatchError> {
    let time = after.first().and_then(|event| event.time).unwrap_or(context.time);
    let then = Context { time, ..*context };
    let decision = decide(decider, &then, command, &mut None);
    // The rows of that time are gone, so only the key identifies the command.
    if context.row_reads.is_some_and(|row_reads| row_reads.has_read.get()) {
        return Ok(true);
    }
    let Ok(drafts) = decision? else { return Ok(false) };
    let mut events = after.iter().filter(|event| is_named(event, decider, key));
    let mut own = drafts.iter().filter(|it| !it.is_outside(&command.stream));
    let are_they = own.all(|StreamDraft { draft, .. }| {
        events.next().is_some_and(|event| {
            let data = Json::parse(&draft.data).ok().zip(Json::parse(&event.data).ok());
            draft.event_type == event.event_type
                && data.is_some_and(|(one, other)| agree(one, other))
        })
    });
    Ok(are_they && events.next().is_none())
}

/// Returns true if two values are equal wherever both have a value.
fn agree(one: Json<'_>, other: Json<'_>) -> bool {
    let kind = |json: Json<'_>| {
        json.text().as_bytes().first().filter(|first| b"{[".contains(first)).copied()
    };
    match (kind(one), kind(other)) {
        (Some(b'{'), Some(b'{')) => {
            // `collect` would bring a sort of its own into the download.
            let mut others = BTreeMap::new();
            others.extend(other.members());
            one.members()
                .all(|(name, value)| others.get(&name).is_none_or(|other| agree(value, *other)))
        }
        (Some(b'['), Some(b'[')) => {
            let mut others = other.elements();
            one.elements().all(|value| others.next().is_some_and(|other| agree(value, other)))
                && others.next().is_none()
        }
        (None, None) => {
            let value = Value::from_json(one);
            one == other || value.is_some() && value == Value::from_json(other)
        }
        _ => false,
    }
}

fn check_version(command: &Command, found: u64) -> Result<(), DispatchError> {
    match command.expected_version {
        Some(expected) if expected != found => {
            Err(DispatchError::Conflict { stream: command.stream.clone(), expected, found })
        }
        _ => Ok(()),
    }
}

fn keyed_id(key: &str, number: u64) -> String {
    format!("command/{key}/{number}")
}
