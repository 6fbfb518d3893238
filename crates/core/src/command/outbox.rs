//! Optimistic updates: commands that are shown before the server has decided them.
//!
//! Predicted events always follow the confirmed ones in the log. The [`Outbox`] removes them before
//! the server's events are appended, and `rebase` puts them back. A command whose [`ReadSet`] is
//! unchanged gets its earlier events again, without a call of its decider.

mod read_set;
mod rebase;

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use super::store::UserStore;
use super::{Command, CommandBus, DispatchError, Outcome};
use crate::{Engine, Position, Timestamp, Upcaster};
use read_set::{ReadSet, RecordingStore};

/// The commands that a client has sent and that the server has not decided yet. They are also
/// decided here, ahead of the server, and their events are shown at once: they stand at the end of
/// the engine's log, after the confirmed events.
///
/// [`Outbox::confirmed`] takes in what comes from the server. It rewinds the log to the last
/// confirmed position, lets the caller bring it up to date, and shows the pending commands again.
/// One is decided anew if its stream or a row that it has read has changed; the time and id that
/// the server gives a predicted event are no change. A command is confirmed once the log has its
/// events, whose ids are derived from its idempotency key on every node, or by the server's response
/// ([`Outbox::accepted`], [`Outbox::refused`]).
///
/// [`Engine::diff`] from [`Outbox::position`] to the head gives the pending rows.
/// [`Engine::query_at`] with that position shows confirmed rows only.
///
/// ```
/// use everview_core::command::{Fields, Message, MessageError, ObjectWriter, Outbox};
/// use everview::values::json::Json;
/// use everview::command::{CommandBus, Decider, Outcome};
/// use everview::engine::Engine;
/// use everview::values::Timestamp;
/// use everview::{Command, Position};
///
/// /// A seat that goes to whoever asks first. Command and event have the same form.
/// struct Seats;
/// struct Taken(String);
///
/// impl Message for Taken {
///     const TYPES: &'static [&'static str] = &["Take"];
///     fn type_name(&self) -> &'static str {
///         "Take"
///     }
///     fn data(&self) -> String {
///         ObjectWriter::new().text("by", &self.0).finish()
///     }
///     fn read(_: &str, data: Json<'_>) -> Result<Self, MessageError> {
///         Fields::of(data).text("by").map(|by| Self(by.into()))
///     }
/// }
///
/// impl Decider for Seats {
///     type State = Option<String>;
///     type Event = Taken;
///     type Command = Taken;
///     type Rejection = String;
///     const SOURCE: &'static str = "/seats";
///     fn evolve(&self, state: &mut Self::State, event: &Taken) {
///         *state = Some(event.0.clone());
///     }
///     fn decide(&self, state: &Self::State, command: Taken) -> Result<Vec<Taken>, String> {
///         match state {
///             Some(by) => Err(format!("taken by {by}")),
///             None => Ok(vec![command]),
///         }
///     }
/// }
///
/// let mut bus = CommandBus::new();
/// bus.register(Seats)?;
/// let mut engine = Engine::default();
/// let mut outbox = Outbox::new(&engine);
/// let now = Timestamp::from_millis(0);
/// let take = Command::new("seat-1", &Taken("me".into())).with_key("k1");
/// let outcome = outbox.dispatch(&mut engine, &mut bus, now, &take)?;
/// assert_eq!(outcome, Outcome::Accepted { positions: vec![Position::new(1)], version: 1 });
/// assert_eq!((engine.head(), outbox.position()), (Position::new(1), Position::START));
///
/// // Somebody else was faster.
/// let other = everview_core::NewEvent {
///     id: "command/k2/1".into(),
///     source: "/seats".into(),
///     event_type: "Take".into(),
///     subject: "seat-1".into(),
///     time: None,
///     data: r#"{"by":"you"}"#.into(),
///     attributes: Vec::new(),
/// };
/// let take = |engine: &mut Engine| engine.append(engine.log().epoch(), &other);
/// outbox.confirmed(&mut engine, &mut bus, take).0?;
/// let pending = outbox.pending().next().unwrap();
/// assert_eq!(pending.prediction, Ok(Outcome::Rejected("taken by you".into())));
/// outbox.refused(&mut engine, &mut bus, "k1");
/// assert_eq!(outbox.pending().count(), 0);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Debug, Clone)]
pub struct Outbox {
    position: Position,
    entries: Vec<PendingEntry>,
    /// The metadata that a node would give the commands.
    identity: Option<(String, String)>,
    key_prefix: String,
    /// The upcasters with which the pending commands were decided.
    upcasters: Vec<(String, Upcaster)>,
    hides_refused: bool,
}

