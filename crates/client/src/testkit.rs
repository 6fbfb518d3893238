//! Tests rules and views without a server: given these events, when this command, then those events and rows.
//!
//! A [`Scenario`] has a real command bus and a real engine, so upcasters, refusals of views and stale rows work as on
//! a node. Every call panics if it does not get what it expects. No reactions run.

#![expect(clippy::missing_panics_doc, reason = "a panic is how each call fails a test")]

mod permissions;

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::fmt::{Debug, Display};
use core::time::Duration;

use everview_core::command::{Aggregate, Message, RejectionReason};
use everview_core::typed::{AsKey, RowKey as _, ViewRow, message};
use everview_core::{
    Command, CommandBus, DispatchError, Domain, Engine, NewEvent, Outcome, Position, Timestamp,
};
use everview_sync::definitions;
use serde::Serialize;

use crate::host::EPOCH;
use crate::notices;
use permissions::{UserPermissions, reaction_commands};

/// The clock before [`Scenario::at`]: 2026-01-01T00:00:00Z.
const START: Timestamp = Timestamp::from_millis(1_767_225_600_000);

/// A log with rules and views, and the stream, sender and time of what happens next.
#[derive(Debug)]
pub struct Scenario {
    engine: Engine,
    bus: CommandBus,
    stream: String,
    now: Timestamp,
    metadata: BTreeMap<&'static str, String>,
    checks_permissions: bool,
    /// The types of the commands that the reactions of its definitions send.
    reaction_commands: Vec<String>,
}

/// A command that a [`Scenario`] has dispatched.
#[derive(Debug)]
#[must_use = "nothing is checked before `then`"]
pub struct Dispatched {
    scenario: Scenario,
    /// The last event before the command.
    before: Position,
    outcome: Result<Outcome, CommandError>,
}

#[derive(Debug, thiserror::Error)]
enum CommandError {
    #[error(transparent)]
    Dispatch(#[from] DispatchError),
    #[error("the user may not write to the stream `{0}`")]
    Forbidden(String),
    #[error("a reaction sends the command `{0}`, and `ALSO_FROM_USERS` does not list it")]
    OfReaction(String),
}

#[track_caller]
fn or_fail<T>(result: Result<T, impl Display>) -> T {
    match result {
        Ok(value) => value,
        Err(error) => panic!("{error}"),
    }
}

impl Scenario {
    /// Begins with the rules and views of a domain. The stream is `test`, and nobody is signed in.
    #[track_caller]
    #[must_use]
    pub fn new(mut domain: Domain) -> Self {
        let bus = or_fail(domain.take_bus())();
        let mut engine = Engine::default();
        let file = domain.take_definitions();
        or_fail(domain.add_views(&mut engine));
        or_fail(file.as_ref().map_or(Ok(()), |file| file.define(&mut engine)));
        let mut notices = bus.notices();
        notices.extend(engine.warnings().iter().map(ToString::to_string));
        assert!(notices.is_empty(), "{}", notices.join("\n"));
        Self {
            engine,
            bus,
            stream: "test".into(),
            now: START,
            metadata: BTreeMap::new(),
            checks_permissions: false,
            reaction_commands: file.map_or_default(|file| reaction_commands(file.text())),
        }
    }

    /// Begins with one aggregate, and without views.
    #[track_caller]
    #[must_use]
    pub fn of<A: Aggregate + 'static>() -> Self {
        Self::new(Domain::new().register(A::decider()))
    }

    /// Sets the declared views and the upcasters.
    #[track_caller]
    #[must_use]
    pub fn define_toml(mut self, text: &str) -> Self {
        or_fail(self.engine.define(&or_fail(definitions::parse(text))));
        Self { reaction_commands: reaction_commands(text), ..self }
    }

    /// Checks the following commands of [users](Self::user) against the `[slices]` and reactions of the definitions,
    /// as a node does. Deciders then also get the groups of `slices.members`.
    #[must_use]
    pub fn with_permissions(self) -> Self {
        Self { checks_permissions: true, ..self }
    }

    /// Sets the stream of the following events and commands.
    #[must_use]
    pub fn stream(self, name: &str) -> Self {
        Self { stream: name.into(), ..self }
    }

