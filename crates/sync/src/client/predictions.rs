//! Matches confirmed events with the predictions that they replace.
//!
//! An event belongs to a command if it carries the command's key. For a posted command whose server
//! returns no keys, `by_content` guesses. Each event replaces at most one predicted event, unless it
//! has a `commandKey` or is of a node's transaction: such events arrive together, and a filter or
//! slice may never get the rest of them.

mod by_content;
mod rows;

use alloc::borrow::Cow;
use alloc::collections::VecDeque;
use alloc::format;
use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use everview_core::command::{
    AnyDecider, Context, DecisionAcross, Draft, Outbox, Pending, StreamDraft, is_event_of,
};
use everview_core::json::{Json, quote};
use everview_core::{
    Command, CommandBus, DispatchError, Engine, Event, Log, Outcome, Position, Timestamp,
};
use foldhash::fast::FixedState;
use hashbrown::HashSet;

use super::Identity;
use crate::wire::{own_key, transaction};

/// The type of the commands whose data is the events that are expected.
const EXPECTED: &str = "everview.expected";

/// The number of new events from which it pays to look for the streams of the commands first.
const MANY_EVENTS: u64 = 256;

/// How far a command has come.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum CommandStage {
    /// It is in the queue of a client, which knows when its events have arrived.
    Queued,
    /// The program sends it in its own way.
    Posted,
    /// Its server has accepted it, and it will be known when its events should have arrived.
    Accepted,
    /// Its server has accepted it, so the next event of a predicted type is presumably its own.
    Answered,
    /// Its events should have arrived, so any event of its stream is presumably its own.
    Overdue,
    /// It was refused, or its events have arrived.
    Done,
}

/// An engine with the deciders and the commands that it shows ahead of its server.
#[derive(Debug)]
pub struct Ahead<'a> {
    /// The engine.
    pub engine: &'a mut Engine,
    /// The deciders.
    pub bus: &'a mut CommandBus,
    /// The pending commands.
    pub outbox: &'a mut Outbox,
}

impl Ahead<'_> {
    fn predict(
        &mut self,
        command: &Command,
        stage: CommandStage,
        now: Timestamp,
    ) -> Result<Outcome, DispatchError> {
        let add = if stage == CommandStage::Queued { Outbox::enqueue } else { Outbox::dispatch };
        add(self.outbox, self.engine, self.bus, now, command)
    }
}

/// The commands whose predicted events are shown until their own have arrived.
#[derive(Debug, Default)]
pub struct Predictions {
    shown: Vec<ShownPrediction>,
    /// The last confirmed event that was compared with them.
    seen: Position,
    /// The tag in the ids of the user's events, if their keys are their own.
    tag: Option<String>,
    /// True if a command has left the queue for a stage in which it needs the list of its predicted events.
    lacks_events: bool,
}

#[derive(Debug)]
struct ShownPrediction {
    key: String,
    /// The command in the outbox.
    command: Command,
    now: Timestamp,
    stage: CommandStage,
    /// The last confirmed position before it was shown.
    after: Position,
    /// The predicted events that no event has replaced. A queued command has no such list.
    events: VecDeque<PredictedEvent>,
    /// The stream of the command, and all that events were ever predicted for.
    streams: HashSet<String, FixedState>,
    /// True if the outbox does not know yet that one was replaced.
    is_changed: bool,
    /// True if an event has come that may have been its own.
    has_candidate: bool,
}

#[derive(Debug)]
struct PredictedEvent {
    stream: String,
    draft: Draft,
}

impl Predictions {
    /// Sets the owner of the commands, as a node has reported it.
    pub fn set_identity(&mut self, ahead: &mut Ahead<'_>, identity: &Identity) {
        ahead.outbox.set_user(identity.name.clone());
        self.tag.clone_from(&identity.tag);
        ahead.outbox.set_key_prefix(self.named(""));
    }

    /// Returns the key after which the server names the events of a command.
    fn named(&self, key: &str) -> String {
        self.tag.as_deref().map_or_else(|| key.into(), |tag| own_key(tag, key))
    }

