//! The queue of a client that follows a backend. A push returns no positions, so catch-ups confirm commands.

use alloc::vec::Vec;

use everview_core::{Command, Log, Outcome, Position};

use super::adoption::{LACKS_EARLIER_PART, has_event};
use super::{CommandQueue, QueuedCommand};
use crate::client::backend::logged_outcome;
use crate::client::{Client, ClientOutput, PushOutcome};

impl CommandQueue {
    /// Notes that a catch-up begins. It will have the events of all commands that are accepted by now.
    pub(in crate::client) fn note_catch_up(&mut self) {
        for queued in &mut self.all {
            queued.precedes_catch_up = queued.accepted.is_some();
        }
    }

    /// Gives a command whose response was lost one more attempt before the new state, which may include it.
    pub(in crate::client) fn note_expiry(&mut self, now: i64) {
        self.failures_before_expiry = self.failures;
        self.end_backoff(now);
    }

    pub(in crate::client) fn note_state(&mut self) {
        let current = self.all.iter_mut().find(|queued| queued.accepted.is_none());
        if let Some(queued) = current.filter(|_| 0 < self.failures) {
            queued.may_be_in_state = true;
        }
    }

    /// Returns true if a prediction may count a command a second time.
    pub(in crate::client) fn may_count_twice(&self) -> bool {
        self.all.front().is_some_and(|queued| queued.may_be_in_state)
    }

    /// Returns true if a command is on its way, and no push of it has failed since the last expiry.
    pub(in crate::client) fn is_pushing(&self) -> bool {
        self.failures <= self.failures_before_expiry
            && self.current().is_some_and(|it| it.command.is_some() && it.awaited_event.is_none())
    }

    /// Notes that so many earlier events have left the log.
    pub(in crate::client) fn note_removal(&mut self, count: u64) {
        for position in self.all.iter_mut().filter_map(|queued| queued.pushed_after.as_mut()) {
            *position = Position::new(position.get().saturating_sub(count));
        }
    }

    /// Lets the next attempt leave at once.
    pub(in crate::client) fn end_backoff(&mut self, now: i64) {
        self.due = self.due.min(now);
    }
}

impl QueuedCommand {
    /// Returns its outcome, if the log is known to have its events. Before the end of a catch-up, only its key
    /// shows that.
    fn confirmation(&self, log: &Log, has_caught_up: bool) -> Option<Outcome> {
        let by_key = || logged_outcome(log, self.command.as_ref()?, log.head());
        if self.precedes_catch_up {
            let version = self.command.as_ref().map_or(0, |it| log.version(&it.stream));
            let accepted = Outcome::Accepted { positions: Vec::new(), version };
            return by_key().or(has_caught_up.then_some(accepted));
        }
        let after = self.pushed_after?;
        by_key().filter(|outcome| {
            matches!(outcome, Outcome::Accepted { positions, .. } if Some(&after) < positions.first())
        })
    }
}

impl Client {
    /// Accepts the next tickets that have no command, and only wait for a catch-up.
    pub(in crate::client) fn accept_waits(&mut self) {
        while let Some(&QueuedCommand { ticket, command: None, .. }) = self.queue.current() {
            self.receive_push(ticket, PushOutcome::Accepted);
        }
    }

    /// Returns the next command with its ticket, if it may leave now.
    pub(in crate::client) fn due_command(&mut self) -> Option<(u64, Command)> {
        let is_due = self.is_due(self.queue.due);
        let position = self.backend.is_live.then(|| self.position());
        let current = self.queue.all.iter_mut().find(|queued| queued.accepted.is_none());
        let queued = current.filter(|_| is_due)?;
        if queued.awaited_event.is_some() {
            self.backend.is_requested = true;
            return None;
        }
        queued.pushed_after = queued.pushed_after.or(position);
        Some((queued.ticket, queued.command.clone()?))
    }

    pub(in crate::client) fn receive_push(&mut self, ticket: u64, outcome: PushOutcome) {
        let is_pushed = |it: &QueuedCommand| it.ticket == ticket && it.accepted.is_none();
        let Some(at) = self.queue.all.iter().position(is_pushed) else { return };
        self.begin_next();
        // A rejection suggests that the backend has events which are not here.
        self.backend.is_requested = true;
        match outcome {
            PushOutcome::Accepted => {
                let outcome = Outcome::Accepted { positions: Vec::new(), version: 0 };
                self.queue.all[at].accepted = Some((outcome, Position::START, self.now));
            }
            PushOutcome::Rejected(reason) => self.decide_at(at, Outcome::Rejected(reason)),
        }
    }

    /// Confirms commands after a catch-up or a part of one: those that were accepted before it began,
    /// and those whose keys have come since their push.
    pub(in crate::client) fn confirm_pushed(&mut self, log: &Log) {
        let current = self.queue.current().map(|it| it.ticket);
        let mut at = 0;
        while let Some(queued) = self.queue.all.get(at) {
            match queued.confirmation(log, self.backend.is_live) {
                Some(outcome) => self.decide_at(at, outcome),
                None => at += 1,
            }
        }
        while self.backend.is_live
            && let Some(first) = self.queue.all.front_mut()
            && first.awaited_event.take().is_some_and(|id| !has_event(log, &id))
        {
            self.decide_at(0, Outcome::Rejected(LACKS_EARLIER_PART.into()));
        }
        if current != self.queue.current().map(|it| it.ticket) {
            self.begin_next();
        }
    }

    fn decide_at(&mut self, at: usize, outcome: Outcome) {
        if let Some(QueuedCommand { ticket, .. }) = self.queue.all.remove(at) {
            self.outputs.push_back(ClientOutput::Decided { ticket, outcome: Ok(outcome) });
        }
    }
}
