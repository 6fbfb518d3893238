//! Calls a module on a thread of its own, and gives up on it in time.
//!
//! Rules are limited by the processor time of their thread, so a busy machine makes none of them
//! fail. `QuickJS` cannot be interrupted inside its built-in functions: such a thread is abandoned.

use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};
use std::{fs, io};

use super::host_messages::{HostCall, HostLine, HostReply, HostRequest, ScriptException};
use super::module::{AppModule, ModulePlace};
use crate::platform::missing_feature;

/// The stack of the rules. Their thread has four times as much.
pub(super) const STACK_BYTES: usize = 4 << 20;

/// The processor time of a command.
const COMMAND_TIME: Duration = Duration::from_millis(200);

/// The processor time of a module's own code, and how long that is waited for.
const LOAD_TIME: Duration = Duration::from_secs(3);
const LOAD_TIMEOUT: Duration = Duration::from_secs(30);

/// The processor time from which a call counts as slow.
const SLOW: Duration = Duration::from_millis(30);

/// How often a waiting caller looks at the time, and how long a stopped thread has to answer.
const POLL_INTERVAL: Duration = Duration::from_millis(5);
const GRACE: Duration = Duration::from_millis(100);

/// The maximum number of abandoned threads that still run: of one type of command, and in all.
const MAX_ABANDONED_OF_TYPE: usize = 2;
const MAX_ABANDONED: usize = 6;

/// Why a call has no reply.
#[derive(Debug, Clone, thiserror::Error)]
pub enum RulesError {
    /// The rules are at fault. The text begins with file and line.
    #[error("{0}")]
    Failed(String),
    /// The node is, so the same may work later.
    #[error("{0}")]
    Unavailable(String),
}

/// The threads that were abandoned, each with the type of its command.
#[derive(Debug, Clone, Default)]
pub(crate) struct AbandonedThreads(Arc<Mutex<Vec<AbandonedThread>>>);

type AbandonedThread = (String, JoinHandle<()>);

impl AbandonedThreads {
    /// Returns an error if too many still run to risk another one.
    fn check(&self, task: &str) -> Result<(), RulesError> {
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        all.retain(|(_, thread)| !thread.is_finished());
        let own = all.iter().filter(|(known, _)| known == task).count();
        if own < MAX_ABANDONED_OF_TYPE && all.len() < MAX_ABANDONED {
            return Ok(());
        }
        let problem = "rules that took too long have not ended yet: send the same again later";
        Err(RulesError::Unavailable(problem.into()))
    }
}

/// The circumstances of a call.
pub(super) struct CallTerms<'a> {
    /// The type of the command.
    pub(super) task: &'a str,
    /// The function that an error is blamed on if it has no stack.
    pub(super) around: Option<ModulePlace>,
    /// How long the caller can wait on a busy machine.
    pub(super) timeout: Duration,
    /// Returns the rows for the name of a view and the JSON of a key or a range.
    pub(super) row: &'a dyn Fn(&str, &str) -> Option<String>,
}

/// A module that is loaded.
pub(super) struct Sandbox {
    module: Arc<AppModule>,
    requests: Sender<HostRequest>,
    rows: Sender<Option<String>>,
    replies: Receiver<HostReply>,
    is_stopped: Arc<AtomicBool>,
    /// The file in which Linux counts the thread's time.
    times: Arc<OnceLock<PathBuf>>,
    /// None once the sandbox has to be replaced.
    thread: Option<JoinHandle<()>>,
    abandoned: AbandonedThreads,
    /// True if the last call was slow.
    pub(super) was_slow: bool,
    /// True if the last call has left little memory.
    pub(super) is_full: bool,
}

impl Sandbox {
    /// Loads a module, and also returns the JSON that describes it.
    pub(super) fn open(
        module: Arc<AppModule>,
        abandoned: AbandonedThreads,
    ) -> Result<(Self, String), RulesError> {
        if cfg!(not(feature = "quickjs")) {
            return Err(RulesError::Failed(missing_feature("quickjs")));
        }
        abandoned.check("")?;
        let mut sandbox = Self::start(module, abandoned)
            .map_err(|error| RulesError::Unavailable(format!("rules got no thread: {error}")))?;
        let terms = CallTerms { task: "", around: None, timeout: LOAD_TIMEOUT, row: &|_, _| None };
        sandbox.wait(&terms, LOAD_TIME).map(|description| (sandbox, description))
    }

