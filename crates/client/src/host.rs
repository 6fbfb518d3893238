//! The place where the log, the deciders and the views of an `Everview` are.
//!
//! Its constructor chooses the host, never a feature: `in_memory` and followers have an engine of
//! their own, whereas `open`, `with_log` and a `Server` have a node.

mod memory;
#[cfg(all(feature = "node", not(target_family = "wasm")))]
mod node;

use alloc::string::String;
use alloc::vec::Vec;

use everview_core::command::RegisterError;
use everview_core::{
    AtTime, Command, CommandBus, Domain, Engine, Found, NewEvent, Outcome, Position, Selection,
    Timestamp,
};

use crate::Result;
pub(crate) use memory::{EPOCH, MemoryHost};
#[cfg(all(feature = "node", not(target_family = "wasm")))]
pub(crate) use node::NodeHost;

/// The calls on which an `Everview` builds its own. `at` is a position, or none for the latest.
///
/// A change has reached the live lists when its call returns.
pub(crate) trait Host {
    fn set_clock(&self, clock: impl Fn() -> Timestamp + Send + 'static) -> Result<()>;
    fn define(&self, text: &str) -> Result<()>;
    fn add_views(&self, domain: Domain) -> Result<()>;
    fn add_deciders(
        &self,
        add: impl FnOnce(&mut CommandBus) -> Result<(), RegisterError> + Send + 'static,
    ) -> Result<()>;
    fn dispatch(&self, command: Command) -> Result<Outcome>;
    /// Decides a command, and returns the events that it would append.
    #[cfg(feature = "backend")]
    fn decide(&self, command: Command) -> Result<(Outcome, Vec<NewEvent>)>;
    fn append(&self, events: Vec<NewEvent>) -> Result<Vec<Position>>;

    /// Runs a task with an engine that has all events.
    fn ask<T: Send + 'static>(
        &self,
        at: Option<Position>,
        task: impl FnOnce(&mut Engine) -> T + Send + 'static,
    ) -> Result<T>;

    /// Runs a task that reads only rows.
    fn read<T: Send + 'static>(
        &self,
        at: Option<Position>,
        task: impl FnOnce(&mut Engine) -> T + Send + 'static,
    ) -> Result<T>;

    fn find(&self, at: Option<Position>, selection: Selection) -> Result<Found>;

    /// Returns the position of a time, or none if the events up to it are not kept.
    fn at_time(&self, time: Timestamp) -> Result<Option<AtTime>>;
    fn head(&self) -> Position;
    fn notices(&self) -> Result<Vec<String>>;

    /// Fills a list with the rows at a position. Without one, it keeps the list current while that has a reader.
    #[cfg(feature = "backend")]
    fn watch(&self, at: Option<Position>, list: crate::follow::BoxedList);
}

/// One of the hosts. A trait object would link every call, and with them SQL, into each program.
#[derive(Clone)]
pub(crate) enum AnyHost {
    Memory(MemoryHost),
    #[cfg(all(feature = "node", not(target_family = "wasm")))]
    Node(NodeHost),
}

/// Calls a method of [`Host`] on the host of an `Everview`.
macro_rules! on_host {
    ($everview:ident.$($call:tt)*) => {
        match &$everview.host {
            $crate::host::AnyHost::Memory(host) => host.$($call)*,
            #[cfg(all(feature = "node", not(target_family = "wasm")))]
            $crate::host::AnyHost::Node(host) => host.$($call)*,
        }
    };
}
pub(crate) use on_host;