    /// Signs a user in, with the role `user` and without groups or claims.
    #[must_use]
    pub fn user(self, name: &str) -> Self {
        Self { metadata: [("identity", name.into())].into(), ..self }.role("user")
    }

    /// Sets the role of the sender.
    #[must_use]
    pub fn role(self, role: &str) -> Self {
        self.metadata("role", role)
    }

    /// Sets the groups of the sender.
    #[must_use]
    pub fn groups(self, groups: &[&str]) -> Self {
        self.metadata("groups", &message::write(&groups))
    }

    /// Sets the claims of the sender's token, from a struct or a map.
    #[must_use]
    pub fn claims(self, claims: &impl Serialize) -> Self {
        self.metadata("claims", &message::write(claims))
    }

    /// Sets other metadata of the sender's commands, such as `reaction`.
    #[must_use]
    pub fn metadata(mut self, name: &'static str, value: &str) -> Self {
        self.metadata.insert(name, value.into());
        self
    }

    /// Sets the clock to a time such as `2026-03-01T09:00:00Z`. It begins at the start of 2026, and stands still.
    #[track_caller]
    #[must_use]
    pub fn at(self, time: &str) -> Self {
        Self { now: or_fail(time.parse()), ..self }
    }

    /// Moves the clock on.
    #[track_caller]
    #[must_use]
    pub fn after(self, duration: Duration) -> Self {
        let micros = self.now.micros() + or_fail(i64::try_from(duration.as_micros()));
        Self { now: Timestamp::from_micros(micros), ..self }
    }

    /// Appends events to the stream, and expects all views to fold them.
    #[track_caller]
    pub fn given(mut self, events: impl IntoIterator<Item: Message>) -> Self {
        let before = self.engine.head();
        for event in events {
            let id = self.engine.head().get().to_string();
            let event = NewEvent::new("/given", id, &self.stream, &event).at(self.now);
            let sender = self.metadata.get("identity").map(String::as_str);
            or_fail(self.engine.append_by(EPOCH, &event, sender));
        }
        if let Some(refused) = self.engine.quarantine().find(|it| before < it.position) {
            let everview_core::Quarantined { view, position, error } = refused;
            panic!("the view `{view}` has quarantined event {position}: {error}");
        }
        self
    }

    /// Dispatches a command for the stream.
    #[expect(clippy::needless_pass_by_value, reason = "tests write the command in place")]
    pub fn when(self, command: impl Message) -> Dispatched {
        let command = Command::new(&self.stream, &command);
        self.when_command(command)
    }

    /// Dispatches any command, such as one with an idempotency key.
    #[track_caller]
    pub fn when_command(mut self, mut command: Command) -> Dispatched {
        // The command's own metadata comes last, so it counts.
        let of_scenario = self.metadata.iter().map(|(name, value)| ((*name).into(), value.clone()));
        command.metadata.splice(..0, of_scenario);
        let before = self.engine.head();
        let is_user = command.metadata_value("role") == Some("user");
        let outcome = if self.checks_permissions && is_user {
            self.dispatch_as_user(command)
        } else {
            self.bus
                .dispatch_checked(&mut self.engine, EPOCH, self.now, &command)
                .map_err(Into::into)
        };
        Dispatched { scenario: self, before, outcome }
    }

