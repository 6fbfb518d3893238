//! The live rows of an [`Everview`].
//!
//! Its own blocking calls update them before they return. A thread does so after the writes of others.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::{io, thread};

use everview_client::follow::own_log::{AnyList, OwnLog, live_rows};
use everview_client::follow::{Error as ClientError, Live, LiveRows};
use everview_core::{Command, Outcome, Position, Selection};
use serde::de::DeserializeOwned;

use super::{Error, Everview, wait};
use crate::node::Node;
use crate::reads;
use crate::views::{PastEngine, PointInTime};

/// Lists that show the same position.
#[derive(Default)]
pub(super) struct LiveLists {
    all: Mutex<Vec<Box<dyn AnyList + Send>>>,
    has_thread: AtomicBool,
}

impl LiveLists {
    /// Returns those that have a reader.
    fn lock(&self) -> MutexGuard<'_, Vec<Box<dyn AnyList + Send>>> {
        let mut all = self.all.lock().unwrap_or_else(PoisonError::into_inner);
        all.retain(|list| list.has_reader());
        all
    }

    fn refresh(self: &Arc<Self>, node: &Node, at: Option<PointInTime>) {
        if self.lock().is_empty() {
            return;
        }
        let lists = Arc::clone(self);
        let refreshed = match node.views.state().failure {
            Some(problem) => Err(Error::Views(problem)),
            None => wait(reads::run(&node.views, at, PastEngine::Shared, move |engine| {
                for list in &mut *lists.lock() {
                    list.refresh(Ok(&mut *engine));
                }
            }))
            .map_err(Error::from),
        };
        if let Err(error) = refreshed {
            let error = for_client(error);
            for list in &mut *self.lock() {
                list.refresh(Err(error.clone()));
            }
        }
    }

    /// Starts the thread, unless it runs. It does not keep the node alive, and ends with its views.
    fn follow(self: &Arc<Self>, node: &Arc<Node>) -> io::Result<()> {
        if self.has_thread.swap(true, Ordering::AcqRel) {
            return Ok(());
        }
        let (lists, mut states, node) =
            (Arc::clone(self), node.views.states(), Arc::downgrade(node));
        let run = move || {
            while let Some(node) = wait(states.changed()).ok().and_then(|()| node.upgrade()) {
                lists.refresh(&node, None);
            }
        };
        let started = thread::Builder::new().name("live rows".into()).spawn(run);
        started.map(drop).inspect_err(|_| self.has_thread.store(false, Ordering::Release))
    }
}

impl Everview {
    /// Returns the rows of a selection, each as a `T`, and keeps them current until the result is dropped.
    ///
    /// A later [seek](Everview::seek) does not move them. If it is called in the past, it returns the rows of that
    /// position, which do not change.
    pub fn live<T: DeserializeOwned + Send + Sync + 'static>(
        &self,
        selection: impl Into<Selection>,
    ) -> Live<LiveRows<T>> {
        live_rows(self, self.playhead, selection.into())
    }

    pub(super) fn refresh_lists(&self) {
        self.lists.refresh(self.node(), None);
    }
}

impl OwnLog for Everview {
    fn last_position(&self) -> Position {
        self.head()
    }

    fn watch(&self, at: Option<Position>, mut list: Box<dyn AnyList + Send>) {
        let lists = if at.is_some() { Arc::default() } else { Arc::clone(&self.lists) };
        if let Err(error) = self.lists.follow(self.node()) {
            return list.refresh(Err(for_client(error.into())));
        }
        lists.lock().push(list);
        lists.refresh(self.node(), at.map(|at| PointInTime::Position(at.min(self.head()))));
    }

    fn outcome(&self, command: Command) -> Result<Outcome, ClientError> {
        self.decide(command.into()).map_err(for_client)
    }
}

fn for_client(error: Error) -> ClientError {
    match error {
        Error::Dispatch(error) => error.into(),
        other => ClientError::Views(other.to_string()),
    }
}
