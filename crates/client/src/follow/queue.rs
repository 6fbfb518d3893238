//! The commands of a follower that no node has decided: its own, and those that it finds in its store.
//!
//! Every tab sends every stored command of its user, in order. Idempotency keys make that harmless,
//! and no command depends on the tab that dispatched it. The store is read at every step of the
//! client, so also just before a request leaves.

use std::collections::{BTreeMap, VecDeque};
use std::io;

use everview_core::command::RejectionReason;
use everview_core::typed::Rejection;
use everview_core::{Command, Outcome, Timestamp};
use everview_driver::date;
use everview_sync::client::{Client, ClientError, Status};
use tokio::sync::mpsc::UnboundedSender;
use tokio::sync::oneshot;

use super::delivery::{Delivery, FailedCommand};
use super::owner::CommandOwner;
use super::store::{
    CommandFailure, CommandId, CommandRecord, CommandStore, UNPREDICTED, WITHDRAWN,
};
use crate::{Error, Result};

/// The maximum number of rejected commands that are listed without a storage. Earlier ones give way.
const MAX_UNSTORED_FAILURES: usize = 1_000;

/// A command that no node has decided yet.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct PendingCommand {
    /// Its idempotency key, by which it is [withdrawn](super::Follower::withdraw).
    pub key: String,
    /// The command.
    pub command: Command,
    /// The time of its dispatch.
    pub time: Timestamp,
    /// True if it is on disk, and so survives a reload and a crash.
    pub is_kept: bool,
}

/// A command that has failed while its sender was not there to receive the error.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct RejectedCommand {
    /// Its idempotency key, by which it is [dismissed](super::Follower::dismiss).
    pub key: String,
    /// The command.
    pub command: Command,
    /// The time of its dispatch.
    pub time: Timestamp,
    /// `command-rejected` if the rules do not allow it, `dispatch-failed` if its prediction has
    /// panicked, or else the code of the node's response.
    pub code: String,
    /// The reason in words.
    pub reason: String,
    /// The reason as the rules gave it, with its typed value.
    whole_reason: String,
}

impl RejectedCommand {
    /// Returns the rejection if the rules gave one of this type.
    pub fn rejection<E: Rejection>(&self) -> Option<E> {
        E::from_reason(&self.whole_reason)
    }
}

pub(super) type CommandResult = Result<Outcome>;

pub(super) struct QueuedCommand {
    pub(super) record: CommandRecord,
    /// The channel to the caller of `dispatch`. A command from the store has none.
    pub(super) caller: Option<oneshot::Sender<Delivery>>,
    /// True once the client has it. Its ticket there is the random part of its id.
    pub(super) is_submitted: bool,
    /// True while the store lacks its present record.
    is_unwritten: bool,
    /// Its failure, which is listed unless the caller reads it.
    failure: Option<(CommandId, CommandFailure)>,
}

impl QueuedCommand {
    fn new(record: CommandRecord, caller: Option<oneshot::Sender<Delivery>>) -> Self {
        Self { record, is_unwritten: caller.is_some(), caller, is_submitted: false, failure: None }
    }

    /// Sends the caller its result. A failure that it does not read goes to `unread`.
    pub(super) fn deliver(self, result: CommandResult, unread: &UnboundedSender<FailedCommand>) {
        let Self { record, caller: Some(caller), failure, .. } = self else { return };
        let unread =
            failure.map(|(id, failure)| (FailedCommand { id, record, failure }, unread.clone()));
        drop(caller.send(Delivery { result, unread }));
    }
}

#[derive(Default)]
pub(super) struct CommandQueue {
    pub(super) waiting: BTreeMap<CommandId, QueuedCommand>,
    store: Option<CommandStore>,
    /// The present user, and whether a node has responded to them.
    owner: CommandOwner,
    has_node: bool,
    storage_error: Option<io::Error>,
    /// The rejected commands that no store has.
    unstored: VecDeque<FailedCommand>,
}

impl CommandQueue {
    pub(super) fn new(store: Option<CommandStore>) -> Self {
        Self { store, ..Self::default() }
    }

