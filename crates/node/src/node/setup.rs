//! The settings and parts with which a node starts.

use std::sync::Arc;
use std::time::Duration;

use everview_core::Engine;
use everview_core::command::CommandBus;

use super::DefinitionsText;
use crate::log::LogKeys;
use crate::rules::AppModule;

/// The deciders of commands and the views in Rust that a program adds to a node.
pub(crate) struct NodeSetup<E> {
    pub(crate) register_commands: Box<dyn FnOnce(&mut CommandBus) + Send>,
    /// Creates the engine on the thread of the views.
    pub(crate) make_engine: Box<dyn FnOnce() -> Result<Engine, E> + Send>,
    pub(crate) definitions: DefinitionsText,
    /// The module that they come from, if they come from its file.
    pub(crate) module: Option<Arc<AppModule>>,
    /// The keys of an encrypted log.
    pub(crate) keys: Option<Arc<LogKeys>>,
    pub(crate) is_audited: bool,
    pub(crate) region: Option<u8>,
    pub(crate) max_ahead: Option<Duration>,
    pub(crate) memory: Option<u64>,
}