    /// Expects that the user's pages would get the events of exactly these streams, by the `[slices]` of the
    /// definitions.
    #[track_caller]
    pub fn then_reads<'a>(self, streams: impl IntoIterator<Item = &'a str>) -> Self {
        let expected = streams.into_iter().map(String::from).collect();
        assert_eq!(
            UserPermissions::of(&self).readable_streams(),
            expected,
            "the user reads other streams"
        );
        self
    }

    /// Returns a sentence for each thing that a node would report about the domain and the events so far, such
    /// as two aggregates with an event of one name.
    pub fn notices(&self) -> Vec<String> {
        notices::of_domain(&self.engine, &self.bus).collect()
    }

    /// Expects that there are no [notices](Self::notices).
    #[track_caller]
    pub fn then_no_notices(self) -> Self {
        let notices = self.notices();
        assert!(notices.is_empty(), "{}", notices.join("\n"));
        self
    }

    /// Expects a view to have exactly these rows, in the order of the view.
    #[track_caller]
    pub fn then_rows<R: ViewRow + Debug + PartialEq>(
        self,
        rows: impl IntoIterator<Item = R>,
    ) -> Self {
        assert_eq!(self.rows::<R>(), Vec::from_iter(rows), "the view `{}` has other rows", R::VIEW);
        self
    }

    /// Returns the row with a key, if there is one.
    #[track_caller]
    pub fn find<R: ViewRow>(&self, key: impl AsKey<R::Key>) -> Option<R> {
        or_fail(self.engine.check_key::<R>());
        Some(or_fail(or_fail(self.engine.named_row(R::VIEW, &key.to_key().to_values()))?.to()))
    }

    /// Returns all rows of a view.
    #[track_caller]
    pub fn rows<R: ViewRow>(&self) -> Vec<R> {
        let rows = or_fail(self.engine.readable_view(R::VIEW)).named_rows();
        or_fail(rows.map(|row| row.to()).collect::<Result<_, _>>())
    }

    /// Returns the engine, for queries, histories and the like.
    pub const fn engine(&mut self) -> &mut Engine {
        &mut self.engine
    }
}

impl Dispatched {
    /// Expects exactly these events, in whichever streams.
    #[track_caller]
    pub fn then(self, events: impl IntoIterator<Item: Message>) -> Scenario {
        let expected: Vec<_> =
            events.into_iter().map(|it| format!("{} {}", it.type_name(), it.data())).collect();
        self.expect(
            self.events() == expected,
            &format_args!("the events [{}]", expected.join(", ")),
        );
        self.then_accepted()
    }

    /// Expects that the command is accepted without any events.
    #[track_caller]
    pub fn then_nothing(self) -> Scenario {
        self.expect(self.events().is_empty(), &"no events");
        self.then_accepted()
    }

    /// Expects that the command is accepted.
    #[track_caller]
    pub fn then_accepted(self) -> Scenario {
        self.expect(
            matches!(self.outcome, Ok(Outcome::Accepted { .. })),
            &"the command to be accepted",
        );
        self.scenario
    }

    /// Expects a rejection: a typed one, or any with this message.
    #[track_caller]
    pub fn then_rejected(self, reason: impl Into<String>) -> Scenario {
        let reason = RejectionReason::unseal(&reason.into());
        let is_it =
            |found: &str| found == reason || RejectionReason::split(found).message == reason;
        self.expect(
            matches!(&self.outcome, Ok(Outcome::Rejected(found)) if is_it(found)),
            &rejection(&reason),
        );
        self.scenario
    }

    /// Expects that the [permissions](Scenario::with_permissions) refuse the command.
    #[track_caller]
    pub fn then_forbidden(self) -> Scenario {
        self.expect(
            matches!(self.outcome, Err(CommandError::Forbidden(_) | CommandError::OfReaction(_))),
            &"the command to be forbidden",
        );
        self.scenario
    }

    /// Expects that the command gets an error whose message contains a text, as when it would break a view.
    #[track_caller]
    pub fn then_error(self, part: &str) -> Scenario {
        let is_it = self.outcome.as_ref().is_err_and(|error| error.to_string().contains(part));
        self.expect(is_it, &format_args!("an error with `{part}`"));
        self.scenario
    }

    fn events(&self) -> Vec<String> {
        let log = self.scenario.engine.log();
        let events = (self.before.next().get()..=log.head().get())
            .filter_map(|it| log.get(Position::new(it)));
        events.map(|event| format!("{} {}", event.event_type, event.data)).collect()
    }

    #[track_caller]
    fn expect(&self, holds: bool, expected: &dyn Display) {
        let found = match &self.outcome {
            Ok(Outcome::Accepted { .. }) => format!("the events [{}]", self.events().join(", ")),
            Ok(Outcome::Rejected(reason)) => rejection(reason),
            Err(error) => format!("the error `{error}`"),
        };
        assert!(holds, "expected {expected}, found {found}");
    }
}

fn rejection(reason: &str) -> String {
    let RejectionReason { message, typed, .. } = RejectionReason::split(reason);
    let typed = typed.map_or_default(|typed| format!(" {}", typed.text()));
    format!("the rejection `{message}`{typed}")
}
