//! Lets a host fold its log into a second engine, which then replaces a window.
//!
//! The second engine has only the table views at first. Its derived views are computed at the end,
//! from the rows, as those of new definitions always are.

use alloc::boxed::Box;
use alloc::vec::Vec;

use crate::budget::ViewBudget;
use crate::engine::{Engine, Progress};
use crate::{DefineError, DefineProblem, Definitions, ViewDefinition};

/// New definitions that need evicted events.
#[derive(Debug, Clone)]
pub(crate) struct PendingRebuild {
    definitions: Definitions,
    /// The number of events that the host has folded for them.
    done: u64,
}

impl PendingRebuild {
    pub(crate) fn progress(&self, total: u64) -> Progress {
        Progress { done: self.done.min(total), total }
    }
}

impl Engine {
    /// Begins to build new views like [`Engine::begin_define`]. If they need events that a
    /// [window](crate::Log::is_window) has forgotten, the definitions are [`Engine::awaited`].
    ///
    /// # Errors
    ///
    /// Returns an error if a definition is invalid. Nothing is changed then.
    #[doc(hidden)]
    pub fn begin_define_or_await(&mut self, definitions: &Definitions) -> Result<(), DefineError> {
        match self.begin_define(definitions) {
            Err(DefineError { problem: DefineProblem::HistoryMissing { .. }, .. })
                if self.log.is_window() =>
            {
                self.cancel_define();
                let awaited = PendingRebuild { definitions: definitions.clone(), done: 0 };
                self.awaited = Some(Box::new(awaited));
                self.build_error = None;
                Ok(())
            }
            begun => begun,
        }
    }

    /// Returns the definitions that the host has to build in another engine. They count as
    /// [`Engine::building`].
    #[doc(hidden)]
    pub fn awaited(&self) -> Option<&Definitions> {
        self.awaited.as_ref().map(|awaited| &awaited.definitions)
    }

    /// Returns the definitions that are being built or awaited.
    #[doc(hidden)]
    pub fn coming(&self) -> Option<&Definitions> {
        self.building.as_ref().map(|build| &build.definitions).or_else(|| self.awaited())
    }

    /// Records how many events the host has folded for the awaited definitions, or why it gave up.
    #[doc(hidden)]
    pub fn note_awaited(&mut self, outcome: Result<u64, DefineError>) {
        match (outcome, &mut self.awaited) {
            (Ok(done), Some(awaited)) => awaited.done = done,
            (Ok(_), None) => {}
            (Err(error), _) => (self.awaited, self.build_error) = (None, Some(error)),
        }
    }

    /// Returns an engine without events. It has the table views of some definitions, and the views
    /// that are written in Rust.
    ///
    /// # Errors
    ///
    /// Returns an error if the definitions are invalid.
    #[doc(hidden)]
    pub fn blank_tables(&self, definitions: &Definitions) -> Result<Self, DefineError> {
        let mut engine = self.emptied_for(definitions.tables())?;
        engine.views.settle();
        Ok(engine)
    }

    /// Begins to add the derived views of the definitions that [`Engine::blank_tables`] was given.
    /// [`Engine::build_step`] goes on. A view that outgrows its budget fails alone.
    ///
    /// # Errors
    ///
    /// Returns an error if the definitions are invalid, or have other table views.
    #[doc(hidden)]
    pub fn begin_derive(&mut self, definitions: &Definitions) -> Result<(), DefineError> {
        // A failed table would be folded again.
        let failures: Vec<_> = self.views.all.iter_mut().map(|view| view.failure.take()).collect();
        self.definitions.clone_from(definitions);
        let begun = self.begin_define(definitions);
        self.views.all.iter_mut().zip(failures).for_each(|(view, failure)| view.failure = failure);
        begun
    }

    /// Makes room for as many texts as another engine has. Growing later would hash all texts at once.
    #[doc(hidden)]
    pub fn reserve_like(&mut self, other: &Self) {
        self.views.dictionary.reserve(other.views.dictionary.texts());
    }

    /// Makes the views fail that have failed in another engine, also those that are being built.
    #[doc(hidden)]
    pub fn fail_like(&mut self, other: &Self) {
        let building = self.building.iter_mut().map(|build| &mut build.views);
        for views in building.chain([&mut self.views]) {
            for failed in &other.views.all {
                if let (Some(reason), Some(view)) = (failed.failure, views.index(&failed.name)) {
                    views.fail(view, reason);
                }
            }
        }
    }

    /// Returns the error with which a failed view refuses new definitions, if one has failed.
    #[doc(hidden)]
    pub fn failed_definition(&self) -> Option<DefineError> {
        self.views.error()
    }

    /// Goes on as another engine, like [`Engine::go_on_as`], and returns the present one. The
    /// budgets stay, and the storage does not. Other definitions that are under way begin again.
    #[doc(hidden)]
    pub fn hand_over(&mut self, mut next: Self) -> Self {
        let coming = self.coming().cloned();
        self.building = None;
        self.previous = None;
        let storage = self.log.take_storage();
        let budget = self.views.budget;
        next.views.budget = ViewBudget { events: next.head().get(), ..budget };
        let mut before = self.replace(next);
        if let Some(storage) = storage {
            before.log.set_storage(&storage);
        }
        self.build_error = before.build_error.take();
        let done = before.awaited.take().map_or(0, |awaited| awaited.done);
        if let Some(coming) = coming {
            let begun = self.begin_define_or_await(&coming);
            self.note_awaited(begun.map(|()| done));
        }
        before
    }
}

impl Definitions {
    /// Returns the upcasters and the table views. Only they decide the rows of an engine's
    /// [table dump](Engine::image).
    pub fn tables(&self) -> Self {
        let mut tables = self.clone();
        tables.views.retain(|(_, view)| matches!(view, ViewDefinition::Table(_)));
        tables.indexes.clear();
        tables
    }
}
