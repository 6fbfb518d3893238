//! Access to the state where a program has threads. An engine cannot move between them, so it gets its own.

use std::sync::mpsc::sync_channel;
use std::thread::{self, ThreadId};

use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};
use tokio::task::LocalSet;

use crate::state::SharedState;
use crate::{Error, Result};

type StateTask = Box<dyn FnOnce(&SharedState) + Send>;

/// The thread ends with the last clone of this.
#[derive(Clone)]
pub(crate) struct ThreadHandle {
    tasks: UnboundedSender<StateTask>,
    /// The thread, or the reason why the system has refused it.
    thread: Result<ThreadId>,
}

impl Default for ThreadHandle {
    fn default() -> Self {
        let (tasks, mut waiting) = unbounded_channel::<StateTask>();
        let work = async move || {
            let state = SharedState::default();
            while let Some(task) = waiting.recv().await {
                task(&state);
            }
        };
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        let thread = runtime.and_then(|runtime| {
            let run = move || LocalSet::new().block_on(&runtime, { work }());
            thread::Builder::new().name("everview".into()).spawn(run)
        });
        let thread =
            thread.map_err(|error| Error::Views(format!("the views cannot start: {error}")));
        Self { tasks, thread: thread.map(|it| it.thread().id()) }
    }
}

impl ThreadHandle {
    /// Runs a task with the state, and returns its result.
    pub(crate) fn run<T: Send + 'static>(
        &self,
        task: impl FnOnce(&SharedState) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        if self.thread.clone()? == thread::current().id() {
            return Err(Error::Views("a function that Everview calls must not use it".into()));
        }
        let (sender, result) = sync_channel(1);
        let task = Box::new(move |state: &SharedState| drop(sender.send(task(state))));
        self.tasks.send(task).map_err(|_| Error::stopped())?;
        result.recv().map_err(|_| Error::stopped())?
    }
}
