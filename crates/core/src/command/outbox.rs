//! Commands that are shown before the server has decided them.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use super::store::UserStore;
use super::{Command, CommandBus, DispatchError, Outcome};
use crate::{Engine, Position, Timestamp};

/// The commands that a client has sent and that the server has not decided yet. They are also
/// decided here, ahead of the server, and their events are shown at once: they stand at the end of
/// the engine's log, after the confirmed events.
///
/// [`Outbox::confirmed`] takes in what comes from the server. It rewinds the log to the last
/// confirmed position, lets the caller bring it up to date, and decides the pending commands anew.
/// So nothing is left of a prediction, right or wrong. A command is confirmed once the log has its
/// events, whose ids are derived from its idempotency key on every node, or by the server's answer
/// ([`Outbox::accepted`], [`Outbox::refused`]).
///
/// [`Engine::diff`] from [`Outbox::position`] to the head gives the pending rows.
/// [`Engine::query_at`] with that position shows confirmed rows only.
///
/// ```
/// use everview_core::command::{Fields, Message, MessageError, ObjectWriter, Outbox};
/// use everview_core::json::Json;
/// use everview_core::{Command, CommandBus, Decider, Engine, Outcome, Position, Timestamp};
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
    pending: Vec<Pending>,
    /// The metadata that a node would give the commands.
    identity: Option<(String, String)>,
    hides_halves: bool,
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
    /// The command as middleware passed it on.
    decided: Command,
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
        Self { position: engine.head(), pending: Vec::new(), identity: None, hides_halves: false }
    }

    /// Sets the name that predicted events get as [`Event::caused_by`](crate::Event::caused_by),
    /// and deciders as the metadata `identity`. Pending commands get it at the next
    /// [`Outbox::confirmed`].
    pub fn set_user(&mut self, user: Option<String>) {
        self.identity = user.map(|user| ("identity".into(), user));
    }

    /// From now on, a command with several events is [`DispatchError::Undecided`] if a view
    /// quarantines one of them. That view would show the others alone, such as half a transfer.
    pub const fn hide_halves(&mut self) {
        self.hides_halves = true;
    }

    /// Returns a prediction, unless it has to be hidden. Then its events are taken back to `head`.
    fn whole(
        &self,
        engine: &mut Engine,
        head: Position,
        command: &Command,
        outcome: Outcome,
    ) -> Result<Outcome, DispatchError> {
        let has_several = self.hides_halves && head.get() + 1 < engine.head().get();
        let Some(view) = has_several.then(|| engine.refusing_after(head, self.position)).flatten()
        else {
            return Ok(outcome);
        };
        let problem = format!("the view `{view}` cannot fold one of its events");
        engine.rewind(head);
        Err(DispatchError::Undecided { command_type: command.command_type.clone(), problem })
    }

    fn user(&self) -> Option<&str> {
        self.identity.as_ref().map(|(_, user)| user.as_str())
    }

    /// Returns the last confirmed position.
    pub const fn position(&self) -> Position {
        self.position
    }

    /// Returns the commands that the server has not decided yet, in order of dispatch.
    pub fn pending(&self) -> impl ExactSizeIterator<Item = &Pending> {
        self.pending.iter()
    }

    /// Decides a command as the server is expected to, and shows its events. The command is then
    /// pending, unless it is rejected: a rejected command need not be sent. A command that is
    /// already pending gets its current prediction as the answer.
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
        let Some(key) = &command.idempotency_key else { return Err(DispatchError::NoKey) };
        if let Some(pending) = self.pending.iter().find(|pending| pending.key() == key) {
            let is_same = pending.command == *command;
            let reused = Err(DispatchError::KeyReused { key: key.clone() });
            return if is_same { pending.prediction.clone() } else { reused };
        }
        let epoch = engine.log().epoch();
        let head = engine.head();
        let (decided, outcome) = UserStore::decide(engine, self.user(), |store| {
            bus.predict(store, epoch, now, (command, self.identity.as_slice()))
        });
        let outcome = self.whole(engine, head, command, outcome?)?;
        if let Outcome::Accepted { positions, .. } = &outcome
            && !self.are_confirmed(positions)
        {
            self.pending.push(Pending {
                command: command.clone(),
                now,
                prediction: Ok(outcome.clone()),
                decided: decided.unwrap_or_else(|| command.clone()),
                until: None,
            });
        }
        Ok(outcome)
    }

    /// Runs `take`, which brings the engine's log from the last confirmed position to the newest
    /// one: it may append, rewind, read bytes, or only store what there is. Then decides the
    /// pending commands anew. Also returns the commands that are now confirmed, each with its
    /// outcome.
    ///
    /// A playhead among the events of pending commands moves to the head.
    pub fn confirmed<T>(
        &mut self,
        engine: &mut Engine,
        bus: &mut CommandBus,
        take: impl FnOnce(&mut Engine) -> T,
    ) -> (T, Vec<Pending>) {
        if self.position < engine.head() {
            engine.rewind(self.position);
        }
        let taken = take(engine);
        if engine.failure().is_none() {
            self.position = engine.head();
        }
        let mut confirmed = Vec::new();
        for mut pending in core::mem::take(&mut self.pending) {
            if pending.until.is_some_and(|until| until <= self.position) {
                confirmed.push(pending);
                continue;
            }
            let epoch = engine.log().epoch();
            let command = (&pending.decided, self.identity.as_slice());
            let head = engine.head();
            let outcome = UserStore::decide(engine, self.user(), |store| {
                bus.decide_again(store, epoch, pending.now, command)
            });
            pending.prediction =
                outcome.and_then(|outcome| self.whole(engine, head, &pending.command, outcome));
            match &pending.prediction {
                Ok(Outcome::Accepted { positions, .. }) if self.are_confirmed(positions) => {
                    confirmed.push(pending);
                }
                _ => self.pending.push(pending),
            }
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
        let pending = self.pending.iter_mut().find(|pending| pending.key() == key)?;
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
        let number = self.pending.iter().position(|pending| pending.key() == key)?;
        let pending = self.pending.remove(number);
        self.confirmed(engine, bus, |_| ());
        Some(pending)
    }

    fn are_confirmed(&self, positions: &[Position]) -> bool {
        !positions.is_empty() && positions.iter().all(|position| *position <= self.position)
    }
}
