//! Commands for an engine that has the only copy of its log.

use alloc::string::String;
use alloc::vec::Vec;

use super::store::UserStore;
use super::{Command, CommandBus, DispatchError, Outcome};
use crate::{Engine, Epoch, NewEvent, Timestamp};

impl CommandBus {
    /// Dispatches a command as a node does: its events name their sender, and must not break a table view, a
    /// unique index or a [critical view](CommandBus::critical_views). The playhead moves to the head.
    ///
    /// # Errors
    ///
    /// Returns an error if the command could not be decided, or would break a view.
    pub fn dispatch_checked(
        &mut self,
        engine: &mut Engine,
        epoch: Epoch,
        now: Timestamp,
        command: &Command,
    ) -> Result<Outcome, DispatchError> {
        self.with_store(engine, command, |bus, store| bus.dispatch(store, epoch, now, command))
    }

    /// Decides a command in the same way, but leaves neither events nor a receipt. Returns its new events too.
    ///
    /// # Errors
    ///
    /// Returns the errors of [`CommandBus::dispatch_checked`].
    #[doc(hidden)]
    pub fn decide_checked(
        &mut self,
        engine: &mut Engine,
        epoch: Epoch,
        now: Timestamp,
        command: &Command,
    ) -> Result<(Outcome, Vec<NewEvent>), DispatchError> {
        let head = engine.head();
        let outcome =
            self.with_store(engine, command, |bus, store| bus.decide(store, epoch, now, command))?;
        let events = engine.log().after(head).map(|event| event.to_new()).collect();
        engine.rewind(head);
        Ok((outcome, events))
    }

    fn with_store<T>(
        &mut self,
        engine: &mut Engine,
        command: &Command,
        run: impl FnOnce(&mut Self, &mut UserStore<'_>) -> T,
    ) -> T {
        engine.seek(engine.head());
        let names: Vec<String> = self.critical_views().map(String::from).collect();
        let names: Vec<&str> = names.iter().map(String::as_str).collect();
        let mut store = UserStore::new(engine, command.identity());
        store.critical_views = Some(&names);
        run(self, &mut store)
    }
}
