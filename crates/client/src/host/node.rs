//! A log that a node has, on disk or shared with other nodes.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use everview_core::command::RegisterError;
use everview_core::{
    AtTime, Command, CommandBus, Domain, Engine, Found, NewEvent, Outcome, Position, Selection,
    Timestamp,
};
use everview_node::server::{EmbeddedNode, ViewsReader};

use super::Host;
use crate::follow::BoxedList;
use crate::{Error, Result};

#[derive(Clone)]
pub(crate) struct NodeHost {
    pub(crate) node: EmbeddedNode,
    /// Own calls update them before they return. A thread does so after the writes of others.
    lists: LiveLists,
    has_thread: Arc<AtomicBool>,
    /// True once a domain has brought definitions. Those of the program's last run may be replaced.
    has_domain_definitions: Arc<AtomicBool>,
}

impl NodeHost {
    pub(crate) fn new(node: EmbeddedNode) -> Self {
        Self {
            node,
            lists: LiveLists::default(),
            has_thread: Arc::default(),
            has_domain_definitions: Arc::default(),
        }
    }

    /// Returns the result of a change, after the live lists have it.
    fn changed<T>(&self, result: T) -> T {
        self.lists.refresh(self.node.views(), None);
        result
    }

    /// Starts the thread of the live lists, unless it runs.
    fn follow_changes(&self) -> Result<()> {
        if self.has_thread.swap(true, Ordering::AcqRel) {
            return Ok(());
        }
        let lists = self.lists.clone();
        let started = self.node.on_change(move |views| lists.refresh(views, None));
        Ok(started.inspect_err(|_| self.has_thread.store(false, Ordering::Release))?)
    }
}

impl Host for NodeHost {
    fn set_clock(&self, clock: impl Fn() -> Timestamp + Send + 'static) -> Result<()> {
        self.node.set_clock(clock);
        Ok(())
    }

    fn define(&self, text: &str) -> Result<()> {
        self.changed(self.node.define(text))?;
        Ok(self.node.views().check()?)
    }

    fn add_views(&self, domain: Domain) -> Result<()> {
        let has_definitions = domain.has_definitions();
        if has_definitions && self.has_domain_definitions.load(Ordering::Acquire) {
            return Err(Error::SecondDefinitions);
        }
        self.changed(self.node.add_views(domain))??;
        self.has_domain_definitions.fetch_or(has_definitions, Ordering::AcqRel);
        Ok(())
    }

    fn add_deciders(
        &self,
        add: impl FnOnce(&mut CommandBus) -> Result<(), RegisterError> + Send + 'static,
    ) -> Result<()> {
        Ok(self.node.add_deciders(add)??)
    }

    fn dispatch(&self, command: Command) -> Result<Outcome> {
        Ok(self.changed(self.node.dispatch(command))?)
    }

    fn decide(&self, _: Command) -> Result<(Outcome, Vec<NewEvent>)> {
        Err(Error::Views("expected `Everview::in_memory()` for `decide`: a node stores its events itself, so call `dispatch`".into()))
    }

    fn append(&self, events: Vec<NewEvent>) -> Result<Vec<Position>> {
        Ok(self.changed(self.node.append(&events))??)
    }

    fn ask<T: Send + 'static>(
        &self,
        at: Option<Position>,
        task: impl FnOnce(&mut Engine) -> T + Send + 'static,
    ) -> Result<T> {
        Ok(self.node.views().ask(at, task)?)
    }

    fn read<T: Send + 'static>(
        &self,
        at: Option<Position>,
        task: impl FnOnce(&mut Engine) -> T + Send + 'static,
    ) -> Result<T> {
        Ok(self.node.views().read(at, task)?)
    }

    fn find(&self, at: Option<Position>, selection: Selection) -> Result<Found> {
        Ok(self.node.views().find(at, selection)??)
    }

    fn at_time(&self, time: Timestamp) -> Result<Option<AtTime>> {
        self.node.check_time(time)?;
        Ok(self.node.views().at_time(time)?)
    }

    fn head(&self) -> Position {
        self.node.views().head()
    }

    fn notices(&self) -> Result<Vec<String>> {
        Ok(self.node.notices()?)
    }

    fn watch(&self, at: Option<Position>, mut list: BoxedList) {
        if let Err(error) = self.follow_changes() {
            return list.refresh(Err(error));
        }
        let lists = if at.is_some() { LiveLists::default() } else { self.lists.clone() };
        lists.lock().push(list);
        lists.refresh(self.node.views(), at);
    }
}

/// Lists that show the same position.
#[derive(Clone, Default)]
struct LiveLists(Arc<Mutex<Vec<BoxedList>>>);

impl LiveLists {
    /// Returns those that have a reader.
    fn lock(&self) -> MutexGuard<'_, Vec<BoxedList>> {
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        all.retain(|list| list.has_reader());
        all
    }

    fn refresh(&self, views: ViewsReader<'_>, at: Option<Position>) {
        if self.lock().is_empty() {
            return;
        }
        let lists = self.clone();
        let refresh = move |engine: &mut Engine| {
            for list in &mut *lists.lock() {
                list.refresh(Ok(&mut *engine));
            }
        };
        if let Err(error) = views.check().and_then(|()| views.read(at, refresh)) {
            let error = Error::from(error);
            for list in &mut *self.lock() {
                list.refresh(Err(error.clone()));
            }
        }
    }
}