#[derive(Debug, Clone)]
struct PendingEntry {
    pending: Pending,
    /// None if the command has to be decided again.
    read_set: Option<ReadSet>,
}

/// A command that the server has not decided yet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Pending {
    /// The command with its idempotency key. It may be sent any number of times with that key.
    pub command: Command,
    /// The time of its dispatch, and of its events.
    pub now: Timestamp,
    /// The expected outcome with the log as it is now. Only an accepted command is worth sending
    /// again; otherwise this is the reason why nothing of it is shown.
    pub prediction: Result<Outcome, DispatchError>,
    /// The last position of its events on the server, if that is known.
    until: Option<Position>,
}

impl Pending {
    fn key(&self) -> &str {
        self.command.idempotency_key.as_deref().unwrap_or_default()
    }
}

impl Outbox {
    /// Creates an empty outbox for an engine whose log is as the server has it.
    pub fn new(engine: &Engine) -> Self {
        Self {
            position: engine.head(),
            entries: Vec::new(),
            identity: None,
            key_prefix: String::new(),
            upcasters: Vec::new(),
            hides_refused: false,
        }
    }

    /// Sets the name that predicted events get as [`Event::caused_by`](crate::Event::caused_by),
    /// and deciders as the metadata `identity`. Pending commands get it at the next
    /// [`Outbox::confirmed`].
    pub fn set_user(&mut self, user: Option<String>) {
        if self.user() != user.as_deref() {
            self.forget_read_set();
        }
        self.identity = user.map(|user| ("identity".into(), user));
    }

    /// Sets the text that the server puts before a key when it names events.
    pub fn set_key_prefix(&mut self, prefix: String) {
        self.key_prefix = prefix;
    }

    fn forget_read_set(&mut self) {
        self.entries.iter_mut().for_each(|entry| entry.read_set = None);
    }

    fn note_upcasters(&mut self, engine: &Engine) {
        if self.upcasters != engine.definitions().upcasters {
            self.upcasters.clone_from(&engine.definitions().upcasters);
            self.forget_read_set();
        }
    }

    /// From now on, a command is [`DispatchError::Undecided`] if a view quarantines one of its events. A
    /// command that a server will refuse then makes no row stale, and shows no half of a transfer.
    pub const fn hide_refused(&mut self) {
        self.hides_refused = true;
    }

    /// Takes the events of a prediction back to `head` if it has to be hidden.
    fn hide_if_refused(&self, entry: &mut PendingEntry, engine: &mut Engine, head: Position) {
        if self.hides_refused
            && let Some(view) = engine.refusing_after(head, self.position)
        {
            let problem = format!("the view `{view}` cannot fold one of its events");
            let command_type = entry.pending.command.command_type.clone();
            entry.pending.prediction = Err(DispatchError::Undecided { command_type, problem });
            entry.read_set = None;
            engine.rewind(head);
        }
    }

    fn user(&self) -> Option<&str> {
        self.identity.as_ref().map(|(_, user)| user.as_str())
    }

    /// Returns the last confirmed position.
    pub const fn position(&self) -> Position {
        self.position
    }

    /// Returns the commands that the server has not decided yet, in order of dispatch.
    pub fn pending(&self) -> impl ExactSizeIterator<Item = &Pending> + DoubleEndedIterator {
        self.entries.iter().map(|entry| &entry.pending)
    }

    /// Decides a command as the server is expected to, and shows its events. The command is then
    /// pending, unless it is rejected: a rejected command need not be sent. A command that is
    /// already pending gets its current prediction as the outcome.
    ///
    /// # Errors
    ///
    /// Returns an error if the command has no idempotency key or that of another pending command,
    /// or if it could not be decided. It is not pending then.
    pub fn dispatch(
        &mut self,
        engine: &mut Engine,
        bus: &mut CommandBus,
        now: Timestamp,
        command: &Command,
    ) -> Result<Outcome, DispatchError> {
        let count = self.entries.len();
        self.enqueue(engine, bus, now, command).inspect(|outcome| {
            if let Outcome::Rejected(_) = outcome {
                self.entries.truncate(count);
            }
        })
    }

