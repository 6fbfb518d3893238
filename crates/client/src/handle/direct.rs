//! Access to the state where a program has one thread.

use crate::state::SharedState;
use crate::{Error, Result};

#[derive(Clone, Default)]
pub(crate) struct DirectHandle(SharedState);

impl DirectHandle {
    /// Runs a task with the state, and returns its result.
    pub(crate) fn run<T>(&self, task: impl FnOnce(&SharedState) -> Result<T>) -> Result<T> {
        if self.0.try_borrow_mut().is_err() {
            return Err(Error::Views("a function that Everview calls must not use it".into()));
        }
        task(&self.0)
    }
}
