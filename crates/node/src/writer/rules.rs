//! Gives commands to the rules of a module, in portions that keep the writer free.

use std::sync::Arc;
use std::time::Instant;

use everview_core::command::{Command, Context, DispatchError, Outcome, RejectionReason};

use super::command::StreamEvent;
use super::commit_batch::CommitBatch;
use super::trial::UntriedWrite;
use super::{CommandJob, DispatchRequest, WriteError, WriterThread, metadata};
use crate::log::EventLog;
use crate::platform::{clock, logging};
use crate::rules::{
    FEW_EVENTS, FOLD_PAGE, MAX_BATCH_TIME, RulesAdmission, RulesStatus, development,
};

/// Logs a command that was not accepted, for a developer.
pub(super) fn log_outcome(
    command: &Command,
    decided: &Result<Outcome, WriteError>,
    status: &RulesStatus,
) {
    match decided {
        Ok(Outcome::Accepted { .. }) => {}
        Ok(Outcome::Rejected(reason)) => {
            let place = status.places.get(&command.command_type);
            development::log(
                command,
                "rejected",
                place.map(String::as_str),
                RejectionReason::split(reason).message,
            );
        }
        // An exception begins with its own place.
        Err(WriteError::Command(DispatchError::Undecided { problem, .. })) => {
            development::log(command, "failed", None, problem);
        }
        Err(error) => development::log(command, "refused", None, &error.to_string()),
    }
}

impl<L: AsMut<dyn EventLog>> WriterThread<L> {
    /// Loads the module of the definitions, as far as that needs no waiting.
    pub(super) fn advance_rules(&mut self) {
        self.rules.advance(&mut self.bus, |name| metadata::read(self.log.as_mut(), name));
    }

    /// Returns an empty group that follows the log.
    pub(super) fn new_group(&mut self) -> CommitBatch {
        let log = self.log.as_mut();
        let head = log.head();
        self.rules.begin_batch(log.history().lineage(), head, &self.bus);
        CommitBatch::new(head)
    }

    /// Decides a command like [`WriterThread::decide`], and notes it for the trial of the group. `request`
    /// is its number there.
    pub(super) fn take_command(
        &mut self,
        group: &mut CommitBatch,
        job: &CommandJob,
        request: usize,
    ) -> Option<Result<Outcome, WriteError>> {
        self.advance_rules();
        let is_on_trial =
            self.critical.exist() || job.dispatch.ticket.is_some() || !group.untried.is_empty();
        // A trial folds only the commands that are noted for it.
        if is_on_trial && group.untried.is_empty() && 0 < group.len() {
            return None;
        }
        let start = group.savepoint();
        let decided = self.decide_if_ready(group, job)?;
        if is_on_trial {
            group.untried.push(UntriedWrite {
                request,
                start,
                dispatch: Some(Arc::clone(&job.dispatch)),
                ticket: job.dispatch.ticket.clone(),
            });
        }
        Some(decided.or_else(|error| match error {
            WriteError::Rules(_)
            | WriteError::Command(
                DispatchError::Undecided { .. }
                | DispatchError::UnreadableEvent { .. }
                | DispatchError::NoDecider { .. }
                | DispatchError::InvalidCommand { .. }
                | DispatchError::KeyReused { .. },
            ) => self.original_outcome(group, &job.dispatch).ok_or(error),
            // The reason of a rejection may have erased data.
            _ if error.is_erased() => {
                let first = self.original_outcome(group, &job.dispatch);
                first.filter(|it| matches!(it, Outcome::Accepted { .. })).ok_or(error)
            }
            _ => Err(error),
        }))
    }

    fn decide_if_ready(
        &mut self,
        group: &mut CommitBatch,
        CommandJob { dispatch, turn }: &CommandJob,
    ) -> Option<Result<Outcome, WriteError>> {
        let command = &dispatch.command;
        match self.rules.admit(&command.command_type, turn.is_some(), &self.bus) {
            RulesAdmission::Other => return self.decide(group, dispatch),
            RulesAdmission::Later => return Some(Err(WriteError::RulesLate)),
            RulesAdmission::Refused(problem) => return Some(Err(WriteError::Rules(problem))),
            RulesAdmission::Now => {}
        }
        let decided = self.decide(group, dispatch);
        let issues = self.rules.take_issues();
        if let Some(Err(WriteError::Command(DispatchError::InvalidCommand { .. }))) = &decided
            && !issues.is_empty()
        {
            dispatch.issues.get_or_init(|| issues);
        }
        let unavailable = self.rules.end_command(&command.command_type);
        let Some(Err(WriteError::Command(DispatchError::Undecided { problem, .. }))) = &decided
        else {
            return decided;
        };
        // The rest of an exception may have data of the command or of its stream.
        let mut parts = problem.split(": ");
        let place = parts.next().filter(|it| it.contains(':') && !it.contains(' '));
        let error = parts.next().filter(|it| it.ends_with("Error") && !it.contains(' '));
        logging::warn!(command = &*command.command_type, place, error, "the rules have failed");
        unavailable.map_or(decided, |problem| Some(Err(WriteError::Rules(problem))))
    }

    /// Folds a long stream until few events are left for its command.
    ///
    /// Returns [`WriteError::RulesLate`] if others have to get their turn first.
    pub(super) fn fold_ahead(
        &mut self,
        group: &mut CommitBatch,
        dispatch: &DispatchRequest,
        last_late: u64,
    ) -> Result<(), WriteError> {
        let Command { command_type, stream, .. } = &dispatch.command;
        let start = Instant::now();
        while let Some(folded) = self.rules.folded(command_type, stream)
            // Pages have the order of the log.
            && last_late <= folded.version
            // The bus reports a stream that cannot be read, unless it has a receipt.
            && group.version(stream, self.log.as_mut()).is_ok_and(|it| folded.version + FEW_EVENTS < it)
            // A repeated command needs no state.
            && !self.knows_key(group, dispatch)
        {
            if MAX_BATCH_TIME < start.elapsed() {
                self.rules.end_batch();
                return Err(WriteError::RulesLate);
            }
            let records = self.reader.stream(stream, folded.position, FOLD_PAGE)?;
            let read: Vec<_> =
                records.into_iter().map(StreamEvent::of).collect::<Result<_, _>>()?;
            let events: Vec<_> = read.iter().map(StreamEvent::as_event).collect();
            // The rest is in the group.
            if events.is_empty() {
                break;
            }
            let context = Context::new(stream, clock::now()).with_views(&self.views.upcasters);
            self.rules.fold(command_type, &context, &events)?;
        }
        Ok(())
    }
}