    pub(super) const fn has_store(&self) -> bool {
        self.store.is_some()
    }

    /// Returns false while the commands of earlier visits are still being read.
    pub(super) fn is_loaded(&self) -> bool {
        self.store.as_ref().is_none_or(|store| store.storage.is_loaded())
    }

    pub(super) fn push(
        &mut self,
        command: Command,
        random: u64,
        caller: oneshot::Sender<Delivery>,
    ) -> CommandId {
        let time = date();
        let stored = self.store.as_ref().and_then(|store| store.commands.keys().next_back());
        let last = self.waiting.keys().next_back().max(stored).map_or(0, |id| id.order);
        let id = CommandId { order: time.millis().max(last.saturating_add(1)), random };
        let record = CommandRecord { command, time, owner: self.owner.clone() };
        self.waiting.insert(id, QueuedCommand::new(record, Some(caller)));
        id
    }

    /// Writes new commands to the store, and adopts those of other tabs and earlier visits. Returns
    /// those that must not be sent any more.
    pub(super) fn sync(
        &mut self,
        client: &Client,
        login: Option<String>,
    ) -> Vec<(CommandId, Error)> {
        self.owner = CommandOwner { user: client.identity().name.clone(), login };
        self.has_node = self.owner.user.is_some() || client.link().is_some();
        let Some(store) = &mut self.store else { return Vec::new() };
        self.storage_error = store.refresh().err();
        let mut ended = Vec::new();
        for (&id, queued) in &mut self.waiting {
            let is_own = queued.caller.is_some();
            queued.is_unwritten |= is_own && queued.record.owner.complete(&self.owner);
            // A live tab asks for the outcome all the same, so that the prediction stays until the events are here.
            let is_gone = !store.commands.contains_key(&id) && client.status() != Status::Live;
            if store.has(id, WITHDRAWN) || !is_own && (is_gone || store.failures.contains_key(&id))
            {
                ended.push((id, Error::Withdrawn));
            } else if !queued.record.owner.is(&self.owner, self.has_node) {
                let message = "expected the token of the user who sent the command, found another";
                ended.push((id, ClientError::new("user-changed", message.into()).into()));
            } else if queued.is_unwritten
                && self.owner.login.is_some()
                && self.storage_error.is_none()
            {
                // After a failure none is written, so that no command outlives an earlier one.
                self.storage_error = store.put(id, &queued.record).err();
                queued.is_unwritten = self.storage_error.is_some();
            }
        }
        for (&id, record) in &store.commands {
            let is_over = store.has(id, WITHDRAWN) || store.failures.contains_key(&id);
            if !is_over && record.owner.is(&self.owner, self.has_node) {
                self.waiting.entry(id).or_insert_with(|| QueuedCommand::new(record.clone(), None));
            }
        }
        ended
    }

    /// Records the final result of a command in the store.
    pub(super) fn settle(&mut self, id: CommandId, result: &CommandResult) {
        let Some(queued) = self.waiting.get_mut(&id) else { return };
        let failure = |code: &str, reason| Some(CommandFailure { code: code.into(), reason });
        let mut failure = match result {
            Ok(Outcome::Accepted { .. }) => None,
            Ok(Outcome::Rejected(reason)) => failure("command-rejected", reason.clone()),
            Err(Error::Node(error)) => failure(&error.code, error.to_string()),
            Err(error) => failure("dispatch-failed", error.to_string()),
        };
        // A page that has panicked is reloaded, and its user may not have seen the error.
        let has_panicked = matches!(result, Err(Error::Panicked(_))) && self.store.is_some();
        if queued.caller.is_some() && !has_panicked {
            queued.failure = failure.take().map(|failure| (id, failure));
        }
        let Some(store) = &mut self.store else { return };
        self.storage_error = match failure {
            Some(failure) => store.fail(id, failure).err(),
            None => store.remove(id).err(),
        };
    }

