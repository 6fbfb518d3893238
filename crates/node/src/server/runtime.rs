//! Keeps the Tokio runtime of a node apart from that of its program.
//!
//! A node has its own runtime, so a busy program delays no heartbeat, and a stop ends every task
//! that holds the log. But Tokio panics if one runtime is blocked on or dropped within another.

use std::ops::Deref;
use std::panic::resume_unwind;
use std::time::Duration;
use std::{io, thread};

use tokio::runtime::{Handle, Runtime};

/// How long the end of a runtime waits for its blocking tasks.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(5);

/// A runtime that may be dropped in async code.
pub(super) struct NodeRuntime {
    handle: Handle,
    /// None only while it is dropped.
    runtime: Option<Runtime>,
}

impl NodeRuntime {
    pub(super) fn new() -> io::Result<Self> {
        let runtime = Runtime::new()?;
        Ok(Self { handle: runtime.handle().clone(), runtime: Some(runtime) })
    }
}

impl Deref for NodeRuntime {
    type Target = Handle;

    fn deref(&self) -> &Handle {
        &self.handle
    }
}

impl Drop for NodeRuntime {
    fn drop(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            outside_runtime(|| runtime.shutdown_timeout(SHUTDOWN_TIMEOUT));
        }
    }
}

/// Runs `work` on a thread without a runtime, and blocks until it is done. `block_in_place` would
/// panic in a current-thread runtime.
pub(crate) fn outside_runtime<T: Send>(work: impl FnOnce() -> T + Send) -> T {
    if Handle::try_current().is_err() {
        return work();
    }
    thread::scope(|scope| scope.spawn(work).join()).unwrap_or_else(|panic| resume_unwind(panic))
}