    fn start(module: Arc<AppModule>, abandoned: AbandonedThreads) -> io::Result<Self> {
        let (requests, requested) = channel();
        let (rows, found) = channel();
        let (replying, replies) = channel();
        let is_stopped = Arc::<AtomicBool>::default();
        let line = HostLine {
            requests: requested,
            rows: found,
            replies: replying,
            is_stopped: Arc::clone(&is_stopped),
        };
        let times = Arc::<OnceLock<PathBuf>>::default();
        let own = Arc::clone(&module);
        let own_times = Arc::clone(&times);
        let thread = thread::Builder::new().name("rules".into()).stack_size(4 * STACK_BYTES);
        let thread = thread.spawn(move || {
            if let Ok(file) = fs::canonicalize("/proc/thread-self/stat") {
                own_times.get_or_init(|| file);
            }
            #[cfg(not(feature = "quickjs"))]
            drop((own, line));
            #[cfg(feature = "quickjs")]
            if let Err(error) = super::quickjs::run(&own, line) {
                crate::platform::logging::error!("QuickJS did not start: {error}");
            }
        })?;
        Ok(Self {
            module,
            requests,
            rows,
            replies,
            is_stopped,
            times,
            thread: Some(thread),
            abandoned,
            was_slow: false,
            is_full: false,
        })
    }

    /// Returns true if it takes no more calls.
    pub(super) const fn is_broken(&self) -> bool {
        self.thread.is_none()
    }

    /// Drops kept states.
    pub(super) fn forget(&self, keys: Vec<String>) {
        if !keys.is_empty() {
            // The next call notices a thread that has ended.
            let _ = self.requests.send(HostRequest::Forget(keys));
        }
    }

    pub(super) fn call(
        &mut self,
        call: HostCall,
        terms: &CallTerms<'_>,
    ) -> Result<String, RulesError> {
        self.was_slow = false;
        self.is_full = false;
        self.abandoned.check(terms.task)?;
        // Waiting notices a thread that has ended.
        let _ = self.requests.send(HostRequest::Call(call));
        self.wait(terms, COMMAND_TIME)
    }

    fn wait(&mut self, terms: &CallTerms<'_>, limit: Duration) -> Result<String, RulesError> {
        let start = Instant::now();
        let mut first = None;
        let mut spent = Duration::ZERO;
        let mut stopped = None::<Instant>;
        let mut is_tidying = false;
        let thrown = loop {
            match self.replies.recv_timeout(POLL_INTERVAL) {
                Ok(HostReply::Done { result, is_full }) => {
                    self.is_stopped.store(false, Ordering::Relaxed);
                    self.was_slow = SLOW <= spent;
                    self.is_full = is_full;
                    match result {
                        Ok(reply) => return Ok(reply),
                        Err(thrown) => break thrown,
                    }
                }
                Ok(HostReply::Row(view, key)) => drop(self.rows.send((terms.row)(&view, &key))),
                Ok(HostReply::Tidying) => is_tidying = true,
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => {
                    self.thread = None;
                    return Err(RulesError::Unavailable("the rules' thread has ended".into()));
                }
            }
            let waited = start.elapsed();
            if stopped.is_some_and(|at| GRACE < at.elapsed()) {
                let mut all = self.abandoned.0.lock().unwrap_or_else(PoisonError::into_inner);
                all.extend(self.thread.take().map(|thread| (terms.task.into(), thread)));
                break ScriptException::default();
            } else if stopped.is_none() && POLL_INTERVAL <= waited {
                if !is_tidying {
                    let used = self.processor_time().unwrap_or(waited);
                    spent = used.saturating_sub(*first.get_or_insert(used));
                }
                if limit <= spent || terms.timeout <= waited {
                    self.is_stopped.store(true, Ordering::Relaxed);
                    stopped = Some(Instant::now());
                }
            }
        };
        self.thread.take_if(|_| thrown.is_fatal);
        self.was_slow |= stopped.is_some() || self.is_broken();
        let locate = if stopped.is_some() { AppModule::locate_loop } else { AppModule::locate };
        let place = locate(&self.module, &thrown.stack, terms.around);
        Err(match stopped {
            None => RulesError::Failed(format!("{place}: {}", thrown.message)),
            Some(_) if limit <= spent => {
                RulesError::Failed(format!("{place}: the rules ran for more than {limit:?}"))
            }
            Some(_) => RulesError::Unavailable(format!(
                "{place}: the machine is too busy to finish the rules: send the same again"
            )),
        })
    }

    /// Returns the time that the thread has run, in steps of 10 ms, if the system reports it.
    fn processor_time(&self) -> Option<Duration> {
        let line = fs::read_to_string(self.times.get()?).ok()?;
        // After the name come eleven other fields, then the ticks in the program and in the kernel.
        let ticks = line.rsplit_once(')')?.1.split_whitespace().skip(11).take(2);
        let ticks: Option<u64> = ticks.map(|ticks| ticks.parse::<u64>().ok()).sum();
        Some(Duration::from_millis(10 * ticks?))
    }
}