    /// Lists a command whose caller has not read its failure.
    pub(super) fn list(&mut self, failed: FailedCommand) {
        let FailedCommand { id, record, failure } = &failed;
        if let Some(store) = self.store.as_mut().filter(|_| record.owner.login.is_some())
            && store.put(*id, record).is_ok()
        {
            self.storage_error = store.fail(*id, failure.clone()).err();
            return;
        }
        if self.unstored.len() == MAX_UNSTORED_FAILURES {
            self.unstored.pop_front();
        }
        self.unstored.push_back(failed);
    }

    /// Removes the commands with a key from the store, for all tabs. Returns those that wait here.
    pub(super) fn withdraw(&mut self, key: &str) -> Result<Vec<CommandId>> {
        let found = self.waiting.iter().filter(|(_, queued)| queued.record.key() == key);
        let ids: Vec<CommandId> = found.map(|(id, _)| *id).collect();
        let Some(store) = &mut self.store else { return Ok(ids) };
        for &id in &ids {
            // In this order, a full storage has room for the mark.
            if store.commands.contains_key(&id) {
                store
                    .remove(id)
                    .and_then(|()| store.mark(id, WITHDRAWN))
                    .map_err(|it| storage_error(&it))?;
            }
        }
        Ok(ids)
    }

    pub(super) fn dismiss(&mut self, key: &str) -> Result<()> {
        self.unstored.retain(|failed| failed.record.key() != key);
        let found = self.failed().filter(|(_, record, _)| record.key() == key);
        let ids: Vec<CommandId> = found.map(|(id, ..)| id).collect();
        let Some(store) = &mut self.store else { return Ok(()) };
        ids.into_iter().try_for_each(|id| store.remove(id)).map_err(|it| storage_error(&it))
    }

    /// Lets later visits send the submitted commands without predicting them.
    pub(super) fn stop_predicting(&mut self) {
        let Some(store) = &self.store else { return };
        let mut suspects = self
            .waiting
            .iter()
            .filter(|(id, it)| it.is_submitted && store.commands.contains_key(id));
        self.storage_error = suspects.try_for_each(|(id, _)| store.mark(*id, UNPREDICTED)).err();
    }

    pub(super) fn may_predict(&self, id: CommandId) -> bool {
        self.store.as_ref().is_none_or(|store| !store.has(id, UNPREDICTED))
    }

    pub(super) fn pending(&self) -> Vec<PendingCommand> {
        let pending =
            self.waiting.iter().map(|(id, QueuedCommand { record, .. })| PendingCommand {
                key: record.key().into(),
                command: record.command.clone(),
                time: record.time,
                is_kept: self.store.as_ref().is_some_and(|store| store.is_kept(*id)),
            });
        pending.collect()
    }

    pub(super) fn rejected(&self) -> Vec<RejectedCommand> {
        let rejected = self.failed().map(|(_, record, failure)| RejectedCommand {
            key: record.key().into(),
            command: record.command.clone(),
            time: record.time,
            code: failure.code.clone(),
            reason: RejectionReason::split(&failure.reason).message.into(),
            whole_reason: failure.reason.clone(),
        });
        rejected.collect()
    }

    fn failed(&self) -> impl Iterator<Item = (CommandId, &CommandRecord, &CommandFailure)> {
        let all = self.store.iter().flat_map(|store| {
            store.failures.iter().filter_map(|(id, it)| Some((*id, store.commands.get(id)?, it)))
        });
        let unstored = self.unstored.iter().map(|it| (it.id, &it.record, &it.failure));
        all.chain(unstored).filter(|(id, record, _)| {
            !self.waiting.contains_key(id) && record.owner.is(&self.owner, self.has_node)
        })
    }

    pub(super) fn notices(&self) -> impl Iterator<Item = String> {
        let damaged = self.store.as_ref().map(|store| store.damaged).filter(|count| 0 < *count);
        let damaged =
            damaged.map(|count| format!("stored commands were damaged, and are lost: {count}"));
        let late =
            self.store.as_ref().and_then(|store| store.storage.failure()).map(Error::Storage);
        let errors = self.storage_error.iter().map(storage_error).chain(late);
        errors.map(|error| error.to_string()).chain(damaged)
    }
}

fn storage_error(error: &io::Error) -> Error {
    Error::Storage(error.to_string())
}