    /// Shows a command with an idempotency key: the `expected` events, a JSON list of objects with
    /// `type`, `data` and maybe `stream`, or with `table`, `set` and maybe `key`. Without them, it
    /// shows those of its decider, and returns the reason if that rejects it.
    pub fn show(
        &mut self,
        ahead: &mut Ahead<'_>,
        (mut command, expected): (Command, Option<String>),
        stage: CommandStage,
        now: Timestamp,
    ) -> Option<String> {
        let key = command.idempotency_key.clone()?;
        if self.shown.iter().any(|shown| shown.key == key) {
            return None;
        }
        let named = self.named(&key);
        if stage != CommandStage::Queued {
            let log = ahead.engine.log();
            let confirmed = ahead.outbox.position();
            let is_logged = |key: &str| !log.events_with_key(key, confirmed).is_empty();
            if is_logged(&key) || named != key && is_logged(&named) {
                return None;
            }
        }
        if let Some(events) = expected {
            command = Self::expecting(ahead.engine, ahead.bus, command, events);
        }
        // `settle` needs it for a command of which only some events have arrived.
        EchoDecider::add_to(ahead.bus);
        ahead.outbox.hide_refused();
        // Without a decider for it, a command shows only once the server has decided it.
        let rejection = match ahead.predict(&command, stage, now).ok()? {
            Outcome::Rejected(reason) => Some(reason),
            Outcome::Accepted { .. } => None,
        };
        if rejection.is_some() && stage != CommandStage::Queued {
            return rejection;
        }
        self.seen = ahead.outbox.position();
        let after = self.seen;
        let events = VecDeque::new();
        let is_changed = false;
        let has_candidate = false;
        self.shown.push(ShownPrediction {
            key,
            streams: HashSet::from_iter([command.stream.clone()]),
            command,
            now,
            stage,
            after,
            events,
            is_changed,
            has_candidate,
        });
        let at = self.shown.len() - 1;
        self.read_outbox(ahead, at);
        // A node's events are in the predicted streams, so its followers need no index of the log.
        let log = ahead.engine.log();
        let has_own = |stream: &String| {
            log.stream_events_named(stream, &named).iter().any(|event| event.position <= after)
        };
        if self.shown.get(at).is_some_and(|shown| shown.streams.iter().any(has_own)) {
            self.shown[at].stage = CommandStage::Done;
            self.settle(ahead);
        }
        rejection
    }

    /// Returns a command that a bus decides to cause these events, a JSON list as for [`Predictions::show`].
    #[doc(hidden)]
    pub fn expecting(
        engine: &Engine,
        bus: &mut CommandBus,
        command: Command,
        events: String,
    ) -> Command {
        EchoDecider::add_to(bus);
        let events = rows::with_row_events(engine, &command.stream, &events).unwrap_or(events);
        Command { command_type: EXPECTED.into(), data: events, ..command }
    }

    /// Returns a sentence about the first expected change of a row that names no row.
    #[doc(hidden)]
    pub fn unusable_row(engine: &Engine, stream: &str, expected: &str) -> Option<String> {
        rows::unusable_row(engine, stream, expected)
    }

    /// Returns true if events are predicted for the command with this key.
    pub fn is_shown(&self, key: &str) -> bool {
        self.shown.iter().any(|shown| shown.key == key)
    }

    /// Notes how far the command with this key has come.
    pub fn note(&mut self, ahead: &mut Ahead<'_>, key: &str, stage: CommandStage) {
        if self.set_stage(key, stage) {
            self.settle(ahead);
        }
    }

    /// Works like [`Predictions::note`], but leaves [`Predictions::settle`] to the caller, who may
    /// know of more commands. Returns false if that is not needed.
    pub fn set_stage(&mut self, key: &str, stage: CommandStage) -> bool {
        let Some(shown) = self.shown.iter_mut().find(|shown| shown.key == key) else {
            return false;
        };
        self.lacks_events |= shown.stage == CommandStage::Queued && stage != CommandStage::Done;
        shown.stage = stage;
        true
    }

