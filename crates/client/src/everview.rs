//! A log with its commands and views.

#[cfg(all(feature = "node", not(target_family = "wasm")))]
mod on_node;

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;

use everview_core::command::{AnyDecider, Command, Context, Decision, Outcome, RejectionReason};
use everview_core::typed::{AsKey, Rejection, RowKey as _, RowPage, TableView, ViewRow, handler};
use everview_core::{
    AtTime, BatchProjector, Domain, Engine, NewEvent, Position, Selection, Timestamp,
};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::host::{AnyHost, Host as _, MemoryHost, on_host};
use crate::view::certain_row;
use crate::{Error, NamedView, Result};

/// A log with its commands and views: in memory, or with the feature `node` also on disk.
///
/// Clones share the log, and each seeks on its own. Calls block until they are done. With the
/// feature `backend`, which `follow` and `node` include, a native program can send clones to other threads.
///
#[cfg_attr(not(doctest), doc = include_str!("../docs/everview.md"))]
#[derive(Clone)]
pub struct Everview {
    pub(crate) host: AnyHost,
    /// The position at which views are read; none for the latest.
    playhead: Option<Position>,
}

impl Everview {
    /// Creates a log that ends with the program.
    pub fn in_memory() -> Self {
        Self::of_host(AnyHost::Memory(MemoryHost::default()))
    }

    pub(crate) const fn of_host(host: AnyHost) -> Self {
        Self { host, playhead: None }
    }

    /// Sets the clock that dates commands, in place of the system's.
    pub fn set_clock(&mut self, clock: impl Fn() -> Timestamp + Send + 'static) -> Result<()> {
        on_host!(self.set_clock(clock))
    }

    /// Replaces the declared views by those of a definitions file, and folds the log into them. A folder keeps
    /// them, and they then count before those of a domain.
    ///
    /// # Errors
    ///
    /// When the definitions are invalid, a view outgrows its budget, or they cannot be stored beside
    /// the log.
    pub fn define_toml(&mut self, text: &str) -> Result<()> {
        on_host!(self.define(text))
    }

    /// Adds a view that is written in Rust, such as a [`Projection`](everview_core::typed::Projection).
    pub fn project(
        &mut self,
        name: &str,
        projector: impl BatchProjector + Send + 'static,
    ) -> Result<()> {
        self.add_domain(Domain::new().project(name, projector))
    }

    /// Adds a view with typed rows and keys.
    ///
    /// # Errors
    ///
    /// When there is a view with its name, or some of its rows or events could not be read back.
    pub fn table<R: ViewRow + Default + Serialize>(&mut self, view: TableView<R>) -> Result<()> {
        self.add_domain(Domain::new().table(view))
    }

    /// Adds the deciders, views and upcasters of a domain, and its definitions unless a folder keeps others.
    ///
    /// # Errors
    ///
    /// [`Error::SecondDefinitions`] when an earlier domain had definitions too, and others when a decider or a
    /// view is refused. Those before that one stay.
    pub fn add_domain(&mut self, mut domain: Domain) -> Result<()> {
        let add_deciders = domain.take_deciders();
        on_host!(self.add_views(domain))?;
        on_host!(self.add_deciders(add_deciders))
    }

    /// Registers a decider for all its types of commands.
    pub fn register(&mut self, decider: impl AnyDecider + Send + 'static) -> Result<()> {
        on_host!(self.add_deciders(|bus| bus.register(decider)))
    }

    /// Registers a function that decides one type of command from its data.
    ///
    /// The function sees `context.events` as they were stored, and can convert each with `context.upcast`.
    /// `context.row` and `context.rows` return untyped rows.
    pub fn on<T: DeserializeOwned + 'static>(
        &mut self,
        command_type: &'static str,
        decide: impl Fn(&Context<'_>, T) -> Decision + Send + 'static,
    ) -> Result<()> {
        self.register(handler(command_type, decide))
    }

    /// Decides a command, and returns the positions of its events when they are in the log.
    ///
    /// # Errors
    ///
    /// [`Error::Rejected`] when the rules do not allow it, others when it could not be decided.
    pub fn dispatch(&self, command: Command) -> Result<Vec<Position>> {
        positions(self.outcome_of(command)?)
    }

    fn outcome_of(&self, command: Command) -> Result<Outcome> {
        on_host!(self.dispatch(command))
    }

    /// Decides a command like [`Everview::dispatch`], and returns a rejection of the type `E` as that type.
    ///
    /// # Errors
    ///
    /// [`Error::Rejected`] for any other rejection, others when the command could not be decided.
    pub fn try_dispatch<E: Rejection>(&self, command: Command) -> Result<Result<Vec<Position>, E>> {
        typed_outcome(self.outcome_of(command)?)
    }

    /// Appends events that need no decision, all or none. Returns their positions. An event that
    /// the log has is not appended again.
    ///
    /// # Errors
    ///
    /// When an event is invalid, or the log refuses it, as when a different one has its source and id.
    pub fn append(&self, events: impl IntoIterator<Item = NewEvent>) -> Result<Vec<Position>> {
        on_host!(self.append(Vec::from_iter(events)))
    }