    /// Does the same for a command that is sent in any case. It is pending also while it is rejected.
    ///
    /// # Errors
    ///
    /// Returns the errors of [`Outbox::dispatch`].
    pub fn enqueue(
        &mut self,
        engine: &mut Engine,
        bus: &mut CommandBus,
        now: Timestamp,
        command: &Command,
    ) -> Result<Outcome, DispatchError> {
        let Some(key) = &command.idempotency_key else { return Err(DispatchError::NoKey) };
        if let Some(pending) = self.pending().find(|pending| pending.key() == key) {
            let is_same = pending.command == *command;
            let reused = Err(DispatchError::KeyReused { key: key.clone() });
            return if is_same { pending.prediction.clone() } else { reused };
        }
        self.note_upcasters(engine);
        let epoch = engine.log().epoch();
        let head = engine.head();
        let mut entry = UserStore::decide(engine, self.user(), |store| {
            let mut store = RecordingStore::new(store, &command.stream);
            let prediction = bus.predict(&mut store, epoch, now, command, self.identity.as_slice());
            let read_set = prediction.as_ref().ok().and_then(|it| store.finish(it));
            let pending = Pending { command: command.clone(), now, prediction, until: None };
            PendingEntry { pending, read_set }
        });
        self.hide_if_refused(&mut entry, engine, head);
        let outcome = entry.pending.prediction.clone()?;
        if !self.is_confirmed(&entry.pending) {
            self.entries.push(entry);
        }
        Ok(outcome)
    }

    /// Runs `take`, which brings the engine's log from the last confirmed position to the newest
    /// one: it may append, rewind, read bytes, or only store what there is. Then shows the
    /// pending commands again. Also returns the commands that are now confirmed, each with its
    /// outcome.
    ///
    /// A playhead among the events of pending commands stays at its position, unless confirmed events are removed.
    pub fn confirmed<T>(
        &mut self,
        engine: &mut Engine,
        bus: &mut CommandBus,
        take: impl FnOnce(&mut Engine) -> T,
    ) -> (T, Vec<Pending>) {
        // Without the predicted events, a playhead among them would look as if it followed the head.
        let before = self.position;
        let playhead = Some(engine.position()).filter(|it| (before..engine.head()).contains(it));
        if self.position < engine.head() {
            engine.rewind(self.position);
        }
        let taken = take(engine);
        if engine.failure().is_none() {
            self.position = engine.head();
        }
        if self.entries.is_empty() {
            return (taken, Vec::new());
        }
        self.note_upcasters(engine);
        let confirmed = self.rebase(engine, bus);
        if let Some(playhead) = playhead.filter(|_| before <= self.position) {
            engine.seek(playhead);
        }
        (taken, confirmed)
    }

    /// Records that the server accepted a command, and the positions of its events. The predicted
    /// events stay until the log is confirmed up to there. Returns the command if it already is.
    pub fn accepted(
        &mut self,
        engine: &mut Engine,
        bus: &mut CommandBus,
        (key, positions): (&str, &[Position]),
    ) -> Option<Pending> {
        let until = positions.iter().copied().max().unwrap_or_default();
        let pending = &mut self.entries.iter_mut().find(|it| it.pending.key() == key)?.pending;
        pending.until = Some(until);
        if self.position < until {
            return None;
        }
        self.refused(engine, bus, key)
    }

    /// Removes a command that the server refused, and decides the commands after it anew. Returns
    /// the command if it was pending.
    pub fn refused(
        &mut self,
        engine: &mut Engine,
        bus: &mut CommandBus,
        key: &str,
    ) -> Option<Pending> {
        let pending = self.pending().find(|pending| pending.key() == key)?.clone();
        self.remove_all(engine, bus, &|other| other == key);
        Some(pending)
    }

    /// Does the same in one step for all commands whose keys pass a test.
    pub fn remove_all(
        &mut self,
        engine: &mut Engine,
        bus: &mut CommandBus,
        is_over: &dyn Fn(&str) -> bool,
    ) {
        let count = self.entries.len();
        self.entries.retain(|entry| !is_over(entry.pending.key()));
        if self.entries.len() < count {
            self.confirmed(engine, bus, |_| ());
        }
    }

    fn is_confirmed(&self, pending: &Pending) -> bool {
        let Ok(Outcome::Accepted { positions, .. }) = &pending.prediction else { return false };
        !positions.is_empty() && positions.iter().all(|position| *position <= self.position)
    }
}