    /// Removes the predicted events that confirmed ones replace. Call it after each
    /// [`Outbox::confirmed`], before anybody reads the views.
    pub fn settle(&mut self, ahead: &mut Ahead<'_>) {
        let confirmed = ahead.outbox.position();
        let seen = core::mem::replace(&mut self.seen, confirmed);
        if self.shown.is_empty() {
            return;
        }
        if core::mem::take(&mut self.lacks_events) {
            self.read_outbox(ahead, 0);
        }
        self.place_all(ahead.engine.log(), seen, confirmed);
        let mut removed = HashSet::<String, FixedState>::default();
        // A changed command goes to the end of the outbox, so the later ones must follow it there.
        let mut moving = 0;
        self.shown.retain_mut(|shown| {
            let is_over = match shown.stage {
                CommandStage::Queued | CommandStage::Posted => false,
                CommandStage::Done => true,
                stage => {
                    shown.events.is_empty() || stage == CommandStage::Overdue && shown.has_candidate
                }
            };
            let is_over = is_over || shown.is_changed && shown.events.is_empty();
            if is_over || 0 < moving || shown.is_changed {
                removed.insert(shown.pending_key().into());
                moving += usize::from(!is_over);
            }
            if !is_over && core::mem::take(&mut shown.is_changed) {
                shown.expect_rest();
            }
            !is_over
        });
        ahead.outbox.remove_all(ahead.engine, ahead.bus, &|key| removed.contains(key));
        for shown in &self.shown[self.shown.len() - moving..] {
            // After an error it is not pending, which `read_outbox` finds.
            let _ = ahead.predict(&shown.command, shown.stage, shown.now);
        }
        self.read_outbox(ahead, 0);
    }

    /// Places the events after the first position, up to the second.
    fn place_all(&mut self, log: &Log, seen: Position, last: Position) {
        let are_queued = self.shown.iter().all(|shown| shown.stage == CommandStage::Queued);
        if !are_queued || last.get().saturating_sub(seen.get()) < MANY_EVENTS {
            for event in log.after(seen).take_while(|event| event.position <= last) {
                self.place(&event);
            }
            return;
        }
        // Events of other streams double no prediction, so they need not be unpacked.
        let mut streams = HashSet::<String, FixedState>::default();
        streams.extend(self.shown.iter().flat_map(|it| &it.streams).cloned());
        for position in (seen.max(log.base()).get() + 1..=last.get()).map(Position::new) {
            if log.stream_at(position).is_some_and(|stream| streams.contains(stream))
                && let Some(event) = log.get(position)
            {
                self.place(&event);
            }
        }
    }

    /// Gives an event to the command that it belongs to, if there is one.
    fn place(&mut self, event: &Event<'_>) {
        let attribute = event.command_key();
        let is_numbered = event.id.starts_with("command/");
        let is_whole = attribute.is_some() || is_numbered && transaction::is_marked(&event.raw);
        let has_its_key = |shown: &ShownPrediction| {
            let is_posted = shown.stage != CommandStage::Queued;
            attribute.as_deref() == Some(&shown.key)
                // Another server does not know the user's tag.
                || is_posted && is_named(&event.id, &shown.key)
                || (is_posted || is_whole && is_numbered || shown.is_near(event))
                    && is_named(&event.id, &self.named(&shown.key))
        };
        let mut cause = self.shown.iter().position(has_its_key);
        if cause.is_none() && attribute.is_none() && !is_numbered {
            cause = by_content::likely_cause(&self.shown, event);
        }
        if let Some(at) = cause {
            let shown = &mut self.shown[at];
            if shown.stage == CommandStage::Queued || is_whole {
                shown.events.clear();
            } else {
                shown.replace_closest(event);
            }
            shown.is_changed = true;
            shown.has_candidate = true;
        } else if let Some(shown) =
            self.shown.iter_mut().find(|it| it.may_have_caused(event) && !it.has_candidate)
        {
            shown.has_candidate = true;
        }
    }

