//! Checks that the sender of a command may write to a stream, with the permissions at the head of the log.

use everview_core::Position;
use everview_core::command::Command;

use super::command::{CommandHalt, StreamEvent};
use super::commit_batch::CommitBatch;
use super::rows::NotYet;
use super::{DispatchRequest, WriteError, check_unreserved};
use crate::log::{EventLog, LogReader};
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

/// Returns a refusal that says if its stream has no group. Only the senders of the stream's first and last
/// event learn that, since it reveals something about the stream's rows.
pub(super) fn with_cause(
    error: WriteError,
    dispatch: &DispatchRequest,
    reader: &mut dyn LogReader,
) -> WriteError {
    let (WriteError::OutsideSlice(stream)
    | WriteError::ForeignStream(stream)
    | WriteError::ReadOnlyStream(stream)) = &error
    else {
        return error;
    };
    let slice = dispatch.slice.as_ref().filter(|slice| slice.lacks_group(stream));
    let Some(user) = slice.and_then(|slice| slice.scope.user.as_deref()) else { return error };
    // If the log cannot be read, the refusal is right without its cause.
    let mut ends = reader.stream(stream, Position::START, 1).unwrap_or_default();
    ends.extend(reader.last_of_stream(stream).unwrap_or_default());
    let mut events = ends.into_iter().filter_map(|record| StreamEvent::of(record).ok());
    let has_written = events.any(|event| event.as_event().caused_by().as_deref() == Some(user));
    if has_written { WriteError::StreamWithoutGroup(stream.clone()) } else { error }
}

/// A command's permission to write to streams.
#[derive(Clone, Copy)]
pub(super) struct WritePermission<'a> {
    pub(super) dispatch: &'a DispatchRequest,
    /// True if its rules let it write to other streams of any group.
    pub(super) crosses_groups: bool,
    /// True if an end user sends a command that is only for reactions.
    pub(super) is_withheld: bool,
}

impl WritePermission<'_> {
    /// Checks the type and the stream of the command. A repeated command gets its original outcome in any case, since
    /// it may have ended the permission itself.
    pub(super) fn check_own(
        self,
        group: &mut CommitBatch,
        log: &mut dyn EventLog,
    ) -> Result<(), CommandHalt> {
        let command = &self.dispatch.command;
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
        if self.is_withheld {
            let error = WriteError::CommandOfReaction(command.command_type.clone());
            return Err(CommandHalt::Forbidden(error));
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
            Some(false) if !self.crosses_groups && stream != self.dispatch.command.stream => {
                Err(CommandHalt::Forbidden(WriteError::ForeignStream(stream.into())))
            }
            Some(false) => Err(CommandHalt::Forbidden(outside())),
            None => Err(CommandHalt::NotYet(NotYet::LateViews)),
        }
    }
}