    /// Returns the row with a key, if its view has one.
    ///
    /// # Errors
    ///
    /// When there is no such view, the row is no `R`, or it is stale or may be missing.
    pub fn find<R: ViewRow>(&self, key: impl AsKey<R::Key>) -> Result<Option<R>> {
        let key = key.to_key().to_values();
        let row = self.read(move |engine| {
            engine.check_key::<R>().map(|()| certain_row(engine, R::VIEW, &key))
        })???;
        Ok(row.map(|row| row.to()).transpose()?)
    }

    /// Returns all rows of a view, in order.
    ///
    /// # Errors
    ///
    /// When there is no such view, a row is no `R`, or one is stale or may be missing.
    pub fn rows<R: ViewRow>(&self) -> Result<Vec<R>> {
        self.view(R::VIEW)?.rows()
    }

    /// Returns a view.
    pub fn view(&self, name: &str) -> Result<NamedView> {
        NamedView::new(self.clone(), name)
    }

    /// Returns the rows of a selection, each as a `T`. Fails if a stale row may meet its conditions.
    pub fn query<T: DeserializeOwned>(&self, selection: impl Into<Selection>) -> Result<Vec<T>> {
        let found = on_host!(self.find(self.playhead, selection.into()))?;
        Ok(RowPage::try_from(found.certain()?)?.rows)
    }

    /// Returns the rows of a selection with the cursor of the next page, also if they may be wrong: see
    /// [`RowPage::doubt`].
    pub fn page<T: DeserializeOwned>(&self, selection: impl Into<Selection>) -> Result<RowPage<T>> {
        Ok(RowPage::try_from(on_host!(self.find(self.playhead, selection.into()))?)?)
    }

    /// Returns the rows of a selection, each as a `T`, and keeps them current until the result is dropped.
    ///
    /// A later [seek](Everview::seek) does not move them. If it is called in the past, it returns the rows of that
    /// position, which do not change.
    #[cfg(feature = "backend")]
    pub fn live<T: DeserializeOwned + Send + Sync + 'static>(
        &self,
        selection: impl Into<Selection>,
    ) -> crate::follow::Live<crate::follow::LiveRows<T>> {
        let (list, live) = crate::follow::typed_list(selection.into());
        on_host!(self.watch(self.playhead, list));
        live
    }

    /// Returns a sentence for each thing that is wrong with the deciders, the views or the events, or may be.
    ///
    /// They report two aggregates that write one name. If every decider is an `Aggregate` or a `Decider`, they also
    /// report stored events that nothing reads, and views that read events which nothing writes.
    pub fn notices(&self) -> Result<Vec<String>> {
        on_host!(self.notices())
    }

    /// Returns the position of the last event.
    pub fn head(&self) -> Position {
        on_host!(self.head())
    }

    /// Shows the views as they were after the event at a position. Commands are still decided from
    /// all events.
    pub const fn seek(&mut self, position: Position) {
        self.playhead = Some(position);
    }

    /// Shows the views as they were at a time, without any event from after it. Returns their
    /// position, and the number of earlier events that they lack because these came late.
    ///
    /// # Errors
    ///
    /// When the views cannot follow the log, or a compaction has dropped events of that time.
    pub fn seek_time(&mut self, time: Timestamp) -> Result<AtTime> {
        let at = self.at_time(time)?;
        self.seek(at.position);
        Ok(at)
    }

    pub(crate) fn at_time(&self, time: Timestamp) -> Result<AtTime> {
        let at = on_host!(self.at_time(time))?;
        at.ok_or_else(|| Error::Views(format!("the events up to {time} are not kept")))
    }

    /// Shows the latest rows again.
    pub const fn seek_live(&mut self) {
        self.playhead = None;
    }

    /// Runs a function with the engine, for diffs, histories, the quarantine and the like. The function
    /// must not add or remove events, nor use an `Everview`.
    ///
    /// The engine has all events. If a long log on disk was not asked so in the last minute, it is folded
    /// again first.
    ///
    /// # Errors
    ///
    /// When the views cannot follow the log, or the memory has no room for all events.
    pub fn ask<T: Send + 'static>(
        &self,
        task: impl FnOnce(&mut Engine) -> T + Send + 'static,
    ) -> Result<T> {
        on_host!(self.ask(self.playhead, task))
    }

    /// Reads rows, which needs only the events near the playhead.
    pub(crate) fn read<T: Send + 'static>(
        &self,
        task: impl FnOnce(&mut Engine) -> T + Send + 'static,
    ) -> Result<T> {
        on_host!(self.read(self.playhead, task))
    }
}

impl fmt::Debug for Everview {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Everview").field("head", &self.head()).finish_non_exhaustive()
    }
}

/// Returns what `try_dispatch` gives for an outcome.
pub(crate) fn typed_outcome<E: Rejection>(outcome: Outcome) -> Result<Result<Vec<Position>, E>> {
    match &outcome {
        Outcome::Rejected(reason) if let Some(typed) = E::from_reason(reason) => Ok(Err(typed)),
        _ => positions(outcome).map(Ok),
    }
}

/// Returns what `dispatch` gives for an outcome.
pub(crate) fn positions(outcome: Outcome) -> Result<Vec<Position>> {
    match outcome {
        Outcome::Accepted { positions, .. } => Ok(positions),
        Outcome::Rejected(reason) => {
            Err(Error::Rejected(RejectionReason::split(&reason).message.into()))
        }
    }
}
