//! The latest commands with their outcomes, for operators. They are only in memory.

use std::collections::VecDeque;
use std::sync::{Mutex, MutexGuard, PoisonError};

use everview_core::command::{Command, RejectionReason};
use everview_core::{DispatchError, Outcome};
use everview_sync::wire::{CommandOutcome, RecentCommand};

use super::WriteError;
use crate::log::LogError;
use crate::platform::clock;

/// The maximum number of commands that are kept: of the accepted ones, and of the others.
const MAX_COMMANDS: usize = 1_000;

/// The maximum number of characters that are kept of each text.
const MAX_CHARACTERS: usize = 500;

#[derive(Debug, Default)]
pub(crate) struct RecentCommands(Mutex<RetainedCommands>);

#[derive(Debug, Default)]
struct RetainedCommands {
    /// Apart from the others, so that a busy application does not push its rejections out.
    accepted: VecDeque<RecentCommand>,
    others: VecDeque<RecentCommand>,
    erasures: u64,
}

impl RecentCommands {
    fn kept(&self) -> MutexGuard<'_, RetainedCommands> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Drops all commands, since the reason of any may quote an erased stream.
    pub(crate) fn erase(&self) {
        let mut kept = self.kept();
        *kept = RetainedCommands { erasures: kept.erasures + 1, ..RetainedCommands::default() };
    }

    /// Returns the number of erasures so far.
    pub(crate) fn erasures(&self) -> u64 {
        self.kept().erasures
    }

    /// Adds a command that came after so many erasures, unless there has been another one since.
    pub(crate) fn add(&self, mut command: RecentCommand, erasures: u64) {
        command.time_ms = clock::now().millis();
        let RecentCommand { command: command_type, stream, user, reason, .. } = &mut command;
        for text in [command_type, stream].into_iter().chain(user).chain(reason) {
            if let Some((end, _)) = text.char_indices().nth(MAX_CHARACTERS) {
                *text = format!("{}…", &text[..end]);
            }
        }
        let mut kept = self.kept();
        if kept.erasures == erasures {
            let is_accepted = command.outcome == CommandOutcome::Accepted;
            let list = if is_accepted { &mut kept.accepted } else { &mut kept.others };
            list.truncate(MAX_COMMANDS - 1);
            list.push_front(command);
        }
    }

    pub(crate) fn find(&self, is_wanted: impl Fn(&RecentCommand) -> bool) -> Vec<RecentCommand> {
        let kept = self.kept();
        kept.others.iter().chain(&kept.accepted).filter(|it| is_wanted(it)).cloned().collect()
    }
}

/// Returns a command with its outcome, unless another node is to decide it.
pub(super) fn entry(
    command: &Command,
    decided: &Result<Outcome, WriteError>,
) -> Option<RecentCommand> {
    let mut entry = RecentCommand::default();
    entry.command.clone_from(&command.command_type);
    entry.stream.clone_from(&command.stream);
    entry.user = command.identity().map(Into::into);
    entry.reason = decided.as_ref().err().map(ToString::to_string);
    entry.outcome = match decided {
        Ok(Outcome::Accepted { positions, .. }) => {
            entry.position = positions.first().map(|position| position.get());
            CommandOutcome::Accepted
        }
        Ok(Outcome::Rejected(reason)) => {
            entry.reason = Some(RejectionReason::split(reason).message.into());
            CommandOutcome::Rejected
        }
        Err(WriteError::Elsewhere(_)) => return None,
        Err(WriteError::Command(DispatchError::Undecided { .. })) => CommandOutcome::Failed,
        Err(WriteError::Log(error)) if matches!(**error, LogError::Erased) => {
            entry.stream.clear();
            entry.reason = Some("its stream is erased".into());
            CommandOutcome::Refused
        }
        Err(WriteError::Log(_) | WriteError::Stopped) => CommandOutcome::Unconfirmed,
        Err(_) => CommandOutcome::Refused,
    };
    Some(entry)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rejection_outlasts_any_number_of_accepted_commands_but_no_erasure() {
        let recent = RecentCommands::default();
        let mut rejected = RecentCommand::default();
        rejected.outcome = CommandOutcome::Rejected;
        rejected.reason = Some("ä".repeat(9_000));
        recent.add(rejected.clone(), 0);
        (0..3_000).for_each(|_| recent.add(RecentCommand::default(), 0));

        let all = recent.find(|_| true);
        assert_eq!((all.len(), &all[0].reason), (1_001, &Some("ä".repeat(500) + "…")));
        recent.erase();
        recent.add(rejected, 0);
        assert_eq!(recent.find(|_| true), []);
    }
}
