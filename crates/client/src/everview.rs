//! A log in memory with its commands and views.

use alloc::boxed::Box;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;

use everview_core::command::{AnyDecider, Context, Decision, Envelope, Outcome, RejectionReason};
use everview_core::typed::{AsKey, Rejection, RowKey as _, RowPage, TableView, ViewRow, handler};
use everview_core::{
    AtTime, BatchProjector, Domain, Engine, Epoch, NewEvent, Position, Read, Selection, Timestamp,
};
use everview_sync::definitions;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::handle::Handle;
use crate::state::ClientState;
use crate::{Error, NamedView, Result, notices};

/// A log in memory has one writer for good.
pub(crate) const EPOCH: Epoch = Epoch::new(1);

/// A log in memory with its commands and views. It has the calls of the server's `Everview`, except those
/// for disks and ports.
///
/// Clones share the log, and each seeks on its own.
#[derive(Clone)]
pub struct Everview {
    pub(crate) handle: Handle,
    /// The position at which views are read; none for that of the engine.
    playhead: Option<Position>,
}

impl Everview {
    /// Creates a log that ends with the program.
    pub fn in_memory() -> Self {
        Self { handle: Handle::default(), playhead: None }
    }

    /// Returns the settings for following the node at a URL.
    #[cfg(feature = "follow")]
    pub fn follow(url: impl Into<String>) -> crate::follow::Follow {
        crate::follow::Follow::new(url.into())
    }

    /// Returns the settings for following an application's own backend. Its stored commands belong to the name.
    #[cfg(feature = "follow")]
    pub fn follow_backend(
        name: impl Into<String>,
        backend: impl crate::follow::Backend,
    ) -> crate::follow::Follow {
        crate::follow::Follow::of_backend(name.into(), backend)
    }

    /// Sets the clock that dates commands, for targets that have none.
    pub fn set_clock(&mut self, clock: impl Fn() -> Timestamp + Send + 'static) -> Result<()> {
        self.with(|state| {
            state.clock = Some(Box::new(clock));
            Ok(())
        })
    }

    /// Replaces the declared views by those of a definitions file, and folds the log into them.
    pub fn define_toml(&mut self, text: &str) -> Result<()> {
        let definitions = definitions::parse(text)?;
        self.change(move |state| Ok(state.engine.define(&definitions).map_err(Box::new)?))
    }

    /// Adds a view that is written in Rust, such as a [`Projection`](everview_core::typed::Projection).
    pub fn project(
        &mut self,
        name: &str,
        projector: impl BatchProjector + Send + 'static,
    ) -> Result<()> {
        let name = String::from(name);
        self.change(move |state| {
            Ok(state.engine.register_batched(&name, projector).map_err(Box::new)?)
        })
    }

    /// Adds a view with typed rows and keys.
    ///
    /// # Errors
    ///
    /// When there is a view with its name, or some of its rows or events could not be read back.
    pub fn table<R: ViewRow + Default + Serialize>(&mut self, view: TableView<R>) -> Result<()> {
        self.add_domain(Domain::new().table(view))
    }

    /// Adds the deciders, views and upcasters of a domain. If it has definitions, they replace the declared views.
    ///
    /// # Errors
    ///
    /// When one of them is refused. Those before it stay.
    pub fn add_domain(&mut self, mut domain: Domain) -> Result<()> {
        self.change(move |state| {
            let add_deciders = domain.take_deciders();
            domain.add_views(&mut state.engine).map_err(Box::new)?;
            Ok(add_deciders(&mut state.bus)?)
        })
    }

    /// Registers a decider for all its types of commands.
    pub fn register(&mut self, decider: impl AnyDecider + Send + 'static) -> Result<()> {
        self.with(|state| Ok(state.bus.register(decider)?))
    }

    /// Registers a function that decides one type of command from its data.
    pub fn on<T: DeserializeOwned + 'static>(
        &mut self,
        command_type: &'static str,
        decide: impl Fn(&Context<'_>, T) -> Decision + Send + 'static,
    ) -> Result<()> {
        self.register(handler(command_type, decide))
    }

    /// Decides a command, and returns the positions of its events.
    ///
    /// # Errors
    ///
    /// [`Error::Rejected`] when the rules do not allow it, others when it could not be decided.
    pub fn dispatch(&self, command: impl Into<Envelope>) -> Result<Vec<Position>> {
        positions(self.decide(command.into())?)
    }

    pub(crate) fn decide(&self, envelope: Envelope) -> Result<Outcome> {
        self.change(move |state| {
            let now = state.now()?;
            Ok(state.bus.dispatch_checked(&mut state.engine, EPOCH, now, &envelope)?)
        })
    }

    /// Decides a command like [`Everview::dispatch`], and returns a rejection of the type `E` as that type.
    ///
    /// # Errors
    ///
    /// [`Error::Rejected`] for any other rejection, others when the command could not be decided.
    pub fn try_dispatch<E: Rejection>(
        &self,
        command: impl Into<Envelope>,
    ) -> Result<Result<Vec<Position>, E>> {
        typed_outcome(self.decide(command.into())?)
    }

    /// Appends events that need no decision, all or none. Returns their positions. An event that
    /// the log has is not appended again. Nor is a different one with its source and id, which the
    /// [notices](Everview::notices) report.
    pub fn append(&self, events: impl IntoIterator<Item = NewEvent>) -> Result<Vec<Position>> {
        let events = Vec::from_iter(events);
        self.change(move |state| Ok(state.engine.append_missing(EPOCH, &events)?))
    }

