//! Middleware: code that runs around every dispatch.

use alloc::boxed::Box;
use alloc::format;
use alloc::string::String;

use super::{Command, DispatchError, Outcome, RejectionReason};
use crate::Timestamp;
use crate::unwind::catch_panic;

/// Sees every command before it is decided, and its outcome afterwards: for validation,
/// authorisation, rate limits or tracing.
///
/// ```
/// use everview_core::command::{Command, DispatchError, Middleware, Next, Outcome};
///
/// /// Lets nobody write to the streams of others.
/// struct OwnStreams {
///     prefix: String,
/// }
///
/// impl Middleware for OwnStreams {
///     fn dispatch(&mut self, command: &Command, next: Next<'_>) -> Result<Outcome, DispatchError> {
///         if command.stream.starts_with(&self.prefix) {
///             return next.run(command);
///         }
///         Err(DispatchError::Refused { reason: format!("{} is not yours", command.stream) })
///     }
/// }
/// ```
pub trait Middleware {
    /// Passes the command on with [`Next::run`], changed or unchanged, or returns an outcome itself.
    ///
    /// # Errors
    ///
    /// Returns the error of `next`, or [`DispatchError::Refused`].
    fn dispatch(&mut self, command: &Command, next: Next<'_>) -> Result<Outcome, DispatchError>;
}

/// The remaining middleware, and the decider behind it.
pub struct Next<'a> {
    pub(super) rest: &'a mut [Box<dyn Middleware>],
    pub(super) now: Timestamp,
    pub(super) decide: &'a mut dyn FnMut(&Command) -> Result<Outcome, DispatchError>,
}

impl Next<'_> {
    /// Runs all middleware. If one panics, the command keeps the outcome that it has by then, since its
    /// events may be appended. Without an outcome, it is undecided.
    pub(super) fn run_catching(self, command: &Command) -> Result<Outcome, DispatchError> {
        if self.rest.is_empty() || cfg!(panic = "abort") {
            return self.run_unsealed(command);
        }
        let Self { rest, now, decide } = self;
        let mut decided = None;
        let mut is_deciding = false;
        let decide = &mut |command: &Command| {
            is_deciding = true;
            let outcome = decide(command);
            is_deciding = false;
            decided.insert(outcome).clone()
        };
        catch_panic(|| Next { rest, now, decide }.run_unsealed(command)).unwrap_or_else(|panic| {
            // The panics of deciders are caught before they come here.
            assert!(!is_deciding, "the log {panic}");
            decided.unwrap_or_else(|| {
                let problem = format!("a middleware {panic}");
                Err(DispatchError::Undecided {
                    command_type: command.command_type.clone(),
                    problem,
                })
            })
        })
    }

    /// Passes the command to the next middleware, or to the decider.
    ///
    /// # Errors
    ///
    /// Returns an error if the command could not be decided.
    pub fn run(self, command: &Command) -> Result<Outcome, DispatchError> {
        map_reason(self.run_unsealed(command), |reason| RejectionReason::split(reason).seal())
    }

    /// Does the same for the bus, whose outcomes have no [seal](RejectionReason::unseal).
    fn run_unsealed(self, command: &Command) -> Result<Outcome, DispatchError> {
        match self.rest.split_first_mut() {
            Some((first, rest)) => {
                let next = Next { rest, now: self.now, decide: self.decide };
                map_reason(first.dispatch(command, next), RejectionReason::unseal)
            }
            None => (self.decide)(command),
        }
    }

    /// Returns the time of the dispatch.
    pub const fn now(&self) -> Timestamp {
        self.now
    }
}

fn map_reason(
    mut outcome: Result<Outcome, DispatchError>,
    change: fn(&str) -> String,
) -> Result<Outcome, DispatchError> {
    if let Ok(Outcome::Rejected(reason)) = &mut outcome {
        *reason = change(reason);
    }
    outcome
}

impl core::fmt::Debug for Next<'_> {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_struct("Next").field("left", &self.rest.len()).finish_non_exhaustive()
    }
}
