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

/// The text of a definitions file, with the code that reads it. `everview::Toml` is one.
///
/// The text brings its parser, so that a program without definitions links neither that nor SQL.
pub trait DefinitionsFile: Send {
    /// Returns the text.
    fn text(&self) -> &str;

    /// Replaces the declared views of an engine by those of the text.
    ///
    /// # Errors
    ///
    /// Returns an error if the text is invalid, or does not fit the engine's views in Rust.
    fn define(&self, engine: &mut Engine) -> Result<(), DefineError>;
}

/// The deciders, views and upcasters of an application. A server, its followers and the module for a
/// JavaScript page each take one, so they are listed once.
///
#[cfg_attr(not(doctest), doc = include_str!("../docs/domain.md"))]
#[derive(Default)]
#[must_use]
pub struct Domain {
    command_types: Vec<Cow<'static, str>>,
    deciders: Vec<AddDecider>,
    /// The upcasters come first, so that no view folds the log without them.
    views: Vec<AddView>,
    #[cfg(feature = "serde")]
    upcasters: usize,
    definitions: Option<Box<dyn DefinitionsFile>>,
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

    /// Sets the SQL views, permissions and reactions, as in `.definitions(Toml(TEXT))`, in place of earlier ones.
    ///
    /// A server takes them as its first definitions. The follower of a server gets that server's instead.
    pub fn definitions(self, file: impl DefinitionsFile + 'static) -> Self {
        Self { definitions: Some(Box::new(file)), ..self }
    }

    /// Returns true if it has [definitions](Self::definitions).
    #[doc(hidden)]
    pub const fn has_definitions(&self) -> bool {
        self.definitions.is_some()
    }

    /// Moves its definitions out.
    #[doc(hidden)]
    pub fn take_definitions(&mut self) -> Option<Box<dyn DefinitionsFile>> {
        self.definitions.take()
    }

    #[cfg(feature = "serde")]
    pub(crate) fn with_upcaster(
        mut self,
        add: impl FnOnce(&mut Engine) -> Result<(), DefineError> + Send + 'static,
    ) -> Self {
        self.views.insert(self.upcasters, Box::new(add));
        Self { upcasters: self.upcasters + 1, ..self }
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

    /// Adds its upcasters, views and definitions to an engine.
    ///
    /// # Errors
    ///
    /// Returns an error if two views have the same name, or if an upcaster or the definitions are invalid.
    pub fn add_views(self, engine: &mut Engine) -> Result<(), DefineError> {
        self.views.into_iter().try_for_each(|add| add(engine))?;
        self.definitions.map_or(Ok(()), |file| file.define(engine))
    }
}

impl fmt::Debug for Domain {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Domain").field("command_types", &self.command_types).finish_non_exhaustive()
    }
}