    /// Returns the row with a key, if its view has one.
    ///
    /// # Errors
    ///
    /// When there is no such view, or the row is no `R`.
    pub fn find<R: ViewRow>(&self, key: impl AsKey<R::Key>) -> Result<Option<R>> {
        let key = key.to_key().to_values();
        let row = self.ask(move |engine| {
            engine.check_key::<R>().map(|()| engine.named_row(R::VIEW, &key))
        })???;
        Ok(row.map(|row| row.to()).transpose()?)
    }

    /// Returns all rows of a view, in order.
    ///
    /// # Errors
    ///
    /// When there is no such view, or a row is no `R`.
    pub fn rows<R: ViewRow>(&self) -> Result<Vec<R>> {
        self.view(R::VIEW)?.rows()
    }

    /// Returns a view.
    pub fn view(&self, name: &str) -> Result<NamedView> {
        NamedView::new(self.clone(), name)
    }

    /// Returns the rows that a read selects, each as a `T`.
    pub fn query<T: DeserializeOwned>(&self, read: Read) -> Result<Vec<T>> {
        Ok(self.page(read)?.rows)
    }

    /// Returns the rows of a selection with the cursor of the next page, and with the numbers of rows that
    /// are left out or stale.
    pub fn page<T: DeserializeOwned>(&self, selection: impl Into<Selection>) -> Result<RowPage<T>> {
        let selection = selection.into();
        let found = self.ask(move |engine| engine.find(&selection, None))??;
        Ok(RowPage::try_from(found)?)
    }

    /// Returns the rows of a selection, each as a `T`, and keeps them current until the result is dropped.
    ///
    /// A later [seek](Everview::seek) does not move them. If it is called in the past, it returns the rows of that
    /// position, which do not change.
    #[cfg(feature = "follow")]
    pub fn live<T: DeserializeOwned + Send + Sync + 'static>(
        &self,
        selection: impl Into<Selection>,
    ) -> crate::follow::Live<crate::follow::LiveRows<T>> {
        crate::follow::own_log::live_rows(self, self.playhead, selection.into())
    }

    /// Returns a sentence for each thing that is wrong with the deciders, the views or the events, or may be.
    pub fn notices(&self) -> Result<Vec<String>> {
        self.with(|ClientState { engine, bus, .. }| {
            engine.seek(engine.head());
            Ok(notices::of_domain(engine, bus).chain(notices::of_quarantine(engine)).collect())
        })
    }

    /// Returns the position of the last event.
    pub fn head(&self) -> Position {
        self.with(|state| Ok(state.engine.head())).unwrap_or_default()
    }

    /// Shows the views as they were after the event at a position. Commands are still decided from
    /// all events.
    pub const fn seek(&mut self, position: Position) {
        self.playhead = Some(position);
    }

    /// Shows the views as they were at a time, without any event from after it. Returns their
    /// position, and the number of earlier events that they lack because these came late.
    pub fn seek_time(&mut self, time: Timestamp) -> Result<AtTime> {
        let at = self.at_time(time)?;
        self.seek(at.position);
        Ok(at)
    }

    pub(crate) fn at_time(&self, time: Timestamp) -> Result<AtTime> {
        let at = self.ask(move |engine| engine.log().at_time(time))?;
        at.ok_or_else(|| Error::Views(format!("the events up to {time} are not kept")))
    }

    /// Shows the latest rows again.
    pub const fn seek_live(&mut self) {
        self.playhead = None;
    }

    /// Runs a function with the engine, for diffs, histories, the quarantine and the like. The function
    /// must not add or remove events, nor use an `Everview`.
    pub fn ask<T: Send + 'static>(
        &self,
        task: impl FnOnce(&mut Engine) -> T + Send + 'static,
    ) -> Result<T> {
        let playhead = self.playhead;
        self.with(move |state| {
            // A follower's engine shows its live rows. Any other stays where it is, for the next read.
            let shown = state.is_follower().then(|| state.engine.position());
            let ClientState { engine, unready, .. } = state;
            unready.clone().map_or(Ok(()), Err)?;
            engine.seek(playhead.or(shown).unwrap_or(engine.head()));
            let result = task(engine);
            if let Some(shown) = shown {
                engine.seek(shown);
            }
            Ok(result)
        })
    }

    /// Runs a task that may change rows, and then updates the live ones.
    fn change<T: Send + 'static>(
        &self,
        task: impl FnOnce(&mut ClientState) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        self.with(|state| {
            let result = task(state);
            #[cfg(feature = "follow")]
            state.refresh_lists();
            result
        })
    }

    pub(crate) fn with<T: Send + 'static>(
        &self,
        task: impl FnOnce(&mut ClientState) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        self.handle.run(|state| task(&mut state.borrow_mut()))
    }
}

impl fmt::Debug for Everview {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Everview").field("head", &self.head()).finish_non_exhaustive()
    }
}

/// Returns what `try_dispatch` gives for an outcome.
pub fn typed_outcome<E: Rejection>(outcome: Outcome) -> Result<Result<Vec<Position>, E>> {
    match &outcome {
        Outcome::Rejected(reason) if let Some(typed) = E::from_reason(reason) => Ok(Err(typed)),
        _ => positions(outcome).map(Ok),
    }
}

/// Returns what `dispatch` gives for an outcome.
pub fn positions(outcome: Outcome) -> Result<Vec<Position>> {
    match outcome {
        Outcome::Accepted { positions, .. } => Ok(positions),
        Outcome::Rejected(reason) => {
            Err(Error::Rejected(RejectionReason::split(&reason).message.into()))
        }
    }
}
