//! The queue of a client that follows a backend. A push returns no positions, so catch-ups confirm commands.

use alloc::vec::Vec;

use everview_core::{Command, Log, Outcome, Position};

use super::{CommandQueue, QueuedCommand};
use crate::client::{Client, ClientOutput, PushOutcome};

impl CommandQueue {
    /// Notes that a catch-up begins. It will have the events of all commands that are accepted by now.
    pub(in crate::client) fn note_catch_up(&mut self) {
        for queued in &mut self.all {
            queued.precedes_catch_up = queued.accepted.is_some();
        }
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
        let queued = self.queue.current().filter(|queued| is_due && !queued.is_held)?;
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

    /// Confirms commands at the end of a catch-up: those that were accepted before it began, and
    /// those whose keys are in the events after a position.
    pub(in crate::client) fn confirm_pushed(&mut self, log: &Log, after: Position) {
        if !self.queue.all.is_empty() {
            self.backend.keys.extend(log, log.head(), usize::MAX);
        }
        let current = self.queue.current().map(|it| it.ticket);
        let mut at = 0;
        while let Some(QueuedCommand { command, precedes_catch_up, .. }) = self.queue.all.get(at) {
            let by_key = command.as_ref().and_then(|it| self.backend.keys.outcome(log, it, after));
            let by_order = precedes_catch_up.then(|| Outcome::Accepted {
                positions: Vec::new(),
                version: command.as_ref().map_or(0, |it| log.version(&it.stream)),
            });
            match by_key.or(by_order) {
                Some(outcome) => self.decide_at(at, outcome),
                None => at += 1,
            }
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
