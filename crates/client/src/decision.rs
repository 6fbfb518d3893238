//! The other half of a `Backend`: deciding a command before its events are stored, and paging the stored ones.

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use everview_core::command::{DispatchError, KEY_ATTRIBUTE};
use everview_core::json::quote;
use everview_core::{Command, Engine, NewEvent, Outcome, Position};
use everview_sync::client::{ClientError, EventPage, PulledEvent, PushOutcome};

use crate::host::{Host as _, on_host};
use crate::{Error, Everview, Result};

/// The number of events in a page.
const PAGE_EVENTS: usize = 1_000;

/// The result of deciding a command, before anything is stored.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
#[must_use = "a decision changes nothing until its events are appended"]
pub struct Decision {
    /// The response to the page's `push`.
    pub outcome: PushOutcome,
    /// The new events, each with the command's key. A rejected or repeated command has none.
    pub events: Vec<NewEvent>,
}

impl Everview {
    /// Decides a command of a page, and changes nothing. Store the events of the decision, and then
    /// [`append`](Self::append) them. Hold a lock from here to there, so that the next command sees them.
    ///
    /// A command that is malformed, unknown or in conflict is rejected, since no repeat could mend it.
    ///
    /// # Errors
    ///
    /// When a rule fails or cannot read its stream, or the log is not [in memory](Self::in_memory).
    pub fn decide(&self, command: Command) -> Result<Decision> {
        let key = command.idempotency_key.as_deref().map(|key| {
            let mut quoted = String::new();
            quote(key, &mut quoted);
            (KEY_ATTRIBUTE.into(), quoted)
        });
        let (outcome, mut events) = match on_host!(self.decide(command)) {
            Err(Error::Dispatch(error)) if is_final(&error) => {
                (Outcome::Rejected(error.to_string()), Vec::new())
            }
            decided => decided?,
        };
        for event in &mut events {
            event.attributes.extend(key.clone());
        }
        let outcome = match outcome {
            Outcome::Accepted { .. } => PushOutcome::Accepted,
            Outcome::Rejected(reason) => PushOutcome::Rejected(reason),
        };
        Ok(Decision { outcome, events })
    }

    /// Returns the response to a page's `pull`: up to 1,000 events after a cursor, which is their position.
    ///
    /// # Errors
    ///
    /// When the cursor is no number, or the views cannot follow the log.
    pub fn events_after(&self, cursor: Option<&str>) -> Result<EventPage> {
        let invalid = |found| {
            ClientError::new(
                "argument-invalid",
                format!("expected a position as the cursor, found `{found}`"),
            )
        };
        let after = cursor.map_or(Ok(0), |text| text.parse().map_err(|_| invalid(text)))?;
        self.ask(move |engine| page_after(engine, Position::new(after)))
    }
}

const fn is_final(error: &DispatchError) -> bool {
    matches!(
        error,
        DispatchError::NoDecider { .. }
            | DispatchError::InvalidJson { .. }
            | DispatchError::InvalidCommand { .. }
            | DispatchError::NoKey
            | DispatchError::KeyLength { .. }
            | DispatchError::KeyReused { .. }
            | DispatchError::Conflict { .. }
            | DispatchError::BreaksView { .. }
    )
}

fn page_after(engine: &Engine, after: Position) -> EventPage {
    let mut later = engine.log().after(after.min(engine.head()));
    let pulled = |event: everview_core::Event<'_>| {
        PulledEvent::new(&event.to_new(), event.position.get().to_string())
    };
    let events = later.by_ref().take(PAGE_EVENTS).map(pulled).collect();
    EventPage::new(events, later.next().is_some())
}