    /// Reads what is predicted now for the commands from an index on, since deciders may have
    /// decided otherwise. Forgets those that the outbox no longer has.
    fn read_outbox(&mut self, ahead: &Ahead<'_>, first: usize) {
        // The outbox has the same order, so each search goes on from the last one.
        let mut earlier = ahead.outbox.pending().rev();
        for at in (first..self.shown.len()).rev() {
            let shown = &mut self.shown[at];
            let key = &shown.command.idempotency_key;
            let is_own = |it: &&Pending| it.command.idempotency_key == *key;
            let found = earlier.find(is_own).or_else(|| {
                earlier = ahead.outbox.pending().rev();
                earlier.find(is_own)
            });
            let Some(pending) = found else {
                self.shown.remove(at);
                continue;
            };
            shown.events.clear();
            if let Ok(Outcome::Accepted { positions, .. }) = &pending.prediction {
                let log = ahead.engine.log();
                for stream in positions.iter().filter_map(|position| log.stream_at(*position)) {
                    if !shown.streams.contains(stream) {
                        shown.streams.insert(stream.into());
                    }
                }
                // A node's events are matched by their ids alone, so those of a long queue need not be unpacked.
                if shown.stage == CommandStage::Queued {
                    continue;
                }
                for event in positions.iter().filter_map(|position| log.get(*position)) {
                    let event_type = String::from(event.event_type).into();
                    let draft = Draft { event_type, data: event.data.into_owned() };
                    shown.events.push_back(PredictedEvent { stream: event.subject.into(), draft });
                }
            }
        }
    }
}

impl ShownPrediction {
    /// Returns true if an event [may belong](is_in) to one of its streams.
    fn is_near(&self, event: &Event<'_>) -> bool {
        event.subject == event.source || self.streams.contains(event.subject)
    }

    fn pending_key(&self) -> &str {
        self.command.idempotency_key.as_deref().unwrap_or_default()
    }

    /// Replaces the command by one that causes only the events that have not come.
    fn expect_rest(&mut self) {
        let mut data = String::new();
        for PredictedEvent { stream, draft } in &self.events {
            data.push_str(if data.is_empty() { "[{\"type\":" } else { ",{\"type\":" });
            quote(&draft.event_type, &mut data);
            data.push_str(",\"stream\":");
            quote(stream, &mut data);
            data.extend([",\"data\":", &draft.data, "}"]);
        }
        data.push(']');
        let command = &mut self.command;
        // The log has events that are named after the key itself.
        command.idempotency_key = Some(format!("{}+", self.key));
        command.command_type = EXPECTED.into();
        command.data = data;
        command.expected_version = None;
    }
}

/// Returns true if an id is a key, or is `command/KEY/` with a number.
fn is_named(id: &str, key: &str) -> bool {
    id == key || is_event_of(key, id)
}

/// Returns true if an event may belong to a stream. One without a subject has its source for one.
fn is_in(event: &Event<'_>, stream: &str) -> bool {
    event.subject == stream || event.subject == event.source
}

/// Decides that a command causes the events that are its data.
struct EchoDecider;

impl EchoDecider {
    fn add_to(bus: &mut CommandBus) {
        // This fails from the second time on.
        let _ = bus.register(Self);
    }
}

impl AnyDecider for EchoDecider {
    fn command_types(&self) -> Vec<Cow<'static, str>> {
        vec![EXPECTED.into()]
    }

    fn source(&self) -> &'static str {
        "/"
    }

    fn decide(
        &self,
        _: &Context<'_>,
        _: &str,
        data: Json<'_>,
    ) -> Result<DecisionAcross, DispatchError> {
        Ok(Ok(data.elements().filter_map(expected).collect()))
    }
}

fn expected(event: Json<'_>) -> Option<StreamDraft> {
    let event_type = event.get("type")?.as_str()?.into_owned().into();
    let data = event.get("data").filter(|data| !data.is_null());
    let draft = Draft { event_type, data: data.map_or("{}", Json::text).into() };
    Some(StreamDraft::new(event.get("stream").and_then(Json::as_str).map(Into::into), draft))
}
