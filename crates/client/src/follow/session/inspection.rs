//! The part of a session that `Follower::inspect` reads: its commands, its queries and its connection.

use everview_core::command::RejectionReason;
use everview_core::{Command, Engine, Outcome, Position, Timestamp};
use everview_driver::date;
use everview_sync::client::Status;
use everview_sync::devtools::{PageCommand, PageConnection, PageMessage, PageState, PageStatus};

use super::FollowerSession;
use crate::Error;
use crate::devtools::LogSender;
use crate::follow::queue::{CommandResult, QueuedCommand};

/// The number of failed commands that are listed, beside the stored ones.
const MAX_FAILURES: usize = 20;

/// What the dashboard needs to know, and a session otherwise forgets.
#[derive(Default)]
pub(super) struct Inspection {
    log: LogSender,
    /// The status, and the time at which it began.
    status: Option<(Status, Timestamp)>,
    /// The commands whose callers were sent an error. It is stored only if nobody has read it.
    failures: Vec<PageCommand>,
}

impl Inspection {
    pub(super) fn note_rewind(&mut self, position: Option<Position>) {
        if let Some(position) = position {
            self.log.note_rewind(position);
        }
    }

    pub(super) fn note_step(
        &mut self,
        status: Status,
        finished: &[(QueuedCommand, CommandResult)],
    ) {
        if self.status.is_none_or(|(known, _)| known != status) {
            self.status = Some((status, date()));
        }
        for (queued, result) in finished.iter().filter(|(queued, _)| queued.caller.is_some()) {
            let reason = match result {
                Ok(Outcome::Accepted { .. }) | Err(Error::Withdrawn) => continue,
                Ok(Outcome::Rejected(reason)) => RejectionReason::split(reason).message.into(),
                Err(error) => error.to_string(),
            };
            self.failures.push(described(&queued.record.command, queued.record.time, Some(reason)));
        }
        self.failures.drain(..self.failures.len().saturating_sub(MAX_FAILURES));
    }
}

impl FollowerSession {
    /// Returns the messages that bring the dashboard up to date. The last is the state, or says why there is none.
    pub(crate) fn inspect(&mut self, engine: &mut Engine, is_new_link: bool) -> Vec<PageMessage> {
        if is_new_link {
            self.inspection.log = LogSender::default();
        }
        let confirmed = self.outbox.position();
        let log = match self.panic() {
            Some(panic) => Err(panic.to_string()),
            // With the empty log of a reloaded page, the dashboard would lose its position.
            None if !self.has_loaded && self.connection.borrow().problem.is_none() => {
                Err("the page is loading its events".into())
            }
            None => self.inspection.log.update(engine, confirmed).map_err(|it| it.to_string()),
        };
        match log {
            Ok(mut messages) => {
                messages.push(PageMessage::State(self.page_state(engine)));
                messages
            }
            Err(reason) => {
                self.inspection.log = LogSender::default();
                vec![PageMessage::Unavailable { reason }]
            }
        }
    }

    /// Removes a command from the dashboard's list of failures.
    pub(crate) fn forget_failure(&mut self, key: &str) {
        self.inspection.failures.retain(|command| command.key != key);
    }

    fn page_state(&self, engine: &Engine) -> PageState {
        let mut state = PageState::default();
        state.confirmed = self.outbox.position().get();
        state.position = (engine.position() < engine.head()).then(|| engine.position().get());
        state.moves = Some(self.playhead.moves());
        state.connection = self.driver().map(|_| self.page_connection());
        for pending in self.queue.pending() {
            let mut command = described(&pending.command, pending.time, None);
            let key = &pending.command.idempotency_key;
            let shown = self.outbox.pending().find(|it| it.command.idempotency_key == *key);
            match shown.map(|it| &it.prediction) {
                Some(Ok(Outcome::Accepted { positions, .. })) => {
                    command.position = positions.first().map(|first| first.get());
                    let events = positions.iter().filter_map(|it| engine.log().get(*it));
                    command.shown_as = events.map(|event| event.event_type.into()).collect();
                }
                Some(Ok(Outcome::Rejected(reason))) => {
                    command.reason = Some(RejectionReason::split(reason).message.into());
                }
                _ => {}
            }
            state.pending.push(command);
        }
        let stored = self.queue.rejected().into_iter();
        state.rejected =
            stored.map(|it| described(&it.command, it.time, Some(it.reason))).collect();
        let mut others = self.inspection.failures.clone();
        others.retain(|other| state.rejected.iter().all(|it| it.key != other.key));
        state.rejected.append(&mut others);
        state.rejected.sort_by_key(|command| command.time_ms);
        let lists = self.lists.iter().filter(|list| list.has_reader());
        state.queries = lists.filter_map(|list| list.describe()).collect();
        state
    }

    fn page_connection(&self) -> PageConnection {
        let now = self.connection.borrow();
        let mut connection = PageConnection::default();
        connection.status = match now.status {
            Status::Live => PageStatus::Live,
            Status::Stale => PageStatus::Stale,
            Status::Closed => PageStatus::Closed,
            Status::Reconnecting => PageStatus::Reconnecting,
        };
        connection.since_ms = self.inspection.status.map(|(_, since)| since.millis());
        connection.node.clone_from(&now.node);
        connection.problem.clone_from(&now.problem);
        connection
    }
}

fn described(command: &Command, time: Timestamp, reason: Option<String>) -> PageCommand {
    let mut described = PageCommand::default();
    described.key = command.idempotency_key.clone().unwrap_or_default();
    described.command_type.clone_from(&command.command_type);
    described.stream.clone_from(&command.stream);
    described.data.clone_from(&command.data);
    described.time_ms = time.millis();
    described.reason = reason;
    described
}
