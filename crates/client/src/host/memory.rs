//! A log that only an engine has.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use everview_core::command::RegisterError;
use everview_core::{
    AtTime, Command, CommandBus, Domain, Engine, Epoch, Found, NewEvent, Outcome, Position,
    Selection, Timestamp,
};
use everview_sync::definitions;

use super::Host;
use crate::handle::Handle;
use crate::state::ClientState;
use crate::{Error, Result, notices};

/// A log in memory has one writer for good.
pub(crate) const EPOCH: Epoch = Epoch::new(1);

#[derive(Clone, Default)]
pub(crate) struct MemoryHost {
    pub(crate) handle: Handle,
    /// True if it reads at the playhead of a follower, and not at the last event.
    pub(crate) has_follower_playhead: bool,
}

impl MemoryHost {
    /// Runs a task that may change rows, and then updates the live ones.
    fn change<T: Send + 'static>(
        &self,
        task: impl FnOnce(&mut ClientState) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        self.handle.run(|shared| {
            let result = shared.borrow_mut().keeping_playhead(|state| {
                let result = task(state);
                #[cfg(feature = "backend")]
                state.refresh_lists();
                result
            });
            let publish = shared.borrow().on_change;
            publish.inspect(|publish| publish(shared));
            result
        })
    }

    fn with<T: Send + 'static>(
        &self,
        task: impl FnOnce(&mut ClientState) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        self.handle.run(|state| state.borrow_mut().keeping_playhead(task))
    }
}

impl Host for MemoryHost {
    fn set_clock(&self, clock: impl Fn() -> Timestamp + Send + 'static) -> Result<()> {
        self.with(|state| {
            state.clock = Some(Box::new(clock));
            Ok(())
        })
    }

    fn define(&self, text: &str) -> Result<()> {
        let definitions = definitions::parse(text)?;
        self.change(move |state| Ok(state.engine.define(&definitions).map_err(Box::new)?))
    }

    fn add_views(&self, domain: Domain) -> Result<()> {
        self.change(|state| {
            if domain.has_definitions() && !state.engine.definitions().is_empty() {
                return Err(Error::SecondDefinitions);
            }
            Ok(domain.add_views(&mut state.engine).map_err(Box::new)?)
        })
    }

    fn add_deciders(
        &self,
        add: impl FnOnce(&mut CommandBus) -> Result<(), RegisterError> + Send + 'static,
    ) -> Result<()> {
        self.with(|state| Ok(add(&mut state.bus)?))
    }

    fn dispatch(&self, command: Command) -> Result<Outcome> {
        self.change(move |state| state.dispatch(&command))
    }

    #[cfg(feature = "backend")]
    fn decide(&self, command: Command) -> Result<(Outcome, Vec<NewEvent>)> {
        self.with(move |state| {
            let now = state.now()?;
            Ok(state.bus.decide_checked(&mut state.engine, EPOCH, now, &command)?)
        })
    }

    fn append(&self, events: Vec<NewEvent>) -> Result<Vec<Position>> {
        self.change(move |state| Ok(state.engine.append_missing(EPOCH, &events)?))
    }

    fn ask<T: Send + 'static>(
        &self,
        at: Option<Position>,
        task: impl FnOnce(&mut Engine) -> T + Send + 'static,
    ) -> Result<T> {
        let has_follower_playhead = self.has_follower_playhead;
        self.with(move |ClientState { engine, unready, .. }| {
            unready.clone().map_or(Ok(()), Err)?;
            let latest = if has_follower_playhead { engine.position() } else { engine.head() };
            engine.seek(at.unwrap_or(latest));
            Ok(task(engine))
        })
    }

    fn read<T: Send + 'static>(
        &self,
        at: Option<Position>,
        task: impl FnOnce(&mut Engine) -> T + Send + 'static,
    ) -> Result<T> {
        self.ask(at, task)
    }

    fn find(&self, at: Option<Position>, selection: Selection) -> Result<Found> {
        Ok(self.ask(at, move |engine| engine.find(&selection, None))??)
    }

    fn at_time(&self, time: Timestamp) -> Result<Option<AtTime>> {
        self.ask(None, move |engine| engine.log().at_time(time))
    }

    fn head(&self) -> Position {
        self.with(|state| Ok(state.engine.head())).unwrap_or_default()
    }

    fn notices(&self) -> Result<Vec<String>> {
        self.with(|ClientState { engine, bus, .. }| {
            engine.seek(engine.head());
            Ok(notices::of_domain(engine, bus).chain(notices::of_quarantine(engine)).collect())
        })
    }

    #[cfg(feature = "backend")]
    fn watch(&self, at: Option<Position>, mut list: crate::follow::BoxedList) {
        // A list that the engine cannot take gets the error in place of rows.
        if let Err(error) = self.with(|_| Ok(())) {
            return list.refresh(Err(error));
        }
        let _ = self.with(move |state| {
            state.engine.seek(at.unwrap_or(state.engine.head()));
            list.refresh(Ok(&mut state.engine));
            state.lists.retain(|list| list.has_reader());
            state.lists.extend(at.is_none().then_some(list));
            Ok(())
        });
    }
}
