//! Submits queued commands to the client, predicts them, and returns their outcomes to the callers.

use everview_core::Command;
use everview_core::json::Json;
use everview_driver::now;
use everview_sync::client::{Client, ClientError, ClientInput, CommandStage, Phase, check_key};
use tokio::sync::oneshot;

use super::{FollowerSession, Source, random};
use crate::follow::Delivery;
use crate::follow::owner::login_fingerprint;
use crate::follow::panic::catch_panic;
use crate::follow::queue::{CommandResult, QueuedCommand};
use crate::follow::store::CommandId;
use crate::state::{ClientState, SharedState};
use crate::{Error, Result};

/// The maximum number of bytes of a command's stream and type. A node refuses a longer URL before
/// it reads it, and the command would wait for ever.
const MAX_STREAM_BYTES: usize = 10_000;

/// The length up to which an error quotes the data of a command.
const MAX_QUOTED_CHARS: usize = 120;

impl FollowerSession {
    pub(in crate::follow) fn send(
        shared: &SharedState,
        command: Command,
    ) -> Result<oneshot::Receiver<Delivery>> {
        Self::update_state(shared, |session, state| {
            session.playhead.require_unheld(&state.engine)?;
            if !matches!(session.source, Source::Memory) {
                return session.enqueue(command);
            }
            session.error.clone().map_or(Ok(()), Err)?;
            let shown = state.engine.position();
            let outcome = state.dispatch(&command);
            state.refresh_lists();
            session.playhead.restore(&mut state.engine, shown);
            let (caller, receiver) = oneshot::channel();
            drop(caller.send(outcome.into()));
            Ok(receiver)
        })
    }

    fn enqueue(&mut self, mut command: Command) -> Result<oneshot::Receiver<Delivery>> {
        if let Some((name, _)) = command.metadata.pop() {
            return Err(Error::Metadata(name));
        }
        // A node reads no data as an empty object.
        if command.data.trim().is_empty() {
            command.data = "{}".into();
        }
        // A backend's `push` could only fail on it, which would hold back all later commands.
        if Json::parse(&command.data).is_err() {
            let found = command.data.chars().take(MAX_QUOTED_CHARS).collect();
            return Err(Error::Data { command_type: command.command_type, found });
        }
        let key = match command.idempotency_key.take() {
            Some(key) if check_key(&key).is_ok() => key,
            Some(key) => return Err(Error::Key(key)),
            None => format!("{:016x}{:016x}", random()?, random()?),
        };
        let found = command.stream.len() + command.command_type.len();
        if MAX_STREAM_BYTES < found {
            return Err(Error::LongStream { limit: MAX_STREAM_BYTES, found });
        }
        if self.error.is_some() {
            return Err(self.closed_error());
        }
        let (caller, receiver) = oneshot::channel();
        let id = self.queue.push(command.key(&key), random()?, caller);
        match &mut self.source {
            Source::Remote(remote) => remote.driver.note_use(),
            Source::Local(local) => local.queue_command(id),
            Source::Memory => {}
        }
        Ok(receiver)
    }

    pub(in crate::follow) fn withdraw(&mut self, key: &str) -> Result<bool> {
        // The record of a local log's command may be on its way to the disk.
        let is_drafted = |queued: &QueuedCommand| queued.is_submitted && queued.record.key() == key;
        if matches!(self.source, Source::Local(_)) && self.queue.waiting.values().any(is_drafted) {
            return Ok(false);
        }
        let ids = self.queue.withdraw(key)?;
        for id in &ids {
            self.cancel(*id, Error::Withdrawn);
        }
        Ok(!ids.is_empty())
    }

    /// Makes the client's commands and the predictions agree with the queue.
    pub(super) fn submit_commands(
        &mut self,
        state: &mut ClientState,
        client: &mut Client,
    ) -> Result<()> {
        self.sync_queue(client);
        // Later ones go first, or the client would begin to send each of them.
        while let Some(ticket) = self.cancelled.pop() {
            client.step(now(), ClientInput::Cancel { ticket });
        }
        // Stored commands come first, and are known only with the user. Their predictions need all events.
        if self.error.is_some()
            || self.is_opening
            || self.queue.has_store() && !(self.has_loaded && self.queue.is_loaded())
        {
            return Ok(());
        }
        let mut new = Vec::new();
        for (id, queued) in self.queue.waiting.iter_mut().filter(|(_, it)| !it.is_submitted) {
            queued.is_submitted = true;
            new.push((*id, queued.record.clone()));
        }
        for (id, record) in new {
            if self.queue.may_predict(id)
                && !client.is_key_logged(&record.command, state.engine.log())
            {
                // The node gets the command also if the rules here reject it: it may know more.
                let show = || {
                    self.predict(state, |all, ahead| {
                        all.show(
                            ahead,
                            (record.command.clone(), None),
                            CommandStage::Queued,
                            record.time,
                        );
                    });
                };
                // It is not sent after a panic, since its events might end every later visit too.
                catch_panic(show)
                    .inspect_err(|error| self.decide(id.random, Err(error.clone())))?;
            }
            client.step(
                now(),
                ClientInput::Send { ticket: id.random, command: Some(&record.command) },
            );
        }
        Ok(())
    }

    fn sync_queue(&mut self, client: &Client) {
        let token = self.driver().filter(|_| self.queue.has_store()).and_then(|it| it.user_token());
        for (id, error) in self.queue.sync(client, token.as_deref().map(login_fingerprint)) {
            self.cancel(id, error);
        }
    }

    /// Handles the end of the command with a ticket.
    pub(super) fn decide(&mut self, ticket: u64, mut result: CommandResult) {
        let found = self.queue.waiting.iter().find(|(id, _)| id.random == ticket);
        let Some((&id, queued)) = found else { return };
        let code = if let Err(Error::Node(error)) = &result { &*error.code } else { "" };
        let command_type = &queued.record.command.command_type;
        // A decider here has read what the node cannot.
        if matches!(code, "command-unknown" | "command-invalid")
            && self.predictions.is_shown(queued.record.key())
            && !self.outdated.commands.contains(command_type)
        {
            self.outdated.commands.push(command_type.clone());
        }
        // With these two codes, it stays in the store for the next connection of its user.
        match code {
            "closed" => result = Err(self.closed_error()),
            "user-changed" => {}
            _ => self.queue.settle(id, &result),
        }
        self.finish(id, result);
    }

    /// Ends every wait once the connection is closed. Stored commands stay listed, and can be withdrawn.
    pub(super) fn release_callers(&mut self, client: &Client) {
        if self.error.is_some() || client.phase() == Phase::Closed {
            for id in self.queue.waiting.keys().copied().collect::<Vec<_>>() {
                self.finish(id, Err(self.closed_error()));
            }
            self.sync_queue(client);
        }
    }

    fn cancel(&mut self, id: CommandId, error: Error) {
        self.cancelled.extend(self.driver().map(|_| id.random));
        self.finish(id, Err(error));
    }

    fn finish(&mut self, id: CommandId, result: CommandResult) {
        if let Some(queued) = self.queue.waiting.remove(&id) {
            self.predictions.set_stage(queued.record.key(), CommandStage::Done);
            self.finished.push((queued, result));
        }
    }

    fn closed_error(&self) -> Error {
        let message = "the connection was closed before the server had answered";
        let of_local_log = self.error.clone().filter(|_| matches!(self.source, Source::Local(_)));
        self.panic()
            .or(of_local_log)
            .unwrap_or_else(|| ClientError::new("closed", message.into()).into())
    }
}
