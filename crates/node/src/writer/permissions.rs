//! Checks that the sender of a command may write to a stream, with the permissions at the head of the log.

use everview_core::command::Command;

use super::command::CommandHalt;
use super::commit_batch::CommitBatch;
use super::rows::NotYet;
use super::{DispatchRequest, WriteError, check_unreserved};
use crate::log::EventLog;
use crate::slices::matches;

/// Returns the name under which the refusal of a command is stored, if it has a key.
fn refusal_key(Command { stream, idempotency_key, .. }: &Command) -> Option<String> {
    idempotency_key.as_ref().map(|key| format!("{key}·refused·{stream}"))
}

/// Stores that an end user's command was refused. Otherwise another attempt that is still on its way
/// could be accepted once the permission has come, although the sender was told that it is not done.
pub(super) fn remember_refusal(group: &mut CommitBatch, command: &Command) {
    if let Some(key) = refusal_key(command).filter(|key| group.remembered(key).is_none()) {
        group.remember(key, "{}".into());
    }
}

/// A command's permission to write to streams.
#[derive(Clone, Copy)]
pub(super) struct WritePermission<'a> {
    pub(super) dispatch: &'a DispatchRequest,
    /// True if its rules let it write to other streams of any group.
    pub(super) crosses_groups: bool,
}

impl WritePermission<'_> {
    /// Checks the stream of the command. A repeated command gets its original outcome in any case, since
    /// it may have ended the permission itself.
    pub(super) fn check_own(
        self,
        group: &mut CommitBatch,
        log: &mut dyn EventLog,
    ) -> Result<(), CommandHalt> {
        let command = &self.dispatch.envelope.command;
        if self.dispatch.slice.is_some() {
            let mut has = |key: Option<&str>| match key {
                Some(key) if group.remembered(key).is_none() => {
                    log.answer(key).map(|it| it.is_some())
                }
                _ => Ok(key.is_some()),
            };
            if has(command.idempotency_key.as_deref())? {
                return Ok(());
            }
            if has(refusal_key(command).as_deref())? {
                return Err(WriteError::RefusedBefore.into());
            }
        }
        Self { crosses_groups: false, ..self }.check(&command.stream, group, log)
    }

    /// Checks a stream, before the group has any event of the command.
    pub(super) fn check(
        self,
        stream: &str,
        group: &mut CommitBatch,
        log: &mut dyn EventLog,
    ) -> Result<(), CommandHalt> {
        let outside = || WriteError::OutsideSlice(stream.into());
        check_unreserved(stream)?;
        if self.dispatch.patterns.as_ref().is_some_and(|patterns| !matches(patterns, stream)) {
            return Err(outside().into());
        }
        let Some(slice) = &self.dispatch.slice else { return Ok(()) };
        let own = group.stream(stream).map(|(_, draft)| draft.event.event_type.as_str());
        if slice.may_change(group.types(), own) {
            return Err(CommandHalt::NotYet(NotYet::OpenGroup));
        }
        match slice.may_send(stream, group.version(stream, log)? == 0, group.after) {
            Some(true) => Ok(()),
            Some(false) if self.crosses_groups && slice.may_cross_to(stream) => Ok(()),
            Some(false) if slice.may_open(stream, self.crosses_groups) => {
                Err(WriteError::SliceClosed(stream.into()).into())
            }
            // A refusal is for good, and any event may bring the stream into the slice.
            Some(false) if 0 < group.len() => Err(CommandHalt::NotYet(NotYet::OpenGroup)),
            Some(false) if slice.is_read_only(stream) => {
                Err(CommandHalt::Forbidden(WriteError::ReadOnlyStream(stream.into())))
            }
            Some(false) => Err(CommandHalt::Forbidden(outside())),
            None => Err(CommandHalt::NotYet(NotYet::LateViews)),
        }
    }
}
