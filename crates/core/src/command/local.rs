//! Commands for an engine that has the only copy of its log.

use alloc::string::String;
use alloc::vec::Vec;

use super::store::UserStore;
use super::{Command, CommandBus, DispatchError, Outcome};
use crate::{Engine, Epoch, Timestamp};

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
        engine.seek(engine.head());
        let names: Vec<String> = self.critical_views().map(String::from).collect();
        let names: Vec<&str> = names.iter().map(String::as_str).collect();
        let mut store = UserStore::new(engine, command.identity());
        store.critical_views = Some(&names);
        self.dispatch(&mut store, epoch, now, command)
    }
}
