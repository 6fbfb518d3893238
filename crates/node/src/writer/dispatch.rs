//! Sends a command to the writer's thread, and again after each wait for rules, views or a scan.
//!
//! The waiting is done in the caller's task, so that other writes go on.

use std::fmt;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use everview_core::Timestamp;
use everview_core::command::{Command, Outcome};

use super::{
    CommandJob, DispatchRequest, VIEWS_TIMEOUT, WriteError, Writer, WriterJob, recent_commands,
    rules,
};
use crate::rules::{RulesStatus, development};
use crate::views::AdmissionTicket;

/// How long a command waits for the rules of a module, as while they fold a very long stream.
const RULES_TIMEOUT: Duration = Duration::from_mins(1);

/// The maximum number of commands whose long ranges are scanned at a time, and the maximum number of
/// scans for one command. Each scan takes memory, so further commands wait.
pub(super) const MAX_SCANNING_COMMANDS: usize = 4;
const MAX_RANGE_SCANS: usize = 32;

/// A program's own clock for the times of commands. Leases and timeouts keep that of the system.
#[derive(Default)]
pub(crate) struct CommandClock(Mutex<Option<Box<dyn Fn() -> Timestamp + Send>>>);

impl CommandClock {
    pub(crate) fn set(&self, clock: impl Fn() -> Timestamp + Send + 'static) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = Some(Box::new(clock));
    }

    fn now(&self) -> Option<Timestamp> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).as_ref().map(|clock| clock())
    }
}

impl fmt::Debug for CommandClock {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("CommandClock").finish_non_exhaustive()
    }
}

impl Writer {
    /// Decides a command, and returns when its events and its receipt are on disk.
    pub(crate) async fn dispatch(&self, command: Command) -> Result<Outcome, WriteError> {
        self.decide(DispatchRequest::new(command)).await
    }

    /// Decides the command of a client like [`Writer::dispatch`].
    pub(crate) async fn decide(
        &self,
        mut dispatch: DispatchRequest,
    ) -> Result<Outcome, WriteError> {
        if dispatch.patterns.is_some() || dispatch.slice.is_some() {
            dispatch.ticket = Some(AdmissionTicket::new(dispatch.command.identity()));
        }
        if let Some(now) = self.clock.now() {
            dispatch.time.get_or_init(|| now);
        }
        let dispatch = Arc::new(dispatch);
        let erasures = self.recent.erasures();
        let decided = self
            .with_admission(dispatch.ticket.as_deref(), || self.decide_with_scans(&dispatch))
            .await;
        if let Some(entry) = recent_commands::entry(&dispatch.command, &decided) {
            self.recent.add(entry, erasures);
        }
        if development::is_on() {
            rules::log_outcome(&dispatch.command, &decided, &self.rules.borrow());
        }
        decided
    }

    /// Decides a command, and in between has the long ranges scanned that it reads.
    async fn decide_with_scans(
        &self,
        dispatch: &Arc<DispatchRequest>,
    ) -> Result<Outcome, WriteError> {
        let mut permit = None;
        let mut scans = Vec::new();
        loop {
            match self.decide_when_ready(dispatch).await {
                Err(WriteError::LongRange(range)) if scans.len() < MAX_RANGE_SCANS => {
                    if permit.is_none() {
                        permit = self.scan_permits.acquire().await.ok();
                    }
                    let scan = self.views.scan_range(*range).await;
                    scans.push(scan.map_err(|_| WriteError::Stopped)?);
                }
                decided => return decided,
            }
        }
    }

    async fn decide_when_ready(
        &self,
        dispatch: &Arc<DispatchRequest>,
    ) -> Result<Outcome, WriteError> {
        let start = Instant::now();
        let mut turn = None;
        loop {
            self.wait_for_release().await?;
            let job = CommandJob { dispatch: Arc::clone(dispatch), turn: turn.take() };
            let decided = self.timed(self.send(|reply| WriterJob::Command(job, reply))).await;
            if matches!(decided, Err(WriteError::RulesLate)) && start.elapsed() < RULES_TIMEOUT {
                turn = RulesStatus::wait(&self.rules, &dispatch.command.command_type).await;
                continue;
            }
            if !matches!(decided, Err(WriteError::ViewsLate)) || VIEWS_TIMEOUT < start.elapsed() {
                return decided;
            }
            if !self.views.catch_up().await {
                return decided;
            }
        }
    }
}
