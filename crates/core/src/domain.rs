//! The deciders and projectors of an application, as one value.

use alloc::borrow::Cow;
use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;

use crate::command::{AnyDecider, RegisterError};
use crate::{BatchProjector, CommandBus, DefineError, Engine};

type AddDecider = Box<dyn FnOnce(&mut CommandBus) -> Result<(), RegisterError> + Send>;
type AddView = Box<dyn FnOnce(&mut Engine) -> Result<(), DefineError> + Send>;

/// The deciders and projectors of an application. A server, its followers and the module for a
/// JavaScript page each take one, so they are listed once.
#[derive(Default)]
pub struct Domain {
    command_types: Vec<Cow<'static, str>>,
    deciders: Vec<AddDecider>,
    views: Vec<AddView>,
}

impl Domain {
    /// Creates a domain without deciders and projectors.
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds a decider for all its types of commands.
    pub fn register(mut self, decider: impl AnyDecider + Send + 'static) -> Self {
        self.command_types.extend(decider.command_types());
        self.deciders.push(Box::new(|bus| bus.register(decider)));
        self
    }

    /// Adds a view.
    pub fn project(self, name: &str, projector: impl BatchProjector + Send + 'static) -> Self {
        let name = String::from(name);
        self.with_view(move |engine| engine.register_batched(&name, projector))
    }

    pub(crate) fn with_view(
        mut self,
        add: impl FnOnce(&mut Engine) -> Result<(), DefineError> + Send + 'static,
    ) -> Self {
        self.views.push(Box::new(add));
        self
    }

    /// Moves its deciders out, as a function that adds them to a bus on any thread.
    #[doc(hidden)]
    pub fn take_deciders(
        &mut self,
    ) -> impl FnOnce(&mut CommandBus) -> Result<(), RegisterError> + Send + use<> {
        self.command_types.clear();
        let deciders = core::mem::take(&mut self.deciders);
        |bus| deciders.into_iter().try_for_each(|add| add(bus))
    }

    /// Moves its deciders out, as a function that creates a bus with them on any thread.
    ///
    /// # Errors
    ///
    /// Returns an error if a type of command has two deciders.
    pub fn take_bus(
        &mut self,
    ) -> Result<impl FnOnce() -> CommandBus + Send + use<>, RegisterError> {
        let types = &self.command_types;
        if let Some(at) = (0..types.len()).find(|at| types[..*at].contains(&types[*at])) {
            return Err(RegisterError { command_type: types[at].clone().into_owned() });
        }
        let add_deciders = self.take_deciders();
        Ok(|| {
            let mut bus = CommandBus::new();
            // The bus is new, and the types differ.
            let _ = add_deciders(&mut bus);
            bus
        })
    }

    /// Adds its views to an engine.
    ///
    /// # Errors
    ///
    /// Returns an error if two views have the same name.
    pub fn add_views(self, engine: &mut Engine) -> Result<(), DefineError> {
        self.views.into_iter().try_for_each(|add| add(engine))
    }
}

impl fmt::Debug for Domain {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Domain").field("command_types", &self.command_types).finish_non_exhaustive()
    }
}
